"""An older release gave two machines the same subnet. The upgrade stops no task, and one changes subnet once it is empty."""
import ipaddress
import json

import pytest

import container_images
import harness
import machines
import released
from harness import wait_until
from machines import address_of

pytestmark = pytest.mark.slow

AWSVPC = {"taskDefinition": "web", "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}}
SERVE = "mkdir /tmp/www; echo here >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www"


def test_a_contested_subnet_is_given_up_when_its_tasks_have_ended(tmp_path):
    missing = machines.missing()
    if missing:
        pytest.skip(missing)
    old = released.program("0.1.0")
    with machines.Machines(tmp_path) as site:
        a, b = site.machine("a", number=11), site.machine("b", number=89)  # Their addresses map to the same subnet.
        site.managers(a, program=old)
        site.workers(a, b, program=old)
        site.client().register_task_definition(family="web", networkMode="awsvpc", containerDefinitions=[
            {"name": "web", "image": container_images.make_image(tmp_path / "busybox"), "memory": 64, "command": ["sh", "-c", SERVE],
             "linuxParameters": {"initProcessEnabled": True}}])
        tasks = dict(zip("ab", site.start_tasks("a", "b", **AWSVPC)))
        assert address_of(tasks["a"]) == address_of(tasks["b"])
        assert a.routes("proto", "202") == b.routes("proto", "202") == []

        site.upgrade_at_once()
        loser = wait_until("one says so", lambda: next((each for each in (a, b) if "network.subnet_contested" in each.agent.log()), None))
        winner = b if loser is a else a
        for machine in (a, b):
            assert site.fetch(machine, address_of(tasks[machine.name]), timeout=harness.HANG_S) == "here"
        ecs = site.client()
        (refused,) = ecs.start_task(containerInstances=[site.instance(loser.name)], **AWSVPC)["tasks"]
        reason = wait_until("it is refused", lambda: ecs.describe_tasks(tasks=[refused["taskArn"]])["tasks"][0].get("stoppedReason"))
        assert "belongs to another worker" in reason

        ecs.stop_task(task=tasks[loser.name]["taskArn"])
        subnet = wait_until("it has moved", lambda: next(
            each.get("subnet") for each in json.loads(site.run_cais("workers", "list", "--json"))["workers"] if each["name"] == loser.name))
        (task,) = site.start_tasks(loser.name, **AWSVPC)
        assert ipaddress.ip_address(address_of(task)) in ipaddress.ip_network(subnet)
        wait_until("the other's task reaches it", lambda: site.fetch(tasks[winner.name], address_of(task)) == "here")
