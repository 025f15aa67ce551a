"""The advice about volumes that hold up a task or a job works when it is followed."""
import json
import shutil
import signal

import pytest

import advice
import harness
from advice_cluster import opened
from harness import wait_until
from volume_cluster import ALONE, WRITE

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not (shutil.which("restic") and shutil.which("rsync")), reason="restic or rsync is not installed")]


@pytest.fixture
def cluster(tmp_path):
    with opened(tmp_path) as made:
        made.add_worker("w10", "--memory", 100)
        made.add_service("data")
        made.wait_running("data")
        made.wait_copies("data", w10="present")
        yield made


@pytest.fixture
def terminal(cluster):
    return advice.Terminal(cluster.path / "m1")


def add_worker_with(cluster, worker, *volumes):
    for volume in volumes:
        (cluster.path / worker / "volumes" / volume).mkdir(parents=True)
    cluster.add_worker(worker)
    wait_until("its copies are reported", lambda: all(worker in cluster.volumes("show", volume).stdout for volume in volumes))


def serve(cluster, name, *volumes, memory=16):
    cluster.define(name, {"command": ["sh", "-c", WRITE], "memory": memory, "mountPoints": [
        {"sourceVolume": volume, "containerPath": f"/data{at or ''}"} for at, volume in enumerate(volumes)]},
        volumes=[{"name": volume, "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}} for volume in volumes])
    cluster.ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1, deploymentConfiguration=ALONE)


def back_up(cluster, terminal):
    cluster.aws("secretsmanager").create_secret(Name="restic", SecretString="a password")
    terminal.cais(f"volumes backup data --repository {cluster.path}/backups --secret restic --create-repository", succeeds=True)


def test_tasks_that_wait_for_their_volumes(cluster, terminal):
    cluster.stop_tasks("data")
    add_worker_with(cluster, "w11", "left", "twice")
    add_worker_with(cluster, "w12", "right", "twice")

    serve(cluster, "large", "data", memory=200)
    terminal.watch("services show large")
    terminal.follow("or run `cais volumes move %s`.")
    assert cluster.wait_running("large")[1] != "w10"

    serve(cluster, "both", "left", "right")
    terminal.watch("services show both")
    terminal.follow("workers. Run `cais volumes move %s %s`.")
    cluster.wait_running("both")

    serve(cluster, "either", "twice")
    terminal.watch("services show either")
    shown = terminal.follow("%s. See `cais volumes show %s`,")
    assert "w11" in shown and "w12" in shown
    terminal.cais("volumes remove twice --worker w11", succeeds=True)
    assert cluster.wait_running("either")[1] == "w12"


def test_a_superseded_copy_keeps_tasks_off_its_worker(cluster, terminal):
    back_up(cluster, terminal)
    cluster.stop_tasks("data")
    cluster.add_worker("w11")
    terminal.cais("volumes restore data w11 --replace", succeeds=True)
    terminal.cais("volumes remove data --worker w11", succeeds=True)
    terminal.cais("workers drain w11", succeeds=True)
    cluster.ecs.update_service(service="data", desiredCount=1)
    terminal.read(lambda: "\n".join(event["message"] for event in cluster.service("data")["events"]))
    assert "superseded" in terminal.follow("See `cais volumes list`,")
    terminal.follow("it with `cais volumes remove`.", more="data")
    assert cluster.wait_running("data")[1] == "w10"


def test_a_copy_that_is_being_deleted(cluster, terminal):
    add_worker_with(cluster, "w11", "data")
    cluster.workers["w11"].send_signal(signal.SIGSTOP)
    terminal.cais("volumes remove data --worker w11 --no-wait", succeeds=True)
    terminal.cais("volumes move data w11")
    assert "w11" in terminal.follow("again when `cais volumes show`", more="data")
    cluster.workers["w11"].send_signal(signal.SIGCONT)
    wait_until("it is no longer listed", lambda: "w11" not in terminal.follow("again when `cais volumes show`", more="data"))
    terminal.cais("volumes move data w11", succeeds=True)


def test_too_many_copies(cluster, terminal):
    back_up(cluster, terminal)
    for number in range(11, 42):
        add_worker_with(cluster, f"w{number}", "data")
        cluster.kill_worker(f"w{number}")
    add_worker_with(cluster, "w42", "data")
    terminal.cais("volumes restore data w10 --replace")
    terminal.follow("some with `cais volumes remove --worker`", more="w42 data")
    terminal.cais("volumes restore data w10 --replace", succeeds=True)


def test_a_restore_whose_worker_is_gone_at_the_last_step(cluster, terminal):
    def step():
        return json.loads(cluster.volumes("show", "data", "--json").stdout)["volume"].get("job", {}).get("step")

    def stall_at_install():
        """The job advances one slow commit after its task has stopped. The worker is stopped in between."""
        task, _ = cluster.wait_running("data")
        terminal.cais("volumes restore data w10 --replace --no-wait", succeeds=True)
        wait_until("the task has stopped", lambda: stale.describe_tasks(tasks=[task])["tasks"][0]["lastStatus"] == "STOPPED", every=0.02)
        cluster.workers["w10"].send_signal(signal.SIGSTOP)
        if wait_until("the job advances", lambda: (now := step()) != "stop" and [now]) == ["install"]:
            return True
        cluster.workers["w10"].send_signal(signal.SIGCONT)
        return False

    back_up(cluster, terminal)
    cluster.stop("m1")
    cluster.environment["m1"][harness.COMMIT_DELAY] = "500"
    cluster.again("m1")
    cluster.leader()
    wait_until("its worker is back", lambda: cluster.listed("w10")["connected"])
    stale = cluster.client("m1", stale=True)
    wait_until("the restore is stalled", stall_at_install)
    cluster.kill_worker("w10")
    terminal.cais("volumes cancel data")
    terminal.follow("or run `cais workers remove`", more="w10 --abandon-volumes")
    wait_until("the job has ended", lambda: not step())
