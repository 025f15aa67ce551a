"""5,000 workers, each with its own connection and certificate: what they cost the leader, and how fast they reconnect to
the next one when it is killed.

The workers are those of bench_c1m. They are back when each has registered with a leader again.
"""
import statistics
import time

import clusters
import common
import harness
from bench_c1m import LOST_S, ZONES, Hollow, cluster, manager_flags
from bench_idle import cpu_seconds

ROUNDS = common.size(5, 1)
WORKERS = common.size(5000, 3)
BOUND_S = 120


def run(rounds):
    with common.scratch("agent") as path, clusters.Managers(path, manager_flags(WORKERS)) as managers, Hollow(path, managers) as hollow:
        for name in ("m1", "m2", "m3"):
            managers.join(name, "m1") if name != "m1" else managers.bootstrap(name)
        harness.wait_until("all vote", lambda: all(managers.role(name) == "voter" for name in managers.names()), 30)
        leader = managers.leader()
        managers.api(leader).ask("CreateCluster")
        before = managers.memory_kb(leader)
        began = time.monotonic()
        hollow.begin(WORKERS, measures=False)
        figures = {"agent_workers": WORKERS, "agent_join_s": round(wait_back(hollow, began), 1)}
        harness.wait_until("all are counted",
                           lambda: cluster(managers.api(leader))["registeredContainerInstancesCount"] == WORKERS, BOUND_S)
        time.sleep(common.size(2 * LOST_S / 3, 0))  # By now each has had a response to its first Pull, and waits again.
        figures["agent_leader_kib_each"] = round((managers.memory_kb(leader) - before) / WORKERS, 1)
        took = [fail_over(managers, hollow) for _ in range(rounds or ROUNDS)]
        for at, name in enumerate(("agent_back_s", "agent_back_leader_cpu_s")):
            figures[f"{name}_median"] = round(statistics.median(each[at] for each in took), 2)
            figures[f"{name}_max"] = round(max(each[at] for each in took), 2)
        figures["agent_elections_beyond_the_first"] = sum(each[2] for each in took)
        return figures


def wait_back(hollow, since):
    """Return the seconds from then until the last worker has registered."""
    def back():
        return hollow.all_live() and all(hollow.arrived.get(f"registered-{zone}", 0) > since for zone in ZONES)
    harness.wait_until("all workers are registered", back, BOUND_S, every=0.02)
    return max(hollow.arrived[f"registered-{zone}"] for zone in ZONES) - since


def fail_over(managers, hollow):
    """Kill the leader. Returns the seconds until all are back, the new leader's CPU seconds meanwhile, and further
    elections."""
    killed = managers.leader()
    at = time.monotonic()
    managers.kill(killed)
    leader = managers.leader()
    term = managers.status(leader)["term"]
    spent = cpu_seconds(managers.running[leader].pid)
    took = wait_back(hollow, at)
    spent = cpu_seconds(managers.running[leader].pid) - spent
    managers.start(killed)
    harness.wait_until("it is back", lambda: managers.role(killed) == "voter" and managers.caught_up(killed), BOUND_S)
    later = managers.status(managers.leader())["term"]
    common.progress(f"back: {took:.2f} s, {spent:.2f} s of the leader's processor")
    return took, spent, later - term
