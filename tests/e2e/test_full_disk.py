"""A disk without space: writes are refused with a reason, reads go on, and everything goes on when there is space again.

Their directories are small file systems in memory. Mounting them takes root.
"""
import contextlib
import os
import shutil
import subprocess

import botocore.exceptions
import pytest

from harness import HANG_S, on_every_manager, wait_until

MANAGERS = ("m1", "m2", "m3")
SIZE = "64m"
BLOCK = 1 << 20

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounting file systems takes root")


def mount_small(path):
    """Put a small file system in a directory's place, with what was in it."""
    aside = path.with_name(f"{path.name}.aside")
    path.rename(aside)
    path.mkdir()
    done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE}", "cais-test", path], stderr=subprocess.PIPE, text=True,
                          timeout=HANG_S)
    if done.returncode != 0:
        pytest.skip(f"no file system can be mounted here: {done.stderr.strip()}")
    shutil.copytree(aside, path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.sock", "*.pipe"))
    shutil.rmtree(aside)


@contextlib.contextmanager
def small_disks(lab, names, *options):
    """The lab, whose nodes of these names have SIZE each."""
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
    """Take all the space there is."""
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
    """A task definition that does not fit into pages that are free by chance."""
    return {"family": "large", "containerDefinitions": [{
        "name": "c", "image": "busybox", "memory": 16, "environment": [{"name": "N", "value": f"{number}" + "x" * 30000}]}]}


def refusal(client):
    """Write until it is refused: the refusal."""
    for number in range(100):
        try:
            client.register_task_definition(**large(number))
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]
    return None


def check_refusal(error):
    """What a writer may be told while disks fill up: which one it is, or that leadership is on its way from one to the other."""
    assert error["Code"] == "ServerException", error
    assert any(text in error["Message"] for text in ("disk", "may or may not", "No leader is known")), error


def test_all_disks_full(small):
    before = pids(small)
    client = small.client(attempts=1)
    client.create_cluster(clusterName="before")
    on_every_manager(small, ["before"])
    for name in MANAGERS:
        fill(small, name)
    check_refusal(refusal(client))
    wait_until("the disks are known to be full", lambda: "reserve" in (refusal(client) or {"Message": ""})["Message"])
    for _ in range(20):  # What keeps the cluster alive has space still: linearizable reads go on.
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
    fill(small, full)
    error = refusal(small.client(attempts=1))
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
    """What runs there goes on, how it ends is told, and it can be stopped."""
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
