"""Faults in containers' traffic, name servers and registry, each checked by its effect."""
import concurrent.futures
import contextlib
import ctypes
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import time

import container_images
import pytest

import harness
from harness import wait_until
from own_machine import NEW_NETWORK, on_a_machine_of_its_own

SERVE = "mkdir /tmp/www && echo hello >/tmp/www/index.html && exec httpd -f -p 80 -h /tmp/www"
OUTSIDE = ("198.51.100.2", 80)
LISTENER = 8080
DELAY = 0.05
STAYS = [{"key": "cais:lost-after", "value": "never"}]  # On a busy machine a worker may be silent for long.
MACHINE = "/proc/self/ns/net"


def socket_in(space, kind=socket.SOCK_STREAM):
    def make():
        with open(space) as file:
            assert ctypes.CDLL(None).setns(file.fileno(), NEW_NETWORK) == 0
        return socket.socket(type=kind)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        made = thread.submit(make).result()
    made.settimeout(harness.HANG_S)
    return made


def call(space, address):
    line = socket_in(space)
    line.connect(address)
    return line


def ask(line):
    line.sendall(b"GET / HTTP/1.0\r\nHost: web\r\n\r\n")


def hears_hello(line):
    with line, line.makefile("rb") as answer:
        return answer.read().endswith(b"hello\n")


def request_time(space, address):
    """Time two round trips: a connection and a request. For the outside address, only connect, and double the time."""
    began = time.monotonic()
    line = call(space, address)
    if address == OUTSIDE:
        line.close()
        return 2 * (time.monotonic() - began)
    ask(line)
    return time.monotonic() - began if hears_hello(line) else None


def has_delay(space, address, delay):
    """Check that each direction always has at least this delay, and that some attempt shows it is not applied twice."""
    def once():
        took = request_time(space, address)
        assert took is None or took >= 4 * delay, (address, took)
        return took is not None and took < 4 * delay + 2 * DELAY
    wait_until(f"{address} is {delay} s away", once, every=0)


def is_silent(line):
    line.settimeout(0.3)
    try:
        line.recv(1, socket.MSG_PEEK)
        return False
    except TimeoutError:
        return True
    finally:
        line.settimeout(harness.HANG_S)


class Container:
    def __init__(self, task):
        (container,) = task["containers"]
        self.arn, self.digest = task["taskArn"], container.get("imageDigest")
        self.space = f"/proc/{container['runtimeId']}/ns/net"
        self.address = ((container["networkInterfaces"][0]["privateIpv4Address"], 80) if container.get("networkInterfaces") else
                        (container["networkBindings"][0]["bindIP"], container["networkBindings"][0]["hostPort"]))

    def query(self):
        """Query its name server for a name that the cluster resolves itself."""
        with open(self.space.replace("ns/net", "root/etc/resolv.conf")) as file:
            server = next(line.split()[1] for line in file if line.startswith("nameserver"))
        line = socket_in(self.space, socket.SOCK_DGRAM)
        line.sendto(struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + b"\1x\3elb\10internal\0\0\1\0\1", (server, 53))
        return line


def running(ecs, **which):
    def there():
        arns = ecs.list_tasks(**which)["taskArns"]
        return [task for task in (ecs.describe_tasks(tasks=arns)["tasks"] if arns else []) if task["lastStatus"] == "RUNNING"]
    return Container(wait_until(f"{which} runs", there)[0])


def in_zone(zone):
    return [{"type": "memberOf", "expression": f"attribute:ecs.availability-zone == us-east-1{zone}"}]


def make_services(lab, image):
    ecs, elb = lab.client(), lab.client(service="elbv2")
    subnets = ["subnet-us-east-1a", "subnet-us-east-1b"]
    for mode in ("awsvpc", "bridge", "host"):
        ecs.register_task_definition(family=mode, networkMode=mode, containerDefinitions=[
            {"name": "app", "image": image, "memory": 32, "command": ["sh", "-c", SERVE], "portMappings": [{"containerPort": 80, "name": "web"}]}])
    group = elb.create_target_group(Name="web", Protocol="HTTP", Port=80, TargetType="ip", VpcId="vpc-any")["TargetGroups"][0]["TargetGroupArn"]
    balancer = elb.create_load_balancer(Name="web", Subnets=subnets)["LoadBalancers"][0]["LoadBalancerArn"]
    elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=LISTENER, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    ecs.update_cluster(cluster="default", serviceConnectDefaults={"namespace": "shop"})
    ecs.create_service(serviceName="web", taskDefinition="awsvpc", desiredCount=1, tags=STAYS,
                       networkConfiguration={"awsvpcConfiguration": {"subnets": subnets[:1]}},
                       loadBalancers=[{"targetGroupArn": group, "containerName": "app", "containerPort": 80}],
                       serviceConnectConfiguration={"enabled": True, "services": [{"portName": "web", "clientAliases": [{"port": 80}]}]})
    ecs.create_service(serviceName="far", taskDefinition="awsvpc", desiredCount=1, tags=STAYS, serviceConnectConfiguration={"enabled": True},
                       networkConfiguration={"awsvpcConfiguration": {"subnets": subnets[1:]}})
    for name, mode in (("store", "bridge"), ("near", "bridge"), ("hosted", "host")):
        ecs.create_service(serviceName=name, taskDefinition=mode, desiredCount=1, tags=STAYS, placementConstraints=in_zone("a"))
    return [running(ecs, serviceName=name) for name in ("web", "far", "store", "near", "hosted")]


def balancers():
    """The listeners of zones a and b."""
    lines = subprocess.run(["ss", "-Hltn", f"sport = {LISTENER}"], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    found = sorted({(host, LISTENER) for line in lines if not (host := line.split()[3].split(":")[0]).startswith("127.0.")})
    return found if len(found) == 2 else None


def make_outside():
    subprocess.run(["ip", "-batch", "-"], check=True, text=True, input="""netns add outside
        link add out up type veth peer out netns outside
        address add 198.51.100.1/24 dev out""")
    subprocess.run(["ip", "-netns", "outside", "-batch", "-"], check=True, text=True, input="""link set out up
        address add 198.51.100.2/24 dev out""")
    listener = socket_in("/run/netns/outside")
    listener.bind(OUTSIDE)
    listener.listen(1000)
    return listener


def tables(space):
    return subprocess.run(["nsenter", f"--net={space}", "nft", "list", "tables"], stdout=subprocess.PIPE, text=True, check=True).stdout


@contextlib.contextmanager
def fault(lab, words):
    yield lab.cais("inject", *words.split()).stdout
    lab.cais("heal")


def delay_every_way(lab, web, far, store, near, hosted):
    of_a, of_b = wait_until("both zones have a load balancer", balancers)
    by_connect = ("127.0.255.1", 80)
    ways = {
        "web far": [(far.space, web.address), (web.space, far.address), (far.space, by_connect)],
        "store": [(far.space, store.address), (near.space, store.address), (store.space, web.address), (MACHINE, store.address)],
        "balancer web": [(MACHINE, of_a)],
        "far balancer": [(far.space, of_b)],
        "near outside": [(near.space, OUTSIDE)],
        "hosted": [(MACHINE, hosted.address)],
    }
    for space, address in [(MACHINE, of_a), (MACHINE, of_b), *sum(ways.values(), [])]:
        def answers(space=space, address=address):
            with contextlib.suppress(OSError):
                return request_time(space, address)
        wait_until(f"{address} answers", answers)
    for ends, calls in ways.items():
        with fault(lab, f"delay {ends} 50ms") as said:
            assert "machine's network" in said or ends != "hosted"
            for space, address in calls:
                has_delay(space, address, DELAY)
            has_delay(near.space, web.address, 0)
        has_delay(*calls[0], 0)
    with fault(lab, "latencies a-b=100ms"):
        has_delay(far.space, web.address, DELAY)
        has_delay(MACHINE, of_b, DELAY)
        has_delay(MACHINE, of_a, 0)
    assert "machine's network" in lab.cais("inject", "cut", "hosted", "store", check=False).stderr


def break_open_connections(lab, web, far):
    line = call(far.space, web.address)
    with fault(lab, "cut far web one-way"):
        ask(line)
        assert is_silent(line)
    assert hears_hello(line)

    line = call(far.space, web.address)
    assert "0 connections" not in lab.cais("inject", "reset", "far", "web").stdout
    with pytest.raises(ConnectionError):
        line.recv(1)


def last_touched(lab):
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(str(lab.directory / "control.sock"))
        control.sendall(b'{"verb": "faultLog"}\n')
        return json.loads(control.makefile().readline())["faultLog"]["faults"][-1]["touched"]


def follow_a_new_task(lab, far, store):
    ecs = lab.client()
    with fault(lab, "delay store far 50ms"):
        assert request_time(far.space, store.address) and last_touched(lab)["packets"] >= 4
        lab.cais("inject", "delay", "store", "web", "50ms")  # The same effect, on a pair without traffic.
        assert request_time(far.space, store.address) and last_touched(lab)["packets"] == 0
        lab.cais("inject", "dns-down", "store")
        assert is_silent(store.query()) and far.query().recv(512)
        wait_until("the query is counted", lambda: last_touched(lab)["queries"] > 0)
        ecs.stop_task(task=store.arn)
        store = running(ecs, serviceName="store")
        wait_until("it has rules", lambda: "cais-impair" in tables(store.space))
        lab.cais("inject", "dns-down", "near")  # The command returns once all rules are written.
        assert is_silent(store.query())
        has_delay(far.space, store.address, DELAY)
    assert store.query().recv(512)


def lose_the_registry(lab, old, push_new):
    """The worker keeps using its cached image, though the tag now points to another."""
    def digest_of_a_new_task(name):
        lab.client().run_task(taskDefinition="bridge", startedBy=name, placementConstraints=in_zone("a"))
        return running(lab.client(), startedBy=name).digest

    with fault(lab, "registry-down"):
        push_new()
        assert digest_of_a_new_task("during") == old
    assert digest_of_a_new_task("after") != old


def list_what_the_kernel_allows(lab):
    def kinds(*before):
        said = subprocess.check_output([*before, harness.CAIS, "lab", "faults", "--json", "--dir", lab.directory])
        return {each["kind"]: each for each in json.loads(said)["kinds"]}

    allowed, denied = kinds(), kinds("setpriv", "--bounding-set", "-net_admin", "--inh-caps", "-net_admin")
    assert allowed["dns-down"]["possible"] and allowed["loss"]["misses"] is None
    assert "only by root" in denied["dns-down"]["why_not"] and denied["loss"]["misses"].startswith("the traffic of containers: ")
    # A trial in the machine's network would drop the packets that faults hold there. A new network's first change is its generation 2.
    then_change = f"{harness.CAIS} lab faults --dir {lab.directory} && nft --echo --handle add table probe"
    assert "new generation 2 " in subprocess.check_output(["unshare", "--net", "sh", "-c", then_change], text=True)


def kill_the_daemon(lab, web, far):
    lab.cais("inject", "cut", "web")
    assert "cais-impair" in tables(web.space) and "cais-impair" in tables(MACHINE)
    owner = subprocess.run(["ss", "-Hlxp", "src", f"{lab.directory}/control.sock"], stdout=subprocess.PIPE, text=True, check=True).stdout
    os.kill(int(owner.split("pid=")[1].split(",")[0]), signal.SIGKILL)
    wait_until("the rules are gone", lambda: "cais-impair" not in tables(web.space) + tables(MACHINE))
    has_delay(far.space, web.address, 0)


def test_faults_reach_containers_and_are_healed(tmp_path):
    missing = harness.no_containers() or container_images.missing() or (not shutil.which("haproxy") and "no haproxy")
    if missing:
        pytest.skip(missing)
    old = container_images.make_image(tmp_path / "old")
    new = container_images.make_image(tmp_path / "new", {"Env": ["PATH=/bin", "NEW=1"]})

    def run_test():
        lab = harness.Lab(tmp_path / "lab")
        with container_images.Registry(tmp_path / "registry") as registry, make_outside():
            os.environ["CAIS_INSECURE_REGISTRY"] = registry.address
            lab.up("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc")
            try:
                web, far, store, near, hosted = make_services(lab, registry.push(old, "app:latest"))
                delay_every_way(lab, web, far, store, near, hosted)
                break_open_connections(lab, web, far)
                follow_a_new_task(lab, far, store)
                lose_the_registry(lab, web.digest, lambda: registry.push(new, "app:latest"))
                list_what_the_kernel_allows(lab)
                kill_the_daemon(lab, web, far)
            finally:
                lab.down()

    on_a_machine_of_its_own(run_test)
