#!/usr/bin/env python3
"""List the messages, fields and enum values that commands have gained since the last release (proto/level/level.h).

Usage: deploy/cmake/levels.py ROOT OUTPUT

proto/released.txt lists what each released level added. Anything else belongs to the next level.
"""
import pathlib
import re
import sys
from collections.abc import Iterator

RELEASED = "proto/released.txt"
COMMAND = "command.Command"
HEADING = re.compile(r"# Level (\d+)\.")
FIELD = re.compile(r"(?:(optional|required|repeated)\s+)?([\w.]+)\s+(\w+)\s*=\s*(\d+)")
VALUE = re.compile(r"(\w+)\s*=\s*(-?\d+)")

# A field or an enum value: the full name of its message or enum, and its number.
Key = tuple[str, int]


class Schema:
    """The fields and enum values of all .proto files."""

    def __init__(self, root: pathlib.Path) -> None:
        self.declarations: dict[Key, str] = {}
        self.field_types: dict[Key, str] = {}  # As written in the file.
        self.reserved: set[Key] = set()
        self.files: dict[str, str] = {}  # The file of each message and enum, without its suffix.
        self.enums: set[str] = set()
        for path in sorted((root / "proto").rglob("*.proto"), key=lambda path: path.name):
            self.read(path)

    def read(self, path: pathlib.Path) -> None:
        text = re.sub(r"//[^\n]*", "", path.read_text())
        scopes = [("package", re.findall(r"package (\w+);", text)[0])]  # A oneof has the name of its message.
        for statement, end in re.findall(r"([^;{}]*)([;{}])", text):
            words = statement.split()
            if end == "{":
                name = scopes[-1][1] if words[0] == "oneof" else f"{scopes[-1][1]}.{words[1]}"
                scopes.append((words[0], name))
                self.files[name] = path.stem
                self.enums |= {name} if words[0] == "enum" else set()
            elif end == "}":
                scopes.pop()
            else:
                self.add(*scopes[-1], statement.strip())

    def add(self, kind: str, name: str, statement: str) -> None:
        if statement.startswith("reserved"):
            self.reserved |= {(name, int(number)) for number in re.findall(r"\d+", statement)}
        elif kind == "enum" and (found := VALUE.match(statement)):
            self.declarations[name, int(found[2])] = found[1]
        elif kind in ("message", "oneof") and (found := FIELD.match(statement)):
            self.declarations[name, int(found[4])] = " ".join(filter(None, found.groups()[:3]))
            self.field_types[name, int(found[4])] = found[2]

    def type_of(self, key: Key) -> str | None:
        """Return the full name of a field's message or enum, or None for a scalar."""
        parts = key[0].split(".")
        names = (".".join((*parts[:count], self.field_types.get(key, ""))) for count in range(len(parts), -1, -1))
        return next((name for name in names if name in self.files), None)

    def reachable(self, message: str) -> set[str]:
        """Return a message and all types that it may contain."""
        inner: dict[str, set[str]] = {}
        for key in self.field_types:
            inner.setdefault(key[0], set()).update(filter(None, [self.type_of(key)]))
        found, pending = set(), [message]
        while pending:
            found.add(name := pending.pop())
            pending += inner.get(name, set()) - found
        return found


class Released:
    """The contents of proto/released.txt."""

    def __init__(self, root: pathlib.Path) -> None:
        self.level = 0  # Of the last release.
        self.declarations: dict[Key, str] = {}
        self.levels: dict[Key, int] = {}
        for line in (root / RELEASED).read_text().splitlines():
            if heading := HEADING.fullmatch(line):
                self.level = int(heading[1])
            elif line and not line.startswith("#"):
                name, number, declaration = line.split(" ", 2)
                self.declarations[name, int(number)] = declaration
                self.levels[name, int(number)] = self.level

    def level_of(self, key: Key) -> int:
        return self.levels.get(key, self.level + 1)


def rows(schema: Schema, released: Released) -> Iterator[tuple[str, str | None, int]]:
    """Yield the type, the member (None: the whole type) and the level of everything in a command that is newer than the last release."""
    reachable = schema.reachable(COMMAND)
    type_levels: dict[str, int] = {}  # A type is as old as its oldest member or use.
    for key in sorted((*released.levels, *schema.declarations), key=released.level_of):
        for name in filter(None, (key[0], schema.type_of(key))):
            type_levels.setdefault(name, released.level_of(key))
    for name in sorted(reachable - schema.enums):
        if type_levels[name] > released.level:
            yield name, None, type_levels[name]
    for key, declaration in schema.declarations.items():
        inner = schema.type_of(key)
        implied = max(type_levels[key[0]], type_levels[inner] if inner and inner not in schema.enums else 0, released.level)
        if key[0] in reachable and released.level_of(key) > implied:
            yield key[0], declaration.split()[-1], released.level_of(key)


def descriptor(name: str) -> str:
    """Return protoc-c's name for the descriptor of a message or enum."""
    return "__".join(re.sub(r"(?<=[^A-Z])(?=[A-Z])", "_", part).lower() for part in (*name.split("."), "descriptor"))


def header(schema: Schema, released: Released) -> str:
    found = list(rows(schema, released))
    lines = [f'#include "proto/{file}.pb-c.h"' for file in sorted({schema.files[name] for name, _, _ in found})]
    lines.append("static const struct level_row rows[] = {")
    for name, member, level in found:
        quoted = f'"{member}"' if member else "NULL"
        lines.append(f"    {{&{descriptor(name)}, {quoted}, {level}}},")
    return "\n".join((*lines, "};\n"))


if __name__ == "__main__":
    tree, output = map(pathlib.Path, sys.argv[1:])
    output.write_text(header(Schema(tree), Released(tree)))
