"""StartTask: the user names the container instances, and the scheduler is bypassed."""
import json

from harness import SAMPLE, wait_until

LAB = ("--workers", "3")


def test_start_task(lab):
    lab.aws("create-cluster")
    lab.aws("register-task-definition", "--cli-input-json", SAMPLE.read_text())
    instances = sorted(lab.aws("list-container-instances")["containerInstanceArns"])
    chosen = instances[1]
    unknown = chosen[:-32] + "0" * 32
    answer = lab.aws("start-task", "--task-definition", "web", "--started-by", "operator", "--overrides", '{"memory": "200"}',
                     "--container-instances", chosen, unknown)
    assert answer["failures"] == [{"arn": unknown, "reason": "MISSING"}], json.dumps(answer)
    (task,) = answer["tasks"]
    lab.aws_wait("tasks-running", tasks=[task["taskArn"]])

    (running,) = lab.aws("describe-tasks", "--tasks", task["taskArn"])["tasks"]
    assert running["containerInstanceArn"] == chosen
    assert running["startedBy"] == "operator"
    assert running["memory"] == "200"
    lab.aws("stop-task", "--task", task["taskArn"])
    wait_until("its room is free again", lambda: lab.client().describe_container_instances(
        containerInstances=[chosen])["containerInstances"][0]["runningTasksCount"] == 0)
