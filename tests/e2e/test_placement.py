"""Task placement through the real aws CLI: constraints, strategies, and the reasons for failures."""
import json
from collections import Counter

import pytest

from harness import wait_until

pytestmark = pytest.mark.gate

LAB = ("--runtime", "hollow", "--workers", "6", "--managers", "1")
ZONE = "attribute:ecs.availability-zone"


def register(lab, family, memory=64, constraints=(), **more):
    lab.client().create_cluster()
    container = {"name": "main", "image": "none", "command": ["true"], "memory": memory, "cpu": 64, **more}
    if constraints:
        lab.aws("register-task-definition", "--family", family, "--container-definitions", json.dumps([container]),
                "--placement-constraints", *constraints)
    else:
        lab.client().register_task_definition(family=family, containerDefinitions=[container])


def member_of(expression):
    return {"type": "memberOf", "expression": expression}


def workers_of(lab):
    """ARN of a container instance -> its zone."""
    ecs = lab.client()
    described = ecs.describe_container_instances(containerInstances=ecs.list_container_instances()["containerInstanceArns"])["containerInstances"]
    return {each["containerInstanceArn"]: {a["name"]: a.get("value") for a in each["attributes"]}["ecs.availability-zone"]
            for each in described}


def where(answer):
    """How many tasks each container instance got."""
    return Counter(task["containerInstanceArn"] for task in answer["tasks"])


def test_tasks_go_where_they_may(lab):
    register(lab, "free")
    zones = workers_of(lab)

    answer = lab.aws("run-task", "--task-definition", "free", "--count", 4, "--placement-constraints",
                     f"type=memberOf,expression={ZONE} == us-east-1b")
    assert answer["failures"] == [] and {zones[arn] for arn in where(answer)} == {"us-east-1b"}

    # The constraints of the task definition and of the request combine, and each task gets its own instance.
    register(lab, "bound", constraints=[f"type=memberOf,expression={ZONE} != us-east-1b"])
    answer = lab.aws("run-task", "--task-definition", "bound", "--count", 5, "--placement-constraints",
                     json.dumps([member_of(f"{ZONE} in [us-east-1a, us-east-1b]"), {"type": "distinctInstance"}]))
    assert {zones[arn] for arn in where(answer)} == {"us-east-1a"} and max(where(answer).values()) == 1
    assert [f["reason"] for f in answer["failures"]] == ["DistinctInstance placement constraint unsatisfied."] * 3


def test_strategies_choose(lab):
    register(lab, "packed")
    register(lab, "thin")
    zones = workers_of(lab)
    packed = where(lab.aws("run-task", "--task-definition", "packed", "--count", 6, "--placement-strategy",
                           "type=binpack,field=memory"))
    assert len(packed) == 1
    thin = where(lab.aws("run-task", "--task-definition", "thin", "--count", 6, "--placement-strategy",
                         f"type=spread,field={ZONE}", "type=binpack,field=cpu"))
    assert len(thin) == 3 and Counter(zones[arn] for arn in thin.elements()) == dict.fromkeys(set(zones.values()), 2)


def test_want_of_a_place_is_explained(lab):
    register(lab, "free")
    register(lab, "huge", memory=1 << 24)
    (failure,) = lab.aws("run-task", "--task-definition", "huge")["failures"]
    assert failure["reason"] == "RESOURCE:MEMORY" and failure["arn"] in workers_of(lab)
    (failure,) = lab.aws("run-task", "--task-definition", "free", "--placement-constraints",
                         "type=memberOf,expression=attribute:rack exists")["failures"]
    assert failure["reason"] == "MemberOf placement constraint unsatisfied."


def test_gpus_are_counted(fresh_lab, monkeypatch):
    monkeypatch.setenv("CAIS_RESOURCE", "GPU=3")
    fresh_lab.up("--runtime", "hollow", "--workers", "2", "--managers", "1")
    register(fresh_lab, "trained", resourceRequirements=[{"type": "GPU", "value": "2"}])
    pack = ("run-task", "--task-definition", "trained", "--placement-strategy", "type=binpack,field=memory")
    (first,), (second,) = fresh_lab.aws(*pack)["tasks"], fresh_lab.aws(*pack)["tasks"]
    assert first["containerInstanceArn"] != second["containerInstanceArn"]
    answer = fresh_lab.aws(*pack)
    assert not answer["tasks"] and [f["reason"] for f in answer["failures"]] == ["RESOURCE:GPU"]
    (instance,) = fresh_lab.aws("describe-container-instances", "--container-instances",
                                answer["failures"][0]["arn"])["containerInstances"]
    left = {each["name"]: each["integerValue"] for each in instance["remainingResources"]}
    assert left["GPU"] == 1


def test_addresses_of_containers_are_counted(fresh_lab, monkeypatch):
    monkeypatch.setenv("CAIS_RESOURCE", "ENI=2")
    fresh_lab.up("--runtime", "hollow", "--workers", "1", "--managers", "1")
    register(fresh_lab, "web")
    answer = fresh_lab.aws("run-task", "--task-definition", "web", "--count", 3)
    assert len(answer["tasks"]) == 2 and [f["reason"] for f in answer["failures"]] == ["RESOURCE:ENI"]


def test_a_service_keeps_to_its_rules(lab):
    register(lab, "free")
    zones = workers_of(lab)
    constraint = member_of(f"{ZONE} != us-east-1c")
    strategy = [{"type": "spread", "field": ZONE}, {"type": "binpack", "field": "memory"}]
    created = lab.aws("create-service", "--service-name", "web", "--task-definition", "free", "--desired-count", 6,
                      "--placement-constraints", json.dumps([constraint]), "--placement-strategy", json.dumps(strategy))
    assert created["service"]["placementConstraints"] == [constraint]
    assert created["service"]["placementStrategy"] == strategy
    lab.aws_wait("services-stable", services=["web"])
    assert Counter(task.zone for task in lab.tasks()) == {"us-east-1a": 3, "us-east-1b": 3}
    assert len({task.worker for task in lab.tasks()}) == 2

    freed = lab.aws("update-service", "--service", "web", "--placement-constraints", "[]")["service"]
    assert freed["placementConstraints"] == [] and freed["placementStrategy"] == strategy

    # Two more than there are instances that it may use.
    lab.aws("create-service", "--service-name", "alone", "--task-definition", "free", "--desired-count", 6,
            "--placement-constraints", json.dumps([constraint, {"type": "distinctInstance"}]))
    allowed = sum(zone != "us-east-1c" for zone in zones.values())
    events = wait_until("the service says why", lambda: [
        e["message"] for e in lab.service("alone")["events"] if "unable to place" in e["message"]])
    assert 'encountered error "DistinctInstance placement constraint unsatisfied."' in events[0]
    wait_until("the others run", lambda: lab.service("alone")["runningCount"] == allowed)
