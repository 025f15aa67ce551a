"""Machines set up routes to each other's tasks: directly on one segment, and through the overlay across a router."""
import contextlib
import ipaddress
import json
import os
import signal
import socket
import threading

import pytest

import container_images
import harness
import machines
import released
from harness import wait_until
from machines import address_of, inside

AWSVPC = {"taskDefinition": "own", "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}}
PROTOCOL = "202"
# These two have the same first choice of subnet.
A, D = (1, 11), (1, 89)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """a and b share a segment, and c is behind the router. Each has a task of mode awsvpc, and c one of mode bridge."""
    missing = machines.missing()
    if missing:
        pytest.skip(missing)
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        image = container_images.make_image(site.path / "busybox")
        a, b, c = site.machine("a", *A), site.machine("b"), site.machine("c", segment=2)
        for machine in (a, b, c):
            machine.run("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=1")
        site.managers(a)
        site.workers(a, b)
        site.workers(c, more=("--allow-host-namespaces", "network"))
        container = {"name": "idle", "image": image, "memory": 64, "command": ["sleep", "1000"], "stopTimeout": 2}
        for family, mode, ports in (("own", "awsvpc", []), ("bridged", "bridge", [{"containerPort": 80, "hostPort": 8080}]), ("host", "host", [])):
            site.client().register_task_definition(family=family, networkMode=mode, containerDefinitions=[
                {**container, "portMappings": ports, "linuxParameters": {"initProcessEnabled": True}}])
        site.own = dict(zip("abc", site.start_tasks("a", "b", "c", **AWSVPC)))
        site.bridged = dict(zip("bc", site.start_tasks("b", "c", taskDefinition="bridged")))
        yield site


def socket_in(site, where, address="0.0.0.0", kind=socket.SOCK_STREAM):
    with inside(site.network(where)):
        made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
    made.settimeout(harness.HANG_S)
    return made


@contextlib.contextmanager
def connected(site, caller, callee, address, port=80, called_port=None):
    """Both ends of a new connection from a task or a machine to one that listens at `port`."""
    with socket_in(site, callee, address) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("", port))
        listener.listen()

        def dial():
            with contextlib.ExitStack() as undo:
                client = undo.enter_context(socket_in(site, caller, address))
                client.settimeout(0.5)
                client.connect((address, called_port or port))
                client.settimeout(listener.gettimeout())
                undo.pop_all()
                return client
        with wait_until(f"{address} is reached", dial) as client, listener.accept()[0] as server:
            server.settimeout(listener.gettimeout())
            yield client, server


def seen_as(site, *call, **more):
    with connected(site, *call, **more) as (_, server):
        return server.getpeername()[0]


def talks(site, caller, callee):
    """Check that one awsvpc task reaches the other, with its own source address."""
    assert seen_as(site, caller, callee, address_of(callee)) == address_of(caller)


def listed(site, name):
    return next(each for each in json.loads(site.run_cais("workers", "list", "--json"))["workers"] if each["name"] == name)


def subnet_of(site, name):
    return ipaddress.ip_network(wait_until(f"{name} has a subnet", lambda: listed(site, name).get("subnet")))


def ipv6_of(address):
    return str(ipaddress.ip_address("fd0c:a15::") + int(ipaddress.ip_address(address)))


def device_to(machine, subnet):
    return next((route["dev"] for route in machine.routes("proto", PROTOCOL) if route["dst"] == str(subnet)), "")


def overlay_processes(machine):
    return [int(pid) for pid in machine.run("pgrep", "-x", "wireguard-go", check=False).stdout.split()]


def all_of_cais(machine):
    """What a worker may have left on its machine."""
    return machine.run("sh", "-c", f"""
        for family in -4 -6; do ip $family route show table all; ip $family rule; done | grep -E 'proto {PROTOCOL}|unreachable 10'
        ip -brief address | grep -E 'cais| 10[.]| fd0c'; nft list tables; pgrep -l wireguard; ls /run/cais; true""").stdout


def stop(site, *tasks):
    ecs = site.client()
    arns = [ecs.stop_task(task=task["taskArn"])["task"]["taskArn"] for task in tasks]
    wait_until("they have stopped", lambda: {each["lastStatus"] for each in ecs.describe_tasks(tasks=arns)["tasks"]} == {"STOPPED"})


def test_tasks_reach_each_other_as_themselves(site):
    for caller in site.own.values():
        for callee in site.own.values():
            talks(site, caller, callee)
    a = site.machines["a"]
    assert device_to(a, subnet_of(site, "b")) == "eth0"
    assert device_to(a, subnet_of(site, "c")).startswith("wgcais")
    row = next(line.split() for line in site.run_cais("workers", "list").splitlines() if line.startswith("c "))
    assert row[-2:] == [str(subnet_of(site, "c")), "auto:4514"]


@pytest.mark.parametrize("name", ["b", "c"])
def test_a_server_sees_the_expected_source_address_of_each_caller(site, name):
    """At published ports, awsvpc tasks keep their source address. Machines and their bridge tasks appear as their gateway."""
    a, other = site.machines["a"], site.machines[name]
    assert seen_as(site, site.own["a"], site.bridged[name], other.address, called_port=8080) == address_of(site.own["a"])
    assert seen_as(site, site.own["a"], other, other.address, port=8081) == address_of(site.own["a"])
    for caller in (other, site.bridged[name]):
        assert seen_as(site, caller, site.own["a"], address_of(site.own["a"])) == str(subnet_of(site, name)[1])
    assert seen_as(site, site.bridged[name], a, a.address, port=8081) in (other.address, str(subnet_of(site, name)[1]))


@pytest.mark.parametrize("name", ["b", "c"])
def test_a_gateway_does_not_lead_to_its_machine(site, name):
    gateway = str(subnet_of(site, name)[1])
    with socket_in(site, site.machines[name]) as listener, socket_in(site, site.own["a"]) as client:
        listener.bind(("", 8082))
        listener.listen()
        with pytest.raises(ConnectionRefusedError):
            client.connect((gateway, 8082))


@pytest.mark.parametrize("name", ["b", "c"])
def test_ipv6_uses_the_same_routes(site, name):
    if not os.path.exists("/proc/sys/net/ipv6"):
        pytest.skip("this kernel has no IPv6")
    there, here = (ipv6_of(subnet_of(site, each)[1]) for each in (name, "a"))
    ping = ("busybox", "ping", "-c1", "-W1", there)
    wait_until("the other gateway answers", lambda: site.machines["a"].run(*ping, check=False).returncode == 0)
    assert json.loads(site.machines["a"].run("ip", "-json", "route", "get", there).stdout)[0]["prefsrc"] == here


def test_much_and_large_passes_the_overlay(site):
    sent = os.urandom(4 << 20)
    with connected(site, site.own["a"], site.own["c"], address_of(site.own["c"])) as (client, server):
        assert max(end.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) for end in (client, server)) <= 1380
        sender = threading.Thread(target=client.sendall, args=(sent,))
        sender.start()
        with server.makefile("rb") as stream:
            assert stream.read(len(sent)) == sent
        sender.join()
    with socket_in(site, site.own["a"], kind=socket.SOCK_DGRAM) as one, socket_in(site, site.own["c"], kind=socket.SOCK_DGRAM) as other:
        other.bind(("", 5353))
        one.sendto(sent[:20000], (address_of(site.own["c"]), 5353))
        assert other.recv(65536) == sent[:20000]
        other.settimeout(0.1)  # The first packet that must not be fragmented teaches its sender the path MTU.
        assert wait_until("1,450 bytes arrive", lambda: one.sendto(sent[:1450], (address_of(site.own["c"]), 5353)) and other.recv(65536)) == sent[:1450]


def test_a_peer_can_send_from_its_own_addresses_alone(site):
    a, c = site.machines["a"], site.machines["c"]
    allowed = a.run("wg", "show", "all", "allowed-ips").stdout.split()[2:]
    subnet = subnet_of(site, "c")
    assert sorted(allowed) == sorted([str(subnet), f"{ipv6_of(subnet[0])}/118", f"{c.address}/32"])


def test_ways_outlive_agents_and_managers(site):
    a, c = site.machines["a"], site.machines["c"]
    before = overlay_processes(c)
    with connected(site, site.own["a"], site.own["c"], address_of(site.own["c"]), port=81) as (client, server):
        for daemon in (a.daemons["m1"], a.agent, c.agent):
            daemon.kill()
        talks(site, site.own["b"], site.own["c"])
        c.agent.start()
        wait_until("the overlay is taken up", lambda: c.agent.log().count("network.overlay_up") == 2)
        assert overlay_processes(c) == before

        # Without managers, the next agent recreates what is missing, and a connection survives that.
        c.agent.kill()
        c.run("sh", "-c", "ip link delete $(wg show interfaces); nft flush ruleset; ip rule flush protocol " + PROTOCOL)
        wait_until("wireguard-go has ended", lambda: not overlay_processes(c))
        c.agent.start()
        assert seen_as(site, site.own["c"], site.bridged["b"], site.machines["b"].address, called_port=8080) == address_of(site.own["c"])
        client.sendall(b"still")
        assert server.recv(5) == b"still"
    a.daemons["m1"].start()
    a.agent.start()


def test_a_route_by_hand_stays_and_counts(site):
    a, b = site.machines["a"], site.machines["b"]
    subnet = str(subnet_of(site, "b"))
    a.run("ip", "route", "add", subnet, "via", "192.168.1.1")
    a.agent.kill()
    a.agent.start()
    asked = ("ip", "-json", "route", "get", address_of(site.own["b"]), "from", str(subnet_of(site, "a")[1]))
    wait_until("tasks go by it", lambda: json.loads(a.run(*asked).stdout)[0]["gateway"] == "192.168.1.1")
    a.run("ip", "route", "delete", subnet, "via", "192.168.1.1")
    assert json.loads(a.run(*asked).stdout)[0]["gateway"] == b.address


def test_a_worker_whose_subnet_is_in_use_gets_another_and_keeps_it(site):
    d = site.machine("d", *D)
    site.workers(d, more=("--overlay", "always"))
    (task,) = site.start_tasks("d", **AWSVPC)
    subnet = subnet_of(site, "d")
    assert f"network.subnet_moved from={subnet_of(site, 'a')} to={subnet}" in d.agent.log()
    assert ipaddress.ip_address(address_of(task)) in subnet
    talks(site, site.own["a"], task)

    d.reboot()
    stop(site, task)
    assert seen_as(site, d, site.own["a"], address_of(site.own["a"])) == str(subnet[1])  # It has no task, and no bridge.
    (task,) = site.start_tasks("d", **AWSVPC)
    assert ipaddress.ip_address(address_of(task)) in subnet
    talks(site, site.own["a"], task)

    d.power_off()
    site.run_cais("workers", "remove", "d")
    wait_until("the others forget it", lambda: not device_to(site.machines["a"], subnet))


def test_two_workers_of_one_machine_have_their_own_ways(site):
    """The second worker has `--overlay always`, so it uses the overlay even to a neighbour."""
    b = site.machines["b"]
    b.run("ip", "address", "add", "192.168.1.112/24", "dev", "eth0")
    second = b.worker("--overlay", "always", name="b2", address="192.168.1.112")
    (task,) = site.start_tasks("b2", **AWSVPC)
    for other in site.own.values():
        talks(site, task, other)
        talks(site, other, site.own["b"])
    assert seen_as(site, site.own["c"], b, "192.168.1.112", port=8081) == address_of(site.own["c"])
    assert device_to(site.machines["a"], subnet_of(site, "b2")).startswith("wgcais")
    assert not device_to(b, subnet_of(site, "b2"))
    assert listed(site, "b2")["overlayPort"] == 4515
    stop(site, task)
    second.stop()
    site.run_cais("workers", "remove", "b2")
    talks(site, site.own["b"], site.own["c"])


def test_a_node_without_containers_reaches_tasks(site):
    if "ok    balancers" not in harness.Lab.run_cais("worker", "--check").stdout:
        pytest.skip("there is no haproxy")
    node = site.machine("node", segment=2)
    node.worker("--runtime", "process", "--balancer", node.address)
    site.instance("node")
    gateway = str(subnet_of(site, "node")[1])
    for task in (site.own["a"], site.own["c"]):
        assert seen_as(site, node, task, address_of(task)) == gateway

    elb = site.client("elbv2")
    (balancer,) = elb.create_load_balancer(Name="web", Subnets=["subnet-us-east-1a", "subnet-us-east-1b"])["LoadBalancers"]
    elb.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="HTTP", Port=8081, DefaultActions=[
        {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])

    def saved_state():
        state = node.run("sh", "-c", "cd /run/cais/* && cat listeners && ls -d $PWD peers.nft running kept-for-*", check=False)
        return state.returncode == 0 and ":8081" in state.stdout and state.stdout

    before = wait_until("it has saved its listener", saved_state)
    node.run("sh", "-c", "mv /run/cais/* /run/removed && rm -r /run/removed")
    wait_until("it has restored its network", lambda: saved_state() == before)
    elb.delete_load_balancer(LoadBalancerArn=balancer["LoadBalancerArn"])

    node.agent.stop()  # Its HAProxy keeps serving.
    assert seen_as(site, node, site.own["a"], address_of(site.own["a"])) == gateway


def test_a_worker_without_an_overlay_logs_it_and_suggests_a_fix(site):
    e = site.machine("e", segment=2)
    e.run("mount", "-t", "tmpfs", "none", "/dev/net")
    if "the kernel's WireGuard" in e.run(harness.CAIS, "worker", "--check", check=False).stdout:
        pytest.skip("this kernel has WireGuard")
    assert "modprobe tun" in e.run(harness.CAIS, "worker", "--check", check=False).stdout
    site.workers(e)
    wait_until("it says so", lambda: "network.no_way workers=2 first=192.168.1.1" in e.agent.log() and "modprobe tun" in e.agent.log())
    (task,) = site.start_tasks("e", **AWSVPC)
    talks(site, task, site.own["c"])
    assert seen_as(site, task, site.bridged["b"], site.machines["b"].address, called_port=8080) == e.address


def test_nothing_is_left_after_the_worker_and_its_last_task(site):
    c = site.machines["c"]
    (host,) = site.start_tasks("c", taskDefinition="host")
    stop(site, site.own["c"], site.bridged["c"])
    c.agent.stop()
    assert seen_as(site, c, site.own["a"], address_of(site.own["a"])) == str(subnet_of(site, "c")[1])
    for pid, _ in harness.processes_of_tasks()[machines.id_of(host)]:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    wait_until("nothing is left", lambda: not all_of_cais(c))


@pytest.mark.slow
@pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))
def test_with_an_open_default_group_tasks_call_machines_of_the_previous_release_and_back(tmp_path):
    """Only today's worker then sends such calls through the overlay."""
    previous = released.program()
    with machines.Machines(tmp_path) as mixed:
        new, old = mixed.machine("new"), mixed.machine("old", segment=2)
        mixed.managers(new, program=previous)
        ec2 = mixed.client("ec2")
        (group,) = ec2.describe_security_groups()["SecurityGroups"]
        ec2.authorize_security_group_ingress(GroupId=group["GroupId"], IpPermissions=[
            {"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}])
        new.worker()
        old.worker(program=previous)
        container = {"name": "idle", "image": container_images.make_image(tmp_path / "busybox"), "memory": 64, "command": ["sleep", "1000"]}
        for family, mode, ports in (("own", "awsvpc", []), ("bridged", "bridge", [{"containerPort": 80, "hostPort": 8080}])):
            mixed.client().register_task_definition(family=family, networkMode=mode, containerDefinitions=[{**container, "portMappings": ports}])
        on_new, on_old = mixed.start_tasks("new", "old", **AWSVPC)
        bridged_on_new, bridged_on_old = mixed.start_tasks("new", "old", taskDefinition="bridged")
        talks(mixed, on_new, on_old)
        talks(mixed, on_old, on_new)
        for caller, machine, bridged, source in ((on_new, old, bridged_on_old, address_of(on_new)), (on_old, new, bridged_on_new, old.address)):
            assert seen_as(mixed, caller, machine, machine.address) == source
            assert seen_as(mixed, caller, bridged, machine.address, called_port=8080) == source
