"""The scheduler alone: decisions a second (bench_schedule.c), and how well it packs a real cluster (bench_openb.c)."""
import statistics

import common

ROUNDS = common.size(5, 1)
TRACE = common.ROOT / "tests" / "bench" / "data" / "openb.txt"


def figures(*words):
    lines = common.run(words, timeout=60).splitlines()
    return {name: float(value) for name, _, value in (line.partition(": ") for line in lines)}


def run(rounds):
    found = [{**figures(common.SCHEDULE), **figures(common.OPENB, TRACE)} for _ in range(rounds or ROUNDS)]
    medians = {name: statistics.median(each[name] for each in found) for name in found[0]}
    return {name: round(value, 2) if name.startswith("openb_") else round(value) for name, value in medians.items()}
