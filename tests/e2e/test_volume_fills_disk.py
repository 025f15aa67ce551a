"""A task fills a shared volume without a size limit, and the manager on the same disk keeps working."""
import os
import shutil

import pytest

import container_images
import harness
import machines
from harness import wait_until
from test_audit import lookup
from test_volume_store import free_mib, mounted_disk

MISSING = machines.missing() or (None if os.access("/dev/loop-control", os.W_OK) and shutil.which("mkfs.btrfs") else
                                 "needs loop devices and btrfs-progs")
pytestmark = pytest.mark.skipif(MISSING is not None, reason=str(MISSING))

NOBODY = 65534
DISK_MIB = 1024
# It goes on to take whatever becomes free.
FILL = "i=0; while :; do for size in 32M 1M 4K; do while fallocate -l $size data/$((i=i+1)); do :; done; rm -f data/$i; done; rm -f data/busy; sleep 0.2; done"


@pytest.fixture
def disk(tmp_path):
    with mounted_disk(tmp_path / "machine/disk", DISK_MIB, "mkfs.ext4", "-m0", "-N4096"):
        yield tmp_path / "machine/disk"


@pytest.fixture
def site(tmp_path, disk):
    (tmp_path / "site").mkdir()
    for name in ("m1", "a"):
        (disk / name).mkdir(mode=0o700)
        (tmp_path / "site" / name).symlink_to(disk / name)
    with machines.Machines(tmp_path / "site") as made:
        made.managers(made.machine("a"))
        made.image = container_images.make_image(tmp_path / "busybox")
        yield made


def start_without_root(site, disk):
    """That user may be unable to read the project and the test's directory."""
    a = site.machines["a"]
    a.file("/run/home/a").mkdir(parents=True)
    a.run("mount", "--bind", disk / "a", "/run/home/a")
    for path in (disk / "a", *(shutil.copy(each, a.file("/run/home")) for each in (harness.CAIS, site.path / "m1/worker.token"))):
        os.chown(path, NOBODY, NOBODY)
    a.daemon("a", "setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", f"/run/home/{harness.CAIS.name}", "worker",
             "--dir", "/run/home/a", "--name", "a", "--zone", "a", "--address", a.address, "--runtime", "process",
             "--token-file", "/run/home/worker.token", "--managers", f"{a.address}:{machines.RPC_PORT}")
    site.instance("a")


def volume_of(site):
    """The store is mounted only on the machine."""
    return site.machines["a"].file((site.path / "a").resolve() / "volumes/data")


def run_writer(site, script, labels=None):
    """Return when the script has deleted the file `busy`."""
    ecs = site.client()
    ecs.register_task_definition(
        family="writer",
        volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True, "labels": labels or {}}}],
        containerDefinitions=[{"name": "main", "image": site.image, "memory": 256, "command": ["sh", "-c", f"exec 2>/dev/null; touch data/busy data/started; {script}"], "stopTimeout": 1,
                               "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]}])
    task, volume = ecs.run_task(taskDefinition="writer")["tasks"][0]["taskArn"], volume_of(site)
    wait_until("the volume is full", lambda: (volume / "started").exists() and not (volume / "busy").exists())
    return task


def assert_manager_works(site, task, disk):
    for name in ("before", "after"):
        secrets = site.client("secretsmanager")
        for number in range(80):  # Together, more than the reserve holds.
            secrets.create_secret(Name=f"{name}-{number}", SecretString="x" * 60000)
        assert lookup(site.client("cloudtrail"), ResourceName=f"{name}-79")
        if name == "before":
            manager = site.leader()
            manager.kill()
            manager.words.remove("--bootstrap")
            manager.start()
    site.instance("a")
    site.client().stop_task(task=task)
    wait_until("the task has stopped", lambda: site.client().describe_tasks(tasks=[task])["tasks"][0]["lastStatus"] == "STOPPED")
    site.run_cais("volumes", "remove", "data", "--yes")
    wait_until("the disk has its space back", lambda: free_mib(disk) > DISK_MIB // 4 and os.statvfs(disk).f_favail > 1000)


def test_in_the_store_a_task_cannot_allocate_more_than_the_disk_has(site, disk):
    machines.run("fallocate", "-l", "256M", disk / "system")
    site.workers(site.machines["a"])
    task = run_writer(site, "for i in $(seq 30); do fallocate -l 32M data/$i; sleep 0.2; done; rm data/busy; exec sleep 1000")
    allocated_mib = sum(each.stat().st_blocks for each in volume_of(site).iterdir()) // 2048  # The task can still write all of it.
    assert (disk / "a/volumes/data").is_symlink() and allocated_mib > 256 and free_mib(disk) > allocated_mib
    assert_manager_works(site, task, disk)


@pytest.mark.parametrize("volume", ["cache", "without root", "too large to move in", "inodes"])
def test_outside_the_store_the_manager_has_its_space_already(site, disk, volume):
    if volume == "too large to move in":  # A plain directory, as 0.4.0 has left it.
        (disk / "a/volumes/data").mkdir(parents=True)
        machines.run("fallocate", "-l", "500M", disk / "a/volumes/data/old")
    if volume == "without root":
        start_without_root(site, disk)
    else:
        site.workers(site.machines["a"])
    script = FILL.replace("fallocate -l $size", "touch") if volume == "inodes" else FILL
    task = run_writer(site, script, {"cais.standby": "off"} if volume in ("cache", "inodes") else {})
    assert not (disk / "a/volumes/data").is_symlink() and (os.statvfs(disk).f_favail < 10 if volume == "inodes" else free_mib(disk) < 4)
    assert_manager_works(site, task, disk)
