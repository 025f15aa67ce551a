"""A stack written for AWS (stack/) applies with only `cais lab env`, serves a request, has an empty plan, and leaves nothing.

The file's name comes early, because the provider pauses for minutes.
"""
import json
import pathlib
import shutil

import boto3
import pytest

import container_images
import databases
import harness
import object_store
import terraform
from harness import wait_until

pytestmark = [terraform.needed, object_store.needed, pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))]

STACK = pathlib.Path(__file__).with_name("stack")
LISTINGS = {
    "acm": ["list_certificates"],
    "autoscaling": ["describe_auto_scaling_groups", "describe_launch_configurations"],
    "cloudwatch": ["list_dashboards"],
    "ec2": ["describe_vpcs", "describe_subnets", "describe_security_groups", "describe_network_interfaces", "describe_vpc_endpoints",
            "describe_vpn_gateways", "describe_launch_templates", "describe_key_pairs", "describe_instances"],
    "ecr": ["describe_repositories"],
    "ecs": ["list_services", "list_tasks", "list_task_definitions"],
    "efs": ["describe_file_systems", "describe_access_points"],
    "elbv2": ["describe_load_balancers", "describe_target_groups"],
    "iam": ["list_roles", "list_instance_profiles", "list_open_id_connect_providers"],
    "rds": ["describe_db_instances", "describe_db_subnet_groups"],
    "route53": ["list_hosted_zones", "list_health_checks"],
    "s3": ["list_buckets"],
    "secretsmanager": ["list_secrets"],
}


@pytest.fixture
def lab(fresh_lab, monkeypatch):
    """A lab in the stack's region, with the variables of `cais lab env` in this process's environment."""
    monkeypatch.setenv("CAIS_RDS_IMAGE_POSTGRES", f"oci:{databases.IMAGE.resolve()}:latest")
    monkeypatch.setenv("CAIS_LAB_WEED", str(object_store.INSTALLED.resolve() / "bin/weed"))
    fresh_lab.up("--region", "eu-west-1", "--zones", "2", "--workers", "4", "--capacity-providers", ",FARGATE")
    for name, value in json.loads(fresh_lab.cais("env", "--json").stdout).items():
        if value is None:
            monkeypatch.delenv(name, raising=False)
        else:
            monkeypatch.setenv(name, value)
    return fresh_lab


def counts(aws):
    """Return the number of resources in each listing."""
    return {call: sum(len(member) for member in getattr(aws[service], call)().values() if isinstance(member, list))
            for service, calls in LISTINGS.items() for call in calls}


def page(lab):
    """Fetch the service's page by its name in Route 53."""
    nodes = harness.resolve("www.example.test", lab.managers()["m1"]["api"])
    return nodes and harness.fetch((min(nodes), 8080))


def test_a_stack_for_aws_applies_serves_and_leaves_nothing(lab, tmp_path, monkeypatch):
    work = shutil.copytree(STACK, tmp_path / "stack")
    if terraform.provider_version() < 5:  # It ignores AWS_ENDPOINT_URL.
        (work / "lab_override.tf").write_text(lab.cais("env", "--terraform").stdout)
    monkeypatch.setenv("TF_VAR_image", container_images.make_image(tmp_path / "busybox"))
    session = boto3.Session()
    aws = {service: session.client(service, endpoint_url=lab.endpoint) for service in LISTINGS}
    before = counts(aws)

    with terraform.terraform_in(work, lab, ["env", f"HTTP_PROXY={lab.endpoint}"]) as run:  # As `lab env` advises.
        run("apply", "-auto-approve", "-parallelism=30")  # The provider's pauses overlap.
        wait_until("the service has reached its database and file system", lambda: page(lab) == "connected", every=1)
        wait_until("a task runs on the Auto Scaling group's worker",
                   lambda: aws["ecs"].describe_clusters(clusters=["machines"])["clusters"][0]["runningTasksCount"] == 1)
        assert len(aws["ecs"].list_container_instances(cluster="single")["containerInstanceArns"]) == 1
        assert aws["s3"].get_object(Bucket="uploads", Key="texts/greeting.txt")["Body"].read() == b"hello"
        assert [call for call, count in counts(aws).items() if count <= before[call]] == []
        run("plan", "-detailed-exitcode")
        run("destroy", "-auto-approve", "-parallelism=30")
    assert counts(aws) == before
