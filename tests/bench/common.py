"""What benches share: the build, a directory, a lab, a load, a plain client of the API."""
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
RELEASE = ROOT / "build" / "release"
os.environ["CAIS"] = str(RELEASE / "cais")  # What the harness runs.
sys.path.insert(0, str(ROOT / "tests" / "e2e"))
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
SCRATCH = ROOT / "build" / "bench"  # On the disk of the sources, not on a tmpfs.
LOAD_SLACK_S = 30
keep = False
observed = None  # Whether this turn of observed.py is one with metrics; None: there are no turns.
ALARMS = 100


class Failed(Exception):
    """A bench that cannot tell a true figure tells none."""


def build():
    """The release build of what is measured, brought up to date."""
    if not (RELEASE / "build.ninja").exists():
        run(["cmake", "--preset", "release"], timeout=120)
    run(["cmake", "--build", RELEASE, "-j", os.cpu_count(), "--target", "cais", "bench_load", "bench_schedule",
         "bench_openb", "bench_fill", "bench_metrics", "bench_logs", "bench_raw", "bench_tls", "bench_network", "bench_hollow", "bench_packets",
         "bench_relay", "filter_worker"],
        timeout=1800)


def run(words, timeout, cwd=ROOT, **variables):
    """A program to its end: what it printed."""
    done = subprocess.run([str(w) for w in words], cwd=cwd, env={**os.environ, **variables}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=timeout)
    if done.returncode != 0:
        raise Failed(f"{' '.join(map(str, words))}: exit status {done.returncode}\n{done.stdout[-4000:]}{done.stderr}")
    return done.stdout


@contextlib.contextmanager
def processors_busy():
    """Two loops for each processor, in sessions of their own as tasks are."""
    loops = [subprocess.Popen(["sh", "-c", "while [ -d /proc/$PPID ]; do :; done"], start_new_session=True)
             for _ in range(2 * os.cpu_count())]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def processor_ticks():
    """All of them so far, and those that a hypervisor gave to others."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return sum(ticks), ticks[7]


@contextlib.contextmanager
def scratch(name):
    """A directory that is gone afterwards, unless it is to be kept."""
    SCRATCH.mkdir(parents=True, exist_ok=True)
    path = pathlib.Path(tempfile.mkdtemp(prefix=f"{name}-", dir=SCRATCH))
    try:
        yield path
    finally:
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
    """Every manager runs, and has applied what the leader has now."""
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
    """In a turn with metrics: Container Insights, and alarms on the services that c1m makes first."""
    if not observed:
        return
    ecs, cloudwatch = client(address, "ecs"), client(address, "cloudwatch")
    ecs.create_cluster()
    ecs.update_cluster_settings(cluster="default", settings=[{"name": "containerInsights", "value": "enabled"}])
    for number in range(ALARMS):
        cloudwatch.put_metric_alarm(
            AlarmName=f"s{number}", Namespace="AWS/ECS", MetricName="CPUUtilization", Statistic="Average", Period=10, EvaluationPeriods=3,
            Dimensions=[{"Name": "ClusterName", "Value": "default"}, {"Name": "ServiceName", "Value": f"s{number}"}], Threshold=80,
            ComparisonOperator="GreaterThanThreshold")


def ready_index(api):
    status = api.status()
    return status["applied_index"] if status["ready"] else 0


class Api:
    """One keep-alive connection to the ECS API, made when needed."""

    def __init__(self, address, timeout=5):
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
        """(status, answer)."""
        headers = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": harness.TARGET + action,
                   **harness.SIGNED, **({"X-Cais-Consistency": "stale"} if stale else {})}
        return self.request("POST", "/", json.dumps(request), headers)

    def ask(self, action, stale=False, **request):
        """The answer to a call that must succeed."""
        status, answer = self.call(action, stale, **request)
        if status != 200:
            raise Failed(f"{action}: {status} {answer}")
        return answer

    def status(self):
        return self.request("GET", "/cais/status", None, {})[1]


def load(protocol, servers, clients, seconds, operation, *what, key=""):
    """One run of the load generator: its figures. Errors are the caller's to judge. key: "ID:SECRET", to sign by."""
    words = [LOAD, protocol, servers, clients, seconds, operation, *what]
    lines = run(words, timeout=1.2 * seconds + LOAD_SLACK_S, LOAD_KEY=key).splitlines()
    return {name: float(value) for name, _, value in (line.partition(": ") for line in lines)}


def steady_load(*words, **more):
    """The same, where nothing fails on purpose: a failure is no figure."""
    figures = load(*words, **more)
    if figures["errors"] > 0 or figures["acknowledged"] == 0:
        raise Failed(f"{words}: {figures['errors']:.0f} calls failed, {figures['acknowledged']:.0f} did not")
    return figures


def lines(words, timeout):
    """The "name: value" lines that a program prints."""
    return {name: float(value) for name, _, value in
            (line.partition(": ") for line in run(words, timeout=timeout).splitlines())}


def medians(rounds, names=("per_s", "p50_us", "p90_us", "p99_us")):
    """name -> median over the rounds, in whole numbers: those who need more decimals measure too little."""
    return {name: round(statistics.median(each[name] for each in rounds)) for name in names}
