"""Tasks get their service's tags, and the ECS-managed tags that name their cluster and service."""
from harness import SAMPLE

LAB = ("--workers", "3")


def tags_of(lab, *tasks):
    described = lab.aws("describe-tasks", "--include", "TAGS", "--tasks", *tasks)["tasks"]
    return [{tag["key"]: tag["value"] for tag in task["tags"]} for task in described]


def test_tasks_get_tags(lab):
    lab.aws("create-cluster")
    lab.aws("register-task-definition", "--cli-input-json", SAMPLE.read_text(), "--tags", "key=team,value=quay")
    lab.aws("create-service", "--service-name", "web", "--task-definition", "web", "--desired-count", "2",
            "--enable-ecs-managed-tags", "--propagate-tags", "SERVICE", "--tags", "key=owner,value=ops")
    managed = {"aws:ecs:clusterName": "default", "aws:ecs:serviceName": "web"}
    first = lab.wait_serving(2)
    assert tags_of(lab, *(task.arn for task in first)) == [managed | {"owner": "ops"}] * 2

    # The change applies only to tasks that start from now on.
    lab.aws("update-service", "--service", "web", "--propagate-tags", "TASK_DEFINITION", "--desired-count", "3")
    (new,) = {task.arn for task in lab.wait_serving(3)} - {task.arn for task in first}
    assert tags_of(lab, new, first[0].arn) == [managed | {"team": "quay"}, managed | {"owner": "ops"}]

    (job,) = lab.aws("run-task", "--task-definition", "web", "--enable-ecs-managed-tags", "--propagate-tags", "TASK_DEFINITION",
                     "--tags", "key=team,value=night")["tasks"]
    assert tags_of(lab, job["taskArn"]) == [{"aws:ecs:clusterName": "default", "team": "night"}]
