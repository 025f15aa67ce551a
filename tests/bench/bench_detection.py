"""Failure detection: how soon a load balancer drops a lost machine, and the false verdicts on a starved one."""
import concurrent.futures
import http.client
import random
import statistics
import threading
import time

import common  # It sets the import path for the others.
import balanced
import harness

ROUNDS = common.size(7, 1)
TASKS = common.size(6, 4)  # More than there are load balancer nodes.
NODES = ("w1", "w2", "w3")
SETTLE_S = common.size(2, 0)
REQUEST_EVERY_S = 0.002
LOOPS_PER_CPU = 50
seconds = common.size(600, 1)


def last_request(rounds):
    """A dead machine cannot record requests, so this one is only cut off from the managers, to whom it looks the same.

    Its task still passes health checks and accepts connections, so nothing but the managers' verdict ends its requests.
    """
    common.need("/usr/sbin/haproxy")
    common.detect_loss_of(common.WORKER)
    with common.running_lab("last-request", "--workers", 6) as lab:
        address = balanced.served(lab)
        lab.client().update_service(service="hello", desiredCount=TASKS)
        times = [cut_one(lab, address) for _ in range(rounds or ROUNDS)]
    return {"last_request_ms_median": round(statistics.median(times)), "last_request_ms_max": round(max(times))}


def send_requests(address, answered, ended):
    """Record when each task has last answered."""
    while not ended.wait(REQUEST_EVERY_S):
        connection = http.client.HTTPConnection(*address, timeout=harness.HANG_S)
        connection.request("GET", "/")
        answered[connection.getresponse().getheader("X-Task")] = time.monotonic()
        connection.close()


def choose_victim(lab):
    """Return a task on a worker that is no load balancer node."""
    while True:
        balanced.complete(lab, TASKS)
        for task in lab.tasks(service="hello"):
            if harness.worker_of(lab, task) not in NODES:
                return task
        balanced.deploy(lab)


def cut_one(lab, address):
    task, answered, ended = choose_victim(lab), {}, threading.Event()
    worker = harness.worker_of(lab, task)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        client = pool.submit(send_requests, address, answered, ended)
        try:
            harness.wait_until("the task gets requests", lambda: task.id in answered)
            time.sleep(SETTLE_S + random.uniform(0, 0.1))
            began = time.monotonic()
            lab.cais("cut", worker, "*")
            harness.wait_until("it gets no more", lambda: time.monotonic() > answered[task.id] + 1)
            harness.wait_until("it is replaced", lambda: task.id not in balanced.complete(lab, TASKS))
        finally:
            ended.set()
        client.result()
    lab.cais("heal")
    harness.wait_until("the worker is back", lambda: task.id not in harness.processes_of_tasks())
    return (answered[task.id] - began) * 1000


def starved(_):
    """A default lab beside busy loops. Every election raises the term, even one that fails."""
    with common.running_lab("starved") as lab:
        before, term = lab.identities(lab.web(TASKS)), lab.term()
        with common.processors_busy(LOOPS_PER_CPU):
            time.sleep(seconds)
        after = lab.identities(lab.wait_serving(TASKS))
        logs = "".join(log.read_text() for log in lab.directory.glob("m*/log"))
        return {"starved_s": seconds, "starved_tasks_replaced": sum(after.get(task) != was for task, was in before.items()),
                "starved_elections": lab.term() - term, "starved_agents_silent": logs.count(" worker.agent_silent ")}
