"""Tasks share a disk with a manager, and cannot take it down.

The disk is a sparse file, and tasks fill it with fallocate, which writes no data.
"""
import json
import os
import subprocess
import urllib.request

import pytest

import container_images
import machines
from harness import SIGNED, wait_until

pytestmark = pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))

FILL = "i=0; for size in 1G 32M 1M 16K; do while fallocate -l $size {}/$((i=i+1)); do :; done; done 2>/dev/null; exec sleep 1000"


@pytest.fixture(scope="module")
def disk(tmp_path_factory):
    path = tmp_path_factory.mktemp("disk")
    image = path.with_suffix(".img")
    machines.run("mkfs.ext4", "-q", "-m0", "-T", "largefile", "-J", "size=8", image, "30G")
    try:
        mounted = subprocess.run(["mount", "-o", "loop,noinit_itable", image, path], stderr=subprocess.PIPE, text=True)
    finally:
        image.unlink()
    if mounted.returncode != 0:
        pytest.skip(f"no loop device can be mounted here: {mounted.stderr.strip()}")
    yield path
    machines.run("umount", "--lazy", path)


@pytest.fixture(scope="module")
def site(tmp_path_factory, disk):
    path = tmp_path_factory.mktemp("site")
    for name in ("m1", "a"):
        (disk / name).mkdir(mode=0o700)
        (path / name).symlink_to(disk / name)
    with machines.Machines(path) as site:
        a = site.machine("a")
        site.managers(a)
        site.workers(a)
        site.image = container_images.make_image(path / "busybox")
        yield site


def run(site, family, script, mounts=(), **definition):
    ecs = site.client()
    ecs.register_task_definition(family=family, networkMode="none", **definition, containerDefinitions=[
        {"name": "main", "image": site.image, "memory": 64, "command": ["sh", "-c", script], "mountPoints": list(mounts)}])
    return ecs.run_task(taskDefinition=family)["tasks"][0]["taskArn"]


def described(site, arn):
    return site.client().describe_tasks(tasks=[arn])["tasks"][0]


def stopped_reason(site, arn):
    return wait_until("it is stopped", lambda: (task := described(site, arn))["lastStatus"] == "STOPPED" and task["stoppedReason"])


def free_bytes(disk):
    space = os.statvfs(disk)
    return space.f_bavail * space.f_frsize


def test_a_task_is_stopped_beyond_its_ephemeral_storage(site, disk):
    task = run(site, "limited", f"mkdir -p /tmp/{'d/' * 300}; fallocate -l 22G /tmp/{'d/' * 300}file; exec sleep 1000", ephemeralStorage={"sizeInGiB": 21})
    assert "exceed its ephemeralStorage" in stopped_reason(site, task)
    wait_until("its files are gone", lambda: free_bytes(disk) > 25 << 30)


def test_only_the_task_that_fills_the_disk_is_stopped(site, disk):
    modest = run(site, "modest", "fallocate -l 4G /tmp/file; exec sleep 1000")
    wait_until("it has its file", lambda: free_bytes(disk) < 26 << 30)
    greedy = run(site, "greedy", FILL.format("/tmp"))
    assert "disk is nearly full" in stopped_reason(site, greedy)
    wait_until("its files are gone", lambda: free_bytes(disk) > 20 << 30)
    assert described(site, modest)["lastStatus"] == "RUNNING"
    site.client().stop_task(task=modest)
    wait_until("the disk is empty again", lambda: free_bytes(disk) > 27 << 30)


def test_a_task_is_stopped_for_a_file_that_it_has_deleted(site, disk):
    task = run(site, "hiding", "exec 3>/tmp/file; rm /tmp/file; i=0; while fallocate -o $((i*512))M -l 512M /proc/self/fd/3; do i=$((i+1)); done; "
                               "exec sleep 1000")
    assert "disk is nearly full" in stopped_reason(site, task)
    wait_until("its file is gone", lambda: free_bytes(disk) > 27 << 30)


def test_a_task_is_stopped_for_its_logs_which_are_then_removed(site, disk):
    task = run(site, "talkative", "while echo line; do sleep 0.2; done")
    log = disk / "a" / "tasks" / task.rsplit("/", 1)[1] / "main.stdout.log"
    wait_until("it logs", log.exists)
    machines.run("fallocate", "--keep-size", "--length", str(free_bytes(disk) - (512 << 20)), log)  # As if its max-size were that large.
    assert "disk is nearly full" in stopped_reason(site, task)
    wait_until("its logs are gone", lambda: free_bytes(disk) > 27 << 30)


def test_a_task_is_stopped_for_its_ebs_volume(site, disk):
    def post(operation, **request):  # Debian's botocore is older than these members.
        urllib.request.urlopen(urllib.request.Request(site.client().meta.endpoint_url, json.dumps(request).encode(), {
            "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": f"AmazonEC2ContainerServiceV20141113.{operation}", **SIGNED})).close()

    post("RegisterTaskDefinition", family="ebs", networkMode="none", volumes=[{"name": "v", "configuredAtLaunch": True}], containerDefinitions=[
        {"name": "main", "image": site.image, "memory": 64, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}], "stopTimeout": 1,
         "command": ["sh", "-c", "fallocate -l 4G /v/file; while touch /v/file; do sleep 0.2; done"]}])
    post("CreateService", serviceName="ebs", taskDefinition="ebs", desiredCount=1,
         volumeConfigurations=[{"name": "v", "managedEBSVolume": {"sizeInGiB": 5, "roleArn": "any"}}])
    (task,) = wait_until("it has a task", lambda: site.client().list_tasks(serviceName="ebs")["taskArns"])
    wait_until("it runs", lambda: described(site, task)["lastStatus"] == "RUNNING")
    machines.run("fallocate", "--length", str(free_bytes(disk) - (512 << 20)), disk / "filler")  # The volume's image stays sparse.
    reason = stopped_reason(site, task)
    (disk / "filler").unlink()
    site.client().delete_service(service="ebs", force=True)
    assert "disk is nearly full" in reason


def test_the_manager_accepts_changes_after_a_shared_volume_has_filled_the_disk(site, disk):
    task = run(site, "stateful", FILL.format("/data"), mounts=[{"sourceVolume": "data", "containerPath": "/data"}],
               volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True,
                                                                       "labels": {"cais.standby": "off"}}}])  # The store would leave a margin.
    wait_until("the disk is full", lambda: free_bytes(disk) < 1 << 20)
    secrets = site.client("secretsmanager")
    for number in range(150):  # More than the reserve holds.
        secrets.create_secret(Name=f"s{number}", SecretString="x" * 60000)
    recorded = site.client("cloudtrail").lookup_events(LookupAttributes=[{"AttributeKey": "EventName", "AttributeValue": "CreateSecret"}])
    assert '"s149"' in recorded["Events"][0]["CloudTrailEvent"]
    assert free_bytes(disk) < 4 << 20 and not site.status(site.leader())["disk_full"]
    assert described(site, task)["lastStatus"] != "STOPPED"
