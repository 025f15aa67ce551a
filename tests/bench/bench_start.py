"""Tasks of one worker, as processes: how many start per second, how soon each runs, and what supervising them costs."""
import json
import os
import pathlib
import signal
import statistics
import time

import common
import harness

ROUNDS = common.size(5, 1)
TASKS = common.size(500, 2)
KEPT = common.size(200, 2)
ENDED = common.size(20, 1)
SINGLES = common.size(100, 2)
REST_S = common.size(4, 0)  # A supervisor releases memory two seconds after its last activity.
SLEEP = {"family": "sleep", "containerDefinitions": [
    {"name": "main", "image": "busybox", "memory": 4, "stopTimeout": 1, "command": ["/bin/sleep", "1000"]}]}


def run(rounds):
    with common.running_lab("start", "--managers", "1", "--workers", "1", "--zones", "1") as lab:
        ecs = lab.client()
        ecs.create_cluster()
        ecs.register_task_definition(**SLEEP)
        ecs.register_task_definition(**json.loads(harness.SAMPLE.read_text()))
        figures = look_after(lab, ecs)
        figures |= singly(ecs, "sleep", "start_to_running") | singly(ecs, "web", "start_to_serving")
        rates = [start_many(lab, ecs, f"many-{number}", TASKS) for number in range(rounds or ROUNDS)]
        return {"start_per_s": round(statistics.median(rates))} | figures


def start_service(lab, ecs, name, count):
    ecs.create_service(serviceName=name, taskDefinition="sleep", desiredCount=count)
    harness.wait_until(f"{count} tasks RUNNING", lambda: lab.service(name, ecs)["runningCount"] == count, 60, every=0.2)
    return lab.tasks(ecs, name)


def start_many(lab, ecs, name, count):
    """From the placement of a service's first task to the last one's RUNNING; then the service is removed."""
    tasks = start_service(lab, ecs, name, count)
    took = max(task.raw["startedAt"] for task in tasks) - min(task.raw["createdAt"] for task in tasks)
    take_away(ecs, name, tasks)
    return common.ratio(count, took.total_seconds())


def take_away(ecs, name, tasks):
    ecs.delete_service(service=name, force=True)
    ids = {task.id for task in tasks}
    harness.wait_until("all tasks gone", lambda: not ids & harness.processes_of_tasks().keys(), 60, every=0.5)


def look_after(lab, ecs):
    tasks = start_service(lab, ecs, "kept", KEPT)
    time.sleep(REST_S)
    figures = memory(lab) | agent_back(lab, ecs, tasks)
    take_away(ecs, "kept", lab.tasks(ecs, "kept"))
    return figures


def singly(ecs, definition, name):
    """RunTask, one at a time: from the placement to RUNNING. The manager and the worker share a clock here."""
    waits = []
    for _ in range(SINGLES):
        arn = ecs.run_task(taskDefinition=definition)["tasks"][0]["taskArn"]
        task = harness.wait_until("a task RUNNING", lambda arn=arn: next(
            (t for t in ecs.describe_tasks(tasks=[arn])["tasks"] if t["lastStatus"] == "RUNNING"), None), 10, every=0.02)
        waits.append((task["startedAt"] - task["createdAt"]).total_seconds() * 1000)
        ecs.stop_task(task=arn)
    return {f"{name}_p50_ms": round(statistics.median(waits), 1),
            f"{name}_p99_ms": round(statistics.quantiles(waits, n=100)[98], 1)}


def memory_kib(pid):
    lines = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()[1:]
    return {line.split(":")[0]: int(line.split()[1]) for line in lines}


def memory(lab):
    """The agent's memory and each supervisor's; proportional is what one more supervisor adds to the machine's total."""
    agent = memory_kib(lab.status()["workers"][0]["pid"])
    shims = [memory_kib(line.split()[0]) for line in harness.processes_naming(f"cais shim {lab.directory}")]
    return {
        "agent_rss_mb": round(agent["Rss"] / 1024, 1),
        "shim_rss_kib": round(statistics.mean(shim["Rss"] for shim in shims)),
        "shim_proportional_kib": round(statistics.mean(shim["Pss"] for shim in shims)),
        "shim_private_kib": round(statistics.mean(shim["Private_Dirty"] + shim["Private_Clean"] for shim in shims)),
    }


def agent_back(lab, ecs, tasks):
    """SIGKILL the agent and end some tasks. Measures from its restart until the managers know of each."""
    ended = [task.arn for task in tasks[:ENDED]]
    lab.cais("kill", "w1")
    for task in tasks[:ENDED]:
        os.kill(int(task.runtime_id), signal.SIGKILL)
    time.sleep(common.size(1, 0))
    began = time.monotonic()
    lab.cais("start", "w1")
    harness.wait_until("every exit is told", lambda: {
        task["lastStatus"] for task in ecs.describe_tasks(tasks=ended)["tasks"]} == {"STOPPED"}, 30, every=0.02)
    return {"agent_back_ms": round((time.monotonic() - began) * 1000)}
