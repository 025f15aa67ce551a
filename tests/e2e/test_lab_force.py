"""Whatever was killed or stopped, and whenever: `cais lab down --force` leaves the machine as it was."""
import contextlib
import fcntl
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess

import pytest

import container_images
import harness
from harness import wait_until

EXPECTED_EVENTS = {"core.failed"}  # On a dead disk.
ROUNDS = int(os.environ.get("CAIS_KILL_ROUNDS", "1"))
SEED = int(os.environ.get("CAIS_SEED", "7"))
SMALL = ("--managers", "1", "--workers", "3", "--spare-workers", "0")

# One fault of each kind, ordered so that none removes the target of a later one.
FAULTS = """
    delay all zone:a 20ms; loss boxed 5%; bandwidth plain 1mbit; latencies us-east; flap w2; cut tasks boxed plain; reset tasks boxed
    http-error boxed; lost-response plain; aws-error boxed; aws-throttle plain; dns-error boxed db.test
    dns-down boxed; registry-down; time-server-down w1; clock-ahead w2 1s; clock-behind w3 1s; clock-jump w2 1s; slow-disk w1
    steal-cpu w2; steal-memory boxed; brown-out zone:c; bad-version plain; reclaim-spot w3 notice 1s; stop plain; cont one of plain
    pause w1; pause boxed; out-of-memory one of plain; kill one of boxed; crash-loop plain every 300ms; expire-certificate w3
    isolate w3; no-descriptors w3; full-disk w3; dead-disk w3; rolling-reboot w2 every 400ms; outage w3; two-zones but a
""".replace("\n", ";").split(";")
FAULTS = [line.split() for line in FAULTS if line.strip()]


def lines_of(*words):
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout.splitlines() if shutil.which(words[0]) else []


def network():
    """The lane has a network of its own, so all of it counts."""
    return set(lines_of("nft", "list", "tables") + lines_of("ip", "-brief", "link") + lines_of("ip", "-4", "route", "show", "table", "all")
               + lines_of("ip", "rule")) - {"table ip cais_forwarding"}


class Traces:
    """What belongs to one lab in places that other lanes share."""

    def __init__(self, lab):
        self.directory = str(lab.directory)
        self.tasks, self.places, self.processes = set(), set(), set()

    def naming(self):
        return harness.processes_naming(f"{self.directory}/") + harness.processes_naming(f"{self.directory} ")

    def note(self):
        self.tasks |= {path.name for kind in ("tasks", "ended") for path in pathlib.Path(self.directory).glob(f"*/{kind}/*")}
        for link in pathlib.Path("/run/cais").glob("*/worker") if os.geteuid() == 0 else ():
            with contextlib.suppress(OSError):
                if os.readlink(link).startswith(f"{self.directory}/"):
                    self.places.add(str(link.parent))
        states = {int(entry.name): harness.environment_of(entry.name)[1] for entry in pathlib.Path("/proc").glob("[0-9]*")}
        pids = {int(line.split()[0]) for line in self.naming()}
        while more := {pid for pid, state in states.items() if state and int(state[1]) in pids} - pids:
            pids |= more
        self.processes |= {(pid, states[pid][19]) for pid in pids if states.get(pid)}

    def left(self):
        found = self.naming()
        found += [f"task {task}" for task in harness.processes_of_tasks() if task in self.tasks]
        for pid, start in self.processes:
            state = harness.environment_of(pid)[1]
            if state and state[19] == start and state[0] not in "ZX":
                found.append(f"process {pid}")
        found += [str(path) for path in harness.paths_below("/sys/fs/cgroup") if path.name[5:] in self.tasks]
        found += [line for line in pathlib.Path("/proc/self/mounts").read_text().splitlines()
                  if f"{self.directory}/" in line or any(task in line for task in self.tasks)]
        for link in [pathlib.Path(place, "worker") for place in self.places] + harness.paths_below("/run/cais/users"):
            with contextlib.suppress(OSError):
                found += [str(link)] * os.readlink(link).startswith(f"{self.directory}/")
        return found


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    if harness.no_containers() or container_images.missing():
        return "busybox"
    return container_images.make_image(tmp_path_factory.mktemp("image") / "busybox")


def serve(lab, image):
    """The sample service, with a published port."""
    definition = json.loads(harness.SAMPLE.read_text())
    definition["containerDefinitions"][0]["image"] = image
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(**definition)
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=1)


@pytest.fixture(scope="module")
def neighbour(tmp_path_factory, image):
    """Another lab, whose path has the same prefix as the others'. Its task must survive everything that happens to them."""
    lab = harness.Lab(tmp_path_factory.mktemp("labs") / "lab-2")
    try:
        lab.up("--managers", "1", "--workers", "1", "--zones", "1")
        serve(lab, image)
        before = lab.identities(lab.wait_serving(1))
        yield lab
        assert lab.identities(lab.wait_serving(1)) == before and lab.workers()["w1"]["state"] == "running"
    finally:
        lab.cais("down", "--purge", check=False)


@pytest.fixture
def victim(neighbour):
    """A lab that is not up yet. Afterwards the machine has to be as before."""
    lab = harness.Lab(neighbour.directory.with_name("lab"))
    lab.traces, lab.commands, before = Traces(lab), [], network()
    try:
        yield lab
    finally:
        lab.traces.note()
        done = lab.cais("down", "--force", "--purge", check=False)
        for command in lab.commands:  # A command that was suspended while it held nothing is left to the user.
            command.kill()
            command.wait()
    assert done.returncode == 0 and not done.stderr, done
    assert lab.traces.left() == [] and network() - before == set() and not lab.directory.exists()


def begin(lab, *words):
    lab.commands.append(subprocess.Popen([harness.CAIS, "lab", words[0], "--dir", lab.directory, *words[1:]],
                                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    return lab.commands[-1]


def daemon_of(lab):
    return json.loads((lab.directory / "lab.json").read_text())["daemon"]["pid"]


def strike(lab, rng, pids, most_s):
    """At a moment within this time, kill or stop these processes."""
    lab.traces.note()
    steps = iter(range(rng.randrange(10)))
    wait_until("the moment", lambda: next(steps, None) is None, every=most_s / 10)
    for pid in filter(None, pids):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, rng.choice((signal.SIGKILL, signal.SIGSTOP)))
    lab.traces.note()


def fill(lab, image):
    lab.up(*SMALL)
    ecs = lab.client()
    ecs.create_cluster()
    for name, its in (("plain", "busybox"), ("boxed", image)):
        ecs.register_task_definition(family=name, containerDefinitions=[{
            "name": "main", "image": its, "memory": 32, "stopTimeout": 1,
            "command": ["sh", "-c", "(busybox env -i busybox setsid busybox sleep 600 &); exec sleep 600"]}])
        ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=3)
    serve(lab, image)
    lab.cais("open", "web", "--port", str(lab.port + 5), check=bool(shutil.which("haproxy")))
    wait_until("all run", lambda: all(lab.service(name)["runningCount"] == 3 for name in ("plain", "boxed")))


def test_every_kind_of_fault_is_in_the_scenario(tmp_path):
    kinds = json.loads(harness.Lab(tmp_path, port=1).cais("faults", "--json").stdout)["kinds"]
    assert {kind["kind"] for kind in kinds if "is_order" not in kind} <= {words[0] for words in FAULTS}


@pytest.mark.parametrize("seed", range(SEED, SEED + ROUNDS))
def test_a_daemon_is_struck_among_faults_and_so_is_down(victim, image, seed):
    rng = random.Random(seed)
    fill(victim, image)
    for words in FAULTS if seed == SEED else [words for words in FAULTS if rng.random() < 0.6]:
        victim.cais("inject", *words, check=False)
    assert len(victim.status()["faults"]) >= 5
    pids = [daemon_of(victim)]
    if seed % 2 == 0:
        pids.append(begin(victim, rng.choice(("down", "heal"))).pid)
    strike(victim, rng, pids, 0.4)
    others = [int(line.split()[0]) for line in harness.processes_naming(f"{victim.directory}/")]
    strike(victim, rng, rng.sample(others, min(len(others), rng.randrange(4))), 0.1)
    strike(victim, rng, [begin(victim, "down", "--force", *["--purge"] * rng.randrange(2)).pid], 0.3)


@pytest.mark.parametrize("seed", range(SEED, SEED + ROUNDS))
def test_up_is_struck(victim, seed):
    rng = random.Random(seed)
    up = begin(victim, "up", "--api", f"127.0.0.1:{victim.port}", *SMALL)
    wait_until("it has begun", (victim.directory / "lab.lock").exists, every=0.001)
    strike(victim, rng, [up.pid], rng.choice((0.005, 0.05, 0.5)))
    with contextlib.suppress(FileNotFoundError):
        strike(victim, rng, [daemon_of(victim)], 0.05)


@pytest.mark.slow
def test_a_namespace_that_is_still_held_leaves_no_interface(victim, image):
    if image == "busybox":
        pytest.skip("needs containers")
    before = network()
    victim.up("--managers", "1", "--workers", "1", "--zones", "1")
    serve(victim, image)
    victim.wait_serving(1)
    victim.traces.note()
    (namespace,) = [path for place in victim.traces.places for path in pathlib.Path(place).glob("*/namespaces/*")]
    with open(namespace, "rb"):
        victim.cais("down", "--force")
        assert network() - before == set()


def test_a_lab_whose_daemon_hung_comes_up_as_it_was(victim):
    victim.up(*SMALL)
    victim.client().create_cluster(clusterName="kept")
    os.kill(daemon_of(victim), signal.SIGSTOP)
    with open(victim.directory / "lab.lock", "rb"):  # Opening the lock file does not make a process part of the lab.
        victim.cais("down", "--force")
    assert harness.processes_naming(f"{victim.directory}/") == []
    victim.up()
    assert wait_until("it answers", lambda: victim.client().describe_clusters(clusters=["kept"])["clusters"])


def test_a_directory_of_other_files_is_left_alone(tmp_path):
    (tmp_path / "notes").write_text("mine")
    done = harness.Lab(tmp_path, port=1).cais("down", "--force", "--purge", check=False)
    assert done.returncode == 1 and "there is no lab" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["notes"]


def test_a_lock_of_another_program_makes_no_lab(tmp_path):
    (tmp_path / "notes").write_text("mine")
    with open(tmp_path / "lab.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        holder = subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=[lock.fileno()])
    with holder:
        done = harness.Lab(tmp_path, port=1).cais("down", "--force", "--purge", check=False)
    assert holder.returncode == 0 and "there is no lab" in done.stderr and (tmp_path / "notes").exists()


def test_a_user_s_command_that_names_the_lab_is_left_alone(victim):
    victim.up("--managers", "1", "--workers", "0")
    searches = [subprocess.Popen(["grep", word, victim.directory / "lab.log", victim.directory / "m1" / "log", "-"], cwd=victim.directory,
                                 stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) for word in ("task", "shim", "names")]
    (victim.directory / "lab.json").write_text("damaged")
    victim.cais("down", "--force")
    for search in searches:
        search.communicate()
    assert all(search.returncode >= 0 for search in searches)


def test_a_copy_of_a_lab_that_runs_does_not_end_it(neighbour, tmp_path):
    copy = harness.Lab(tmp_path, port=1)
    shutil.copy(neighbour.directory / "lab.json", tmp_path)
    for words in ((), ("--force", "--purge")):
        assert f"is a copy of the lab running in {neighbour.directory}," in copy.cais("down", *words, check=False).stderr
    assert neighbour.workers()["w1"]["state"] == "running"
