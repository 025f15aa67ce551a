"""Deployments that shift traffic, as JSON over HTTP: Debian's clients are older than these strategies."""
import json

import pytest

from harness import SAMPLE, TARGET, wait_until

pytestmark = pytest.mark.gate

LAB = ("--workers", "6")


def call(lab, action, **request):
    status, answer = lab.post(json.dumps(request), TARGET + action)
    assert status == 200, f"{action}: {answer}"
    return answer


def newest(lab, service="web"):
    """Return the full description of the newest service deployment."""
    briefs = call(lab, "ListServiceDeployments", service=service)["serviceDeployments"]
    arns = [briefs[0]["serviceDeploymentArn"]]
    return call(lab, "DescribeServiceDeployments", serviceDeploymentArns=arns)["serviceDeployments"][0]


def wait_paused(lab, stage, service="web"):
    """Wait until the deployment is paused at this stage."""
    def paused():
        now = newest(lab, service)
        waits = [h for h in now.get("lifecycleHookDetails", []) if h["status"] == "AWAITING_ACTION"]
        return now if now["lifecycleStage"] == stage and waits else None
    return wait_until(f"a pause at {stage}", paused)


def wait_status(lab, status, service="web"):
    return wait_until(status, lambda: (now := newest(lab, service))["status"] == status and now)


def go_on(lab, paused):
    call(lab, "ContinueServiceDeployment", serviceDeploymentArn=paused["serviceDeploymentArn"],
         hookId=paused["lifecycleHookDetails"][0]["hookId"])


def traffic(deployment):
    """Return the percentages of production and test traffic, for the new revision and the old one."""
    of = [deployment["targetServiceRevision"], *deployment["sourceServiceRevisions"]]
    return [(r["requestedProductionTrafficWeight"], r["requestedTestTrafficWeight"]) for r in of]


def pause_at(*stages):
    return [{"targetType": "PAUSE", "lifecycleStages": list(stages)}]


def definitions(lab, count):
    """Return how many tasks of each revision run and respond."""
    found = [task.definition for task in lab.wait_serving(count)]
    return {name: found.count(name) for name in found}


def test_all_at_once_step_by_step_and_back(lab):
    sample = json.loads(SAMPLE.read_text())
    lab.client().create_cluster()
    for _ in range(3):
        call(lab, "RegisterTaskDefinition", **sample)
    all_at_once = {"strategy": "BLUE_GREEN", "bakeTimeInMinutes": 0}
    call(lab, "CreateService", serviceName="web", taskDefinition="web:1", desiredCount=3,
         deploymentConfiguration=all_at_once)
    first = wait_status(lab, "SUCCESSFUL")
    assert first["lifecycleStage"] == "CLEAN_UP" and traffic(first) == [(100.0, 100.0)]
    assert definitions(lab, 3) == {"web:1": 3}

    # Blue and green run side by side. Any later leader knows the deployment's stage.
    call(lab, "UpdateService", service="web", taskDefinition="web:2",
         deploymentConfiguration=all_at_once | {"lifecycleHooks": pause_at("POST_TEST_TRAFFIC_SHIFT")})
    paused = wait_paused(lab, "POST_TEST_TRAFFIC_SHIFT")
    assert traffic(paused) == [(0.0, 100.0), (100.0, 0.0)]
    assert definitions(lab, 6) == {"web:1": 3, "web:2": 3}
    leader = lab.leader()
    lab.cais("kill", leader)
    lab.leader(among=set(lab.managers()) - {leader})
    assert wait_paused(lab, "POST_TEST_TRAFFIC_SHIFT")["lifecycleHookDetails"] == paused["lifecycleHookDetails"]
    go_on(lab, paused)
    assert traffic(wait_status(lab, "SUCCESSFUL")) == [(100.0, 100.0), (0.0, 0.0)]
    assert definitions(lab, 3) == {"web:2": 3}
    lab.cais("start", leader)

    # Shift traffic in steps, then roll back at once.
    call(lab, "UpdateService", service="web", taskDefinition="web:3", deploymentConfiguration={
        "strategy": "LINEAR", "bakeTimeInMinutes": 0, "lifecycleHooks": pause_at("PRE_PRODUCTION_TRAFFIC_SHIFT"),
        "linearConfiguration": {"stepPercent": 40, "stepBakeTimeInMinutes": 0}})
    for share in (0.0, 40.0):
        paused = wait_until(f"a pause at {share} %", lambda: (
            now := wait_paused(lab, "PRE_PRODUCTION_TRAFFIC_SHIFT")) and traffic(now)[0][0] == share and now)
        assert traffic(paused)[1][0] == 100.0 - share
        go_on(lab, paused)
    wait_until("80 %", lambda: traffic(newest(lab))[0][0] == 80.0)
    call(lab, "StopServiceDeployment", serviceDeploymentArn=paused["serviceDeploymentArn"])
    gone_back = wait_status(lab, "ROLLBACK_SUCCESSFUL")
    assert traffic(gone_back) == [(0.0, 0.0), (100.0, 100.0)]
    assert gone_back["rollback"]["serviceRevisionArn"] == gone_back["sourceServiceRevisions"][0]["arn"]
    assert definitions(lab, 3) == {"web:2": 3}
    assert lab.service()["taskDefinition"].endswith("/web:2")


def test_the_tasks_of_an_unfinished_first_deployment_stay_until_green_has_the_traffic(lab):
    lab.client().create_cluster()
    for _ in range(2):
        call(lab, "RegisterTaskDefinition", **json.loads(SAMPLE.read_text()))
    call(lab, "CreateService", serviceName="young", taskDefinition="web:1", desiredCount=2, deploymentConfiguration={
        "strategy": "BLUE_GREEN", "bakeTimeInMinutes": 0, "lifecycleHooks": pause_at("POST_SCALE_UP")})
    wait_paused(lab, "POST_SCALE_UP", "young")
    blue = set(call(lab, "ListTasks", serviceName="young")["taskArns"])
    call(lab, "UpdateService", service="young", taskDefinition="web:2")
    paused = wait_paused(lab, "POST_SCALE_UP", "young")
    assert len(blue) == 2 and blue < set(call(lab, "ListTasks", serviceName="young")["taskArns"])
    assert traffic(paused) == [(0.0, 0.0), (100.0, 100.0)]
    call(lab, "StopServiceDeployment", serviceDeploymentArn=paused["serviceDeploymentArn"])
    wait_status(lab, "ROLLBACK_SUCCESSFUL", "young")
    assert set(call(lab, "ListTasks", serviceName="young")["taskArns"]) == blue
