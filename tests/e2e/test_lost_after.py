"""A service with the tag cais:lost-after waits for a silent worker, and finds its tasks as they were."""
import json
import time

import pytest

from harness import SAMPLE, wait_until, worker_of

pytestmark = pytest.mark.slow


def test_a_patient_service_waits_for_its_worker(lab):
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(**json.loads(SAMPLE.read_text()))
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=3,
                       tags=[{"key": "cais:lost-after", "value": "never"}])
    before = lab.wait_serving(3)
    victim = worker_of(lab, before[0])
    identities = lab.identities(before)
    lab.cais("kill", victim)
    silent = lambda: not ecs.describe_container_instances(
        containerInstances=[before[0].worker])["containerInstances"][0]["agentConnected"]
    wait_until("it was given up", silent)
    began = time.monotonic()
    wait_until("time has passed", lambda: time.monotonic() - began > 3)
    assert {task.id for task in lab.tasks()} == {task.id for task in before}
    lab.cais("start", victim)
    wait_until("it is back", lambda: not silent())
    assert lab.identities(lab.wait_serving(3)) == identities

    lab.aws("tag-resource", "--resource-arn", lab.service()["serviceArn"], "--tags", "key=cais:lost-after,value=5")
    lab.cais("kill", "--tasks", victim)
    wait_until("it is replaced in the end", lambda: before[0].id not in {task.id for task in lab.tasks()})
    lab.wait_serving(3)
    lab.cais("start", victim)
