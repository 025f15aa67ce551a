"""Volumes in the file system pool: `x-cais-pool`, moves there and back, backups, and power cuts."""
import contextlib
import fcntl
import itertools
import os
import random
import shutil
import struct
import subprocess

import pytest

import advice
import compose
import container_images
import harness
import volume_jobs
from harness import wait_until
from test_volume_jobs import PASSWORD, are_workers_connected, fill, restic, secret
from volume_jobs import Volume, contents

LAB = ("--managers", "1", "--workers", "3", "--runtime", "runc", "--disks")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()) or os.geteuid() != 0 or not os.access("/dev/loop-control", os.W_OK),
                                reason="needs containers, root and loop devices")

POOL = "@pool"
# It appends a line of its own to /data/lines, syncs it, and then prints it.
WRITER = """trap exit TERM; n=0; me=$(head -c 8 /proc/sys/kernel/random/uuid)
            while :; do n=$((n + 1)); echo busy:$me:$n >>/data/lines && busybox sync /data/lines || exit; echo busy:$me:$n; sleep 0.1; done"""
HEALTHY = {"test": ["CMD", "true"], "interval": "5s"}


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image") / "busybox",
                                       layers=[container_images.layer({"data/seed": "from the image"}, folders=["data"])])


@pytest.fixture
def project(lab, image, tmp_path):
    made = compose.Project(lab, tmp_path / "app", IMAGE=image)
    yield made
    lab.cais("heal")
    made.run("-p", "app", "down")


def pool_of(lab):
    return lab.directory / "file-systems/pool"


def directories_in_pool(lab, name):
    return list(pool_of(lab).glob(f"*/volumes/{name}"))


def path_of(volume):
    copy = next(copy for copy in volume.show()["copies"] if copy["state"] == "present")
    return pool_of(volume.lab) / copy["poolDirectory"].lstrip("/") if copy["worker"] == POOL else volume.path(copy["worker"])


def wait_until_only_on(volume, place):
    wait_until("one copy is left", lambda: volume.copies() == {place: "present"})
    path = path_of(volume)
    wait_until("one directory is left",
               lambda: [*volume.lab.directory.glob(f"w*/volumes/{volume.name}"), *directories_in_pool(volume.lab, volume.name)] == [path])


def tags_of(lab, service):
    return {tag["key"]: tag["value"] for tag in lab.client().describe_services(services=[service], include=["TAGS"])["services"][0].get("tags", [])}


class Written(Volume):
    """A volume for WRITER."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.of_other_tests = self.printed_by_all()

    def assert_whole_and_in_turn(self):
        """Every printed line is stored, and no task wrote after its successor had started."""
        printed = self.printed_by_all() - self.of_other_tests
        lines = (path_of(self) / "lines").read_text().split()
        turns = [writer for writer, _ in itertools.groupby(line.split(":")[1] for line in lines)]
        assert printed and printed <= set(lines) and len(turns) == len(set(turns))


@contextlib.contextmanager
def mounted_as_pool(lab, *words):
    pool_of(lab).mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", *words, pool_of(lab)], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", pool_of(lab)], check=True)


# ---- compose

def writer_service():
    return {"image": "$IMAGE", "command": ["sh", "-c", WRITER.replace("$", "$$")], "volumes": ["data:/data"], "healthcheck": HEALTHY}


def running(project, service, other_than=None):
    return wait_until(f"{service} runs", lambda: next((task for task in project.tasks(service) if task.status == "RUNNING" and task.id != other_than), None),
                      bound=10)


@pytest.mark.slow
def test_one_line_carries_a_running_service_through_a_power_cut(lab, project):
    volume = Written(lab, "app_data")
    project.write({"main": writer_service()}, volumes={"data": None})
    project.up()
    first = volume.worker()

    project.write({"main": writer_service()}, volumes={"data": {"x-cais-pool": True}})
    result = project.up()
    assert "is down until its lease has ended" in result["risks"][0] and "only if the file system pool survives" in result["risks"][1]
    assert tags_of(lab, "app-main")["cais:exclusive"] == "on"
    wait_until_only_on(volume, POOL)
    assert not (lab.directory / first / "volumes/app_data").exists() and project.up()["changes"] == []

    task = running(project, "main")
    worker = volume.show()["copies"][0]["users"][0]["worker"]
    lab.cais("inject", "outage", worker)
    successor = running(project, "main", other_than=task.id)
    wait_until("the successor writes", lambda: volume.printed(successor.id))
    assert successor.zone != task.zone
    lab.cais("heal")
    wait_until("all workers are connected", lambda: are_workers_connected(lab))
    volume.assert_whole_and_in_turn()
    assert project.shell("main", "cat /data/seed") == "from the image"

    project.run("down")
    assert len(directories_in_pool(lab, "app_data")) == 1
    project.run("down", "--volumes")
    assert "app_data" not in compose.volumes(lab) and lab.client(service="efs").describe_file_systems()["FileSystems"] == []
    wait_until("its files are erased", lambda: not directories_in_pool(lab, "app_data"))


@pytest.mark.slow
def test_a_cut_off_writer_ends_before_its_successor_starts(lab, project):
    volume = Written(lab, "app_data")
    project.write({"main": writer_service()}, volumes={"data": None}, **{"x-cais-pool": True})
    project.up()
    task = running(project, "main")
    lab.cais("inject", "isolate", volume.show()["copies"][0]["users"][0]["worker"])
    successor = running(project, "main", other_than=task.id)
    wait_until("the successor writes", lambda: len(volume.printed(successor.id)) > 10)
    volume.assert_whole_and_in_turn()
    lab.cais("heal")
    wait_until("all workers are connected", lambda: are_workers_connected(lab))

    project.write({"main": writer_service()}, volumes={"data": {"x-cais-pool": False}}, **{"x-cais-pool": True})
    assert "its data is only on w" in project.up()["risks"][0]
    volume.assert_whole_and_in_turn()
    project.run("down", "--volumes")


@pytest.mark.slow
def test_the_key_of_a_project_creates_its_volumes_in_the_pool(lab, project):
    box = {"image": "$IMAGE", "command": ["sleep", "600"], "healthcheck": HEALTHY, "stop_grace_period": "2s", "init": True}
    project.write({"web": {**box, "volumes": ["files:/data", "./uploads:/uploads"], "scale": 3},
                   "node": {**box, "volumes": ["own:/data"], "deploy": {"mode": "global"}}},
                  volumes={"files": None, "own": None}, **{"x-cais-pool": True})
    project.up()
    assert len({task.zone for task in project.tasks("web")}) == 3 and "cais:exclusive" not in tags_of(lab, "app-web")
    (files,) = directories_in_pool(lab, "app_files")
    assert os.listdir(files) == ["seed"] and os.listdir(files.parents[1]) == ["volumes"] and files.parents[1].stat().st_mode & 0o077 == 0
    project.shell("web", "touch /data/new; busybox chown 70:71 /data/new")
    assert ((files / "new").stat().st_uid, (files / "new").stat().st_gid) == (70, 71)
    assert len(directories_in_pool(lab, "app_uploads*")) == 1 and len(list(lab.directory.glob("w*/volumes/app_own"))) == 3
    project.run("down", "--volumes")
    wait_until("the files are erased", lambda: not directories_in_pool(lab, "app_*"))


# ---- jobs

@pytest.fixture(scope="module")
def pooled(lab, image):
    """A volume without tasks that was moved to the pool, and its contents."""
    volume = Volume(lab, "pooled", image)
    fill(volume.create())
    expected = contents(volume.path())
    assert "pooled is moved to @pool." in volume.run("move", "--to-pool")
    return volume, expected


@pytest.mark.slow
def test_a_volume_moves_to_the_pool_and_back_with_all_its_metadata(pooled):
    volume, expected = pooled
    assert contents(path_of(volume)) == expected
    wait_until_only_on(volume, POOL)
    assert "it is already in the pool" in volume.run("move", "--to-pool", succeeds=False)
    volume.run("move", "w2")
    assert contents(volume.path("w2")) == expected
    wait_until_only_on(volume, "w2")
    volume.run("move", "--to-pool")
    wait_until_only_on(volume, POOL)


@pytest.mark.slow
def test_a_volume_in_the_pool_is_backed_up_and_restored(lab, pooled, tmp_path):
    volume, expected = pooled
    volume.run("backup", "--repository", tmp_path / "repository", "--secret", secret(lab, "restic", PASSWORD), "--create-repository")
    (path_of(volume) / "newer").touch()
    assert "pass --replace" in volume.run("restore", succeeds=False)
    volume.run("restore", "--replace")
    assert contents(path_of(volume)) == expected
    wait_until_only_on(volume, POOL)


@pytest.mark.slow
def test_restoring_all_data_replaces_only_what_the_pool_has_lost(lab, image, tmp_path):
    volume, terminal = Volume(lab, "gone", image), advice.Terminal(lab.directory)
    fill(volume.create())
    volume.run("move", "--to-pool")
    volume.run("backup", "--repository", tmp_path / "repository", "--secret", secret(lab, "gone", PASSWORD), "--create-repository")
    expected = contents(path_of(volume))
    (path_of(volume) / "newer").touch()
    assert "gone is still in the pool" in terminal.cais("restore data", succeeds=True)
    assert (path_of(volume) / "newer").exists()

    shutil.rmtree(path_of(volume).parents[1])
    volume.run("backup", succeeds=False)
    assert "gone is restored" in terminal.cais("restore data", succeeds=True)
    assert contents(path_of(volume)) == expected
    volume.run("remove", "--yes")


@pytest.mark.slow
def test_the_commands_of_a_backup_run_in_the_writer_wherever_it_is(lab, image, tmp_path):
    volume = Volume(lab, "hooked", image)
    assert "hooked is created in the pool" in volume.run("move", "--to-pool", "--create")
    volume.ecs.create_service(serviceName="hooked", taskDefinition="hooked", desiredCount=1, deploymentConfiguration=volume_jobs.ALONE,
                              placementConstraints=[{"type": "memberOf", "expression": "ec2InstanceId == w3"}])
    volume.task()
    volume.run("backup", "--repository", tmp_path / "repository", "--secret", secret(lab, "hooked", PASSWORD), "--create-repository",
               "--before", "echo dumped >data/dump")
    assert restic(tmp_path / "repository", "dump", "--no-lock", "latest", "/hooked/dump") == "dumped\n"
    volume.run("restore", "w3", "--replace")
    wait_until_only_on(volume, "w3")
    volume.stop_serving()


@pytest.mark.slow
def test_a_task_does_not_start_empty_on_another_pool(lab, pooled):
    volume, _ = pooled
    with mounted_as_pool(lab, "-t", "tmpfs", "other"):
        arn = volume.ecs.run_task(taskDefinition=volume.name)["tasks"][0]["taskArn"]
        task = wait_until("it fails", lambda: (task := volume.ecs.describe_tasks(tasks=[arn])["tasks"][0])["lastStatus"] == "STOPPED" and task)
        assert "the pool had it, and it is gone" in task["stoppedReason"] and os.listdir(pool_of(lab)) == []


@pytest.mark.slow
def test_a_volume_is_not_shown_as_present_while_no_worker_has_the_pool(lab, pooled):
    volume, _ = pooled
    for worker in lab.workers():
        lab.cais("stop", worker)
    wait_until("it is trouble", lambda: "NO POOL" in lab.run_cais("volumes", "list", "--dir", lab.directory).stdout)
    assert "No connected worker has the file system pool" in str(volume.show())
    for worker in lab.workers():
        lab.cais("cont", worker)
    wait_until("the pool is back", lambda: volume.show()["copies"][0]["workerState"] == "pool" and are_workers_connected(lab))


@pytest.mark.slow
def test_a_full_pool_loses_nothing(lab, image):
    volume = Volume(lab, "large", image)
    (volume.create() / "large").write_bytes(os.urandom(2 << 20))
    worker, expected = volume.worker(), contents(volume.path())
    with mounted_as_pool(lab, "-t", "tmpfs", "-o", "size=1m", "small"):
        output = volume.run("move", "--to-pool", succeeds=False)
        assert "the pool is full: free some space" in output and f"The whole copy is on {worker}." in output
        wait_until("the pool is empty again", lambda: os.listdir(pool_of(lab)) == [])
    assert contents(volume.path(worker)) == expected


@pytest.mark.slow
def test_a_move_is_on_the_disks_of_the_pool_before_its_source_is_deleted(lab, image, tmp_path):
    volume, disk = Volume(lab, "durable", image), tmp_path / "disk"
    fill(volume.create())
    expected = contents(volume.path())
    subprocess.run(["mkfs.ext4", "-q", disk, "256M"], check=True)
    with mounted_as_pool(lab, "-o", "loop,commit=600,noauto_da_alloc", disk):
        volume.run("move", "--to-pool")
        top = os.open(pool_of(lab), os.O_RDONLY)
        fcntl.ioctl(top, 0x8004587D, struct.pack("I", 2))  # EXT4_IOC_SHUTDOWN, without a flush.
        os.close(top)
        subprocess.run(["cp", "--sparse=always", disk, tmp_path / "after"], check=True)
    with mounted_as_pool(lab, "-o", "loop", tmp_path / "after"):
        assert contents(path_of(volume)) == expected


@pytest.mark.slow
def test_a_power_cut_during_a_move_loses_no_write(lab, image):
    volume, rng = Written(lab, "busy", image, WRITER), random.Random(int(os.environ.get("CAIS_SEED", "1")))
    volume.serve()
    seconds = 0
    for number in range(-2, int(os.environ.get("E2E_FAULTS", 6))):
        before = volume.worker()
        worker = rng.choice(sorted(lab.workers())) if before == POOL else before
        volume.run("move", worker if before == POOL else "--to-pool", "--no-wait")
        if number >= 0:
            volume_jobs.pause(rng.uniform(0, seconds))
            lab.cais("inject", "outage", worker)
            if number % 2:
                wait_until(f"{worker} is lost", lambda: not are_workers_connected(lab))
            lab.cais("heal")
            wait_until("all workers are connected", lambda: are_workers_connected(lab))
        job = volume.wait_for_end()
        seconds = seconds or job["endedAt"] - job["startedAt"]
        print(f"round {number}: the move from {before} ended in {job['step']}: {job.get('problem', 'done')}")
        assert volume.worker() == (before if "problem" in job else job["target"]) and (number >= 0 or "problem" not in job)
        for other, state in volume.copies().items():
            if state == "superseded":
                volume.run("remove", "--worker", other, "--yes")
        wait_until_only_on(volume, volume.worker())
        count = len(volume.printed_by_all())
        wait_until("a task writes again", lambda: len(volume.printed_by_all()) > count, bound=10)
        volume.assert_whole_and_in_turn()
    volume.stop_serving()
