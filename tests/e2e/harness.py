"""A lab of real processes for one test, the clients to talk to it, and ways to wait."""
import contextlib
import functools
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

import boto3
import botocore.config
import botocore.loaders
import botocore.session

import aws_cli
import faults

ROOT = pathlib.Path(__file__).resolve().parents[2]
CAIS = pathlib.Path(os.environ.get("CAIS", ROOT / "build" / "release" / "cais"))
AWS = "/usr/bin/aws"
SAMPLE = ROOT / "docs" / "samples" / "web.json"
TARGET = "AmazonEC2ContainerServiceV20141113."
KEYS = {"aws_access_key_id": "lab", "aws_secret_access_key": "lab"}
REGION = "us-east-1"
# A signature in form: who it is matters here, not whether it is right.
SIGNED = {
    "X-Amz-Date": "20260101T000000Z",
    "Authorization": "AWS4-HMAC-SHA256 Credential=lab/20260101/us-east-1/ecs/aws4_request, "
                     "SignedHeaders=host;x-amz-date, Signature=" + "0" * 64,
}
ZONES = ("us-east-1a", "us-east-1b", "us-east-1c")
SLOWDOWN = float(os.environ.get("CAIS_PATIENCE", "1"))  # How much longer than here things may take on a slow machine.
HANG_S = int(120 * SLOWDOWN)  # The only upper bound on wall time: what takes longer counts as hanging.
# Three times the longest that a failure can go unnoticed, and six times the longest election timeout
# (docs/reference/failure-detection.md). They replace HANG_S once a test has injected a fault.
FAILOVER_S = int(3 * 15 * SLOWDOWN)
ELECTION_S = int(6 * 3 * SLOWDOWN)
# Files without faults run managers with these, so that a busy machine causes no election and loses no worker.
ELECTION_TIMEOUT_MS = int(1000 * max(1, SLOWDOWN))
WORKER_LOST_MS = int(6000 * max(1, SLOWDOWN))
NEVER_LOST_MS = 1000 * max(HANG_S, 30)
KEEP_LOGS = "CAIS_LAB_KEEP_LOGS"  # Where labs leave their logs when they are removed, while a test file runs.
FLAPPING = "CAIS_WORKER_FLAPPING_MS"
COMMIT_DELAY = "CAIS_TEST_COMMIT_DELAY_MS"
OWNER = "E2E_OWNER"  # Marks the processes of one test file. cais refuses variables that begin with CAIS_ and that it does not know.
SESSIONS = threading.local()
MODELS = botocore.loaders.create_loader()  # Shared by all sessions: reading them costs as much as many calls.
NOT_YET = faults.CLIENT_ERRORS


def limit_s(after_fault=FAILOVER_S):
    """How long a wait that begins now may take."""
    return after_fault if faults.now.file_injects and faults.now.test_injected else HANG_S


def wait_until(what, condition, bound=0, every=0.1, after_fault=FAILOVER_S):
    """The condition's first true value. A client's error counts as not yet, unless it is a server's failure or a broken
    connection that no fault of this test explains.

    It fails after HANG_S, or `after_fault` once the test has injected one. A `bound` in seconds can only lengthen that, for work
    that is known to take longer.
    """
    last = None
    bound = max(limit_s(after_fault), bound * SLOWDOWN)
    until = time.monotonic() + bound
    while True:
        is_last = time.monotonic() > until  # An answer from before a stall does not decide.
        try:
            last = condition()
            if last:
                return last
        except NOT_YET as error:
            if faults.is_unexplained(error):
                raise AssertionError(f"no fault of this test explains {error!r}, while it waits until {what}") from error
            last = error
        if is_last:
            raise AssertionError(f"not within {bound} s: {what}; last: {last!r}")
        time.sleep(every)


def without_deadlines(scenario):
    """A scenario's text in which each `wait until`, and each `expect ... within`, has at least FAILOVER_S."""
    def lengthen(statement):
        given = int(statement[2] or 0) * (60 if statement[3] == "min" else 1)
        return f"{statement[1]} within {max(given, FAILOVER_S)}s"
    return re.sub(r"(?m)(\bwait until [^;#\r\n]*?|\bexpect [^;#\r\n]*?(?= within ))(?: within (\d+)(s|min))?(?= *(?:[;#\r]|$))", lengthen, scenario)


def passed_on():
    """The variables that a test has to add to an environment that it builds from nothing."""
    names = (COMMIT_DELAY, KEEP_LOGS, OWNER, "ASAN_OPTIONS", "UBSAN_OPTIONS", "CAIS_ELECTION_TIMEOUT_MS", "CAIS_WORKER_LOST_MS")
    return {name: os.environ[name] for name in names if name in os.environ}


@functools.cache
def is_sanitized():
    return "__asan_init" in subprocess.run(["nm", "-D", CAIS], capture_output=True, text=True, check=True).stdout


def environment_for(program, **more):
    """Our environment and more. A released version would refuse the variables that it does not know."""
    is_released = "released" in pathlib.Path(program).parts
    return {name: value for name, value in {**os.environ, **more}.items() if not (is_released and name in (COMMIT_DELAY, KEEP_LOGS, FLAPPING))}


def keep_logs_of(lab):
    """Save a lab's logs for the check at the end of the file. Only for a test that destroys them otherwise than by `--purge`."""
    kept = pathlib.Path(tempfile.mkdtemp(dir=os.environ[KEEP_LOGS]))
    for log in lab.directory.glob("*/log"):
        shutil.copyfile(log, kept / f"{log.parent.name}.log")


def version():
    """Of the program under test. It changes with each commit."""
    return subprocess.run([CAIS, "--version"], check=True, stdout=subprocess.PIPE, text=True, timeout=HANG_S).stdout.split()[1]


def session(**keys):
    """boto3's session for these keys."""
    keys = {"region_name": REGION, **(keys or KEYS)}
    made = SESSIONS.__dict__.setdefault("made", {})  # They belong to their thread.
    name = tuple(sorted(keys.items()))
    if name not in made:
        core = botocore.session.get_session()
        core.register_component("data_loader", MODELS)
        made[name] = boto3.session.Session(botocore_session=core, **keys)
    return made[name]


def client(endpoint, service="ecs", attempts=None, timeout=HANG_S):
    """A boto3 client that repeats a call only after an error that a fault of this test explains, or when S3 asks it to slow down.

    An SDK repeats every error of the server, which would hide bugs, and gives up after a time that depends on chance.
    """
    def pause(response, request_dict, caught_exception, operation, **told):
        until = request_dict["context"].setdefault("repeat_until", time.monotonic() + limit_s())
        error = faults.error_of_attempt(response, caught_exception, operation)
        may_repeat = faults.explain(error) or faults.is_throttled(error)
        return 0.1 if may_repeat and told["attempts"] != attempts and time.monotonic() < until else None

    config = botocore.config.Config(retries={"mode": "standard", "total_max_attempts": 1}, connect_timeout=HANG_S, read_timeout=timeout)
    made = session().client(service, endpoint_url=endpoint, config=config)
    made.meta.events.register("needs-retry", pause)
    return made


def paths_below(directory):
    """Everything in a directory that is in use. Path.rglob() fails if a folder goes while it looks. A store's image and its
    ballast are omitted, since they are as large as the disk."""
    paths = [pathlib.Path(folder, name) for folder, folders, files in os.walk(directory) for name in folders + files]
    return [path for path in paths if not path.match("volumes/.store.img") and not path.match("store/ballast")]


def read_below(directory, is_wanted=lambda path: True):
    """path -> bytes, of files in a directory that is in use. If one is moved or goes meanwhile, all are read again."""
    return wait_until(f"files in {directory} are read", lambda: {
        path: path.read_bytes() for path in paths_below(directory) if is_wanted(path) and path.is_file()})


def logs_below(directory):
    """path -> text, of the logs of nodes, supervisors and containers."""
    return {path: data.decode(errors="replace") for path, data in read_below(directory, lambda path: path.name.endswith("log")).items()}


def free_port():
    """A port with its three successors unused, so that labs do not meet."""
    for port in range(24510, 32000, 10):
        with contextlib.ExitStack() as held:
            try:
                for host in ("127.0.0.1", "127.1.1.1", "127.1.101.1"):
                    for offset in range(4):
                        probe = held.enter_context(socket.socket())
                        probe.bind((host, port + offset))
                return port
            except OSError:
                continue
    raise AssertionError("no free port")


CONNECT_S = 2.5 * SLOWDOWN  # Allows for one lost SYN.


def connect_as(user, address, source=None):
    """Return a TCP connection that the kernel attributes to this user. Needs root."""
    connection = socket.socket()
    os.fchown(connection.fileno(), user, user)
    connection.settimeout(HANG_S)
    if source:
        connection.bind((source, 0))
    connection.connect(address)
    return connection


def fetch(address, timeout=HANG_S, path="/"):
    """GET a path there: the body, or None when nobody answers. A kernel accepts a connection however busy its machine is,
    so only one without power needs CONNECT_S."""
    host, port = address
    connection = http.client.HTTPConnection(host, port, timeout=min(timeout, CONNECT_S))
    try:
        connection.connect()
        connection.sock.settimeout(timeout)
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.read().decode().strip() if answer.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def resolve(name, api, timeout=HANG_S):
    """The addresses of a name, as the DNS of the manager with this API has them."""
    host, port = api.split(":")
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asked:
        asked.settimeout(timeout)
        asked.connect((host, int(port) + 3))  # A closed port is then an error, not silence.
        asked.send(b"\0\1\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1")
        answer = asked.recv(4096)
    count, at = int.from_bytes(answer[6:8], "big"), 12 + len(labels) + 5
    assert len(answer) >= at + 16 * count  # A pointer to the name, type, class, TTL, length and address of each.
    return {socket.inet_ntoa(answer[at + 16 * i + 12:at + 16 * i + 16]) for i in range(count)}


def exposed(api):
    """The numbers at /metrics of the manager at this address, by name."""
    host, port = api.split(":")
    with faults.api_connection(host, port, HANG_S) as connection:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))}


@functools.cache
def no_containers():
    """Why this machine runs no tasks in containers, by `cais worker --check`; None if it does."""
    for line in Lab.run_cais("worker", "--check").stdout.splitlines():
        verdict, what, said = line.split(maxsplit=2)
        if what in ("rights", "limits", "containers", "images", "networks") and verdict != "ok":
            return f"{what}: {said}"
    return None


def environment_of(pid):
    """Return a process's variables, and the fields of /proc/PID/stat from the third on. Waits for an exec to finish."""
    def read():
        try:
            with open(f"/proc/{pid}/environ", "rb", buffering=0) as file:
                text = file.read(1 << 20)  # In one call, which an exec cannot cut short.
            status = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        except OSError:
            return {}, None
        memory, code_end, start, end = (int(status[field - 3]) for field in (23, 27, 50, 51))
        if not text and memory and (code_end == 0 or start < end):  # An exec is under way, or has just finished.
            return None
        return dict(w.decode(errors="replace").partition("=")[::2] for w in text.split(b"\0") if w), status

    return wait_until(f"process {pid} has finished its exec", read, every=0.001)


def processes_of_tasks():
    """task id -> {(pid, start time)} of every live process that was told a CAIS_TASK_ID."""
    found = {}
    for entry in pathlib.Path("/proc").iterdir():
        if entry.name.isdigit():
            words, status = environment_of(entry.name)
            if words.get("CAIS_TASK_ID") and status and status[0] not in "ZX":
                found.setdefault(words["CAIS_TASK_ID"], set()).add((int(entry.name), status[19]))
    return found


def kill_tasks(ids):
    """Of the processes of these tasks, all; their supervisors clear away what else there is."""
    live = processes_of_tasks()
    for pid in (pid for task in ids for pid, _ in live.get(task, ())):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def unmount_stores(directory):
    """Unmount the stores that workers below the directory have mounted, which outlast them. Return their paths."""
    mounts = [line.split() for line in pathlib.Path("/proc/mounts").read_text(errors="replace").splitlines()]
    points = [re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), point) for _, point, kind, options, *_ in mounts
              if kind == "btrfs" and "nodatasum" in options and point.endswith("/store")]
    ours = [point for point in points if point.startswith(f"{directory}/")]
    for point in ours:
        subprocess.run(["umount", "--lazy", point], check=False)
        with contextlib.suppress(OSError):
            os.rmdir(point)  # This removes the mount's copies in other namespaces.
    return ours


def remove_volume(path):
    """Delete a volume by hand, as a directory or as a link into the store."""
    subprocess.run(["rm", "-r", path], check=True)


def is_leak_checker(directory):
    """Whether /proc/PID is the helper that LeakSanitizer clones at a program's exit, which has the program's command line
    but no exit signal. If a test kills it, the program waits for it forever."""
    return (directory / "stat").read_text(errors="replace").rpartition(")")[2].split()[38 - 3] == "0"


def processes_naming(text):
    """Command lines of live processes that mention a text."""
    found = []
    for entry in pathlib.Path("/proc").iterdir():
        if entry.name.isdigit() and int(entry.name) != os.getpid():
            with contextlib.suppress(OSError):
                line = (entry / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
                if text in line and not is_leak_checker(entry):
                    found.append(f"{entry.name} {line}")
    return found


class Task:
    """What DescribeTasks says of one task, in short."""

    def __init__(self, described):
        container = described["containers"][0] if described.get("containers") else {}
        bindings = container.get("networkBindings") or []
        self.arn = described["taskArn"]
        self.id = self.arn.rsplit("/", 1)[1]
        self.zone = described.get("availabilityZone")
        self.worker = described.get("containerInstanceArn")
        self.status = described["lastStatus"]
        self.desired = described["desiredStatus"]
        self.definition = described["taskDefinitionArn"].rsplit("/", 1)[1]
        self.address = (bindings[0]["bindIP"], bindings[0]["hostPort"]) if bindings else None
        self.runtime_id = container.get("runtimeId")
        self.started = described.get("startedAt")
        self.stopping = described.get("stoppingAt")
        self.raw = described

    def answers(self):
        """Whether it serves, as itself and from where it is said to be."""
        return self.address and fetch(self.address) == f"task {self.id} zone {self.zone}"

    def __repr__(self):
        return f"<{self.id[:8]} {self.definition} {self.zone} {self.status}>"


class Lab:
    """One lab, in a directory and on a port of its own."""

    def __init__(self, directory, port=None):
        self.directory = pathlib.Path(directory)
        self.program = CAIS
        self.port = port or free_port()
        self.endpoint = f"http://127.0.0.1:{self.port}"

    # ---- the lab's own commands

    def cais(self, command, *words, check=True, timeout=HANG_S):
        """Run `cais lab COMMAND …` for this lab."""
        line = [self.program, "lab", command, "--dir", self.directory, *words]
        faults.check_declared(command)
        done = subprocess.run([str(w) for w in line], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True, timeout=timeout, env=environment_for(self.program))
        assert not check or done.returncode == 0, f"cais lab {command} {words}: {done.stdout}{done.stderr}"
        return done

    @staticmethod
    def run_cais(*words, timeout=HANG_S):
        """Run `cais COMMAND ...`, one that is not the lab's."""
        return subprocess.run([str(w) for w in (CAIS, *words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True, timeout=timeout)

    def up(self, *words, check=True, relay=False):
        """In a file that injects faults, or with `relay`, a new lab is as users get it. Other labs have no relay, so that
        tasks connect as on real workers."""
        faults.now.lab_logs.add(self.directory / "lab.log")
        relay = relay or faults.now.file_injects or os.environ.get("E2E_RELAY")
        if not (relay or {"--relay", "--latencies"} & set(words) or (self.directory / "lab.json").exists()):
            words = ("--no-relay", *words)
        return self.cais("up", "--api", f"127.0.0.1:{self.port}", *words, check=check)

    def down(self):
        return self.cais("down", "--purge")

    def status(self):
        return json.loads(self.cais("status", "--json").stdout)

    def managers(self):
        return {m["name"]: m for m in self.status()["managers"]}

    def workers(self):
        return {w["name"]: w for w in self.status()["workers"]}

    def leader(self, among=None):
        """The leading manager's name, once there is one (of `among`)."""
        def elected():
            name = self.status()["leader"]
            return name if name and (among is None or name in among) else None
        return wait_until("a leader", elected, after_fault=ELECTION_S)

    def term(self):
        """The leader's term, once there is a leader."""
        return wait_until("a leader", lambda: (status := self.status())["leader"] and status["term"], after_fault=ELECTION_S)

    def followers(self):
        leader = self.leader()
        return [name for name in self.managers() if name != leader]

    # ---- clients

    def client(self, api=None, stale=False, attempts=None, timeout=HANG_S, service="ecs"):
        """A boto3 client of the lab's front, or of one manager's own address."""
        made = client(f"http://{api}" if api else self.endpoint, service, attempts, timeout)
        if stale:
            made.meta.events.register(
                "before-call.ecs", lambda params, **_: params["headers"].update({"X-Cais-Consistency": "stale"}))
        return made

    def catch_up(self):
        """Every manager has applied all that was acknowledged until now: a linearizable read waits for that."""
        for manager in self.managers().values():
            self.client(manager["api"]).list_clusters()

    def stale_clients(self):
        """A client of each manager that reads what that manager itself has."""
        return {name: self.client(m["api"], stale=True) for name, m in self.managers().items()}

    def aws(self, *words, timeout=HANG_S, service="ecs"):
        """The real aws CLI: `aws ecs …`, its JSON answer if it prints one."""
        output = self.aws_output(*words, timeout=timeout, service=service)
        return json.loads(output) if output.strip() else None

    def aws_output(self, *words, timeout=HANG_S, service="ecs"):
        def run(**more):
            return aws_cli.run(
                ["--endpoint-url", self.endpoint, "--output", "json", service, *map(str, words)], timeout=timeout,
                env={"PATH": os.environ["PATH"], "AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab",
                     "AWS_DEFAULT_REGION": REGION, "AWS_PAGER": "", "AWS_CONFIG_FILE": "/dev/null",
                     "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_EC2_METADATA_DISABLED": "true", **more})

        status, output, errors = run(AWS_MAX_ATTEMPTS="1")
        if status != 0 and faults.explain_output(errors):
            status, output, errors = run()  # With the CLI's own retries.
        assert status == 0, f"aws {service} {' '.join(map(str, words))}: exit status {status}: {errors}"
        return output

    def aws_wait(self, waiter, **named):
        """`aws ecs wait WAITER`. The CLI pauses 6 or 15 s between polls, so boto3's waiter of that name polls first, and often."""
        self.client().get_waiter(waiter.replace("-", "_")).wait(**named, WaiterConfig={"Delay": 0.1, "MaxAttempts": 10 * HANG_S})
        self.aws("wait", waiter, *(word for name, values in named.items() for word in (f"--{name}", *values)))

    def post(self, body, target=None, api=None, timeout=HANG_S, **more):
        """A request as no SDK would send it: (status, answer). A header of None is left out."""
        host, port = (api or f"127.0.0.1:{self.port}").split(":")
        headers = {"Content-Type": "application/x-amz-json-1.1", **SIGNED, **more}
        headers["X-Amz-Target"] = target
        headers = {name: value for name, value in headers.items() if value is not None}
        with faults.api_connection(host, port, timeout) as connection:
            connection.request("POST", "/", body, headers)
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or b"{}")

    # ---- the web service of the tests

    def web(self, count):
        """A service `web` of `count` sample tasks, made unless it is there: all its tasks, answering."""
        ecs = self.client()
        ecs.create_cluster()
        there = ecs.describe_services(services=["web"])["services"]
        if there:
            ecs.update_service(service="web", desiredCount=count)
        else:
            ecs.register_task_definition(**json.loads(SAMPLE.read_text()))
            ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=count)
        return self.wait_serving(count)

    def tasks(self, ecs=None, service="web", desired="RUNNING", cluster="default"):
        ecs = ecs or self.client()
        pages = ecs.get_paginator("list_tasks").paginate(cluster=cluster, serviceName=service, desiredStatus=desired)
        arns = [arn for page in pages for arn in page["taskArns"]]
        described = []
        for first in range(0, len(arns), 100):
            described += ecs.describe_tasks(cluster=cluster, tasks=arns[first:first + 100])["tasks"]
        return [Task(each) for each in described]

    def zones(self, tasks=None):
        """How many tasks each zone runs, in the order of ZONES."""
        where = [task.zone for task in (self.tasks() if tasks is None else tasks) if task.status == "RUNNING"]
        return tuple(where.count(zone) for zone in ZONES)

    def output(self, task_id, name="main.stdout"):
        """What a container on w1 has written. The worker moves that to ended/ some time after the task has stopped."""
        return wait_until(f"the log {name}", lambda: [path.read_text() for path in self.directory.glob(f"w1/*/{task_id}/{name}.log")])[0]

    def wait_serving(self, count, zones=None):
        """Exactly `count` tasks, each RUNNING and answering, spread as asked: gives them."""
        def serving():
            tasks = self.tasks()
            if len(tasks) == count and (zones is None or self.zones(tasks) == zones):
                return tasks if all(task.answers() for task in tasks) else None
            return None
        return wait_until(f"{count} tasks serving, by zone {zones}", serving)

    def service(self, name="web", ecs=None):
        return (ecs or self.client()).describe_services(services=[name])["services"][0]

    def identities(self, tasks):
        """What must not change unless a task was restarted: its process, as the kernel and as the API know it.

        Children that come and go, as a server's do, are not part of it.
        """
        live = processes_of_tasks()
        found = {task.id: (task.runtime_id, task.started, own_process(live.get(task.id, ()), task)) for task in tasks}
        assert all(process for _, _, process in found.values()), f"without its process: {found}"
        return found


def own_process(processes, task):
    """The task's own process and when it started, as a set; empty unless it is alive."""
    return frozenset((pid, start) for pid, start in processes if str(pid) == task.runtime_id)


class Writers:
    """Clients that create clusters and look them up, each in a thread, until told to stop.

    acknowledged holds every name whose creation was answered with success; missing, every name
    that was acknowledged and not found right afterwards.
    """

    def __init__(self, lab, count=8, prefix="write", timeout=6):
        self.lab = lab
        self.prefix = prefix
        self.timeout = timeout  # Then a client counts an error, and goes on with the next name.
        self.acknowledged = []
        self.missing = []
        self.errors = []
        self.unexplained = []
        self.lock = threading.Lock()
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(n,), daemon=True) for n in range(count)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join(HANG_S)
        assert not any(thread.is_alive() for thread in self.threads), "a client hangs"
        assert not self.unexplained, f"no fault of this test explains {self.unexplained[0]!r}"

    def work(self, number):
        ecs = self.lab.client(attempts=1, timeout=self.timeout)
        count = 0
        while not self.ended.is_set():
            name = f"{self.prefix}-{number}-{count}"
            count += 1
            try:
                ecs.create_cluster(clusterName=name)
                with self.lock:
                    self.acknowledged.append(name)
                found = ecs.describe_clusters(clusters=[name])["clusters"]
                if [c["clusterName"] for c in found if c["status"] == "ACTIVE"] != [name]:
                    self.missing.append(name)
            except NOT_YET as error:
                self.errors.append(repr(error))
                if faults.is_unexplained(error):
                    self.unexplained.append(error)
                self.ended.wait(0.02)

    def wait_for(self, more):
        """Until that many further writes were acknowledged."""
        goal = len(self.acknowledged) + more
        wait_until(f"{more} more writes acknowledged", lambda: len(self.acknowledged) >= goal, every=0.02)


def worker_of(lab, task):
    """The lab's name of the worker a task runs on, by its address."""
    zone = task.zone
    number = int(task.address[0].rsplit(".", 1)[1])
    in_zone = sorted((name for name, w in lab.workers().items() if w["zone"] == zone), key=lambda n: int(n[1:]))
    return in_zone[number - 1]


def absent_clusters(ecs, names):
    """Those of the names that this client does not see as ACTIVE clusters."""
    seen = set()
    for first in range(0, len(names), 100):
        found = ecs.describe_clusters(clusters=names[first:first + 100])["clusters"]
        seen |= {c["clusterName"] for c in found if c["status"] == "ACTIVE"}
    return set(names) - seen


def on_every_manager(lab, names):
    """Every manager itself has every one of these clusters."""
    for name, ecs in lab.stale_clients().items():
        wait_until(f"{name} has all {len(names)} acknowledged writes",
                   lambda ecs=ecs: absent_clusters(ecs, names) == set())
