"""Three members of a replicated DB instance without Cais: the members' program runs in three directories, and a test plays the managers.

Each member has its own processes, as in a container. The programs are this machine's PostgreSQL, or those in $E2E_POSTGRES.
"""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile

import psycopg2

import harness
from harness import wait_until

SOURCES = harness.ROOT / "server/services/rds/manager"
MEMBER = pathlib.Path(harness.CAIS).with_name("cais-member")
PROGRAMS = pathlib.Path(os.environ.get("E2E_POSTGRES") or max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), default="/nonexistent"))
ISOLATED = ("/usr/bin/unshare", "--pid", "--ipc", "--fork", "--mount-proc", "--kill-child")
PASSWORD = "it's $(a) `b` \\n%s;--'"
HOSTS = "127.0.78.1"  # Followed by the member's number.


def missing():
    """Return why members cannot run here, or None."""
    if not (PROGRAMS / "postgres").exists():
        return "no PostgreSQL (deploy/install-deps --gallery)"
    if not MEMBER.exists():
        return "no cais-member beside $CAIS, which is not in a build directory"
    return "no namespaces" if os.geteuid() != 0 or subprocess.run([*ISOLATED, "true"], stderr=subprocess.DEVNULL).returncode else None


def certificate(authority="ours"):
    """Return the variables of a certificate for all members, which is its own CA."""
    made = subprocess.check_output(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
                                    "-addext", "subjectAltName=" + ",".join(f"DNS:test-{number}" for number in range(3)), "-keyout", "-"],
                                   text=True, stderr=subprocess.DEVNULL)
    key, end, public = made.partition("-----END PRIVATE KEY-----\n")
    return {"RDS_KEY": key + end, "RDS_CERTIFICATE": public, "RDS_AUTHORITY": public, "RDS_AUTHORITY_ID": authority}


def position(report):
    high, low = report["lsn"].split("/")
    return int(report["timeline"]), int(high, 16) << 32 | int(low, 16)


class Member:
    def __init__(self, group, number):
        self.group, self.number, self.host = group, number, f"{HOSTS}{number}"
        self.root = group.root / str(number)
        self.volume, self.channel, self.log = self.root / "volume", self.root / "run/cais/member", self.root / "log"
        self.data = self.volume / "live/db"
        self.volume.mkdir(parents=True)
        self.process = None
        self.options = ["--shared_buffers=16MB"]
        self.variables = {
            "CAIS_MEMBER": str(number), "RDS_HOME": str(self.volume), "RDS_ORIGIN": "new", "RDS_USER": "postgres", "RDS_DATABASE": "",
            "RDS_PASSWORD": PASSWORD, "RDS_PASSWORD_VERSION": "first", "RDS_GENERATION": "1", "RDS_REPLICATION_PASSWORD": "a:b\\c'd e",
            "RDS_PORT": str(group.port), "RDS_LISTEN": self.host, "RDS_SERVICE": "test", "RDS_ROOT": str(self.root), "PATH": str(PROGRAMS),
            **group.certificate}

    def command(self, *options):
        """Its PATH has only PostgreSQL's programs."""
        with_hosts = ("/bin/sh", "-c", '/bin/mount --bind "$0" /etc/hosts && exec "$@"', self.group.root / "hosts")
        return {"args": [*ISOLATED, *with_hosts, MEMBER, "run", *options], "env": self.variables, "cwd": "/"}

    def run_script(self, *words):
        """Call a function of the scripts for snapshots and the archive."""
        text = "".join((SOURCES / f"{name}.sh").read_text() for name in ("common", "postgres", "archive"))
        paths = {"/tmp": f"{self.root}/tmp", "/rds/volume": str(self.volume)}
        text = re.sub("|".join(paths), lambda found: paths[found.group()], text)
        subprocess.run(["sh", "-c", text + '"$@"', "rds", *words], env=self.variables | {"PATH": f"{PROGRAMS}:/usr/sbin:/usr/bin"}, cwd="/", check=True)

    def start(self, order=None):
        """Start a new task, with the group's order or with this one."""
        for directory in (self.root / "tmp", self.root / "var/run/postgresql", self.channel):
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir(parents=True)
            directory.chmod(0o777)
        os.mkfifo(self.channel / "wake")
        (self.channel / "wake").chmod(0o666)
        self.send(self.group.order if order is None else order)
        with self.log.open("a") as log:
            self.process = subprocess.Popen(**self.command(*self.options), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def send(self, order):
        (self.channel / "next").write_text(order + "\n")
        (self.channel / "next").rename(self.channel / "order")
        with contextlib.suppress(OSError), open(os.open(self.channel / "wake", os.O_WRONLY | os.O_NONBLOCK), "w") as wake:
            wake.write("\n")

    def processes(self, title=""):
        """Return the pids of the member's processes with this in their title, the program's first."""
        found, pending = [], [self.process.pid]
        while pending:
            pid = pending.pop(0)
            with contextlib.suppress(OSError):
                pending += map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
                if pid != self.process.pid and title in pathlib.Path(f"/proc/{pid}/cmdline").read_text(errors="replace"):
                    found.append(pid)
        return found

    def kill(self, title, number):
        pids = self.processes(title)
        assert pids, f"member {self.number} has no process {title}"
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def stop(self, how=signal.SIGKILL):
        for pid in self.processes()[:1]:
            os.kill(pid, how)
        code, self.process = self.process.wait(harness.HANG_S), None
        return code

    def report(self):
        with contextlib.suppress(FileNotFoundError):
            return dict(word.split("=") for word in (self.channel / "report").read_text().split())
        return {}

    def wait(self, state, **more):
        expected = {"term": str(self.group.term), "state": state, **more}

        def matching():
            assert self.process.poll() is None, "the program has ended"
            report = self.report()
            assert report.get("problem") != "unreadable-log"
            return expected.items() <= report.items() and report
        try:
            return wait_until(f"member {self.number} reports {expected}", matching, every=0.02)
        except AssertionError as error:
            raise AssertionError(f"{error}; it reports {self.report()}\n{self.log.read_text()[-3000:]}") from None

    @contextlib.contextmanager
    def wrapping(self, name, script):
        """Let its next tasks run a shell script instead of one of PostgreSQL's programs, which is $real there."""
        folder = self.root / "bin"
        folder.mkdir(exist_ok=True)
        for program in PROGRAMS.iterdir():
            text = script if program.name == name else 'exec $real "$@"'
            (folder / program.name).write_text(f"#!/bin/sh\nreal={program} PATH=$PATH:/usr/bin\n{text}\n")
            (folder / program.name).chmod(0o755)
        self.variables["PATH"] = str(folder)
        try:
            yield
        finally:
            self.variables["PATH"] = str(PROGRAMS)

    def connect(self, password=PASSWORD, **options):
        connection = psycopg2.connect(**{"host": self.host, "port": self.group.port, "user": "postgres", "password": password} | options)
        connection.autocommit = True
        return contextlib.closing(connection)

    def sql(self, *statements, **options):
        with self.connect(**options) as connection:
            cursor = connection.cursor()
            for statement in statements:
                cursor.execute(statement)
            return [row[0] for row in cursor] if cursor.description else None

    @contextlib.contextmanager
    def logging(self):
        """Yield a function that returns what the member has logged since."""
        start = self.log.stat().st_size
        yield lambda: self.log.read_bytes()[start:].decode()


class Group:
    def __init__(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="members-"))  # The user postgres cannot enter pytest's directories.
        self.root.chmod(0o755)
        (self.root / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{HOSTS}{number} test-{number}\n" for number in range(3)))
        with socket.create_server((f"{HOSTS}0", 0)) as probe:
            self.port = probe.getsockname()[1]
        self.certificate = certificate()
        self.members = [Member(self, number) for number in range(3)]
        self.term, self.voters, self.primary, self.order = 0, "", self.members[0], "term=0 primary=0 voters= authority=ours"

    def close(self):
        for member in self.running():
            member.stop()
        shutil.rmtree(self.root)

    def running(self):
        return [member for member in self.members if member.process]

    def standbys(self):
        return [member for member in self.running() if member is not self.primary]

    def send(self, order, members=None):
        self.order = order
        for member in members or self.running():
            member.send(order)

    def start(self):
        for member in self.members:
            member.start()
        self.term = int(self.wait_serving()["timeline"])
        self.admit()
        self.elect(planned=True)

    def admit(self):
        self.voters = ",".join(f"{member.number}:{member.report()['id']}" for member in self.members)

    def fence(self, members=None, planned=False):
        """Start a term, and return the members in the order of their logs, from the longest."""
        self.term += 1
        self.send(f"term={self.term} primary=none voters={self.voters}" + planned * f" from={self.primary.number}", members)
        return sorted(members or self.running(), key=lambda member: position(member.wait("fenced")), reverse=True)

    def appoint(self, primary, members=None):
        self.primary = primary
        self.send(f"term={self.term} primary={primary.number} voters={self.voters} authority={primary.variables['RDS_AUTHORITY_ID']}", members)
        primary.wait("primary", timeline=str(self.term))

    def elect(self, planned=False):
        self.appoint(self.fence(planned=planned)[0])
        self.wait_serving()

    def wait_serving(self):
        for member in self.standbys():
            member.wait("standby")
        return self.primary.wait("primary", acks=",".join(str(member.number) for member in self.standbys() if self.voters))
