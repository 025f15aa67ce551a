"""A clean release build, dependencies present: configured and compiled into an empty directory, without a compiler cache.

At the smallest size ninja lists the commands instead of running them.
"""
import os
import statistics
import time

import common

ROUNDS = common.size(5, 1)
NINJA_OPTIONS = common.size((), ("--", "-t", "commands"))
PRODUCT = {"build_cais_s": ("--target", "cais")}
BUILDS = common.size({"build_s": (), **PRODUCT}, PRODUCT)


def run(rounds):
    found = [{name: seconds(*target) for name, target in BUILDS.items()} for _ in range(rounds or ROUNDS)]
    return {name: round(statistics.median(each[name] for each in found), 1) for name in BUILDS} | {"build_jobs": os.cpu_count()}


def seconds(*target):
    with common.scratch("build") as path:
        began = time.monotonic()
        common.run(["cmake", "--preset", "release", "-B", path], timeout=120, CCACHE_DISABLE="1")
        common.run(["cmake", "--build", path, "-j", os.cpu_count(), *target, *NINJA_OPTIONS], timeout=1800, CCACHE_DISABLE="1")
        return time.monotonic() - began
