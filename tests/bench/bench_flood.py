"""One user floods all managers with the largest requests, while another one works and a service runs."""
import collections
import contextlib
import http.client
import json
import multiprocessing
import statistics
import threading
import time

import botocore.config
import botocore.exceptions

import common
import harness

SECONDS = common.size(120, 0.1)  # For each of the four floods, and for all together.
SECONDS_MAX = 1100  # A flood ends by itself, even if the benchmark is killed.
CONNECTIONS = common.size(96, 3)
BODY_BYTES = common.size(1000000, 10000)
TASKS = common.size(6, 1)
ALLOW = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]})
GROUP = {"logGroupName": "flood"}


class Signed(Exception):
    """Carries a request that an SDK was about to send."""


def user(lab, name):
    iam = lab.client(service="iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="all", PolicyDocument=ALLOW)
    key = iam.create_access_key(UserName=name)["AccessKey"]
    lab.catch_up()
    return harness.session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])


def client_of(session, service, address):
    return session.client(service, endpoint_url=f"http://{address}", config=botocore.config.Config(retries={"total_max_attempts": 1}))


def signed(session, address, service, operation, members):
    """Return the request as bytes, to be sent repeatedly without the SDK's overhead."""
    def intercept(request, **_):
        raise Signed(request)

    client = client_of(session, service, address)
    client.meta.events.register("before-send", intercept)
    try:
        getattr(client, operation)(**members)
    except Signed as caught:
        return caught.args[0]
    raise common.Failed(f"{operation} was not intercepted")


def floods(queue_url):
    """name -> (service, operation, members)"""
    now_ms = int(time.time() * 1000)
    lines = [{"timestamp": now_ms, "message": f"{number:074}"} for number in range(BODY_BYTES // 100)]
    metrics = [{"MetricName": f"m{number}", "Values": list(range(20))} for number in range(BODY_BYTES // 1000)]
    return {"messages": ("sqs", "send_message", {"QueueUrl": queue_url, "MessageBody": "x" * BODY_BYTES}),
            "lines": ("logs", "put_log_events", {**GROUP, "logStreamName": "flood", "logEvents": lines}),
            "metrics": ("cloudwatch", "put_metric_data", {"Namespace": "flood", "MetricData": metrics}),
            "searches": ("logs", "filter_log_events", {**GROUP, "filterPattern": "%[a-z]never%"})}


def repeat(address, request, ended, outcomes):
    """A throttled request is sent again at once, as no SDK would."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=harness.HANG_S)) as connection:
        while not ended.is_set():
            try:
                connection.request("POST", request.url.partition(address)[2], request.body, dict(request.headers))
                answer = connection.getresponse()
                body = answer.read()
                outcomes.append("done" if answer.status == 200 else "throttled" if b"Throttl" in body else
                                f"{answer.status} {body.partition(b'<RequestId')[0][:300]!r}")
            except (OSError, http.client.HTTPException) as error:
                connection.close()
                outcomes.append(repr(error))


def bystander_ms(session, addresses, cluster_arn, seconds):
    """The times of four small calls at each manager in turn; None for one that failed."""
    calls = [call for address in addresses for call in (
        lambda ecs=client_of(session, "ecs", address): ecs.tag_resource(resourceArn=cluster_arn, tags=[{"key": "a", "value": "b"}]),
        lambda metrics=client_of(session, "cloudwatch", address): metrics.put_metric_data(Namespace="a", MetricData=[{"MetricName": "a", "Value": 1}]),
        lambda logs=client_of(session, "logs", address): logs.put_log_events(
            **GROUP, logStreamName="flood", logEvents=[{"timestamp": int(time.time() * 1000), "message": "a"}]),
        lambda logs=client_of(session, "logs", address): logs.describe_log_streams(**GROUP))]
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        for call in calls:
            began = time.monotonic()
            try:
                call()
                yield (time.monotonic() - began) * 1000
            except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError) as error:
                common.progress(f"the bystander: {error}")
                yield None
            time.sleep(0.05)


def send_flood(requests, ended, results):
    stops, outcomes = threading.Event(), []
    threads = [threading.Thread(target=repeat, args=(*requests[number % len(requests)], stops, outcomes), daemon=True)
               for number in range(CONNECTIONS)]
    for thread in threads:
        thread.start()
    ended.wait(SECONDS_MAX)
    stops.set()
    for thread in threads:
        thread.join()
    results.put(collections.Counter(outcomes))


def flood(requests, bystander):
    """requests: pairs of an address and a request. Returns the figures.

    The flood has a process of its own. Otherwise the bystander's times would include its waits for the interpreter's lock.
    """
    ended, results = multiprocessing.Event(), multiprocessing.Queue()
    flooder = multiprocessing.Process(target=send_flood, args=(requests, ended, results), daemon=True)
    flooder.start()
    try:
        times = list(bystander)
    finally:
        ended.set()
    counts, answered = results.get(timeout=2 * harness.HANG_S), [each for each in times if each is not None]
    flooder.join()
    if not counts["done"] or not answered:
        raise common.Failed(f"the flood: {dict(counts)}; {len(answered)} calls of the bystander were answered")
    done, throttled = counts.pop("done"), counts.pop("throttled", 0)
    for failure, count in counts.most_common(3):
        common.progress(f"{count} times: {failure}")
    return {"done": done, "throttled": throttled, "failed": counts.total(), "bystander_failed": times.count(None),
            "bystander_p50_ms": round(statistics.median(answered)), "bystander_max_ms": round(max(answered))}


def run(rounds):
    """rounds: the seconds of each flood."""
    figures = {}
    with common.running_lab("flood", "--workers", "3") as lab:
        lab.web(TASKS)
        tasks = {task.id for task in lab.wait_serving(TASKS)}
        addresses = [manager["api"] for manager in lab.managers().values()]
        queue_url = lab.client(service="sqs").create_queue(QueueName="flood", Attributes={"MessageRetentionPeriod": "60"})["QueueUrl"]
        lab.client(service="logs").create_log_group(**GROUP)
        lab.client(service="logs").create_log_stream(**GROUP, logStreamName="flood")
        heavy, light = user(lab, "heavy"), user(lab, "light")
        requests = {name: [(address, signed(heavy, address, *call)) for address in addresses] for name, call in floods(queue_url).items()}
        requests["all"] = [pair for pairs in requests.values() for pair in pairs]
        cluster_arn = lab.service()["clusterArn"]
        for name, pairs in requests.items():
            term = lab.term()
            found = flood(pairs, bystander_ms(light, addresses, cluster_arn, rounds or SECONDS))
            found["elections"] = lab.term() - term
            common.progress(f"{name}: {found}")
            figures |= {f"flood_{name}_{key}": value for key, value in found.items()}
        figures["flood_tasks_replaced"] = len(tasks - {task.id for task in lab.tasks()})
    return figures
