"""Managers of two versions: clients that write and tasks that run meanwhile, and how an operator replaces one."""
import collections
import contextlib
import json
import signal
import subprocess
import threading

import harness
import managers

NAMES = ("m1", "m2", "m3")


class Writer:
    """Creates clusters one after the other, through whichever manager responds."""

    def __init__(self, cluster):
        self.clients = [cluster.client(name, timeout=3) for name in NAMES]
        self.done = []
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.work, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.end()

    def end(self):
        self.ended.set()
        self.thread.join(harness.HANG_S)
        assert not self.thread.is_alive()

    def work(self):
        while not self.ended.is_set():
            name = f"write-{len(self.done)}"
            harness.wait_until(f"{name} is acknowledged", lambda name=name: self.write(name), every=0.02)
            self.done.append(name)

    def write(self, name):
        self.clients.append(self.clients.pop(0))
        return self.clients[0].create_cluster(clusterName=name)

    def wait_for(self, more):
        goal = len(self.done) + more
        harness.wait_until(f"{more} more writes", lambda: len(self.done) >= goal, every=0.02)


def listed(cluster, at="m1"):
    return json.loads(cluster.run_cais(at, "managers", "list", "--json"))


def stop(cluster, name):
    """Stop it cleanly, so that everything that it has applied is on disk."""
    child = cluster.children.pop(name)
    child.send_signal(signal.SIGTERM)
    assert child.wait(harness.HANG_S) == 0


def replace(cluster, name, program, *more):
    """As an operator does it: transfer leadership, stop it, start the other program."""
    others = [each for each in NAMES if each != name and each in cluster.children]
    harness.wait_until(f"{name} does not lead", lambda: (  # A transfer is abandoned after an election timeout.
        listed(cluster, name)["leader"] != name or cluster.run_cais(name, "managers", "transfer", others[0], check=False)))
    stop(cluster, name)
    cluster.programs[name] = program
    cluster.start(name, "--manager-lost-ms", managers.LOST_MS, *more)
    harness.wait_until(f"{name} follows again", lambda: cluster.quiet(name).get("leader"))
    harness.wait_until("the leader hears it", lambda: all("release" in m for m in listed(cluster, others[0])["managers"]))


def has_every_write(cluster, name, writer):
    """Whether its own tables have every write."""
    harness.wait_until(f"{name} has every write", lambda: not harness.absent_clusters(cluster.client(name, stale=True), writer.done))


def output_of(program, *words):
    return subprocess.run([program, *words], check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          timeout=harness.HANG_S, env=harness.environment_for(program)).stdout


def connected(program, directory):
    """Return the number of connected workers, according to that version's CLI."""
    workers = json.loads(output_of(program, "workers", "list", "--json", "--dir", directory))["workers"]
    return sum(worker["connected"] for worker in workers)


class Service:
    """Tasks that are processes, on two workers."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.known = {}  # Task id -> its processes.
        self.ecs = harness.client(f"http://{cluster.api('m1')}")
        self.ecs.create_cluster()  # Otherwise it exists only once the first worker has joined.
        self.ecs.register_task_definition(family="web", containerDefinitions=[
            {"name": "web", "image": "process", "memory": 64, "command": ["/bin/sh", "-c", "echo here; exec sleep 1000"]}])
        self.ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=0)

    def worker(self, name, program, *more):
        """Start or restart the worker with that program."""
        if name in self.cluster.workers:
            self.cluster.kill_worker(name)
        self.cluster.programs[name] = program
        self.cluster.worker(name, "--runtime", "process", "--token-file", self.cluster.path / "m1" / "worker.token", *more)

    def running(self):
        """Task id -> its worker."""
        arns = self.ecs.list_tasks(serviceName="web")["taskArns"]
        tasks = self.ecs.describe_tasks(tasks=arns)["tasks"] if arns else []
        return {task["taskArn"].rsplit("/", 1)[1]: task["containerInstanceArn"] for task in tasks if task["lastStatus"] == "RUNNING"}

    def grow(self, *programs):
        """Add one task on each worker. Check that the old tasks keep their processes, and that these programs' commands reach the new ones."""
        directory = self.cluster.path / "m1"
        harness.wait_until("both workers are there", lambda: connected(programs[0], directory) == 2)
        count = len(self.known) + 2
        self.ecs.update_service(service="web", desiredCount=count)
        harness.wait_until(f"{count} tasks run", lambda: len(self.running()) == count)
        live = harness.processes_of_tasks()
        running = self.running()
        assert sorted(collections.Counter(running.values()).values()) == [count // 2] * 2
        now = {task: live.get(task) for task in running}
        assert all(now.values()) and self.known.items() <= now.items()
        newest = now.keys() - self.known.keys()
        self.known = now
        for program in programs:
            assert connected(program, directory) == 2
            for task in newest:
                assert harness.wait_until("it has written", lambda: output_of(program, "logs", "--dir", directory, task)) == "here\n"
                assert output_of(program, "exec", "--dir", directory, task, "echo", "there") == "there\n"


@contextlib.contextmanager
def serving(path, program):
    """Three managers of this program, and a service that has no workers yet."""
    with contextlib.closing(managers.Managers(path)) as cluster:
        cluster.programs = dict.fromkeys(NAMES, program)
        cluster.three()
        service = Service(cluster)
        try:
            yield service
        finally:
            cluster.end()
            harness.kill_tasks(task.name for task in path.glob("w*/tasks/*"))


def highest_level():
    return json.loads(output_of(harness.CAIS, "version", "--json"))["highestLevel"]
