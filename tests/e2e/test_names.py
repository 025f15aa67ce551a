"""Containers resolve cluster names and outside names, even while their agent and all managers are down.

The test has its own network, in which it runs the machine's name server at a loopback address.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import socketserver
import struct
import subprocess
import sys
import threading

import container_images
import pytest

import harness
from harness import wait_until
from hosted_zones import Zone, record, vpc
from own_machine import on_a_machine_of_its_own
from test_networks import address_of, running

MANY = 300  # Records of the name `many.example.org`: more than a datagram holds.
SERVE = "mkdir /tmp/www && echo served >/tmp/www/index.html && exec httpd -f -p 80 -h /tmp/www"
# No retries: a task's first queries must succeed. The search domain turns `outside` into an external name.
CALL = "wget -qO- http://web.shop/ | grep served && nslookup -type=a outside | grep 192.0.2.1"
FLOOD = """import os, socket, sys
flooding = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
while True:
    flooding.sendto(b"\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\10" + os.urandom(4).hex().encode() + b"\\4shop\\0\\0\\1\\0\\1", (sys.argv[1], 53))"""
# Sends two queries at once over TCP, then half-closes. Prints how many responses contain the address.
PIPELINE = """import socket, sys
asking = socket.create_connection((sys.argv[1], 53), 120)
asking.sendall(2 * (b"\\0\\41\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\3www\\7example\\3org\\0\\0\\1\\0\\1"))
asking.shutdown(socket.SHUT_WR)
print(asking.makefile("rb").read().count(socket.inet_aton("192.0.2.1")))"""
# Queries web.shop from many ports, without waiting for responses, until its input ends. Prints the response codes.
REPEAT = """import itertools, select, socket, sys
sockets, codes = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(16)], set()
print(flush=True)
for asking in itertools.cycle(sockets):
    asking.sendto(b"\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\3web\\4shop\\0\\0\\1\\0\\1", (sys.argv[1], 53))
    codes |= {each.recv(512)[3] & 15 for each in select.select(sockets, [], [], 0)[0]}
    if select.select([sys.stdin], [], [], 0.001)[0]:
        break
print(*codes)"""
AWSVPC = {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}


class Outside:
    """A UDP and TCP name server. Names in example.org resolve to its `answer`, and no others exist."""

    def __init__(self, address, answer):
        self.answer, self.asked = answer, []
        outside = self

        class Datagram(socketserver.BaseRequestHandler):
            def handle(self):
                self.request[1].sendto(outside.reply(self.request[0], False), self.client_address)

        class Stream(socketserver.StreamRequestHandler):
            def handle(self):
                reply = outside.reply(self.rfile.read(int.from_bytes(self.rfile.read(2), "big")), True)
                self.wfile.write(struct.pack("!H", len(reply)) + reply)

        for server in (socketserver.UDPServer((address, 53), Datagram), socketserver.TCPServer((address, 53), Stream)):
            threading.Thread(target=server.serve_forever, daemon=True).start()

    def reply(self, query, is_tcp):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        name, is_a = ".".join(labels), query[at + 1:at + 3] == b"\0\1"
        self.asked.append(name)
        exists = name.endswith(".example.org") and name.count(".") == 2
        addresses = [f"198.18.{i // 256}.{i % 256}" for i in range(MANY)] if name == "many.example.org" else [self.answer]
        is_cut = len(addresses) > 1 and not is_tcp
        addresses = addresses if exists and is_a and not is_cut else []
        header = struct.pack("!5H", 0x8180 | is_cut << 9 | (0 if exists else 3), 1, len(addresses), 0, 0)
        return query[:2] + header + query[12:at + 5] + b"".join(
            b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + socket.inet_aton(address) for address in addresses)


class Inside:
    """The network of a task."""

    def __init__(self, task):
        self.id = task["taskArn"].rsplit("/", 1)[1]
        (space,) = pathlib.Path("/run/cais").glob(f"*/{self.id}/namespaces/*")
        self.enter = ["nsenter", f"--net={space}"]
        self.gateway = subprocess.check_output([*self.enter, "ip", "route", "show", "default"], text=True).split()[2]

    def dig(self, *words):
        return subprocess.run([*self.enter, "dig", "-r", f"@{self.gateway}", "+tries=1", f"+time={harness.HANG_S}", *words],
                              stdout=subprocess.PIPE, text=True, timeout=harness.HANG_S).stdout

    def addresses(self, name, *words):
        return [line for line in self.dig("+short", name, *words).splitlines() if not line.startswith(";")]


def name_servers(lab):
    return [int(line.split()[0]) for line in harness.processes_naming(f"cais names {lab.directory}/")]


def run_to_end(ecs, family, **more):
    (task,) = ecs.run_task(taskDefinition=family, **more)["tasks"]

    def stopped():
        (now,) = ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"]
        return now if now["lastStatus"] == "STOPPED" else None
    return wait_until(f"{family} has ended", stopped)["containers"][0].get("exitCode")


def create(lab, image):
    """A service `web.shop` with two tasks."""
    ecs, names = lab.client(), lab.client(service="servicediscovery")
    names.create_http_namespace(Name="example.org")  # It has no zone, and hides nothing.
    operation = names.get_operation(OperationId=names.create_private_dns_namespace(Name="shop", Vpc="any")["OperationId"])
    registry = names.create_service(Name="web", NamespaceId=operation["Operation"]["Targets"]["NAMESPACE"], DnsConfig={
        "DnsRecords": [{"Type": "A", "TTL": 60}, {"Type": "SRV", "TTL": 60}]})["Service"]["Arn"]
    for family, mode, command in (("web", "awsvpc", SERVE), ("call", "bridge", CALL)):
        ecs.register_task_definition(family=family, networkMode=mode, containerDefinitions=[
            {"name": family, "image": image, "memory": 64, "command": ["sh", "-c", command], "stopTimeout": 2}])
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=2, networkConfiguration=AWSVPC,
                       serviceRegistries=[{"registryArn": registry, "port": 80}])
    return running(ecs, 2, serviceName="web")


def resolve_all(lab, inside, outside, web):
    for protocol in ("+notcp", "+tcp"):
        assert set(inside.addresses("WEB.shop", protocol)) == web
        assert inside.addresses("www.example.org", protocol) == ["192.0.2.1"]
    assert len(inside.addresses("web.shop", "SRV")) == 2
    assert "status: NXDOMAIN" in inside.dig("none.shop")
    assert "SOA" in inside.dig("none.us-east-1.elb.internal")
    assert " tc " in inside.dig("many.example.org", "+ignore")
    assert len(inside.addresses("many.example.org")) == MANY
    assert subprocess.check_output([*inside.enter, sys.executable, "-c", PIPELINE, inside.gateway]) == b"2\n"
    inside.dig("workshop")
    assert "workshop" in outside.asked
    assert run_to_end(lab.client(), "call") == 0


def follow_the_cluster(lab, inside):
    balancer = lab.client(service="elbv2").create_load_balancer(Name="front")["LoadBalancers"][0]["DNSName"]
    wait_until("any manager knows the load balancer", lambda: set(inside.addresses(balancer)) == harness.resolve(
        balancer, lab.managers()["m1"]["api"]) != set())

    names = lab.client(service="servicediscovery")
    vpc_id = lab.client(service="ec2").describe_vpcs()["Vpcs"][0]["VpcId"]
    operation = names.get_operation(OperationId=names.create_private_dns_namespace(Name="own.example.org", Vpc=vpc_id)["OperationId"])
    wait_until("the namespace hides its domain", lambda: "SOA" in inside.dig("own.example.org"))
    names.delete_namespace(Id=operation["Operation"]["Targets"]["NAMESPACE"])
    wait_until("the domain is outside again", lambda: inside.addresses("own.example.org") == ["192.0.2.1"])

    other = lab.client(service="ec2").create_vpc(CidrBlock="10.8.0.0/16")["Vpc"]["VpcId"]
    names.create_private_dns_namespace(Name="theirs.shop", Vpc=other)
    names.create_private_dns_namespace(Name="ours.example.org", Vpc=vpc_id)
    wait_until("the worker knows both", lambda: "SOA" in inside.dig("ours.example.org"))
    assert "status: NXDOMAIN" in inside.dig("theirs.shop", "SOA")


def resolve_hosted_zones(lab, inside, outside, web, image):
    api, ec2 = lab.client(service="route53"), lab.client(service="ec2")
    own, other = ec2.describe_vpcs()["Vpcs"][0]["VpcId"], ec2.create_vpc(CidrBlock="10.9.0.0/16")["Vpc"]["VpcId"]
    balancer = lab.client(service="elbv2").describe_load_balancers()["LoadBalancers"][0]["DNSName"]
    targets = {"web": "web.shop", "front": balancer, "out": "www.example.org", "many": "many.example.org", "none": "none.test"}
    Zone(api, "split.test", record("split.test", "A", "192.0.2.10"), record("sub.split.test", "NS", "ns.example.org"))
    Zone(api, "split.test", record("split.test", "A", "192.0.2.11"), VPC=vpc(other))
    Zone(api, "corp", *(record(f"{name}.corp", "CNAME", target) for name, target in targets.items()), VPC=vpc(own))
    wait_until("the private zone resolves", lambda: set(inside.addresses("web.corp")) == {"web.shop.", *web})
    assert set(inside.addresses("front.corp")[1:]) == set(inside.addresses(balancer))
    assert inside.addresses("out.corp") == ["www.example.org.", "192.0.2.1"]
    assert len(inside.addresses("many.corp")) == 1 + MANY
    assert "status: NXDOMAIN" in inside.dig("none.corp")
    assert "status: NXDOMAIN" in inside.dig("a.sub.split.test") and "a.sub.split.test" in outside.asked
    assert inside.addresses("split.test", f"+ednsopt=65053:{other.encode().hex()}") == ["192.0.2.10"]
    Zone(api, "split.test", record("split.test", "A", "192.0.2.12"), VPC=vpc(own))
    wait_until("the private zone hides the public one", lambda: inside.addresses("split.test") == ["192.0.2.12"])
    Zone(api, "shop", record("extra.shop", "A", "192.0.2.13"), record("web.shop", "A", "192.0.2.14"))
    wait_until("a zone adds to the namespace", lambda: inside.addresses("extra.shop") == ["192.0.2.13"])
    assert set(inside.addresses("web.shop")) == web
    lab.client().register_task_definition(family="hosted", networkMode="bridge", containerDefinitions=[
        {"name": "hosted", "image": image, "memory": 64, "command": ["sh", "-c", "for i in 1 2 3; do wget -qO- http://web.corp/ || exit; done"]}])
    assert run_to_end(lab.client(), "hosted") == 0


def flood(lab, flooding, inside, web):
    with subprocess.Popen([*flooding.enter, sys.executable, "-c", FLOOD, flooding.gateway]) as child:
        try:
            wait_until("the flood is limited", lambda: f"names.limited task={flooding.id} " in worker_log(lab))
            for _ in range(3):
                assert set(inside.addresses("web.shop")) == web
                assert inside.addresses("www.example.org") == ["192.0.2.1"]
        finally:
            child.kill()


def worker_log(lab):
    return (lab.directory / "w1" / "log").read_text()


def is_stale(inside, web):
    """Return whether web.shop has the TTL of stale answers. Both kinds of names must resolve in any case."""
    records = [line.split() for line in inside.dig("+noall", "+answer", "web.shop").splitlines()]
    assert {record[4] for record in records} == web
    assert inside.addresses("www.example.org") == ["192.0.2.1"]
    return records[0][1] == "30"


def lose_the_agent(lab, inside, web):
    (server,) = name_servers(lab)
    for lose, recover in (("stop", "cont"), ("kill", "start")):
        lab.cais(lose, "w1")
        wait_until("the answer is an old one", lambda: is_stale(inside, web))
        lab.cais(recover, "w1")
        wait_until("the answer is a new one", lambda: not is_stale(inside, web))
    assert name_servers(lab) == [server]
    os.kill(server, signal.SIGKILL)
    wait_until("another server answers", lambda: set(inside.addresses("web.shop")) == web)


def upgrade(lab, inside, web):
    """Replace the executable, and restart the agent. No query fails meanwhile."""
    with subprocess.Popen([*inside.enter, sys.executable, "-c", REPEAT, inside.gateway], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
        client.stdout.readline()
        for _ in range(3):
            before = name_servers(lab)
            os.replace(shutil.copy(harness.CAIS, lab.program.with_name("next")), lab.program)
            lab.cais("kill", "w1")
            lab.cais("start", "w1")
            wait_until("one new server is left", lambda before=before: len(now := name_servers(lab)) == 1 and now != before)
            wait_until("it has an answer", lambda: set(inside.addresses("web.shop")) == web)
        assert client.communicate()[0].split() == [b"0"]
    assert inside.addresses("www.example.org") == ["192.0.2.1"]


def lose_the_managers(lab, inside, web):
    leader, (follower, last) = lab.leader(), lab.followers()
    lab.cais("kill", leader)
    lab.cais("kill", follower)
    assert "status: NXDOMAIN" in inside.dig("without-leader.shop")
    lab.cais("kill", last)
    wait_until("the answer is an old one", lambda: is_stale(inside, web))
    assert "status: SERVFAIL" in inside.dig("never-asked.shop")


def test_names_resolve_in_containers(tmp_path):
    missing = harness.no_containers() or container_images.missing() or (not shutil.which("dig") and "there is no dig")
    if missing:
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "busybox")

    def run_test():
        outside, resolv_conf = Outside("127.0.0.53", "192.0.2.1"), pathlib.Path("/run/resolv.conf")
        resolv_conf.write_text("nameserver 127.0.0.53\nsearch example.org\n")
        subprocess.run(["mount", "--bind", resolv_conf, "/etc/resolv.conf"], check=True)
        lab = harness.Lab(tmp_path / "lab")
        lab.program = pathlib.Path(shutil.copy(harness.CAIS, tmp_path / "cais"))
        with contextlib.ExitStack() as stack:
            lab.up("--managers", "3", "--workers", "1", "--zones", "1", "--runtime", "runc")
            stack.callback(lab.down)
            tasks = create(lab, image)
            web, (inside, other) = {address_of(task) for task in tasks}, map(Inside, tasks)
            wait_until("both tasks are found", lambda: set(inside.addresses("web.shop")) == web)
            resolve_all(lab, inside, outside, web)
            follow_the_cluster(lab, inside)
            resolve_hosted_zones(lab, inside, outside, web, image)
            flood(lab, other, inside, web)
            lose_the_agent(lab, inside, web)
            upgrade(lab, inside, web)
            lose_the_managers(lab, inside, web)
            assert not [name for name in outside.asked if name.lower().endswith((".shop", ".internal"))]

            Outside("127.0.0.54", "192.0.2.2")
            resolv_conf.write_text("nameserver 127.0.0.55\nnameserver 127.0.0.54\n")  # Nothing listens at the first.
            assert inside.addresses("www.example.org") == ["192.0.2.2"]

            lab.cais("kill", "--tasks", "w1")
            wait_until("the server has ended with its machine", lambda: not name_servers(lab))

    on_a_machine_of_its_own(run_test)
