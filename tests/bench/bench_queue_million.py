"""A million messages that wait in a queue, alternating with a state of equal size that has no queue.

That other state consists of task definitions, which a manager only stores. bench_fill creates both, through commands. A
manager takes no snapshots, since its state is on disk; only `cais backup` and a joining manager read all of it.
"""
import pathlib
import statistics
import time
from collections.abc import Callable

import bench_state
import clusters
import common
import harness

MESSAGES = common.size(1_000_000, 3000)
ROUNDS = common.size(5, 1)
BACKUPS = 3
SECONDS = common.size(2, 0.05)
CLIENTS = common.size(64, 2)


def run(rounds: int | None) -> dict[str, float]:
    rounds = rounds or ROUNDS
    with common.scratch("queued") as one, common.scratch("plain") as other, \
            clusters.Managers(one) as queued, clusters.Managers(other, network=2) as plain:
        figures = {"million_state_mb": fill(queued, "messages", MESSAGES)}
        figures["million_plain_state_mb"] = fill(plain, "definitions", figures["million_state_mb"])

        def compare(name: str, count: int, measure: Callable[[clusters.Managers], float]) -> None:
            pairs = [(measure(queued), measure(plain)) for _ in range(count)]
            with_queue, without = map(statistics.median, zip(*pairs))
            figures.update({f"million_{name}": round(with_queue), f"million_plain_{name}": round(without),
                            f"million_{name}_ratio": round(common.ratio(with_queue, without), 2)})

        compare("start_ms", rounds, start_ms)
        compare("backup_ms", min(rounds, BACKUPS), backup_ms)
        compare("join_ms", 2, join_ms)
        for managers in (queued, plain):
            harness.wait_until("all vote", lambda m=managers: all(m.role(name) == "voter" for name in m.names()), bench_state.JOIN_S)
        compare(f"commit_{CLIENTS}_per_s", rounds, commits_per_s)
        attributes = sqs(queued).get_queue_attributes(QueueUrl="waiting", AttributeNames=["ApproximateNumberOfMessages"])
        if int(attributes["Attributes"]["ApproximateNumberOfMessages"]) != MESSAGES:
            raise common.Failed(f"the queue has {attributes['Attributes']}")
        return figures


def address(managers: clusters.Managers) -> str:
    return f"{managers.host(managers.leader())}:{managers.port}"


def sqs(managers: clusters.Managers):
    return common.client(address(managers), "sqs")


def fill(managers: clusters.Managers, kind: str, amount: int) -> int:
    """Return the state's size in megabytes, and leave m1 stopped."""
    managers.bootstrap("m1")
    if kind == "messages":
        sqs(managers).create_queue(QueueName="waiting", Attributes={"CaisMaximumQueueSize": str(1 << 30)})
    managers.stop("m1")
    return int(common.lines([common.FILL, managers.path / "m1" / "state", kind, amount], timeout=300)["fill_state_mb"])


def ms_since(began: float) -> float:
    return (time.monotonic() - began) * 1000


def start_ms(managers: clusters.Managers) -> float:
    if managers.names():
        managers.stop("m1")
    began = time.monotonic()
    managers.start("m1")
    harness.wait_until("m1 serves", lambda: managers.api("m1").ask("ListClusters"), bench_state.START_S, every=0.002)
    return ms_since(began)


def backup_ms(managers: clusters.Managers) -> float:
    file: pathlib.Path = managers.path / "now.backup"
    managers.export_recovery_key()
    began = time.monotonic()
    common.run([harness.CAIS, "backup", file, "--dir", managers.path / "m1"], timeout=300)
    took = ms_since(began)
    file.unlink()
    return took


def join_ms(managers: clusters.Managers) -> float:
    """Time until a new manager has everything that the leader has now."""
    name, goal = f"m{len(managers.names()) + 1}", managers.status("m1")["applied_index"]
    began = time.monotonic()
    managers.join(name, "m1")
    harness.wait_until(f"{name} has the state", lambda: managers.status(name)["applied_index"] >= goal, bench_state.JOIN_S, every=0.02)
    return ms_since(began)


def commits_per_s(managers: clusters.Managers) -> float:
    return common.steady_load("http", address(managers), CLIENTS, SECONDS, "register")["per_s"]
