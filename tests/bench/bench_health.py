"""Health checks that hang, fail and recover: how many containers have the wrong status after the deadline."""
import json
import time

import common
import harness

TASKS = common.size(100, 1)  # With ten containers each; --rounds N takes N.
CONTAINERS = common.size(10, 3)
INTERVAL, TIMEOUT, RETRIES = 5, 2, 2
BOUND = RETRIES * (INTERVAL + TIMEOUT)
SLACK = 1  # For the status to get from a worker to the client.
CHECK = "read m <{file}; case $m in hang) exec sleep 600 ;; fail) exit 1 ;; esac"
KINDS = ("well", "hang", "fail")  # A third of the containers has each kind, and they rotate.
TURNS = common.size(len(KINDS) + 1, 1)
TURN_S = common.size(BOUND + SLACK, 0.2)


def run(rounds):
    with common.running_lab("health", "--managers", "1", "--workers", "2", "--zones", "1") as lab:
        checked = Checked(lab, rounds or TASKS)
        wrong, late = 0, 0.0
        for turn in range(TURNS):
            mistakes, last = checked.turn(turn)
            wrong, late = wrong + mistakes, max(late, last)
        return {"containers": checked.count, "wrong_verdicts": wrong, "bound_s": BOUND, "last_verdict_s": round(late, 1)}


class Checked:
    """Tasks whose containers' health is controlled by files, one for each third of them."""

    def __init__(self, lab, tasks):
        self.ecs = lab.client()
        self.files = [lab.directory / f"mode{number}" for number in range(len(KINDS))]
        self.count = tasks * CONTAINERS
        for file in self.files:
            file.write_text("well\n")
        self.ecs.create_cluster()
        self.ecs.register_task_definition(family="checked", containerDefinitions=[self.container(n) for n in range(CONTAINERS)])
        self.arns = []
        while len(self.arns) < tasks:
            started = self.ecs.run_task(taskDefinition="checked", count=min(10, tasks - len(self.arns)))
            if started["failures"]:
                raise common.Failed(json.dumps(started["failures"][0]))
            self.arns += [task["taskArn"] for task in started["tasks"]]
        harness.wait_until("all are healthy", lambda: not self.mistakes(["HEALTHY"] * len(KINDS)), 120, every=0.5)

    def container(self, number):
        check = CHECK.format(file=self.files[number % len(KINDS)])
        return {"name": f"c{number}", "image": "none", "memory": 4, "cpu": 1, "command": ["sleep", "3600"],
                "healthCheck": {"command": ["CMD-SHELL", check], "interval": INTERVAL, "timeout": TIMEOUT, "retries": RETRIES}}

    def mistakes(self, expected):
        """Return how many containers have a different status than their third should."""
        wrong = 0
        for at in range(0, len(self.arns), 100):
            for task in self.ecs.describe_tasks(tasks=self.arns[at:at + 100])["tasks"]:
                wrong += sum(container["healthStatus"] != expected[int(container["name"][1:]) % len(KINDS)]
                             for container in task["containers"])
        return wrong

    def turn(self, turn):
        """Rotate the kinds. Returns the wrong statuses at the deadline, and when the last status arrived."""
        kinds = [KINDS[(number + turn) % len(KINDS)] for number in range(len(KINDS))]
        expected = ["HEALTHY" if kind == "well" else "UNHEALTHY" for kind in kinds]
        for file, kind in zip(self.files, kinds):
            file.with_suffix(".new").write_text(kind + "\n")
            file.with_suffix(".new").replace(file)  # Atomically, so that no check reads half of it.
        began, last = time.monotonic(), None
        while time.monotonic() < began + TURN_S:
            asked = time.monotonic() - began
            if self.mistakes(expected) > 0:
                last = None
            elif last is None:
                last = asked
            time.sleep(0.2)
        return self.mistakes(expected), last if last is not None else TURN_S
