"""Log lines from tasks and clients are stored on all managers, and survive the loss of a worker, a zone or the leader."""
import re
import time

import pytest

import log_load
from harness import wait_until

LAB = ("--workers", "4", "--runtime", "process")
GROUP = "/ecs/web"


def messages(lab, at=None, **wanted):
    logs = lab.client(at, service="logs")
    pages = logs.get_paginator("filter_log_events").paginate(logGroupName=GROUP, **wanted)
    return [event["message"] for page in pages for event in page["events"]]


def test_events_are_put_at_one_manager_and_read_at_all(lab):
    logs = lab.client(service="logs")
    logs.create_log_group(logGroupName=GROUP)
    logs.create_log_stream(logGroupName=GROUP, logStreamName="a/b")
    with pytest.raises(logs.exceptions.ResourceAlreadyExistsException):
        logs.create_log_stream(logGroupName=GROUP, logStreamName="a/b")
    assert logs.describe_log_groups(logGroupNamePrefix=GROUP)["logGroups"][0]["storedBytes"] == 0
    now = int(time.time() * 1000)
    logs.put_log_events(logGroupName=GROUP, logStreamName="a/b", logEvents=[
        {"timestamp": now + i, "message": f"{'ERROR' if i % 10 == 7 else 'INFO'} {i}"} for i in range(100)])
    for manager in lab.managers().values():
        other = lab.client(manager["api"], service="logs")
        assert messages(lab, manager["api"]) == [f"{'ERROR' if i % 10 == 7 else 'INFO'} {i}" for i in range(100)]
        assert messages(lab, manager["api"], filterPattern="ERROR", limit=3) == [f"ERROR {i}" for i in range(7, 100, 10)]
        stream, = other.describe_log_streams(logGroupName=GROUP)["logStreams"]
        assert (stream["logStreamName"], stream["firstEventTimestamp"], stream["lastEventTimestamp"]) == ("a/b", now, now + 99)
    wait_until("the lines are counted", lambda: logs.describe_log_groups(logGroupNamePrefix=GROUP)["logGroups"][0]["storedBytes"] >= 700)
    last = logs.get_log_events(logGroupName=GROUP, logStreamName="a/b", limit=2)
    assert [event["message"] for event in last["events"]] == ["INFO 98", "INFO 99"]
    before = logs.get_log_events(logGroupName=GROUP, logStreamName="a/b", limit=2, nextToken=last["nextBackwardToken"])
    assert [event["message"] for event in before["events"]] == ["INFO 96", "ERROR 97"]
    end = logs.get_log_events(logGroupName=GROUP, logStreamName="a/b", nextToken=last["nextForwardToken"])
    assert not end["events"] and end["nextForwardToken"] == last["nextForwardToken"]
    logs.delete_log_stream(logGroupName=GROUP, logStreamName="a/b")
    assert not messages(lab) and not logs.describe_log_streams(logGroupName=GROUP)["logStreams"]
    with pytest.raises(logs.exceptions.ResourceNotFoundException):
        logs.get_log_events(logGroupName=GROUP, logStreamName="a/b")


def test_events_expire_by_the_retention_of_their_group(lab):
    logs, group, day_ms = lab.client(service="logs"), {"logGroupName": "short"}, 86_400_000
    logs.create_log_group(**group)
    logs.create_log_stream(**group, logStreamName="a")
    for days in (4, 2):
        logs.put_log_events(**group, logStreamName="a", logEvents=[{"timestamp": int(time.time() * 1000) - days * day_ms, "message": str(days)}])
    for days, retained in ((5, ["4", "2"]), (3, ["2"])):
        logs.put_retention_policy(**group, retentionInDays=days)
        lab.catch_up()
        assert [event["message"] for event in logs.get_log_events(**group, logStreamName="a")["events"]] == retained
    logs.delete_log_group(**group)


def test_a_group_can_be_used_at_any_manager_as_soon_as_it_is_made(lab):
    clients = [lab.client(manager["api"], service="logs", attempts=1) for manager in lab.managers().values()]
    for i in range(18):
        clients[i % 3].create_log_group(logGroupName=f"new-{i}")
        clients[i // 3 % 3].create_log_stream(logGroupName=f"new-{i}", logStreamName="a")


def test_lines_wait_while_no_manager_is_there_and_what_does_not_fit_is_counted(lab):
    go, count = lab.directory / "go", 100000
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family="waits", containerDefinitions=[{
        "name": "main", "image": "busybox", "memory": 64,
        "command": ["sh", "-c", f"echo 0; until [ -e {go} ]; do sleep 0.1; done; seq {count}"],
        "logConfiguration": log_load.log_configuration(
            "/waits", **{"awslogs-stream-prefix": "web", "max-buffer-size": "64k"})}])
    task = ecs.run_task(taskDefinition="waits")["tasks"][0]["taskArn"].rsplit("/", 1)[1]
    first, = wait_until("the first line is there", lambda: list(log_load.events(lab, "/waits")))
    assert first["logStreamName"] == f"web/main/{task}"
    managers = lab.managers()
    for name in managers:
        lab.cais("kill", name)
    go.touch()
    wait_until("the task has run to its end", lambda: any(
        path.read_text().endswith(f"\n{count}\n") for path in lab.directory.glob(f"w*/tasks/{task}/main.stdout.log")))
    back_ms = log_load.now_ms()
    for name in managers:
        lab.cais("start", name)
    found = wait_until("the last line is there", lambda: [
        events for events in [list(log_load.events(lab, "/waits"))] if events and events[-1]["message"] == str(count)])[0]
    due = dropped = 0
    for event in found:
        told = re.fullmatch(r"\[cais: (\d+) lines were dropped before they could be sent\]", event["message"])
        assert told or event["message"] == str(due)
        due += int(told[1]) if told else 1
        dropped += int(told[1]) if told else 0
    assert dropped > 0 and found[-1]["timestamp"] <= back_ms
    wait_until("the worker's log has the same count", lambda: dropped == sum(
        int(lines) for log in lab.directory.glob("w*/log") for lines in re.findall(r"logs.behind lines=(\d+)", log.read_text())))


def test_a_blocking_container_waits_for_the_managers_and_loses_no_line(lab):
    go, count = lab.directory / "go-blocking", 500  # Lines of 100 kB: more than its files hold.
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family="blocks", containerDefinitions=[{
        "name": "main", "image": "busybox", "memory": 64,
        "command": ["sh", "-c", f"echo 0; until [ -e {go} ]; do sleep 0.1; done; seq -f %-100000g {count}"],
        "logConfiguration": log_load.log_configuration("/blocks", **{"mode": "blocking", "max-buffer-size": "64k"})}])
    task = ecs.run_task(taskDefinition="blocks")["tasks"][0]["taskArn"].rsplit("/", 1)[1]
    wait_until("the first line is there", lambda: list(log_load.events(lab, "/blocks")))
    managers = lab.managers()
    for name in managers:
        lab.cais("kill", name)
    go.touch()
    wait_until("its files are nearly full", lambda: sum(
        path.stat().st_size for path in lab.directory.glob(f"w*/*/{task}/main.stdout*.log")) > 28 << 20)
    for name in managers:
        lab.cais("start", name)
    wait_until("it has ended, and all is sent", lambda: not list(lab.directory.glob(f"w*/shipping/{task}")))
    assert [event["message"].strip() for event in log_load.events(lab, "/blocks")] == list(map(str, range(count + 1)))


def test_no_line_is_missed_or_shown_twice_while_a_worker_a_zone_and_the_leader_go(lab):
    log_load.outlive_faults(lab, per_worker=2, lines_per_s=400, between_ms=1000, is_timed=False)
