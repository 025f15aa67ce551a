"""What it costs the leader of three managers to measure 10,000 containers individually every ten seconds, and how soon
after the end of a period a webhook receives an alarm meanwhile. The workers are those of c1m, which invent their tasks'
usage."""
import contextlib
import http.server
import json
import threading
import time
import urllib.request
from collections.abc import Iterator

import bench_c1m
import clusters
import common
import harness

PERIOD_S = 10
PERIODS = common.size(2, 1)
TASKS_OF_SERVICE = common.size(100, 3)
TASKS_OF_WORKER = 100
SERIES_OF_TASK = 20  # Ten for the task, and ten for its container.
tasks = common.size(10_000, 3)


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if body["Type"] == "SubscriptionConfirmation":
            urllib.request.urlopen(body["SubscribeURL"], timeout=30).close()
            self.server.is_subscribed = True
        else:
            self.server.heard.append(time.time())
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def serving(handler: type) -> Iterator[http.server.HTTPServer]:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def run_tasks(api: common.Api, hollow: bench_c1m.Hollow) -> None:
    workers = max(len(bench_c1m.ZONES), tasks // TASKS_OF_WORKER)
    api.ask("CreateCluster", settings=[{"name": "containerInsights", "value": "enhanced"}])
    hollow.begin(workers, measures=True)
    bench_c1m.wait("the workers are registered", lambda: bench_c1m.cluster(api)["registeredContainerInstancesCount"] == workers)
    api.ask("RegisterTaskDefinition", **bench_c1m.DEFINITION)
    for number in range(tasks // TASKS_OF_SERVICE):
        api.ask("CreateService", serviceName=f"s{number}", taskDefinition="c1m", desiredCount=TASKS_OF_SERVICE)


def watch(address: str, hook: http.server.HTTPServer) -> None:
    sns = common.client(address, "sns")
    topic = sns.create_topic(Name="bench")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=f"http://127.0.0.1:{hook.server_port}/")
    harness.wait_until("the hook is subscribed", lambda: hook.is_subscribed, 30)
    common.client(address, "cloudwatch").put_metric_alarm(
        AlarmName="bench", Namespace="Bench", MetricName="Turn", Statistic="Maximum", Period=PERIOD_S, EvaluationPeriods=1, Threshold=0,
        ComparisonOperator="GreaterThanThreshold", AlarmActions=[topic], OKActions=[topic])


def measure(address: str, hook: http.server.HTTPServer) -> dict[str, float]:
    """Whole periods, starting in the middle of one, each with a sample that changes the alarm."""
    cloudwatch, late = common.client(address, "cloudwatch"), []
    time.sleep(common.size((PERIOD_S / 2 - time.time()) % PERIOD_S, 0))
    began, spent = time.time(), clusters.processor_us(address)
    for turn in range(PERIODS):
        cloudwatch.put_metric_data(Namespace="Bench", MetricData=[{"MetricName": "Turn", "Value": turn % 2, "StorageResolution": 1}])
        end = (time.time() // PERIOD_S + 1) * PERIOD_S
        harness.wait_until("the hook has heard", lambda turn=turn: len(hook.heard) > turn, 3 * PERIOD_S)
        late.append(hook.heard[turn] - end)
        time.sleep(common.size(max(0, began + (turn + 1) * PERIOD_S - time.time()), 0))
    return {"measuring_leader_core_percent": (clusters.processor_us(address) - spent) / (time.time() - began) / 1e4,
            "alarm_to_webhook_max_ms": max(late) * 1000}


def run() -> dict[str, float]:
    with serving(Hook) as hook, common.scratch("measuring") as path:
        hook.heard, hook.is_subscribed = [], False
        flags = ("--metrics-every-ms", common.size(PERIOD_S, 1) * 1000, "--notify", f"127.0.0.1:{hook.server_port}")
        with clusters.Managers(path, flags) as managers, bench_c1m.Hollow(path, managers) as hollow:
            leader = managers.begin_three()
            address = f"{managers.host(leader)}:{managers.port}"
            run_tasks(managers.api(leader), hollow)
            watch(address, hook)
            harness.wait_until("all are measured", lambda: harness.exposed(address)["cais_metric_series"] >= SERIES_OF_TASK * tasks, 90, every=common.size(1, 0.1))
            figures = measure(address, hook)
            exposed = harness.exposed(address)
            common.check_undisturbed(exposed["cais_metric_samples_dropped_total"] == 0 and exposed["cais_is_leader"],
                                     "samples were dropped, or the leader has changed")
            return figures | {"measuring_series": exposed["cais_metric_series"]}
