"""`cais cost` adds up what real tasks reserve and use, though the leader dies and the service is deleted."""
import csv
import io
import json
import os
import time

import pytest

from harness import wait_until

LAB = ("--zones", "1", "--workers", "2", "--capacity-providers", ",FARGATE_SPOT", "--runtime", "process")
SPOT = [{"capacityProvider": "FARGATE_SPOT", "weight": 1}]


@pytest.fixture(scope="module", autouse=True)
def entries_each_second():
    os.environ["CAIS_METRICS_EVERY_MS"] = "1000"
    yield
    del os.environ["CAIS_METRICS_EVERY_MS"]


def cost(lab, *words, code=0):
    done = lab.run_cais("cost", *words, "--dir", lab.directory)
    assert done.returncode == code, done.stdout + done.stderr
    return done


def report(lab, *words):
    return json.loads(cost(lab, *words, "--since", "2h", "--json").stdout)


def define(ecs, family, *command, **task):
    ecs.register_task_definition(family=family, containerDefinitions=[
        {"name": "main", "image": "busybox", "command": list(command), "stopTimeout": 1}], **task)


def test_costs_are_those_of_the_tasks_own_times(lab):
    ecs = lab.client()
    ecs.create_cluster()
    ecs.put_cluster_capacity_providers(cluster="default", capacityProviders=["FARGATE_SPOT"], defaultCapacityProviderStrategy=[])
    define(ecs, "idle", "sleep", "600", cpu="1024", memory="2048")
    define(ecs, "short", "sleep", "0.3", cpu="256", memory="512", networkMode="awsvpc")
    ecs.create_service(serviceName="-idle", taskDefinition="idle", desiredCount=1, launchType="EC2")
    short = ecs.run_task(taskDefinition="short", capacityProviderStrategy=SPOT, networkConfiguration={
        "awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}})["tasks"][0]["taskArn"]

    wait_until("the short one has stopped", lambda: ecs.describe_tasks(tasks=[short])["tasks"][0]["lastStatus"] == "STOPPED")
    seen_stopped = {short: time.time()}
    assert "cais cost prices set" in cost(lab).stderr
    assert "needs --currency" in cost(lab, "prices", "set", "--vcpu", "1", code=1).stderr
    assert "with a decimal point" in cost(lab, "prices", "set", "--vcpu", "0,04", code=2).stderr
    assert "launch-type" in cost(lab, "--by", "team", code=2).stderr
    cost(lab, "prices", "set", "--currency", "eur", "--vcpu", "3600", "--gb", "360")  # 1 and 0.1 a second.
    assert "1800" in cost(lab, "prices", "set", "--spot", "--vcpu", "1800").stdout
    assert "no worker is in the zone US-EAST-1A" in cost(lab, "prices", "set", "--zone", "US-EAST-1A", "--vcpu", "1").stderr
    assert not cost(lab, "prices", "set", "--zone", "us-east-1a", "--gpu", "1").stderr
    for zone in ("US-EAST-1A", "us-east-1a"):
        cost(lab, "prices", "remove", "--zone", zone)

    advice, = wait_until("there is advice", lambda: report(lab, "advice", "--after", "1s", "--service=-idle").get("advice"))
    assert (advice["cpu"], advice["advisedCpu"]) == (1024, 128)
    assert 0 < advice["peakMemory"] < advice["advisedMemory"] < 256 and advice["saving"] > 0
    assert "would have saved" in cost(lab, "advice", "--after", "1s").stdout

    leader = lab.leader()
    lab.cais("kill", leader)
    idle, = ecs.list_tasks(serviceName="-idle")["taskArns"]
    killed = time.time()

    def recorded_until():
        done = lab.run_cais("cost", "--json", "--dir", lab.directory)
        return json.loads(done.stdout).get("recordedUntil", 0) if done.returncode == 0 else 0
    wait_until("the next leader records usage", lambda: recorded_until() > killed + 1)
    ecs.delete_service(service="-idle", force=True)

    def stopped():
        tasks = ecs.describe_tasks(tasks=[idle, short])["tasks"]
        return all(task["lastStatus"] == "STOPPED" for task in tasks) and tasks
    tasks = wait_until("both have stopped", stopped)
    seen = seen_stopped[idle] = time.time()
    until_seen = {task["taskArn"]: seen_stopped[task["taskArn"]] - task["createdAt"].timestamp() for task in tasks}
    seconds = {task["taskArn"]: (task["stoppedAt"] - task["createdAt"]).total_seconds() for task in tasks}
    wait_until("their ends are recorded", lambda: recorded_until() > seen)

    def whole():
        found = report(lab, "--by", "service,launch-type,spot,zone")
        return not found["periods"][0]["missingSeconds"] and found
    found = wait_until("there is no gap", whole)
    rows = {row.get("service") or row["family"]: row for row in found["rows"]}
    assert found["silentManagers"] == [leader] and found["currency"] == "EUR"
    assert [(row["launchType"], row["spot"], row["zone"]) for row in (rows["-idle"], rows["short"])] == [
        ("EC2", False, "us-east-1a"), ("FARGATE", True, "us-east-1a")]
    # A task counts until the managers know that it has stopped, which is a moment after it has.
    for name, arn, a_second in (("-idle", idle, 1 + 2 * 0.1), ("short", short, 0.25 * 0.5 + 0.5 * 0.1)):
        counted = rows[name]["taskHours"] * 3600
        assert max(seconds[arn] / 2, seconds[arn] - 1) < counted < until_seen[arn] + 1
        assert rows[name]["cost"] == pytest.approx(counted * a_second, abs=0.01)
    assert 0 < rows["-idle"]["usedGbHours"] < rows["-idle"]["gbHours"] / 10

    sheet = list(csv.DictReader(io.StringIO(cost(lab, "--since", "2h", "--by", "service, hour", "--csv").stdout)))
    assert sum(float(line["cost"]) for line in sheet if line["service"] == "'-idle") == pytest.approx(rows["-idle"]["cost"])
    assert "family:short" in cost(lab, "--since", "2h").stdout
    assert "no prices are set" in cost(lab, "prices", "remove", "--all").stdout
