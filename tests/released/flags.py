#!/usr/bin/env python3
"""Prints every command and flag of a `cais`, one per line, from its --help.

Usage: flags.py CAIS
"""
import re
import subprocess
import sys
from typing import Iterator, Optional

OPTION = re.compile(r"^ {2,6}(?:(-\w), )?(--[a-z][a-z0-9-]*)", re.M)
DEPTH = 3  # cais cost prices set


def help_of(program: str, verbs: tuple[str, ...]) -> Optional[str]:
    """None if there is no such command."""
    done = subprocess.run([program, *verbs, "--help"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True, timeout=20)
    return done.stdout if done.returncode == 0 else None


def flags(program: str, verbs: tuple[str, ...] = ()) -> Iterator[str]:
    said = help_of(program, verbs)
    if said is None:
        return
    name = " ".join(("cais", *verbs))
    if verbs:
        yield name
        yield from (f"{name} {flag}" for option in OPTION.findall(said) for flag in option if flag)
    if len(verbs) < DEPTH:
        for verb in set(re.findall(r"^  (?!or:)([a-z][a-z-]+)", said, re.M)):
            yield from flags(program, (*verbs, verb))


if __name__ == "__main__":
    print("\n".join(sorted(flags(sys.argv[1]))))
