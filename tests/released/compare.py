#!/usr/bin/env python3
"""Prints the differences between two records of one cluster (record.py), except the intended ones.

Usage: compare.py BEFORE NOW [DIFFERENCES]... Exits 1 if there are others.

DIFFERENCES has a row for each: the operation, the member's path, and the reason. `*` matches anything, items of a list
have the list's path, and a row also covers everything inside its member. OPERATION:TEXT narrows a row to the
differences whose request or earlier value contains TEXT.
"""
import collections
import fnmatch
import json
import lzma
import pathlib
import sys
from typing import Any, Iterator, NamedTuple, Union

SHOWN = 300


class Absent:
    def __repr__(self) -> str:
        return "absent"


ABSENT = Absent()


class Difference(NamedTuple):
    request: str
    member: str  # "" is the whole response.
    was: Any
    now: Any


class Row(NamedTuple):
    operation: str
    member: str
    reason: str

    def covers(self, operation: str, difference: Difference) -> bool:
        operations, _, text = self.operation.partition(":")
        return (fnmatch.fnmatchcase(operation, operations) and text in f"{difference.request} {difference.was}"
                and any(fnmatch.fnmatchcase(difference.member, pattern) for pattern in (self.member, f"{self.member}.*")))


def load(record: Union[str, pathlib.Path]) -> dict[str, Any]:
    data = pathlib.Path(record).read_bytes()
    return json.loads(lzma.decompress(data) if str(record).endswith(".xz") else data)


def rows(text: str) -> list[Row]:
    return [Row(*line.split(maxsplit=2)) for line in text.splitlines() if line and not line.startswith("#")]


def without_new_groups(was: list[Any], now: list[Any]) -> list[Any]:
    """Without the security groups that were added, the others can be compared member by member."""
    def id_of(item: Any) -> Any:
        return item.get("groupId") if isinstance(item, dict) and "groupName" in item else None
    return [item for item in now if id_of(item) in {None, *map(id_of, was)}]


def differences(request: str, member: str, was: Any, now: Any) -> Iterator[Difference]:
    if isinstance(now, dict) and was == "":  # XML does not show the type of an empty element,
        yield from differences(request, member, {}, now)
    elif isinstance(now, list) and isinstance(was, dict):  # or that a single one is in a list.
        yield from differences(request, member, [was], now)
    elif isinstance(was, dict) and isinstance(now, dict):
        for name in sorted({*was, *now}):
            yield from differences(request, f"{member}.{name}".lstrip("."), was.get(name, ABSENT), now.get(name, ABSENT))
    elif isinstance(was, list) and isinstance(now, list) and len(was) == len(now):
        for one, other in zip(was, now):
            yield from differences(request, member, one, other)
    elif isinstance(was, list) and isinstance(now, list) and (shorter := without_new_groups(was, now)) != now:
        yield from differences(request, member, was, shorter)
        yield from (Difference(request, f"{member}.+", ABSENT, item) for item in now if item not in shorter)
    elif isinstance(was, list) and isinstance(now, list):
        yield from (Difference(request, f"{member}.-", item, ABSENT) for item in was if item not in now)
        yield from (Difference(request, f"{member}.+", ABSENT, item) for item in now if item not in was)
        if all(item in now for item in was) and all(item in was for item in now):  # Only the number of equal items differs.
            yield Difference(request, member, was, now)
    elif was != now:
        yield Difference(request, member, was, now)


def unexpected(before: dict[str, Any], now: dict[str, Any], intended: list[Row]) -> dict[tuple[str, str], list[Difference]]:
    """By operation and member."""
    found = collections.defaultdict(list)
    for each in compared(before, now):
        operation = each.request.partition(" ")[0]
        if not any(row.covers(operation, each) for row in intended):
            found[operation, each.member].append(each)
    return found


def compared(before: dict[str, Any], now: dict[str, Any]) -> Iterator[Difference]:
    for request in sorted({*before, *now}):
        yield from differences(request, "", before.get(request, ABSENT), now.get(request, ABSENT))


def shown(value: Any) -> str:
    text = repr(value) if value is ABSENT else json.dumps(value, ensure_ascii=False)
    return text if len(text) <= SHOWN else f"{text[:SHOWN]}…"


def main(before: str, now: str, *intended: str) -> int:
    records = [load(each) for each in (before, now)]
    found = unexpected(*records, [row for each in intended for row in rows(pathlib.Path(each).read_text())])
    for (operation, member), each in found.items():
        print(f"{operation} {member or '*'}: in {len(each)} places, first in {each[0].request.partition(' ')[2]}")
        print(f"    was {shown(each[0].was)}\n    is  {shown(each[0].now)}")
    print(f"{len(records[0])} answers before, {len(records[1])} now; {len(found)} members differ that should not")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
