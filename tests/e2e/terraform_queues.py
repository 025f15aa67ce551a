"""Unmodified Terraform creates queues with their policies, and then finds no drift.

The provider's own waits take minutes, so pytest runs this file only if it is named.
"""
import pytest

from terraform import needed, terraform  # noqa: F401

LAB = ("--managers=1", "--zones=1", "--workers=1", "--runtime=hollow")


@needed
@pytest.mark.parametrize("terraform", ["terraform-queues"], indirect=True)
def test_the_second_plan_is_empty(lab, terraform):  # noqa: F811
    sqs = lab.client(service="sqs")
    terraform("apply", "-auto-approve")
    assert "No changes." in terraform("plan")
    lab.client(service="sns").publish(TopicArn="arn:aws:sns:us-east-1:000000000000:orders", Message="an order")
    assert sqs.receive_message(QueueUrl=sqs.get_queue_url(QueueName="jobs")["QueueUrl"])["Messages"][0]["Body"] == "an order"
    terraform("destroy", "-auto-approve")
    assert "QueueUrls" not in sqs.list_queues()
