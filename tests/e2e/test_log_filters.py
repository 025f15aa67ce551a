"""Tasks' log lines are counted once and raise an alarm, and `cais logs` shows them after their worker is destroyed."""
import datetime
import os
import subprocess
import time

import pytest

import harness
from harness import wait_until

pytestmark = pytest.mark.slow

LAB = ("--workers", "1")
GROUP = "/ecs/shop"
LINES = 60
WRITES = (f"i=0; while [ $i -lt {LINES} ]; do echo GET /$((i % 2)) $i; echo ERROR $i >&2; i=$((i+1)); sleep 0.05; done; "
          "while true; do echo ERROR again >&2; sleep 0.5; done")
WRITTEN = [f"GET /{i % 2} {i}" for i in range(LINES)]


@pytest.fixture(scope="module", autouse=True)
def points_each_two_seconds():
    os.environ["CAIS_METRICS_EVERY_MS"] = "2000"
    yield
    del os.environ["CAIS_METRICS_EVERY_MS"]


def put_filter(logs, name, pattern, value, **more):
    logs.put_metric_filter(logGroupName=GROUP, filterName=name, filterPattern=pattern, metricTransformations=[
        {"metricNamespace": "shop", "metricName": name, "metricValue": value, **more}])


@pytest.fixture(scope="module")
def task(lab):
    """The id of a task that writes to a group with filters."""
    logs, ecs = lab.client(service="logs"), lab.client()
    logs.create_log_group(logGroupName=GROUP)
    put_filter(logs, "errors", "ERROR", "1", defaultValue=0)
    put_filter(logs, "ms", "[method = GET, path, ms]", "$ms", dimensions={"Path": "$path"}, unit="Milliseconds")
    lab.client(service="cloudwatch").put_metric_alarm(
        AlarmName="errors", Namespace="shop", MetricName="errors", Statistic="Sum", Period=10, EvaluationPeriods=1,
        Threshold=0, ComparisonOperator="GreaterThanThreshold")
    ecs.create_cluster()
    ecs.register_task_definition(family="shop", containerDefinitions=[
        {"name": "main", "image": "busybox", "memory": 64, "command": ["sh", "-c", WRITES], "logConfiguration": {
            "logDriver": "awslogs", "options": {"awslogs-group": GROUP, "awslogs-region": "us-east-1", "awslogs-stream-prefix": "a/b"}}}])
    return ecs.run_task(taskDefinition="shop")["tasks"][0]["taskArn"].rsplit("/", 1)[1]


def events(lab, pattern):
    return [event["message"] for event in lab.client(service="logs").filter_log_events(logGroupName=GROUP, filterPattern=pattern)["events"]]


def counted(lab, path):
    """Return the number of samples for a path, and their sum."""
    now = datetime.datetime.now(datetime.timezone.utc)
    points = lab.client(service="cloudwatch").get_metric_statistics(
        Namespace="shop", MetricName="ms", Dimensions=[{"Name": "Path", "Value": path}], Unit="Milliseconds", Period=60,
        Statistics=["SampleCount", "Sum"], StartTime=now - datetime.timedelta(hours=1), EndTime=now + datetime.timedelta(minutes=2))["Datapoints"]
    return sum(point["SampleCount"] for point in points), sum(point["Sum"] for point in points)


def test_batches_may_be_as_full_as_in_aws(lab):
    """10,000 events of 1 MiB together, each counted with 26 bytes more; 1,000 metrics with nine dimensions each."""
    logs, now = lab.client(service="logs"), int(time.time() * 1000)
    logs.create_log_group(logGroupName="full")
    logs.create_log_stream(logGroupName="full", logStreamName="one")
    logs.put_log_events(logGroupName="full", logStreamName="one", logEvents=[{"timestamp": now, "message": "é" * 39}] * 10000)
    assert len(logs.get_paginator("filter_log_events").paginate(logGroupName="full").build_full_result()["events"]) == 10000
    metrics = lab.client(service="cloudwatch")
    metrics.put_metric_data(Namespace="full", MetricData=[
        {"MetricName": "m", "Value": 1, "Dimensions": [{"Name": name, "Value": "v"} for name in "abcdefghi"]}] * 1000)
    assert len(metrics.list_metrics(Namespace="full")["Metrics"]) == 1


def test_a_pattern_that_takes_too_long_is_refused(lab):
    """Otherwise the request would get an empty response or none, and keep the managers busy long afterwards."""
    logs = lab.client(service="logs", attempts=1)
    logs.create_log_group(logGroupName="slow")
    logs.create_log_stream(logGroupName="slow", logStreamName="one")
    for _ in range(10):
        logs.put_log_events(logGroupName="slow", logStreamName="one",
                            logEvents=[{"timestamp": int(time.time() * 1000), "message": "a" * 60 + "-b"}] * 10000)
    with pytest.raises(logs.exceptions.InvalidParameterException, match="takes too long"):
        logs.filter_log_events(logGroupName="slow", filterPattern="%^a*a*a*a*a*a*a*a*a*b%")
    logs.delete_log_group(logGroupName="slow")


def test_each_event_counts_once_though_the_leader_dies(lab, task):
    wait_until("the first lines are counted", lambda: counted(lab, "/0")[0])
    lab.cais("kill", lab.leader())
    wait_until("all lines are there", lambda: events(lab, "%^GET /[01] %") == WRITTEN)
    logs = lab.client(service="logs")
    logs.create_log_stream(logGroupName=GROUP, logStreamName="put")
    logs.put_log_events(logGroupName=GROUP, logStreamName="put", logEvents=[{"timestamp": int(time.time() * 1000), "message": "GET /put 7"}] * 300)
    wait_until("all is counted", lambda: all(counted(lab, path)[0] >= least for path, least in (("/put", 300), ("/0", 30), ("/1", 30))))
    assert counted(lab, "/put") == (300, 2100)
    assert counted(lab, "/0") == (LINES / 2, sum(range(0, LINES, 2)))
    assert counted(lab, "/1") == (LINES / 2, sum(range(1, LINES, 2)))


def test_logs_are_followed_where_the_worker_is_not_known(lab, task):
    wait_until("all lines are there", lambda: events(lab, "again"))
    before = len(events(lab, "ERROR"))
    line = ["timeout", harness.HANG_S, harness.CAIS, "logs", "--dir", lab.directory, "--worker", "gone", "--follow", "--stderr", task]
    with subprocess.Popen([str(word) for word in line], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as follower:
        try:
            seen = [follower.stdout.readline() for _ in range(before + 3)]
        finally:
            follower.terminate()
    assert seen == [f"ERROR {i}\n" for i in range(LINES)] + ["ERROR again\n"] * (before + 3 - LINES)


def test_lines_of_errors_raise_an_alarm(lab, task):
    cloudwatch = lab.client(service="cloudwatch")
    wait_until("the alarm", lambda: cloudwatch.describe_alarms()["MetricAlarms"][0]["StateValue"] == "ALARM")


def test_logs_are_shown_when_the_worker_has_burned_down(lab, task):
    def logs(*words):
        return lab.run_cais("logs", "--dir", lab.directory, *words)

    assert logs(task).stdout.splitlines() == WRITTEN and "log group" not in logs(task).stderr
    worker, = lab.workers()
    lab.cais("kill", worker)
    shown = logs("--follow", task[:20])
    assert (shown.returncode, shown.stdout.splitlines()) == (0, WRITTEN) and GROUP in shown.stderr and "\nERROR 0\n" in shown.stderr
    last = logs("--worker", "gone", "--both", "--tail", "2", "-c", "main", task)
    assert last.stdout.splitlines() == WRITTEN[-2:] + ["ERROR again"] * 2
    other = logs("--worker", "gone", "-c", "other", task)
    assert other.returncode == 1 and "there is no worker gone" in other.stderr
