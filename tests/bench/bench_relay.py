"""The lab's relay between two tasks that are processes (bench_relay.c): its throughput, and the accuracy of its delays.

The tasks share the machine with it, so each rate is also given per second of the relay's own CPU time.
"""
import json
import os
import pathlib

import common
import harness

ROUNDS = common.size(5, 1)
SECONDS = common.size(2, 0.02)
DELAY_US = 2000


def stat_of(pid):
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


class Pair:
    """A server, and a task in which clients are run."""

    def __init__(self, lab):
        ecs = lab.client()
        for name in ("server", "client"):
            ecs.register_task_definition(family=name, containerDefinitions=[{
                "name": name, "image": "none", "memory": 256, "command": [str(common.RELAY), "serve"],
                "portMappings": [{"containerPort": 80}]}])
            ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1)
        self.lab = lab
        self.server, _ = (harness.wait_until(f"{name} runs", lambda name=name: [
            task for task in lab.tasks(service=name) if task.status == "RUNNING"], 30)[0] for name in ("server", "client"))
        self.relay = stat_of(json.loads((lab.directory / "lab.json").read_text())["daemon"]["pid"])[1]

    def cpu_s(self):
        return sum(map(int, stat_of(self.relay)[11:13])) / os.sysconf("SC_CLK_TCK")

    def client(self, mode):
        said = common.run([harness.CAIS, "exec", "client", "--", common.RELAY, mode, *self.server.address, SECONDS], 60,
                          CAIS_LAB_DIR=str(self.lab.directory))
        return {name: float(value) for name, _, value in (line.partition(": ") for line in said.splitlines())}

    def rates(self, mode, name, unit):
        before = self.cpu_s()
        count = self.client(mode)["count"] / unit
        return {f"{name}_per_s": count / SECONDS, f"{name}_per_core_s": common.ratio(count, self.cpu_s() - before)}


def lateness(pair, name):
    took = pair.client("paced")
    if took["min"] < DELAY_US:
        raise common.Failed(f"a message took {took['min']} us, less than its delay")
    return {f"{name}_{share}_us": took[share] - DELAY_US for share in ("p50", "p90", "p99")}


def one_round(pair):
    figures = pair.rates("bulk", "relay_mbit", 1e6) | pair.rates("messages", "relay_messages", 1)
    figures["relay_connect_us"] = pair.client("paced")["connect_us"]
    pair.lab.cais("delay", "client", "server", f"{DELAY_US}us")
    figures |= pair.rates("bulk", "relay_delayed_mbit", 1e6)
    figures |= lateness(pair, "relay_late")
    with common.processors_busy():
        figures |= lateness(pair, "relay_busy_late")
    pair.lab.cais("heal")
    return figures


def run(rounds):
    with common.running_lab("relay", "--managers", "1", "--zones", "1", "--workers", "1", "--relay") as lab:
        pair = Pair(lab)
        found = [one_round(pair) for _ in range(rounds or ROUNDS)]
    return common.medians(found, found[0])
