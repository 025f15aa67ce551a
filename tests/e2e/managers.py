"""Managers without a lab, which are started, joined and killed by hand, as an operator does it."""
import json
import os
import pathlib
import shutil
import signal
import subprocess

import botocore.config

import faults
import harness

NET = f"127.220.{os.getpid() % 250 + 1}."  # Unique to this run.
LOST_MS = harness.WORKER_LOST_MS  # After this, a standby replaces a silent voter.


class Managers:
    """Processes of `cais manager` in a directory, by name: manager n listens on NET + n."""

    def __init__(self, path):
        self.path = pathlib.Path(path)
        self.port = harness.free_port()
        self.children = {}
        self.workers = {}
        self.more = []  # Arguments for all of them.
        self.signing = ["--any-key"]  # None: clients need a key.
        self.environment = {}  # For one manager or worker, in addition to the common one.
        self.programs = {}  # For one manager or worker, if it differs from harness.CAIS.

    def host(self, name):
        return NET + name.lstrip("mw").split("-")[0]

    def api(self, name):
        return f"{self.host(name)}:{self.port}"

    def client(self, name, stale=False, timeout=harness.HANG_S, service="ecs", keys=harness.KEYS):
        """A boto3 client of one manager, which tries once."""
        config = botocore.config.Config(retries={"total_max_attempts": 1}, connect_timeout=harness.HANG_S, read_timeout=timeout)
        ecs = harness.session(**keys).client(service, endpoint_url=f"http://{self.api(name)}", config=config)
        if stale:
            ecs.meta.events.register("before-call.ecs",
                                     lambda params, **_: params["headers"].update({"X-Cais-Consistency": "stale"}))
        return ecs

    def run_cais(self, name, *words, check=True, program=harness.CAIS):
        """Run an operator command at one manager, and return its output."""
        done = subprocess.run([str(program), *map(str, words), "--dir", str(self.path / name)], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=harness.HANG_S,
                              env=harness.environment_for(program))
        assert not check or done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout

    def export_recovery_key(self, name="m1"):
        """Return the file of the key, without which no backup leaves the cluster."""
        self.run_cais(name, "recovery-key", self.path / "recovery.key")
        return self.path / "recovery.key"

    def back_up(self, name, file):
        """Make a backup, which `cais restore` then opens with the manager's copy of the key."""
        key = self.export_recovery_key(name).read_text().strip()
        harness.wait_until("the manager has stored the key",
                           lambda: any(each.read_text() == key for each in self.path.glob(".cais-keys/recovery-*")))
        return self.run_cais(name, "backup", file)

    def three(self):
        """Start m1, m2 and m3 as voters, with m1 as the leader."""
        self.bootstrap()
        self.leader()
        for name in ("m2", "m3"):
            self.join(name, name)
        self.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})

    def token_file(self):
        return self.path / "m1" / "manager.token"

    def environment_of(self, name):
        return harness.environment_for(self.programs.get(name, harness.CAIS), **self.environment.get(name, {}))

    def words(self, name, *more):
        return [str(self.programs.get(name, harness.CAIS)), "manager", "--dir", str(self.path / name), "--bind", self.host(name),
                *self.signing, *map(str, self.more), *map(str, more)]

    def first_words(self, name, zone):
        return ["--name", name, "--zone", zone, "--api-port", self.port, "--rpc-port", self.port + 1,
                "--peer-port", self.port + 2, "--manager-lost-ms", LOST_MS]

    def start(self, name, *more):
        """Start or restart a manager, by default with only its directory and address."""
        with open(self.path / f"{name}.log", "ab") as log:
            self.children[name] = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *self.words(name, *more)], stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, env=self.environment_of(name))

    def again(self, name):
        self.start(name, "--manager-lost-ms", LOST_MS)

    def bootstrap(self, name="m1", zone="a", *more):
        self.start(name, *self.first_words(name, zone), "--bootstrap", *more)

    def join(self, name, zone, at="m1", token=None, **others):
        self.start(name, *self.first_words(others.get("called", name), zone), "--join",
                   f"{self.host(at)}:{self.port + 2}", *(token or ["--token-file", self.token_file()]))

    def worker(self, name, *more, runtime=("--runtime", "hollow")):
        """Start or restart a worker, which by default runs nothing."""
        if runtime and "process" in more and os.geteuid() == 0 and self.programs.get(name, harness.CAIS) == harness.CAIS:
            more = (*more, "--process-user", "root")  # No other user can enter a test's directory.
        words = [str(self.programs.get(name, harness.CAIS)), "worker", "--dir", str(self.path / name), "--name", name, "--zone", "a", "--address",
                 self.host(name), "--managers", ",".join(f"{self.host(each)}:{self.port + 1}" for each in ("m1", "m2", "m3")),
                 *runtime, *map(str, more)]
        with open(self.path / f"{name}.log", "ab") as log:
            self.workers[name] = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *words], stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
                env=self.environment_of(name))

    def kill_worker(self, name):
        child = self.workers.pop(name)
        child.send_signal(signal.SIGKILL)
        child.wait(harness.HANG_S)

    def kill(self, name):
        child = self.children.pop(name)
        child.send_signal(signal.SIGKILL)
        child.wait(harness.HANG_S)

    def stop(self, name):
        """Stop it cleanly, so that everything that it has applied is on disk."""
        self.children[name].send_signal(signal.SIGTERM)
        self.wait_end(name)

    def wait_end(self, name):
        """Return the exit status of a process that exits by itself."""
        return self.children.pop(name).wait(harness.HANG_S)

    def end(self):
        for name in list(self.children):
            self.kill(name)
        for name in list(self.workers):
            self.kill_worker(name)
        for memory in self.path.glob("*/memory"):  # A killed worker leaves its tmpfs directory.
            shutil.rmtree(memory.resolve(), ignore_errors=True)
        harness.unmount_stores(self.path)

    close = end

    def log(self, name):
        return (self.path / f"{name}.log").read_text()

    def status(self, name):
        with faults.api_connection(self.host(name), self.port, harness.HANG_S) as connection:
            connection.request("GET", "/cais/status")
            return json.loads(connection.getresponse().read())

    def roles(self):
        """Return each running manager's role, and which one leads and is ready."""
        states = {name: self.status(name) for name in self.children}
        return {name: state["member"] for name, state in states.items()}

    def leader(self):
        def ready():
            return next((name for name in self.children if self.quiet(name).get("ready")), None)
        name = harness.wait_until("a leader that is ready", ready, after_fault=harness.ELECTION_S)
        if len(self.children) == 1:
            faults.note_managers_serve()
        return name

    def quiet(self, name):
        try:
            return self.status(name)
        except harness.NOT_YET as error:
            if faults.is_unexplained(error):
                raise
            return {}

    def wait_roles(self, wanted):
        harness.wait_until(f"roles {wanted}", lambda: self.roles() == wanted)
        faults.note_managers_serve()

    def recover(self, name):
        done = subprocess.run(self.words(name, "--recover"), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=harness.HANG_S, env=self.environment_of(name))
        return done.returncode, done.stdout
