#!/usr/bin/env python3
"""Checks that every released field and enum value of the .proto files keeps its number, type and name.

Usage: schema.py [--write | --release] [ROOT]. Run by ctest. Exits 1 and names everything that differs from
proto/released.txt. Additions are free until the first release. After it, anything new in a command or a stored record
needs a row in proto/level/level_known.c, with a level above the released one, so that managers of the released version
never meet it. Stored records are the messages of proto/state.proto and those that storage/format.md names.

  --write    regenerate the list from the current schema; only before the first release
  --release  the same, and mark it as released, with its level; for each release
"""
import pathlib
import re
import sys

LIST = "proto/released.txt"
LEVELS = "proto/level/level_known.c"
FORMAT = "storage/format.md"
UNRELEASED = "# Not released yet.\n"
RELEASED = "# As released.\n"
RELEASED_LEVEL = re.compile(r"^# Level (\d+)\.$", re.M)
FIELD = re.compile(r"(?:(optional|required|repeated)\s+)?([\w.]+)\s+(\w+)\s*=\s*(\d+)")
VALUE = re.compile(r"(\w+)\s*=\s*(-?\d+)")
ROW = re.compile(r'\{\s*&(\w+)__descriptor,\s*(?:NULL|"(\w+)"),\s*(\d+)')
SCALARS = {"double", "float", "bool", "string", "bytes"} | {
    f"{kind}{bits}" for kind in ("int", "uint", "sint", "fixed", "sfixed") for bits in (32, 64)}


class Schema:
    """Fields and values of all files, by their container and number."""

    def __init__(self, root):
        self.entries = {}  # (message or enumeration, number) -> its declaration, as text.
        self.types = {}  # (message, number) -> the field's message type, if it has one.
        self.reserved = set()
        for path in sorted((root / "proto").rglob("*.proto"), key=lambda path: path.name):
            self.read(re.sub(r"//[^\n]*", "", path.read_text()))
        self.names = {name for name, _ in self.entries}
        named = set(re.findall(r"`(\w+\.\w+)`", text_of(root / FORMAT)))
        self.stored = {name for name in self.names if name == "command.Command" or name.startswith("state.") or name in named}

    def read(self, text):
        package = re.search(r"package (\w+);", text)[1]
        scopes = []  # (kind, name); a oneof has the message's name.
        for statement, end in re.findall(r"([^;{}]*)([;{}])", text):
            words = statement.split()
            if end == "{":
                outer = scopes[-1][1] if scopes else package
                scopes.append((words[0], outer if words[0] == "oneof" else f"{outer}.{words[1]}"))
            elif end == "}":
                scopes.pop()
            elif scopes and words:
                self.take(*scopes[-1], statement.strip())

    def take(self, kind, name, statement):
        if statement.startswith("reserved"):
            self.reserved |= {(name, int(number)) for number in re.findall(r"\d+", statement)}
        elif kind == "enum" and (found := VALUE.match(statement)):
            self.entries[name, int(found[2])] = found[1]
        elif kind in ("message", "oneof") and (found := FIELD.match(statement)):
            self.entries[name, int(found[4])] = " ".join(filter(None, (found[1], found[2], found[3])))
            if found[2] not in SCALARS:
                self.types[name, int(found[4])] = found[2]

    def find(self, where, kind):
        """Return the full name of a type that is written this way in a message."""
        parts = where.split(".")
        names = [".".join((*parts[:count], kind)) for count in range(len(parts), -1, -1)]
        return next((name for name in names if name in self.names), None)

    def reachable(self, newer):
        """All messages that a command or a record may hold, except those that only newer messages hold."""
        found, left = set(), list(self.stored)
        while left:
            message = left.pop()
            if message and message not in found:
                found.add(message)
                if (plain(message), "") not in newer:
                    left += [self.find(message, kind) for (name, _), kind in self.types.items() if name == message]
        return found


def text_of(path):
    return path.read_text() if path.is_file() else ""


def lines(schema):
    return [f"{name} {number} {what}\n" for (name, number), what in schema.entries.items()]


def plain(name):
    """Return a form that is the same for ecs.RunTaskRequest and ecs__run_task_request."""
    return re.sub(r"[._]", "", name).lower()


def rows_above(root, level):
    """Messages, and members of messages, that belong to a later level than this."""
    return {(plain(message), field) for message, field, its in ROW.findall(text_of(root / LEVELS)) if int(its) > level}


def newer(schema, released, level, rows):
    """Return what commands and records may hold that is neither released nor assigned to a later level."""
    reachable = schema.reachable(rows)
    for (name, number), what in schema.entries.items():
        kind = schema.find(name, schema.types.get((name, number), "")) or ""
        ways = {(plain(name), ""), (plain(name), what.split()[-1]), (plain(kind), "")}
        if (name, number) not in released and name in reachable and not rows & ways:
            yield f"{LIST}: {name} {number} `{what}` came after the last release, and has no row of level {level + 1} in {LEVELS}"


def complaints(root):
    schema = Schema(root)
    text = (root / LIST).read_text()
    known = set()
    for line in re.findall(r"^[^#\n].*", text, re.M):
        name, number, what = line.strip().split(" ", 2)
        known.add((name, int(number)))
        now = schema.entries.get((name, int(number)))
        if now is None and (name, int(number)) not in schema.reserved:
            yield f"{LIST}: {name} {number} is gone: it was `{what}`, and is to be reserved at least"
        elif now not in (None, what):
            yield f"{LIST}: {name} {number} is `{now}` now, and was `{what}`: give what is new a number of its own"
    if not text.startswith(UNRELEASED):
        level = int(found[1]) if (found := RELEASED_LEVEL.search(text)) else 1
        yield from newer(schema, known, level, rows_above(root, level))


def main():
    words = sys.argv[1:]
    option = words.pop(0) if words and words[0].startswith("--") else None
    root = pathlib.Path(words[0] if words else pathlib.Path(__file__).resolve().parents[2])
    if option:
        if (root / LIST).is_file() and (root / LIST).read_text().startswith(RELEASED) and list(complaints(root)):
            sys.exit("schema.py: fix what it complains about first")
        highest = re.search(r"\.highest = (\d+)", text_of(root / LEVELS))[1]
        head = f"{RELEASED}# Level {highest}.\n" if option == "--release" else UNRELEASED
        (root / LIST).write_text(head + "".join(lines(Schema(root))))
        return 0
    found = list(complaints(root))
    print("\n".join(found) or "what was released stays")
    return len(found) > 0


if __name__ == "__main__":
    sys.exit(main())
