"""Acknowledged small writes per second, compared with etcd's in the same run.

A small write is RegisterTaskDefinition with a body of 256 bytes, a new revision each, and for etcd a Put of a new key
with a value of 256 bytes. The main figure is for three managers without a lab, like etcd's three members, with clients
at the leader for both. `_leader_us` is the leader's CPU time per write, which is more reliable on a shared machine. The
same is measured through a lab (`commit_lab_`: its relay carries the traffic between managers) and also through its front
end (`commit_front_`). `commit_raw_` is the core without HTTP, with commands of 200 bytes (raw.c).
"""
import contextlib

import clusters
import common

CLIENTS = common.size((1, 64, 256), (2,))
SECONDS = common.size(4, 0.05)
ROUNDS = common.size(5, 1)
RAW_CALLS = common.size(4000, 4)
raw_only = False


def run(rounds):
    rounds = rounds or ROUNDS
    figures = raw(rounds)
    if raw_only:
        return figures
    figures |= beside_etcd(rounds) | in_a_lab(rounds)
    for clients in CLIENTS:
        if f"etcd_commit_{clients}_per_s" in figures:
            ratio = common.ratio(figures[f"commit_{clients}_per_s"], figures[f"etcd_commit_{clients}_per_s"])
            figures[f"commit_ratio_{clients}"] = round(ratio, 2)
    return figures


def raw(rounds):
    """Without HTTP: three managers' cores, a process each, with the callers in the leader's process."""
    found = []
    for _ in range(rounds):
        with common.scratch("raw") as path:
            lines = common.run([common.RAW, path, SECONDS, RAW_CALLS], timeout=60).splitlines()
        found.append({name: float(value) for name, _, value in (line.partition(": ") for line in lines)})
    return {f"commit_{name}": value for name, value in common.medians(found, found[0]).items()}


def beside_etcd(rounds):
    """Alternate between Cais and etcd in each round, so that other load on the machine affects both."""
    with contextlib.ExitStack() as stack:
        path = stack.enter_context(common.scratch("commit"))
        systems = {"": ("http", stack.enter_context(clusters.managers(path)), "register")}
        common.observe(systems[""][1]())
        if clusters.has_etcd():
            systems["etcd_"] = ("grpc", stack.enter_context(clusters.etcd(path)), "put")
        return measured(systems, rounds) | cost(rounds, systems[""][1])


def cost(rounds, leader):
    """The leader's CPU time per log entry with the most clients: the minimum over the rounds."""
    found = []
    for _ in range(rounds):
        address = leader()
        entries, spent = common.Api(address).status()["applied_index"], clusters.processor_us(address)
        common.steady_load("http", address, CLIENTS[-1], common.size(1, SECONDS), "register")
        spent = clusters.processor_us(address) - spent
        found.append(common.ratio(spent, common.Api(address).status()["applied_index"] - entries))
    return {f"commit_{CLIENTS[-1]}_leader_us": round(min(found), 1)}


def in_a_lab(rounds):
    with common.running_lab("lab", "--workers", "0") as lab:
        direct = lambda: lab.managers()[lab.leader()]["api"]
        front = lambda: f"127.0.0.1:{lab.port}"
        common.observe(direct())
        return measured({"lab_": ("http", direct, "register"), "front_": ("http", front, "register")}, rounds,
                        lambda prefix: f"commit_{prefix}")


def measured(systems, rounds, named=lambda prefix: f"{prefix}commit_"):
    found = {}
    for _ in range(rounds):
        for clients in CLIENTS:
            for prefix, (protocol, address, operation) in systems.items():
                figures = common.steady_load(protocol, address(), clients, SECONDS, operation)
                found.setdefault((prefix, clients), []).append(figures)
    return {f"{named(prefix)}{clients}_{name}": value for (prefix, clients), each in found.items()
            for name, value in common.medians(each).items()}
