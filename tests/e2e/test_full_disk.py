"""On a full disk, writes are refused with a reason and reads continue. Everything recovers when space is freed.

The nodes' directories are small in-memory file systems. Mounting them needs root.
"""
import contextlib
import os
import shutil
import subprocess

import botocore.exceptions
import pytest

import faults
from harness import HANG_S, keep_logs_of, on_every_manager, wait_until

MANAGERS = ("m1", "m2", "m3")
INJECTS_FAULTS = True
SIZE = "64m"
BLOCK = 1 << 20

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounting file systems takes root")


def mount_small(path):
    """Mount a small file system over a directory, preserving the contents."""
    faults.note()
    aside = path.with_name(f"{path.name}.aside")
    path.rename(aside)
    path.mkdir()
    done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE}", "cais-test", path], stderr=subprocess.PIPE, text=True,
                          timeout=HANG_S)
    if done.returncode != 0:
        pytest.skip(f"no file system can be mounted here: {done.stderr.strip()}")
    shutil.copytree(aside, path, symlinks=True, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.sock", "*.pipe"))
    shutil.rmtree(aside)


@contextlib.contextmanager
def small_disks(lab, names, *options):
    """The lab, in which each named node has a disk of SIZE."""
    paths = [lab.directory / name for name in names]
    try:
        lab.up(*options)
        lab.cais("down")
        for path in paths:
            mount_small(path)
        lab.up(*options)
        yield lab
    finally:
        lab.cais("down", check=False)
        keep_logs_of(lab)
        for path in paths:
            if path.is_mount():
                subprocess.run(["umount", path], check=True, timeout=HANG_S)


@pytest.fixture
def small(fresh_lab):
    with small_disks(fresh_lab, MANAGERS, "--workers", "0") as lab:
        yield lab


def ballast(lab, name):
    return lab.directory / name / "ballast"


def fill(lab, name):
    """Use up all free space."""
    with open(ballast(lab, name), "wb", buffering=0) as out:
        size = BLOCK
        while size:
            try:
                if out.write(bytes(size)) < size:
                    size //= 2
            except OSError:
                size //= 2


def pids(lab):
    return {name: m["pid"] for name, m in lab.managers().items()}


def large(number):
    """A task definition that is too large for any pages that happen to be free."""
    return {"family": "large", "containerDefinitions": [{
        "name": "c", "image": "busybox", "memory": 16, "environment": [{"name": "N", "value": f"{number}" + "x" * 30000}]}]}


def leader_client(lab):
    """A client that never retries. It bypasses the lab's endpoint, which resets calls to a leader that is slow to notice its successor."""
    return lab.client(lab.managers()[lab.leader()]["api"], attempts=1)


def refusal(client):
    """Write until a write is refused, and return the error."""
    for number in range(100):
        try:
            client.register_task_definition(**large(number))
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]
    return None


def check_refusal(error):
    """Check an error from while disks fill up: it names the full disk, or reports that leadership is moving."""
    assert error["Code"] == "ServerException", error
    assert any(text in error["Message"] for text in ("disk", "may or may not", "No leader is known")), error


def test_all_disks_full(small):
    before = pids(small)
    client = leader_client(small)
    client.create_cluster(clusterName="before")
    on_every_manager(small, ["before"])
    for name in MANAGERS:
        fill(small, name)
    check_refusal(refusal(client))
    wait_until("the disks are known to be full", lambda: "reserve" in (refusal(client) or {"Message": ""})["Message"])
    for _ in range(20):  # Space is reserved to keep the cluster alive, so linearizable reads still work.
        assert [c["clusterName"] for c in client.describe_clusters(clusters=["before"])["clusters"]] == ["before"]
    for name in MANAGERS:
        api = small.client(small.managers()[name]["api"], stale=True)
        assert [c["clusterName"] for c in api.describe_clusters(clusters=["before"])["clusters"]] == ["before"]
    for name in MANAGERS:
        ballast(small, name).unlink()
    wait_until("writes are taken again", lambda: client.create_cluster(clusterName="after"))
    assert pids(small) == before, "a manager ended"


def test_the_leaders_disk_full(small):
    before = pids(small)
    client = small.client()
    client.create_cluster(clusterName="before")
    full = small.leader()
    direct = leader_client(small)
    fill(small, full)
    error = refusal(direct)
    if error:
        check_refusal(error)
    wait_until("another leads", lambda: small.leader() != full)
    for number in range(20):
        client.register_task_definition(**large(number))
    ballast(small, full).unlink()
    api = small.client(small.managers()[full]["api"], stale=True)
    wait_until("it catches up", lambda: len(api.list_task_definitions(familyPrefix="large")["taskDefinitionArns"]) >= 20)
    assert pids(small) == before, "a manager ended"


def test_a_workers_disk_full(fresh_lab, tmp_path):
    """The worker's tasks keep running, their exits are reported, and they can be stopped."""
    with small_disks(fresh_lab, ["w1"], "--managers", "1", "--workers", "1") as lab:
        ecs = lab.client()
        for name, command in (("ends", f"until test -e {tmp_path}/end; do sleep 0.05; done; exit 7"), ("stays", "exec sleep 600")):
            ecs.register_task_definition(family=name, containerDefinitions=[
                {"name": "main", "image": "none", "memory": 16, "command": ["sh", "-c", command]}])
        ends, stays = (ecs.run_task(taskDefinition=name)["tasks"][0]["taskArn"] for name in ("ends", "stays"))

        def now(arn):
            return ecs.describe_tasks(tasks=[arn])["tasks"][0]
        wait_until("both run", lambda: now(ends)["lastStatus"] == now(stays)["lastStatus"] == "RUNNING")
        fill(lab, "w1")
        (tmp_path / "end").touch()
        wait_until("one has ended", lambda: now(ends)["lastStatus"] == "STOPPED")
        assert now(ends)["containers"][0]["exitCode"] == 7, now(ends)
        assert now(stays)["lastStatus"] == "RUNNING"
        ecs.stop_task(task=stays)
        wait_until("the other is stopped", lambda: now(stays)["lastStatus"] == "STOPPED")
        assert now(stays)["stopCode"] == "UserInitiated", now(stays)
