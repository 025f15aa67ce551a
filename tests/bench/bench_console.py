"""The console with 1,000 and 10,000 tasks: its first view, and what an open page costs the manager that serves it.

There are ten tasks to a service and twenty to a worker (hollow.c). The first view is the overview in a new profile of
Chromium, from the navigation to the first frame with zones in it; its bytes include headers and all responses until the
page is idle. The empty view is the same for a line of text, which is the browser's own overhead. A page's cost is the
CPU time of the follower that serves it, minus that of the other follower at the same time. It is measured while nothing
changes, and while the state changes all the time.
"""
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable

import clusters
import common
import harness
from bench_c1m import DEFINITION, Hollow, cluster, wait

SIZES = common.size((1000, 10000), (60,))
TASKS_OF_SERVICE = 10
TASKS_OF_WORKER = 20
ROUNDS = common.size(5, 1)
WINDOW_S = common.size(10, 0.05)
PAIRS = common.size(3, 1)
CHANGE_EVERY_S = common.size(0.5, 0.05)
TOOLS = pathlib.Path(os.environ.get("CAIS_BROWSER_TOOLS", harness.ROOT / "build" / "browser"))


@contextlib.contextmanager
def browser(address: str, rounds: int):
    """Yield the first views, and a function that shows a manager's overview."""
    words = ["node", harness.ROOT / "tests/console/measure.mjs", f"http://{address}/console", str(rounds)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                          env={**os.environ, "CAIS_BROWSER_TOOLS": str(TOOLS)}) as child:
        def answer() -> dict:
            line = child.stdout.readline()
            if not line:
                raise common.Failed("the browser has ended")
            return json.loads(line)

        def show(manager: str) -> None:
            print(f"http://{manager}/console", file=child.stdin)
            answer()

        yield [answer() for _ in range(rounds)], show


def lead(first: str, second: str, api: common.Api | None) -> float:
    """How many percent of a core the first manager uses more than the second. With `api` the state is changed meanwhile."""
    began, before = time.monotonic(), clusters.processor_us(first) - clusters.processor_us(second)
    while time.monotonic() - began < WINDOW_S:
        if api:
            api.ask("RegisterTaskDefinition", **DEFINITION)
        time.sleep(CHANGE_EVERY_S)
    return (clusters.processor_us(first) - clusters.processor_us(second) - before) / 1e4 / (time.monotonic() - began)


def page_costs(followers: list[str], show: Callable[[str], None], api: common.Api | None) -> list[float]:
    """One figure for each pair of time windows, between which the page moves to the other follower."""
    def at(first: str, second: str) -> float:
        show(first)
        return lead(first, second, api)

    return sorted((at(*followers) + at(*reversed(followers))) / 2 for _ in range(PAIRS))


def measure(tasks: int, rounds: int) -> dict[str, float]:
    workers = tasks // TASKS_OF_WORKER
    with common.scratch("console") as path, clusters.Managers(path) as managers, Hollow(path, managers) as hollow:
        leader = managers.begin_three()
        api = managers.api(leader)
        api.ask("CreateCluster")
        hollow.begin(workers, measures=False)
        wait("the workers are registered", lambda: hollow.all_live() and cluster(api)["registeredContainerInstancesCount"] == workers)
        api.ask("RegisterTaskDefinition", **DEFINITION)
        for number in range(tasks // TASKS_OF_SERVICE):
            api.ask("CreateService", serviceName=f"s{number}", taskDefinition="c1m", desiredCount=TASKS_OF_SERVICE)
        wait("all run", lambda: cluster(api)["runningTasksCount"] == tasks)

        followers = [f"{managers.host(name)}:{managers.port}" for name in managers.names() if name != leader]
        with browser(followers[0], rounds) as (views, show):
            figures = {f"console_{tasks}_first_view_ms": round(statistics.median(view["ms"] for view in views)),
                       f"console_{tasks}_empty_view_ms": round(statistics.median(view["emptyMs"] for view in views)),
                       f"console_{tasks}_first_view_kb": round(max(view["bytes"] for view in views) / 1000, 1)}
            for name in ("quiet", "changing") if tasks == SIZES[-1] else ():
                costs = page_costs(followers, show, managers.api(leader) if name == "changing" else None)
                figures[f"console_{tasks}_open_{name}_cpu_pct"] = round(statistics.median(costs), 2)
                figures[f"console_{tasks}_open_{name}_spread_pct"] = round(costs[-1] - costs[0], 2)
        return figures


def run(rounds: int | None) -> dict[str, float]:
    common.need("chromium", "node")
    if not common.SMALLEST:
        common.run([harness.ROOT / "tests/console/install", TOOLS], timeout=120)
    elif not (TOOLS / "installed.json").exists():  # The smallest size downloads nothing.
        raise common.Unavailable(f"Playwright is not installed (tests/console/install {TOOLS})")
    return {name: figure for tasks in SIZES for name, figure in measure(tasks, rounds or ROUNDS).items()}
