"""The second day of a compose project: six applications keep their data and their images through what happens after the first `up`.

play() needs a cluster with one worker in each zone, which has these members:

    registry, images    a container_images.Registry, and the workers' name for applications.REPOSITORY in it
    host, port          where to publish a port
    try_cais(command)   run `cais COMMAND`, and return the completed process
    cut_power(zone), restore_power(zone)
"""
import contextlib
import json
import os
import pathlib
import shlex
import shutil
import signal
import time

import applications
import faults
import harness

START_S = 300  # Six servers start at once, on a machine that also runs the cluster.
QUEUE = """import os, pika
channel = pika.BlockingConnection(pika.ConnectionParameters("rabbitmq")).channel()
channel.confirm_delivery()
channel.queue_declare("numbers", durable=True)
"""
BLOG = """define("WP_INSTALLING", true); require "wp-load.php"; require "wp-admin/includes/upgrade.php";
is_blog_installed() || wp_install("Blog", "admin", "admin@blog.example", false);
wp_insert_post(["post_title" => "number " . getenv("N"), "post_status" => "publish"]) || exit(1);
"""
PSQL, MARIADB = "psql -h postgres -U postgres -Atc", "mariadb -h mariadb -u blog -psecret blog -Ne"
# Service -> shell commands that store the number $N durably, and that print all numbers. Servers are called by their names.
CLIENTS = {
    "postgres": (f'{PSQL} "insert into numbers values ($N)"', f"{PSQL} 'select n from numbers'"),
    "mariadb": (f'{MARIADB} "create table if not exists numbers (n int); insert into numbers values ($N)"', f"{MARIADB} 'select n from numbers'"),
    "rabbitmq": (f"""python3 -c '{QUEUE}channel.basic_publish("", "numbers", os.environ["N"], pika.BasicProperties(delivery_mode=2))'""",
                 f"""python3 -c '{QUEUE}while body := channel.basic_get("numbers")[2]: print(int(body))'"""),
    "redis": ("redis-cli -e -h redis rpush numbers $N", "redis-cli -e -h redis lrange numbers 0 -1"),
    "wordpress": (f"php -r '{BLOG}' && echo $N >wp-content/number$N && sync wp-content/number$N wp-content", "cat wp-content/number*"),
    "nginx": ("cd /usr/share/nginx/html && echo $N >number$N && sync number$N .", "cat /usr/share/nginx/html/number*"),
}


def first_process(namespace):
    """Return the pid of the process that is 1 in a PID namespace, which is given as its link in /proc reads."""
    assert namespace != os.readlink("/proc/self/ns/pid")
    for directory in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            pids = (directory / "status").read_text().partition("NSpid:")[2].splitlines()[0].split()
            if pids[-1] == "1" and os.readlink(directory / "ns/pid") == namespace:
                return int(directory.name)
    raise AssertionError(f"{namespace} has no first process")


class Project:
    """second_day/project on a cluster, and what it must have."""

    def __init__(self, cluster, path):
        self.cluster, self.path = cluster, shutil.copytree(applications.SOURCES / "project", path / "blog")
        self.version, self.setting, self.numbers = 1, "first", []

    def cais(self, command):
        done = self.cluster.try_cais(command)
        assert done.returncode == 0, f"cais {command}: {done.stdout}{done.stderr}"
        return done.stdout

    def compose(self, command):
        (self.path / ".env").write_text(f"IMAGES={self.cluster.images}\nPORT={self.cluster.port}\nSETTING={self.setting}\n")
        return self.cais(f"compose -f {self.path}/compose.yaml {command}")

    def up(self):
        return json.loads(self.compose(f"up --json --wait-timeout {START_S}"))

    def shell(self, service, script):
        """Return the words that a script prints in the service's container. It is repeated until it succeeds."""
        runs = []

        def succeeds():
            runs.append(self.cluster.try_cais(f"exec blog-{service} -- sh -c {shlex.quote(script)}"))
            return runs[-1].returncode == 0
        try:
            harness.wait_until(f"a client of {service} succeeds", succeeds, bound=START_S, every=1)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{runs[-1].stdout}{runs[-1].stderr}{self.cluster.try_cais('services').stdout}") from None
        return runs[-1].stdout.split()

    def zone_of(self, service):
        return self.shell(service, "echo $CAIS_ZONE")[0]

    def workers(self):
        return {worker["zone"]: worker for worker in json.loads(self.cluster.try_cais("workers list --json").stdout or "{}").get("workers", [])}

    def wait_for_workers(self, lost=()):
        def are_as_expected():
            workers = self.workers()
            return workers and {zone for zone, worker in workers.items() if not worker.get("connected")} == set(lost)
        harness.wait_until(f"the lost workers are {lost}", are_as_expected, bound=START_S, every=0.5)

    def write(self):
        self.numbers.append(len(self.numbers) + 1)
        for service, (command, _) in CLIENTS.items():
            self.shell(service, f"export N={self.numbers[-1]}; {command}")

    def check(self):
        for service, (_, command) in CLIENTS.items():
            version, setting, *numbers = self.shell(service, f"cat /version; echo $SETTING; {command}")
            assert (int(version), setting, sorted(set(map(int, numbers)))) == (self.version, self.setting, self.numbers), service
        assert self.shell("postgres", f"{PSQL} 'select max(version) from migrations'") == [str(self.version)]
        self.wait_for_page("/", f"number {self.numbers[-1]}")
        self.wait_for_page("/html/index.html", "Uploads")

    def wait_for_page(self, path, text):
        address = (self.cluster.host, self.cluster.port)
        harness.wait_until(f"{path} has {text!r}", lambda: text in (harness.fetch(address, path=path) or ""), bound=START_S, every=1)


# ---- the events

def first_day(project):
    applications.push(project.cluster.registry, 1)
    project.up()
    project.write()
    for service, config in applications.CONFIGS.items():  # Servers do not sync all that they create. By the next day the kernel has.
        project.shell(service, f"sync -f / {' '.join(config.get('Volumes', ()))}")


def moved_tag(project):
    """All later events happen while the registry has another version."""
    applications.push(project.cluster.registry, 2)
    assert project.up()["changes"] == []


def crash(project):
    faults.note()
    for pid in [first_process(*project.shell(service, "readlink /proc/self/ns/pid")) for service in CLIENTS]:
        os.kill(pid, signal.SIGKILL)


def power_cut(project):
    """Of the machine with the anonymous volume, for long enough that it counts as lost."""
    zone = project.zone_of("redis")
    project.cluster.cut_power(zone)
    project.wait_for_workers(lost=[zone])
    project.cluster.restore_power(zone)
    project.wait_for_workers()


def blackout(project):
    zones = list(harness.wait_until("the workers are listed", project.workers))
    for zone in zones:
        project.cluster.cut_power(zone)
    for zone in zones:
        project.cluster.restore_power(zone)
    project.wait_for_workers()


def changed_variable(project):
    project.setting = "second"
    project.up()


def drain(project):
    """Every service leaves its machine."""
    for zone in sorted({project.zone_of(service) for service in CLIENTS}):
        worker = project.workers()[zone]["name"]
        project.cais(f"workers drain --move-volumes {worker}")
        harness.wait_until(f"{worker} is empty", lambda zone=zone: zone not in map(project.zone_of, CLIENTS), bound=START_S, every=1)
        project.cais(f"workers activate {worker}")


def down_and_up(project):
    project.compose("down")
    project.up()


def pull(project):
    project.compose("pull")
    project.up()
    project.version = 2


EVENTS = (first_day, moved_tag, crash, power_cut, blackout, changed_variable, drain, down_and_up, pull)


def play(cluster, path):
    """After each event, check all data, and write more."""
    project = Project(cluster, path)
    for event in EVENTS:
        began = time.monotonic()
        print(event.__name__, end="", flush=True)
        event(project)
        project.check()
        project.write()
        print(f": {time.monotonic() - began:.0f} s", flush=True)
    project.check()
