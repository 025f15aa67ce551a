"""Completions for bash, zsh and fish: commands, options, and values whose names reveal their type."""
import enum
import re
from collections.abc import Iterator
from shlex import quote

from commands import Command, Option

NOTE = "# Generated from `cais --help` by deploy/manual in Cais's source."


class Path(enum.Enum):
    """The kind of path that a value is, as an option of bash's compgen."""
    NONE = ""
    FILE = "-f"
    DIR = "-d"


def path_in(form: str) -> Path:
    if re.search(r"\b(FILE|PROGRAM)\b", form):
        return Path.FILE
    return Path.DIR if re.search(r"\bDIR\b", form) else Path.NONE


def choices_in(form: str) -> list[str]:
    """Return the literal words that may come first in "auto|off" or "[OPTION...] grow|remove CLUSTER"."""
    first = form.removeprefix("[OPTION...]").split()[:1]
    return [word for word in first[0].strip("[]").split("|") if re.fullmatch(r"[a-z][a-z0-9-]*", word)] if first else []


def spellings(option: Option) -> list[str]:
    return [f"--{option.name}", *([f"-{option.letter}"] if option.letter.isalnum() else [])]


def brief(option: Option) -> str:
    """Return the first clause of an option's help, without the default."""
    return re.split(r"[;:] | \[| \(default", option.help)[0]


# ---- bash

BASH = r"""
# Bash breaks words at = and :, so "--dir=a" comes as three. This does not need the package bash-completion.
_cais() {
    local command=cais current=$2 previous=$3 first=true subcommands options words path word
    _cais_command "$command"
    for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
        if [[ $word == -- ]]; then
            compopt -o default
            return
        elif $first && [[ " $subcommands " == *" $word "* ]]; then
            command+=" $word"
            _cais_command "$command"
        else
            first=false
        fi
    done
    [[ $previous != = ]] || previous=${COMP_WORDS[COMP_CWORD - 2]}
    if _cais_value "$command $previous"; then
        :
    elif [[ $current == -* ]]; then
        words=$options path=
    elif $first; then
        words+=" $subcommands"
    fi
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
    if [[ -n $path ]]; then
        compopt -o filenames
        mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen "$path" -- "$current")
    fi
}

complete -F _cais cais
"""


def bash_completes(form: str) -> str:
    return f"words={quote(' '.join(choices_in(form)))} path={path_in(form).value}"


def bash_lines(top: Command) -> Iterator[str]:
    yield from (NOTE, "", "_cais_command() {", "    case $1 in")
    for command in top.walk():
        subcommands = " ".join(subcommand.words[-1] for subcommand in command.subcommands)
        options = " ".join(f"--{option.name}" for option in command.options) or "--help"
        yield f"    {quote(command.name)}) subcommands={quote(subcommands)} options={quote(options)} {bash_completes(command.forms[0])} ;;"
    yield from ("    esac", "}", "", "_cais_value() {", "    case $1 in")
    for command in top.walk():
        for option in command.options:
            cases = " | ".join(quote(f"{command.name} {spelling}") for spelling in spellings(option))
            yield from [f"    {cases}) {bash_completes(option.value)} ;;"] if option.value else []
    yield from ("    *) return 1 ;;", "    esac", "}")


def bash(top: Command) -> str:
    return "\n".join(bash_lines(top)) + "\n" + BASH


# ---- zsh


def zsh_text(text: str) -> str:
    return re.sub(r"[][:\\$`]", r"\\\g<0>", text)


def zsh_action(form: str) -> str:
    """With nothing to offer, return an empty list: with only a hint, zsh would not insert options either."""
    return {Path.FILE: "_files", Path.DIR: "_files -/", Path.NONE: f"({' '.join(choices_in(form))} )"}[path_in(form)]


def zsh_specs(command: Command) -> Iterator[str]:
    for option in command.options:
        value = f":{zsh_text(option.value)}:{zsh_action(option.value)}" if option.value else ""
        for spelling in spellings(option):
            joint = ("=" if spelling.startswith("--") else "+") if option.value else ""
            yield f"*{spelling}{joint}[{zsh_text(brief(option))}]{value}"
    form = command.forms[0].removeprefix("[OPTION...]").strip()
    if form:
        yield f"*:{zsh_text(form)}:{zsh_action(form)}"


def zsh_function(command: Command) -> Iterator[str]:
    yield f"__{command.page}() {{"
    if command.subcommands:
        yield "    local -a subcommands=("
        yield from (f"        {quote(subcommand.words[-1] + ':' + subcommand.summary)}" for subcommand in command.subcommands)
        yield from ("    )",
                    f"    if ((CURRENT > 2 && $+functions[__{command.page}-$words[2]])); then",
                    "        shift words", "        ((CURRENT--))", f"        __{command.page}-$words[1]", "        return", "    fi",
                    "    ((CURRENT > 2)) || _describe command subcommands")
    if command.options:
        yield " \\\n        ".join(["    _arguments -s -S", *map(quote, zsh_specs(command))])
    else:
        yield "    [[ $PREFIX != -* ]] || compadd -- --help"
    yield from ("}", "")


def zsh(top: Command) -> str:
    functions = (line for command in top.walk() for line in zsh_function(command))
    return "\n".join(["#compdef cais", NOTE, "", *functions, "_cais() { __cais }", "_cais"]) + "\n"


# ---- fish

FISH = """
# Whether the line holds exactly these words after the program.
function __cais_after
    set -l words (commandline -opc)
    test "$words[2..]" = "$argv"
end

# Whether the line begins with these words, and does not continue with one of the subcommands after the --.
function __cais_within
    set -l words (commandline -opc)[2..]
    set -l count (math (contains -i -- -- $argv) - 1)
    set -l next (math $count + 1)
    test "$words[1..$count]" = "$argv[1..$count]"; and not contains -- "$words[$next]" $argv[(math $next + 1)..]
end

complete -c cais -f
"""


def fish_quote(text: str) -> str:
    return "'" + re.sub(r"['\\]", r"\\\g<0>", text) + "'"


def fish_completes(form: str) -> str:
    choices = choices_in(form)
    paths = {Path.FILE: "-F", Path.DIR: "-f -a '(__fish_complete_directories)'", Path.NONE: "-f"}
    return f"-f -a {fish_quote(' '.join(choices))}" if choices else paths[path_in(form)]


def fish_lines(command: Command) -> Iterator[str]:
    after = f"complete -c cais -n '{' '.join(['__cais_after', *command.words[1:]])}'"
    for subcommand in command.subcommands:
        yield f"{after} -a {subcommand.words[-1]} -d {fish_quote(subcommand.summary)}"
    if not command.options:
        yield f"{after} -l help -d 'Give this help list'"
        return
    within = f"complete -c cais -n '{' '.join(['__cais_within', *command.words[1:], '--', *(v.words[-1] for v in command.subcommands)])}'"
    yield f"{within} {fish_completes(command.forms[0])}"
    for option in command.options:
        letter = f" -s {option.letter}" if option.letter.isalnum() else ""
        value = f" -r {fish_completes(option.value)}" if option.value else ""
        yield f"{within} -l {option.name}{letter}{value} -d {fish_quote(brief(option))}"


def fish(top: Command) -> str:
    return "\n".join([NOTE, FISH, *(line for command in top.walk() for line in fish_lines(command))]) + "\n"
