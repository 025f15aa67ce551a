"""Benchmarks that are one program each: bench_{cost,images,policy,requests}.c and the scenario chaos.lab."""
import time

import common
import container_images
import harness

PROGRAMS = common.RELEASE / "tests"
CHAOS = common.ROOT / "tests" / "bench" / "chaos.lab"


def cost(_rounds: int | None) -> dict[str, float]:
    services, days = common.size((1000, 365), (1, 31))
    return common.lines([PROGRAMS / "bench_cost", services, days], 280)


def images(_rounds: int | None) -> dict[str, float]:
    common.need_containers()
    with common.scratch("images") as path:
        return common.lines([PROGRAMS / "bench_images", container_images.make_image(path / "image")], 100)


def policy(_rounds: int | None) -> dict[str, float]:
    return common.lines([PROGRAMS / "bench_policy"], 100)


def requests(_rounds: int | None) -> dict[str, str]:
    """Its values are strings: the names of operations."""
    with common.scratch("requests") as path:
        printed = common.run([PROGRAMS / "bench_requests", path], 880)
    return {name: value for name, _, value in (line.partition(": ") for line in printed.splitlines())}


def chaos(_rounds: int | None) -> dict[str, float]:
    """The smallest size only parses the scenario."""
    with common.scratch("chaos") as path:
        if common.SMALLEST:
            # `cais lab run` reports the errors of all its files, and runs none if there is an error.
            (path / "wrong.lab").write_text("nonsense\n")
            done = harness.Lab.run_cais("lab", "run", CHAOS, path / "wrong.lab")
            if ["wrong.lab: line 1" in line for line in done.stderr.splitlines()] != [True]:
                raise common.Failed(f"{CHAOS.name} is not valid: {done.stderr}")
            return {}
        began = time.monotonic()
        common.run([harness.CAIS, "lab", "run", CHAOS, "--seed", 1], 1100, TMPDIR=str(path))
        return {"chaos_s": round(time.monotonic() - began)}
