"""A service scales out while its tasks are busy and back in when they are idle, though the leader dies."""
import pytest

import datetime
import time
from zoneinfo import ZoneInfo

from harness import wait_until

LAB = ("--workers", "3")
WEB = {"ServiceNamespace": "ecs", "ResourceId": "service/default/web", "ScalableDimension": "ecs:service:DesiredCount"}
BUSY = "while :; do for i in 1 2 3 4 5 6 7 8 9; do :; done; sleep 0.002; done"  # Some hundredths of a core.


def register(ecs, script):
    ecs.register_task_definition(family="web", containerDefinitions=[
        {"name": "main", "image": "none", "cpu": 2, "memory": 64, "entryPoint": [], "command": ["/bin/sh", "-c", script]}])


def test_a_service_is_scaled_by_the_clock_though_the_leader_dies(lab):
    """A new leader does what was due meanwhile."""
    ecs, scaling = lab.client(), lab.client(service="application-autoscaling")
    ecs.create_cluster()
    register(ecs, "sleep 600")
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=0)
    scaling.register_scalable_target(**WEB, MinCapacity=0, MaxCapacity=1)

    def put_ahead():
        """An action never runs if its time has passed when the manager receives it."""
        due = int(time.time()) + 4
        at = f"at({datetime.datetime.fromtimestamp(due, ZoneInfo('Asia/Tokyo')):%Y-%m-%dT%H:%M:%S})"
        scaling.put_scheduled_action(**WEB, ScheduledActionName="soon", Schedule=at, Timezone="Asia/Tokyo",
                                     ScalableTargetAction={"MinCapacity": 2, "MaxCapacity": 3})
        return time.time() < due and due
    due, leader = wait_until("an action is ahead", put_ahead), lab.leader()
    wait_until("it is almost due", lambda: due - time.time() < 0.3, every=0.02)
    lab.cais("kill", leader)
    wait_until("two tasks", lambda: lab.service()["runningCount"] == 2)
    (target,) = scaling.describe_scalable_targets(ServiceNamespace="ecs")["ScalableTargets"]
    assert (target["MinCapacity"], target["MaxCapacity"]) == (2, 3)
    lab.cais("start", leader)
    ecs.delete_service(service="web", force=True)
    wait_until("its name is free", lambda: lab.service()["status"] == "INACTIVE")


@pytest.mark.slow
def test_a_service_follows_its_load_though_the_leader_dies(lab):
    ecs, scaling = lab.client(), lab.client(service="application-autoscaling")
    ecs.create_cluster()
    register(ecs, BUSY)
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=1)
    wait_until("a task", lambda: lab.service()["runningCount"] == 1)
    scaling.register_scalable_target(**WEB, MinCapacity=1, MaxCapacity=3)
    scaling.put_scaling_policy(
        **WEB, PolicyName="busy", PolicyType="TargetTrackingScaling", TargetTrackingScalingPolicyConfiguration={
            "TargetValue": 60, "ScaleInCooldown": 0, "ScaleOutCooldown": 0,
            "PredefinedMetricSpecification": {"PredefinedMetricType": "ECSServiceAverageCPUUtilization"}})
    wait_until("three tasks", lambda: lab.service()["runningCount"] == 3)
    newest = scaling.describe_scaling_activities(ServiceNamespace="ecs")["ScalingActivities"][0]
    assert newest["Description"] == "Setting desired count to 3."
    assert newest["Cause"].startswith("policy busy: ECSServiceAverageCPUUtilization is "), newest

    lab.cais("kill", lab.leader())
    register(ecs, "sleep 600")
    ecs.update_service(service="web", taskDefinition="web")
    wait_until("one task is left", lambda: lab.service()["desiredCount"] == lab.service()["runningCount"] == 1)
    scaling.deregister_scalable_target(**WEB)
    assert scaling.describe_scaling_policies(ServiceNamespace="ecs")["ScalingPolicies"] == []
