#!/usr/bin/env python3
"""Combine source files into groups that compile as one file each (deploy/cmake/unity.cmake).

Usage: deploy/cmake/unity.py COMPILER ROOT SOURCES OUTPUT

Each line of the file SOURCES has a target and the path of one of its sources below ROOT. OUTPUT gets a call of
unity_group() for each group, and the groups' files and a list of dependencies are written beside it. An unchanged file
keeps its time. Headers must be in the same top-level folders as the sources.

Two files stay apart if they, or the headers that they include, declare the same name. Declarations are recognized by
the layout that clang-format gives them. If one is missed, the compiler reports a redefinition, but it silently
merges two uninitialized statics.
"""
import collections
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
import zlib
from collections.abc import Iterable, Iterator

GROUP_FILES = 16  # An edit recompiles its whole group.
PART_FILES = 100  # A new file or name regroups at most about this many.

IGNORED = re.compile(r"""/\*(?s:.*?)\*/|"(?:\\.|[^"\\\n])*"|'\\?"'|__attribute__\(\((?:[^()]|\([^()]*\))*\)\)\s?""")
INCLUDE = re.compile(r'\n#include "(.+)"')
MACRO = re.compile(r"\n#define (\w+)")
ENUM_BODY = re.compile(r"\n(?:\w+ )*enum (?:\w+ )?(\{[^}]*)")
ENUMERATOR = re.compile(r"[{,]\s*(\w+)")
TAG = re.compile(r"\n(?:\w+ )*(struct|union|enum) (\w+)( \{|;)")
# Macros that define functions, such as SCOPED() and TEST().
MACRO_DEFINITION = re.compile(r"\n#define (\w+)\(([^)]*)\)((?:.*\\\n)*.*)")
MACRO_FUNCTION = re.compile(r"\bstatic [^(;=]*?([\w#]+)\(")
MACRO_CALL = re.compile(r"\n([A-Z_]+)\(([^()]*)")
# A function, variable or typedef: the last word before a parameter list, a size, a value or the end.
DECLARATOR = r"[^=(;{}\[]*?(?:\(\*(?:const )?)?\b(\w+)(?=\((?!\*)|\)|\[| =|;)"
PRIVATE = re.compile(r"\n(?:static|typedef|\}) " + DECLARATOR)
PUBLIC = re.compile(r"\n(?=\w)(?![A-Z_]+\(|(?:struct|union|enum) \w+;|_?[Ss]tatic_assert)" + DECLARATOR)
VARIABLES = re.compile(r"\n(?:static|extern) (?:[^(;{]|\{[^{}]*\})*;")
INITIALIZER = re.compile(r"\{[^{}]*\}")
FURTHER_VARIABLE = re.compile(r",\s+\**(?:const )?(\w+)")
WRAPPER = re.compile(r"__wrap_(\w+)")

# For the system's headers, which have no common layout.
SYSTEM_INCLUDE = re.compile(r"\n#include (<.+>)")
SYSTEM_TAG = re.compile(r"\b(?:struct|union|enum)\s+(\w+)")
SYSTEM_ENUM_BODY = re.compile(r"enum\b[\w\s]*(\{[^}]*)")
DIRECTIVE = re.compile(r"\n#.*")
INNERMOST = re.compile(r"\{[^{}]*\}|\([^()]*\)")

# What each name stands for, usually the file that declares it. The files of a group must agree.
Meanings = dict[str, str]


@dataclasses.dataclass
class File:
    """A source or a header."""

    text: str  # Without comments, strings and attributes.
    meanings: Meanings
    exported: set[str]
    macros: list[str]
    includes: list[str]


def c_files(folder: pathlib.Path) -> list[pathlib.Path]:
    return sorted(folder.glob("**/[!.]*.[ch]"))


def enumerators(bodies: re.Pattern[str], text: str) -> list[str]:
    return [name for body in bodies.findall(text) for name in ENUMERATOR.findall(body)]


def parse(path: str, whole: str) -> File:
    text = IGNORED.sub("", "\n" + whole)
    private, macros, tags = set(PRIVATE.findall(text)), MACRO.findall(text), TAG.findall(text)
    public = set(PUBLIC.findall(text)) - private
    names = [*private, *macros, *enumerators(ENUM_BODY, text)]
    names += public if path.endswith(".h") else []  # A source's public names belong to its header.
    names += (f"tag {tag}" for _, tag, rest in tags if rest != ";")
    names += (name for each in VARIABLES.findall(text) for name in FURTHER_VARIABLE.findall(INITIALIZER.sub("", each)))
    kinds = {f"kind {tag}": kind for kind, tag, _ in tags}
    return File(text, dict.fromkeys(names, path) | kinds, public, macros, INCLUDE.findall("\n" + whole))


def parse_with_headers(root: pathlib.Path, paths: Iterable[str]) -> dict[str, File]:
    """Parse these files, and those below the root that they include."""
    files = {}
    pending = list(paths)
    while pending:
        path = pending.pop()
        if path not in files and (root / path).exists():
            files[path] = parse(path, (root / path).read_text())
            pending += files[path].includes
    return files


def add_generated_names(files: dict[str, File]) -> None:
    """Add the functions that files define by calling a macro."""
    templates: dict[str, set[tuple[str, str]]] = collections.defaultdict(set)
    for file in files.values():
        for macro, parameters, body in MACRO_DEFINITION.findall(file.text):
            templates[macro] |= {(parameters, template) for template in MACRO_FUNCTION.findall(body)}
    for path, file in files.items():
        for macro, arguments in MACRO_CALL.findall(file.text):
            for parameters, template in templates[macro]:
                values = {name.strip(): value.strip() for name, value in zip(parameters.split(","), arguments.split(","))}
                file.meanings["".join(values.get(part, part) for part in template.split("##"))] = path


def system_names(compiler: str, files: Iterable[File]) -> set[str]:
    """Return what the system's headers declare, of those that any of the files includes."""
    headers = sorted({header for file in files for header in SYSTEM_INCLUDE.findall(file.text)})
    source = "".join(f"#if __has_include({header})\n#include {header}\n#endif\n" for header in headers)
    # The preprocessor continues after an #error, with which a header such as pcre2.h asks for a macro.
    output = subprocess.run([compiler, "-D_GNU_SOURCE", "-E", "-dN", "-P", "-"], input=source, capture_output=True, text=True,
                            errors="replace", check=False).stdout
    text, nested = DIRECTIVE.subn("", output)
    names = {*MACRO.findall(output), *(f"tag {tag}" for tag in SYSTEM_TAG.findall(text)), *enumerators(SYSTEM_ENUM_BODY, text)}
    while nested:
        text, nested = INNERMOST.subn(";", text)
    return names.union(re.findall(r"\w+", SYSTEM_TAG.sub("", text)))


class Tree:
    """The sources, and the names that decide which of them can be combined."""

    def __init__(self, compiler: str, root: pathlib.Path, paths: Iterable[str]) -> None:
        self.files = parse_with_headers(root, paths)
        add_generated_names(self.files)
        counts = collections.Counter(name for name, _ in {pair for file in self.files.values() for pair in file.meanings.items()})
        self.system = system_names(compiler, self.files.values())
        self.ambiguous = {name for name, count in counts.items() if count > 1}
        self.wrapped = {name for test in c_files(root / "tests") for name in WRAPPER.findall(test.read_text())}
        self.cache: dict[str, Meanings] = {}

    def meanings(self, path: str) -> Meanings:
        """Return those of the ambiguous names in a file and its headers."""
        if path in self.files and path not in self.cache:
            found = self.cache[path] = {}
            for header in self.files[path].includes:
                found.update(self.meanings(header))
            found.update(pair for pair in self.files[path].meanings.items() if pair[0] in self.ambiguous)
        return self.cache.get(path, {})

    def must_stay_alone(self, file: File) -> bool:
        return ("\n#include" in file.text.partition("\n#define")[2]  # The macro may change a header.
                or not self.wrapped.isdisjoint(file.exported)  # The linker's --wrap misses calls within one object.
                or not self.system.isdisjoint(file.meanings))  # Another file may include the system's declaration.

    def groups(self, paths: list[str]) -> list[list[str]]:
        """Put each source into the first group that can take it. Omit those that remain alone."""
        groups: list[tuple[list[str], Meanings]] = []
        for path in paths:
            if self.must_stay_alone(self.files[path]):
                continue
            own = self.meanings(path)
            for members, shared in groups:
                if len(members) < GROUP_FILES and all(shared.get(name, meaning) == meaning for name, meaning in own.items()):
                    members.append(path)
                    shared.update(own)
                    break
            else:
                groups.append(([path], dict(own)))
        return [members for members, _ in groups if len(members) > 1]

    def lines(self, paths: list[str]) -> Iterator[str]:
        """Yield the text of a group's file. Its paths are relative, so that checkouts share ccache's results."""
        for path in paths:
            yield f'#include "{path}"\n'
            yield from (f"#undef {macro}\n" for macro in self.files[path].macros)


def split(paths: list[str]) -> list[list[str]]:
    """Divide a target into parts that stay the same when files come and go. A small folder's files stay together, because
    they include the same headers."""
    folder_sizes = collections.Counter(os.path.dirname(path) for path in paths)
    parts: list[list[str]] = [[] for _ in range(1 << (len(paths) // PART_FILES).bit_length())]
    for path in paths:
        folder = os.path.dirname(path)
        key = folder if folder_sizes[folder] < PART_FILES else path
        parts[zlib.crc32(key.encode()) % len(parts)].append(path)
    return parts


def compile_commands(root: pathlib.Path, build: pathlib.Path) -> dict[pathlib.Path, dict[str, str]]:
    """Return each source's entry in a build's compile_commands.json. The members of a group share its entry."""
    entries = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = pathlib.Path(entry["file"])
        is_group = file.is_relative_to(build / "unity")
        for path in INCLUDE.findall("\n" + file.read_text()) if is_group else [file]:
            entries[root / path] = entry
    return entries


def write_if_changed(path: pathlib.Path, text: str) -> None:
    if not path.exists() or path.read_text() != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def write_groups(tree: Tree, targets: dict[str, list[str]], output: pathlib.Path) -> None:
    calls = []
    for target, paths in targets.items():
        for part, members in enumerate(split(paths)):
            for number, group in enumerate(tree.groups(members)):
                name = f"{target}_{part}_{number}.c"
                write_if_changed(output.parent / name, "".join(tree.lines(group)))
                calls.append(f"unity_group({target} {name} {' '.join(group)})\n")
    write_if_changed(output, "".join(calls))


def main(compiler: str, root: pathlib.Path, sources: pathlib.Path, output: pathlib.Path) -> None:
    targets = collections.defaultdict(list)
    for line in sorted(sources.read_text().splitlines()):
        target, path = line.split(" ", 1)
        if (root / path).exists():  # If not, CMake runs next and updates the list.
            targets[target].append(path)
    paths = [path for paths in targets.values() for path in paths]
    inputs = [file for folder in sorted({"tests", *(path.split("/")[0] for path in paths)}) for file in c_files(root / folder)]
    output.with_suffix(".d").write_text(" ".join(word.replace(" ", "\\ ") for word in (f"{output}:", *map(str, inputs))) + "\n")

    # CMake and Ninja run this one after the other, and parsing takes seconds.
    digest = hashlib.sha256(b"\0".join(file.read_bytes() for file in (pathlib.Path(__file__), sources, *inputs))).hexdigest()
    stamp = output.with_suffix(".sha256")
    if output.exists() and stamp.exists() and stamp.read_text() == digest:
        return
    stamp.unlink(missing_ok=True)
    write_groups(Tree(compiler, root, paths), targets, output)
    stamp.write_text(digest)


if __name__ == "__main__":
    main(sys.argv[1], *map(pathlib.Path, sys.argv[2:]))
