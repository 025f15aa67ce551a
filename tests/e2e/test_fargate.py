"""A lab with default options runs workloads written for Fargate, with their own cluster and AWS's subnets."""
import subprocess
import urllib.request

import pytest

import container_images
from harness import HANG_S, ROOT, no_containers, wait_until

pytestmark = pytest.mark.gate

PROGRAM = 'exec /usr/bin/python3 -m http.server --bind "$HOST" 8080'
DEFINITION = [{"name": "app", "image": "app", "essential": True, "entryPoint": ["sh", "-c"], "command": [PROGRAM],
               "portMappings": [{"containerPort": 8080}]}]
NETWORK = {"awsvpcConfiguration": {"subnets": ["subnet-0123456789abcdef0"], "securityGroups": ["sg-0123456789abcdef0"],
                                  "assignPublicIp": "ENABLED"}}


def address_of(task):
    (attachment,) = task["attachments"]
    return {each["name"]: each["value"] for each in attachment["details"]}.get("privateIPv4Address")


def test_fargate_serves_a_cluster_of_ones_own(lab):
    ecs = lab.client()
    ecs.create_cluster(clusterName="mine")
    ecs.register_task_definition(family="app", requiresCompatibilities=["FARGATE"], networkMode="awsvpc", cpu="256",
                                 memory="512", containerDefinitions=DEFINITION)
    ecs.create_service(cluster="mine", serviceName="app", taskDefinition="app", desiredCount=4, launchType="FARGATE",
                       networkConfiguration=NETWORK)

    def running():
        arns = ecs.list_tasks(cluster="mine", serviceName="app")["taskArns"]
        shown = ecs.describe_tasks(cluster="mine", tasks=arns)["tasks"] if arns else []
        return shown if [task["lastStatus"] for task in shown] == ["RUNNING"] * 4 else None
    tasks = wait_until("all run", running)
    assert {task["availabilityZone"] for task in tasks} == {"us-east-1a", "us-east-1b", "us-east-1c"}
    addresses = {address_of(task) for task in tasks}
    assert len(addresses) == 4  # So two tasks on one worker can use the same port.

    def answers(address):
        try:
            return urllib.request.urlopen(f"http://{address}:8080/", timeout=HANG_S).status == 200
        except OSError:
            return False
    wait_until("each answers at its own port", lambda: all(answers(address) for address in addresses))


def test_an_image_is_run_in_a_container(lab, tmp_path):
    if no_containers() or container_images.missing():
        pytest.skip(no_containers() or container_images.missing())
    ecs = lab.client()
    ecs.create_cluster(clusterName="mine")
    image = subprocess.run([ROOT / "deploy" / "busybox-image", tmp_path / "busybox"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    ecs.register_task_definition(family="files", requiresCompatibilities=["FARGATE"], networkMode="awsvpc", cpu="256",
                                 memory="512", containerDefinitions=[{"name": "files", "image": image, "command": ["httpd", "-f", "-h", "/etc"]}])
    (task,) = ecs.run_task(cluster="mine", taskDefinition="files", launchType="FARGATE", networkConfiguration=NETWORK)["tasks"]

    def passwords():
        (shown,) = ecs.describe_tasks(cluster="mine", tasks=[task["taskArn"]])["tasks"]
        address = address_of(shown)
        return address and urllib.request.urlopen(f"http://{address}/passwd", timeout=HANG_S).read().decode()
    assert wait_until("it answers", passwords) == "root:x:0:0:root:/root:/bin/sh\n"
