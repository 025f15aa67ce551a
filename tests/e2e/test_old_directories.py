"""Workers upgrade the directories that earlier releases have left (server/migrations)."""
import base64
import json

import pytest

import container_images
import machines
import released
from harness import wait_until
from machines import address_of

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))]

AWSVPC = {"taskDefinition": "web", "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}}
SERVE = "mkdir /tmp/www; echo here >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www"
SLEEPER = {"name": "main", "memory": 32, "command": ["sleep", "9999"], "linuxParameters": {"initProcessEnabled": True}}


def policy(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})


def start_old(site, version, *worker_flags, manager_flags=()):
    old, a = released.program(version), site.machines["a"]
    site.managers(a, more=manager_flags, program=old)
    a.worker(*worker_flags, program=old)
    site.instance("a")
    return a


def refusal(site, family):
    ecs = site.client()
    (task,) = ecs.run_task(taskDefinition=family)["tasks"]
    return wait_until("it is refused", lambda: ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"][0].get("stoppedReason"))


def test_a_cached_image_serves_only_the_logins_of_the_tasks_that_run_it(tmp_path):
    with machines.Machines(tmp_path) as site:
        site.machine("a")
        with container_images.Registry(tmp_path / "registry", user="u", password="p", host="192.168.1.1") as registry:
            used, unused = (registry.push(container_images.make_image(tmp_path / name, {"Env": [f"NAME={name}"]}), f"{name}:v1")
                            for name in ("used", "unused"))
            a = start_old(site, "0.3.0", "--insecure-registry", registry.address, "--image-pull", "prefer-cached")
            ecs = site.client()
            for name in ("ann", "eve"):
                site.client("secretsmanager").create_secret(Name=name, SecretString=json.dumps({"username": "u", "password": "p"}))
            for family, image, secret in (("owner", used, "ann"), ("other", used, "eve"), ("nobody", used, None), ("ended", unused, "ann")):
                ecs.register_task_definition(family=family, networkMode="none", containerDefinitions=[
                    {**SLEEPER, "image": image, **({"repositoryCredentials": {"credentialsParameter": secret}} if secret else {})}])
            site.start_tasks("a", taskDefinition="owner")
            (ended,) = site.start_tasks("a", taskDefinition="ended")
            ecs.stop_task(task=ended["taskArn"])
            wait_until("its files are gone", lambda: not (a.agent.directory / "tasks" / machines.id_of(ended)).exists())

        site.upgrade_at_once()  # The registry is gone, so only a grant can admit a task.
        site.start_tasks("a", taskDefinition="owner")
        for family in ("other", "nobody", "ended"):
            assert "CannotPullContainerError" in refusal(site, family), family

        a.agent.stop()
        a.agent.words[0] = released.program()
        a.agent.start()
        site.start_tasks("a", taskDefinition="owner")
        site.running(3, family="owner")


def test_a_private_image_that_ran_without_a_login_serves_only_that_family(tmp_path):
    with machines.Machines(tmp_path) as site:
        site.machine("a")
        with container_images.Registry(tmp_path / "registry", user="u", password="p", host="192.168.1.1") as registry:
            image = registry.push(container_images.make_image(tmp_path / "image"), "private:v1")
            start_old(site, "0.3.0", "--insecure-registry", registry.address)
            ecs = site.client()
            site.client("secretsmanager").create_secret(Name="ann", SecretString=json.dumps({"username": "u", "password": "p"}))
            ecs.register_task_definition(family="owner", networkMode="none", containerDefinitions=[
                {**SLEEPER, "image": image, "repositoryCredentials": {"credentialsParameter": "ann"}}])
            (owner,) = site.start_tasks("a", taskDefinition="owner")
            for family in ("pinned", "stranger"):
                ecs.register_task_definition(family=family, networkMode="none", containerDefinitions=[
                    {**SLEEPER, "image": f"{registry.address}/private@{owner['containers'][0]['imageDigest']}"}])
            site.start_tasks("a", taskDefinition="pinned")

        site.upgrade_at_once()
        site.start_tasks("a", taskDefinition="pinned")
        assert "CannotPullContainerError" in refusal(site, "stranger")


def test_a_cached_image_of_the_managers_registry_serves_only_the_role_that_runs_it(tmp_path):
    with machines.Machines(tmp_path) as site:
        host = f"{site.machine('a').address}:{machines.API_PORT}"
        with container_images.Registry(tmp_path / "registry", host="192.168.1.1") as behind:
            start_old(site, "0.3.0", "--image-pull", "prefer-cached", manager_flags=("--registry", f"http://{behind.address}", "--registry-name", host))
            ecr, iam = site.client("ecr"), site.client("iam")
            ecr.create_repository(repositoryName="web")
            image = f"{host}/web:v1"
            login = base64.b64decode(ecr.get_authorization_token()["authorizationData"][0]["authorizationToken"]).decode()
            machines.run("skopeo", "--insecure-policy", "copy", "--dest-tls-verify=false", "--dest-creds", login,
                         container_images.make_image(tmp_path / "image"), f"docker://{image}")
            for name in ("owner", "other"):
                role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(Action="sts:AssumeRole", Principal={
                    "Service": "ecs-tasks.amazonaws.com"}))["Role"]["Arn"]
                iam.put_role_policy(RoleName=name, PolicyName="pull", PolicyDocument=policy(Action="ecr:*", Resource="*"))
                site.client().register_task_definition(family=name, networkMode="none", executionRoleArn=role, containerDefinitions=[
                    {**SLEEPER, "image": image}])
            site.start_tasks("a", taskDefinition="owner")

        site.upgrade_at_once()
        site.start_tasks("a", taskDefinition="owner")
        assert "CannotPullContainerError" in refusal(site, "other")


def test_a_task_of_the_first_release_is_filtered(tmp_path):
    with machines.Machines(tmp_path) as site:
        site.machine("a")
        start_old(site, "0.1.0")
        site.client().register_task_definition(family="web", networkMode="awsvpc", containerDefinitions=[
            {"name": "web", "image": container_images.make_image(tmp_path / "image"), "memory": 64, "command": ["sh", "-c", SERVE],
             "linuxParameters": {"initProcessEnabled": True}}])
        server, client = site.start_tasks("a", "a", **AWSVPC)

        site.upgrade_at_once()
        wait_until("it serves", lambda: site.fetch(client, address_of(server)) == "here")
        ec2 = site.client("ec2")
        (group,) = ec2.describe_security_groups()["SecurityGroups"]
        interfaces = ec2.describe_network_interfaces()["NetworkInterfaces"]
        assert [(each["VpcId"], each["Groups"][0]["GroupId"]) for each in interfaces] == [(group["VpcId"], group["GroupId"])] * 2
        ec2.revoke_security_group_ingress(GroupId=group["GroupId"], IpPermissions=group["IpPermissions"])
        wait_until("its packets are dropped", lambda: site.fetch(client, address_of(server)) is None)
        assert {task["taskArn"] for task in site.running(2)} == {server["taskArn"], client["taskArn"]}


def test_a_worker_keeps_only_the_access_to_its_machine_that_its_tasks_use(tmp_path):
    with machines.Machines(tmp_path) as site:
        site.machine("a")
        a = start_old(site, "0.4.0")
        image = container_images.make_image(tmp_path / "image")
        for name in ("used", "unused"):
            site.client().register_task_definition(
                family=name, networkMode="none", volumes=[{"name": "v", "host": {"sourcePath": f"{tmp_path}/{name}"}}],
                containerDefinitions=[{**SLEEPER, "image": image, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}])
        site.start_tasks("a", taskDefinition="used")

        site.upgrade_at_once()
        assert (a.agent.directory / "upgrade.conf").read_text() == f"allow-host-paths = {tmp_path}/used\n"
        site.start_tasks("a", taskDefinition="used")
        site.running(2, family="used")
        assert [failure["reason"] for failure in site.client().run_task(taskDefinition="unused")["failures"]] == ["ATTRIBUTE"]
