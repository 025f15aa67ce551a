"""On a machine that runs systemd, systemd neither removes a worker's limits nor kills its tasks."""
import pathlib
import re
import subprocess

import pytest

import container_images
import harness
import managers
from harness import wait_until

LAB = ("--managers", "1", "--workers", "1", "--zones", "1")
GROUPS = pathlib.Path("/sys/fs/cgroup")
UNIT = harness.ROOT / "deploy" / "cais-worker.service"
SERVICE = "cais-test.service"


def why_not():
    if not pathlib.Path("/run/systemd/system").is_dir():
        return "systemd does not run here: tests/vm/run"
    if not (GROUPS / "cgroup.controllers").exists():
        return "control groups are not of version 2 alone: tests/vm/run"
    return harness.no_containers() or container_images.missing()


pytestmark = pytest.mark.skipif(why_not() is not None, reason=str(why_not()))


def systemctl(*words):
    subprocess.run(["systemctl", *words], check=True, stdin=subprocess.DEVNULL, timeout=harness.HANG_S)


def place(ecs, image="busybox"):
    """Start a task that runs until it is stopped, and return its id once it runs."""
    ecs.create_cluster()
    ecs.register_task_definition(family="one", cpu="256", memory="64", networkMode="host", containerDefinitions=[
        {"name": "main", "image": image, "command": ["/bin/sh", "-c", "exec sleep 600"]}])
    (task,) = wait_until("a place", lambda: ecs.run_task(taskDefinition="one")["tasks"])

    def runs():
        (now,) = ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"]
        assert now["lastStatus"] != "STOPPED", now
        return now["lastStatus"] == "RUNNING"
    wait_until("it runs", runs)
    return task["taskArn"].rsplit("/", 1)[1]


def limits(task):
    ((pid, _),) = harness.processes_of_tasks()[task]
    group = pathlib.Path(f"/proc/{pid}/cgroup").read_text().strip().removeprefix("0::/")
    return [(GROUPS / group / name).read_text().strip() for name in ("cpu.max", "memory.max")]


def test_limits_stay_when_systemd_reads_its_units_again(lab):
    ecs = lab.client()
    old = place(ecs)
    assert limits(old) == ["25000 100000", str(64 << 20)]
    systemctl("daemon-reload")
    assert limits(old) == limits(place(ecs)) == ["25000 100000", str(64 << 20)]


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    made.more = ["--worker-lost-ms", 60000]
    made.bootstrap()
    yield made
    made.end()


@pytest.fixture
def service(cluster):
    """Starts a worker as configured in deploy/, with these flags."""
    path = pathlib.Path("/run/systemd/system") / SERVICE

    def start(runtime, more):
        flags = {"dir": cluster.path / "w1", "name": "w1", "zone": "a", "address": cluster.host("w9"), "runtime": runtime,
                 "managers": f"{cluster.host('m1')}:{cluster.port + 1}", "token-file": cluster.path / "m1" / "worker.token"}
        words = " ".join(f"--{name}={value}" for name, value in flags.items())
        line = f"ExecStart={harness.CAIS.resolve()} worker {words}\n{more}"
        path.write_text(re.sub("^ExecStart=.*$", line, UNIT.read_text(), flags=re.M))
        systemctl("daemon-reload")
        systemctl("start", SERVICE)
    yield start
    systemctl("stop", SERVICE)
    path.unlink()
    systemctl("daemon-reload")


@pytest.mark.parametrize("runtime,more", [("process", "Delegate=yes"), ("runc", "")])
def test_tasks_run_on_while_their_worker_is_restarted(cluster, service, runtime, more, tmp_path):
    image = container_images.make_image(tmp_path / "image")
    service(runtime, more)
    cluster.leader()
    ecs = cluster.client("m1")
    task = place(ecs, image)
    before = harness.processes_of_tasks()[task]
    systemctl("restart", SERVICE)
    other = place(ecs, image)
    assert harness.processes_of_tasks()[task] == before
    for each in (task, other):
        ecs.stop_task(task=each)
    wait_until("both have ended", lambda: not {task, other} & harness.processes_of_tasks().keys())
