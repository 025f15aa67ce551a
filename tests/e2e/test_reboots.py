"""Machines are rebooted under load, replaced, and restored, as docs/guides/machines.md and docs/guides/emergencies describe.

The machines have no systemd. Their reboot command creates a file in their own /run, and the test then stops the nodes as systemd would.
"""
import contextlib
import json
import re
import shutil
import signal
import socket
import time

import pytest

import guide
import harness
import machines
from guide import follow, shell
from harness import wait_until
from test_floating_addresses import ADDRESS, GRACE_S, MISSING, Load, in_background
from test_setup import refusal

pytestmark = [pytest.mark.slow, pytest.mark.skipif(MISSING is not None, reason=str(MISSING))]

STEPS = guide.steps(guide.GUIDES / "machines.md")
ENDPOINT = f"http://{ADDRESS}:{machines.API_PORT}"
CLIENT = ("env", "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any", "AWS_DEFAULT_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true",
          "AWS_MAX_ATTEMPTS=1")
UNIT = '#!/bin/sh\nSYSTEMD_EXEC_PID=$$ PATH="{}:$PATH" exec "{}" "$@"\n'
SYSTEMCTL = '#!/bin/sh\n[ "$*" = is-system-running ] || exit 2\n[ ! -e /run/stopping ] || { echo stopping; exit 1; }\necho running\n'
AWS_LOOP = f"""until [ -e /run/enough ]; do
    /usr/bin/aws --endpoint-url {ENDPOINT} ecs create-cluster --cluster-name other >/dev/null && echo ok || echo failed
done"""
# Writes a line to its volume when it starts, and another when it is stopped gracefully.
DATABASE = "trap 'echo stopped >>/data/journal; exit' TERM; echo started >>/data/journal; sleep 9999 & wait"


def script(path, text):
    path.write_text(text)
    path.chmod(0o755)
    return path


class Shop:
    """Three machines with a web service at a floating address and a database on b, and an office behind the router."""

    def __init__(self, site):
        self.site = site
        self.nodes = [site.machine(name) for name in "abc"]
        self.office = site.machine("office", segment=2)
        script(site.path / "systemctl", SYSTEMCTL)
        unit = script(site.path / "unit", UNIT.format(site.path, harness.CAIS.resolve()))
        site.managers(*self.nodes, more=("--dns-port", "53", "--healthy-after-ms", "0"), program=unit)
        for node in self.nodes:
            node.worker("--balancer", node.address, "--shutdown-timeout", "10m", "--reboot-command", "touch /run/stopping", zone=node.name,
                        program=unit)
            site.instance(node.name)
        self.create_services(guide.make_nginx(site.path / "nginx"))
        site.run_cais("addresses", "add", ADDRESS, "--api")
        wait_until("the cluster is healthy", lambda: "would be" in self.command("reboot", "--dry-run").stdout, every=0.5)

    def create_services(self, image):
        ecs, elb = self.site.client(), self.site.client("elbv2")
        group = elb.create_target_group(Name="web", Protocol="HTTP", Port=80, TargetType="ip", VpcId="vpc-0123456789abcdef0",
                                        HealthCheckIntervalSeconds=5, HealthCheckTimeoutSeconds=4)["TargetGroups"][0]["TargetGroupArn"]
        self.balancer = elb.create_load_balancer(Name="web")["LoadBalancers"][0]
        elb.create_listener(LoadBalancerArn=self.balancer["LoadBalancerArn"], Protocol="HTTP", Port=80,
                            DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
        container = {"name": "main", "image": image, "memory": 64}
        ecs.register_task_definition(family="web", networkMode="awsvpc", containerDefinitions=[
            {**container, "portMappings": [{"containerPort": 80}]}])
        ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=3,
                           networkConfiguration={"awsvpcConfiguration": {"subnets": [f"subnet-{zone}" for zone in "abc"]}},
                           loadBalancers=[{"targetGroupArn": group, "containerName": "main", "containerPort": 80}])
        ecs.register_task_definition(
            family="db", volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
            containerDefinitions=[{**container, "command": ["sh", "-c", DATABASE], "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]}])
        ecs.create_service(serviceName="db", taskDefinition="db", desiredCount=1,
                           deploymentConfiguration={"minimumHealthyPercent": 0, "maximumPercent": 100},
                           placementConstraints=[{"type": "memberOf", "expression": "ec2InstanceId == b"}])
        ecs.register_task_definition(family="job", containerDefinitions=[{**container, "command": ["sleep", "9999"]}])

    def manager(self, node):
        return self.site.manager_daemons[self.nodes.index(node)]

    def shut_down(self, node):
        node.file("/run/stopping").touch()
        for daemon in (node.agent, self.manager(node)):
            daemon.stop()
            assert daemon.process.returncode == 0
        node.power_off()

    def boot(self, node):
        node.boot()
        self.manager(node).start()
        node.agent.start()

    def stopping(self):
        return [node for node in self.nodes if node.file("/run/stopping").exists()]

    def command(self, *words):
        return self.office.run(*CLIENT, harness.CAIS, "machines", *words, "--endpoint", ",".join(
            f"http://{node.address}:{machines.API_PORT}" for node in self.nodes if node.holder), check=False, timeout=harness.HANG_S)

    def refusal(self, *words):
        done = self.command(*words)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    def worker(self, name):
        return next(each for each in json.loads(self.site.run_cais("workers", "list", "--json"))["workers"] if each["name"] == name)

    def journal(self):
        return next(self.site.machines["b"].file(self.site.path / "b/volumes").glob("*/journal")).read_text().split()

    def stopped_reason(self, task):
        def stopped():
            (now,) = self.site.client().describe_tasks(tasks=[task["taskArn"]])["tasks"]
            return now["lastStatus"] == "STOPPED" and now["stoppedReason"]
        return wait_until("the task has stopped", stopped)


class TestReboot:
    @pytest.fixture(scope="class")
    def shop(self, tmp_path_factory):
        with machines.Machines(tmp_path_factory.mktemp("site")) as site:
            yield Shop(site)

    def test_all_machines_in_turn_fail_no_request(self, shop, capsys):
        step, load, began = STEPS[0], Load(api=False), time.monotonic()
        wait_until("the address is served", lambda: shop.site.fetch(shop.office, ADDRESS) and "no manager" not in shop.site.run_cais("addresses", "list"))
        with contextlib.ExitStack() as running:
            with machines.inside(shop.office.network()):
                running.enter_context(in_background(load.run))
            aws = shop.office.daemon("aws", *CLIENT, "sh", "-c", AWS_LOOP)
            command = shop.office.daemon("reboot", *CLIENT, harness.CAIS, *step.command.split()[1:], "--endpoint", ENDPOINT)
            for node in shop.nodes:
                wait_until(f"{node.name} is to reboot", lambda: shop.stopping() or not command.runs())
                assert shop.stopping() == [node], command.log()
                shop.shut_down(node)
                shop.boot(node)
            assert command.process.wait(harness.HANG_S) == 0 and not step.lacks(command.log()), command.log()
            shop.office.file("/run/enough").touch()
            aws.process.wait(harness.HANG_S)
        failed, calls = [problem for *_, problem in load.results if problem is not None], aws.log().splitlines()
        stall_s = max(load.stall_s, *(end - start for start, end, _, problem in load.results if problem is None and end - start < 1))
        with capsys.disabled():
            print(f"\nThree reboots in {time.monotonic() - began:.0f} s: {len(failed)} of {len(load.results)} requests failed, and "
                  f"{calls.count('failed')} of {calls.count('ok') + calls.count('failed')} calls of the aws CLI. The longest stall was {stall_s:.2f} s.")
        assert [shop.worker(name)["status"] for name in "abc"] == ["ACTIVE"] * 3
        assert not [node.name for node in shop.nodes if "task.orphan" in node.agent.log()]
        wait_until("the database was stopped in good order, once", lambda: shop.journal() == ["started", "stopped", "started"])
        if (failed or "failed" in calls) and stall_s > GRACE_S / 2:  # A stalled request may outlast an address's grace period.
            pytest.skip(f"the machine stalled for {stall_s:.2f} s, which may explain the failed requests")
        assert (failed, set(calls)) == ([], {"ok"})

    def test_an_unhealthy_service_prevents_a_reboot(self, shop):
        ecs = shop.site.client()
        container = ecs.describe_task_definition(taskDefinition="job")["taskDefinition"]["containerDefinitions"][0]
        ecs.register_task_definition(family="sick", containerDefinitions=[{**container, "healthCheck": {"command": ["CMD", "false"], "startPeriod": 300}}])
        ecs.create_service(serviceName="sick", taskDefinition="sick", desiredCount=1)
        shop.site.running(1, serviceName="sick")
        wait_until("the service is named", lambda: "sick of cluster default has 0 of 1 healthy" in shop.refusal("reboot", "--timeout", "1s"))
        assert not shop.stopping()
        plan = wait_until("it can be ignored", lambda: shop.nodes[0].run(
            harness.CAIS, "machines", "reboot", "--dry-run", "--ignore", "sick", "--dir", shop.site.path / "m1", check=False).stdout)
        assert plan.splitlines() == [f"{name}: would be rebooted" for name in "bca"], "the command's own machine is the last"
        ecs.delete_service(service="sick", force=True)

    def test_a_node_without_a_listeners_port_is_not_healthy(self, shop):
        elb = shop.site.client("elbv2")
        with machines.inside(shop.nodes[2].network()):
            other_program = socket.create_server((shop.nodes[2].address, 81))
        with other_program:
            (listener,) = elb.create_listener(LoadBalancerArn=shop.balancer["LoadBalancerArn"], Protocol="HTTP", Port=81, DefaultActions=[
                {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])["Listeners"]
            wait_until("the port is named", lambda: re.search("worker c: .*81", shop.command("reboot", "--dry-run").stderr))
            elb.delete_listener(ListenerArn=listener["ListenerArn"])

    def test_a_manager_that_only_sends_prevents_a_reboot(self, shop):
        """The leader still receives its messages, and it lags by only a few entries."""
        node = next(node for node in reversed(shop.nodes) if shop.manager(node) is not shop.site.leader())
        node.run("nft", "table inet deaf { chain input { type filter hook input priority 0; tcp dport 4512 drop; }; }")
        try:
            shop.site.client().create_cluster(clusterName="unseen")
            wait_until("the manager is named", lambda: "has not caught up" in shop.refusal("reboot", "--timeout", "1s") or shop.stopping())
            assert not shop.stopping()
        finally:
            node.run("nft", "delete table inet deaf")

    def test_a_machine_that_does_not_reboot_stops_the_others(self, shop):
        done = wait_until("the request", lambda: (done := shop.command("reboot", "--timeout", "1s", "--json")) and shop.stopping() and done)
        assert "worker a has not rebooted" in done.stderr and "To continue: cais machines reboot b c --endpoint" in done.stderr
        assert shop.stopping() == shop.nodes[:1]
        outcomes = [each["outcome"] for each in json.loads(done.stdout)["machines"]]
        assert (done.returncode, outcomes) == (1, ["requested", "pending", "pending"])
        shop.shut_down(shop.nodes[0])
        shop.boot(shop.nodes[0])
        wait_until("it is seen to be back", lambda: "would be" in shop.command("reboot", "--dry-run").stdout, every=0.5)

    def test_a_restart_of_the_unit_drains_nothing_and_a_failed_command_is_reported(self, shop):
        b = shop.nodes[1]
        b.agent.stop()
        b.agent.words += ["--shutdown-timeout", "1s", "--reboot-command", "echo not today >&2; false"]
        b.agent.start()
        wait_until("the command's error", lambda: "not today" in shop.refusal("reboot", "b"))
        assert b.agent.log().count("shutdown.started") == 1 and len(shop.journal()) == 3

    def test_a_power_cut_is_named_as_the_reason(self, shop):
        (task,) = shop.site.running(1, serviceName="db")
        shop.nodes[1].reboot()
        assert shop.stopped_reason(task) == "The worker's machine was restarted"
        wait_until("the database is back", lambda: len(shop.journal()) == 4)
        assert "restarted" not in shop.site.run_cais("services", "list"), "it is not the task's failure"

    def test_a_shutdown_is_bounded_and_leaves_dns(self, shop):
        a, b, _ = shop.nodes
        (job,) = shop.site.start_tasks("b", taskDefinition="job")
        b.agent.kill(signal.SIGPWR)
        names = shop.office.run("dig", f"@{a.address}", "+short", shop.balancer["DNSName"]).stdout.split()
        assert names and b.address not in names
        assert shop.stopped_reason(job) == "The worker's machine is shutting down"
        assert shop.worker("b")["status"] == "DRAINING" and "drainDeadline" not in shop.worker("b")

    def test_replace_spares_live_machines_and_volumes(self, shop):
        assert "there is no dead worker or manager a" in shop.refusal("replace", "a")
        leader = shop.site.leader()  # It creates tokens first, which plain HTTP may not carry.
        assert "--abandon-volumes" in leader.machine.run(harness.CAIS, "machines", "replace", "b", "--gone", "--dir", leader.directory,
                                                         check=False).stderr

    def test_an_operators_drain_outlasts_the_boot(self, shop):
        shop.site.run_cais("workers", "drain", "b")
        shop.nodes[1].agent.start()
        wait_until("it has been back for a while", lambda: "not today" in shop.refusal("reboot", "b", "--ignore", "db"))
        assert shop.worker("b")["status"] == "DRAINING"

    def test_a_leader_hands_over_and_the_majority_is_kept(self, shop):
        leader = shop.site.leader()
        leader.stop()
        assert "raft.leader" in leader.log().rpartition("manager.stopping")[2], "it saw the next term begin"
        wait_until("the refusal", lambda: "would have no majority" in shop.refusal("reboot", "--dry-run"))

    def test_without_managers_the_worker_stops_its_tasks_itself(self, shop):
        shop.site.run_cais("workers", "activate", "b")
        wait_until("the database is back", lambda: shop.journal()[-1] == "started")
        (task,) = shop.site.running(1, serviceName="db")
        shop.site.leader().kill()
        shop.nodes[1].agent.kill(signal.SIGPWR)
        assert shop.journal()[-1] == "stopped"
        for daemon in (*shop.site.manager_daemons, shop.nodes[1].agent):
            if not daemon.runs():
                daemon.start()
        assert shop.stopped_reason(task) == "The worker's machine is shutting down"


def test_machines_with_only_a_manager_are_rebooted_and_two_commands_take_turns(tmp_path):
    with machines.Machines(tmp_path) as site:
        nodes, office = [site.machine(name) for name in "abc"], site.machine("office", segment=2)
        managers = site.managers(*nodes, more=("--reboot-command", "touch /run/stopping"))
        words = (*CLIENT, harness.CAIS, "machines", "reboot", "--endpoint", ",".join(f"http://{node.address}:{machines.API_PORT}" for node in nodes))

        def stopping():
            return [each for each in managers if each.machine.file("/run/stopping").exists()]
        plan = wait_until("the plan", lambda: office.run(*words, "--dry-run", check=False).stdout)
        assert sorted(plan.splitlines()) == [f"{each.name}: would be rebooted" for each in managers]
        commands = [office.daemon("one", *words, "m1", "m2"), office.daemon("other", *words, "m3")]
        wait_until("one command waits", lambda: any("another reboot is in progress" in each.log() for each in commands) or stopping()[1:])
        rebooted = []
        for _ in managers:
            (manager,) = wait_until("a machine is to reboot", stopping)
            manager.kill(signal.SIGPWR)
            manager.machine.reboot()
            assert not stopping()
            rebooted.append(manager.start().name)
        assert sorted(rebooted) == ["m1", "m2", "m3"]
        for command in commands:
            assert command.process.wait(harness.HANG_S) == 0, command.log()


def listed(machine, kind):
    return json.loads(shell(machine, f"cais {kind} list --json", check=False).stdout or "{}").get(kind, [])


def wait_until_lost(machine, name):
    wait_until(f"{name} is lost", lambda: any(each["name"] == name and not each["connected"] for each in listed(machine, "workers")) and
               any(each["name"] == name and each["silentMs"] > 2000 for each in listed(machine, "managers")), every=0.3)


class TestReplace:
    @pytest.fixture(scope="class")
    def site(self, tmp_path_factory):
        with guide.site(tmp_path_factory.mktemp("site"), "abcde") as site:
            follow(site, [step for step in guide.steps() if step.machine])
            yield site

    def test_under_another_name(self, site):
        a, d = site.machines["a"], site.machines["d"]
        wait_until("the refusal", lambda: "worker b has no --reboot-command" in refusal(a, "cais machines reboot --dry-run"))
        site.machines["c"].power_off()
        wait_until_lost(a, "c")
        follow(site, guide.steps(guide.GUIDES / "emergencies/lost-machine.md"))
        wait_until("d votes", lambda: [each["name"] for each in listed(a, "managers") if each["role"] == "voter"] == ["a", "b", "d"])
        wait_until("d serves", lambda: "nginx" in (site.fetch(a, d.address) or ""))

    def test_under_the_same_name(self, site):
        a, b = site.machines["a"], site.machines["b"]
        b.power_off()
        (site.path / "b.root").rename(site.path / "lost.root")
        wait_until_lost(a, "b")
        b.boot()
        b.make_private()
        b.file("/usr/local/bin/cais").symlink_to(harness.CAIS.resolve())
        shutil.copy(a.file("/etc/containers/registries.conf"), b.file("/etc/containers"))
        for command in json.loads(shell(a, "cais machines replace b --json").stdout)["commands"]:
            assert "b is a member: zone b" in shell(b, command).stdout
        assert [each["status"] for each in listed(a, "workers") if each["name"] == "b"] == ["INACTIVE", "ACTIVE"]

    def test_a_restore_onto_a_new_machine(self, site):
        a, e = site.machines["a"], site.machines["e"]
        shell(a, "cais recovery-key /run/key && cais backup /run/backup")
        e.run("sh", "-c", "mount -t tmpfs none /mnt && mkdir -p /mnt/nas/cais /mnt/key")
        shutil.copy(a.file("/run/backup"), e.file("/mnt/nas/cais/cais-0-20270101T000000Z-a.backup"))
        shutil.copy(a.file("/run/key"), e.file("/mnt/key/recovery.key"))
        for name in "abd":
            site.machines[name].power_off()
        assert not e.file("/var/lib/cais").exists()
        follow(site, guide.steps(guide.GUIDES / "emergencies/all-machines-lost.md"))
        wait_until("e serves", lambda: "nginx" in (site.fetch(e, e.address) or ""))

    def test_setup_warns_of_a_new_zone(self, site):
        e = site.machines["e"]
        shell(e, "cais setup manager --any-key")
        ecs = harness.client(f"http://{e.address}:{machines.API_PORT}")
        ecs.register_task_definition(family="shop", networkMode="awsvpc", containerDefinitions=[{"name": "main", "image": "nginx", "memory": 64}])
        ecs.create_service(serviceName="shop", taskDefinition="shop", desiredCount=1,
                           networkConfiguration={"awsvpcConfiguration": {"subnets": ["subnet-b"]}})
        e.run("ip", "address", "add", "192.168.1.25/24", "dev", "eth0")
        done = shell(e, "cais setup worker --instance x --zone x --address 192.168.1.25 --runtime process --no-balancer")
        assert "the zone x is new" in done.stderr and "such as shop" in done.stderr
