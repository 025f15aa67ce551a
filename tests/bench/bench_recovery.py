"""From SIGKILL of a worker and its tasks until all of them are RUNNING on other workers.

The time starts before the lab gets the command. It ends when DescribeServices shows the desired number running and
DescribeTasks shows each as RUNNING, none on the lost worker. Both are polled every 20 ms.
"""
import random
import statistics
import time

import common
import harness

ROUNDS = common.size(7, 1)
TASKS = common.size(12, 2)
EVERY_S = 0.02
SETTLE_S = common.size(1, 0)  # A worker that has just registered has not answered enough probes.
RECOVERY_MAX_S = 60


def run(rounds):
    common.detect_loss_of(common.WORKER)
    times = []
    with common.running_lab("recovery") as lab:
        lab.web(TASKS)
        api = common.Api(f"127.0.0.1:{lab.port}")
        for _ in range(rounds or ROUNDS):
            times.append(one(lab, api))
        api.close()
    return {
        "recovery_ms_median": round(statistics.median(times)),
        "recovery_ms_max": round(max(times)),
        "recovery_ms_min": round(min(times)),
        "recovery_rounds": len(times),
    }


def one(lab, api):
    """Kill the worker with the most tasks, and return the ms until they run elsewhere. Then restore all workers."""
    tasks = lab.wait_serving(TASKS)
    time.sleep(SETTLE_S + random.uniform(0, 0.1))  # Any moment between two probes.
    by_worker = {}
    for task in tasks:
        by_worker.setdefault(task.worker, []).append(task)
    lost = max(by_worker, key=lambda worker: len(by_worker[worker]))
    name = harness.worker_of(lab, by_worker[lost][0])
    began = time.monotonic()
    lab.cais("kill", name, "--tasks")
    harness.wait_until("its tasks run elsewhere", lambda: all_run_without(api, lost), RECOVERY_MAX_S, every=EVERY_S)
    took = (time.monotonic() - began) * 1000
    lab.cais("start", name)
    harness.wait_until("all workers are back", lambda: all_connected(api), 30)
    return took


def all_run_without(api, worker):
    arns = api.ask("ListTasks", serviceName="web", desiredStatus="RUNNING")["taskArns"]
    if len(arns) != TASKS or api.ask("DescribeServices", services=["web"])["services"][0]["runningCount"] != TASKS:
        return False
    tasks = api.ask("DescribeTasks", tasks=arns)["tasks"]
    return all(task["lastStatus"] == "RUNNING" and task["containerInstanceArn"] != worker for task in tasks)


def all_connected(api):
    """A lost worker stays listed. The lab's Fargate workers are never listed, and run none of these tasks."""
    arns = api.ask("ListContainerInstances")["containerInstanceArns"]
    workers = api.ask("DescribeContainerInstances", containerInstances=arns)["containerInstances"]
    return all(worker["agentConnected"] for worker in workers)
