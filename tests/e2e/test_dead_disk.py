"""The disk of one of three managers fails: it exits and logs why, the others continue, and it returns on a good disk.

The failure is injected in two ways: by failing a chosen kind of call (tests/crash/inject.c), and by shutting down a real
file system, which needs root.
"""
import contextlib
import errno
import fcntl
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import threading

import pytest

import harness
from managers import Managers

EXPECTED_EVENTS = {"core.failed", "storage.unreadable", "storage.damaged"}
INJECT = pathlib.Path(os.environ.get("CAIS", harness.CAIS)).parent / "tests" / "libcrash_inject.so"
TRUNCATE = pathlib.Path(__file__).with_name("truncate_state.py")
EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2  # Unsynced writes are lost, as in a power cut.
DISK_MB = 48


class Writes:
    """One client per manager creates clusters until it is stopped. Records the acknowledged writes."""

    def __init__(self, managers):
        self.managers = managers
        self.acknowledged = []
        self.lock = threading.Lock()
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(name,), daemon=True) for name in managers.children]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join(harness.HANG_S)
        assert not any(thread.is_alive() for thread in self.threads), "a client hangs"

    def work(self, name):
        ecs = self.managers.client(name)
        number = 0
        while not self.ended.is_set():
            number += 1
            cluster = f"at-{name}-{number}"
            try:
                ecs.create_cluster(clusterName=cluster)
                with self.lock:
                    self.acknowledged.append(cluster)
            except harness.NOT_YET:
                self.ended.wait(0.05)

    def wait_for(self, more):
        goal = len(self.acknowledged) + more
        harness.wait_until(f"{more} more writes", lambda: len(self.acknowledged) >= goal, every=0.02)


@pytest.fixture
def managers(tmp_path, monkeypatch):
    monkeypatch.setenv("ASAN_OPTIONS", os.environ["ASAN_OPTIONS"] + ":handle_sigbus=0")  # An unreadable page is no bug here.
    with contextlib.closing(Managers(tmp_path)) as each:
        yield each


def assert_nothing_lost(managers, acknowledged):
    for name in managers.children:
        ecs = managers.client(name, stale=True)
        harness.wait_until(f"{name} has all {len(acknowledged)} acknowledged writes",
                           lambda ecs=ecs: harness.absent_clusters(ecs, acknowledged) == set())


def put_on(managers, victim, role):
    """Transfer leadership to the victim or to another manager, according to `role`."""
    leader = victim if role == "leader" else next(name for name in managers.children if name != victim)
    harness.wait_until("all are level", lambda: len({managers.status(name)["last_index"] for name in managers.children}) == 1)

    def leads():
        if managers.quiet(leader).get("ready"):
            return True
        managers.run_cais(leader, "managers", "transfer", leader, check=False)  # A machine that is busy may take too long.
        return False

    harness.wait_until(f"{leader} leads", leads)


def live_through(managers, victim, role, die, repair):
    """Fail and then repair the victim's disk under load. Return its exit status and its last output."""
    put_on(managers, victim, role)
    with Writes(managers) as writes:
        writes.wait_for(60)
        die()
        status = managers.children.pop(victim).wait(harness.HANG_S)
        said = managers.log(victim)
        writes.wait_for(60)
        repair()
        managers.again(victim)
        harness.wait_until(f"{victim} votes again", lambda: managers.quiet(victim).get("member") == "voter")
        writes.wait_for(60)
    managers.leader()
    assert_nothing_lost(managers, writes.acknowledged)
    return status, said


@pytest.mark.skipif(not INJECT.exists(), reason=f"there is no {INJECT}")
@pytest.mark.parametrize("kind", ["write", "sync", "disk"])
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_calls_that_fail(managers, tmp_path, role, kind):
    victim = "m2"
    dead = tmp_path / "dead"
    managers.environment[victim] = {
        "LD_PRELOAD": str(INJECT), "CAIS_INJECT": f"{kind}:{errno.EIO}:1", "CAIS_INJECT_UNDER": str(tmp_path / victim / "state"),
        "CAIS_INJECT_WHEN": str(dead), "CAIS_INJECT_ON": "1", "CAIS_INJECT_TOLD": str(tmp_path / "told")}
    managers.three()
    status, said = live_through(managers, victim, role, dead.touch, dead.unlink)
    assert status == 1
    last = said.splitlines()[-1]
    assert 'core.failed error="Input/output error: the disk failed; ' in last and str(tmp_path / victim) in last, last


# ---- a real file system

class Disk:
    """A separate ext4 file system, in a file on a loop device."""

    def __init__(self, image):
        self.image = image
        self.where = None
        with open(image, "wb") as out:
            out.truncate(DISK_MB << 20)
        subprocess.run(["mkfs.ext4", "-q", "-F", image], check=True, timeout=harness.HANG_S)

    def mount(self, where):
        done = subprocess.run(["mount", "-o", "loop", self.image, where], stderr=subprocess.PIPE, text=True, timeout=harness.HANG_S)
        if done.returncode != 0:
            pytest.skip(f"no file system can be mounted here: {done.stderr.strip()}")
        self.where = where

    def put_under(self, path):
        """Mount the disk over a directory, preserving the contents."""
        aside = path.with_name(f"{path.name}.aside")
        path.rename(aside)
        path.mkdir()
        self.mount(path)
        shutil.copytree(aside, path, symlinks=True, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.sock", "*.pipe"))
        shutil.rmtree(aside)
        subprocess.run(["sync", "--file-system", path], check=True)  # Other lanes' labs must keep their unsynced writes.

    def die(self):
        directory = os.open(self.where, os.O_RDONLY)
        try:
            fcntl.ioctl(directory, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(directory)

    def take_away(self):
        if self.where:
            subprocess.run(["umount", self.where], check=True, timeout=harness.HANG_S)
        self.where = None

    def repair(self):
        """Remount the disk with only the synced data, as after a power cut.

        A copy is mounted. Another test's mount namespace may keep the dead file system alive, and mounting the same image
        would then reuse it.
        """
        where = self.where
        self.take_away()
        self.image = shutil.copyfile(self.image, f"{self.image}.repaired")
        self.mount(where)


@pytest.fixture
def disk(tmp_path):
    if os.geteuid() != 0:
        pytest.skip("mounting file systems takes root")
    if not shutil.which("mkfs.ext4"):
        pytest.skip("there is no mkfs.ext4")
    return Disk(tmp_path / "disk.image")


@pytest.mark.slow
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_file_system_that_dies(managers, disk, tmp_path, role):
    victim = "m2"
    managers.three()
    managers.kill(victim)
    try:
        disk.put_under(tmp_path / victim)
        managers.again(victim)
        status, said = live_through(managers, victim, role, disk.die, disk.repair)
    finally:
        managers.end()
        disk.take_away()
    last = said.splitlines()[-1]
    assert status in (1, -signal.SIGBUS), said
    assert ("core.failed" if status == 1 else "storage.unreadable") in last and str(tmp_path / victim) in last, last


@pytest.mark.slow
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_pages_that_cannot_be_read(managers, tmp_path, role):
    """Truncating the mapped file causes SIGBUS, as a read error would. The manager is healthy after it joins again."""
    victim = "m2"
    managers.three()
    put_on(managers, victim, role)
    with Writes(managers) as writes:
        writes.wait_for(60)
        subprocess.run([sys.executable, TRUNCATE, tmp_path / victim / "state"], check=True, timeout=harness.HANG_S)
        status = managers.children.pop(victim).wait(harness.HANG_S)
        said = managers.log(victim)
        writes.wait_for(60)
    assert status == -signal.SIGBUS, said
    last = said.splitlines()[-1]
    assert "m2 error storage.unreadable" in last and f"cais storage check {tmp_path / victim}" in last, last
    survivor = managers.leader()
    managers.run_cais(survivor, "managers", "remove", victim)
    shutil.rmtree(tmp_path / victim)
    managers.join(victim, "m2", at=survivor)
    managers.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})
    assert_nothing_lost(managers, writes.acknowledged)
