"""A service behind a load balancer scales out while it gets many requests, and back in afterwards."""
import re
import urllib.request

import pytest

import harness
from harness import wait_until
from traffic import Traffic

pytestmark = pytest.mark.slow

LAB = ("--workers", "3")
PROGRAM = ("/usr/bin/python3", "-B", harness.ROOT / "tests" / "e2e" / "visited.py")
HELLO = {"ServiceNamespace": "ecs", "ResourceId": "service/default/hello", "ScalableDimension": "ecs:service:DesiredCount"}


def resource_label(lab):
    elb = lab.client(service="elbv2")
    group = elb.describe_target_groups(Names=["hello"])["TargetGroups"][0]
    return group["LoadBalancerArns"][0].partition(":loadbalancer/")[2] + "/" + group["TargetGroupArn"].rpartition(":")[2]


def metric(lab, name, more=""):
    """Return the leader's value for the service's target group."""
    balancer, _, group = resource_label(lab).partition("/targetgroup/")
    line = f'cais_target_group_{name}{{load_balancer="{balancer}",target_group="targetgroup/{group}"{more}}} '
    with urllib.request.urlopen(f"http://{lab.managers()[lab.leader()]['api']}/metrics", timeout=harness.HANG_S) as answer:
        return next(int(said[len(line):]) for said in answer.read().decode().splitlines() if said.startswith(line))


def test_a_service_follows_its_requests(lab):
    scaling = lab.client(service="application-autoscaling")
    said = lab.cais("serve", "hello", "--count", 1, "--port", 8080, "--", *PROGRAM).stdout
    host, port = re.search(r"http://([\d.]+):(\d+)\n", said).groups()
    scaling.register_scalable_target(**HELLO, MinCapacity=1, MaxCapacity=3)
    scaling.put_scaling_policy(
        **HELLO, PolicyName="asked", PolicyType="TargetTrackingScaling", TargetTrackingScalingPolicyConfiguration={
            "TargetValue": 600, "ScaleInCooldown": 0, "ScaleOutCooldown": 0, "PredefinedMetricSpecification": {
                "PredefinedMetricType": "ALBRequestCountPerTarget", "ResourceLabel": resource_label(lab)}})
    with Traffic((host, int(port))) as traffic:
        wait_until("three tasks", lambda: lab.service("hello")["runningCount"] == 3)
        wait_until("all of them answer", lambda: len(traffic.tasks) == 3)
    assert traffic.failures == []
    newest = scaling.describe_scaling_activities(ServiceNamespace="ecs")["ScalingActivities"][0]
    assert re.fullmatch(r"policy asked: ALBRequestCountPerTarget is [\d.]+ a minute, and the target 600.0 a minute",
                        newest["Cause"]), newest

    least = traffic.answered * 0.95  # The last counts of a replaced HAProxy process are lost.
    wait_until("the last answers are counted", lambda: metric(lab, "responses_total", ',code="2xx"') >= least)
    assert metric(lab, "requests_total") >= least
    assert metric(lab, "responses_total", ',code="5xx"') == metric(lab, "connection_errors_total") == 0
    wait_until("one task is left", lambda: lab.service("hello")["desiredCount"] == lab.service("hello")["runningCount"] == 1)
    wait_until("one target is left", lambda: (metric(lab, "healthy_hosts"), metric(lab, "unhealthy_hosts")) == (1, 0))
