"""A task without a memory limit fills memory that killing a process does not free. Only that task is stopped.

The machine's memory is a control group, which its worker sees as the root of all groups.
"""
import contextlib
import os
import pathlib

import pytest

import container_images
import harness
import machines
from harness import wait_until

MEMORY = pathlib.Path("/sys/fs/cgroup/memory")
MIB = 1 << 20
FILL = "dd if=/dev/zero of={}/file bs=1M count=2000; exec sleep 1000"

pytestmark = [pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing())),
              pytest.mark.skipif(not (MEMORY / "memory.limit_in_bytes").exists(), reason="needs version 1 of control groups")]


@pytest.fixture(scope="module")
def group():
    own = next(line.split(":")[2] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines() if ":memory:" in line)
    path = MEMORY / own.lstrip("/") / f"machine-{os.getpid()}"
    path.mkdir()
    (path / "memory.limit_in_bytes").write_text(str(1024 * MIB))
    yield path

    def remove():
        with contextlib.suppress(OSError):
            for folder, _, _ in os.walk(path, topdown=False):
                os.rmdir(folder)
        return not path.exists()
    wait_until("the group is removed", remove)


@pytest.fixture(scope="module")
def site(tmp_path_factory, group):
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        a = site.machine("a")
        site.managers(a)
        confined = site.path / "confined"
        confined.write_text(f"""#!/bin/sh -e
            echo 0 >{group}/cgroup.procs
            exec unshare --cgroup sh -ec 'umount {MEMORY}; mount -t cgroup -o memory cgroup {MEMORY}; exec "$@"' sh {harness.CAIS} "$@"
        """)
        confined.chmod(0o755)
        site.workers(a, program=confined)
        site.image = container_images.make_image(site.path / "busybox")
        yield site


def run(site, script, container, **definition):
    ecs = site.client()
    ecs.register_task_definition(family="task", networkMode="none", **definition, containerDefinitions=[
        {"name": "main", "image": site.image, "memoryReservation": 32, "command": ["sh", "-c", script], **container}])
    return ecs.run_task(taskDefinition="task")["tasks"][0]["taskArn"]


def described(site, arn):
    return site.client().describe_tasks(tasks=[arn])["tasks"][0]


def shared_bytes(group):
    return int(dict(line.split() for line in (group / "memory.stat").read_text().splitlines())["total_shmem"])


@pytest.fixture(scope="module")
def modest(site, group):
    """It is beyond its reservation too, while there is enough memory."""
    task = run(site, "dd if=/dev/zero of=/dev/shm/file bs=1M count=60; exec sleep 1000", {})
    wait_until("it has its file", lambda: shared_bytes(group) >= 58 * MIB)
    return task


@pytest.mark.parametrize("path, container, definition", [
    ("/v", {"mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]},
     {"volumes": [{"name": "v", "dockerVolumeConfiguration": {"scope": "task", "driverOpts": {"type": "tmpfs", "device": "tmpfs"}}}]}),
    ("/v", {"linuxParameters": {"tmpfs": [{"containerPath": "/v", "size": 4096}]}}, {}),
    ("/dev/shm", {"linuxParameters": {"sharedMemorySize": 4096}}, {"ipcMode": "task"}),
], ids=["volume", "mount", "shm"])
def test_only_the_task_that_fills_memory_is_stopped_and_its_memory_is_freed(site, group, modest, path, container, definition):
    greedy = run(site, FILL.format(path), container, **definition)
    reason = wait_until("it is stopped", lambda: (task := described(site, greedy))["lastStatus"] == "STOPPED" and task["stoppedReason"])
    assert "memory is nearly full" in reason
    wait_until("its memory is free", lambda: shared_bytes(group) < 100 * MIB)
    assert described(site, modest)["lastStatus"] == "RUNNING"
