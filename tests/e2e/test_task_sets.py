"""An EXTERNAL service, deployed from outside with task sets, by the aws CLI."""
import json

import pytest

from harness import SAMPLE, wait_until

pytestmark = pytest.mark.slow

OF_WEB = ("--cluster", "default", "--service", "web")


def task_sets(lab, *ids):
    # The CLI requires --task-sets, though ECS does not.
    return lab.aws("describe-task-sets", *OF_WEB, "--task-sets", *ids)["taskSets"]


def create(lab, definition, percent):
    return lab.aws("create-task-set", *OF_WEB, "--task-definition", definition,
                   "--scale", f"value={percent},unit=PERCENT")["taskSet"]


def scale(lab, task_set, percent):
    return lab.aws("update-task-set", *OF_WEB, "--task-set", task_set["id"],
                   "--scale", f"value={percent},unit=PERCENT")["taskSet"]


def settle(lab, task_set, running):
    """Wait, as a deployment tool would, until the task set is steady at its desired count."""
    ecs, arn = lab.client(), task_set["taskSetArn"]
    wait_until("a steady task set", lambda: ecs.describe_task_sets(
        cluster="default", service="web", taskSets=[arn])["taskSets"][0]["stabilityStatus"] == "STEADY_STATE")
    now, = task_sets(lab, arn)
    assert (now["computedDesiredCount"], now["runningCount"], now["pendingCount"]) == (running, running, 0)
    return now


def test_a_deployment_from_outside(lab, tmp_path):
    lab.aws("create-cluster")
    lab.aws("register-task-definition", "--cli-input-json", f"file://{SAMPLE}")
    again = tmp_path / "web-2.json"
    again.write_text(json.dumps(json.loads(SAMPLE.read_text()) | {"tags": [{"key": "revision", "value": "2"}]}))
    lab.aws("register-task-definition", "--cli-input-json", f"file://{again}")

    service = lab.aws("create-service", "--service-name", "web", "--desired-count", 4,
                      "--deployment-controller", "type=EXTERNAL")["service"]
    assert (service["deploymentController"], service["deployments"], service["taskSets"]) == (
        {"type": "EXTERNAL"}, [], [])

    blue = create(lab, "web:1", 100)
    assert blue["taskSetArn"] == f"arn:aws:ecs:us-east-1:000000000000:task-set/default/web/{blue['id']}"
    assert (blue["status"], blue["computedDesiredCount"]) == ("ACTIVE", 4)
    settle(lab, blue, 4)
    primary = lab.aws("update-service-primary-task-set", *OF_WEB, "--primary-task-set", blue["taskSetArn"])
    assert primary["taskSet"]["status"] == "PRIMARY"

    green = create(lab, "web:2", 30)  # 1.2 tasks, rounded up to two.
    settle(lab, green, 2)
    assert sorted(task.definition for task in lab.wait_serving(6)) == ["web:1"] * 4 + ["web:2"] * 2
    scale(lab, green, 100)
    settle(lab, green, 4)
    lab.aws("update-service-primary-task-set", *OF_WEB, "--primary-task-set", green["id"])
    described = lab.service()
    assert described["taskDefinition"].endswith("task-definition/web:2")
    assert {s["id"]: s["status"] for s in described["taskSets"]} == {blue["id"]: "ACTIVE", green["id"]: "PRIMARY"}

    scale(lab, blue, 0)
    settle(lab, blue, 0)
    gone = lab.aws("delete-task-set", *OF_WEB, "--task-set", blue["id"])["taskSet"]
    assert gone["status"] == "DRAINING"
    wait_until("one task set", lambda: [s["id"] for s in lab.service()["taskSets"]] == [green["id"]])
    assert {task.definition for task in lab.wait_serving(4)} == {"web:2"}

    lab.aws("delete-service", "--service", "web", "--force")
    lab.aws_wait("services-inactive", services=["web"])


def test_invalid_task_set_requests_are_refused(lab):
    ecs = lab.client()
    lab.aws("create-cluster")
    lab.aws("register-task-definition", "--cli-input-json", f"file://{SAMPLE}")
    ecs.create_service(serviceName="outside", desiredCount=0, deploymentController={"type": "EXTERNAL"})
    ecs.create_service(serviceName="inside", desiredCount=0, taskDefinition="web")
    absent = "arn:aws:ecs:us-east-1:000000000000:task-set/default/outside/ecs-svc/1234567890123456789"
    try:
        ecs.delete_task_set(cluster="default", service="outside", taskSet=absent)
        raise AssertionError("it is not there")
    except ecs.exceptions.TaskSetNotFoundException as error:
        assert error.response["Error"]["Message"] == (
            "Unable to find task set with id ecs-svc/1234567890123456789 on service outside.")
    try:
        ecs.create_task_set(cluster="default", service="inside", taskDefinition="web")
        raise AssertionError("it has deployments")
    except ecs.exceptions.InvalidParameterException as error:
        assert "external deployment controllers" in error.response["Error"]["Message"]
    failures = ecs.describe_task_sets(cluster="default", service="outside", taskSets=[absent])["failures"]
    assert failures == [{"arn": absent, "reason": "MISSING"}]
