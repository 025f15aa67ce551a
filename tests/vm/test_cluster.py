"""Machine c of docs/guides/first-cluster.md has Debian's kernel and systemd; a and b are namespaces. tests/vm/cluster runs this.

Each test continues where the last one stopped.
"""
import collections
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import threading
import time

import pytest

import container_images
import guide
import harness
import machines
from harness import wait_until
from test_setup import shell, token

FILES, LOGS = pathlib.Path(os.environ["VM_FILES"]), pathlib.Path(os.environ["VM_LOGS"])
FLOATING = "192.168.1.100"
TIMEOUTS = "--election-timeout-ms 3000 --worker-lost-ms 20000 --healthy-after-ms 0"  # The guest's CPU is emulated.
REQUEST_S = 20
# It serves its own journal, which shows how often it has started, and how often it was stopped in good order.
DATABASE = """note() { echo $1 >>/data/index.html; sync /data/index.html; }
trap 'note stopped; exit' TERM; note started; httpd -f -h /data & wait"""
BEGAN = time.monotonic()


def log(text):
    print(f"[{time.monotonic() - BEGAN:4.0f} s] {re.sub(r'CAIS1-[-0-9a-z]*', 'CAIS1-…', text.strip())}")


def eventually(what, condition):
    result = wait_until(what, condition, every=1)
    log(f"ok: {what}")
    return result


class Guest:
    address = "192.168.1.13"

    def __init__(self):
        self.qemu = self.boot_id = None
        machines.run("ip", "-batch", "-", input="tuntap add guest mode tap\nlink set guest master segment1 up")

    def power_on(self):
        with open(LOGS / "console.log", "ab") as console:
            self.qemu = subprocess.Popen([
                *"qemu-system-x86_64 -accel tcg -cpu Nehalem -m 2048 -machine q35 -nodefaults -display none -serial stdio".split(),
                *"-drive file=disk,format=raw,if=virtio,cache=unsafe -device virtio-rng-pci -kernel vmlinuz -initrd initrd.img".split(),
                *"-netdev tap,id=lan,ifname=guest,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile=".split(),
                "-append", "console=ttyS0 quiet mitigations=off net.ifnames=0 cryptomgr.notests no_timer_check"],
                cwd=FILES, stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self.await_boot()

    def power_off(self):
        """Whatever is only in its page cache is lost."""
        self.qemu.kill()
        self.qemu.wait()

    def await_boot(self):
        def new_id():
            assert self.qemu.poll() is None, (LOGS / "console.log").read_text()
            with contextlib.suppress(OSError):
                found = self.run("cat /proc/sys/kernel/random/boot_id", timeout=REQUEST_S)
                return found != self.boot_id and found
            return None
        self.boot_id = eventually("c has booted", new_id)
        self.run("systemctl is-system-running --wait || ! systemctl --failed")
        log(self.run("systemd-analyze").splitlines()[0])

    def run(self, command, timeout=harness.HANG_S):
        with socket.create_connection((self.address, 23), timeout) as connection:
            connection.sendall(f"({command}) </dev/null 2>&1; echo status=$?; exit\n".encode())
            output, found, status = connection.makefile(errors="replace").read().rpartition("status=")
        if not found:
            raise ConnectionAbortedError(command)
        assert status == "0\n", f"{command}\n{output}"
        return output.strip()

    def type(self, command):
        output = self.run(command)
        log(f"c# {command}\n{output}")
        return output


class Cluster:
    def __init__(self, site):
        self.site, self.a, self.b, self.c = site, site.machines["a"], site.machines["b"], Guest()
        self.journal = []
        self.ecs, self.ec2, self.elb = (harness.client(f"http://{self.a.address}:{machines.API_PORT}", name) for name in ("ecs", "ec2", "elbv2"))

    def type(self, command):
        done = shell(self.a, command)
        log(f"a# {command}\n{done.stdout}")
        return done.stdout

    def listed(self, kind):
        return json.loads(shell(self.a, f"cais {kind} list --json", check=False).stdout or "{}").get(kind, [])

    def holders(self):
        return [node["worker"] for each in self.listed("addresses") for node in each["nodes"] if node["state"] == "holding"]

    def tasks(self, service):
        """Return the running ones by zone."""
        arns = self.ecs.list_tasks(serviceName=service)["taskArns"]
        found = self.ecs.describe_tasks(tasks=arns)["tasks"] if arns else []
        return {task["availabilityZone"]: task for task in found if task["lastStatus"] == "RUNNING"}

    def group(self, name, **source):
        group = self.ec2.create_security_group(GroupName=name, Description=name)["GroupId"]
        if source:
            self.ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[{"IpProtocol": "tcp", "FromPort": 80, "ToPort": 80, **source}])
        return group

    def service(self, name, zones, group, container=(), volumes=(), **request):
        self.ecs.register_task_definition(family=name, networkMode="awsvpc", volumes=volumes, containerDefinitions=[
            {"name": "main", "image": "nginx", "memory": 64, "stopTimeout": 10, "portMappings": [{"containerPort": 80}], **dict(container)}])
        self.ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=len(zones), **request, networkConfiguration={
            "awsvpcConfiguration": {"subnets": [f"subnet-{zone}" for zone in zones], "securityGroups": [group]}})

    def fetch(self, source, target):
        """Return one task's page as another gets it, or None if the packets are dropped."""
        output = shell(self.a, f"cais exec {machines.id_of(source)} -- sh -c 'timeout 8 wget -qO- {machines.address_of(target)} || echo exit $?'").stdout
        return None if "exit 143" in output else output

    def check_serves(self, *news):
        """`news` are the lines that the database has added to its journal."""
        self.journal += news

        def placed():
            is_rebalanced = [len(self.ecs.list_tasks(serviceName=name)["taskArns"]) for name in ("web", "other")] == [3, 2]
            found = [self.tasks(name) for name in ("web", "db", "other")]
            return is_rebalanced and ["".join(sorted(each)) for each in found] == ["abc", "c", "ac"] and found
        web, db, other = eventually("web, db and other run on c", placed)
        group = self.elb.describe_target_groups()["TargetGroups"][0]["TargetGroupArn"]
        eventually("web on c is a healthy target", lambda: any(
            each["Target"]["Id"] == machines.address_of(web["c"]) and each["TargetHealth"]["State"] == "healthy"
            for each in self.elb.describe_target_health(TargetGroupArn=group)["TargetHealthDescriptions"]))
        for address in (self.a.address, self.c.address, FLOATING):
            eventually(f"the load balancer at {address} reaches web on a, b and c",
                       lambda: {harness.fetch((address, 80), REQUEST_S) for _ in range(9)} == set(map(machines.address_of, web.values())))
        for zone in "ac":
            assert self.fetch(web[zone], db["c"]).split() == self.journal
            assert self.fetch(other[zone], web["c"]).strip() == machines.address_of(web["c"])
            assert self.fetch(other[zone], db["c"]) is None
            log(f"ok: from {zone}, web may connect to db on c ({' '.join(self.journal)}), and other may not")
        eventually("cais doctor finds no problem, and leaves nothing unchecked", self.is_well)

    def is_well(self):
        report = shell(self.a, "cais doctor", check=False).stdout
        (LOGS / "doctor.log").write_text(report)
        return re.search(r"Problems: 0\..*Unchecked: 0\.", report)

    def make_c_essential(self):
        def holds():
            """The address does not return to c by itself. A keepalived that is ended releases it, and is started again."""
            holders = self.holders()
            for machine in (self.a, self.b) if holders != ["c"] else ():
                shell(machine, f"kill $(cut -d' ' -f1 /run/cais-addresses/{FLOATING}/process)", check=False)
            return holders == ["c"]
        eventually(f"c holds {FLOATING}", holds)
        self.type("cais managers transfer c")


@contextlib.contextmanager
def requests():
    """Count the outcomes of requests to the floating address."""
    counts, enough = collections.Counter(), threading.Event()

    def send():
        while not enough.wait(0.1):
            counts["answered" if harness.fetch((FLOATING, 80), REQUEST_S) else "failed"] += 1
    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield counts
    finally:
        enough.set()
        thread.join()
        log(f"requests to {FLOATING} meanwhile: {counts['answered']} answered, {counts['failed']} failed")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with guide.site(tmp_path_factory.mktemp("site"), "ab") as site:
        made = Cluster(site)
        try:
            made.c.power_on()
            yield made
            (LOGS / "journal.log").write_text(made.c.run("journalctl"))
        finally:
            made.c.power_off()
            for file in site.path.glob("*.root/lib/cais/*/log"):
                (LOGS / f"{file.parents[3].stem}-{file.parent.name}.log").write_bytes(file.read_bytes())


def test_it_is_installed_and_joins(cluster):
    a, b, c = cluster.a, cluster.b, cluster.c
    assert "cgroup2fs" in c.type("echo Debian $(cat /etc/debian_version; uname -r; stat -fc %T /sys/fs/cgroup; systemctl --version | head -n 1)")
    c.type("apt-get install -y ./cais_*.deb 2>&1 | grep 'Setting up cais'")
    c.run(f"echo '{a.file('/etc/containers/registries.conf').read_text()}' >/etc/containers/registries.conf.d/hub.conf")
    shell(a, f"apt-get install && cais setup manager --any-key {TIMEOUTS}")
    join = f"cais setup manager --join {a.address} --token {token(cluster.site, 'manager')} --any-key {TIMEOUTS}"
    shell(b, f"apt-get install && {join}")
    assert "The manager c is a member" in c.type(f"{join} --wait 5m >setup.log && grep member setup.log")
    assert "runtime runc" in c.type("cais setup worker --wait 5m >setup.log && grep member setup.log")
    for machine in (a, b):
        shell(machine, "cais setup worker")


def test_it_serves(cluster):
    elb = cluster.elb
    cluster.ecs.create_cluster()
    targets = elb.create_target_group(Name="web", Protocol="HTTP", Port=80, TargetType="ip", VpcId="vpc-0123456789abcdef0",
                                      HealthCheckIntervalSeconds=5, HealthCheckTimeoutSeconds=4)["TargetGroups"][0]["TargetGroupArn"]
    elb.create_listener(LoadBalancerArn=elb.create_load_balancer(Name="web")["LoadBalancers"][0]["LoadBalancerArn"], Protocol="HTTP", Port=80,
                        DefaultActions=[{"Type": "forward", "TargetGroupArn": targets}])
    web = cluster.group("web", IpRanges=[{"CidrIp": "0.0.0.0/0"}])
    cluster.service("web", "abc", web, {"command": ["sh", "-c", "hostname -i >/srv/index.html; exec httpd -f -h /srv"]},
                    loadBalancers=[{"targetGroupArn": targets, "containerName": "main", "containerPort": 80}])
    cluster.service("other", "ac", cluster.group("other"))
    cluster.service("db", "c", cluster.group("db", UserIdGroupPairs=[{"GroupId": web}]),
                    {"command": ["sh", "-c", DATABASE], "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]},
                    [{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
                    deploymentConfiguration={"minimumHealthyPercent": 0, "maximumPercent": 100})
    cluster.type(f"cais addresses add {FLOATING} --api")
    cluster.check_serves("started")
    task = machines.id_of(cluster.tasks("db")["c"])
    assert str(64 << 20) in cluster.c.type(f"find /sys/fs/cgroup -path '*{task}*' -name memory.max | xargs grep '[0-9]'")


def test_a_reboot_fails_no_request(cluster):
    cluster.make_c_essential()
    with requests() as counts:
        assert "c: is back" in cluster.type("cais machines reboot c")
        cluster.c.await_boot()
        cluster.check_serves("stopped", "started")
    assert counts["answered"] and not counts["failed"]
    # In the new boot a unit may fail, and be restarted, until the machine has its address.
    assert not re.findall(r".*(?:shutdown\.incomplete|Failed with result|Failed unmounting).*", cluster.c.run("journalctl --boot=-1"))
    assert "task.orphan" not in cluster.c.run("journalctl --boot")


def test_it_serves_again_after_a_power_cut(cluster):
    cluster.make_c_essential()
    # An image that is unpacked only seconds before the cut must be intact afterwards.
    image = container_images.make_image(cluster.site.path / "late", {"Cmd": ["sleep", "9999"]}, [container_images.layer({"file": "intact"})])
    cluster.site.registry.push(image, "library/late:latest")
    cluster.service("late", "c", cluster.group("late"), {"image": "late"})
    old = eventually("a new image runs on c", lambda: cluster.tasks("late").get("c"))
    with requests():
        cluster.c.power_off()
        log("c has lost its power")
        eventually(f"{FLOATING} answers", lambda: harness.fetch((FLOATING, 80), 1))
        eventually("web has left c", lambda: sorted(cluster.tasks("web")) == ["a", "b"])
    with requests() as counts:
        cluster.c.power_on()
        cluster.check_serves("started")
    assert counts["answered"] and not counts["failed"]
    wait_until("the new image runs again", lambda: cluster.tasks("late").get("c", old)["taskArn"] != old["taskArn"])
    assert cluster.type("cais exec late cat /file") == "intact"
