"""A rolling upgrade of three managers with 100,000 tasks, whose leader is killed right after the level has risen.

--from names the previous release's program. Without it the managers are only restarted.
"""
import itertools
import json
import time

import bench_c1m as c1m
import clusters
import common
import harness

SERVICES = common.size(100, 1)
KILL_AFTER_S = common.size(0.4, 0)  # Long enough for a commit of the first steps.
older = None


def described(api):
    """Every task, as the API lists and describes it."""
    tasks, token = [], {}
    while True:
        page = api.ask("ListTasks", maxResults=100, **token)
        tasks += api.ask("DescribeTasks", tasks=page["taskArns"])["tasks"] if page["taskArns"] else []
        if not page.get("nextToken"):
            return tasks
        token = {"nextToken": page["nextToken"]}


def verify(managers, name):
    common.run([harness.CAIS, "storage", "check", managers.path / name], timeout=c1m.BOUND_S)


def upgrade(managers, name):
    managers.stop(name)
    managers.commands[name][0] = harness.CAIS
    restart(managers, name)


def restart(managers, name):
    managers.start(name)
    harness.wait_until(f"{name} is back", lambda: managers.role(name) == "voter", c1m.BOUND_S)


def run(_):
    count = SERVICES * c1m.TASKS_OF_SERVICE
    workers = max(len(c1m.ZONES), count // c1m.TASKS_OF_WORKER)
    flags = c1m.manager_flags(workers)
    with common.scratch("upgrade") as path, clusters.Managers(path, flags) as managers, c1m.Hollow(path, managers) as hollow:
        managers.program = older or harness.CAIS
        api = managers.api(managers.begin_three())
        api.ask("CreateCluster")
        hollow.begin(workers, measures=False)
        c1m.wait("the workers are registered", lambda: c1m.cluster(api)["registeredContainerInstancesCount"] == workers)
        api.ask("RegisterTaskDefinition", **c1m.DEFINITION)
        for number in range(SERVICES):
            api.ask("CreateService", serviceName=f"s{number}", taskDefinition="c1m", desiredCount=c1m.TASKS_OF_SERVICE)
        c1m.wait("all run", lambda: c1m.cluster(api)["runningTasksCount"] == count)
        before = described(api)
        for name in managers.names():
            upgrade(managers, name)
        level = json.loads(common.run([harness.CAIS, "version", "--json"], timeout=c1m.BOUND_S))["highestLevel"]
        harness.wait_until("the level rises", lambda: managers.status(managers.leader())["level"] == level, c1m.BOUND_S, every=0.01)
        time.sleep(KILL_AFTER_S)
        leader = managers.leader()
        managers.kill(leader)
        verify(managers, leader)
        figures = {"upgrade_tasks": len(before)}
        restart(managers, leader)
        time.sleep(common.size(2 * c1m.LOST_S, 0))  # A worker that has not come back would be lost by then.
        after = described(managers.api(managers.leader()))
        hollow.wait_for_counters()
        figures["upgrade_tasks_changed"] = sum(old != new for old, new in itertools.zip_longest(before, after))
        figures["upgrade_tasks_stopped"] = hollow.total("stopped")
        for name in managers.names():
            managers.kill(name)
            verify(managers, name)
        return figures
