"""Three-node clusters of Cais and etcd on loopback, started alike, on the same disk, without a relay."""
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import subprocess

import common
import harness

HEARTBEAT_MS = 50
ETCD_ELECTION_MS = 500
START_S = 20
END_S = 30


@contextlib.contextmanager
def processes(commands):
    """Child processes that are killed afterwards, or by the kernel if this process dies."""
    children = []
    try:
        for words, log in commands:
            with open(log, "wb") as out:
                children.append(subprocess.Popen(
                    ["setpriv", "--pdeathsig", "KILL", *map(str, words)], stdin=subprocess.DEVNULL, stdout=out,
                    stderr=subprocess.STDOUT, start_new_session=True))
        yield children
    finally:
        for child in children:
            child.send_signal(signal.SIGKILL)
        for child in children:
            child.wait(END_S)


@contextlib.contextmanager
def managers(path):
    """Run three managers with default settings, without a lab. Yields a function that finds the leader's API address."""
    port = harness.free_port()
    hosts = {f"m{n}": f"127.200.0.{n}" for n in (1, 2, 3)}
    joining = ["--join", f"{hosts['m1']}:{port + 2}", "--token-file", path / "m1" / "manager.token"]
    commands = [([harness.CAIS, "manager", "--dir", path / name, "--name", name, "--zone", f"zone-{name}", "--bind", host,
                  "--api-port", port, "--rpc-port", port + 1, "--peer-port", port + 2, "--any-key",
                  *(["--bootstrap"] if name == "m1" else joining)],
                 path / f"{name}.log") for name, host in hosts.items()]

    def leader():
        states = {host: common.Api(f"{host}:{port}").status() for host in hosts.values()}
        if any(status["member"] != "voter" for status in states.values()):
            return None
        return next((f"{host}:{port}" for host, status in states.items() if status["ready"]), None)

    with processes(commands):
        yield lambda: harness.wait_until("the managers have a leader", leader, START_S)


def processor_us(address):
    """Return the CPU time that the manager at this address of managers() has used since it started."""
    host, _, port = address.encode().partition(b":")
    network = os.readlink("/proc/self/ns/net")  # A run in another network namespace has the same addresses.
    for each in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # The process has exited.
            words = each.read_bytes().split(b"\0")
            if b"manager" in words and host in words and port in words and os.readlink(each.parent / "ns" / "net") == network:
                return common.processor_ns(each.parent.name) / 1000
    raise common.Failed(f"no manager at {address}")


class Managers:
    """Managers that are started, stopped, killed and restarted individually, by name."""

    def __init__(self, path, flags=(), network=1):
        self.path = path
        self.network = network
        self.flags = flags
        self.program = harness.CAIS
        self.port = harness.free_port()
        self.commands = {}
        self.running = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in list(self.running):
            self.kill(name)

    def host(self, name):
        return f"127.200.{self.network}.{name[1:]}"

    def begin(self, name, *how):
        self.commands[name] = [
            self.program, "manager", "--dir", self.path / name, "--name", name, "--zone", f"zone-{name}", "--bind",
            self.host(name), "--api-port", self.port, "--rpc-port", self.port + 1, "--peer-port", self.port + 2,
            "--any-key", *self.flags, *how]
        self.start(name)

    def bootstrap(self, name):
        self.begin(name, "--bootstrap")
        harness.wait_until(f"{name} leads", lambda: self.status(name)["ready"], START_S)

    def join(self, name, via):
        self.begin(name, "--join", f"{self.host(via)}:{self.port + 2}", "--token-file", self.path / via / "manager.token")

    def begin_three(self):
        """Start m1 to m3 as voters, and return the leader."""
        self.bootstrap("m1")
        self.join("m2", "m1")
        self.join("m3", "m1")
        harness.wait_until("all vote", lambda: all(self.role(name) == "voter" for name in self.names()), 30)
        return self.leader()

    def start(self, name):
        with open(self.path / f"{name}.log", "ab") as out:
            self.running[name] = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *map(str, self.commands[name])], stdin=subprocess.DEVNULL, stdout=out,
                stderr=subprocess.STDOUT, start_new_session=True)

    def stop(self, name):
        self.kill(name, signal.SIGTERM)

    def kill(self, name, how=signal.SIGKILL):
        process = self.running.pop(name)
        process.send_signal(how)
        process.wait(END_S)

    def api(self, name):
        return common.Api(f"{self.host(name)}:{self.port}")

    def status(self, name):
        return self.api(name).status()

    def names(self):
        return list(self.running)

    def leader(self):
        def leads():
            return next((name for name in self.running if self.status(name)["ready"]), None)
        return harness.wait_until("a leader", leads, START_S)

    def role(self, name):
        """Return the role that the manager reports, such as voter, or None while it does not respond."""
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError):
            return self.status(name)["member"]
        return None

    def caught_up(self, name):
        return self.status(name)["applied_index"] >= self.status(self.leader())["applied_index"]

    def memory_kb(self, name):
        """RssAnon."""
        lines = pathlib.Path(f"/proc/{self.running[name].pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("RssAnon:"))

    def memory_mb(self, name):
        """VmRSS, RssAnon, RssFile."""
        lines = pathlib.Path(f"/proc/{self.running[name].pid}/status").read_text().splitlines()
        return {key: round(int(value.split()[0]) / 1024) for key, _, value in (line.partition(":") for line in lines)
                if key in ("VmRSS", "RssAnon", "RssFile")}


def has_etcd():
    if shutil.which("etcd") and shutil.which("etcdctl"):
        return True
    common.leave_out("not compared with etcd, which is not installed (deploy/install-deps --bench)")
    return False


@contextlib.contextmanager
def etcd(path):
    """Run three members. Yields a function that finds the leader's client address."""
    first = harness.free_port() + 1000
    ports = {f"e{n}": (first + 2 * n, first + 2 * n + 1) for n in range(3)}
    cluster = ",".join(f"{name}=http://127.0.0.1:{peer}" for name, (_, peer) in ports.items())
    commands = [(["etcd", "--name", name, "--data-dir", path / name, "--initial-cluster", cluster,
                  "--initial-cluster-state", "new", "--listen-client-urls", f"http://127.0.0.1:{client}",
                  "--advertise-client-urls", f"http://127.0.0.1:{client}", "--listen-peer-urls",
                  f"http://127.0.0.1:{peer}", "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
                  "--heartbeat-interval", HEARTBEAT_MS, "--election-timeout", ETCD_ELECTION_MS, "--logger", "zap",
                  "--log-level", "error"], path / f"{name}.log") for name, (client, peer) in ports.items()]
    endpoints = ",".join(f"127.0.0.1:{client}" for client, _ in ports.values())

    def leader():
        for each in json.loads(etcdctl(endpoints, "endpoint", "status", "-w", "json") or "[]"):
            if each["Status"]["leader"] == each["Status"]["header"]["member_id"]:
                return each["Endpoint"]
        return None

    with processes(commands):
        yield lambda: harness.wait_until("etcd has a leader", leader, START_S)


def etcdctl(endpoints, *words):
    done = subprocess.run(["etcdctl", "--endpoints", endpoints, *words], env={**os.environ, "ETCDCTL_API": "3"},
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                          timeout=START_S)
    return done.stdout if done.returncode == 0 else None


def etcd_version():
    return common.run(["etcd", "--version"], timeout=10).splitlines()[0].rpartition(" ")[2]
