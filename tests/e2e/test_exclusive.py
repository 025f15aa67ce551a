"""cais:exclusive: whatever happens to workers, supervisors and leaders, two tasks never write at once.

E2E_FAULTS=200 runs a longer campaign, and CAIS_SEED another one. Use pytest -s to see its progress.
"""
import os
import random
import signal
import time

import botocore.exceptions
import pytest

import container_images
import exclusive
import harness
from harness import wait_until

HAS_CONTAINERS = container_images.missing() is None and harness.no_containers() is None
LAB = ("--workers", "3", "--runtime", "runc" if HAS_CONTAINERS else "process")
SHORT_LEASE_S = 2
LONG_LEASE_S = 600  # Longer than any wait of a test.


@pytest.fixture(scope="module")
def site(lab, tmp_path_factory):
    return lab, container_images.make_image(tmp_path_factory.mktemp("image") / "writer") if HAS_CONTAINERS else None


def test_the_checker_finds_an_overlap():
    assert exclusive.overlaps("aabbbc") == []
    assert exclusive.overlaps("aababc") == ["a", "b"]


def restart(lab, node):
    wait_until(f"{node} is started", lambda: lab.cais("start", node, check=False).returncode == 0)


# ---- faults: each is given the writing task and its worker, and is repaired when it returns

def cut(writer, task, worker, rng):
    writer.lab.cais("cut", worker, "*", *rng.choice([(), ("--one-way",)]))
    writer.wait_writing(other_than=task)
    writer.lab.cais("heal")


def cut_briefly(writer, task, worker, rng):
    """The link returns at about the time when the lease runs out."""
    writer.lab.cais("cut", worker, "*")
    end = time.monotonic() + rng.uniform(0.3, 1.2) * SHORT_LEASE_S
    wait_until("the cut has lasted long enough", lambda: time.monotonic() >= end, every=0.02)
    writer.lab.cais("heal")


def pause_agent(writer, task, worker, rng):
    writer.lab.cais("stop", worker)
    writer.wait_writing(other_than=task)
    writer.lab.cais("cont", worker)


def without_agent(*signals):
    def fault(writer, task, worker, rng):
        writer.lab.cais("kill", worker)
        for name, number in signals:
            writer.kill(task, name, number)
        writer.wait_writing(other_than=task)
        restart(writer.lab, worker)
    return fault


def kill_supervisor(writer, task, worker, rng):
    writer.kill(task, "cais-shim")
    writer.wait_writing(other_than=task)


def cut_and_kill_leader(writer, task, worker, rng):
    leader = writer.lab.leader()
    writer.lab.cais("cut", worker, "*")
    writer.lab.cais("kill", leader)
    writer.wait_writing(other_than=task)
    writer.lab.cais("heal")
    restart(writer.lab, leader)


def cut_with_leader(writer, task, worker, rng):
    """The worker reaches only the leader, and the leader only the workers."""
    for other in writer.lab.followers():
        writer.lab.cais("cut", other, worker)
    leader = writer.lab.leader()
    for other in set(writer.lab.managers()) - {leader}:
        writer.lab.cais("cut", leader, other)
    writer.wait_writing(other_than=task)
    writer.lab.cais("heal")


def deploy(writer, task, worker, rng):
    writer.ecs.update_service(service=writer.name, forceNewDeployment=True)
    writer.wait_writing(other_than=task)


FAULTS = {
    "cut": cut,
    "pause the agent": pause_agent,
    "kill the agent and the supervisor": without_agent(("cais-shim", signal.SIGKILL)),
    "kill the agent, stop the supervisor and the guard": without_agent(("cais-shim", signal.SIGSTOP), ("lease-guard", signal.SIGSTOP)),
    "cut, and kill the leader": cut_and_kill_leader,
    "kill the agent and the guard, stop the supervisor": without_agent(("cais-shim", signal.SIGSTOP), ("lease-guard", signal.SIGKILL)),
    "kill the agent": without_agent(),
    "kill the supervisor": kill_supervisor,
    "cut briefly": cut_briefly,
    "cut together with the leader": cut_with_leader,
    "deploy": deploy,
}


def test_two_tasks_never_write_at_once(site):
    lab, image = site
    rng = random.Random(int(os.environ.get("CAIS_SEED", "1")))
    count = int(os.environ.get("E2E_FAULTS", "4"))
    names = list(FAULTS)[:count] + rng.choices(list(FAULTS), k=max(0, count - len(FAULTS)))
    writer = exclusive.Writer(lab, "faults", SHORT_LEASE_S, image)
    for number, name in enumerate(names, 1):
        writer.wait_for_workers()
        # A deployment that is updated does not back off after tasks that were killed soon after their start.
        writer.ecs.update_service(service="faults", desiredCount=1)
        task, worker = writer.wait_running()
        FAULTS[name](writer, task, worker, rng)
        lines = writer.lines()
        print(f"{number}: {name} ({worker}); {len(set(lines))} tasks, {len(lines)} writes, overlaps: {exclusive.overlaps(lines)}", flush=True)
        assert exclusive.overlaps(lines) == []
    writer.delete()
    assert exclusive.overlaps(writer.lines()) == []


def test_a_task_stops_when_no_manager_can_be_reached(site):
    lab, image = site
    writer = exclusive.Writer(lab, "alone", SHORT_LEASE_S, image)
    task, worker = writer.wait_running()
    lab.cais("cut", worker, "*")
    wait_until("the worker's log says why", lambda: any(
        task in line and "killed because no manager could be reached" in line for line in (lab.directory / worker / "log").read_text().splitlines()))
    wait_until("the task is STOPPED", lambda: writer.describe(task)["lastStatus"] == "STOPPED")
    assert writer.describe(task)["stoppedReason"].startswith("Lease expired: its worker could reach no manager")
    lab.cais("heal")
    writer.delete()


def test_the_lease_survives_a_new_leader_and_a_new_agent(site):
    lab, image = site
    writer = exclusive.Writer(lab, "stays", LONG_LEASE_S, image)
    task, worker = writer.wait_running()
    lease = writer.directory(task) / "lease"
    for node in (lab.leader(), worker):
        lab.cais("kill", node)
        restart(lab, node)
        for _ in range(2):  # The first renewal may have been under way.
            before = lease.read_bytes()
            wait_until("the lease is renewed", lambda before=before: lease.read_bytes() != before)
        assert writer.wait_running() == (task, worker)

    # The new leader trusts the new agent's report that the task has stopped, and does not wait for the lease.
    writer.ecs.stop_task(task=task)
    writer.wait_writing(other_than=task)
    writer.delete()
    assert exclusive.overlaps(writer.lines()) == []
    with pytest.raises(botocore.exceptions.ClientError, match="cais:lease needs the tag cais:exclusive"):
        writer.ecs.create_service(serviceName="no", taskDefinition="stays", desiredCount=1, tags=[{"key": "cais:lease", "value": "5"}])
