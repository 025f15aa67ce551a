"""Log lines that have a single copy get a second one."""
import contextlib
import re
import shutil
import time

import pytest

import managers
from harness import wait_until

GROUP = {"logGroupName": "app"}
LINES = [f"line {number}" for number in range(3000)]


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    with contextlib.ExitStack() as stack:
        stack.callback(made.end)
        made.three()
        logs = made.client("m1", service="logs")
        logs.create_log_group(**GROUP)
        for stream in "kept", "empty", "deleted":
            logs.create_log_stream(**GROUP, logStreamName=stream)
        yield made


def put(cluster, stream):
    events = [{"timestamp": int(time.time() * 1000), "message": line + " " * 300} for line in LINES]
    cluster.client("m1", service="logs").put_log_events(**GROUP, logStreamName=stream, logEvents=events)


def lose_logs(cluster, name):
    cluster.stop(name)
    shutil.rmtree(cluster.path / name / "logs")


def copied(cluster, name):
    return sum(map(int, re.findall(r"logs.copied lines=(\d+)", cluster.log(name))))


def stored(cluster, at):
    logs = cluster.client(at, service="logs")
    pages = logs.get_paginator("filter_log_events").paginate(**GROUP)
    return ([event["message"].strip() for page in pages for event in page["events"]],
            sorted(each["logStreamName"] for each in logs.describe_log_streams(**GROUP)["logStreams"]))


def test_lines_that_one_manager_has_survive_its_loss(cluster):
    cluster.stop("m3")
    put(cluster, "kept")
    put(cluster, "deleted")
    cluster.client("m1", service="logs").delete_log_stream(**GROUP, logStreamName="deleted")
    lose_logs(cluster, "m2")
    cluster.again("m2")
    cluster.again("m3")
    wait_until("m1 has sent its lines", lambda: copied(cluster, "m1"))
    assert copied(cluster, "m1") == len(LINES)
    cluster.kill("m1")
    cluster.leader()
    assert stored(cluster, "m2") == (LINES, ["empty", "kept"])


@pytest.mark.slow
def test_lines_are_copied_again_when_the_holder_of_the_second_copy_is_removed(cluster):
    cluster.stop("m3")
    put(cluster, "kept")
    cluster.again("m3")
    wait_until("m1 has finished its file", lambda: list((cluster.path / "m1/logs").glob("*.lines")))
    progress = (cluster.path / "m1/logs/copied").read_bytes()
    wait_until("it has checked that", lambda: (cluster.path / "m1/logs/copied").read_bytes() != progress)
    assert not copied(cluster, "m1")
    cluster.kill("m2")
    wait_until("m2 is removed", lambda: cluster.run_cais("m1", "managers", "remove", "m2", "--force", check=False))
    wait_until("m1 has sent its lines", lambda: copied(cluster, "m1") == len(LINES))
    lose_logs(cluster, "m1")
    cluster.again("m1")
    cluster.leader()
    assert stored(cluster, "m3")[0] == LINES
