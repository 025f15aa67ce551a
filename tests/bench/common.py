"""What benchmarks share: the build, a directory, a lab, a load generator, and a simple API client."""
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
# tests/bench/run sets the BENCH_ variables from its options before it imports this module. cais refuses unknown CAIS_* names.
SMALLEST = bool(os.environ.get("BENCH_SMALLEST"))
RELEASE = pathlib.Path(os.environ.get("BENCH_BUILD") or ROOT / "build" / "release").resolve()
SCRATCH = pathlib.Path(os.environ.get("BENCH_SCRATCH") or ROOT / "build" / "bench").resolve()  # On a disk, not on a tmpfs.
LEADER, WORKER = "CAIS_ELECTION_TIMEOUT_MS", "CAIS_WORKER_LOST_MS"
os.environ["CAIS"] = os.environ.get("BENCH_CAIS") or str(RELEASE / "cais")  # The binary that the harness runs.
if SMALLEST:  # The machine may be busy: a stall must not start an election, lose a worker or end a wait.
    os.environ.update({LEADER: "10000", WORKER: "60000"})
    os.environ.setdefault("CAIS_PATIENCE", "3")
sys.path.insert(0, str(ROOT / "tests" / "e2e"))
import container_images  # noqa: E402
import harness  # noqa: E402

LOAD = RELEASE / "tests" / "bench_load"
SCHEDULE = RELEASE / "tests" / "bench_schedule"
METRICS = RELEASE / "tests" / "bench_metrics"
LOGS = RELEASE / "tests" / "bench_logs"
OPENB = RELEASE / "tests" / "bench_openb"
FILL = RELEASE / "tests" / "bench_fill"
RAW = RELEASE / "tests" / "bench_raw"
TLS = RELEASE / "tests" / "bench_tls"
NETWORK = RELEASE / "tests" / "bench_network"
RELAY = RELEASE / "tests" / "bench_relay"
HOLLOW = RELEASE / "tests" / "bench_hollow"
LOAD_SLACK_S = 30
keep = False
observed = None  # Whether this run of observed.py has metrics on; None without --observed.
left_out = []  # Parts of a benchmark that could not run here.


class Failed(Exception):
    """A benchmark that cannot measure a correct figure reports none."""


class Unavailable(Exception):
    """This machine lacks something that the benchmark needs."""


def size(full, smallest):
    """`full` when measuring; `smallest` when the run only shows that the benchmark works. size.h has the same for C."""
    return smallest if SMALLEST else full


def check_undisturbed(condition, problem):
    """Fail a measurement that was disturbed. A busy machine can cause that, so the smallest size does not check."""
    if not condition and not SMALLEST:
        raise Failed(problem)


def ratio(part, whole):
    """At the smallest size, a time or a rate can be rounded to zero."""
    return 0.0 if SMALLEST and not whole else part / whole


def detect_loss_of(*roles):
    """Shorten the smallest size's timeout for a silent LEADER or WORKER, in a benchmark that waits for that timeout."""
    if SMALLEST:
        os.environ.update({role: {LEADER: "1000", WORKER: "3000"}[role] for role in roles})


def progress(text):
    """Show an intermediate figure."""
    if not SMALLEST:
        print(text, file=sys.stderr, flush=True)


def leave_out(reason):
    left_out.append(reason)
    progress(reason)


def need(*programs, root=False):
    """Raise Unavailable unless these programs are installed."""
    if root and os.geteuid() != 0:
        raise Unavailable("it needs root")
    for program in programs:
        if not shutil.which(program):
            raise Unavailable(f"{program} is not installed (deploy/install-deps --bench)")


def need_containers():
    need(root=True)
    if reason := harness.no_containers() or container_images.missing():
        raise Unavailable(reason)


def build(targets):
    """Bring the release build up to date, unless the user has named a build or a program."""
    if os.environ.get("BENCH_BUILD") or os.environ.get("BENCH_CAIS"):
        return
    if not (RELEASE / "build.ninja").exists():
        run(["cmake", "--preset", "release"], timeout=120)
    run(["cmake", "--build", RELEASE, "-j", os.cpu_count(), "--target", *targets], timeout=1800)


def run(words, timeout, cwd=ROOT, **variables):
    """Run a program to completion, and return its output."""
    done = subprocess.run([str(w) for w in words], cwd=cwd, env={**os.environ, **variables}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=timeout * harness.SLOWDOWN)
    if done.returncode != 0:
        raise Failed(f"{' '.join(map(str, words))}: exit status {done.returncode}\n{done.stdout[-4000:]}{done.stderr}")
    return done.stdout


@contextlib.contextmanager
def processors_busy(per_cpu=2):
    """Run busy loops, in their own sessions like tasks."""
    loops = [subprocess.Popen(["sh", "-c", "while [ -d /proc/$PPID ]; do :; done"], start_new_session=True)
             for _ in range(size(per_cpu * len(os.sched_getaffinity(0)), 1))]
    try:
        yield loops
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def processor_ticks():
    """Return the total CPU ticks so far, and those that a hypervisor stole."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return sum(ticks), ticks[7]


def processor_ns(pid):
    """Return the CPU time of a process's live threads."""
    used = 0
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(OSError):  # The thread has exited.
            used += int(pathlib.Path(f"/proc/{pid}/task/{thread}/schedstat").read_text().split()[0])
    return used


@contextlib.contextmanager
def scratch(name):
    """A directory that is removed afterwards, except with --keep."""
    SCRATCH.mkdir(parents=True, exist_ok=True)
    path = pathlib.Path(tempfile.mkdtemp(prefix=f"{name}-", dir=SCRATCH))
    try:
        yield path
    finally:
        harness.unmount_stores(path)
        if keep:
            print(f"kept: {path}", file=sys.stderr)
        else:
            shutil.rmtree(path, ignore_errors=True)


@contextlib.contextmanager
def running_lab(name, *options):
    """Its tasks are plain processes, unless the options say otherwise."""
    with scratch(name) as path:
        lab = harness.Lab(path / "lab")
        try:
            lab.up("--runtime", "process", *options)
            yield lab
        finally:
            if lab.directory.exists():
                lab.cais("down", check=False)


def wait_all_up(lab, bound=30):
    """Wait until every manager runs, and has applied what the leader has now."""
    apis = {name: Api(m["api"]) for name, m in lab.managers().items()}
    goal = harness.wait_until("a leader is ready", lambda: max(map(ready_index, apis.values())), bound, every=0.02)
    for name, api in apis.items():
        harness.wait_until(f"{name} is up to date", lambda api=api: api.status()["applied_index"] >= goal, bound,
                           every=0.02)
    for api in apis.values():
        api.close()


def client(address, service):
    return harness.session().client(service, endpoint_url=f"http://{address}")


def observe(address):
    """In a run with metrics, enable Container Insights, and add alarms on the first services that c1m creates."""
    if not observed:
        return
    ecs, cloudwatch = client(address, "ecs"), client(address, "cloudwatch")
    ecs.create_cluster()
    ecs.update_cluster_settings(cluster="default", settings=[{"name": "containerInsights", "value": "enabled"}])
    for number in range(size(100, 2)):
        cloudwatch.put_metric_alarm(
            AlarmName=f"s{number}", Namespace="AWS/ECS", MetricName="CPUUtilization", Statistic="Average", Period=10, EvaluationPeriods=3,
            Dimensions=[{"Name": "ClusterName", "Value": "default"}, {"Name": "ServiceName", "Value": f"s{number}"}], Threshold=80,
            ComparisonOperator="GreaterThanThreshold")


def ready_index(api):
    status = api.status()
    return status["applied_index"] if status["ready"] else 0


class Api:
    """One keep-alive connection to the ECS API, opened on demand."""

    def __init__(self, address, timeout=5 * harness.SLOWDOWN):
        self.host, port = address.rsplit(":", 1)
        self.port = int(port)
        self.timeout = timeout
        self.connection = None

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def request(self, method, path, body, headers):
        try:
            if not self.connection:
                self.connection = http.client.HTTPConnection(self.host, self.port, timeout=self.timeout)
            self.connection.request(method, path, body, headers)
            answer = self.connection.getresponse()
            return answer.status, json.loads(answer.read())
        except (OSError, http.client.HTTPException, ValueError):
            self.close()
            raise

    def call(self, action, stale=False, **request):
        """Return (status, response)."""
        headers = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": harness.TARGET + action,
                   **harness.SIGNED, **({"X-Cais-Consistency": "stale"} if stale else {})}
        return self.request("POST", "/", json.dumps(request), headers)

    def ask(self, action, stale=False, **request):
        """Return the response to a call that must succeed."""
        status, answer = self.call(action, stale, **request)
        if status != 200:
            raise Failed(f"{action}: {status} {answer}")
        return answer

    def status(self):
        return self.request("GET", "/cais/status", None, {})[1]


def load(protocol, servers, clients, seconds, operation, *what, key=""):
    """Run the load generator once, and return its figures. The caller checks for errors. key: "ID:SECRET", for signing."""
    words = [LOAD, protocol, servers, clients, seconds, operation, *what]
    lines = run(words, timeout=1.2 * seconds + LOAD_SLACK_S, LOAD_KEY=key).splitlines()
    return {name: float(value) for name, _, value in (line.partition(": ") for line in lines)}


def steady_load(*words, **more):
    """Like load(), for runs without injected faults: any error fails the benchmark."""
    figures = load(*words, **more)
    if figures["acknowledged"] == 0:
        raise Failed(f"{words}: no call was acknowledged, {figures['errors']:.0f} failed")
    check_undisturbed(figures["errors"] == 0, f"{words}: {figures['errors']:.0f} calls failed, {figures['acknowledged']:.0f} did not")
    return figures


def lines(words, timeout):
    """Parse the "name: value" lines that a program prints."""
    return {name: float(value) for name, _, value in
            (line.partition(": ") for line in run(words, timeout=timeout).splitlines())}


def medians(rounds, names=("per_s", "p50_us", "p90_us", "p99_us")):
    """Return name -> median over the rounds, in whole numbers. For more precision, use a smaller unit."""
    return {name: round(statistics.median(each[name] for each in rounds)) for name in names}
