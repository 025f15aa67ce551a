"""Several machines on this one, with real managers and workers that run containers.

    with Machines(tmp_path) as site:
        a, b = site.machine("a"), site.machine("b")  # They share a segment: 192.168.1.11 and .12.
        c = site.machine("c", segment=2)             # It is behind the router: 192.168.2.13.
        site.managers(a)
        site.workers(a, b, c)
        ecs = site.client()
        one, other = site.running(2, serviceName="web")
        assert site.fetch(one, address_of(other))

A machine has its own network, processes, /run and boot id. The test itself is the router between the segments: while the
site is open, its thread and the processes that it starts are in their own network, at 192.168.SEGMENT.1. The router does
not know 10.64.0.0/10, and drops packets from there. All of this is removed when the test's process exits, however it
exits.
"""
import contextlib
import ctypes
import json
import os
import pathlib
import shlex
import signal
import socket
import subprocess
import time
import uuid

import container_images
import faults
import harness
from harness import wait_until

NEW_NETWORK = 0x40000000
ALL_PROTOCOLS, FORCE_RECEIVE_BUFFER = 3, 33  # ETH_P_ALL, SO_RCVBUFFORCE
MAP_CHECK_S = 10  # MAP_CHECK_MS: a worker checks its rules and routes this often, even without updates.
API_PORT, RPC_PORT, PEER_PORT = 4510, 4511, 4512
LIBC = ctypes.CDLL(None, use_errno=True)

# A machine's first process reaps orphans, and exits when its standard input closes. The kernel lets containers with user
# namespaces mount /proc and /sys only if the machine has an instance of each with nothing mounted inside; these are in
# /run.
BOOT = """
mount -t tmpfs -o mode=755 none /run
mkdir /run/proc /run/sys
mount -t proc proc /run/proc
mount -t sysfs sysfs /run/sys
echo "$1" >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
ip link set lo up
echo up
exec env --ignore-signal=CHLD cat
"""

# /var/lib has private copies of the real machine's directories, and no /var/lib/cais. It is not itself an overlay, because image
# layers cannot be stored on one.
PRIVATE_LIB = """
private_lib() {
    mkdir -p "$1/var/lib/upper" "$1/var/lib/work" "$1/lib" /run/lib
    mount -t overlay -o "lowerdir=/var/lib,upperdir=$1/var/lib/upper,workdir=$1/var/lib/work" overlay /run/lib
    mount --bind "$1/lib" /var/lib
    find /run/lib -mindepth 1 -maxdepth 1 -type d ! -name cais -printf '%p /var/lib/%f none bind,X-mount.mkdir\\n' >/run/lib.fstab
    mount --all --fstab /run/lib.fstab
}
"""

PRIVATE = PRIVATE_LIB + """
hostname "$1"
mkdir -p "$2/etc/upper" "$2/etc/work"
mount -t overlay -o "lowerdir=/etc,upperdir=$2/etc/upper,workdir=$2/etc/work" overlay /etc
[ -d "$2/bin" ] || rm -rf /etc/cais
private_lib "$2"
mkdir -p "$2/bin"
mount --bind "$2/bin" /usr/local/bin
"""


def missing():
    """Return why machines cannot be created here, or None."""
    return harness.no_containers() or container_images.missing()


def run(*words, check=True, timeout=harness.HANG_S, input=""):
    """Run a command in the test's network, which is the router's while a site is open."""
    done = subprocess.run([str(word) for word in words], input=input, capture_output=True, text=True, timeout=timeout)
    assert not check or done.returncode == 0, f"{shlex.join(map(str, words))}: {done.stdout}{done.stderr}"
    return done


def child_of(pid):
    def child():
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        return children and int(children[0])
    return wait_until(f"process {pid} has a child", child, every=0.01)


def without_periodic_check(*steps):
    """Workers react to changes at once. Each step makes a change and waits for its effect.

    The steps are repeated often enough that a worker which waited for its periodic check would take longer than the hang
    limit.
    """
    until = time.monotonic() + harness.HANG_S
    for _ in range(-(-(harness.HANG_S // MAP_CHECK_S + 2) // len(steps))):
        for step in steps:
            step()
    assert time.monotonic() < until, "each change waited for the periodic check"


def remove_control_groups(task_ids):
    """The machines share the host's cgroups, which survive their power-off."""
    for task_id in task_ids:
        for pattern in ("cais", "*/cais"):
            for group in pathlib.Path("/sys/fs/cgroup").glob(f"{pattern}/{task_id}"):
                for folder, _, _ in os.walk(group, topdown=False):
                    with contextlib.suppress(OSError):
                        os.rmdir(folder)


def set_option(name, value):
    pathlib.Path("/proc/sys", name).write_text(value)


def id_of(task):
    """Return the id of a task from DescribeTasks."""
    return task["taskArn"].rsplit("/", 1)[1]


def address_of(task):
    """Return the address of an awsvpc task from DescribeTasks."""
    details = {detail["name"]: detail["value"] for attachment in task["attachments"] for detail in attachment["details"]}
    return details["privateIPv4Address"]


class Daemon:
    """A program that runs on a machine until it is killed. Its output is in the site's NAME.log."""

    def __init__(self, machine, name, words):
        self.machine, self.name, self.words = machine, name, [str(word) for word in words]
        self.directory = machine.site.path / name
        self.process = None

    def start(self):
        with open(self.directory.with_name(f"{self.name}.log"), "ab") as log:
            self.process = subprocess.Popen([*self.machine.entry(), *self.words], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=harness.environment_for(self.words[0]))
        return self

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def pid(self):
        """The pid in the test's namespace."""
        return child_of(self.process.pid)

    def kill(self, how=signal.SIGKILL):
        """Kill only this process: a worker's tasks keep running."""
        os.kill(self.pid(), how)
        self.process.wait(harness.HANG_S)

    def stop(self):
        self.kill(signal.SIGTERM)

    def log(self):
        return self.directory.with_name(f"{self.name}.log").read_text()


class Machine:
    """A machine at `address` on eth0, with the router as its default gateway."""

    def __init__(self, site, name, segment, number):
        self.site, self.name, self.segment, self.number = site, name, segment, number
        self.address = f"192.168.{segment}.{number}"
        self.daemons = {}
        self.holder = self.first_pid = None

    def boot(self):
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc", "sh", "-euc", BOOT,
                                        "boot", str(uuid.uuid4())],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        said = self.holder.stdout.readline()
        assert said == "up\n", f"{self.name} does not boot: {said}"
        self.first_pid = child_of(self.holder.pid)
        self.add_cable()
        self.run("ip", "-batch", "-", input=f"""
            address add {self.address}/24 dev eth0
            link set eth0 up
            route add default via 192.168.{self.segment}.1""")

    def add_cable(self):
        run("ip", "-batch", "-", input=f"""
            link add to{self.number} type veth peer name eth0 address 02:00:00:00:00:{self.number:02x} netns {self.first_pid}
            link set to{self.number} master segment{self.segment} up""")

    def power_off(self):
        """Remove all its processes and namespaces, but keep its directories. Returns the daemons that were running."""
        ran = [daemon for daemon in self.daemons.values() if daemon.runs()]
        if self.holder:
            run("ip", "link", "delete", f"to{self.number}", check=False)
            os.kill(self.first_pid, signal.SIGKILL)
            for process in (*(daemon.process for daemon in ran), self.holder):
                process.send_signal(signal.SIGCONT)  # nsenter stops when its child is stopped.
                process.wait(harness.HANG_S)
            self.holder.stdin.close()
            self.holder.stdout.close()
            self.holder = None
        return ran

    def reboot(self):
        """Reboot, and restart the daemons that were running."""
        ran = self.power_off()
        self.boot()
        for daemon in ran:
            daemon.start()

    def make_private(self):
        """Until it is powered off, give it its own host name, /etc, /var/lib and /usr/local/bin."""
        self.run("sh", "-euc", PRIVATE, "private", self.name, self.site.path / f"{self.name}.root")

    def plug(self, connected):
        """Plug its cable in, or pull it at the switch."""
        faults.note()
        run("ip", "link", "set", f"to{self.number}", *(("master", f"segment{self.segment}") if connected else ("nomaster",)))

    @contextlib.contextmanager
    def capture(self):
        """Yield a list that afterwards has the frames that have passed its port of the switch, in both directions."""
        frames = []
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK) as tap:
            tap.setsockopt(socket.SOL_SOCKET, FORCE_RECEIVE_BUFFER, 64 << 20)
            tap.bind((f"to{self.number}", ALL_PROTOCOLS))
            yield frames
            with contextlib.suppress(BlockingIOError):
                while True:
                    frames.append(tap.recv(1 << 17))

    # ---- commands

    def entry(self):
        """The prefix for a command that runs on this machine."""
        return ["nsenter", f"--target={self.first_pid}", "--net", "--mount", "--uts", "--pid"]

    def run(self, *words, **how):
        return run(*self.entry(), *words, **how)

    def daemon(self, name, *words):
        assert name not in self.daemons or not self.daemons[name].runs(), f"{name} runs already"
        self.daemons[name] = Daemon(self, name, words)
        return self.daemons[name].start()

    def file(self, path):
        """Return the path at which the test can open a file of this machine, such as one in its /run."""
        return pathlib.Path(f"/proc/{self.first_pid}/root{path}")

    def network(self):
        """The file of its network namespace."""
        return pathlib.Path(f"/proc/{self.first_pid}/ns/net")

    def routes(self, *words, family="-4"):
        """Return the output of `ip route show WORDS`."""
        return json.loads(self.run("ip", "-json", family, "route", "show", *words).stdout)

    # ---- Cais

    def worker(self, *more, name=None, zone="us-east-1a", address=None, program=harness.CAIS):
        """Start a worker that runs containers, or restart it with other arguments. Its name is the machine's unless it is
        given."""
        name = name or self.name
        return self.daemon(name, program, "worker", "--dir", self.site.path / name, "--name", name, "--zone", zone, "--address",
                           address or self.address, "--runtime", "runc", "--token-file", self.site.path / "m1" / "worker.token",
                           "--managers", ",".join(f"{each.machine.address}:{RPC_PORT}" for each in self.site.manager_daemons), *more)

    @property
    def agent(self):
        """The daemon of its worker: agent.kill(), agent.start(), agent.log()."""
        return self.daemons[self.name]


@contextlib.contextmanager
def inside(network):
    """Move this thread into a network namespace temporarily. Sockets that it opens meanwhile stay there."""
    with open("/proc/thread-self/ns/net") as own, open(network) as other:
        if LIBC.setns(other.fileno(), NEW_NETWORK) != 0:  # A stopping task's file outlasts its namespace.
            raise FileNotFoundError(f"{network} is no namespace: {os.strerror(ctypes.get_errno())}")
        try:
            yield
        finally:
            assert LIBC.setns(own.fileno(), NEW_NETWORK) == 0, os.strerror(ctypes.get_errno())


class Machines:
    """A site. The directories and logs of all its daemons are in `path`."""

    def __init__(self, path):
        self.path = pathlib.Path(path)
        self.machines = {}
        self.segments = set()
        self.manager_daemons = []
        self.undo = contextlib.ExitStack()

    def __enter__(self):
        self.path.mkdir(parents=True, exist_ok=True)
        with self.undo as undo:
            undo.enter_context(inside("/proc/thread-self/ns/net"))
            assert LIBC.unshare(NEW_NETWORK) == 0, os.strerror(ctypes.get_errno())
            undo.callback(self.remove_control_groups)
            set_option("net/ipv4/ip_forward", "1")
            set_option("net/ipv4/conf/all/rp_filter", "1")
            run("ip", "link", "set", "lo", "up")
            self.undo = undo.pop_all()
        return self

    def __exit__(self, *_):
        self.undo.close()

    def remove_control_groups(self):
        remove_control_groups(task.name for task in (*self.path.glob("*/tasks/*"), *self.path.glob("*.root/lib/cais/*/tasks/*")))

    def machine(self, name, segment=1, number=None, kind=Machine):
        """Boot a new machine at 192.168.SEGMENT.NUMBER. Numbers count from 11 over all segments."""
        if segment not in self.segments:
            self.segments.add(segment)
            run("ip", "-batch", "-", input=f"""
                link add segment{segment} address 02:00:00:00:01:{segment:02x} type bridge
                address add 192.168.{segment}.1/24 dev segment{segment}
                link set segment{segment} up""")
            with contextlib.suppress(FileNotFoundError):  # A switch does not filter.
                for family in ("ip", "ip6"):
                    set_option(f"net/bridge/bridge-nf-call-{family}tables", "0")
        made = self.machines[name] = kind(self, name, segment, number or 11 + len(self.machines))
        self.undo.callback(made.power_off)
        made.boot()
        return made

    # ---- Cais

    def managers(self, *machines, more=(), program=harness.CAIS):
        """Start m1, m2, ... on these machines, and wait until all vote. Returns their daemons."""
        for number, machine in enumerate(machines, 1):
            name = f"m{number}"
            first = ("--bootstrap",) if number == 1 else (
                "--join", f"{machines[0].address}:{PEER_PORT}", "--token-file", self.path / "m1" / "manager.token")
            self.manager_daemons.append(machine.daemon(name, program, "manager", "--dir", self.path / name, "--name", name, "--zone",
                                                       machine.name, "--bind", machine.address, "--any-key", *first, *more))
            wait_until(f"{name} votes", lambda: self.status(self.manager_daemons[-1])["member"] == "voter")
        faults.note_managers_serve()
        self.client().create_cluster()
        return self.manager_daemons

    @staticmethod
    def status(manager):
        answer = run("curl", "-s", "-m", "3", f"http://{manager.machine.address}:{API_PORT}/cais/status", check=False).stdout
        return json.loads(answer) if answer else {"member": None}

    def leader(self):
        """The daemon of the manager that leads, once there is one."""
        return wait_until("a leader that is ready", lambda: next(
            (each for each in self.manager_daemons if each.runs() and self.status(each).get("ready")), None), after_fault=harness.ELECTION_S)

    def client(self, service="ecs"):
        """A boto3 client of the manager that leads now."""
        return harness.client(f"http://{self.leader().machine.address}:{API_PORT}", service)

    def run_cais(self, *words, **how):
        """Run `cais WORDS` on the leader's machine, and return its output."""
        leader = self.leader()
        return leader.machine.run(harness.CAIS, *words, "--dir", leader.directory, **how).stdout

    def workers(self, *machines, more=(), program=harness.CAIS):
        """Start a worker on each, and wait for all."""
        for machine in machines:
            machine.worker(*more, program=program)
        for machine in machines:
            self.instance(machine.name)

    def upgrade_at_once(self):
        """Come from a release before the previous one: stop all managers, upgrade the workers, and start the managers again."""
        workers = [each for machine in self.machines.values() for each in machine.daemons.values() if each.words[1] == "worker"]
        for daemon in (*self.manager_daemons, *workers):
            daemon.stop()
        for daemon in (*workers, *self.manager_daemons):
            daemon.words = [str(harness.CAIS), *(word for word in daemon.words[1:] if word != "--bootstrap")]
            daemon.start()

        def are_upgraded():
            listed = json.loads(self.run_cais("version", "--check", "--json", check=False) or "{}")
            return listed.get("next", {}).get("step") == "none"
        wait_until("nothing is left to upgrade", are_upgraded)
        for worker in workers:
            self.instance(worker.name)

    def instance(self, name):
        """The ARN of the worker of this name, once it is connected."""
        def connected():
            return next((each["containerInstanceArn"] for each in self.instances() if each["agentConnected"] and
                         each["ec2InstanceId"] == name), None)
        return wait_until(f"the worker {name} is connected", connected)

    def instances(self):
        ecs = self.client()
        arns = ecs.list_container_instances()["containerInstanceArns"]
        return ecs.describe_container_instances(containerInstances=arns)["containerInstances"] if arns else []

    # ---- tasks, as DescribeTasks returns them

    def running(self, count, **which):
        """Wait until ListTasks has this many of these tasks, and all run."""
        ecs = self.client()

        def there():
            arns = ecs.list_tasks(**which)["taskArns"]
            tasks = ecs.describe_tasks(tasks=arns)["tasks"] if arns else []
            return tasks if [task["lastStatus"] for task in tasks] == ["RUNNING"] * count else None
        return wait_until(f"{count} tasks run: {which}", there)

    def start_tasks(self, *workers, **request):
        """StartTask on each of the workers of these names. Returns the tasks in that order, when all run."""
        ecs = self.client()
        arns = []
        for name in workers:
            answer = ecs.start_task(containerInstances=[self.instance(name)], **request)
            assert not answer["failures"], answer["failures"]
            arns.append(answer["tasks"][0]["taskArn"])

        def there():
            tasks = {task["taskArn"]: task for task in ecs.describe_tasks(tasks=arns)["tasks"]}
            stopped = [task.get("stoppedReason") for task in tasks.values() if task["lastStatus"] == "STOPPED"]
            assert not stopped, stopped
            return all(task["lastStatus"] == "RUNNING" for task in tasks.values()) and [tasks[arn] for arn in arns]
        return wait_until(f"tasks run on {workers}", there)

    def find(self, task, container="*"):
        """Return a task's machine, and the file of its network namespace, or in bridge mode that of one container."""
        for machine in self.machines.values():
            for network in machine.file("/run/cais").glob(f"*/{id_of(task)}/namespaces/{container}") if machine.holder else ():
                return machine, network
        raise FileNotFoundError(f"no machine has a network for {id_of(task)}")

    def network(self, where):
        """The file of the network namespace of a task or a machine, for inside() and nsenter."""
        return where.network() if isinstance(where, Machine) else self.find(where)[1]

    def run_in(self, where, *words, **how):
        """Run one of the host's commands in the network of a task or a machine."""
        return run("nsenter", f"--net={self.network(where)}", *words, **how)

    def fetch(self, where, address, port=80, timeout=2):
        """Return the response to GET / from a task or a machine, or None on a timeout, as when a filter drops the packets."""
        with inside(self.network(where)):
            return harness.fetch((address, port), timeout)
