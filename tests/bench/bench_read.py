"""Reads by 64 clients: DescribeTasks of one task, linearizable at the leader, at the maximum rate and at half of it; stale
at one manager and spread over three; DescribeClusters of one cluster.

Three managers without a lab, with some tasks created by bench_fill. Half: calls arrive at a fixed rate, half of the
median just measured, however slow the responses are. For comparison, etcd's linearizable Range of one key of 256 bytes.
"""
import contextlib

import clusters
import common
import harness

CLIENTS = common.size(64, 2)
SECONDS = common.size(4, 0.05)
ROUNDS = common.size(5, 1)
KEY = "bench"
TASKS = common.size(1000, 3)
WORKERS = common.size(10, 3)
SERVICES = common.size(10, 1)
FLAGS = ("--worker-lost-ms", "3600000")  # The workers do not exist.
JOIN_S = 30


def begin(path, managers):
    """Start three voters with tasks, and return one of the tasks."""
    managers.bootstrap("m1")
    managers.stop("m1")
    common.run([common.FILL, path / "m1" / "state", TASKS, WORKERS, SERVICES], timeout=60)
    managers.start("m1")
    for name in ("m2", "m3"):
        harness.wait_until("m1 leads", lambda: managers.status("m1")["ready"], JOIN_S, every=0.05)
        managers.join(name, "m1")
    for name in managers.names():
        harness.wait_until(f"{name} votes", lambda name=name: managers.role(name) == "voter", JOIN_S, every=0.05)
    return managers.api(managers.leader()).ask("ListTasks", maxResults=1)["taskArns"][0]


def run(rounds):
    with contextlib.ExitStack() as stack:
        path = stack.enter_context(common.scratch("read"))
        managers = stack.enter_context(clusters.Managers(path, FLAGS))
        task = begin(path, managers)

        def address(name):
            return f"{managers.host(name)}:{managers.port}"

        def leader():
            return address(managers.leader())

        def all_three():
            return ",".join(map(address, managers.names()))

        systems = {"read_": ("http", leader, "describe-tasks", task), "read_clusters_": ("http", leader, "describe"),
                   "read_stale_": ("http", leader, "stale-tasks", task), "read_stale_3_": ("http", all_three, "stale-tasks", task)}
        if clusters.has_etcd():
            etcd = stack.enter_context(clusters.etcd(path))
            harness.wait_until("etcd has the key", lambda: clusters.etcdctl(etcd(), "put", KEY, "x" * 256), clusters.START_S)
            systems["etcd_read_"] = ("grpc", etcd, "get", KEY)
        found = {prefix: [] for prefix in [*systems, "read_half_"]}
        for _ in range(rounds or ROUNDS):
            for prefix, (protocol, where, *operation) in systems.items():
                found[prefix].append(common.steady_load(protocol, where(), CLIENTS, SECONDS, *operation))
        half = common.size(common.medians(found["read_"])["per_s"] // 2, 100)
        for _ in range(rounds or ROUNDS):
            found["read_half_"].append(common.steady_load("http", leader(), f"{CLIENTS}@{half}", SECONDS, "describe-tasks", task))
    return {prefix + name: value for prefix, each in found.items() for name, value in common.medians(each).items()}
