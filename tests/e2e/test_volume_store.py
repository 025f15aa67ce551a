"""Lasting volumes get into the worker's btrfs store with nothing lost, and a full disk or a power cut damages nothing in it."""
import contextlib
import errno
import os
import shutil
import subprocess

import pytest

import advice
import harness
from harness import wait_until
from test_lab_disks import LAB, left_below, write_synced  # noqa: F401
from test_volume_jobs import PASSWORD, fill as fill_with_all_kinds, secret
from volume_cluster import VolumeCluster
from volume_jobs import Volume, contents

pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not os.access("/dev/loop-control", os.W_OK) or not shutil.which("mkfs.btrfs"),
                                reason="needs root, loop devices and btrfs-progs")

MIB = 1 << 20
# With the file `hang` beside it, it copies and then never ends.
CP = f"""#!/bin/sh
{shutil.which("cp")} "$@" || exit
if rm "$(dirname "$0")/hang" 2>/dev/null; then exec sleep 1000; fi
"""


def run(*words):
    subprocess.run(list(map(str, words)), check=True, capture_output=True, timeout=harness.HANG_S)


def free_mib(path):
    return shutil.disk_usage(path).free // MIB


@contextlib.contextmanager
def mounted_disk(path, mib, *mkfs):
    image = path.parent.with_suffix(".disk")
    path.mkdir(parents=True)
    run("truncate", "-s", f"{mib}M", image)
    run(*mkfs, "-q", image)
    run("mount", "-o", "loop", image, path)
    try:
        yield image
    finally:
        run("umount", "--lazy", path)
        path.rmdir()  # This removes the mount's copies in other namespaces.
        image.unlink()


@pytest.fixture
def cluster(tmp_path):
    """The volumes of w11 are on a disk of 1 GiB."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/cp").write_text(CP)
    (tmp_path / "bin/cp").chmod(0o755)
    with mounted_disk(tmp_path / "w11/volumes", 1024, "mkfs.ext4", "-m0"), contextlib.closing(VolumeCluster(tmp_path)) as made:
        made.environment["w11"] = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
        made.begin("w11")
        yield made
    wait_until("nothing is left", lambda: not left_below(tmp_path))


def is_stored(path):
    return path.is_symlink() and path.resolve().parent == path.parents[1] / "store/live"


def subvolumes(cluster):
    return list(cluster.path.glob("w11/store/live/*"))


def run_again(cluster, service, task):
    cluster.ecs.stop_task(task=task)
    return cluster.wait_running(service, other_than=task)[0]


def test_a_volume_is_created_in_the_store_outlasts_a_boot_and_leaves_a_last_state(cluster):
    volume, states = cluster.path / "w11/volumes/db", cluster.path / "w11/store/states/db"
    cluster.add_service("db")
    task, _ = cluster.wait_running("db")
    assert is_stored(volume)
    cluster.stop_tasks("db")
    cluster.kill_worker("w11")
    harness.unmount_stores(cluster.path)
    assert not volume.exists()
    volume.with_name(f"db.{task}").mkdir()  # The draft of a task that lost its power.
    cluster.start_workers("w11")
    wait_until("the draft is removed", lambda: not volume.with_name(f"db.{task}").exists())
    assert (volume / "starts").read_text().split() == [task]

    (volume / "last").write_text("words")
    run("btrfs", "subvolume", "create", volume / "nested")
    wait_until("it is removed", lambda: "is deleted" in cluster.volumes("remove", "db", "--yes").stdout)
    assert not subvolumes(cluster) and not volume.is_symlink() and not list(volume.parent.glob(".removed*"))
    assert (max(states.iterdir()) / "last").read_text() == "words"


def test_a_directory_moves_in_whole_even_after_an_interruption(cluster):
    volume = cluster.path / "w11/volumes/old"
    (volume / "tree").mkdir(parents=True)
    (volume / "tree/file").write_bytes(os.urandom(MIB))
    os.link(volume / "tree/file", volume / "tree/same")
    os.setxattr(volume / "tree/file", "user.kind", b"table")
    os.chown(volume, 70, 71)
    volume.chmod(0o2750)
    expected = contents(volume / "tree")
    (cluster.path / "bin/hang").touch()
    cluster.add_service("old")
    wait_until("the copy hangs", lambda: not (cluster.path / "bin/hang").exists())
    assert not volume.is_symlink() and len(subvolumes(cluster)) == 1
    run_again(cluster, "old", cluster.tasks("old")[0].id)
    assert is_stored(volume) and contents(volume / "tree") == expected
    assert (volume.stat().st_uid, volume.stat().st_gid, volume.stat().st_mode & 0o7777) == (70, 71, 0o2750)
    wait_until("no draft is left", lambda: len(subvolumes(cluster)) == 1 and not list(volume.parent.glob("old.*")))


def test_a_volume_stays_outside_while_it_is_too_large_or_in_use_or_the_operators_link(cluster):
    large, linked = cluster.path / "w11/volumes/large", cluster.path / "w11/volumes/linked"
    large.mkdir()
    run("fallocate", "-l", "440M", large / "file")
    (cluster.path / "elsewhere").mkdir()
    linked.symlink_to(cluster.path / "elsewhere")
    cluster.add_service("linked")
    cluster.add_service("large")
    task, _ = cluster.wait_running("large")
    cluster.wait_running("linked")
    assert not large.is_symlink() and linked.resolve() == cluster.path / "elsewhere"

    (large / "file").unlink()
    cluster.ecs.register_task_definition(
        family="reader", volumes=[{"name": "large", "host": {"sourcePath": str(large)}}],
        containerDefinitions=[{"name": "main", "image": "none", "memory": 32, "command": ["sleep", "1000"],
                               "mountPoints": [{"sourceVolume": "large", "containerPath": "/data"}]}])
    reader = cluster.ecs.run_task(taskDefinition="reader")["tasks"][0]["taskArn"]

    def wait_for_reader(status):
        wait_until(f"the reader is {status}", lambda: cluster.ecs.describe_tasks(tasks=[reader])["tasks"][0]["lastStatus"] == status)
    wait_for_reader("RUNNING")
    task = run_again(cluster, "large", task)
    assert not large.is_symlink()
    cluster.ecs.stop_task(task=reader)
    wait_for_reader("STOPPED")
    run_again(cluster, "large", task)
    assert is_stored(large) and len((large / "starts").read_text().split()) == 3


def test_the_doctor_names_the_command_that_gives_a_running_services_directory_a_standby_copy(cluster):
    volume = cluster.path / "w11/volumes/old"
    volume.mkdir()
    run("fallocate", "-l", "440M", volume / "file")  # It keeps the first task from moving it in, as in 0.4.0.
    cluster.add_service("old")
    task, _ = cluster.wait_running("old")
    (volume / "file").unlink()
    cluster.start_workers("w12")
    terminal = advice.Terminal(cluster.path / "m1")
    terminal.watch("doctor")
    terminal.follow("Move it in with `cais services restart %s`.")
    assert is_stored(volume) and task in (volume / "starts").read_text()
    wait_until("it has a standby copy", lambda: "w12, " in cluster.volumes("show", "old").stdout)


def fill(path):
    """Write until the space is gone, and return how many MiB were accepted. None of them may be lost."""
    with path.open("wb", 0) as file:
        with pytest.raises(OSError) as refusal:
            while True:
                file.write(b"x" * MIB)
        assert refusal.value.errno == errno.ENOSPC
        os.fsync(file.fileno())
        return file.tell() // MIB


@pytest.mark.slow
def test_a_full_disk_refuses_writes_and_the_space_comes_back(cluster):
    disk, volume = cluster.path / "w11/volumes", cluster.path / "w11/volumes/db"
    cluster.add_service("db")
    task, _ = cluster.wait_running("db")
    write_synced(volume / "kept", "kept")
    before = free_mib(disk)
    assert fill(volume / "large") > 0.75 * before and free_mib(disk) > 8
    (volume / "large").unlink()
    os.sync()
    wait_until("the disk has its space back", lambda: free_mib(disk) > 0.8 * before)

    subprocess.run(["fallocate", "-l", "2G", disk / ".other"], capture_output=True, check=False)  # It keeps what it got.
    assert free_mib(disk) == 0
    for number in range(200):
        with contextlib.suppress(OSError):
            write_synced(volume / f"meanwhile-{number}", "x" * 8192)
    wait_until("the store is full too", lambda: free_mib(volume) < 16)
    (disk / ".other").unlink()
    wait_until("the store has its space back", lambda: free_mib(volume) > 0.7 * before)
    write_synced(volume / "after", "x" * MIB)
    assert (volume / "kept").read_text() == "kept" and [each.id for each in cluster.tasks("db")] == [task]


def test_a_store_that_failed_is_mounted_again(cluster):
    image, volume = cluster.path / "w11/volumes/.store.img", cluster.path / "w11/volumes/db"
    cluster.add_service("db", command="echo $CAIS_TASK_ID >>data/starts; sync data/starts; exec sleep 1000 <data/starts")
    task, _ = cluster.wait_running("db")
    write_synced(volume / "kept", "kept")
    run("chattr", "+i", image)
    with pytest.raises(OSError):
        write_synced(volume / "lost", "lost")
    wait_until("the store has failed", lambda: "volume.store_failed" in cluster.log("w11"))
    run("chattr", "-i", image)
    cluster.wait_running("db", other_than=task)
    assert "must be mounted again" in cluster.ecs.describe_tasks(tasks=[task])["tasks"][0]["stoppedReason"]
    assert (volume / "kept").read_text() == "kept"


def test_the_store_of_a_wiped_worker_is_not_used_again(cluster):
    cluster.add_service("old")
    cluster.wait_running("old")
    cluster.stop_tasks("old")
    for name in ("old", ".store.img"):
        (cluster.path / "w11/volumes" / name).unlink()
    wait_until("the worker has noticed", lambda: cluster.copies("old")["w11"]["state"] == "missing")
    cluster.add_service("new")
    cluster.wait_running("new")
    assert (cluster.path / "w11/volumes/.store.img").exists() and subvolumes(cluster) == [(cluster.path / "w11/volumes/new").resolve()]


def test_an_operators_btrfs_disk_needs_no_image_and_is_never_replaced(tmp_path):
    store = tmp_path / "w11/store"
    with mounted_disk(store, 512, "mkfs.btrfs") as disk, contextlib.closing(VolumeCluster(tmp_path)) as cluster:
        cluster.begin("w11")
        cluster.add_service("db")
        task, _ = cluster.wait_running("db")
        assert is_stored(tmp_path / "w11/volumes/db")
        run("umount", "--lazy", store)
        store.rmdir()
        cluster.ecs.stop_task(task=task)
        cluster.wait_event("db", "is in a store that is missing")
        store.mkdir()
        run("mount", "-o", "loop", disk, store)
        cluster.wait_running("db", other_than=task)
        assert not (tmp_path / "w11/volumes/.store.img").exists()
        cluster.stop_tasks("db")


def test_moves_and_restores_write_into_the_store(lab, tmp_path):
    volume = Volume(lab, "moved", standby=True)
    fill_with_all_kinds(volume.create())
    expected, source, (target,) = contents(volume.path()), volume.worker(), volume.others()
    volume.run("backup", "--repository", tmp_path / "repository", "--secret", secret(lab, "restic", PASSWORD), "--create-repository")
    for words in (("move", target), ("move", source), ("restore", source, "--replace")):
        if "restore" in words:
            (volume.path() / "large").unlink()
        volume.run(*words)
        volume.wait_until_tidy()
        assert contents(volume.path()) == expected, words
        assert list(lab.directory.glob("w*/store/live/*")) == [volume.path().resolve()] * is_stored(volume.path())
        assert is_stored(volume.path()) or target in words  # That worker may have no store yet.


def test_a_labs_power_cut_loses_what_was_not_synced_in_the_store(lab):
    volume = Volume(lab, "db", standby=True)
    path = volume.create()
    worker = volume.worker()
    assert is_stored(path)

    def loses_unsynced():
        """A snapshot may sync the file first."""
        write_synced(path / "file", "synced")
        with (path / "file").open("a") as file:
            file.write(" lost")
        lab.cais("kill", worker, "--tasks")
        lab.cais("start", worker)
        text = wait_until("the store is mounted", lambda: (path / "file").exists() and (path / "file").read_text())
        assert text in ("synced", "synced lost")
        return text == "synced"
    assert any(loses_unsynced() for _ in range(5))
    lab.cais("down", "--force")
    wait_until("nothing is left", lambda: not left_below(lab.directory))
