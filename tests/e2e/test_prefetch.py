"""Workers pull the images of services that may move to them, so a failover does not need the registry."""
import json
import os

import pytest
from container_images import Registry, digest_of, layer, make_image, missing

import harness
from harness import wait_until
from test_audit import lookup

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(harness.no_containers() or missing()), reason=str(harness.no_containers() or missing()))]

BUDGET_MB = 16
TOGETHER = [{"type": "binpack", "field": "memory"}]


def stored(lab, worker):
    listed = json.loads(lab.run_cais("images", "list", "--json", "--dir", lab.directory / worker).stdout)
    return {f"sha256:{image['digest']}" for image in listed["images"]}


def running(lab, service, other_than=None):
    return wait_until(f"{service} runs", lambda: next(
        (task for task in lab.tasks(service=service) if task.status == "RUNNING" and task.id != other_than), None))


def workers_lacking_images(lab):
    return harness.exposed(lab.managers()[lab.leader()]["api"]).get("cais_workers_images_missing")


def test_a_zone_fails_while_the_registry_is_off(fresh_lab, tmp_path, monkeypatch):
    lab = fresh_lab
    layouts = {name: make_image(tmp_path / name, config={"Env": [f"NAME={name}"]}) for name in ("through", "private", "fixed")}
    layouts["large"] = make_image(tmp_path / "large", layers=[layer(files={"zeroes": bytes(BUDGET_MB << 20)})])
    with Registry(tmp_path / "registry", user="cais", password="behind") as registry:
        (tmp_path / "login").write_text("cais:behind\n")
        os.chmod(tmp_path / "login", 0o600)
        for name, value in {"REGISTRY": f"http://{registry.address}", "REGISTRY_LOGIN": tmp_path / "login",
                            "INSECURE_REGISTRY": registry.address, "PREFETCH_MB": BUDGET_MB}.items():
            monkeypatch.setenv(f"CAIS_{name}", str(value))
        lab.up("--managers", "3", "--workers", "3", "--zones", "3", "--runtime", "runc")
        ecs = lab.client()
        ecs.create_cluster()
        secret = lab.client(service="secretsmanager").create_secret(
            Name="login", SecretString=json.dumps({"username": "cais", "password": "behind"}))["ARN"]
        own = lab.client(service="ecr").create_repository(repositoryName="through")["repository"]["repositoryUri"]
        tasks = {}
        for name, layout in layouts.items():
            registry.push(layout, f"{name}:v1")
            source = {"image": f"{own}:v1"} if name == "through" else {
                "image": f"{registry.address}/{name}:v1", "repositoryCredentials": {"credentialsParameter": secret}}
            ecs.register_task_definition(family=name, networkMode="host", containerDefinitions=[
                {"name": "main", "memory": 32, "command": ["sleep", "1000"], **source}])
            here = [{"type": "memberOf", "expression": f"attribute:ecs.availability-zone == {tasks['through'].zone}"}] if name == "fixed" else []
            ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1, placementStrategy=TOGETHER, placementConstraints=here)
            tasks[name] = running(lab, name)
        (zone,) = {task.zone for task in tasks.values()}
        others = [name for name, worker in lab.workers().items() if worker["zone"] != zone]

        for worker in others:
            wait_until(f"{worker} has given up the large image", lambda: any(
                "images.prefetch_failed service=large" in log and "--prefetch-mb" in log
                for log in harness.logs_below(lab.directory / worker).values()))
            assert stored(lab, worker) == {digest_of(layouts["through"]), digest_of(layouts["private"])}
        reads = lookup(lab.client(service="cloudtrail"), EventName="GetSecretValue", ResourceName=secret)
        assert {each["additionalEventData"]["worker"] for each in reads if "task" not in each["additionalEventData"]} >= set(others)
        wait_until("the metric counts both", lambda: workers_lacking_images(lab) == 2)
        ecs.delete_service(service="large", force=True)
        wait_until("no image is missing", lambda: workers_lacking_images(lab) == 0)

    lab.cais("fail-zone", zone)
    for name in ("through", "private"):
        successor = running(lab, name, other_than=tasks[name].id)
        assert successor.zone != zone and successor.raw["containers"][0]["imageDigest"] == digest_of(layouts[name])
