"""A removed worker leaves, and neither a removal nor a recovery destroys the last copy of a volume."""
import contextlib
import pathlib
import signal
import subprocess

import pytest

import harness
from balanced import served
from harness import wait_until
from volume_cluster import VolumeCluster

SECRET = "value-of-the-secret"
EXIT_REMOVED = 78


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(VolumeCluster(tmp_path)) as made:
        made.begin("w11")
        yield made


def remove(cluster, *words):
    return harness.Lab.run_cais("workers", "remove", *words, "--dir", cluster.path / "m1")


def files_with(text, *folders):
    return [path for folder in folders for path in harness.paths_below(folder) if path.is_file() and text.encode() in path.read_bytes()]


def processes_with(text):
    return subprocess.run(["pgrep", "-f", text], stdout=subprocess.PIPE, text=True).stdout.split()


def test_a_copy_that_started_empty_does_not_allow_removing_the_one_with_the_data(cluster):
    cluster.add_service("app", standby=False, volumes="prefer")
    task, _ = cluster.wait_running("app")
    cluster.start_workers("w12")
    cluster.run_cais("m1", "workers", "drain", "w11")
    cluster.wait_running("app", other_than=task)
    cluster.wait_copies("app", w11="present", w12="present")
    refused = remove(cluster, "w11")
    assert refused.returncode == 1 and "w11 has its own version of the volume app" in refused.stderr

    instance = next(each["id"] for each in cluster.listed_workers() if each["name"] == "w11")
    with pytest.raises(cluster.ecs.exceptions.InvalidParameterException, match="w11 has its own version of the volume app.*force"):
        cluster.ecs.deregister_container_instance(containerInstance=instance)
    cluster.ecs.deregister_container_instance(containerInstance=instance, force=True)
    assert "w11 is deregistered. Restart that worker" in cluster.volumes("show", "app").stdout
    assert remove(cluster, instance).returncode == 1
    cluster.kill_worker("w11")
    cluster.start_workers("w11")
    wait_until("its copy is back", lambda: "deregistered" not in cluster.volumes("show", "app").stdout)
    cluster.wait_copies("app", w11="present", w12="present")


@pytest.mark.parametrize("is_away", [False, True])
def test_a_removed_worker_stops_its_tasks_and_keeps_only_its_volumes(cluster, is_away):
    home = cluster.path / "w11"
    secret = cluster.client("m1", service="secretsmanager").create_secret(Name="db", SecretString=SECRET)["ARN"]
    cluster.ecs.register_task_definition(
        family="app", volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
        containerDefinitions=[{"name": "main", "image": "none", "memory": 32, "secrets": [{"name": "PASSWORD", "valueFrom": secret}],
                               "command": ["sh", "-c", "echo $$ >data/pid; exec sleep 1000"],
                               "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]}])
    cluster.ecs.run_task(taskDefinition="app")
    written = home / "volumes/data/pid"
    pid = wait_until("it runs", lambda: written.exists() and written.read_text().strip())
    cluster.wait_copies("data", w11="present")
    memory = (home / "memory").resolve()
    key = cluster.path / ".cais-keys" / (home / "key-name").read_text()
    assert files_with(SECRET, memory) and key.exists()

    refused = remove(cluster, "w11")
    assert refused.returncode == 1 and "w11 has the only copy of the volume data" in refused.stderr and "--abandon-volumes" in refused.stderr
    assert [each["status"] for each in cluster.listed_workers()] == ["ACTIVE"]

    start = ("w11", "--runtime", "process", "--token-file", cluster.path / "m1/worker.token")
    if is_away:
        cluster.kill_worker("w11")
    assert remove(cluster, "w11", "--abandon-volumes").stdout == "w11 is removed\n"
    if is_away:
        cluster.worker(*start)
    assert cluster.workers["w11"].wait(harness.HANG_S) == EXIT_REMOVED
    assert not pathlib.Path("/proc", pid).exists() and not memory.exists()
    assert not files_with(SECRET, home) and not key.exists() and not (home / "db").exists()
    assert written.read_text().strip() == pid and "erase_failed" not in cluster.log("w11")

    cluster.worker(*start)  # Its token is still valid.
    assert cluster.workers["w11"].wait(harness.HANG_S) == EXIT_REMOVED
    assert not any(each["connected"] for each in cluster.listed_workers())


def test_a_removed_worker_stops_its_load_balancer(fresh_lab):
    if "ok    balancers" not in harness.Lab.run_cais("worker", "--check").stdout:
        pytest.skip("there is no haproxy")
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
    served(fresh_lab)
    home = fresh_lab.directory / "w1"

    def proxies():
        return [pid for pid in processes_with("haproxy") if pathlib.Path(f"/proc/{pid}/cwd").resolve().is_relative_to(home)]
    assert proxies()
    assert fresh_lab.run_cais("workers", "remove", "w1", "--dir", fresh_lab.directory).returncode == 0
    wait_until("it has left", lambda: (home / "removed").exists() and not (home / "db").exists() and not proxies())


def test_a_recovery_does_not_repeat_the_deletion_of_a_copy(cluster):
    """The lost managers may have seen the deletion finish, and the directory become the only copy."""
    cluster.add_service("data")
    cluster.wait_running("data")
    cluster.stop_tasks("data")
    cluster.workers["w11"].send_signal(signal.SIGSTOP)
    assert cluster.volumes("remove", "data", "--worker", "w11", "--no-wait", "--yes").returncode == 0
    cluster.kill_worker("w11")
    cluster.stop("m1")
    assert cluster.recover("m1")[0] == 0
    cluster.again("m1")
    cluster.leader()
    cluster.start_workers("w11")
    cluster.wait_copies("data", w11="present")
    assert (cluster.path / "w11/volumes/data/starts").exists()
