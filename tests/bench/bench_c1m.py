"""A million tasks: 1,000 services on 5,000 workers in three zones, placed, reported, half lost, and scaled to zero.

Three managers with default settings, except for the timeout for a lost worker. The workers are real except for their
tasks: each has the product's own session over its own connection (hollow.c), with one process per zone. Running tasks
are counted by the managers: DescribeClusters counts a task when its worker's report is durable on a majority.

c1m_awsvpc runs the same with the network of c1m_network.py. There a phase also lasts until all targets are healthy and the
last change has reached the last worker's map.
"""
import contextlib
import math
import subprocess
import threading
import time

import c1m_network
import clusters
import common
import harness
from bench_idle import cpu_seconds

TASKS_OF_SERVICE = common.size(1000, 6)
TASKS_OF_WORKER = 200
ZONES = ("us-east-1a", "us-east-1b", "us-east-1c")
PROBES = common.size(200, 2)
PROBE_PAUSE_S = 0.01
LOOK_S = common.size(0.5, 0.05)  # Each poll forces a commit: every 0.1 s, polling would take a tenth of the total.
BOUND_S = 900
FIRST_ANSWER_MS = common.size(100, math.inf)  # A slower probe has waited for a worker's first response.
LOST_S = common.size(9, 2)  # With it, workers send heartbeats every three seconds instead of every second.
LOST_S_WORKERS = 5000  # More workers get a longer timeout, so that the rate of heartbeats stays the same.
MAP_QUIET_S = common.size(3, 0.1)  # Longer than the leader holds back a change.
DEFINITION = {"family": "c1m", "containerDefinitions": [{"name": "one", "image": "none", "cpu": 8, "memory": 16}]}
tasks = common.size(1_000_000, 6)
chosen_workers = None


def lost_s(workers: int) -> int:
    return max(LOST_S, LOST_S * workers // LOST_S_WORKERS)


def manager_flags(workers: int) -> tuple[str, int]:
    return "--worker-lost-ms", lost_s(workers) * 1000


def run_awsvpc(rounds):
    return {f"c1m_awsvpc_{name.removeprefix('c1m_')}": value for name, value in run(rounds, awsvpc=True).items()}


def run(_, awsvpc=False):
    services = max(1, tasks // TASKS_OF_SERVICE)
    workers = chosen_workers or max(len(ZONES), tasks // TASKS_OF_WORKER)
    with common.scratch("c1m") as path, clusters.Managers(path, manager_flags(workers)) as managers, Hollow(path, managers) as hollow:
        leader = managers.begin_three()
        api = managers.api(leader)
        term = managers.status(leader)["term"]
        api.ask("CreateCluster")
        common.observe(f"{api.host}:{api.port}")
        hollow.begin(workers, measures=common.observed is not None, awsvpc=awsvpc)
        wait("the workers are registered", lambda: hollow.all_live() and cluster(api)["registeredContainerInstancesCount"] == workers)
        network = c1m_network.Network(f"{api.host}:{api.port}", ZONES, services) if awsvpc else None
        of_probes, of_services = (network.of_probes, network.of_services) if network else ({}, [{}] * services)
        targets = network.applications * TASKS_OF_SERVICE if network else 0
        hollow.wait_for_network(0)
        api.ask("RegisterTaskDefinition", **(c1m_network.definition(DEFINITION) if awsvpc else DEFINITION))
        figures = {"c1m_tasks": services * TASKS_OF_SERVICE, "c1m_workers": workers}
        wait("each worker has had its first answer", lambda: probe(api, hollow, f"first-{time.monotonic_ns()}", of_probes, 1)[0] < FIRST_ANSWER_MS)
        figures["create_to_assignment_p50_ms"], figures["create_to_assignment_p99_ms"] = probe(api, hollow, "idle", of_probes)
        wait("the probes are gone", lambda: cluster(api)["runningTasksCount"] == 0)

        spent = Spent(managers, hollow)
        with spent.of(figures, "c1m_all_running", targets):
            for number in range(services):
                api.ask("CreateService", serviceName=f"s{number}", taskDefinition="c1m", desiredCount=TASKS_OF_SERVICE, **of_services[number])
            wait("all run", lambda: cluster(api)["runningTasksCount"] == figures["c1m_tasks"])
        if awsvpc:
            figures["c1m_map_tasks_per_worker"] = hollow.total("map_tasks") // workers
            if hollow.total("map_tasks") % TASKS_OF_SERVICE:
                raise common.Failed("a worker has received only some of a service's tasks")
        figures["c1m_manager_rss_mb"] = max(managers.memory_mb(name)["VmRSS"] for name in managers.names())
        figures["c1m_manager_rss_anonymous_mb"] = max(managers.memory_mb(name)["RssAnon"] for name in managers.names())
        figures["create_to_assignment_1m_p50_ms"], figures["create_to_assignment_1m_p99_ms"] = probe(api, hollow, "full", of_probes)
        wait("the probes are gone", lambda: cluster(api)["runningTasksCount"] == figures["c1m_tasks"])
        hollow.wait_for_counters()

        with spent.of(figures, "c1m_zone_loss_replaced", targets):
            lost = hollow.lose(ZONES[0])
            due = time.monotonic() + common.size(lost_s(workers) + 1, 0)  # A few tasks can be replaced between two polls.
            wait("they are given up", lambda: cluster(api)["runningTasksCount"] < figures["c1m_tasks"] or time.monotonic() > due)
            wait("all are replaced", lambda: cluster(api)["runningTasksCount"] == figures["c1m_tasks"]
                 and disconnected(api) == lost)
        hollow.wait_for_counters()
        if hollow.counters:  # The workers of an older build have none.
            figures["c1m_healthy_tasks_restarted"] = hollow.total("stopped") - sum(name.startswith("probe-") for name in list(hollow.arrived))
        with spent.of(figures, "c1m_to_zero", 0):
            for number in range(services):
                api.ask("UpdateService", service=f"s{number}", desiredCount=0)
            wait("none runs", lambda: cluster(api)["runningTasksCount"] == 0)
        figures["c1m_manager_rss_end_mb"] = max(managers.memory_mb(name)["VmRSS"] for name in managers.names())
        figures["c1m_leader_changes"] = managers.status(managers.leader())["term"] - term
        return figures


def wait(what, condition):
    harness.wait_until(what, condition, BOUND_S, every=LOOK_S)


def cluster(api):
    return api.ask("DescribeClusters")["clusters"][0]


def disconnected(api):
    """Workers that the managers have declared lost."""
    found, token = 0, {}
    while True:
        page = api.ask("ListContainerInstances", maxResults=100, **token)
        if page["containerInstanceArns"]:
            known = api.ask("DescribeContainerInstances", containerInstances=page["containerInstanceArns"])
            found += sum(not each["agentConnected"] for each in known["containerInstances"])
        if not page.get("nextToken"):
            return found
        token = {"nextToken": page["nextToken"]}


def probe(api, hollow, name, settings, count=PROBES):
    """Create services of one task, one by one. Measures the ms from before the request until the order arrives."""
    asked = {}
    for number in range(count):
        service = f"probe-{name}-{number}"
        asked[service] = time.monotonic()
        api.ask("CreateService", serviceName=service, taskDefinition="c1m", desiredCount=1, **settings)
        time.sleep(PROBE_PAUSE_S)
    harness.wait_until("the probes arrived", lambda: asked.keys() <= hollow.arrived.keys(), 30)
    took = sorted((hollow.arrived[service] - at) * 1000 for service, at in asked.items())
    for service in asked:
        api.ask("DeleteService", service=service, force=True)
    return round(took[len(took) // 2], 1), round(took[math.ceil(len(took) * 0.99) - 1], 1)


class Spent:
    """Elapsed seconds, and the CPU seconds that the managers and the workers used meanwhile."""

    def __init__(self, managers, hollow):
        self.managers = managers
        self.hollow = hollow

    def now(self):
        return [time.monotonic(), *({each.pid: cpu_seconds(each.pid) for each in of.running.values()}
                                    for of in (self.managers, self.hollow))]

    @contextlib.contextmanager
    def of(self, figures, name, targets):
        received = [self.hollow.total(counter) for counter in ("map_bytes", "map_responses")]
        common.progress(f"{name} starts")  # For attaching a profiler.
        began, *before = self.now()
        yield
        ended = self.hollow.wait_for_network(targets)
        _, *after = self.now()
        if self.hollow.awsvpc:
            figures[f"{name}_map_mb"] = round((self.hollow.total("map_bytes") - received[0]) / 1e6, 1)
            figures[f"{name}_map_responses"] = self.hollow.total("map_responses") - received[1]
        figures[f"{name}_s"] = round(ended - began, 1)
        common.progress(f"{name}: {figures[f'{name}_s']} s")  # The whole run takes minutes.
        for whose, old, new in zip(("managers", "workers"), before, after):
            figures[f"{name}_{whose}_cpu_s"] = round(sum(new[pid] - old[pid] for pid in new), 1)


class Hollow:
    """The workers, a process for each zone."""

    def __init__(self, path, managers):
        self.path = path
        self.managers = managers
        self.running = {}
        self.counts = {}
        self.awsvpc = False
        self.counters = {}  # "NAME-ZONE" -> its last value.
        self.arrived = {}  # The service of a probe -> when its order reached a worker.

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for zone in list(self.running):
            self.lose(zone)

    def begin(self, workers, measures, awsvpc=False):
        self.awsvpc = awsvpc
        token = (self.managers.path / "m1" / "worker.token").read_text().strip()
        at = ",".join(f"{self.managers.host(name)}:{self.managers.port + 1}" for name in self.managers.names())
        first = 0
        for number, zone in enumerate(ZONES):
            self.counts[zone] = (workers + number) // len(ZONES)
            with open(self.path / f"{zone}.log", "wb") as log:
                self.running[zone] = subprocess.Popen(
                    ["setpriv", "--pdeathsig", "KILL", common.HOLLOW, zone, str(first), str(self.counts[zone]), at, token,
                     *(["network"] if awsvpc else ["measure"] if measures else [])],
                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True, start_new_session=True)
            threading.Thread(target=self.read, args=(self.running[zone].stdout,), daemon=True).start()
            first += self.counts[zone]

    def read(self, lines):
        for line in lines:
            name, *is_counter, value = line.split()
            if is_counter:
                self.counters[name] = int(value)
            else:
                self.arrived[name] = int(value) / 1e6

    def live(self, counter):
        return [self.counters.get(f"{counter}-{zone}", 0) for zone in self.running]

    def wait_for_counters(self):
        since_us = time.monotonic() * 1e6
        harness.wait_until("the counters are current", lambda: not self.counters or min(self.live("now_us")) > since_us, BOUND_S, every=0.01)

    def total(self, counter):
        return sum(self.counters.get(f"{counter}-{zone}", 0) for zone in ZONES)

    def wait_for_network(self, targets):
        """Return when the load balancer nodes had so many healthy targets, and the maps had stopped changing."""
        if not self.awsvpc:
            return time.monotonic()
        self.wait_for_counters()
        harness.wait_until("the targets are healthy", lambda: self.all_live() and set(self.live("healthy_targets")) == {targets},
                           BOUND_S, every=0.05)
        healthy_us = time.monotonic() * 1e6
        wait("the maps are current", lambda: self.all_live()
             and min(self.live("now_us")) > max(healthy_us, *self.live("map_changed_us")) + MAP_QUIET_S * 1e6)
        return max(healthy_us, *self.live("map_changed_us")) / 1e6

    def all_live(self):
        ended = [zone for zone, process in self.running.items() if process.poll() is not None]
        if ended:
            raise common.Failed(f"the workers of {ended} ended by themselves")
        return True

    def lose(self, zone):
        """Silence a zone's workers, and return their number."""
        process = self.running.pop(zone)
        process.kill()
        process.wait(clusters.END_S)
        return self.counts[zone]
