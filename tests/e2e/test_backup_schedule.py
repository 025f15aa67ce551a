"""Managers take scheduled backups and copy them over SSH. A cluster is restored from a backup, and from its copy."""
import contextlib
import hashlib
import json
import os
import re
import shutil
import signal
import stat

import pytest

import harness
import managers
import sftp
from harness import exposed, wait_until

pytestmark = pytest.mark.skipif(not shutil.which("rclone"), reason="no rclone: deploy/install-deps")


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    yield made
    made.end()


@pytest.fixture
def server(tmp_path):
    """An SFTP server for tmp_path/far, which is the remote `far` in tmp_path/rclone.conf."""
    (tmp_path / "far" / "our backups").mkdir(parents=True)
    with sftp.server(tmp_path / "far", tmp_path, "far", "127.0.0.1", harness.free_port() + 9) as child:
        yield child


def listed(cluster, name):
    return json.loads(cluster.run_cais(name, "backups", "--json", check=False) or "{}")


def made_by(cluster, name):
    return [line.split("name=")[1].split()[0] for line in cluster.log(name).splitlines() if " backup.made " in line]


def files(directory):
    return {file.name for file in directory.iterdir()}


def restored(cluster, file, name, *key):
    """Return the clusters of a manager that is restored from this backup."""
    done = harness.Lab.run_cais("restore", file, cluster.path / name, *key)
    assert done.returncode == 0, done.stderr
    cluster.more = ["--backup-schedule", "off", *key]
    cluster.bootstrap(name)
    assert cluster.leader() == name
    arns = cluster.client(name).list_clusters()["clusterArns"]
    cluster.kill(name)
    return {arn.rpartition("/")[2] for arn in arns}


def lead(cluster, name):
    def leads():
        cluster.run_cais(name, "managers", "transfer", name, check=False)
        return cluster.status(name)["ready"]
    wait_until(f"{name} leads", leads)


def test_each_scheduled_backup_runs_once_across_leader_changes(cluster, tmp_path):
    far, key = tmp_path / "far", tmp_path / "key"
    key.write_text("a passphrase of m1")
    key.chmod(0o600)
    cluster.more = ["--backup-keep", 2, "--backup-copy", far, "--election-timeout-ms", 2000]
    cluster.environment = {"m1": {"CAIS_BACKUP_SCHEDULE": "1s", "CAIS_BACKUP_KEY": str(key)},
                           "m2": {"CAIS_BACKUP_SCHEDULE": "off"}, "m3": {"CAIS_BACKUP_SCHEDULE": "1s"}}
    cluster.three()
    # The cluster may have adopted the key while m1 was its only manager. The exit status reports that m1 keeps its flag.
    cluster.run_cais("m1", "settings", "unset", "backup-key", check=False)
    cluster.client("m1").create_cluster(clusterName="kept")
    cluster.export_recovery_key()

    # The target is not mounted. Backups are still taken, and every manager reports the problem.
    wait_until("a copy has failed", lambda: exposed(cluster.api("m3"))["cais_backup_copy_failing"])
    assert "The last copy failed on m1" in cluster.run_cais("m2", "backups")
    assert exposed(cluster.api("m2"))["cais_backup_last_success_timestamp_seconds"] > 0

    # The manager that has the file copies it, though it is no longer the leader.
    lead(cluster, "m2")
    far.mkdir()
    (far / "monday.backup").write_text("somebody else's")
    wait_until("the newest is copied", lambda: "copy" in listed(cluster, "m2").get("backups", [{}])[0])

    # The leader blocks during a backup, while reading its key from a pipe. The next leader finishes first.
    os.mkfifo(tmp_path / "pipe", 0o600)
    (tmp_path / "pipe").rename(key)
    lead(cluster, "m1")
    with open(wait_until("m1 reads its key", lambda: os.open(key, os.O_WRONLY | os.O_NONBLOCK)), "w") as pipe:
        lead(cluster, "m3")
        first = wait_until("m3 has made one", lambda: made_by(cluster, "m3"))[0]
        pipe.write("a passphrase of m1")
    second = wait_until("m1 gives way", lambda: re.search(r"backup.superseded name=(\S+)", cluster.log("m1")))[1]
    wait_until("its file is gone", lambda: second not in files(tmp_path / "m1" / "backups"))

    def old_ones_have_gone():
        backups = listed(cluster, "m2").get("backups", [])
        assert len({each["dueAt"] for each in backups}) == len(backups)
        return [each["manager"] for each in backups if "copy" in each] == ["m3", "m3"] and first not in files(
            tmp_path / "m3" / "backups") and backups[0]
    newest = wait_until("m3 goes on", old_ones_have_gone)
    assert newest["directory"] == str(tmp_path / "m3" / "backups") and newest["enciphered"]
    for name in ("m3", "m2", "m1"):
        cluster.kill(name)

    # Besides these two, there may be one backup that was being copied and one that was taken at the end.
    for directory in (tmp_path / "m3" / "backups", far):
        ours = sorted(directory.glob("cais-*.backup"))
        assert 2 <= len(ours) <= 4 and {stat.S_IMODE(file.stat().st_mode) for file in ours} == {0o600}
    assert (far / "monday.backup").read_text() == "somebody else's"
    assert restored(cluster, max((tmp_path / "m3" / "backups").glob("*.backup")), "m4") == {"kept"}


def test_a_backup_is_not_lost_with_the_leader(cluster, tmp_path):
    cluster.more = ["--backup-keep", 2, "--backup-schedule", "1s"]
    cluster.three()
    cluster.client("m1").create_cluster(clusterName="kept")
    key = cluster.export_recovery_key()
    count = cluster.log("m2").count("backup.twin_made")
    wait_until("m2 has replaced its twins", lambda: cluster.log("m2").count("backup.twin_made") > count + 3)
    for name in ("m3", "m2", "m1"):
        cluster.kill(name)
    twins = sorted((tmp_path / "m2" / "backups").glob("*-m2.backup"))
    assert 2 <= len(twins) <= 3
    shutil.rmtree(tmp_path / "m1")
    assert restored(cluster, twins[-1], "m4", "--disk-key", key) == {"kept"}


def test_a_cluster_goes_on_from_the_copy_of_a_server_that_has_hung(cluster, server, tmp_path):
    key, far = tmp_path / "backup.key", tmp_path / "far" / "our backups"
    key.write_text("a passphrase for backups\n")
    key.chmod(0o600)
    foreign = {"cais-0123456789abcdef0123456789abcdef-20200101T000000Z-m1.backup", "notes.txt"}
    for name in foreign:
        (far / name).touch()
    cluster.more = ["--backup-schedule", "1s", "--backup-keep", 1, "--backup-key", key, "--backup-copy", "far:our backups",
                    "--backup-rclone-config", tmp_path / "rclone.conf"]
    server.send_signal(signal.SIGSTOP)
    cluster.bootstrap("m1", "a", "--backup-copy-timeout", "1s")
    cluster.leader()
    cluster.client("m1").create_cluster(clusterName="a-name-that-nobody-may-read")
    failure = wait_until("it is told", lambda: listed(cluster, "m1").get("copyFailure"))
    assert failure["reason"].endswith("rclone: timed out after 1000 ms") and failure["manager"] == "m1"
    wait_until("backups go on", lambda: len(made_by(cluster, "m1")) > 1)
    cluster.stop("m1")

    server.send_signal(signal.SIGCONT)
    old = made_by(cluster, "m1")[0]
    (far / old).touch()
    cluster.again("m1")
    fetched = tmp_path / "fetched"

    def fetch_copy():
        copies = [each for each in listed(cluster, "m1").get("backups", []) if "copy" in each]
        return copies and shutil.copy(far / copies[0]["name"], fetched) and copies[0]
    copied = wait_until("one is copied, though the next are made meanwhile", fetch_copy)
    assert "copyFailure" not in listed(cluster, "m1")
    cluster.stop("m1")
    shutil.rmtree(tmp_path / "m1")
    assert foreign <= files(far) and old not in files(far)
    assert copied["enciphered"] and hashlib.sha256(fetched.read_bytes()).hexdigest() == copied["sha256"]
    assert b"nobody-may-read" not in fetched.read_bytes()
    assert restored(cluster, fetched, "m2", "--disk-key", key) == {"a-name-that-nobody-may-read"}


def test_an_sftp_server_gets_copies_only_while_its_host_key_is_checked(cluster, server, tmp_path):
    config, far = tmp_path / "rclone.conf", tmp_path / "far" / "our backups"
    checked, settings = config.read_text(), ("settings", "set", "backup-copy=far:our backups", f"backup-rclone-config={config}")
    cluster.bootstrap("m1", "a")
    cluster.leader()
    cluster.run_cais("m1", "recovery-key", tmp_path / "recovery.key")
    config.write_text(sftp.without_known_hosts(checked))
    done = harness.Lab.run_cais(*settings, "--dir", tmp_path / "m1")
    assert done.returncode != 0 and "add `known_hosts_file = " in done.stderr, done.stderr

    config.write_text(checked)
    cluster.run_cais("m1", *settings)
    config.write_text(sftp.without_known_hosts(checked))
    cluster.run_cais("m1", "settings", "set", "backup-schedule=1s")
    wait_until("a copy is refused", lambda: "would trust any server" in listed(cluster, "m1").get("copyFailure", {}).get("reason", ""))
    config.write_text(checked)
    wait_until("a backup is copied", lambda: list(far.glob("*-m1.backup")))


@pytest.mark.slow
def test_a_change_goes_off_site_before_the_next_backup(cluster, tmp_path):
    far, key = tmp_path / "far", tmp_path / "recovery.key"
    cluster.bootstrap("m1", "a", "--backup-schedule", "cron(0 0 1 1 ? 2199)")
    cluster.leader()
    cluster.run_cais("m1", "recovery-key", key)
    cluster.run_cais("m1", "settings", "set", f"backup-copy={far}")
    wait_until("the place is missing", lambda: "recent changes: cp: " in listed(cluster, "m1").get("copyFailure", {}).get("reason", ""))
    far.mkdir()
    wait_until("the failure has ended", lambda: listed(cluster, "m1").keys() & {"schedule", "copyFailure"} == {"schedule"})
    (first,) = far.iterdir()

    cluster.client("m1").create_cluster(clusterName="this-morning")
    (second,) = wait_until("the change is copied", lambda: set(far.glob("*.backup")) - {first})
    wait_until("the manager has deleted its own file", lambda: not files(tmp_path / "m1/backups"))
    cluster.stop("m1")
    assert b"this-morning" not in second.read_bytes()
    assert restored(cluster, second, "m2", "--disk-key", key) == {"this-morning"}


def test_backups_are_not_copied_into_the_managers_own_directories(cluster, tmp_path):
    (tmp_path / "own").mkdir()
    (tmp_path / "link").symlink_to(tmp_path / "m1")
    cluster.bootstrap("m1", "a", "--backup-schedule", "1s", "--backup-dir", tmp_path / "own", "--backup-copy", tmp_path / "link")
    cluster.leader()
    cluster.export_recovery_key()
    wait_until("the copy fails", lambda: "own directory" in listed(cluster, "m1").get("copyFailure", {}).get("reason", ""))
    assert not any("copy" in each for each in listed(cluster, "m1")["backups"])
    for place in ("own", "m1/backups/", "link/new", "own/../m1"):
        done = harness.Lab.run_cais("settings", "set", f"backup-copy={tmp_path}/{place}", "--dir", tmp_path / "m1")
        assert done.returncode != 0 and "is in the manager's own directory" in done.stderr
    (tmp_path / "m1-copies").mkdir()
    cluster.run_cais("m1", "settings", "set", f"backup-copy={tmp_path}/m1-copies")


def test_unusable_backup_settings_are_reported(cluster, tmp_path):
    cluster.bootstrap("m1", "a", "--backup-key", tmp_path / "absent")
    assert cluster.wait_end("m1") != 0 and "--backup-key: " in cluster.log("m1")
    (tmp_path / "taken").touch()
    cluster.bootstrap("m1", "a", "--backup-schedule", "1s", "--backup-dir", tmp_path / "taken")
    failure = wait_until("it is told", lambda: listed(cluster, "m1").get("failure"))
    assert str(tmp_path / "taken") in failure["reason"] and exposed(cluster.api("m1"))["cais_backup_failing"] == 1
    cluster.stop("m1")
    cluster.more = ["--backup-schedule", "off"]  # No further attempt would clear the alert.
    cluster.again("m1")
    cluster.leader()
    assert "cais_backup_failing" not in exposed(cluster.api("m1"))
    cluster.stop("m1")
    cluster.more = []
    cluster.again("m1")
    cluster.leader()
    wait_until("the first backup, which had failed, is made up for", lambda: made_by(cluster, "m1"))
    assert "The schedule is 12h and keeps 5 backups; the next is due at " in cluster.run_cais("m1", "backups")
    cluster.export_recovery_key()
    with contextlib.chdir(cluster.path):
        cluster.run_cais("m1", "backup", "list")  # As in 0.1.0, that word names a file.
    assert (cluster.path / "list").is_file()
