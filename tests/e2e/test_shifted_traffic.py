"""Deployments that shift traffic, with real requests: shares are measured, and no request fails."""
import collections
import contextlib
import http.client

import pytest

from balanced import DRAIN_S, PROGRAM
from harness import HANG_S, wait_until
from test_blue_green import call, go_on, newest, pause_at, traffic, wait_paused, wait_status
from traffic import Traffic

pytestmark = pytest.mark.slow

PORT = 8080
LOOKS = 3000
CANARY = 10.0  # Percent. LOOKS requests measure it to within four standard deviations, 2.2 %, except once in 16,000 runs.


class Shop:
    """The service "web", created with rolling deployments, and the resources that it needs to shift traffic."""

    def __init__(self, lab):
        self.lab = lab
        said = lab.cais("serve", "web", "--count", 3, "--port", PORT, "--", *PROGRAM).stdout
        self.address = said.split("//")[1].strip().rsplit(":", 1)[0], PORT
        elb = self.elb = lab.client(service="elbv2")
        balancer = elb.describe_load_balancers(Names=["web"])["LoadBalancers"][0]["LoadBalancerArn"]
        listener = elb.describe_listeners(LoadBalancerArn=balancer)["Listeners"][0]["ListenerArn"]
        first = elb.describe_target_groups(Names=["web"])["TargetGroups"][0]
        like = {name: first[name] for name in ("Protocol", "Port", "TargetType", "HealthCheckPath", "HealthCheckIntervalSeconds")}
        second = elb.create_target_group(Name="web-other", **like)["TargetGroups"][0]
        self.groups = [first["TargetGroupArn"], second["TargetGroupArn"]]
        for group in self.groups:
            elb.modify_target_group_attributes(TargetGroupArn=group, Attributes=[
                {"Key": "deregistration_delay.timeout_seconds", "Value": str(DRAIN_S)}])
        self.rule = elb.describe_rules(ListenerArn=listener)["Rules"][-1]["RuleArn"]
        self.listener = listener
        self.test_rule = elb.create_rule(
            ListenerArn=listener, Priority=1, Actions=[{"Type": "forward", "TargetGroupArn": self.groups[0]}],
            Conditions=[{"Field": "http-header", "HttpHeaderConfig": {"HttpHeaderName": "X-Test", "Values": ["yes"]}}],
        )["Rules"][0]["RuleArn"]
        wait_until("all nodes serve", lambda: self.versions() == {"1": 100})

    def deploy(self, version, *stages, **configuration):
        """Roll out tasks that respond with this version, with a pause at each of the stages."""
        known = call(self.lab, "DescribeTaskDefinition", taskDefinition="web")["taskDefinition"]["containerDefinitions"][0]
        known["environment"] = [{"name": "VERSION", "value": version}]
        call(self.lab, "RegisterTaskDefinition", family="web", containerDefinitions=[known])
        call(self.lab, "UpdateService", service="web", taskDefinition="web", loadBalancers=[{
            "targetGroupArn": self.groups[0], "containerName": "main", "containerPort": PORT, "advancedConfiguration": {
                "alternateTargetGroupArn": self.groups[1], "productionListenerRule": self.rule,
                "testListenerRule": self.test_rule, "roleArn": "arn:aws:iam::000000000000:role/ecs"}}],
            deploymentConfiguration={"bakeTimeInMinutes": 0, "lifecycleHooks": pause_at(*stages), **configuration})

    def versions(self, count=100, after=None, **headers):
        """Count the responses from each version on one connection, and so at one node. Nodes get new weights at different
        times, so `after` names a version that must have answered there first."""
        def ask():
            connection.request("GET", "/", headers=headers)
            return connection.getresponse().read().decode().split()[3]

        with contextlib.closing(http.client.HTTPConnection(*self.address, timeout=HANG_S)) as connection:
            if after:
                wait_until(f"version {after} answers", lambda: ask() == after, every=0.01)
            return collections.Counter(ask() for _ in range(count))

    def only(self, version):
        """Wait until only this version responds. Load balancer nodes lag slightly."""
        wait_until(f"only version {version} answers", lambda: set(self.versions()) == {version})

    def weights(self):
        """Return the production rule's weights, by target group."""
        action = self.elb.describe_rules(RuleArns=[self.rule])["Rules"][0]["Actions"][0]
        weights = {group["TargetGroupArn"]: group["Weight"] for group in action["ForwardConfig"]["TargetGroups"]}
        return [weights[group] for group in self.groups]


@pytest.fixture(scope="module")
def shop(lab):
    return Shop(lab)


def test_a_canary_gets_its_share_and_then_everything(lab, shop):
    with Traffic(shop.address) as requests:
        requests.wait_for(100)
        shop.deploy("2", "PRE_PRODUCTION_TRAFFIC_SHIFT", strategy="CANARY",
                    canaryConfiguration={"canaryPercent": CANARY, "canaryBakeTimeInMinutes": 0})
        tested = wait_paused(lab, "PRE_PRODUCTION_TRAFFIC_SHIFT")
        assert shop.weights() == [100, 0] and set(shop.versions()) == {"1"}
        wait_until("test traffic is the new version's", lambda: set(shop.versions(**{"X-Test": "yes"})) == {"2"})
        go_on(lab, tested)
        baking = wait_until("the canary's step", lambda: (
            now := wait_paused(lab, "PRE_PRODUCTION_TRAFFIC_SHIFT")) and traffic(now)[0][0] == CANARY and now)
        assert shop.weights() == [900, 100]
        assert abs(shop.versions(LOOKS, after="2")["2"] * 100 / LOOKS - CANARY) < 2.2
        go_on(lab, baking)
        wait_status(lab, "SUCCESSFUL")
        assert shop.weights() == [0, 100] and set(shop.versions()) == {"2"}
        requests.wait_for(100)
    assert requests.failures == [], f"{len(requests.failures)} of {requests.answered} failed: {requests.failures}"


def test_the_old_version_has_everything_again_at_once(lab, shop):
    with Traffic(shop.address) as requests:
        requests.wait_for(100)
        shop.deploy("3", "POST_PRODUCTION_TRAFFIC_SHIFT", strategy="BLUE_GREEN")
        shifted = wait_paused(lab, "POST_PRODUCTION_TRAFFIC_SHIFT")
        assert shop.weights() == [100, 0]
        shop.only("3")
        call(lab, "StopServiceDeployment", serviceDeploymentArn=shifted["serviceDeploymentArn"])
        shop.only("2")
        assert shop.weights() == [0, 100]
        wait_status(lab, "ROLLBACK_SUCCESSFUL")
        requests.wait_for(100)
    assert requests.failures == [], f"{len(requests.failures)} of {requests.answered} failed: {requests.failures}"


def test_it_waits_while_somebody_else_has_changed_the_weights(lab, shop):
    def forward(first, second):
        shop.elb.modify_listener(ListenerArn=shop.listener, DefaultActions=[{"Type": "forward", "ForwardConfig": {
            "TargetGroups": [{"TargetGroupArn": shop.groups[0], "Weight": first}, {"TargetGroupArn": shop.groups[1], "Weight": second}]}}])

    shop.deploy("4", "POST_SCALE_UP", strategy="BLUE_GREEN")
    paused = wait_paused(lab, "POST_SCALE_UP")
    forward(1, 1)
    go_on(lab, paused)
    wait_until("the service says so", lambda: "somebody else has changed" in lab.service()["events"][0]["message"])
    assert shop.weights() == [1, 1] and newest(lab)["lifecycleStage"] == "POST_SCALE_UP"
    forward(0, 1)
    wait_status(lab, "SUCCESSFUL")
    shop.only("4")
    assert shop.weights() == [100, 0]
