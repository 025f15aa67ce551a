"""The advice about setting up machines, and about the flags of managers and workers, works when it is followed."""
import contextlib
import json
import os
import re
import shlex
import signal
import subprocess

import pytest

import advice
import container_images
import guide
import harness
import machines
import object_store
import released
import test_task_roles as roles
from harness import wait_until
from test_s3 import may_read
from volume_cluster import VolumeCluster

pytestmark = [pytest.mark.slow, pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))]


class Starter:
    """Takes the place of a terminal for advice that starts a daemon. `start` gets the flags after `cais ROLE`."""

    def __init__(self, start):
        self.start = start

    def run(self, command, succeeds, **_):
        self.start(*shlex.split(command)[2:])


def terminal_on(machine, **more):
    return advice.Terminal(machine=machine, PATH=f"{harness.CAIS.resolve().parent}:{advice.SYSTEM_PATH}", **more)


def outcome(ecs, arn):
    """Wait for a task's end. Return its exit code, or why it has none."""
    task = wait_until("it has ended", lambda: next((each for each in ecs.describe_tasks(tasks=[arn])["tasks"] if each["lastStatus"] == "STOPPED"), None))
    container = task["containers"][0]
    return container.get("exitCode", f"{task['stoppedReason']}\n{container.get('reason')}")


# ---- managers

@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(VolumeCluster(tmp_path)) as made:
        yield made


def test_a_restored_manager_starts(cluster):
    cluster.begin()
    cluster.ecs.create_cluster(clusterName="saved")
    cluster.back_up("m1", cluster.path / "monday.backup")
    cluster.stop("m1")
    terminal = advice.Terminal(cwd=cluster.path)
    terminal.type(f"cais restore monday.backup {cluster.path}/m2", succeeds=True)

    def start(*flags):
        with open(cluster.path / "m2.log", "ab") as log:
            words = [harness.CAIS, "manager", *flags, "--bind", cluster.host("m2"), "--any-key", *cluster.first_words("m2", "a")]
            cluster.children["m2"] = subprocess.Popen([str(word) for word in words], stdout=log, stderr=log)
    terminal.follow("`\nor `cais manager --bootstrap%s", on=Starter(start))
    assert "saved" in str(cluster.client(cluster.leader()).list_clusters()["clusterArns"])


def test_managers_that_differ_or_are_silent(cluster):
    cluster.bootstrap("m1", "a", "--voters", 1)
    cluster.leader()
    cluster.more = ["--registry-name", "two.example"]
    cluster.join("m2", "b")
    terminal = advice.Terminal(cluster.path / "m1")
    terminal.watch("managers list")
    assert "two.example" in terminal.follow(": see `cais settings list`")
    terminal.watch("doctor")
    terminal.show(terminal.follow("See `cais settings list`."))
    terminal.follow("or use `cais settings set", more="registry-name=two.example")
    wait_until("they agree", lambda: "differs" not in terminal.cais("managers list", succeeds=True))

    cluster.kill("m2")
    terminal.watch("doctor")
    assert "m2" in terminal.follow("overloaded. Try `cais doctor", on=advice.Terminal(CAIS_DIR=cluster.path / "m2"), succeeds=False)


def test_a_task_that_an_evacuation_holds_moves(cluster):
    cluster.begin("w11")
    cluster.add_service("held")
    first, _ = cluster.wait_running("held")
    cluster.wait_copies("held", w11="present")
    cluster.worker("w12", "--runtime", "process", "--token-file", cluster.path / "m1/worker.token", "--zone", "b")
    wait_until("it is connected", lambda: sum(each["connected"] for each in cluster.listed_workers()) == 2)
    terminal = advice.Terminal(cluster.path / "m1")
    terminal.cais("zone evacuate a --no-wait", succeeds=True)
    terminal.follow("volumes move: cais volumes move NAME", NAME="held")
    assert cluster.wait_running("held", other_than=first)[1] == "w12"


@object_store.needed
def test_an_environment_file_needs_a_store(cluster, tmp_path_factory):
    cluster.begin("w11")
    terminal, store = advice.Terminal(), object_store.Store(tmp_path_factory.mktemp("store"))
    iam = cluster.client("m1", service="iam")
    role = iam.create_role(RoleName="reader", AssumeRolePolicyDocument=json.dumps(roles.TRUST))["Role"]["Arn"]
    iam.put_role_policy(RoleName="reader", PolicyName="read", PolicyDocument=json.dumps(may_read("menus")))
    cluster.ecs.register_task_definition(family="job", executionRoleArn=role, containerDefinitions=[{
        "name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", 'test "$MENU" = soup'],
        "environmentFiles": [{"type": "s3", "value": "arn:aws:s3:::menus/today.env"}]}])

    def run():
        started = wait_until("it starts", lambda: cluster.client("m1").start_task(
            taskDefinition="job", containerInstances=[cluster.listed_workers()[0]["id"]])["tasks"])
        return outcome(cluster.client("m1"), started[0]["taskArn"])
    terminal.show(run())
    try:
        store.start()
        cluster.stop("m1")
        terminal.follow("object store (cais manager --s3", more=f"{store.url} --s3-keys {store.environment['CAIS_S3_KEYS']}",
                        on=Starter(lambda *flags: cluster.start("m1", *flags)))
        cluster.leader()
        s3 = cluster.client("m1", service="s3")
        s3.create_bucket(Bucket="menus")
        s3.put_object(Bucket="menus", Key="today.env", Body=b"MENU=soup\n")
        assert run() == 0
    finally:
        store.stop()


# ---- workers

class Workshop:
    """A manager and a worker on one machine, and a task definition `job`."""

    def __init__(self, site):
        self.site, self.machine = site, site.machine("a")
        self.image = container_images.make_image(site.path / "image")
        site.managers(self.machine, more=("--worker-lost-ms", harness.NEVER_LOST_MS))
        self.ecs = site.client()
        self.terminal = terminal_on(self.machine, directory=site.path / "m1", endpoint=f"http://{self.machine.address}:{machines.API_PORT}")
        self.starter = Starter(self.restart)

    def restart(self, *flags):
        old = self.machine.daemons.get("a")
        if old and old.runs():
            old.stop()
        known = len(old.log()) if old else 0
        agent = self.machine.worker(*flags)
        wait_until("it has registered", lambda: "worker.registered" in agent.log()[known:])
        self.instance = self.site.instance("a")

    def define(self, volume=None, mode="none", **container):
        self.ecs.register_task_definition(family="job", networkMode=mode, volumes=[{"name": "v", **volume}] if volume else [], containerDefinitions=[{
            "name": "main", "image": self.image, "memory": 32, "command": ["true"],
            "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}] if volume else [], **container}])

    def start(self, **request):
        return wait_until("it starts", lambda: self.ecs.start_task(taskDefinition="job", containerInstances=[self.instance], **request)["tasks"])[0]["taskArn"]

    def run(self):
        return self.terminal.show(outcome(self.ecs, self.start()))

    def run_during_restart(self, *flags, **request):
        """No task is assigned to a worker that lacks what it needs, so this worker gets its new flags afterwards."""
        agent = self.machine.agent
        os.kill(agent.pid(), signal.SIGSTOP)
        task = self.start(**request)
        os.kill(agent.pid(), signal.SIGKILL)
        agent.process.send_signal(signal.SIGCONT)  # nsenter stops when its child is stopped.
        agent.process.wait(harness.HANG_S)
        self.restart(*flags)
        self.terminal.show(outcome(self.ecs, task))


@pytest.fixture
def shop(tmp_path):
    with machines.Machines(tmp_path) as site:
        yield Workshop(site)


def test_a_worker_is_given_access_to_its_machine(shop, tmp_path):
    terminal = shop.terminal
    for name in ("data", "other"):
        (tmp_path / name).mkdir()
    (tmp_path / "data/link").symlink_to("../other")
    shop.restart("--allow-host-paths", tmp_path / "other")
    shop.define({"host": {"sourcePath": f"{tmp_path}/data"}})
    shop.run()
    terminal.follow("not allow (cais worker --%s", more=f"{tmp_path}/data", on=shop.starter)
    assert shop.run() == 0
    shop.define({"host": {"sourcePath": f"{tmp_path}/data/link"}})
    shop.run()
    terminal.follow("outside %s (cais worker --allow-host-paths", more=tmp_path, on=shop.starter)
    assert shop.run() == 0
    shop.define(privileged=True)
    shop.restart("--privileged")
    shop.run_during_restart()
    terminal.follow("not allow (cais worker --privileged", on=shop.starter)
    assert shop.run() == 0


def test_a_worker_is_given_a_file_system(shop):
    shop.machine.run("sh", "-ec", "mkdir /run/files; mount -t tmpfs none /run/files; mkdir /run/files/blog")
    files, point = "fs-1=/run/files", "fsap-1=fs-1:/blog"
    shop.restart("--file-system", files)
    shop.define({"efsVolumeConfiguration": {"fileSystemId": "fs-1"}})
    shop.run_during_restart()
    shop.terminal.follow("no %s (cais worker --file-system)", more=files, on=shop.starter)
    assert shop.run() == 0

    shop.restart("--file-system", f"{files},encrypted", "--access-point", point)
    shop.define({"efsVolumeConfiguration": {"fileSystemId": "fs-1", "transitEncryption": "ENABLED", "authorizationConfig": {"accessPointId": "fsap-1"}}})
    shop.run_during_restart("--file-system", f"{files},encrypted")
    shop.terminal.follow("no %s (cais worker --access-point", more=f"{point} --file-system {files},encrypted", on=shop.starter)
    assert shop.run() == 0


def test_a_worker_that_restarted_without_its_gpu_gets_it_back(shop):
    shop.restart("--runtime", "process", "--resource", "GPU=1")
    shop.define(resourceRequirements=[{"type": "GPU", "value": "1"}], mode="bridge")
    shop.run_during_restart("--runtime", "process")
    shop.terminal.follow("has none (cais worker --resource GPU=COUNT", COUNT=1, more="--runtime process --process-user root", on=shop.starter)
    assert shop.run() == 0


def test_a_volume_that_is_gone_is_explained(shop, tmp_path):
    shop.restart()
    shop.define({"dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}})
    assert shop.run() == 0
    wait_until("it is reported", lambda: "present" in shop.terminal.cais("volumes show v", succeeds=None))
    machines.run("rm", "-r", tmp_path / "a/volumes/v")
    shop.terminal.show(shop.run(), CAIS_DIR=tmp_path / "m1")
    wait_until("it says so", lambda: "MISSING" in shop.terminal.follow("or see `cais volumes show %s", succeeds=None))


def test_a_machine_without_a_packet_filter_is_explained(shop, tmp_path):
    terminal, ec2 = shop.terminal, shop.site.client("ec2")
    group = ec2.create_security_group(GroupName="own", Description="own")["GroupId"]
    shop.define(mode="awsvpc")
    shop.restart()
    shop.machine.run("mount", "--bind", "/bin/false", "/usr/sbin/nft")
    subnet = ec2.describe_subnets()["Subnets"][0]["SubnetId"]
    shop.run_during_restart(networkConfiguration={"awsvpcConfiguration": {"subnets": [subnet], "securityGroups": [group]}})
    assert "needs nftables" in terminal.follow("has none: `cais worker --check` shows why", succeeds=None)

    terminal.watch("doctor")
    assert "needs nftables" in terminal.follow("verify it with `cais workers check NAME", NAME="a", succeeds=None)

    (tmp_path / "compose.yaml").write_text(json.dumps({"services": {"web": {"image": shop.image}}}))
    terminal.cais(f"compose up -p shop -f {tmp_path}/compose.yaml")
    assert "needs nftables" in terminal.follow("groups: see `cais worker --check", succeeds=None)

    shop.machine.run("umount", "/usr/sbin/nft")
    terminal.type(f"cais worker --dir {tmp_path}/b --name b --zone a --address {shop.machine.address} --managers {shop.machine.address}:4511 "
                  "--runtime runc --security-groups own")
    assert group in terminal.follow("shown by `aws ec2 describe-security-groups")
    shop.restart("--security-groups", group)


def test_an_impaired_worker_is_checked(shop, tmp_path):
    (tmp_path / "runtime").write_text("#!/bin/sh\necho '{\"msg\":\"no such luck\"}' >log\nexit 1\n")
    (tmp_path / "runtime").chmod(0o755)
    shop.restart("--oci-runtime", tmp_path / "runtime")
    shop.terminal.watch("doctor")
    assert "no such luck" in shop.terminal.follow("See `cais workers check %s", succeeds=None)


def test_a_worker_with_a_contested_subnet_is_drained(tmp_path):
    with machines.Machines(tmp_path) as site:
        a, b = site.machine("a", number=11), site.machine("b", number=89)  # Under 0.1.0, their addresses map to the same subnet.
        old = released.program("0.1.0")
        (manager,) = site.managers(a, program=old)
        site.workers(a, b, program=old)
        site.client().register_task_definition(family="web", networkMode="awsvpc", containerDefinitions=[
            {"name": "web", "image": container_images.make_image(tmp_path / "image"), "memory": 32, "command": ["sleep", "1000"],
             "linuxParameters": {"initProcessEnabled": True}}])
        web = {"taskDefinition": "web", "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}}
        site.client().create_service(serviceName="web", schedulingStrategy="DAEMON", **web)
        site.running(2, serviceName="web")
        site.upgrade_at_once()
        loser = wait_until("one says so", lambda: next((each.name for each in (a, b) if "network.subnet_contested" in each.agent.log()), None))
        terminal, ecs = terminal_on(a, CAIS_DIR=manager.directory), site.client()
        terminal.show(outcome(ecs, ecs.start_task(containerInstances=[site.instance(loser)], **web)["tasks"][0]["taskArn"]))
        terminal.follow("have stopped (cais workers drain", more=loser)
        wait_until("it has moved", lambda: all(each.get("subnet") for each in json.loads(site.run_cais("workers", "list", "--json"))["workers"]))


# ---- cais setup

@contextlib.contextmanager
def installed(path, names):
    with guide.site(path, names) as site:
        terminals = [advice.Terminal(machine=site.machines[name]) for name in names]
        for terminal in terminals:
            terminal.run("apt-get install")
        yield site, *terminals


def test_a_cluster_is_set_up_by_its_messages(tmp_path):
    with installed(tmp_path, "ab") as (site, a, b):
        a.run("cais setup manager --any-key")
        b.type("cais setup worker")
        invitation = b.follow("printed by `cais setup manager` on a manager's machine", on=a)
        a.type("cais setup worker", succeeds=True)
        assert "http://" in a.follow(", and `cais run IMAGE", IMAGE="nginx")

        a.type("cais machines reboot --dry-run")
        for _ in ("manager", "worker"):
            if "has no --reboot-command" in a.screen:
                a.follow("machine, run `cais setup %s --reboot-command")
                wait_until("it is known", lambda before=a.screen: a.type("cais machines reboot --dry-run --force", succeeds=None) != before)
        wait_until("there is a plan", lambda: "has no --reboot-command" not in a.run("cais machines reboot --dry-run --force", succeeds=None))

        ecs, ec2 = (harness.client(f"http://192.168.1.11:{machines.API_PORT}", name) for name in ("ecs", "ec2"))
        ecs.register_task_definition(family="tied", networkMode="awsvpc", containerDefinitions=[{"name": "main", "image": "nginx", "memory": 32}])
        ecs.create_service(serviceName="tied", taskDefinition="tied", desiredCount=2, placementConstraints=[{"type": "distinctInstance"}],
                           networkConfiguration={"awsvpcConfiguration": {"subnets": [ec2.describe_subnets()["Subnets"][0]["SubnetId"]]}})
        b.run(re.search(r"cais setup manager --join .*", invitation)[0])
        b.type("cais setup worker", succeeds=True)
        b.follow("one's zone: cais setup worker --force --zone ZONE", ZONE="a")
        wait_until("it runs on both", lambda: ecs.describe_services(services=["tied"])["services"][0]["runningCount"] == 2)


def test_one_command_allows_what_a_compose_file_asks_of_the_machine(tmp_path):
    (tmp_path / "compose.yaml").write_text("""services:
      vpn: {image: nginx, cap_add: [NET_ADMIN], devices: [/dev/net/tun], privileged: true}
      agent: {image: nginx, pid: host, volumes: ["/var/log:/logs:ro", /srv/data:/data]}""")
    with installed(tmp_path, "a") as (site, a):
        a.run("cais setup manager")
        a.run("cais setup worker --allow-capabilities SYS_PTRACE")
        dry_run = f"cais compose -p asks -f {tmp_path}/compose.yaml up --dry-run"
        assert a.type(dry_run).count("cais setup") == 1 and "--allow-capabilities=SYS_PTRACE,NET_ADMIN" in a.screen
        a.follow("that, run `cais setup worker --force%s`")
        a.run(dry_run)


def test_a_manager_behind_a_firewall_joins_by_ipv6(tmp_path):
    with installed(tmp_path, "ab") as (site, a, b):
        for terminal, number in ((a, 11), (b, 12)):
            terminal.run(f"ip address add fd00::{number}/64 dev eth0 nodad")
        a.run("nft 'add table inet own; add chain inet own out { type filter hook output priority 0; }; "
              "add rule inet own out ip6 daddr fd00::12 tcp dport 4512 drop'")  # A rule on b would be found before it joins.
        a.type("cais setup manager --address fd00::11", succeeds=True)
        b.show(a.follow("cais setup %s --join '%s' --token %s", naming="manager", more="--address fd00::12 --wait 20s", on=b, succeeds=None))
        assert re.search(r"fd00::12.*4512|4512.*fd00::12", b.follow("by default): `cais doctor", on=a, succeeds=None))
        a.run("nft delete table inet own")
        wait_until("it serves", lambda: "leader a" in b.run("cais managers list", succeeds=None))


def test_a_restored_manager_is_set_up_in_its_directory(tmp_path):
    with installed(tmp_path, "a") as (_, a):
        a.run("cais setup manager && cais keys create ann && cais recovery-key /run/key && cais backup /run/monday.backup")
        a.run("cais keys create bob && cais setup stop manager")
        a.type("cais restore /run/monday.backup /var/lib/cais/restored --recovery-key /run/key", succeeds=True)
        refusal = a.follow("there with `cais setup manager --force", succeeds=False)
        a.run("mv -T {} {}".format(*re.search(r"its state in (\S+): .* move that directory to (\S+) first", refusal).groups()))
        a.follow("there with `cais setup manager --force")
        keys = a.run("cais keys list")
        assert "ann" in keys and "bob" not in keys


def test_a_new_lab_runs_an_image(tmp_path):
    with installed(tmp_path, "a") as (_, a):
        try:
            a.type("cais lab up --managers 1 --workers 1 --zones 1 --runtime runc --dir /var/lib/lab", succeeds=True)
            assert "http://" in a.follow("an image:\n\n  cais run nginx")
        finally:
            a.run("cais lab down --purge --dir /var/lib/lab")
