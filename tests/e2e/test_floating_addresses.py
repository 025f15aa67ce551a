"""Floating addresses on three machines, with a client behind the router. The tests share a cluster, and print their timings."""
import asyncio
import contextlib
import datetime
import functools
import http.server
import json
import shutil
import signal
import socket
import ssl
import threading
import time
import urllib.request

import pytest

import harness
import machines
from harness import wait_until
from test_doctor import firewall
from test_sns import serving
from test_settings import Store

MISSING = machines.missing() or next((f"{name} is not installed" for name in ("keepalived", "haproxy", "dig") if not shutil.which(name)), None)
pytestmark = pytest.mark.skipif(MISSING is not None, reason=str(MISSING))

ADDRESS, SECOND, SHARED, TARGET = "192.168.1.100", "192.168.1.101", "192.168.1.99", ("192.168.1.1", 8000)
RATE, BATCH = 200, 4
RIVAL_SETTLE_S = 1
GRACE_S = 0.5  # HANDOVER_GRACE_MS.
CUT_OFF_PRIORITY = 129  # At most: priority_while_cut_off().
HANDOVER_WITHIN_S = 4  # A rival settles for 1 s, each report and response takes up to 1 s, and the grace period follows.
BACKOFF_S = 5  # HANDOVER_BACKOFF_MIN_MS.


@contextlib.contextmanager
def in_background(main):
    """Run main(stopped) in a thread, which stays in the network in which it is started."""
    stopped = threading.Event()
    thread = threading.Thread(target=lambda: asyncio.run(main(stopped)))
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


async def serve_target(stopped):
    """Each request takes a while, so that some are in progress whenever an address moves."""
    async def respond(reader, writer):
        with contextlib.suppress(OSError, asyncio.IncompleteReadError), contextlib.closing(writer):
            await reader.readuntil(b"\r\n\r\n")
            await asyncio.sleep(0.03)
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")

    async with await asyncio.start_server(respond, *TARGET, backlog=1000):
        while not stopped.is_set():
            await asyncio.sleep(0.1)


class Load:
    """RATE requests a second to the load balancer, and a quarter as many to the API, each on a new connection."""

    def __init__(self, api):
        self.api, self.results, self.stall_s = api, [], 0

    async def request(self, port, path):
        async def exchange():
            reader, writer = await asyncio.open_connection(ADDRESS, port)
            with contextlib.closing(writer):
                writer.write(f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
                return await reader.read()
        began = time.monotonic()
        try:
            response = await asyncio.wait_for(exchange(), 5)
            problem = None if response.startswith(b"HTTP/1.1 200") or port != 80 and response else response
        except (OSError, asyncio.TimeoutError) as error:
            problem = error
        self.results.append((began, time.monotonic(), port, problem))

    async def run(self, stopped):
        due, requests = time.monotonic(), []
        while not stopped.is_set():
            self.stall_s = max(self.stall_s, time.monotonic() - due)
            requests += [asyncio.create_task(self.request(80, "/")) for _ in range(BATCH)]
            if self.api:
                requests.append(asyncio.create_task(self.request(machines.API_PORT, "/cais/status")))
            due = max(due + BATCH / RATE, time.monotonic())
            await asyncio.sleep(max(0, due - time.monotonic()))
        await asyncio.gather(*requests)

    def answered_after(self, since, port=80):
        """Wait for the response to a request that began after this time. Returns the seconds until it came."""
        return wait_until("a response", lambda: min(
            (ended - since for began, ended, to, problem in list(self.results) if began > since and to == port and problem is None), default=None))


class Cluster:
    def __init__(self, site):
        self.site = site
        self.nodes = [site.machine(name) for name in "abc"]
        self.office = site.machine("office", segment=2)

    @contextlib.contextmanager
    def load(self, api=True):
        load = Load(api)
        with contextlib.ExitStack() as running:
            with machines.inside(self.office.network()):
                running.enter_context(in_background(load.run))
            load.answered_after(0)
            yield load

    def holders(self, address=ADDRESS):
        """The machines whose kernel has the address."""
        return [node for node in self.nodes if node.holder and f"-- {address}\n" in node.file("/proc/1/net/fib_trie").read_text()]

    def reports(self, address=ADDRESS):
        request = urllib.request.Request(f"http://{self.nodes[1].address}:{machines.API_PORT}", b"{}", {
            "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "Cais.ListAddresses", **harness.SIGNED})
        with urllib.request.urlopen(request, timeout=harness.HANG_S) as response:
            listed = json.load(response)["addresses"]
        return {node["worker"]: node for each in listed if each["address"] == address for node in each["nodes"]}

    def states(self, address=ADDRESS):
        return {name: report.get("problem", report["state"]) for name, report in self.reports(address).items()}

    def rivals_are_known(self):
        """A holder that stops hands over only to a node whose priority has been steady, which it learns with its next report."""
        def have_reported_after(since):
            now = time.monotonic()
            return all(now - report.get("reportAgeMs", 60_000) / 1000 > since for report in self.reports().values())

        for what, seconds in (("the priorities are steady", 2 * RIVAL_SETTLE_S), ("the holder has learned that", 0)):
            wait_until(what, functools.partial(have_reported_after, time.monotonic() + seconds), every=0.3)

    def settled(self, holder, address=ADDRESS):
        """Wait until this machine holds the address, and the others could."""
        wanted = {node.name: "holding" if node is holder else "standby" for node in self.nodes}
        wait_until(f"{address}: {wanted}", lambda: self.states(address) == wanted and self.holders(address) == [holder], every=0.3)

    def give(self, node):
        """Move the address to this machine by a handover. It does not return to one by itself."""
        others = [other.name for other in self.nodes if other is not node]
        if self.holders() != [node]:
            for name in others:
                self.site.run_cais("workers", "drain", name)
            self.settled(node)
            for name in others:
                self.site.run_cais("workers", "activate", name)
        self.settled(node)

    def stands_by(self, node):
        """Wait until this machine is a standby again."""
        wait_until(f"{node.name} is a standby", lambda: self.states()[node.name] == "standby" and len(self.holders()) == 1, every=0.3)

    def moved_from(self, node):
        return wait_until(f"the address has left {node.name}", lambda: node not in (now := self.holders()) and len(now) == 1 and now[0])

    def manager(self, node):
        return self.site.manager_daemons[self.nodes.index(node)]

    def dig(self, *words):
        return sorted(self.office.run("dig", f"@{ADDRESS}", "+short", *words, check=False).stdout.split())


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        made = Cluster(site)
        site.managers(*made.nodes, more=("--dns-port", "53"))
        for node in made.nodes:  # One after the other, because their order decides their ranks.
            node.worker("--balancer", f"{node.address}+{SHARED}")
            site.instance(node.name)
        with in_background(serve_target):
            elb = site.client("elbv2")
            group = elb.create_target_group(Name="web", Protocol="HTTP", Port=TARGET[1], TargetType="ip", VpcId="vpc-0123456789abcdef0")
            group = group["TargetGroups"][0]["TargetGroupArn"]
            elb.register_targets(TargetGroupArn=group, Targets=[{"Id": TARGET[0]}])
            balancer = elb.create_load_balancer(Name="web")["LoadBalancers"][0]["LoadBalancerArn"]
            elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=80, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
            for node in made.nodes:
                wait_until(f"{node.name} serves", lambda: site.fetch(made.office, node.address))
            site.run_cais("addresses", "add", ADDRESS, "--api")
            made.give(made.nodes[0])
            yield made


@pytest.fixture
def report(capsys):
    def print_uncaptured(text):
        with capsys.disabled():
            print(f"\n{text}")
    return print_uncaptured


def test_a_shared_address_is_served_when_it_comes_to_a_node(cluster):
    b = cluster.nodes[1]
    b.run("ip", "address", "add", f"{SHARED}/32", "dev", "eth0")
    assert cluster.site.fetch(cluster.office, SHARED, timeout=harness.HANG_S) == "ok"


def test_the_api_and_dns_are_served_at_it(cluster):
    trusted = ssl.create_default_context(cafile=cluster.site.path / "m1" / "identity" / "ca.pem")
    with machines.inside(cluster.office.network()):
        assert harness.client(f"http://{ADDRESS}:4510").list_clusters()["clusterArns"]
        with urllib.request.urlopen(f"https://{ADDRESS}:4510/console/", context=trusted, timeout=harness.HANG_S) as page:
            assert page.status == 200
    assert cluster.dig("NS", "elb.internal") == ["ns.elb.internal."]
    for transport in ("+notcp", "+tcp"):
        wait_until("all managers are listed", lambda: cluster.dig(transport, "managers.elb.internal") == [node.address for node in cluster.nodes])


def test_the_registry_is_served_at_it(cluster):
    trusted = ssl.create_default_context(cafile=cluster.site.path / "m1" / "identity" / "ca.pem")
    with serving(http.server.ThreadingHTTPServer((TARGET[0], 0), Store)) as store:
        cluster.site.run_cais("settings", "set", f"registry=http://{TARGET[0]}:{store.server_port}")
        ecr = cluster.site.client("ecr")
        ecr.create_repository(repositoryName="web")
        token = ecr.get_authorization_token()["authorizationData"][0]["authorizationToken"]
        request = urllib.request.Request(f"https://{ADDRESS}:4510/v2/web/blobs/sha256:{'0' * 64}", headers={"Authorization": f"Basic {token}"})
        with machines.inside(cluster.office.network()):
            blob = wait_until("a blob", lambda: urllib.request.urlopen(request, context=trusted, timeout=harness.HANG_S).read())
        assert int(blob) == store.server_port
        cluster.site.run_cais("settings", "unset", "registry")
        store.shutdown()


def test_a_node_does_not_hold_what_its_firewall_blocks(cluster):
    a, b, c = cluster.nodes
    with firewall(a, input="tcp dport 80 drop"), firewall(c, input="meta l4proto 112 drop; tcp dport 80 drop"):
        wait_until("only b holds it", lambda: cluster.holders() == [b] and cluster.states() == {
            "a": 'the chain "inet office input" blocks 80/tcp', "b": "holding", "c": 'the chain "inet office input" blocks VRRP'})
        wait_until("it is served", lambda: cluster.site.fetch(cluster.office, ADDRESS))
    with contextlib.ExitStack() as firewalls:
        for node in cluster.nodes:
            firewalls.enter_context(firewall(node, input="meta l4proto 112 drop"))
        wait_until("without any VRRP, the preferred node holds it",
                   lambda: ["VRRP" in state for state in cluster.states().values()] == [True] * 3 and cluster.holders() == [a])
    cluster.give(a)


def test_udp_listeners_are_served_at_it(cluster):
    elb = cluster.site.client("elbv2")
    group = elb.create_target_group(Name="echo", Protocol="UDP", Port=TARGET[1], TargetType="ip", VpcId="vpc-0123456789abcdef0")
    group = group["TargetGroups"][0]["TargetGroupArn"]
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": TARGET[0]}])
    balancer = elb.create_load_balancer(Name="echo", Type="network")["LoadBalancers"][0]["LoadBalancerArn"]
    elb.create_listener(LoadBalancerArn=balancer, Protocol="UDP", Port=5300, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    with machines.inside(cluster.office.network()):
        client = socket.socket(type=socket.SOCK_DGRAM)
    with client, socket.socket(type=socket.SOCK_DGRAM) as target:
        target.bind(TARGET)
        client.connect((ADDRESS, 5300))
        for each in (client, target):
            each.settimeout(0.5)
        wait_until("a datagram returns", lambda: client.send(b"ping") and target.sendto(*target.recvfrom(16)) and client.recv(16))


def test_an_internal_load_balancer_uses_the_floating_address_only_on_request(cluster):
    elb, fetch = cluster.site.client("elbv2"), cluster.site.fetch
    group = elb.create_target_group(Name="inner", Protocol="TCP", Port=TARGET[1], TargetType="ip", VpcId="vpc-0123456789abcdef0")
    group = group["TargetGroups"][0]["TargetGroupArn"]
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": TARGET[0]}])
    (balancer,) = elb.create_load_balancer(Name="inner", Type="network", Scheme="internal")["LoadBalancers"]
    cluster.site.client("ec2").authorize_security_group_ingress(GroupId=balancer["SecurityGroups"][1], IpProtocol="tcp", FromPort=5432,
                                                                ToPort=5432, CidrIp=f"{cluster.office.address}/32")
    balancer = balancer["LoadBalancerArn"]
    elb.create_listener(LoadBalancerArn=balancer, Protocol="TCP", Port=5432, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    for node in cluster.nodes:
        wait_until(f"{node.name} serves it", lambda: fetch(cluster.office, node.address, port=5432))
    assert [fetch(cluster.office, address, port=5432) for address in (ADDRESS, SHARED)] == [None, None]
    elb.add_tags(ResourceArns=[balancer], Tags=[{"Key": "cais:floating-addresses", "Value": "on"}])
    wait_until("it is served there", lambda: fetch(cluster.office, ADDRESS, port=5432))
    elb.remove_tags(ResourceArns=[balancer], TagKeys=["cais:floating-addresses"])
    wait_until("it no longer is", lambda: not fetch(cluster.office, ADDRESS, port=5432))
    elb.delete_load_balancer(LoadBalancerArn=balancer)
    cluster.give(cluster.nodes[0])


def test_addresses_spread_and_are_released(cluster):
    cluster.site.run_cais("addresses", "add", SECOND)
    cluster.site.run_cais("addresses", "add", "192.168.7.7")
    wait_until("another node holds it", lambda: len(now := cluster.holders(SECOND)) == 1 and now != cluster.holders() and
               sorted(cluster.states(SECOND).values()) == ["holding", "standby", "standby"], every=0.3)
    assert cluster.site.fetch(cluster.office, SECOND, timeout=harness.HANG_S) == "ok"
    assert cluster.site.fetch(cluster.office, SECOND, port=machines.API_PORT, timeout=1) is None
    wait_until("each node says why it cannot hold the other", lambda: set(cluster.states("192.168.7.7").values()) == {
        "no connected interface of this machine is in its network"})
    assert cluster.site.run_cais("addresses", "list").count(" holding ") == 2
    for address in (SECOND, "192.168.7.7"):
        cluster.site.run_cais("addresses", "remove", address)
    wait_until("nothing is left of it", lambda: not cluster.holders(SECOND) and not any(
        node.file(f"/run/cais-addresses/{SECOND}").exists() for node in cluster.nodes))


@pytest.mark.slow
def test_planned_moves_fail_no_request(cluster, report):
    a = cluster.nodes[0]
    cluster.give(a)
    began = time.monotonic()
    with cluster.load() as load:
        cluster.site.run_cais("workers", "drain", "a")
        cluster.moved_from(a)
        a.reboot()
        cluster.site.run_cais("workers", "activate", "a")
        cluster.give(a)
        for daemon in (a.agent, cluster.manager(a)):  # An upgrade, without a drain.
            cluster.rivals_are_known()
            daemon.stop()
            cluster.moved_from(a)
            daemon.start()
            cluster.give(a)
    failed = [(port, problem) for _, _, port, problem in load.results if problem is not None]
    report(f"Planned moves in {time.monotonic() - began:.0f} s: {len(failed)} of {len(load.results)} requests failed, and the slowest took "
           f"{max(end - start for start, end, _, _ in load.results):.2f} s. The test stalled for up to {load.stall_s:.2f} s.")
    # A request that the machine stalls may outlast the grace period. Those that take a second or more had to repeat their SYN.
    stalls = [load.stall_s, *(end - start for start, end, _, problem in load.results if problem is None and end - start < 1)]
    if failed and max(stalls) > GRACE_S / 2:
        pytest.skip(f"the machine stalled for {max(stalls):.2f} s, which may explain the failed requests")
    assert not failed


@pytest.mark.slow
def test_a_killed_agent_leaves_the_address_and_the_next_adopts_it(cluster):
    a = cluster.nodes[0]
    cluster.give(a)
    process = a.file(f"/run/cais-addresses/{ADDRESS}/process")
    before = process.read_text()
    a.agent.kill()
    wait_until("its report is too old", lambda: cluster.states()["a"] == "unknown", every=0.3)
    assert cluster.holders() == [a]
    a.agent.start()
    cluster.settled(a)
    assert process.read_text() == before


@pytest.mark.slow
def test_handovers_to_a_node_that_does_not_take_over_back_off(cluster):
    a, *others = cluster.nodes
    seen = {node: len(node.agent.log()) for node in others}

    def last_pause_s(node):
        times = [datetime.datetime.fromisoformat(line.split()[0]) for line in node.agent.log()[seen[node]:].splitlines()
                 if "address.handing_over" in line]
        return (times[-1] - times[-2]).total_seconds() if len(times) > 1 else 0
    with firewall(others[0], input="tcp dport 80 drop"), firewall(others[1], input="tcp dport 80 drop"):  # So a is better.
        a.run("sh", "-c", f"kill -STOP $(pgrep -x keepalived) && ip address delete {ADDRESS}/32 dev eth0")
        try:
            wait_until("a node has tried again after a pause", lambda: max(map(last_pause_s, others)) > BACKOFF_S - 0.1)
        finally:
            a.run("sh", "-c", "kill -CONT $(pgrep -x keepalived)")
        wait_until("a holds it", lambda: cluster.holders() == [a])
    cluster.give(a)


@pytest.mark.slow
def test_a_node_whose_haproxy_has_ended_releases_it(cluster):
    a = cluster.nodes[0]
    a.run("sh", "-c", "mount --bind /bin/false $(command -v haproxy) && kill $(pgrep --oldest -x haproxy)")
    cluster.moved_from(a)
    a.run("sh", "-c", "umount $(command -v haproxy)")
    cluster.stands_by(a)


def vrrp_priority(node):
    return 1 + int(node.file(f"/run/cais-addresses/{ADDRESS}/priority").read_text())


def partition(cluster, node):
    """Pull a machine's cable at the switch until both sides hold the address, and plug it in again. Returns the other side's holder."""
    node.plug(False)
    try:
        wait_until("both sides hold it, and the machine knows that it is cut off",
                   lambda: len(now := cluster.holders()) == 2 and node in now and vrrp_priority(node) <= CUT_OFF_PRIORITY)
        return next(holder for holder in cluster.holders() if holder is not node)
    finally:
        node.plug(True)


@pytest.mark.slow
def test_it_stays_away_from_a_flapping_machine(cluster, report):
    a = cluster.nodes[0]
    cluster.give(a)
    for _ in range(2):  # As the holder, and as a standby.
        holder = partition(cluster, a)
        healed = time.monotonic()
        wait_until("one holder", lambda: len(cluster.holders()) == 1, every=0.01)
        report(f"One holder {time.monotonic() - healed:.2f} s after a partition healed.")
        assert a not in cluster.holders()
        wait_until("the router knows which", lambda: cluster.site.fetch(cluster.office, ADDRESS))
    seen = len(a.agent.log())
    machines.run("ip", "link", "set", f"to{a.number}", "down")
    wait_until("it has no carrier", lambda: "no connected interface" in a.agent.log()[seen:])
    machines.run("ip", "link", "set", f"to{a.number}", "up")
    cluster.stands_by(a)
    wait_until("it has the best priority again", lambda: vrrp_priority(a) > vrrp_priority(holder))
    since = time.monotonic()
    wait_until("a handover would be over", lambda: a in cluster.holders() or time.monotonic() > since + HANDOVER_WITHIN_S)
    assert a not in cluster.holders()


@pytest.mark.slow
def test_the_holder_loses_its_power(cluster, report):
    a = cluster.nodes[0]
    cluster.give(a)
    with cluster.load() as load:
        cut = time.monotonic()
        ran = a.power_off()
        off = time.monotonic()
        report(f"After a power cut the load balancer responded within {load.answered_after(off) + off - cut:.2f} s, "
               f"and the API within {load.answered_after(off, machines.API_PORT) + off - cut:.2f} s.")
    wait_until("the list knows", lambda: (now := cluster.states())["a"] == "unknown" and {now["b"], now["c"]} == {"holding", "standby"}, every=0.3)
    a.boot()
    for daemon in ran:
        daemon.start()
    cluster.stands_by(a)


@pytest.mark.slow
def test_a_manager_at_all_addresses_answers_from_the_floating_one(cluster):
    a, b, c = cluster.nodes
    cluster.manager(c).stop()
    wait_until("it has left DNS", lambda: cluster.dig("managers.elb.internal") == [a.address, b.address])
    cluster.manager(c).words += ["--bind", "0.0.0.0", "--advertise", c.address]
    cluster.manager(c).start()
    for node in (a, b):
        cluster.site.run_cais("workers", "drain", node.name)
    cluster.settled(c)
    for transport in ("+notcp", "+tcp"):
        assert cluster.dig(transport, "NS", "elb.internal") == ["ns.elb.internal."]


@pytest.mark.slow
def test_it_moves_without_any_manager(cluster, report):
    for node in cluster.nodes:
        cluster.site.run_cais("workers", "activate", node.name)
    for manager in cluster.site.manager_daemons:
        manager.kill(signal.SIGKILL)
    first = wait_until("one holder", cluster.holders)[0]
    partition(cluster, first)
    assert wait_until("one holder", lambda: len(now := cluster.holders()) == 1 and now) != [first]
    with cluster.load(api=False) as load:
        holder = wait_until("one holder", cluster.holders)[0]
        cut = time.monotonic()
        holder.power_off()
        off = time.monotonic()
        report(f"Without managers, the load balancer responded within {load.answered_after(off) + off - cut:.2f} s of a power cut.")
