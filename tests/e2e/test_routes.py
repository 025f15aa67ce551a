"""Machines set up routes to each other's tasks: through the overlay, or without encryption directly on one segment."""
import contextlib
import ipaddress
import json
import os
import re
import signal
import socket
import threading

import pytest

import advice
import container_images
import harness
import machines
import released
from harness import wait_until
from machines import address_of, inside

AWSVPC = {"taskDefinition": "own", "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}}
PROTOCOL = "202"
PROBE_TTL = 200
MARKER = b"words-for-tasks-only"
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
        site.workers(a)
        site.workers(b, c, more=("--allow-host-namespaces", "network"))
        container = {"name": "idle", "image": image, "memory": 64, "command": ["sleep", "1000"], "stopTimeout": 2}
        for family, mode, ports in (("own", "awsvpc", []), ("bridged", "bridge", [{"containerPort": 80, "hostPort": 8080}, {"containerPort": 81, "protocol": "udp"}]),
                                    ("host", "host", [{"containerPort": 8090}, {"containerPort": 8091, "protocol": "udp"}])):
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


def exchange(site, caller, callee, address, port, called_port=None, padding=b""):
    """Send the marker by TCP and back. Returns the source that the callee sees."""
    with connected(site, caller, callee, address, port, called_port) as ends:
        for sender, receiver in (ends, ends[::-1]):
            sender.sendall(MARKER + padding)
            with receiver.makefile("rb") as stream:
                assert stream.read(len(MARKER + padding)) == MARKER + padding
        return ends[1].getpeername()[0]


def exchange_datagrams(site, caller, callee, address, port, called_port=None, padding=b""):
    with socket_in(site, caller, kind=socket.SOCK_DGRAM) as client, socket_in(site, callee, kind=socket.SOCK_DGRAM) as server:
        server.bind(("", port))
        for end in (client, server):
            end.settimeout(0.3)
        sent, source = wait_until("it arrives", lambda: client.sendto(MARKER + padding, (address, called_port or port)) and server.recvfrom(65536))
        assert wait_until("it returns", lambda: server.sendto(sent, source) and client.recv(65536)) == MARKER + padding
        return source[0]


def is_readable(frames):
    assert frames
    return any(MARKER in frame for frame in frames)


def host_port(task, container_port):
    return next(each["hostPort"] for each in task["containers"][0]["networkBindings"] if each["containerPort"] == container_port)


def doctor(site, *more):
    """Its findings, each on one line."""
    return re.sub(r"\n +", " ", site.run_cais("doctor", *more, check=False))


def terminal_with(site, words):
    terminal = advice.Terminal(site.path / "m1", machine=site.machines["a"], PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")
    terminal.watch(words)
    return terminal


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
        ip -brief address | grep -E 'cais| 10[.]| fd0c'; nft list tables | grep -v cais_forwarding; pgrep -l wireguard; ls /run/cais; true""").stdout


def stop(site, *tasks):
    ecs = site.client()
    arns = [ecs.stop_task(task=task["taskArn"])["task"]["taskArn"] for task in tasks]
    wait_until("they have stopped", lambda: {each["lastStatus"] for each in ecs.describe_tasks(tasks=arns)["tasks"]} == {"STOPPED"})


def test_tasks_reach_each_other_as_themselves(site):
    for caller in site.own.values():
        for callee in site.own.values():
            talks(site, caller, callee)
    a = site.machines["a"]
    assert all(device_to(a, subnet_of(site, name)).startswith("wgcais") for name in "bc")
    row = next(line.split() for line in site.run_cais("workers", "list").splitlines() if line.startswith("c "))
    assert row[-2:] == [str(subnet_of(site, "c")), "always:4514"]


@pytest.mark.parametrize("name", ["b", "c"])
def test_a_server_sees_the_expected_source_address_of_each_caller(site, name):
    """At published ports, awsvpc tasks keep their source address. Machines and their bridge tasks appear as their gateway."""
    a, other = site.machines["a"], site.machines[name]
    assert seen_as(site, site.own["a"], site.bridged[name], other.address, called_port=8080) == address_of(site.own["a"])
    assert seen_as(site, site.own["a"], other, other.address, port=8081) == address_of(site.own["a"])
    for caller in (other, site.bridged[name]):
        assert seen_as(site, caller, site.own["a"], address_of(site.own["a"])) == str(subnet_of(site, name)[1])
    assert seen_as(site, site.bridged[name], a, a.address, port=8081) == other.address


def test_the_switch_sees_nothing_of_tasks_traffic(site):
    a, b = site.machines["a"], site.machines["b"]
    (host,) = site.start_tasks("b", taskDefinition="host")
    own, bridged, large = site.own["a"], site.bridged["b"], b"." * 1440
    with b.capture() as frames:
        for caller in (a, own, site.bridged["c"]):
            source = {id(a): a.address, id(own): address_of(own)}.get(id(caller), site.machines["c"].address)
            exchange(site, caller, site.own["b"], address_of(site.own["b"]), 80)
            assert exchange(site, caller, bridged, b.address, 80, 8080, 20 * large) == source
            assert exchange(site, caller, b, b.address, 8090, padding=20 * large) == source
            for padding in (b"", large):
                assert exchange_datagrams(site, caller, bridged, b.address, 81, host_port(bridged, 81), padding) == source
                assert exchange_datagrams(site, caller, b, b.address, 8091, padding=padding) == source
    assert not is_readable(frames)
    stop(site, host)

    with b.capture() as frames:  # Managers and operators do not depend on the overlay.
        exchange(site, a, b, b.address, 8081)
    assert is_readable(frames)


def test_a_neighbour_cannot_pose_as_a_task_or_its_machine(site):
    """The test's router is on the segment too. Its own address shows that such a datagram can arrive."""
    a, b, router = site.machines["a"], site.machines["b"], "192.168.1.1"
    published = (site.bridged["b"], b.address, 81, host_port(site.bridged["b"], 81))
    forged_tasks = [address_of(site.own["a"]), str(subnet_of(site, "a")[1]), address_of(site.own["b"])]
    site.client("ec2").authorize_security_group_ingress(GroupName="default", IpProtocol="udp", FromPort=published[3], ToPort=published[3],
                                                        CidrIp="0.0.0.0/0")
    with socket_in(site, site.bridged["b"], kind=socket.SOCK_DGRAM) as server, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as stranger:
        server.bind(("", 81))
        server.settimeout(0.3)
        wait_until("the group admits everyone", lambda: stranger.sendto(MARKER, (b.address, published[3])) and server.recv(100))
    b.run("sh", "-ec", "sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0; ip address add 192.168.1.212/24 dev eth0")
    for (callee, address, port, called_port), sources in ((published, [*forged_tasks, a.address]), ((b, "192.168.1.212", 8083, 8083), forged_tasks)):
        with socket_in(site, callee, kind=socket.SOCK_DGRAM) as server:
            server.bind(("", port))
            for source in (*sources, router):
                with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as forger:
                    forger.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
                    forger.bind((source, 0))
                    forger.sendto(MARKER, (address, called_port))
            assert server.recvfrom(100)[1][0] == router
    with socket_in(site, site.bridged["b"]) as listener, socket_in(site, a) as prober:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("", 80))
        listener.listen()
        prober.setsockopt(socket.SOL_IP, socket.IP_TTL, PROBE_TTL)
        with b.capture() as frames:  # What passes as a manager's probe gets no further than the handshake.
            prober.connect((b.address, 8080))
            prober.sendall(MARKER)
            with listener.accept()[0] as server:
                assert server.recv(100) == MARKER
        assert not is_readable(frames)
    b.run("sh", "-ec", "sysctl -qw net.ipv4.conf.all.rp_filter=1; ip address delete 192.168.1.212/24 dev eth0")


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
    (allowed,) = (line.split()[2:] for line in a.run("wg", "show", "all", "allowed-ips").stdout.splitlines() if c.address in line)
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
    a = site.machines["a"]
    subnet = str(subnet_of(site, "b"))
    a.run("ip", "route", "add", subnet, "via", "192.168.1.1")
    a.agent.kill()
    a.agent.start()
    asked = ("ip", "-json", "route", "get", address_of(site.own["b"]), "from", str(subnet_of(site, "a")[1]))
    wait_until("tasks go by it", lambda: json.loads(a.run(*asked).stdout)[0].get("gateway") == "192.168.1.1")
    assert re.search(r"\[overlay\] worker b: the route to its tasks bypasses", doctor(site, "--production"))
    a.run("ip", "route", "delete", subnet, "via", "192.168.1.1")
    assert json.loads(a.run(*asked).stdout)[0]["dev"].startswith("wgcais")


@pytest.mark.slow
def test_encryption_is_turned_off_and_on_under_open_connections(site):
    a, b = site.machines["a"], site.machines["b"]
    calls = ((site.own["a"], site.own["b"], address_of(site.own["b"])), (a, site.bridged["b"], b.address, 80, 8080))
    with connected(site, *calls[0]) as one, connected(site, *calls[1]) as other:
        for value, device in (("off", "eth0"), ("on", "wgcais")):
            site.run_cais("settings", "set", f"task-encryption={value}")
            for machine, name in ((a, "b"), (b, "a")):
                wait_until(f"the route is by {device}", lambda: device_to(machine, subnet_of(site, name)).startswith(device))
            with b.capture() as frames:
                for sender, receiver in (one, one[::-1], other, other[::-1]):
                    sender.sendall(MARKER)
                    assert receiver.recv(100) == MARKER
            assert is_readable(frames) == (value == "off")
            if value == "off":
                terminal_with(site, "doctor --production").follow("Run `cais settings set task-encryption=when-ready`.")


def test_a_worker_whose_subnet_is_in_use_gets_another_and_keeps_it(site):
    d = site.machine("d", *D)
    site.workers(d)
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
    b = site.machines["b"]
    b.run("ip", "address", "add", "192.168.1.112/24", "dev", "eth0")
    second = b.worker(name="b2", address="192.168.1.112")
    (task,) = site.start_tasks("b2", **AWSVPC)
    for other in site.own.values():
        talks(site, task, other)
        talks(site, other, site.own["b"])
    assert seen_as(site, site.own["c"], b, "192.168.1.112", port=8081) == address_of(site.own["c"])
    assert exchange(site, site.machines["c"], b, "192.168.1.112", 61000) == site.machines["c"].address
    assert exchange(site, b, site.bridged["c"], site.machines["c"].address, 80, 8080) == b.address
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


def test_a_worker_without_an_overlay_sends_nothing_and_suggests_a_fix(site):
    e = site.machine("e", segment=2)
    e.run("mount", "-t", "tmpfs", "none", "/dev/net")
    if "the kernel's WireGuard" in e.run(harness.CAIS, "worker", "--check", check=False).stdout:
        pytest.skip("this kernel has WireGuard")
    assert "modprobe tun" in e.run(harness.CAIS, "worker", "--check", check=False).stdout
    site.workers(e)
    wait_until("it says so", lambda: "network.no_way workers=4 first=192.168.1.1" in e.agent.log() and "modprobe tun" in e.agent.log())
    (task,) = site.start_tasks("e", **AWSVPC)
    b, c = site.machines["b"], site.machines["c"]
    with e.capture() as frames:
        for caller in (task, e):
            for address in ((address_of(site.own["c"]), 81), (c.address, host_port(site.bridged["c"], 81))):
                with socket_in(site, caller, kind=socket.SOCK_DGRAM) as client, contextlib.suppress(OSError):
                    client.sendto(MARKER, address)
        e.run("busybox", "ping", "-c1", c.address)  # It passes the switch after them.
    assert not is_readable(frames)

    terminal = terminal_with(site, "doctor")
    terminal.follow("To go without encryption, run `cais settings set task-encryption=off`.")
    assert "problem [overlay] worker e: it has no WireGuard" in terminal.screen and "[route] worker e" not in terminal.screen
    talks(site, task, site.own["c"])
    assert seen_as(site, task, site.bridged["b"], b.address, called_port=8080) == e.address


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


@pytest.mark.slow
@pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))
def test_a_load_balancer_s_requests_and_health_checks_are_encrypted(tmp_path):
    serve = f"mkdir /tmp/www; echo {MARKER.decode()} >/tmp/www/{MARKER.decode()}; exec httpd -f -p 8000 -h /tmp/www"
    with machines.Machines(tmp_path) as site:
        a, b = site.machine("a"), site.machine("b")
        site.managers(a)
        site.workers(a, more=("--balancer", a.address, "--runtime", "process"))
        site.workers(b, more=("--allow-host-namespaces", "network"))
        ecs, elb, image = site.client(), site.client("elbv2"), container_images.make_image(tmp_path / "busybox")
        balancer = elb.create_load_balancer(Name="front", Type="network")["LoadBalancers"][0]["LoadBalancerArn"]
        with b.capture() as frames:
            for port, mode in enumerate(("awsvpc", "bridge", "host"), 8100):
                groups = {}
                for protocol in ("TCP", "UDP"):
                    groups[protocol] = elb.create_target_group(
                        Name=f"{mode}-{protocol}", Protocol=protocol, Port=8000, TargetType="ip" if mode == "awsvpc" else "instance",
                        HealthCheckProtocol="HTTP", HealthCheckPath=f"/{MARKER.decode()}", HealthCheckIntervalSeconds=5,
                        HealthCheckTimeoutSeconds=2, HealthyThresholdCount=2)["TargetGroups"][0]["TargetGroupArn"]
                    elb.create_listener(LoadBalancerArn=balancer, Protocol=protocol, Port=port + 10 * (protocol == "UDP"),
                                        DefaultActions=[{"Type": "forward", "TargetGroupArn": groups[protocol]}])
                ecs.register_task_definition(family=mode, networkMode=mode, containerDefinitions=[
                    {"name": "web", "image": image, "memory": 64, "command": ["sh", "-c", serve],
                     "portMappings": [{"containerPort": 8000}, {"containerPort": 8001, "protocol": "udp"}]}])
                ecs.create_service(serviceName=mode, taskDefinition=mode, desiredCount=1, healthCheckGracePeriodSeconds=3600, loadBalancers=[
                    {"targetGroupArn": groups[protocol], "containerName": "web", "containerPort": at} for protocol, at in (("TCP", 8000), ("UDP", 8001))],
                    placementConstraints=[{"type": "memberOf", "expression": "ec2InstanceId == b"}],
                    **({"networkConfiguration": AWSVPC["networkConfiguration"]} if mode == "awsvpc" else {}))
                (task,) = site.running(1, serviceName=mode)
                wait_until("it answers", lambda: MARKER.decode() in machines.run("curl", "-sm2", f"{a.address}:{port}/{MARKER.decode()}", check=False).stdout)
                exchange_datagrams(site, a, b if mode == "host" else task, a.address, 8001, port + 10)
            wait_until("a check has passed", lambda: [each["TargetHealth"]["State"] for each in elb.describe_target_health(
                TargetGroupArn=groups["TCP"])["TargetHealthDescriptions"]] == ["healthy"])
        assert not is_readable(frames)


@pytest.mark.slow
@pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))
def test_tasks_call_a_shared_address_as_themselves_and_encrypted(tmp_path):
    shared, respond = "192.168.1.100", [{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "MessageBody": MARKER.decode()}}]
    with machines.Machines(tmp_path) as site:
        a, b, c = (site.machine(name) for name in "abc")
        site.managers(c)
        for node in (a, b):
            site.workers(node, more=("--balancer", f"{node.address}+{shared}", "--allow-host-namespaces", "network"))
        site.workers(c)
        b.run("ip", "address", "add", f"{shared}/32", "dev", "eth0")
        ecs, ec2, elb = (site.client(service) for service in ("ecs", "ec2", "elbv2"))
        front, admitted, refused = (ec2.create_security_group(GroupName=name, Description=name)["GroupId"] for name in ("front", "yes", "no"))
        ec2.authorize_security_group_ingress(GroupId=front, IpPermissions=[
            {"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": admitted}, {"GroupId": "sg-0ca15000000000000"}]}])
        for port, settings in ((8001, {"SecurityGroups": [front]}), (8002, {})):
            balancer = elb.create_load_balancer(Name=f"at{port}", **settings)["LoadBalancers"][0]["LoadBalancerArn"]
            elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=port, DefaultActions=respond)
        container = {"name": "idle", "image": container_images.make_image(tmp_path / "busybox"), "memory": 64, "command": ["sleep", "1000"]}
        ecs.register_task_definition(family="own", networkMode="awsvpc", containerDefinitions=[container])
        ecs.register_task_definition(family="host", networkMode="host", containerDefinitions=[{**container, "portMappings": [{"containerPort": 8090}]}])
        site.start_tasks("b", taskDefinition="host")
        yes, no, (member,) = (site.start_tasks(*names, taskDefinition="own", networkConfiguration={"awsvpcConfiguration": {
            "subnets": ["subnet-us-east-1a"], "securityGroups": groups}}) for names, groups in (("ac", [admitted]), ("ac", [refused]), ("c", [])))

        def answers(caller, port, address=shared):
            return site.fetch(caller, address, port, timeout=0.5) == MARKER.decode()

        for task in yes:
            wait_until("it is admitted", lambda: answers(task, 8001) and answers(task, 8002))
        assert not any(answers(task, 8001) for task in no)
        wait_until("a host task sees the caller", lambda: seen_as(site, member, b, shared, 8090) == address_of(member))
        with a.capture() as at_a, b.capture() as at_b:
            for task in yes:
                wait_until("it is admitted", lambda: answers(task, 8001) and answers(task, 8002))
            wait_until("a machine is admitted", lambda: answers(c, 8002, b.address))
        assert not is_readable(at_a + at_b)

        a.plug(False)
        wait_until("the other node answers", lambda: answers(yes[1], 8001))


@pytest.mark.slow
@pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))
def test_the_ports_of_plain_processes_are_encrypted(tmp_path):
    with machines.Machines(tmp_path) as site:
        a, b = site.machine("a"), site.machine("b")
        site.managers(a)
        site.workers(a, b, more=("--runtime", "process", "--process-user", "root"))
        site.client().register_task_definition(family="plain", networkMode="host", containerDefinitions=[
            {"name": "idle", "image": "none", "memory": 64, "command": ["sleep", "1000"], "portMappings": [{"containerPort": 8090}]}])
        site.start_tasks("b", taskDefinition="plain")

        def is_encrypted():
            with b.capture() as frames:
                exchange(site, a, b, b.address, 8090)
            return not is_readable(frames)
        wait_until("it is encrypted", is_encrypted)
        b.agent.stop()
        assert is_encrypted()

        (tmp_path / "b/confined").unlink()  # As in a directory of the previous release.
        b.agent.start()
        wait_until("the doctor reports it", lambda: "kept the setting overlay = never" in doctor(site))


@pytest.mark.slow
@pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))
def test_an_upgraded_cluster_encrypts_once_all_tunnels_work(tmp_path):
    previous, blocked = released.program(), "table ip office { chain input { type filter hook input priority 0; udp dport 4514 drop; }; }"

    def upgrade(daemon, *more):
        daemon.stop()
        daemon.words = [str(harness.CAIS), *(word for word in daemon.words[1:] if word not in ("--bootstrap", "--max-level=4")), *more]
        daemon.start()

    def is_plain():
        with b.capture() as frames:
            for sender, receiver in (each[::way] for each in connections for way in (1, -1)):
                sender.sendall(MARKER * 500)
                with receiver.makefile("rb") as stream:
                    assert stream.read(len(MARKER) * 500) == MARKER * 500
        return is_readable(frames)

    def reports(pattern):
        wait_until(f"the doctor reports {pattern}", lambda: re.search(pattern, doctor(site)))

    with machines.Machines(tmp_path) as site, contextlib.ExitStack() as stack:
        a, b = site.machine("a"), site.machine("b")
        (manager,) = site.managers(a, program=previous)
        site.workers(a, b, program=previous)
        b.run("nft", "-f", "-", input=blocked)
        a.run("nft", "-f", "-", input=blocked)
        container = {"name": "idle", "image": container_images.make_image(tmp_path / "busybox"), "memory": 64, "command": ["sleep", "1000"]}
        for family, mode, ports in (("own", "awsvpc", []), ("bridged", "bridge", [{"containerPort": 80, "hostPort": 8080}])):
            site.client().register_task_definition(family=family, networkMode=mode, containerDefinitions=[{**container, "portMappings": ports}])
        own, bridged = site.start_tasks("a", "b", **AWSVPC), site.start_tasks("a", "b", taskDefinition="bridged")
        connections = [stack.enter_context(connected(site, *call)) for call in (
            (own[0], own[1], address_of(own[1])), (a, bridged[1], b.address, 80, 8080), (bridged[1], bridged[0], a.address, 80, 8080))]

        upgrade(manager, "--max-level=4")
        upgrade(a.agent)
        reports(r"\[firewall\] worker b: .* blocks 4514/udp")
        assert is_plain()
        upgrade(manager)
        reports(r"problem \[overlay\] cluster: .* task-encryption is when-ready")
        assert is_plain()
        upgrade(b.agent)
        reports(r"risk \[overlay\] worker b: WireGuard does not respond at 4514/udp.* Seen from worker a\.")
        terminal_with(site, "doctor").follow("machines. To go without encryption, run `cais settings set task-encryption=off`.")
        assert "[overlay]" not in doctor(site)
        site.run_cais("settings", "set", "task-encryption=when-ready")
        assert is_plain()

        for machine in (a, b):
            machine.run("nft", "delete table ip office")
        wait_until("it is encrypted", lambda: all(listed(site, name)["overlay"] == "always" for name in "ab") and not is_plain())
        assert "[overlay]" not in doctor(site, "--production")
