"""Rounds keep a standby copy that a database can open, send nothing while idle, and survive kills, power cuts and full disks."""
import contextlib
import datetime
import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import sqlite3
import struct
import subprocess
import threading
import time

import pytest

import container_images
import harness
from harness import wait_until
from volume_cluster import ALONE, VolumeCluster

pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not os.access("/dev/loop-control", os.W_OK) or not shutil.which("mkfs.btrfs"),
                                reason="needs root, loop devices and btrfs-progs")
HAS_CONTAINERS = container_images.missing() is None and harness.no_containers() is None
LAB = ("--workers", "2", "--runtime", "runc")
needs_containers = pytest.mark.skipif(not HAS_CONTAINERS, reason="tasks are frozen by their containers' cgroups")

MIB = 1 << 20
EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
# It notes its calls. With the file `hang` beside it, it receives the volume `second` and then never ends.
# While the file `slow` is there, it sends an endless stream.
BTRFS = f"""#!/bin/sh
here=$(dirname "$0"); echo "$*" >>"$here/calls"
case "$*" in *send*) while test -e "$here/slow"; do echo; sleep 0.1; done;; *receive*) if test -e "$here/slow"; then cat >/dev/null; exit 1; fi; esac
{shutil.which("btrfs")} "$@" || exit
case "$*" in *receive*/second) if rm "$here/hang" 2>/dev/null; then exec sleep 1000; fi; esac
"""
BOTH = "n=0; while :; do n=$((n + 1)); echo $n >>/first/count; echo $n >>/second/count; sleep 0.005; done"


def run(*words):
    subprocess.run(list(map(str, words)), check=True, capture_output=True, timeout=harness.HANG_S)


def serve(ecs, name, volumes, command, **container):
    ecs.register_task_definition(
        family=name, **({"networkMode": "none"} if container else {}),
        volumes=[{"name": each, "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}} for each in volumes],
        containerDefinitions=[{"name": "main", "image": "none", "memory": 64, "command": ["sh", "-c", command], **container,
                               "mountPoints": [{"sourceVolume": each, "containerPath": f"/{each}"} for each in volumes]}])
    ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1, deploymentConfiguration=ALONE)


def states(worker, volume):
    """Return the times of a worker's committed states."""
    found = {int(path.name) for path in worker.glob(f"store/states/{volume}/*")}
    return sorted(found - {int(path.parent.name.split(".")[0]) for path in worker.glob(f"store/drafts/[0-9]*/{volume}")})


def read_newest(worker, *files, after=0):
    """Wait for a state after this time. Return its time, and the contents of these files, each given as VOLUME/NAME."""
    def read():
        with contextlib.suppress(FileNotFoundError):  # The next round deletes it.
            newest = max(states(worker, files[0].split("/")[0]), default=0)
            return newest > after and (newest, *((worker / "store/states" / file.replace("/", f"/{newest}/")).read_bytes() for file in files))
    return wait_until(f"{worker.name} has a new state", read)


# ---- two workers with small disks of their own, and plain processes

class Pair(VolumeCluster):
    def mount(self, name):
        (self.path / name / "volumes").mkdir(parents=True)
        run("mount", "-o", "loop", self.path / f"{name}.disk", self.path / name / "volumes")

    def unmount(self, name):
        harness.unmount_stores(self.path / name)
        run("umount", "--lazy", self.path / name / "volumes")
        (self.path / name / "volumes").rmdir()  # This removes the mount's copies in other namespaces.
        wait_until("the disk is free", lambda: not subprocess.check_output(["losetup", "-j", self.path / f"{name}.disk"]))

    def cut_power(self, name):
        """Lose what the worker's disk has not synced, and its processes."""
        disk = os.open(self.path / name / "volumes", os.O_RDONLY)
        fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(disk)
        self.kill_worker(name)
        harness.kill_tasks(path.name for path in self.path.glob(f"{name}/tasks/*"))
        self.unmount(name)
        self.mount(name)

    def calls(self, word):
        return [line for line in (self.path / "bin/calls").read_text().splitlines() if word in line.split()]

    def show(self, volume):
        return json.loads(self.volumes("show", volume, "--json").stdout)["volume"]


@pytest.fixture
def pair(tmp_path):
    """The volumes `first` and `second` of one service are on `source`, and have their standby copies on `target`."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/btrfs").write_text(BTRFS)
    (tmp_path / "bin/btrfs").chmod(0o755)
    with contextlib.ExitStack() as stack:
        made = Pair(tmp_path)
        for name in ("w11", "w12"):
            run("truncate", "-s", "1G", tmp_path / f"{name}.disk")
            run("mkfs.ext4", "-qm0", tmp_path / f"{name}.disk")
            made.mount(name)
            stack.callback(made.unmount, name)
            made.environment[name] = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
        stack.callback(made.close)
        made.begin("w11")
        serve(made.ecs, "db", ["first", "second"], "echo 0 >first/mark; echo 0 >second/mark; exec sleep 1000")
        made.source, made.target = tmp_path / "w11", tmp_path / "w12"
        wait_until("the task has written", (made.source / "volumes/second/mark").exists)
        made.start_workers("w12")
        wait_for_marks(made, b"0\n")
        yield made


def mark(pair, text):
    for volume in ("first", "second"):
        (pair.source / "volumes" / volume / "mark").write_bytes(text)


def wait_for_marks(pair, text):
    wait_until(f"the target has {text}", lambda: read_newest(pair.target, "first/mark", "second/mark")[1:] == (text, text))


@contextlib.contextmanager
def inserting(path):
    """Commit rows with consecutive numbers. Yield a list whose length is the number of commits."""
    committed, stop = [], threading.Event()

    def insert():
        with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as database:
            database.executescript("pragma journal_mode=wal; pragma wal_autocheckpoint=20; create table t (n integer primary key, filler)")
            while not stop.wait(0.002):
                committed.append(database.execute("insert into t values (null, randomblob(2000))").lastrowid)
    thread = threading.Thread(target=insert)
    thread.start()
    try:
        wait_until("a row is committed", lambda: committed)
        yield committed
    finally:
        stop.set()
        thread.join()


def rows_in(scratch, content, log):
    scratch.mkdir()
    (scratch / "db").write_bytes(content)
    (scratch / "db-wal").write_bytes(log)
    with contextlib.closing(sqlite3.connect(scratch / "db")) as database:
        assert database.execute("pragma integrity_check").fetchall() == [("ok",)]
        count, last = database.execute("select count(*), max(n) from t").fetchone()
    assert count == last
    return count


def test_sqlite_opens_from_each_state_also_without_managers(pair, tmp_path):
    serve(pair.ecs, "sqlite", ["sqlite"], "touch sqlite/mark; exec sleep 1000")
    source = wait_until("the volume exists", lambda: list(pair.path.glob("w*/volumes/sqlite/mark")))[0].parents[2]
    target = pair.target if source == pair.source else pair.source
    read_newest(target, "sqlite/mark")
    with inserting(source / "volumes/sqlite/db") as committed:
        state, count = time.time() * 1000, 0
        for number in range(2):
            state, *files = read_newest(target, "sqlite/db", "sqlite/db-wal", after=state)
            rows = rows_in(tmp_path / f"copy{number}", *files)
            assert count < rows <= len(committed) + 1
            count = rows
            if number == 0:
                pair.kill("m1")
    assert sum("-p" not in call.split() for call in pair.calls("send")) == 3


@pytest.mark.slow
def test_a_long_first_copy_shows_its_progress(pair):
    (pair.path / "bin/slow").touch()
    serve(pair.ecs, "large", ["large"], "exec sleep 1000")
    wait_until("it is on its way", lambda: re.search(r"starting, .* sent", pair.volumes("show", "large").stdout))
    sent = pair.show("large")["standbySentBytes"]
    wait_until("more is sent", lambda: pair.show("large")["standbySentBytes"] > sent)
    (pair.path / "bin/slow").unlink()
    wait_until("it is complete", lambda: (shown := pair.show("large"))["standby"] == "current" and "standbySentBytes" not in shown)


def hang_in_a_round(pair, text):
    """Stop a round when the target has put the state of `first` in its place, but not that of `second`."""
    (pair.path / "bin/hang").touch()
    mark(pair, text)
    wait_until("the round hangs", lambda: not (pair.path / "bin/hang").exists())


@pytest.mark.parametrize("fault", ["target loses power", *(pytest.param(each, marks=pytest.mark.slow) for each in (
    "source loses power", "target is killed", "source is killed"))])
def test_an_interrupted_round_is_undone_and_repeated(pair, fault):
    victim = getattr(pair, fault.split()[0])
    hang_in_a_round(pair, b"1\n")
    assert len(list(pair.target.glob("store/states/first/*"))) == len(states(pair.target, "first")) + 1
    (pair.cut_power if "power" in fault else pair.kill_worker)(victim.name)
    if victim == pair.source:
        for process in pathlib.Path("/proc").glob("[0-9]*"):  # The target's `btrfs` ends, and its round commits.
            with contextlib.suppress(OSError):
                if str(pair.path / "bin") in (process / "environ").read_text(errors="replace") and (process / "comm").read_text() == "sleep\n":
                    os.kill(int(process.name), signal.SIGKILL)
    pair.start_workers(victim.name)
    wait_for_marks(pair, b"1\n")
    wait_until("only whole rounds are left", lambda: not list(pair.path.glob("w*/store/drafts/*")) and all(
        states(worker, "first") == states(worker, "second") for worker in (pair.source, pair.target)))
    assert sum("-p" not in call.split() for call in pair.calls("send")) == 2


@pytest.mark.slow
def test_a_failover_during_a_round_installs_the_same_state_of_both_volumes(pair):
    hang_in_a_round(pair, b"1\n")
    pair.kill_worker("w11")
    harness.kill_tasks(path.name for path in pair.source.glob("tasks/*"))
    wait_until("the source is lost", lambda: not next(each for each in pair.listed_workers() if each["name"] == "w11")["connected"])
    started = pair.volumes("restore", "first", "--gone", "--no-wait")
    assert started.returncode == 0, started.stderr
    wait_until("both are installed", lambda: len(list(pair.target.glob("volumes/[fs]*"))) == 2)
    assert [(pair.target / "volumes" / volume / "mark").read_bytes() for volume in ("first", "second")] == [b"0\n", b"0\n"]


@pytest.mark.slow
def test_an_idle_group_sends_nothing_until_the_target_loses_its_states(pair):
    def current_at():
        return pair.show("first").get("standbyCopy", {}).get("currentAt")
    wait_until("the round is reported", current_at)
    for _ in range(2):  # The first report may be that of the last round.
        reported, sent, taken = current_at(), pair.calls("send"), states(pair.source, "first")
        wait_until("the next report", lambda: current_at() != reported)
    assert (pair.calls("send"), states(pair.source, "first")) == (sent, taken)
    run("btrfs", "subvolume", "delete", *pair.target.glob("store/states/second/*"))
    wait_for_marks(pair, b"0\n")


@pytest.mark.slow
def test_a_full_target_stops_the_copying_and_keeps_its_space_and_its_copy(pair):
    disk = pair.target / "volumes"
    run("fallocate", "-l", shutil.disk_usage(disk).free - 130 * MIB, disk / ".other")
    (pair.source / "volumes/second/large").write_bytes(os.urandom(100 * MIB))
    mark(pair, b"1\n")
    wait_until("it is reported", lambda: "its disk is almost full" in pair.show("first").get("standbyProblem", ""))
    assert shutil.disk_usage(disk).free > 40 * MIB
    wait_for_marks(pair, b"0\n")
    (disk / ".other").unlink()
    wait_for_marks(pair, b"1\n")


# ---- a task in a container that writes to two volumes

@pytest.fixture(scope="module")
def writer(lab, tmp_path_factory):
    """The directories of the source and the target."""
    image = container_images.make_image(tmp_path_factory.mktemp("image") / "busybox")
    lab.client().create_cluster()
    serve(lab.client(), "both", ["first", "second"], BOTH, image=image)
    source = wait_until("the task writes", lambda: list(lab.directory.glob("w*/volumes/second/count")))[0].parents[2]
    return source, next(lab.directory / name for name in lab.workers() if name != source.name)


def assert_same_instant(target, after=0):
    state, first, second = read_newest(target, "first/count", "second/count", after=after)
    assert first.startswith(second) and len(first.split()) - len(second.split()) <= 1
    assert first.split() == [b"%d" % (n + 1) for n in range(len(first.split()))]
    return state


@needs_containers
def test_two_volumes_of_a_task_are_copied_at_the_same_instant(writer):
    assert_same_instant(writer[1], after=assert_same_instant(writer[1]))


@needs_containers
def test_a_backup_reads_a_snapshot_from_between_its_commands(lab, writer, tmp_path):
    lab.client(service="secretsmanager").create_secret(Name="restic", SecretString="secret")
    done = lab.run_cais("volumes", "backup", "first", "--repository", tmp_path / "repository", "--secret", "restic", "--create-repository",
                        "--before", "touch /first/before", "--after", "rm /first/before; touch /first/after", "--dir", lab.directory)
    assert done.returncode == 0, done.stderr
    listed = subprocess.run(["restic", "--no-cache", "--repo", tmp_path / "repository", "ls", "--json", "latest"], check=True, text=True,
                            env={**os.environ, "RESTIC_PASSWORD": "secret"}, stdout=subprocess.PIPE, timeout=harness.HANG_S).stdout
    snapshot, *entries = map(json.loads, listed.splitlines())
    assert [entry["path"] for entry in entries] == ["/first", "/first/before", "/first/count"]
    assert datetime.datetime.fromisoformat(snapshot["time"]).timestamp() > (writer[0] / "volumes/first/after").stat().st_mtime
    assert not list(writer[0].glob("store/reading/*"))


def stop_while_frozen(source):
    """SIGSTOP a round's process while its task is frozen, and return its pid."""
    def catch():
        for link in source.glob("frozen/*"):
            pid = int(link.name.split(".")[0])
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGSTOP)
                wait_until("it has stopped", lambda: pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(") ")[1][0] in "TZ", every=0.001)
                if link.is_symlink() and link.read_text().strip() in ("1", "FROZEN", "FREEZING"):
                    return pid
                os.kill(pid, signal.SIGCONT)
        return None
    return wait_until("the task is frozen", catch, every=0.001)


@needs_containers
@pytest.mark.slow
@pytest.mark.parametrize("victim", ["round", "service", "agent", "nobody"])
def test_no_crash_leaves_a_task_frozen(lab, writer, victim):
    source, target = writer
    pid = stop_while_frozen(source)
    count = source / "volumes/first/count"
    size, state = count.stat().st_size, max(states(target, "first"), default=0)
    if victim == "agent":
        lab.cais("kill", source.name)
    elif victim != "nobody":
        parent = int(pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(") ")[1].split()[1])
        os.kill(pid if victim == "round" else parent, signal.SIGKILL)
    if victim == "service":
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)
    wait_until("the task writes again", lambda: count.stat().st_size > size + 50)
    if victim == "nobody":
        os.kill(pid, signal.SIGCONT)
    if victim == "agent":
        wait_until("the agent is started", lambda: lab.cais("start", source.name, check=False).returncode == 0)
    assert_same_instant(target, after=state)
