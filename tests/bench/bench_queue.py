"""Messages through a queue on three managers, alternating with a quorum queue on three RabbitMQ nodes.

queue/load.c generates the load for both. Clients are at the leader; a quorum queue's leader is the node that declares
it. Each run has a new queue, so that the previous run's leftovers do not affect it.
"""
import collections
import contextlib
import os
import statistics

import clusters
import common
import rabbitmq

CLIENTS = common.size(64, 2)
BATCHES = (1, 10)
SECONDS = common.size(2, 0.05)
WAIT_SECONDS = common.size(1, 0.05)
ROUNDS = common.size(5, 1)
SQS = common.RELEASE / "tests" / "bench_sqs"
AMQP = common.RELEASE / "tests" / "bench_amqp"


def has_rabbitmq() -> bool:
    if rabbitmq.is_installed():
        if not os.environ.get("BENCH_BUILD"):
            common.run(["cmake", common.RELEASE], timeout=120)  # The library may have been installed since.
        if AMQP.name in (common.RELEASE / "build.ninja").read_text():
            common.build([AMQP.name])
    if rabbitmq.is_installed() and AMQP.exists():
        return True
    common.leave_out("not compared with RabbitMQ, which needs rabbitmq-server, librabbitmq-dev and the target bench_amqp")
    return False


def run(rounds: int | None) -> dict[str, float]:
    compared = has_rabbitmq()
    found = collections.defaultdict(list)
    with common.scratch("queue") as path, clusters.Managers(path) as managers:
        managers.begin_three()
        with rabbitmq.running(path) if compared else contextlib.nullcontext() as rabbit:
            theirs = {"rabbitmq": (AMQP, rabbit.addresses)} if compared else {}
            for number in range(rounds or ROUNDS):
                leader = managers.leader()
                ours = [f"{managers.host(name)}:{managers.port}" for name in sorted(managers.names(), key=lambda name: name != leader)]
                for name, value in turns(number, {"queue": (SQS, ours), **theirs}).items():
                    found[name].append(value)
            if compared:
                rabbit.check_replicas(f"cycle-{BATCHES[0]}-0")
    figures = {name: round(statistics.median(values)) for name, values in found.items()}
    common.check_undisturbed(0 not in figures.values(), f"no message came through: {figures}")
    return figures | {f"queue_ratio_{batch}": round(common.ratio(figures[f"queue_{batch}_per_s"], figures[f"rabbitmq_{batch}_per_s"]), 2)
                      for batch in BATCHES if compared}


def turns(number: int, systems: dict) -> dict[str, float]:
    """One round. systems: name -> its load generator, and its servers, the leader first."""
    figures = {}
    for batch in BATCHES:
        for name, (program, servers) in systems.items():
            words = [program, "cycle", servers[0], f"cycle-{batch}-{number}", SECONDS, CLIENTS, batch]
            figures[f"{name}_{batch}_per_s"] = common.lines(words, common.LOAD_SLACK_S)["per_s"]
    for kind, receiver in (("wait", 0), ("wait_follower", 1)):
        for name, (program, servers) in systems.items():
            words = [program, "wait", servers[0], f"{kind}-{number}", WAIT_SECONDS, servers[receiver]]
            figures |= {f"{name}_{kind}_{key}": value for key, value in common.lines(words, common.LOAD_SLACK_S).items()}
    return figures
