#!/usr/bin/env python3
"""Checks that no two layers define the same function or variable: the linker would silently pick one.

Usage: tests/lint/symbols.py LIBRARY...
"""
import collections
import pathlib
import subprocess
import sys


def defined(library: str) -> set[str]:
    """Return a library's exported functions and variables."""
    said = subprocess.run(["nm", "--extern-only", "--defined-only", "--format=posix", library],
                          stdout=subprocess.PIPE, text=True, check=True).stdout
    words = (line.split() for line in said.splitlines())
    return {each[0] for each in words if len(each) > 2 and each[1] in "TDBR"}


def main(libraries: list[str]) -> int:
    homes = collections.defaultdict(list)
    for library in libraries:
        for name in defined(library):
            homes[name].append(pathlib.Path(library).name)
    several = sorted((name, where) for name, where in homes.items() if len(where) > 1)
    for name, where in several:
        print(f"{name} is in {' and in '.join(where)}: one of them needs another name")
    if not several:
        print(f"{len(homes)} names, each once")
    return bool(several)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
