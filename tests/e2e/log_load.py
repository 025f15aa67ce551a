"""Containers that write numbered lines at a steady rate, and checks of those lines while nodes fail.

A test runs this at a small size (test_logs.py), and benchmarks at the full size (tests/bench/bench_log_path.py).
"""
import collections
import contextlib
import json
import os
import subprocess
import threading
import time

import harness
from harness import wait_until

LINE_BYTES = 120
SAFE_MS = 2000  # Lines written this long before their worker failed must be on the managers.
FOR_EVER_MS = 1 << 50
CONTAINERS_MOST = 10  # Per task.
CLI = {"AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab", "AWS_DEFAULT_REGION": harness.REGION,
       "AWS_EC2_METADATA_DISABLED": "true", "PYTHONUNBUFFERED": "1"}
# Each line is "WRITER NUMBER MS" and padding. The writer exits when a file appears, or its directory is removed.
WRITER = f"""
import os, sys, time
name, per_s, stop = os.environ["CAIS_TASK_ID"] + "/" + sys.argv[1], float(sys.argv[2]), sys.argv[3]
began, count = time.monotonic(), 0
while os.path.isdir(os.path.dirname(stop)) and not os.path.exists(stop):
    due, ms = int((time.monotonic() - began) * per_s) + 1, time.time_ns() // 1000000
    sys.stdout.write("".join(f"{{name}} {{n}} {{ms}} {{os.urandom(8).hex()}} ".ljust({LINE_BYTES - 1}, ".") + "\\n"
                             for n in range(count, due)))
    sys.stdout.flush()
    count = due
    time.sleep(0.05)
"""

Line = collections.namedtuple("Line", "writer number ms")


def now_ms() -> int:
    return time.time_ns() // 1000000


def parse(text: str) -> Line:
    writer, number, ms, _ = text.split(" ", 3)
    return Line(writer, int(number), int(ms))


def log_configuration(group: str, **options: str) -> dict:
    return {"logDriver": "awslogs", "options": {
        "awslogs-group": group, "awslogs-region": harness.REGION, "awslogs-create-group": "true", **options}}


def events(lab: harness.Lab, group: str, **wanted):
    """All pages of FilterLogEvents, without an SDK, which would take longer than the managers."""
    while True:
        status, page = lab.post(json.dumps({"logGroupName": group, **wanted}), "Logs_20140328.FilterLogEvents")
        if status != 200:
            raise OSError(f"FilterLogEvents: {status} {page}")
        yield from page.get("events", ())
        if "nextToken" not in page:
            return
        wanted["nextToken"] = page["nextToken"]


def count_in_order(texts) -> collections.Counter:
    """Count each writer's lines among these. Each line must appear once, after its predecessor."""
    counts = collections.Counter()
    for line in map(parse, texts):
        assert line.number == counts[line.writer], f"line {counts[line.writer]} is due, and this comes: {line}"
        counts[line.writer] += 1
    return counts


class Load:
    """Writers in a lab whose tasks are processes: a given number on each worker, with a given total of lines per second."""

    def __init__(self, lab: harness.Lab, group: str, per_worker: int, lines_per_s: float):
        self.lab, self.group = lab, group
        self.stop_file = lab.directory / f"stop{group.replace('/', '-')}"
        self.names = [f"c{i}" for i in range(min(per_worker, CONTAINERS_MOST))]
        ecs = lab.client()
        ecs.create_cluster()
        instances = ecs.list_container_instances()["containerInstanceArns"] * (per_worker // len(self.names))
        rate = lines_per_s / (len(instances) * len(self.names))
        ecs.register_task_definition(family="writers", containerDefinitions=[
            {"name": name, "image": "python", "memory": 32, "logConfiguration": log_configuration(group),
             "command": ["/usr/bin/python3", "-IS", "-c", WRITER, name, str(rate), str(self.stop_file)]} for name in self.names])
        self.tasks = [ecs.start_task(taskDefinition="writers", containerInstances=[arn])["tasks"][0]["taskArn"].rsplit("/", 1)[1]
                      for arn in instances]
        self.writers = [f"{task}/{name}" for task in self.tasks for name in self.names]
        pages = lab.client(service="logs").get_paginator("describe_log_streams")
        wait_until("every writer has a stream", lambda: len(self.writers) == sum(
            len(page["logStreams"]) for page in pages.paginate(logGroupName=group)))

    def on(self, workers) -> list[str]:
        """The writers that these workers run."""
        return [writer for writer in self.writers
                if any((self.lab.directory / name / "tasks" / writer.split("/")[0]).exists() for name in workers)]

    def written(self, writer: str) -> list[Line]:
        """Return what the newest log file on the writer's worker contains."""
        for path in self.lab.directory.glob(f"w*/*/{writer}.stdout.log"):
            return [parse(text) for text in path.read_text().split("\n")[:-1]]
        raise FileNotFoundError(writer)

    def run_for(self, ms: float, writer: str) -> None:
        """Wait until this writer has written for this much longer."""
        until = now_ms() + ms
        wait_until(f"{writer} writes on", lambda: self.written(writer)[-1].ms > until, every=0.25)

    def stop(self) -> None:
        self.stop_file.touch()
        wait_until("the writers have ended", lambda: not set(self.tasks) & set(harness.processes_of_tasks()))

    def kept(self, writers=None) -> collections.Counter:
        """Return how many lines the managers have from each writer, or from these."""
        streams = {"logStreamNames": ["/".join(reversed(writer.split("/"))) for writer in writers]} if writers else {}
        return count_in_order(event["message"] for event in events(self.lab, self.group, endTime=FOR_EVER_MS, **streams))


@contextlib.contextmanager
def tail(lab: harness.Lab, group: str):
    """Run `aws logs tail --follow`, and collect its output in a growing list."""
    seen = []
    words = [harness.AWS, "--endpoint-url", lab.endpoint, "logs", "tail", group, "--follow", "--since", "1h", "--format", "short"]
    with subprocess.Popen(words, env={**os.environ, **CLI, "AWS_MAX_ATTEMPTS": "10"}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, text=True) as process:
        def read():
            for printed in process.stdout:
                seen.append(printed.split(" ", 1)[1])
        reader = threading.Thread(target=read)
        reader.start()
        try:
            yield seen
        finally:
            process.terminate()
            reader.join()


def burn(load: Load, is_timed: bool, workers: list[str], *command: str) -> collections.Counter:
    """Kill these workers with their tasks. Returns how many lines each of their writers wrote early enough to be stored."""
    writers, safe_ms = load.on(workers), now_ms() - SAFE_MS * harness.SLOWDOWN

    def early() -> collections.Counter:
        return collections.Counter({writer: sum(line.ms < safe_ms for line in load.written(writer)) for writer in writers})
    if not is_timed:
        wait_until("the managers have the early lines", lambda: all(early().values()) and not early() - load.kept(writers))
    load.lab.cais(*command)
    due = early()
    assert writers and all(due.values()), due
    wait_until("the managers have what was written early enough", lambda: not due - load.kept(writers))
    return due


def outlive_faults(lab: harness.Lab, per_worker: int, lines_per_s: float, between_ms: float, is_timed: bool = True) -> int:
    """Fail a worker, then a zone, and once that is back, the leader. Returns how many lines had to be stored, and were.

    The lab needs a zone with two workers. Benchmarks require lines to arrive within SAFE_MS; without is_timed, each
    fault waits until they have arrived.
    """
    load = Load(lab, "/faults", per_worker, lines_per_s)
    *_, last = workers = lab.workers()
    zone = lab.managers()[lab.followers()[0]]["zone"]
    in_zone = [name for name, worker in workers.items() if worker["zone"] == zone and name != last]
    survivors = load.on(set(workers) - {last, *in_zone})
    with tail(lab, load.group) as seen:
        load.run_for(SAFE_MS * harness.SLOWDOWN, survivors[0])
        wait_until("the tail has begun", lambda: seen)
        due = burn(load, is_timed, [last], "kill", "--tasks", last)
        load.run_for(between_ms, survivors[0])
        due += burn(load, is_timed, in_zone, "fail-zone", zone)
        load.run_for(between_ms, survivors[0])
        lab.cais("restore-zone", zone)
        lab.client().create_cluster(clusterName="restored")
        harness.on_every_manager(lab, ["restored"])
        lab.cais("kill", "leader")
        load.run_for(between_ms, survivors[0])
        load.stop()
        wait_until("the supervisors have written all", lambda: not set(survivors) & set(load.on(workers)))
        due += collections.Counter({writer: load.written(writer)[-1].number + 1 for writer in survivors})
        wait_until("the managers have all lines", lambda: not due - load.kept(), every=0.5)

        def is_due(text: str) -> bool:
            """A failed worker's last lines may arrive when it returns, which is too late for a tail."""
            line = parse(text)
            return line.number < due[line.writer]
        wait_until("the tail has shown them", lambda: count_in_order(filter(is_due, seen[:])) == due, every=1)
    assert len(set(seen)) == len(seen), "the tail has shown a line twice"
    return due.total()
