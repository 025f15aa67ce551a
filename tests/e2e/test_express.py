"""ECS Express services: one call creates everything that a web service needs, and returns its address."""
import json
import re

import pytest

import harness
from harness import wait_until

pytestmark = pytest.mark.gate

PROGRAM = ["/usr/bin/python3", "-B", str(harness.ROOT / "tests" / "e2e" / "visited.py")]


def call(lab, operation, status=200, **members):
    """Debian's boto3 does not know these operations."""
    answered, body = lab.post(json.dumps(members), f"AmazonEC2ContainerServiceV20141113.{operation}")
    assert answered == status, body
    return body.get("service", body)


def create(lab, name, port=80, **more):
    container = {"image": "hello", "command": PROGRAM, "containerPort": port, "environment": [{"name": "VERSION", "value": "1"}]}
    return call(lab, "CreateExpressGatewayService", serviceName=name, infrastructureRoleArn="arn:aws:iam::000000000000:role/i",
                primaryContainer=container, **more)


def address(configuration):
    host, port = re.fullmatch(r"http://([\d.]+):(\d+)", configuration["ingressPaths"][0]["endpoint"]).groups()
    return host, int(port)


def answers(where, version):
    wait_until(f"version {version} answers", lambda: f" version {version} " in (harness.fetch(where) or ""))


def made(lab):
    """Return the names of all resources that Express services consist of."""
    elb, ecs = lab.client(service="elbv2"), lab.client()
    return ({b["LoadBalancerName"] for b in elb.describe_load_balancers()["LoadBalancers"]},
            {g["TargetGroupName"] for g in elb.describe_target_groups()["TargetGroups"]},
            set(ecs.list_task_definition_families(status="ACTIVE")["families"]),
            {t["ResourceId"] for t in lab.client(service="application-autoscaling").describe_scalable_targets(
                ServiceNamespace="ecs")["ScalableTargets"]})


def test_one_call_makes_a_service_and_one_removes_it(lab):
    before = made(lab)
    hello = create(lab, "hello", scalingTarget={"minTaskCount": 2, "maxTaskCount": 4})
    where = address(hello["activeConfigurations"][0])
    answers(where, 1)
    assert create(lab, "hello", scalingTarget={"minTaskCount": 2, "maxTaskCount": 4})["serviceArn"] == hello["serviceArn"]

    other = create(lab, "other", port=8000, networkConfiguration={"subnets": ["subnet-us-east-1b"]})
    assert address(other["activeConfigurations"][0]) == (where[0], where[1] + 1)
    answers(address(other["activeConfigurations"][0]), 1)
    assert {task.zone for task in lab.tasks(service="other")} == {"us-east-1b"}

    lab.cais("kill", leader := lab.leader())
    updated = call(lab, "UpdateExpressGatewayService", serviceArn=hello["serviceArn"], primaryContainer={
        "image": "hello", "command": PROGRAM, "environment": [{"name": "VERSION", "value": "2"}]})
    assert address(updated["targetConfiguration"]) == where
    answers(where, 2)
    lab.cais("start", leader)

    for service in hello, other:
        assert call(lab, "DeleteExpressGatewayService", serviceArn=service["serviceArn"])["status"]["statusCode"] != "ACTIVE"
    wait_until("nothing is left", lambda: made(lab) == before)
    assert harness.fetch(where) is None


def test_terraform_gets_a_command_back_as_it_wrote_it(lab):
    def command_after(operation, agent, container, **members):
        status, body = lab.post(json.dumps({"primaryContainer": {"image": "hello", **container}, **members}),
                                f"AmazonEC2ContainerServiceV20141113.{operation}ExpressGatewayService", **{"User-Agent": agent})
        assert status == 200, body
        return call(lab, "DescribeExpressGatewayService", serviceArn=arn)["activeConfigurations"][0]["primaryContainer"].get("command")

    arn, terraform = "arn:aws:ecs:us-east-1:000000000000:service/default/bare", "Terraform/1.15.5 terraform-provider-aws/6.46.0"
    assert command_after("Create", terraform, {}, serviceName="bare", infrastructureRoleArn="i") is None
    assert command_after("Update", terraform, {"command": []}, serviceArn=arn) == []
    assert command_after("Update", terraform, {}, serviceArn=arn) is None
    assert command_after("Update", "Boto3/1.43", {}, serviceArn=arn) == []
    call(lab, "DeleteExpressGatewayService", serviceArn=arn)
