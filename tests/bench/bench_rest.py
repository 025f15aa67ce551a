"""What encryption at rest costs: two clusters of three managers side by side, one with it, round by round.

`rest_commit_` and `rest_read_` are bench_commit's commit_256_ and bench_read's read_ of both. The ratio is encrypted to
plain: the median of the rounds, whose order alternates.
"""
import contextlib
import statistics

import bench_read
import clusters
import common
import harness

WRITERS = common.size(256, 2)
SECONDS = common.size(4, 0.05)
ROUNDS = common.size(5, 1)


def run(rounds):
    with contextlib.ExitStack() as stack:
        path = stack.enter_context(common.scratch("rest"))
        key = path / "key"
        key.write_text("a passphrase for a benchmark\n")
        systems = {"plain": begin(stack, path / "plain", 1, "--decipher"), "encrypted": begin(stack, path / "encrypted", 2, "--disk-key", key)}
        found = {}
        for number in range(rounds or ROUNDS):
            for what in ("read", "commit"):
                for name, (address, task) in sorted(systems.items(), reverse=number % 2 == 0):
                    figures = (common.steady_load("http", address, bench_read.CLIENTS, SECONDS, "describe-tasks", task)
                               if what == "read" else common.steady_load("http", address, WRITERS, SECONDS, "register"))
                    found.setdefault((what, name), []).append(figures["per_s"])
    figures = {f"rest_{what}_{name}_per_s": round(statistics.median(each)) for (what, name), each in found.items()}
    for what in ("read", "commit"):
        ratios = [common.ratio(one, other) for one, other in zip(found[what, "encrypted"], found[what, "plain"])]
        figures[f"rest_{what}_ratio"] = round(statistics.median(ratios), 2)
    return figures


def begin(stack, path, network, *flags):
    """Create managers with some tasks, and restart them with these flags. Returns the leader's address and a task."""
    path.mkdir()
    managers = stack.enter_context(clusters.Managers(path, bench_read.FLAGS, network))
    task = bench_read.begin(path, managers)
    for name in managers.names():
        managers.stop(name)
        managers.commands[name] += flags
        managers.start(name)
        harness.wait_until(f"{name} is back", lambda name=name: managers.role(name) == "voter", bench_read.JOIN_S, every=0.05)
    return f"{managers.host(managers.leader())}:{managers.port}", task
