"""A running cluster is backed up, loses all its managers, and continues from the backup."""
import json
import stat
import subprocess
import threading
import time

import pytest

import harness
import managers

pytestmark = pytest.mark.gate

SKIPPED_TERMS = 1 << 20


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    yield made
    made.end()


def client(cluster, name):
    return harness.client(f"http://{cluster.api(name)}")


def clusters(cluster, name):
    return {arn.rpartition("/")[2] for arn in client(cluster, name).list_clusters()["clusterArns"]}


def cais(*words, fails=False):
    done = subprocess.run([str(w) for w in (harness.CAIS, *words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=harness.HANG_S)
    assert (done.returncode != 0) == fails, f"{words}: {done.stdout}{done.stderr}"
    return done.stderr if fails else done.stdout


def test_a_refused_backup_changes_no_file(cluster, tmp_path):
    cluster.bootstrap()
    file, part = tmp_path / "monday.backup", tmp_path / "monday.backup.part"
    file.write_text("a backup")
    part.write_text("another file")
    assert "already exists" in cais("backup", file, "--dir", cluster.path / "m1", fails=True)
    assert (file.read_text(), part.read_text()) == ("a backup", "another file")


def test_all_are_lost_and_a_new_one_goes_on_from_the_backup(cluster, tmp_path):
    cluster.bootstrap()
    cluster.join("m2", "b")
    cluster.join("m3", "c")
    cluster.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})
    file, key = tmp_path / "monday.backup", cluster.export_recovery_key()
    stop = threading.Event()
    acknowledged = []

    def write():
        ecs = client(cluster, "m2")
        while not stop.is_set():
            name = f"busy-{len(acknowledged)}"
            ecs.create_cluster(clusterName=name)
            acknowledged.append(name)

    writer = threading.Thread(target=write)
    writer.start()
    harness.wait_until("it is busy", lambda: len(acknowledged) >= 10)
    before = set(acknowledged)  # The backup has every write acknowledged so far, whichever manager takes it.
    said = cluster.run_cais("m3", "backup", file)
    stop.set()
    writer.join()
    assert f"bytes in {file}" in said
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert "intact" in cais("backup", "verify", file)
    client(cluster, "m1").create_cluster(clusterName="after")
    term = cluster.status("m1")["term"]
    for name in ("m1", "m2", "m3"):
        cluster.kill(name)

    assert "already contains a manager's state" in cais("restore", file, cluster.path / "m1", "-k", key, fails=True)
    cais("restore", file, cluster.path / "m4", "--recovery-key", key)
    cluster.start("m4")
    assert cluster.wait_end("m4") != 0
    assert "start it with --bootstrap" in cluster.log("m4")
    cluster.bootstrap("m4", "a")
    assert cluster.leader() == "m4"
    assert cluster.status("m4")["term"] > term + SKIPPED_TERMS - 100
    kept = clusters(cluster, "m4")
    assert before <= kept and "after" not in kept
    harness.wait_until("its token is there", (cluster.path / "m4" / "manager.token").exists)
    cluster.join("m5", "b", at="m4", token=["--token-file", cluster.path / "m4" / "manager.token"])
    harness.wait_until("it votes", lambda: cluster.quiet("m5").get("member") in ("standby", "voter"))
    client(cluster, "m5").create_cluster(clusterName="new")
    cluster.kill("m4")  # After a restart it behaves like any other manager.
    cluster.again("m4")
    assert clusters(cluster, cluster.leader()) == kept | {"new"}
    assert cais("storage", "check", cluster.path / "m4").endswith("intact\n")


def test_healthy_tasks_outlive_a_restore(cluster, tmp_path):
    """One worker finds the new manager at once, the other long after a worker counts as lost."""
    cluster.bootstrap()
    harness.wait_until("there is a token to join by", cluster.token_file().exists)
    token = ["--token-file", cluster.path / "m1" / "worker.token"]
    for name in ("w7", "w8"):
        cluster.worker(name, *token)
    ecs = client(cluster, "m1")
    harness.wait_until("both are there", lambda: len(ecs.list_container_instances()["containerInstanceArns"]) == 2)
    ecs.register_task_definition(family="web", containerDefinitions=[{"name": "web", "image": "web", "memory": 16}])
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=4)

    def running(manager):
        arns = client(cluster, manager).list_tasks(serviceName="web")["taskArns"]
        tasks = client(cluster, manager).describe_tasks(tasks=arns)["tasks"] if arns else []
        return {task["taskArn"] for task in tasks if task["lastStatus"] == "RUNNING"}
    harness.wait_until("all run", lambda: len(running("m1")) == 4)
    before = running("m1")
    cluster.back_up("m1", tmp_path / "now.backup")
    cluster.kill("m1")
    cluster.kill_worker("w8")
    advice = cais("restore", tmp_path / "now.backup", cluster.path / "m2")
    assert "add a zone that the services use: `--zone a`." in advice
    lost_s = 3 * harness.SLOWDOWN
    cluster.bootstrap("m2", "a", "--worker-lost-ms", int(1000 * lost_s))
    cluster.leader()
    harness.wait_until("one is back", lambda: cluster.log("w7").count("worker.registered") == 2)
    since = time.monotonic()

    def all_are_kept():
        assert running("m2") == before
        return time.monotonic() > since + 2 * lost_s
    harness.wait_until("the other one would have been given up", all_are_kept)
    cluster.worker("w8", *token)
    harness.wait_until("the other is back", lambda: cluster.log("w8").count("worker.registered") == 2)
    assert running("m2") == before


def test_a_restore_with_a_new_authority_distrusts_the_old_credentials(cluster, tmp_path):
    cluster.bootstrap()
    cluster.leader()
    client(cluster, "m1").create_cluster(clusterName="kept")
    old = harness.wait_until("there is a token", cluster.token_file().read_text).strip()
    cluster.back_up("m1", tmp_path / "one.backup")
    cluster.kill("m1")
    cais("restore", tmp_path / "one.backup", cluster.path / "m4")
    cluster.bootstrap("m4", "a", "--new-authority")
    assert cluster.leader() == "m4"
    harness.wait_until("its token is there", (cluster.path / "m4" / "manager.token").exists)
    new = (cluster.path / "m4" / "manager.token").read_text().strip()
    assert new.split("-")[2] != old.split("-")[2]
    cluster.join("m5", "b", at="m4", token=["--token", old])  # A token for the old CA.
    assert cluster.wait_end("m5") != 0
    cluster.join("m5", "b", at="m4", token=["--token", "-".join(new.split("-")[:3] + old.split("-")[3:])])
    assert cluster.wait_end("m5") != 0
    assert "this token was revoked" in cluster.log("m5")  # The old token's secret with the new CA.
    cluster.join("m5", "b", at="m4", token=["--token", new])
    cluster.wait_roles({"m4": "voter", "m5": "voter"})
    for name in ("m4", "m5"):
        cluster.kill(name)
        cluster.again(name)
    cluster.wait_roles({"m4": "voter", "m5": "voter"})
    assert clusters(cluster, "m5") == {"kept"}
    assert not (cluster.path / "m4" / "identity" / "authority.pem").exists()
    assert "not been exported" in cais("backup", tmp_path / "two.backup", "--dir", cluster.path / "m4", fails=True)
    assert "does not have this key" in cais("recovery-key", cluster.path / "recovery.key", "--dir", cluster.path / "m4", fails=True)


def test_a_damaged_backup_is_reported_and_not_restored(cluster, tmp_path):
    cluster.bootstrap()
    cluster.leader()
    for number in range(24):  # So that it has several chunks.
        client(cluster, "m1").register_task_definition(family="large", containerDefinitions=[{
            "name": "main", "image": "process", "memory": 64, "command": ["/bin/true"],
            "environment": [{"name": f"V{i}", "value": f"{number}-{i:020000d}"} for i in range(2)]}])
    file = tmp_path / "one.backup"
    cluster.back_up("m1", file)
    assert file.stat().st_size > 24 * 40000
    assert "file already exists" in cais("backup", file, "--dir", cluster.path / "m1", fails=True)
    whole = file.read_bytes()
    for damaged, said in ((whole[:-5], "is truncated"), (whole[:200] + b"X" + whole[201:], "checksum does not match"),
                          (whole + b"more", "extra data after its end"), (b"hello", "is not a backup"), (b"", "is empty")):
        file.write_bytes(damaged)
        assert said in cais("backup", "verify", file, fails=True)
        assert said in cais("restore", file, tmp_path / "none", fails=True)
        assert not (tmp_path / "none").exists()
    file.write_bytes(whole)
    cais("restore", file, tmp_path / "none")
    assert json.loads(cais("storage", "check", "--json", tmp_path / "none"))["records"]["task_definition"] == 24
    cais("recovery-key", tmp_path / "key", "--dir", cluster.path / "m1")
    cais("restore", file, tmp_path / "lib/cais/manager", "--recovery-key", tmp_path / "key")
    assert [(tmp_path / name).stat().st_mode & 0o777 for name in ("lib", "lib/cais", "lib/cais/manager")] == [0o755, 0o755, 0o700]
    assert "No such file" in cais("backup", "verify", tmp_path / "absent", fails=True)


def test_a_partitioned_manager_backs_up_its_own_state_with_the_stale_flag(cluster, tmp_path):
    cluster.bootstrap()
    cluster.join("m2", "b")
    cluster.wait_roles({"m1": "voter", "m2": "voter"})
    client(cluster, "m1").create_cluster(clusterName="kept")
    cluster.export_recovery_key()
    cluster.kill("m2")
    said = cais("backup", tmp_path / "cut", "--dir", cluster.path / "m1", fails=True)
    assert "No leader is known" in said or "Leadership was lost" in said
    assert not list(tmp_path.glob("cut*"))
    cais("backup", tmp_path / "cut", "--stale", "--dir", cluster.path / "m1")
    assert "intact" in cais("backup", "verify", tmp_path / "cut")


def test_a_damaged_log_entry_is_named_at_the_start(cluster):
    cluster.more = ["--decipher"]  # The test finds the entry by its text.
    cluster.bootstrap()
    cluster.leader()
    client(cluster, "m1").create_cluster(clusterName="to-be-damaged")
    path = cluster.path / "m1" / "state" / "data.mdb"
    cluster.stop("m1")  # This commits the record. If it were only in the journal, it would be written again.
    path.write_bytes(path.read_bytes().replace(b"to-be-damaged", b"to-be-dXmaged"))
    cluster.again("m1")
    assert cluster.wait_end("m1") != 0
    assert "is damaged: its checksum does not match" in cluster.log("m1")
    assert "log entry " in cluster.log("m1") and "restore a backup" in cluster.log("m1")
