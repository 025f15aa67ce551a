"""A volume's size limit holds through updates, power cuts, moves and restores, and imposing it loses nothing."""
import os

import pytest

import compose
import container_images
import harness
from harness import wait_until
from test_lab_disks import left_below
from test_volume_jobs import PASSWORD, are_workers_connected, secret
from volume_jobs import Volume

LAB = ("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc", "--disks")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()) or os.geteuid() != 0 or not os.access("/dev/loop-control", os.W_OK),
                                reason="needs containers, root and loop devices")

MIB = 1 << 20
BOX = {"image": "$IMAGE", "command": ["sleep", "600"], "init": True, "volumes": ["data:/data"], "healthcheck": {"test": ["CMD", "true"], "interval": "5s"}}


@pytest.fixture
def project(lab, tmp_path):
    image = container_images.make_image(tmp_path / "busybox", layers=[container_images.layer({"data/seed": "seed"}, folders=["data"])])
    made = compose.Project(lab, tmp_path / "app", IMAGE=image)
    yield made
    lab.cais("heal")
    made.run("down", "--volumes")
    assert not list(lab.directory.glob("w*/volumes/app_data*"))
    wait_until("no image is in use", lambda: not [line for line in left_below(lab.directory) if "app_data" in line])


def deploy(project, size, services=("a",), status=0):
    project.write({name: BOX for name in services}, volumes={"data": {"x-cais-size": size} if size else None})
    return project.up(status=status)


def wait_for_new_task(project, old_ids):
    wait_until("a new task runs", lambda: [task for task in project.tasks("a") if task.status == "RUNNING" and task.id not in old_ids])


def assert_limited(project, mib):
    output = project.shell("a", f"dd if=/dev/zero of=/data/fill bs=1M count={2 * mib} 2>&1; stat -c %s /data/fill; rm /data/fill")
    assert "No space left on device" in output and mib * MIB / 2 < int(output.split()[-1]) < mib * MIB, output


def test_a_limit_is_added_to_a_running_service_and_survives_a_power_cut_and_a_move(lab, project):
    volume, state = Volume(lab, "app_data"), "cat /data/seed /data/own; stat -c %u:%a /data /data/own"
    deploy(project, None)
    project.shell("a", "echo own >/data/own; busybox chown 70 /data /data/own; busybox chmod 750 /data")
    expected = project.shell("a", state)
    deploy(project, "32m")
    assert project.shell("a", state) == expected == "seedown\n70:750\n70:644"
    assert_limited(project, 32)

    project.shell("a", "echo synced >/data/last; busybox sync /data/last /data")
    old = project.ids("a")
    lab.cais("inject", "outage", volume.worker())
    lab.cais("heal")
    wait_for_new_task(project, old)
    assert project.shell("a", "cat /data/last") == "synced"
    assert_limited(project, 32)

    wait_until("all workers are connected", lambda: are_workers_connected(lab))
    assert "which the pool cannot enforce" in volume.run("move", "--to-pool", succeeds=False)
    old = project.ids("a")
    volume.run("move")
    wait_for_new_task(project, old)
    assert project.shell("a", state) == expected
    assert_limited(project, 32)
    volume.wait_until_tidy()


@pytest.mark.slow
def test_services_share_one_limited_volume_through_a_restore(lab, project, tmp_path):
    volume = Volume(lab, "app_data")
    deploy(project, "32m", services="ab")
    project.shell("a", "echo saved >/data/file")
    assert project.shell("b", "cat /data/seed /data/file") == "seedsaved"
    volume.run("backup", "--repository", tmp_path / "repository", "--secret", secret(lab, "restic", PASSWORD), "--create-repository")
    project.shell("a", "echo newer >/data/file")
    old = project.ids("a")
    volume.run("restore", volume.worker(), "--replace")
    wait_for_new_task(project, old)
    assert project.shell("a", "cat /data/file") == "saved"
    assert_limited(project, 32)


@pytest.mark.slow
def test_a_limit_changes_unless_the_files_do_not_fit(project):
    deploy(project, "64m")
    digest = project.shell("a", "head -c 30000000 /dev/urandom >/data/large; busybox md5sum /data/large")
    assert "its files do not fit: raise the limit" in "".join(deploy(project, "16m", status=1)["errors"])
    deploy(project, "128m")
    assert project.shell("a", "busybox md5sum /data/large; rm /data/large") == digest
    assert_limited(project, 128)


@pytest.mark.slow
def test_a_volume_is_not_rebuilt_under_a_running_task(lab, project):
    deploy(project, None)
    ecs = lab.client()
    ecs.register_task_definition(
        family="limited", networkMode="none",
        volumes=[{"name": "app_data", "dockerVolumeConfiguration": {"scope": "shared", "driverOpts": {"cais.size": "1G"}}}],
        containerDefinitions=[{"name": "main", "image": project.variables["IMAGE"], "memory": 64, "command": ["true"],
                               "mountPoints": [{"sourceVolume": "app_data", "containerPath": "/data"}]}])
    arn = ecs.run_task(taskDefinition="limited", tags=[{"key": "cais:volumes", "value": "share"}])["tasks"][0]["taskArn"]
    task = wait_until("it fails", lambda: (task := ecs.describe_tasks(tasks=[arn])["tasks"][0])["lastStatus"] == "STOPPED" and task)
    assert "a task without that limit uses it" in str(task)
    assert project.shell("a", "touch /data/more; ls /data").split() == ["more", "seed"]


@pytest.mark.slow
def test_an_image_from_outside_the_store_moves_in_with_its_limit(lab, project):
    volume = Volume(lab, "app_data")
    volume.ecs.register_task_definition(
        family="outside", networkMode="none",
        volumes=[{"name": "app_data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True, "driverOpts": {"cais.size": "32M"},
                                                                    "labels": {"cais.standby": "off"}}}],
        containerDefinitions=[{"name": "main", "image": project.variables["IMAGE"], "memory": 64, "command": ["sh", "-c", "echo own >/data/own"],
                               "mountPoints": [{"sourceVolume": "app_data", "containerPath": "/data"}]}])
    arn = volume.ecs.run_task(taskDefinition="outside")["tasks"][0]["taskArn"]
    wait_until("it has ended", lambda: volume.ecs.describe_tasks(tasks=[arn])["tasks"][0]["lastStatus"] == "STOPPED")
    assert volume.path().is_file()
    deploy(project, None)
    assert volume.path().is_symlink() and project.shell("a", "cat /data/own") == "own"
    assert_limited(project, 32)
