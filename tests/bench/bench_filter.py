"""What the worker's packet filter costs (tests/filter/worker.c), in a network of its own. Needs root and iperf3."""
import json
import multiprocessing
import os
import pathlib
import statistics
import subprocess
import sys
import time

import common

sys.path.insert(0, str(common.ROOT / "tests" / "filter"))
import worker
from worker import DEFAULT_GROUP, DEFAULT_VPC, made

PROGRAM = common.RELEASE / "tests" / "filter_worker"
ROUNDS = common.size(5, 1)
TRANSFER = common.size(("--time", "2"), ("--bytes", "1M"))
GROUPS, MEMBERS, WORKERS = common.size((50, 5000, 100), (2, 4, 2))
CHANGES = STARTS = common.size(10, 1)  # Per round.
ANY = {"protocol": -1, "from_port": -1, "to_port": -1, "cidr": "0.0.0.0/0"}


def attachment(group):
    return {"vpc_id": DEFAULT_VPC, "subnet_id": "subnet-0ca15aaaaaaaaaaaa", "group_ids": [group]}


def network_map(groups, members=0, first=0):
    """Members are assigned to the groups round-robin."""
    numbers = [range(first + (i - first) % GROUPS, first + members, GROUPS) for i in range(GROUPS)] if members else []
    return {"layout": {"default_subnet": {"vpc_id": DEFAULT_VPC},
                       "groups": [{"id": DEFAULT_GROUP, "vpc_id": DEFAULT_VPC, "ingress": [ANY], "egress": [ANY]}, *groups]},
            "peers": [{"seq": i + 1, "worker_id": f"w{i}" if i else "own", "address": f"192.0.2.{i + 1}", "host": {}} for i in range(WORKERS)],
            "cohorts": [{"attachment": attachment(made("sg", i)), "task_seqs": list(some), "addresses": [worker.number_of("10.127.0.0") + n for n in some]}
                        for i, some in enumerate(numbers)]}


def ring(port):
    """Each group admits its own members and those of the next."""
    return [{"id": made("sg", i), "vpc_id": DEFAULT_VPC, "egress": [ANY],
             "ingress": [{"protocol": 6, "from_port": 5201, "to_port": 5201 if i else port, "group_id": made("sg", j % GROUPS)} for j in (i, i + 1)]}
            for i in range(GROUPS)]


class Machine:
    def __init__(self, name, first_map):
        self.worker, self.count = worker.Worker(PROGRAM, name), 0
        self.worker.step("begin")
        self.worker.set_map(first_map)

    def start(self, group):
        """The task's network, and the milliseconds that it took."""
        self.count += 1
        given, began = worker.packed("Attachment", attachment(group)), time.monotonic()
        output = self.worker.step("up", f"{self.count:032x}", "awsvpc", 5201, given=given)
        return json.loads(output)["containers"][0], (time.monotonic() - began) * 1000


def gbit_per_s(client, server):
    def inside(task, *words):
        return ["nsenter", f"--net={task['namespacePath']}", "iperf3", *words]

    with subprocess.Popen(inside(server, "--server", "--one-off", "--forceflush"), stdout=subprocess.PIPE, text=True) as listening:
        try:
            next(line for line in listening.stdout if "listening" in line)
            found = subprocess.run(inside(client, "--client", server["interface"]["address"], *TRANSFER, "--json"),
                                   stdout=subprocess.PIPE, check=True, timeout=60)
        finally:
            listening.kill()
    return json.loads(found.stdout)["end"]["sum_received"]["bits_per_second"] / 1e9


def serve(connection, is_filtered):
    """Run the requested measurements in a separate network, so that the other one's rules cost nothing."""
    worker.own_machine()
    for family in ("ip", "ip6"):  # As on Debian, which does not load br_netfilter.
        if os.path.exists(path := f"/proc/sys/net/bridge/bridge-nf-call-{family}tables"):
            pathlib.Path(path).write_text("0")
    machine = Machine("worker", network_map(ring(5201), MEMBERS) if is_filtered else network_map([]))
    groups = [made("sg", i) if is_filtered else DEFAULT_GROUP for i in range(GROUPS)]
    tasks = [machine.start(group)[0] for group in groups]
    changes = iter(range(1, 1 << 30))
    measures = {
        "gbit_per_s": lambda: gbit_per_s(tasks[1], tasks[0]),
        "start_ms": lambda: machine.start(groups[0])[1],
        "member_change_ms": lambda: int(machine.worker.set_map(network_map(ring(5201), MEMBERS, next(changes)))) / 1000,
        "rule_change_ms": lambda: int(machine.worker.set_map(network_map(ring(5201 + next(changes)), MEMBERS))) / 1000,
    }
    while name := connection.recv():
        connection.send(measures[name]())


def run(rounds):
    common.need("iperf3", "nft", root=True)
    rounds, ends, found, children = rounds or ROUNDS, {}, {}, []
    for side in ("filtered", "bare"):
        ends[side], theirs = multiprocessing.Pipe()
        children.append(multiprocessing.Process(target=serve, args=(theirs, side == "filtered"), daemon=True))
        children[-1].start()
        theirs.close()

    def by_turns(name, count, sides):
        for _ in range(count):
            for side in sides:
                ends[side].send(name)
                found.setdefault(f"filter_{side}_{name}", []).append(ends[side].recv())

    by_turns("start_ms", min(rounds * STARTS, 900), ends)
    by_turns("gbit_per_s", rounds, ends)
    by_turns("member_change_ms", rounds * CHANGES, ["filtered"])
    by_turns("rule_change_ms", rounds * CHANGES, ["filtered"])
    for end in ends.values():
        end.send(None)
    for child in children:
        child.join()
    figures = {name: round(statistics.median(values), 1) for name, values in found.items()}
    ratios = [common.ratio(filtered, bare) for filtered, bare in zip(found["filter_filtered_gbit_per_s"], found["filter_bare_gbit_per_s"])]
    return {**figures, "filter_throughput_ratio": round(statistics.median(ratios), 3)}
