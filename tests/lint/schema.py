#!/usr/bin/env python3
"""Checks that every released field and enum value of the .proto files keeps its number, type and name.

Usage: schema.py [--release] [ROOT]. Run by ctest. Exits 1 and names everything that differs from proto/released.txt.

  --release  append what is new to that list, as the next level; for each release
"""
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "deploy/cmake"))
from levels import RELEASED, Released, Schema


def complaints(root):
    schema = Schema(root)
    for (name, number), was in Released(root).declarations.items():
        now = schema.declarations.get((name, number))
        if now is None and (name, number) not in schema.reserved:
            yield f"{RELEASED}: {name} {number} is gone: it was `{was}`, and is to be reserved at least"
        elif now not in (None, was):
            yield f"{RELEASED}: {name} {number} is `{now}` now, and was `{was}`: give what is new a number of its own"


def release(root):
    released = Released(root)
    added = (f"{name} {number} {what}\n" for (name, number), what in Schema(root).declarations.items() if (name, number) not in released.levels)
    with (root / RELEASED).open("a") as file:
        file.write("".join((f"\n# Level {released.level + 1}.\n", *added)))


def main():
    words = sys.argv[1:]
    root = pathlib.Path(next((word for word in words if word != "--release"), ROOT))
    found = list(complaints(root))
    print("\n".join(found) or "what was released stays")
    if "--release" in words and not found:
        release(root)
    return len(found) > 0


if __name__ == "__main__":
    sys.exit(main())
