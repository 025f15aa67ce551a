"""Reports the operations of a load command to the lab. See docs/guides/own-tools.md."""
from __future__ import annotations

import itertools
import json
import os
import sys
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any, NoReturn

_numbers = itertools.count()
_printing = threading.Lock()


class operation:
    """Reports the `with` block as one operation, in any thread or coroutine.

    The outcome is `ok`, unless the block calls `fail()` or raises an exception. The exception is
    reported and not raised again. It makes the outcome `info` (unknown), or `fail` (no effect) for
    a read and for the types in `fails`. Set `value` in the block to what was read or taken.
    """

    def __init__(self, f: str, value: Any = None, *, key: Any = None,
                 fails: tuple[type[Exception], ...] = ()) -> None:
        self.value = value
        self.outcome: str | None = None
        self._fails = fails + (Exception,) if f == "read" else fails
        self._identity = {"process": f"{os.getpid()}.{next(_numbers)}", "f": f, "key": key}

    @property
    def ok(self) -> bool:
        return self.outcome == "ok"

    def fail(self) -> None:
        """Report that the application refused, as it may for a cas. That is no error."""
        self.outcome = "fail"

    def __enter__(self) -> operation:
        self._print("invoke")
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> bool:
        if error is None:
            self.outcome = self.outcome or "ok"
            self._print(self.outcome)
        else:
            self.outcome = "fail" if isinstance(error, self._fails) else "info"
            self._print(self.outcome, error=f"{type(error).__name__}: {error}"[:1000])
        return isinstance(error, Exception)

    def _print(self, outcome: str, **more: str) -> None:
        fields = {"type": outcome, **self._identity, "time": time.monotonic_ns(),
                  "value": self.value, **more}
        line = json.dumps(fields, default=_as_json, separators=(",", ":"), allow_nan=False)
        with _printing:
            sys.stdout.write(line + "\n")
            sys.stdout.flush()


def add_numbers(add: Callable[[int], object], read: Callable[[], Iterable[int]]) -> NoReturn:
    """Add new numbers to a store for ever, and read them all back about once a second.

    `add` must raise an exception unless the store has acknowledged the number. The numbers need 64
    bits; they follow the clock, so that a later load command does not repeat them.
    """
    next_read = 0.0
    while True:
        number = time.monotonic_ns() // 1_000_000
        with operation("add", number) as adding:
            add(number)
        time.sleep(0.01 if adding.ok else 0.2)
        if time.monotonic() >= next_read:
            with operation("read") as reading:
                reading.value = list(read())
            next_read = time.monotonic() + 1


def _as_json(value: Any) -> Any:
    if isinstance(value, (bytes, bytearray)):
        return value.decode(errors="backslashreplace")
    return list(value) if isinstance(value, Iterable) else str(value)
