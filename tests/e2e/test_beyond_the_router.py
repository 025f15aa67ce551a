"""Load balancers, public addresses and IPv6 work in a VPC whose machines are on both sides of a router that is a firewall."""
import contextlib
import errno
import fcntl
import os
import signal
import socket
import struct
import types

import pytest

import container_images
import harness
import machines
from harness import wait_until
from machines import address_of
from test_public_addresses import SERVE, await_answer, ipv6_of, make_subnet, public_address_of, run_on

POOL, SHARED = "192.168.2.100", "192.168.1.200"
PUBLISHED = 8080
FIREWALL = """table inet firewall {
  chain through { type filter hook forward priority 0; ct state invalid drop; }
}"""

pytestmark = pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))


def admit(ec2, group, port, *callers):
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[{
        "IpProtocol": "tcp", "FromPort": port, "ToPort": port,
        "UserIdGroupPairs": [{"GroupId": each} for each in callers if each.startswith("sg-")],
        "IpRanges": [{"CidrIp": each} for each in callers if not each.startswith("sg-")]}])


def respond(text):
    return [{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "MessageBody": text}}]


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """The nodes a and b share a segment, and c is behind the router. Each has a task of the group web."""
    if "ok    balancers" not in harness.Lab.run_cais("worker", "--check").stdout:
        pytest.skip("there is no haproxy")
    path = tmp_path_factory.mktemp("beyond")
    image = container_images.make_image(path / "image")
    with machines.Machines(path) as site:
        a, b, c = site.machine("a"), site.machine("b"), site.machine("c", segment=2)
        machines.run("nft", "-f", "-", input=FIREWALL)
        for machine in (a, b, c):
            machine.run("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=1")
        a.run("ip", "address", "add", f"{SHARED}/24", "dev", "eth0")
        site.managers(a)
        a.worker("--balancer", f"{a.address}+{SHARED}")
        site.instance("a")
        ecs, ec2 = site.client(), site.client("ec2")
        subnet = make_subnet(ec2)
        front, web, hosts = (ec2.create_security_group(GroupName=name, Description=name, VpcId=subnet["VpcId"])["GroupId"]
                             for name in ("front", "web", "hosts"))
        admit(ec2, front, 8000, web, "192.168.1.1/32", f"{POOL}/32")
        admit(ec2, web, 80, front, web, "192.168.0.0/16")
        admit(ec2, hosts, PUBLISHED, front)
        b.worker("--balancer", f"{b.address}+{SHARED}")
        c.worker("--capacity-provider", "FARGATE", "--public-addresses", POOL)
        for mode, port in (("awsvpc", 80), ("bridge", PUBLISHED)):
            ecs.register_task_definition(family=mode, networkMode=mode, cpu="256", memory="512", containerDefinitions=[
                {"name": "web", "image": image, "memory": 64, "command": ["sh", "-c", SERVE], "stopTimeout": 1,
                 "portMappings": [{"containerPort": 80, "hostPort": port}]}])
        ecs.put_cluster_capacity_providers(cluster="default", capacityProviders=["FARGATE"], defaultCapacityProviderStrategy=[])
        wait_until("c is there", lambda: "FARGATE" in site.run_cais("workers", "list"))

        def awsvpc(public):
            return {"taskDefinition": "awsvpc", "networkConfiguration": {"awsvpcConfiguration": {
                "subnets": [subnet["SubnetId"]], "securityGroups": [web], "assignPublicIp": public}}}
        on_a, on_b = site.start_tasks("a", "b", **awsvpc("DISABLED"))
        pooled, lent = (run_on(site, "FARGATE", name, **awsvpc("ENABLED")) for name in ("pooled", "lent"))
        d = site.machine("d", segment=2)
        d.run("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=1")
        site.workers(d, more=("--security-groups", hosts))
        (bridged,) = site.start_tasks("d", taskDefinition="bridge")

        elbv2 = site.client("elbv2")
        (balancer,) = elbv2.create_load_balancer(Name="front", Subnets=[subnet["SubnetId"]], SecurityGroups=[front])["LoadBalancers"]
        groups = []
        for port, kind, targets in ((8000, "ip", [{"Id": address_of(task)} for task in (on_a, on_b, pooled)]),
                                    (8001, "instance", [{"Id": "d", "Port": PUBLISHED}])):
            groups.append(elbv2.create_target_group(Name=kind, Protocol="HTTP", Port=80, VpcId=subnet["VpcId"], TargetType=kind,
                                                    HealthCheckIntervalSeconds=5, HealthCheckTimeoutSeconds=2)["TargetGroups"][0]["TargetGroupArn"])
            elbv2.register_targets(TargetGroupArn=groups[-1], Targets=targets)
            elbv2.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="HTTP", Port=port,
                                  DefaultActions=[{"Type": "forward", "TargetGroupArn": groups[-1]}])
        admit(ec2, front, 8001, "192.168.1.1/32")
        yield types.SimpleNamespace(site=site, a=a, b=b, c=c, d=d, ec2=ec2, on_a=on_a, on_b=on_b, pooled=pooled, lent=lent, bridged=bridged,
                                    front=front, balancer=balancer["LoadBalancerArn"])


def test_a_load_balancer_reaches_tasks_on_all_machines(world):
    for node in (world.a, world.b):
        for task in (world.on_a, world.on_b, world.pooled):
            await_answer(task, lambda: harness.fetch((node.address, 8000)))
    await_answer(world.on_a, lambda: world.site.fetch(world.pooled, world.b.address, 8000))
    assert world.site.fetch(world.c, world.b.address, 8000, timeout=0.5) is None


def test_a_task_reaches_the_listeners_of_its_own_machine(world):
    await_answer(world.on_b, lambda: world.site.fetch(world.on_a, world.a.address, 8000))
    assert world.site.fetch(world.on_a, world.a.address, 8001, timeout=0.5) is None
    assert world.site.fetch(world.on_a, world.a.address, machines.API_PORT) is None


def test_a_listener_does_not_open_the_port_of_another_program(world):
    elbv2 = world.site.client("elbv2")
    (world.site.path / "index.html").write_text("other")
    world.a.daemon("other", "busybox", "httpd", "-f", "-p", 8009, "-h", world.site.path)
    wait_until("the other program answers", lambda: world.site.fetch(world.a, world.a.address, 8009) == "other")
    admit(world.ec2, world.front, 8009, "0.0.0.0/0")
    admit(world.ec2, world.front, 8002, "0.0.0.0/0")
    for port in (8009, 8002):
        elbv2.create_listener(LoadBalancerArn=world.balancer, Protocol="HTTP", Port=port, DefaultActions=respond("here"))
    wait_until("the later one answers", lambda: world.site.fetch(world.on_a, world.a.address, 8002))
    with machines.inside(world.site.network(world.on_a)), pytest.raises(ConnectionRefusedError):
        socket.create_connection((world.a.address, 8009), harness.HANG_S)


@contextlib.contextmanager
def stalled_filter(node):
    lock = os.open(node.agent.directory / "filter", os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
    finally:
        os.close(lock)


@contextlib.contextmanager
def stalled_reloads(node):
    """Stop HAProxy's master process. Its worker keeps serving."""
    with socket.socket(socket.AF_UNIX) as master:
        master.connect(str(node.agent.directory / "balancer" / "master.sock"))
        pid, _, _ = struct.unpack("3i", master.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def test_a_listener_is_never_open_without_its_security_groups(world):
    elbv2, at = world.site.client("elbv2"), (world.b.address, 8003)

    def stranger_is_refused():
        with machines.inside(world.c.network()), socket.socket() as stranger:
            stranger.settimeout(0.5)
            return stranger.connect_ex(at) == errno.ECONNREFUSED

    admit(world.ec2, world.front, 8003, "192.168.1.1/32")
    await_answer(world.on_a, lambda: harness.fetch((world.b.address, 8000)))
    older = next(each for each in elbv2.describe_listeners(LoadBalancerArn=world.balancer)["Listeners"] if each["Port"] == 8000)
    with stalled_filter(world.b):
        (new,) = elbv2.create_listener(LoadBalancerArn=world.balancer, Protocol="HTTP", Port=8003, DefaultActions=respond("new"))["Listeners"]
        elbv2.create_rule(ListenerArn=older["ListenerArn"], Priority=1, Actions=respond("later"),
                          Conditions=[{"Field": "path-pattern", "Values": ["/later"]}])
        wait_until("b serves a later change", lambda: harness.fetch((world.b.address, 8000), path="/later") == "later")
        assert world.site.fetch(world.c, *at, timeout=0.5) is None
    wait_until("the new listener answers", lambda: harness.fetch(at) == "new")
    assert world.site.fetch(world.c, *at, timeout=0.5) is None

    with stalled_reloads(world.b):
        elbv2.delete_listener(ListenerArn=new["ListenerArn"])
        wait_until("b has the map without it", lambda: "dport 8003 goto groups" not in world.b.run("nft", "list", "ruleset").stdout)
        assert world.site.fetch(world.c, *at, timeout=0.5) is None
    wait_until("the port is closed, and no longer filtered", stranger_is_refused)


def test_a_load_balancer_reaches_a_published_port(world):
    await_answer(world.bridged, lambda: harness.fetch((world.a.address, 8001)))
    assert world.site.fetch(world.c, world.d.address, PUBLISHED, timeout=0.5) is None
    assert world.site.fetch(world.on_a, world.d.address, PUBLISHED, timeout=0.5) is None


def test_the_address_that_nodes_share_is_reached_where_it_is(world):
    await_answer(world.on_a, lambda: world.site.fetch(world.pooled, SHARED, 8000))
    await_answer(world.on_a, lambda: world.site.fetch(world.on_b, SHARED, 8000))  # The group admits the task, and not its machine.


def test_ipv6_passes_the_overlay(world):
    for caller, called in ((world.on_a, world.pooled), (world.pooled, world.on_b)):
        await_answer(called, lambda: world.site.fetch(caller, ipv6_of(called)))


@pytest.mark.parametrize("name", ["pooled", "lent"])
def test_a_public_address_is_reached_from_other_machines(world, name):
    task = getattr(world, name)
    address = public_address_of(world, task)
    await_answer(task, lambda: harness.fetch((address, 80)))
    await_answer(task, lambda: world.site.fetch(world.a, address))


def test_a_machine_reaches_a_task_from_its_own_address(world):
    with machines.inside(world.a.network()):
        socket.create_connection((address_of(world.pooled), 80), harness.HANG_S, (world.a.address, 0)).close()


@pytest.mark.slow
def test_flushed_rules_come_back(world):
    def tables(machine):
        return sorted(machine.run("nft", "list", "tables").stdout.splitlines())
    before = tables(world.d)

    def flush():
        world.d.run("nft", "flush", "ruleset")
        wait_until("all tables are back", lambda: tables(world.d) == before)
    machines.without_periodic_check(flush)
    await_answer(world.bridged, lambda: harness.fetch((world.b.address, 8001)))
    assert world.site.fetch(world.c, world.d.address, PUBLISHED, timeout=0.5) is None


@pytest.mark.slow
def test_a_node_that_reboots_without_managers_serves_behind_its_security_groups(world):
    node = world.site.machine("e")
    at = (node.address, 8000)
    node.worker("--balancer", node.address)
    wait_until("it serves", lambda: harness.fetch(at))
    world.a.run("nft", "-f", "-", input=f"""table inet cut {{
      chain in {{ type filter hook input priority 0; ip saddr {node.address} tcp dport {machines.RPC_PORT} drop; }}
    }}""")
    node.reboot()
    wait_until("it serves again", lambda: harness.fetch(at))
    assert world.site.fetch(world.c, *at, timeout=0.5) is None
