"""Services as terraform-aws-modules/ecs writes them: shifted Service Connect calls, EBS volumes, Express with its own group."""
import collections
import os
import pathlib
import shutil
import subprocess

import container_images
import pytest

import harness
from harness import wait_until
from own_machine import on_a_machine_of_its_own
from test_blue_green import call, go_on, pause_at, traffic, wait_paused, wait_status
from test_express import address
from test_service_connect import SERVE, register, running

STAGE = "PRE_PRODUCTION_TRAFFIC_SHIFT"


def shell(task, script):
    return subprocess.run(["nsenter", "-t", task["containers"][0]["runtimeId"], "-m", "-n", "/bin/sh", "-c", script],
                          env={"PATH": os.environ["PATH"] + ":/bin"}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=harness.HANG_S).stdout


def calls_follow_a_canary(lab, image):
    def answers(count=20):
        found = collections.Counter(shell(client, f"for i in {'x ' * count}; do wget -qO- http://web/; done").split())
        assert found["one"] + found["two"] == count, found
        return found

    ecs, port = lab.client(), {"name": "web", "appProtocol": "http"}
    ecs.update_cluster(cluster="default", serviceConnectDefaults={"namespace": "shop"})
    for says in ("one", "two"):
        register(ecs, image, says, says, port=port)
    call(lab, "CreateService", serviceName="web", taskDefinition="one", desiredCount=1,
         serviceConnectConfiguration={"enabled": True, "services": [{"portName": "web", "clientAliases": [{"port": 80}]}]},
         deploymentConfiguration={"strategy": "CANARY", "bakeTimeInMinutes": 0, "canaryConfiguration": {"canaryPercent": 20, "canaryBakeTimeInMinutes": 0}})
    ecs.create_service(serviceName="front", taskDefinition="one", desiredCount=1, serviceConnectConfiguration={"enabled": True})
    wait_status(lab, "SUCCESSFUL")
    (client,) = running(ecs, "front", 1)
    call(lab, "UpdateService", service="web", taskDefinition="two",
         deploymentConfiguration={"strategy": "CANARY", "lifecycleHooks": pause_at(STAGE, "POST_PRODUCTION_TRAFFIC_SHIFT")})
    paused = wait_paused(lab, STAGE)
    assert answers()["two"] == 0
    go_on(lab, paused)
    paused = wait_until("the canary's step", lambda: traffic(now := wait_paused(lab, STAGE))[0][0] == 20 and now)
    wait_until("the canary is called", lambda: answers()["two"])
    assert 34 <= answers(200)["two"] <= 46
    go_on(lab, paused)
    paused = wait_paused(lab, "POST_PRODUCTION_TRAFFIC_SHIFT")
    wait_until("only the new revision is called", lambda: not answers()["one"])
    call(lab, "StopServiceDeployment", serviceDeploymentArn=paused["serviceDeploymentArn"])
    wait_until("the calls have returned", lambda: not answers()["two"])


def disks(lab):
    """The mount points of the lab's EBS volumes, by device."""
    mounts = [line.split() for line in pathlib.Path("/proc/mounts").read_text().splitlines()]
    return {device: path for device, path, *_ in mounts if path.startswith(str(lab.directory)) and path.endswith("/scratch")}


def a_volume_has_its_size_and_is_encrypted(lab, image):
    ecs = lab.client()
    call(lab, "RegisterTaskDefinition", family="disk", volumes=[{"name": "scratch", "configuredAtLaunch": True}], containerDefinitions=[
        {"name": "app", "image": image, "memory": 32, "mountPoints": [{"sourceVolume": "scratch", "containerPath": "/data"}],
         "command": ["sh", "-c", "echo confidential >/data/file; exec sleep 1000"], "stopTimeout": 1}])
    with pytest.raises(ecs.exceptions.InvalidParameterException, match="volumeConfigurations"):
        ecs.run_task(taskDefinition="disk")
    for name in ("plain", "encrypted"):
        volumes = [{"name": "scratch", "managedEBSVolume": {"sizeInGiB": 1, "encrypted": name == "encrypted", "roleArn": "any"}}]
        service = call(lab, "CreateService", serviceName=name, taskDefinition="disk", desiredCount=1, volumeConfigurations=volumes)["service"]
        assert service["deployments"][0]["volumeConfigurations"] == volumes
        (task,) = running(ecs, name, 1)
        wait_until("the file is written", lambda task=task: shell(task, "cat /data/file") == "confidential\n")
        ((device, path),) = [(device, path) for device, path in disks(lab).items() if harness.Task(task).id in path]
        assert 0.9 < shutil.disk_usage(path).total / 2 ** 30 <= 1
        extents = subprocess.check_output(["filefrag", "-sv", f"{path}/data/file"], text=True)
        block = extents.splitlines()[3].split(":")[2].split(".")[0].strip()
        stored = subprocess.check_output(["dd", f"if={device}", "bs=4096", f"skip={block}", "count=1", "iflag=direct", "status=none"])
        assert (b"confidential" in stored) == (name == "plain")
    assert "volumeConfigurations" not in call(lab, "UpdateService", service="plain", taskDefinition="one")["service"]["deployments"][0]
    wait_until("the replaced task's volume is gone", lambda: len(disks(lab)) == 1)


def express_admits_its_load_balancer(lab, image):
    ec2 = lab.client(service="ec2")
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    network = {"subnets": [ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.0.0/24")["Subnet"]["SubnetId"]],
               "securityGroups": [ec2.create_security_group(VpcId=vpc, GroupName="own", Description="own")["GroupId"]]}

    def groups():
        return ec2.describe_security_groups(Filters=[{"Name": "description", "Values": ["*Express*"]}])["SecurityGroups"]

    service = call(lab, "CreateExpressGatewayService", serviceName="hello", infrastructureRoleArn="any", networkConfiguration=network,
                   primaryContainer={"image": image, "command": ["sh", "-c", f"SAYS=hello; trap exit TERM; ({SERVE}) & wait"]})["service"]
    (shown,) = service["activeConfigurations"]
    assert shown["networkConfiguration"] == network
    wait_until("it answers", lambda: "hello" in (harness.fetch(address(shown)) or ""))
    assert [group["IpPermissionsEgress"] for group in groups() if not group["GroupName"].endswith("-lb")] == [[]]
    assert "no route to an internet gateway" in str(call(lab, "DescribeServices", services=["hello"])["services"][0]["events"])
    updated = call(lab, "UpdateExpressGatewayService", serviceArn=service["serviceArn"], networkConfiguration=network)["service"]
    assert updated["targetConfiguration"]["serviceRevisionArn"] == shown["serviceRevisionArn"]
    call(lab, "DeleteExpressGatewayService", serviceArn=service["serviceArn"])
    wait_until("its groups are gone", lambda: not groups())


def test_services_of_the_ecs_module(tmp_path):
    missing = harness.no_containers() or container_images.missing() or (not shutil.which("haproxy") and "no haproxy")
    if missing or not os.path.exists("/dev/loop-control"):
        pytest.skip(missing or "no loop devices")
    image = container_images.make_image(tmp_path / "busybox")

    def run():
        lab = harness.Lab(tmp_path / "lab")
        lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
        try:
            calls_follow_a_canary(lab, image)
            a_volume_has_its_size_and_is_encrypted(lab, image)
            express_admits_its_load_balancer(lab, image)
        finally:
            lab.down()
        assert not disks(lab)

    on_a_machine_of_its_own(run)
