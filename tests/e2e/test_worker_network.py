"""What a worker's machine keeps from tasks and listeners, and what its upgrade keeps open."""
import json
import socket

import pytest

import advice
import container_images
import harness
import machines
from harness import wait_until

pytestmark = pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))

DEFAULT = "sg-0ca15000000000000"
SERVE = "mkdir /tmp/www; echo ok >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www"
RESPOND = [{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "MessageBody": "ok"}}]


@pytest.fixture
def site(tmp_path):
    with machines.Machines(tmp_path) as site:
        site.image = container_images.make_image(tmp_path / "busybox")
        yield site


def define(site, family, ports=(), **settings):
    site.client().register_task_definition(family=family, **settings, containerDefinitions=[
        {"name": "web", "image": site.image, "memory": 64, "command": ["sh", "-c", SERVE], "portMappings": list(ports)}])


def findings(site, check):
    return [each for each in json.loads(site.run_cais("doctor", "--json", check=False))["findings"] if each["check"] == check]


def test_a_worker_with_an_ipv6_address_joins_only_without_encryption_and_is_reported_with_it(site):
    a, b = site.machine("a"), site.machine("b")
    for machine in (a, b):
        machine.run("ip", "address", "add", f"fd00::{machine.number}/64", "dev", "eth0", "nodad")
    a.daemon("m1", harness.CAIS, "manager", "--dir", site.path / "m1", "--name", "m1", "--zone", "a", "--bind", "::", "--advertise", "fd00::11",
             "--any-key", "--bootstrap")
    site.manager_daemons.append(a.daemons["m1"])
    site.client().create_cluster()
    for machine in (a, b):
        machine.daemon(machine.name, harness.CAIS, "worker", "--dir", site.path / machine.name, "--name", machine.name, "--zone", "z",
                       "--address", f"fd00::{machine.number}", "--token-file", site.path / "m1/worker.token",
                       "--managers", f"[fd00::11]:{machines.RPC_PORT}")
    wait_until("it is refused", lambda: f"--address fd00::{b.number} is IPv6" in b.agent.log())
    terminal = advice.Terminal(site.path / "m1", machine=a, PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")
    terminal.show(b.agent.log())
    terminal.follow("or run `cais settings set task-encryption=off`", f"--dir {site.path}/m1")
    site.instance("a")
    site.instance("b")

    site.run_cais("settings", "set", "task-encryption=on")
    b.agent.stop()
    b.agent.start()
    wait_until("it has registered again", lambda: b.agent.log().count("worker.registered") == 2)
    wait_until("it is reported", lambda: ("problem", "worker b") in {
        (each["severity"], each["subject"]) for each in findings(site, "overlay") if "IPv6" in each["text"]})


def test_a_manager_s_own_ports_are_reserved_only_at_its_address(site):
    a, b = site.machine("a"), site.machine("b")
    site.managers(a, more=("--peer-port", "7000", "--dns-port", "7001"))
    for machine in (a, b):
        machine.worker("--balancer", machine.address, "--allow-host-namespaces", "network")
    ecs, elb = site.client(), site.client("elbv2")
    define(site, "bridged", [{"containerPort": 80, "hostPort": 7001, "protocol": "udp"}])
    define(site, "hosted", [{"containerPort": 7000}], networkMode="host")
    for family, port in (("bridged", 7001), ("hosted", 7000)):
        (task,) = ecs.start_task(containerInstances=[site.instance("a")], taskDefinition=family)["tasks"]
        reason = wait_until("it is refused", lambda task=task: ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"][0].get("stoppedReason"))
        assert f"host port {port} is reserved for the manager" in reason
    site.start_tasks("b", taskDefinition="bridged")

    balancer = elb.create_load_balancer(Name="front")["LoadBalancers"][0]["LoadBalancerArn"]
    elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=7000, DefaultActions=RESPOND)
    wait_until("the other node serves it", lambda: site.fetch(a, b.address, 7000, timeout=0.4) == "ok")
    wait_until("the manager's node omits it", lambda: f"{a.address}:7000 is reserved for a manager" in a.agent.log())


def calls_nfs_as_root(site, task, server, port):
    """Return a connection from this source port to the test's own server, or None if it is refused."""
    with machines.inside(site.network(task)):
        try:
            return socket.create_connection(server.getsockname(), harness.HANG_S, ("", port))
        except ConnectionRefusedError:
            return None


def test_an_upgrade_keeps_further_addresses_nfs_and_routing_by_a_setting_that_the_doctor_reports(site):
    a, b = site.machine("a"), site.machine("b")
    further = "192.168.1.112"
    b.run("ip", "-batch", "-", input=f"""
        address add {further}/24 dev eth0
        link add vpn type veth peer name remote
        address add 192.168.9.1/24 dev vpn""")
    site.managers(a, more=("--max-level", "4"))
    ec2 = site.client("ec2")
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[{"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": DEFAULT}]}])
    flags = ("--allow-host-namespaces", "network", "--security-groups", group)
    site.workers(a)
    site.workers(b, more=(*flags, "--network-exceptions", "nfs"))
    define(site, "hosted", [{"containerPort": 80}], networkMode="host")
    define(site, "client")
    site.start_tasks("b", taskDefinition="hosted")
    (old,) = site.start_tasks("b", taskDefinition="client")
    assert "task of hosted:1 on worker b" in [each["subject"] for each in findings(site, "upgrade")]

    def restart_without(file):
        b.agent.stop()
        count = b.agent.log().count("worker.registered")
        (site.path / "b" / file).unlink()
        b.worker(*flags)
        wait_until("it has registered", lambda: b.agent.log().count("worker.registered") > count)

    with socket.create_server(("192.168.1.1", 2049)) as server, calls_nfs_as_root(site, old, server, 700):
        restart_without("confined")  # As in a directory of the previous release.
        assert "network-exceptions = further-addresses,nfs,routing\n" in (site.path / "b/upgrade.conf").read_text()
        assert any("network-exceptions" in each["text"] for each in findings(site, "access") if each["severity"] == "problem")
        assert any(machines.id_of(old) in each["text"] for each in findings(site, "upgrade"))
        wait_until("a machine is admitted by its group", lambda: site.fetch(a, further, timeout=0.4) == "ok")
        wait_until("it may route", lambda: "cais_forwarding" not in b.run("nft", "list", "tables").stdout)
        (successor,) = site.start_tasks("b", taskDefinition="client")
        calls_nfs_as_root(site, successor, server, 701).close()

        restart_without("upgrade.conf")
        wait_until("it is not admitted", lambda: site.fetch(a, further, timeout=0.4) is None)
        (later,) = site.start_tasks("b", taskDefinition="client")
        assert calls_nfs_as_root(site, later, server, 702) is None


def test_an_unknown_exception_is_refused(tmp_path):
    done = machines.run(harness.CAIS, "worker", "--dir", tmp_path, "--name", "w", "--zone", "z", "--address", "127.0.0.1", "--managers",
                        "127.0.0.1:1", "--runtime", "process", "--network-exceptions", "nfs,all", check=False)
    assert done.returncode != 0 and '"nfs,all" is not none, or a list of' in done.stderr
