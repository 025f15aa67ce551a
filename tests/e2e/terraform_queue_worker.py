"""Applies the queue worker sample. A message starts a task, which keeps that message when the service is scaled in.

The provider's own waits take a minute, so pytest runs this file only if it is named.
"""
import pytest

from harness import wait_until
from terraform import needed, terraform  # noqa: F401

LAB = ("--managers=1", "--zones=1", "--workers=1", "--runtime=process")
WORKER = "queue-worker"


@needed
@pytest.mark.parametrize("terraform", ["terraform-queue-worker"], indirect=True)
def test_a_message_is_worked_off_by_a_protected_task(lab, terraform):  # noqa: F811
    ecs, sqs = lab.client(), lab.client(service="sqs")
    ecs.create_cluster()
    terraform("apply", "-auto-approve")
    assert "No changes." in terraform("plan")
    url = terraform("output", "-raw", "queue")

    def protected():
        arns = ecs.list_tasks(serviceName=WORKER)["taskArns"]
        return arns and [it["taskArn"] for it in ecs.get_task_protection(cluster="default", tasks=arns)["protectedTasks"] if it["protectionEnabled"]]

    assert lab.service(WORKER)["desiredCount"] == 0
    sqs.send_message(QueueUrl=url, MessageBody="10")
    (arn,) = wait_until("a task holds the message", protected)
    ecs.update_service(service=WORKER, desiredCount=0)
    (task,) = wait_until("it has stopped", lambda: [it for it in lab.tasks(ecs, WORKER, "STOPPED") if it.status == "STOPPED"])
    assert task.arn == arn and task.raw["containers"][0]["exitCode"] == 0
    assert (task.stopping - task.started).total_seconds() >= 9, "it was told to stop before its work was done"
    left = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"])
    assert set(left["Attributes"].values()) == {"0"}
    assert "No changes." in terraform("plan")
