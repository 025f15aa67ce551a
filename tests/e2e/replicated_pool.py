"""A site whose three machines also hold a replicated pool, set up by replicated-pool.md, with Redis and SQLite on it.

    with replicated_pool.running(path) as site:
        outages = site.cut(Cut("writer", "redis"))

The databases are site_pool/compose.yaml. A client for each writes all the time, and checks every acknowledged write.
"""
import collections
import contextlib
import itertools
import json
import pathlib
import random
import re
import shutil
import socket
import time

import acknowledged
import container_images
import guide
import harness
import machines
import site_cluster
from site_cluster import wait_for
from site_machine import SiteMachine

PAGE = guide.GUIDES / "replicated-pool.md"
FILES = pathlib.Path(__file__).resolve().parent / "site_pool"
PROGRAMS = ("redis-server", "sqlite3")
WRITE_S = 30  # A client waits for a write while the pool pauses.
APT_GET = '#!/bin/sh\nshift 3\nexec dpkg --status "$@" >/dev/null\n'  # The machines share the real one's packages.

# The pool's directories are on the machine's disk, and its logs outside. The script is where the package has it.
PRIVATE = """
mkdir -p "$1/srv" "$1/mnt" "$2/glusterfs" /run/share/cais
mount --bind "$1/srv" /srv
mount --bind "$1/mnt" /mnt
mount --bind "$2" /var/log
cp "$3/deploy/gluster-pool" /run/share/cais
mount -t overlay -o lowerdir=/run/share:/usr/share overlay /usr/share
"""


def missing():
    """Return why such a site cannot run here, or None."""
    absent = [f"{name} is not installed: deploy/install-deps --gallery" for name in ("glusterd", *PROGRAMS) if not shutil.which(name)]
    if not pathlib.Path("/dev/fuse").exists():
        absent.append("there is no FUSE")
    return site_cluster.missing() or next(iter(absent), None)


def make_image(path):
    """An image with this machine's Redis and SQLite."""
    files = {f"bin/{name}": pathlib.Path(shutil.which(name)) for name in PROGRAMS}
    files |= {name[1:]: pathlib.Path(name) for name in re.findall(r"(/\S+) \(0x", machines.run("ldd", *files.values()).stdout)}
    return container_images.make_image(path, layers=[container_images.layer({name: file.read_bytes() for name, file in files.items()})])


class Database:
    """A database for acknowledged.Writer that is spoken to in lines."""

    def __init__(self, host, port):
        self.socket = socket.create_connection((host, port), acknowledged.TIMEOUT_S)
        self.socket.settimeout(WRITE_S)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)  # A silent machine is not a paused pool.
        for option, value in ((socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_USER_TIMEOUT, 1000 * acknowledged.TIMEOUT_S)):
            self.socket.setsockopt(socket.IPPROTO_TCP, option, value)
        self.stream = self.socket.makefile("r", newline="")

    def call(self, request, expected):
        """Return the match of a pattern with the response's first line. Any other response raises ConnectionError."""
        self.socket.sendall(f"{request}\r\n".encode())
        line = self.stream.readline()
        if not (found := re.fullmatch(expected + r"\r?\n", line)):
            raise ConnectionError(repr(line[:200]))
        return found

    def close(self):
        self.stream.close()
        self.socket.close()


class Redis(Database):
    def read(self):
        self.call("APPEND numbers ,", r":\d+")
        self.call("GET numbers", r"\$\d+")
        if not (line := self.stream.readline()).endswith("\n"):
            raise ConnectionError("the response is cut short")
        return set(map(int, re.findall(r"\d+", line)))

    def write(self, number):
        self.call(f"APPEND numbers {number},", r":\d+")


class Sqlite(Database):
    def __init__(self, host, port, mode):
        super().__init__(host, port)
        self.mode = mode

    def read(self):
        self.call(f"begin, unlike a health check\n.timeout {1000 * WRITE_S}\npragma synchronous = extra; pragma journal_mode = {self.mode};", self.mode)
        check = self.call("create table if not exists numbers (n integer primary key); pragma integrity_check(1);", "(.+?)")[1]
        return set(json.loads(self.call("select json_group_array(n) from numbers;", r"(\[.*\])")[1])) if check == "ok" else set()

    def write(self, number):
        self.call(f"insert into numbers values ({number}); select total_changes() > 0, count(*) from numbers where n = {number};", r"1\|1")


CLIENTS = {"redis": lambda host: Redis(host, 6379), "journal": lambda host: Sqlite(host, 5001, "delete"), "wal": lambda host: Sqlite(host, 5002, "wal")}


class Writer(acknowledged.Writer):
    """It is its database's only client, since SQLite's write-ahead log on GlusterFS is for one process."""

    def check(self, database):
        self.database = database
        super().check(database)

    def check_again(self):
        """Make it reconnect, and so read all its writes."""
        with contextlib.suppress(OSError):
            self.database.socket.shutdown(socket.SHUT_RDWR)
        return time.monotonic()


class PoolMachine(SiteMachine):
    def make_private(self):
        super().make_private()
        self.run("sh", "-euc", PRIVATE, "private", self.root, self.site.path.resolve() / f"{self.name}.logs", harness.ROOT)

    def power_on(self):
        super().power_on()  # The worker comes first here, which is the harder order.
        guide.shell(self, "systemctl default")


class Cut(collections.namedtuple("Cut", "of service")):
    """A power cut of the "writer": the machine that runs the service; of an "other" one; or of "all"."""


class Outage(collections.namedtuple("Outage", "service how seconds")):
    """The longest time without an acknowledged write. The service's task has "moved" or "stayed", or there was a "blackout"."""

    def __str__(self):
        return f"{self.service} {self.how} {self.seconds:.1f} s"


def seeded(seed, count):
    rng = random.Random(seed)
    kinds = itertools.chain.from_iterable(rng.sample(["writer", "other", "all"], 3) + ["writer"] * 2 for _ in range(count))
    return [Cut(of, rng.choice(list(CLIENTS))) for of in itertools.islice(kinds, count)]


class PoolSite(site_cluster.Site):
    def follow_guides(self, made):
        super().follow_guides(made)
        self.made = made
        for machine in self.machines.values():
            machine.file("/usr/local/bin/apt-get").write_text(APT_GET)
            shutil.copy(FILES / "systemctl", machine.file("/usr/local/bin"))
        self.follow("1.", "2.", "3.")

    def follow(self, *headings):
        guide.follow(self.made, [step for step in guide.steps(PAGE) if step.heading.startswith(headings)])

    def deploy(self):
        self.made.registry.push(make_image(self.made.path / "stores"), "library/stores:latest")
        self.cais(f"compose -p shop -f {FILES / 'compose.yaml'} up")
        self.writers = {name: Writer(lambda: [each.address for each in self.live()], connect) for name, connect in CLIENTS.items()}

    def running(self, service):
        """The machine that runs a service."""
        return harness.wait_until(f"{service} runs", lambda: next((task.machine for task in self.tasks() if task.service == service), None))

    def findings(self):
        """What `cais doctor` says about the pool."""
        report = json.loads(self.try_cais("doctor --json").stdout)
        return [f"{each['subject']}: {each['text']}" for each in report["findings"]
                if each["check"] == "pool" or each["text"].startswith("its machine was not checked")]

    def wait_writing(self, since=None):
        """Wait for a write to each service. It fails if any connection has missed an acknowledged one."""
        for name, writer in self.writers.items():
            try:
                writer.wait_writing(since)
            except AssertionError as error:
                raise AssertionError(f"{name}: {error}") from None

    def assert_nothing_is_lost(self):
        self.wait_writing()
        self.wait_writing(max(writer.check_again() for writer in self.writers.values()))

    def wait_until_whole(self):
        """Nobody has helped the site, except that its workers do not count as flapping."""
        self.wait_for_nodes()
        for machine in self.live():
            self.cais(f"workers activate {machine}")
        wait_for("the doctor has nothing to say about the pool", self.findings, [])
        self.assert_nothing_is_lost()
        self.assert_no_node_crashed()

    def cut(self, cut):
        """Play a cut. Returns an Outage for each service.

        One machine returns only when all services work without it. After a cut of "all", the time counts from the power's return.
        """
        where = {name: self.running(name) for name in CLIENTS}
        others = [each for each in self.live() if each is not where[cut.service]]
        victims = {"writer": [where[cut.service]], "other": others[:1], "all": self.live()}[cut.of]
        for machine in victims:
            machine.set_carrier(False)
        began = time.monotonic()
        for machine in victims:
            machine.cut_power()
        if cut.of == "all":
            began = time.monotonic()
        else:
            self.wait_writing()
        for machine in victims:
            machine.power_on()
        self.wait_until_whole()
        return [Outage(name, "blackout" if cut.of == "all" else "moved" if where[name] in victims else "stayed", longest_gap(writer, began))
                for name, writer in self.writers.items()]


def longest_gap(writer, since):
    times = [since, *(done for _, done in list(writer.acknowledged.values()) if done > since)]
    return max(later - earlier for earlier, later in itertools.pairwise(times))


@contextlib.contextmanager
def running(path):
    with guide.site(path, "abc", PoolMachine) as made, contextlib.ExitStack() as writing:
        site = PoolSite(made, has_clocks=False)
        for writer in site.writers.values():
            writing.enter_context(writer)
        site.wait_until_whole()
        yield site
