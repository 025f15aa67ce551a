#!/usr/bin/python3 -B
"""The samples of docs/guides/databases.md in a lab, set up by typing the guide's commands.

From a shell: databases.py DIRECTORY builds their image there, unless it is up to date. That needs Debian's mirror.
"""
import contextlib
import datetime
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import time

import acknowledged
import guide
import harness
from harness import wait_until

SAMPLES = harness.ROOT / "docs/samples/databases"
IMAGE = pathlib.Path(os.environ.get("E2E_DATABASES", harness.ROOT / "build" / "databases"))
LAB = ("--workers", "6", "--runtime", "runc")  # Each zone has a second worker, for drains.
PASSWORD = "long password"
POLLED = ("cais exec", "cais logs")
OF_THE_LAB = ("image=", "cais lab up", "alias aws=")  # The guide's commands that Site replaces.


def make_image(path):
    index = path / "index.json"
    if not index.exists() or any(file.stat().st_mtime > index.stat().st_mtime for file in (SAMPLES / "make-image", *SAMPLES.glob("bin/*"))):
        shutil.rmtree(path / "blobs", ignore_errors=True)
        index.unlink(missing_ok=True)
        subprocess.run([SAMPLES / "make-image", path], check=True, stdout=subprocess.DEVNULL, timeout=5 * harness.HANG_S)


def missing():
    """Return why the samples cannot run here, or None."""
    return harness.no_containers() or (None if (IMAGE / "index.json").exists() else f"no image: {__file__} {IMAGE}")


class Site:
    def __init__(self, lab):
        self.lab, self.ecs = lab, lab.client()
        self.apis = [manager["api"] for manager in lab.managers().values()]
        self.terminal = guide.Terminal(lab.directory.parent / "home", CAIS_LAB_DIR=lab.directory, image=f"oci:{IMAGE}:latest")
        (self.terminal.home / "bin/cais").symlink_to(harness.CAIS.resolve())
        self.terminal.run(f"cd {SAMPLES}; alias aws='aws --endpoint-url {lab.endpoint} --output text'")
        self.reader = guide.Reader("databases.md", {"": self.terminal}, POLLED)
        self.reader.steps += guide.steps(SAMPLES / "README.md")
        self.ecs.create_cluster()
        self.follow("Prepare")

    def follow(self, heading):
        for step in self.reader.steps:
            if step.heading == heading and not step.command.startswith(OF_THE_LAB):
                self.reader.type(step)

    def cais(self, *words):
        done = self.lab.run_cais(*words, "--dir", self.lab.directory, timeout=3 * harness.HANG_S)
        assert done.returncode == 0, f"cais {words}: {done.stdout}{done.stderr}"
        return done.stdout

    def start(self, node):
        wait_until(f"{node} is started", lambda: self.lab.cais("start", node, check=False).returncode == 0)

    # ---- tasks and workers

    def tasks(self, service):
        return self.lab.tasks(self.ecs, service)

    def worker_of(self, task):
        (path,) = self.lab.directory.glob(f"w*/tasks/{task.id}")
        return path.parts[-3]

    def wait_for_workers(self, lost=0):
        def count():
            arns = self.ecs.list_container_instances()["containerInstanceArns"]
            return sum(not each["agentConnected"] for each in self.ecs.describe_container_instances(containerInstances=arns)["containerInstances"])
        wait_until(f"{lost} workers are lost", lambda: count() == lost)

    def wait_for_wait(self, service, reason):
        """Wait until the scheduler has decided that a task of the service must wait."""
        name = f'cais_service_tasks_waiting{{cluster="default",service="{service}",reason="{reason}"}}'
        api = self.lab.managers()[self.lab.leader()]["api"]
        wait_until(f"{service} waits: {reason}", lambda: harness.exposed(api).get(name), every=0.2)

    def lose_disk(self, service, member):
        """The member's worker loses its power, and returns without the volume. Returns the task that ran there."""
        (path,) = self.lab.directory.glob(f"w*/volumes/data.{service}-{member}")
        worker = path.parts[-3]
        (task,) = (task for task in self.tasks(service) if self.worker_of(task) == worker)
        self.lab.cais("kill", "--tasks", worker)
        harness.remove_volume(path)
        self.start(worker)
        return task

    def wait_healthy(self, service, count, other_than=()):
        """Wait until the service has this many tasks, all alive and healthy, and return them."""
        def healthy():
            tasks, alive = self.tasks(service), harness.processes_of_tasks().keys() - {task.id for task in other_than}
            return len(tasks) == count and all(task.id in alive and task.raw["healthStatus"] == "HEALTHY" for task in tasks) and tasks
        return wait_until(f"{service} has {count} healthy tasks", healthy, bound=acknowledged.RECOVERY_S, every=0.3)

    def deploy(self, service):
        before = self.tasks(service)
        self.ecs.update_service(service=service, forceNewDeployment=True)
        return self.wait_healthy(service, len(before), other_than=before)

    def live_tasks(self):
        """The ids of this lab's tasks that have a process, according to the kernel."""
        return {task for task in harness.processes_of_tasks() if any(self.lab.directory.glob(f"w*/*/{task}"))}

    # ---- clients

    def resolve(self, name):
        return harness.resolve(name, random.choice(self.apis))

    def postgres_writer(self, hosts, port=5432):
        return acknowledged.Writer(hosts, lambda host: acknowledged.Postgres(host, port, PASSWORD))

    def etcd_writer(self):
        ecs = self.lab.client(attempts=1, timeout=acknowledged.TIMEOUT_S)
        return acknowledged.Writer(lambda: filter(None, map(address_of, self.lab.tasks(ecs, "etcd"))), lambda host: acknowledged.Etcd(host, 2379))

    # ---- Patroni

    def balancer_writer(self):
        name = self.lab.client(service="elbv2").describe_load_balancers(Names=["patroni"])["LoadBalancers"][0]["DNSName"]
        return self.postgres_writer(lambda: self.resolve(name))

    def wait_for_primary(self):
        """Wait until Patroni has three members and a synchronous standby, and return the primary's task and the others."""
        tasks = self.wait_healthy("patroni", 3)

        def having(role):
            return [task for task in tasks if harness.fetch((address_of(task), 8008), path=role)]
        wait_until("a synchronous standby", lambda: having("/synchronous"), bound=acknowledged.RECOVERY_S, every=0.3)
        (primary,) = wait_until("a primary", lambda: having("/primary"))
        return primary, [task for task in tasks if task is not primary]

    def fail_primary_zone(self, writer):
        """Cut the power of the primary's zone, and restore it after the failover.

        Returns the seconds until the next commit: for `writer`, and for a client that tries the other members directly.
        """
        primary, others = self.wait_for_primary()
        writer.wait_writing()
        with self.postgres_writer(lambda: map(address_of, others), port=5433) as direct:
            start = time.monotonic()
            self.lab.cais("fail-zone", primary.zone)
            dead = time.monotonic()
            seconds = writer.wait_writing(dead) - start, direct.wait_writing(dead) - start
        self.lab.cais("restore-zone", primary.zone)
        return seconds


def address_of(task):
    interfaces = task.raw["containers"][0].get("networkInterfaces") if task.raw.get("containers") else None
    return interfaces[0].get("privateIpv4Address") if interfaces else None


def etcd_lives(lab):
    """From etcd's own logs: task id -> (when it had joined the quorum, when it got SIGTERM). None if that has not happened."""
    lives = {}
    for path, log in wait_until("the logs", lambda: {path: path.read_text() for path in lab.directory.glob("w*/*/*/etcd.stderr.log")}).items():
        times = {}
        for line in log.splitlines():
            with contextlib.suppress(ValueError, KeyError):
                entry = json.loads(line)
                times[entry["msg"]] = datetime.datetime.fromisoformat(entry["ts"]).timestamp()
        lives[path.parent.name] = times.get("published local member to cluster through raft"), times.get("received signal; shutting down")
    return lives


def stopped_without_quorum(lives, power_cuts):
    """Return the tasks that got SIGTERM while fewer than two others served. `power_cuts`: task id -> when it lost power."""
    def serves(task, now):
        joined, stopped = lives[task]
        ended = stopped or power_cuts.get(task)
        return joined is not None and joined <= now and (ended is None or now < ended)
    return [task for task, (_, stopped) in lives.items() if stopped and sum(serves(other, stopped) for other in lives) < 2]


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    make_image(pathlib.Path(sys.argv[1]))
