#!/usr/bin/env python3
"""Every command that a message advises is followed by an end-to-end test, or is listed in advice.txt with a reason.

A test or a row identifies the advice by a *cue*: a piece of the message's format string, with the start of the command in it.
tidy.py applies this rule. Run this file to count the advice.
"""
import ast
import collections
import dataclasses
import pathlib
import re
from collections.abc import Iterator

LIST = "tests/lint/advice.txt"
SOURCES = ("server/", "proto/", "scheduler/", "storage/")
STRING = r'"((?:\\.|[^"\\\n])*)"'
MACRO = r"[A-Z]\w+"
# Comments and characters are matched so that their quotes start no string.
TOKEN = re.compile(rf"""/\*.*?\*/|'(?:\\.|[^'\\])+'|(?P<strings>(?:{STRING}(?:\s|\\\n|{MACRO}(?=\s*"))*)+)""", re.S)
# Add a program here when a message first advises it.
OF_THE_SYSTEM = (r"(?:apt(?:-get)? install|micromamba install|systemctl|journalctl|sysctl|modprobe|(?<=run )chmod|docker compose config|"
                 r"firewall-cmd|ufw|(?:ip|%\.\*s)tables -I|nft insert) (?=\S)")
START = re.compile(rf"(?<![\w/-])(?:cais [a-z]+(?:-[a-z]+)?|aws [a-z][a-z0-9]+ [a-z]+-[a-z-]+|aws logs tail|aws --endpoint-url|{OF_THE_SYSTEM})")
# A command's own name, which its errors and its usage start with.
OWN_NAME = re.compile(r"(?:usage: |# )?cais [a-z]+(?: [a-z]+)?(?: ?$|: )|usage: cais ")


@dataclasses.dataclass(frozen=True, order=True)
class Advice:
    message: str
    at: int  # Where the command starts.

    def has_cue(self, cue: str) -> bool:
        start = START.search(cue)
        return start is not None and start.start() <= self.at and self.message.startswith(cue, self.at - start.start())

    def is_of_the_system(self) -> bool:
        return not self.message.startswith(("cais ", "aws "), self.at)

    def command(self) -> str:
        return command_at(self.message, self.at)


def command_at(text: str, at: int) -> str:
    """The command that starts here. Without backticks, it ends with its line, sentence or parenthesis."""
    return re.split("`" if text[:at].endswith(("`", "| ")) else r'\n|"|\)|[.,;](?:\s|$)', text[at:])[0].strip()


def messages(source: str) -> Iterator[tuple[int, str]]:
    """The string literals of a C file, with their offsets. Adjacent ones are joined, and a macro between them becomes %s."""
    for token in TOKEN.finditer(source):
        if token["strings"] and " " in token["strings"]:
            text = "".join("%s" if macro else part for part, macro in re.findall(rf"{STRING}|({MACRO})", token["strings"]))
            yield token.start(), text.replace("\\n", "\n").replace('\\"', '"').strip()


def find_advice(texts: dict[str, str]) -> dict[Advice, tuple[str, int]]:
    """Return the advice of all messages, each with the file and line of one place that has it."""
    commands = re.findall(r'^    \{"([a-z-]+)", (?:"[^"]*"|NULL), "', texts.get("server/main.c", ""), re.M)
    found = {}
    for path, source in texts.items():
        if path.startswith(SOURCES) and path.endswith((".c", ".h")):
            for offset, message in messages(source):
                for start in START.finditer(message):
                    program, _, word = start[0].partition(" ")
                    is_own_name = (name := OWN_NAME.match(message)) and start.start() < name.end()
                    if (program != "cais" or word in commands) and not is_own_name:
                        found[Advice(message, start.start())] = path, source.count("\n", 0, offset) + 1
    return found


def find_cues(texts: dict[str, str]) -> Iterator[tuple[str, int, str, str]]:
    """Yield (path, line, cue, heading): the first argument of each call of follow() in a test, and the rows of the list."""
    for path, source in texts.items():
        if path.startswith("tests/e2e/test_") and re.search(r"^(import|from) advice\b", source, re.M):
            for call in ast.walk(ast.parse(source)):
                if isinstance(call, ast.Call) and getattr(call.func, "attr", "") == "follow" and call.args:
                    if isinstance(call.args[0], ast.Constant):
                        yield path, call.lineno, call.args[0].value, "Followed by a test"
    heading = ""
    for number, row in enumerate(texts.get(LIST, "").splitlines(), 1):
        if row.startswith("== "):
            heading = row.removeprefix("== ")
        elif row and not row.startswith("#"):
            yield LIST, number, row.replace("\\n", "\n"), heading


def matches(cue: str, known: dict[Advice, tuple[str, int]]) -> list[Advice]:
    """A whole message is a cue even if a longer message contains it."""
    found = [advice for advice in known if advice.has_cue(cue)]
    return [advice for advice in found if advice.message == cue] or found


def propose_cue(advice: Advice, known: dict[Advice, tuple[str, int]]) -> str:
    """The command with a few words around it, or as many as identify it."""
    message, end = advice.message, advice.at + len(advice.command())
    earlier = [start.end() for start in START.finditer(message, 0, advice.at)]
    starts = [0] * (not earlier) + [space.end() for space in re.compile(r"\s+").finditer(message, max(earlier, default=0), advice.at)]
    ends = [space.start() for space in re.compile(r"\s+|$").finditer(message, end)]
    for count in range(3, len(starts) + len(ends) + 4):
        cue = message[starts[-min(count, len(starts))]:ends[min(count - 3, len(ends) - 1)]]
        if matches(cue, known) == [advice]:
            break
    return cue.replace("\n", "\\n")


def review(texts: dict[str, str]) -> tuple[dict[Advice, str], list[tuple[str, int, str]]]:
    """Return the heading of each piece of advice that has a cue, and the complaints."""
    known, headings, complaints = find_advice(texts), dict[Advice, str](), []
    for path, number, cue, heading in find_cues(texts):
        found = matches(cue, known)
        if not found:
            complaints.append((path, number, f"no message has {cue!r}: copy the new wording here, or delete this if the advice is gone"))
        elif len(found) > 1:
            places = ", ".join("{}:{}".format(*known[advice]) for advice in found)
            complaints.append((path, number, f"{cue!r} is in several messages ({places}): add words of the one that is meant"))
        elif path == LIST and found[0] in headings:
            complaints.append((path, number, "a test or another row has this advice: delete this row"))
        else:
            headings[found[0]] = heading
    for advice in sorted(known.keys() - headings.keys(), key=known.__getitem__):
        cue = propose_cue(advice, known)
        complaints.append((*known[advice], f"no test follows the advice `{advice.command()}`. Produce the message in an end-to-end test, and "
                           f"call terminal.follow({cue!r}) (tests/e2e/advice.py). Or add this row to {LIST}, below its reason:\n{cue}"))
    return headings, complaints


def read_sources(root: pathlib.Path) -> dict[str, str]:
    patterns = [f"{folder}**/*.[ch]" for folder in SOURCES] + ["tests/e2e/test_*.py", LIST]
    return {path.relative_to(root).as_posix(): path.read_text() for pattern in patterns for path in sorted(root.glob(pattern))}


def print_counts(texts: dict[str, str]) -> None:
    headings, complaints = review(texts)
    of_the_system = collections.Counter(heading for advice, heading in headings.items() if advice.is_of_the_system())
    print(" all  of the system")
    for heading, count in collections.Counter(headings.values()).items():
        print(f"{count:4} {of_the_system[heading]:4} {heading}")
    for path, number, why in complaints:
        print(f"{path}:{number}: {why}")


if __name__ == "__main__":
    print_counts(read_sources(pathlib.Path(__file__).resolve().parents[2]))
