"""10,000 rules and schedules: what they cost the leader while none is due, and how long after its second a due task is placed."""
import concurrent.futures
import contextlib
import datetime
import json
import statistics
import time
from typing import Any

import common
import harness

COUNT = common.size(10000, 4)
CLIENTS = common.size(8, 2)
ROUNDS = common.size(15, 1)
WINDOW_S = common.size(10, 0.05)
ROLE = "arn:aws:iam::000000000000:role/runner"
TARGET = {"Arn": "arn:aws:ecs:us-east-1:000000000000:cluster/default", "RoleArn": ROLE, "EcsParameters": {"TaskDefinitionArn": "job"}}


def run(rounds: int | None) -> dict[str, float]:
    with common.running_lab("schedules", "--workers", "3") as lab:
        leader = lab.managers()[lab.leader()]
        prepare(lab)
        without = idle_percent(leader["pid"])
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(lambda first: fill(leader["api"], range(first, COUNT, CLIENTS)), range(CLIENTS)))
        late_ms = lateness_ms(lab, leader["api"], rounds or ROUNDS)
        harness.wait_until("the tasks have ended", lambda: not lab.client().list_tasks()["taskArns"], 30)
        with_all = idle_percent(leader["pid"])
        common.check_undisturbed(lab.leader() == leader["name"], "the leader has changed")
    return {"schedules_count": COUNT, "schedules_none_cpu_pct": without, "schedules_idle_cpu_pct": with_all,
            "schedules_placed_p50_ms": round(statistics.median(late_ms)), "schedules_placed_max_ms": round(max(late_ms))}


def prepare(lab: harness.Lab) -> None:
    iam, ecs = lab.client(service="iam"), lab.client()
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": ["events.amazonaws.com", "scheduler.amazonaws.com"]}}
    iam.create_role(RoleName="runner", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": trust}))
    iam.attach_role_policy(RoleName="runner", PolicyArn="arn:aws:iam::aws:policy/service-role/AmazonEC2ContainerServiceEventsRole")
    ecs.create_cluster()
    ecs.register_task_definition(family="job", containerDefinitions=[{"name": "job", "image": "busybox", "memory": 16, "command": ["/bin/true"]}])


def post(api: common.Api, path: str, body: dict[str, Any], action: str = "") -> None:
    kind = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": f"AWSEvents.{action}"} if action else {"Content-Type": "application/json"}
    status, answer = api.request("POST", path, json.dumps(body), {**harness.SIGNED, **kind})
    if status != 200:
        raise common.Failed(f"{action or path}: {status} {answer}")


def schedule(api: common.Api, name: str, expression: str, zone: str = "UTC") -> None:
    post(api, f"/schedules/{name}", {"ScheduleExpression": expression, "ScheduleExpressionTimezone": zone, "FlexibleTimeWindow": {"Mode": "OFF"},
                                     "Target": TARGET})


def fill(address: str, numbers: range) -> None:
    """Half are schedules, a quarter rules with a rate, and a quarter rules with a pattern. None is due within a day."""
    month = (time.gmtime().tm_mon + 5) % 12 + 1
    with contextlib.closing(common.Api(address)) as api:
        for number in numbers:
            name = f"idle-{number}"
            if number % 2:
                schedule(api, name, f"cron({number % 60} 3 1 {month} ? *)", "Europe/Lisbon")
                continue
            when = {"ScheduleExpression": "rate(7 days)"} if number % 4 else {"EventPattern": json.dumps({"source": [name]})}
            post(api, "/", {"Name": name, **when}, "PutRule")
            post(api, "/", {"Rule": name, "Targets": [{"Id": "t", **TARGET}]}, "PutTargets")


def idle_percent(pid: int) -> float:
    """Percent of one core, for all threads of the process."""
    began, before = time.monotonic_ns(), common.processor_ns(pid)
    time.sleep(WINDOW_S)
    return round(100 * (common.processor_ns(pid) - before) / (time.monotonic_ns() - began), 2)


def lateness_ms(lab: harness.Lab, address: str, rounds: int) -> list[float]:
    """A task's createdAt is when the leader has placed it."""
    ecs, first = lab.client(), int(time.time()) + common.size(3, 1)
    seconds = range(first, first + rounds)
    with contextlib.closing(common.Api(address)) as api:
        for second in seconds:
            schedule(api, str(second), f"at({datetime.datetime.fromtimestamp(second, datetime.timezone.utc):%Y-%m-%dT%H:%M:%S})")
    time.sleep(max(0, seconds[-1] + common.size(1, 0) - time.time()))

    def task_of(second: int) -> list[str]:
        return [arn for status in ("RUNNING", "STOPPED") for arn in ecs.list_tasks(startedBy=f"chronos-schedule/{second}", desiredStatus=status)["taskArns"]]
    arns = [harness.wait_until(f"the task of {second}", lambda second=second: task_of(second), 10)[0] for second in seconds]
    return [1000 * (ecs.describe_tasks(tasks=[arn])["tasks"][0]["createdAt"].timestamp() - second) for arn, second in zip(arns, seconds)]
