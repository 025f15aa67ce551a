"""Services with state, in real containers. Each part is a module stateful_NAME.py with a function run(rounds)."""
import importlib
import os
import pathlib

import common

PARTS = sorted(path.stem.removeprefix("stateful_") for path in pathlib.Path(__file__).parent.glob("stateful_*.py"))


def run(rounds: int | None) -> dict[str, float]:
    """Run all parts, or those that BENCH_PARTS names. A part that this machine cannot run is omitted."""
    figures: dict[str, float] = {}
    for name in os.environ.get("BENCH_PARTS", "").split() or PARTS:
        variables = dict(os.environ)
        try:
            figures |= importlib.import_module(f"stateful_{name}").run(rounds)
        except common.Unavailable as error:
            common.leave_out(f"{name}: {error}")
        finally:  # A part may set the managers' timeouts.
            os.environ.clear()
            os.environ.update(variables)
    if not figures:
        raise common.Unavailable("; ".join(common.left_out))
    return figures
