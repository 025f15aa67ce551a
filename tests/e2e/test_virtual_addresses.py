"""A service's virtual address leads to its ready tasks, on all machines and through deployments and failures."""
import collections
import concurrent.futures
import contextlib
import pathlib
import re
import select
import shutil
import socket
import threading

import pytest
from botocore.exceptions import ClientError

import container_images
import harness
import machines
from harness import wait_until
from machines import address_of, id_of
from virtual import IDLE, Shop

NGINX = "/usr/sbin/nginx"
NGINX_CONF = """daemon off; master_process off; user root root; pid /tmp/pid; events {}
http { access_log off; server { listen 80; location / { proxy_pass http://backend:8000; proxy_next_upstream off; } } }"""
SERVE = "echo $CAIS_TASK_ID >/tmp/index.html; exec httpd -f -p 8000 -h /tmp"
PORT = [{"containerPort": 8000}]


def nginx_layer():
    paths = [NGINX, *re.findall(r"/\S+", machines.run("ldd", NGINX).stdout)]
    return container_images.layer({"etc/nginx.conf": NGINX_CONF, **{path[1:]: pathlib.Path(path).read_bytes() for path in paths}},
                                  folders=("var/lib/nginx",))


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """Machine a has two workers, as in a lab. b is behind the router. The client is older than all services."""
    missing = machines.missing() or next((f"there is no {each}: deploy/install-deps" for each in (NGINX, "dig") if not shutil.which(each)), None)
    if missing:
        pytest.skip(missing)
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        a, b = site.machine("a"), site.machine("b", segment=2)
        site.managers(a, more=("--healthy-after-ms", "0"))
        a.run("ip", "address", "add", "192.168.1.99/24", "dev", "eth0")
        a.worker(name="a2", address="192.168.1.99")
        site.workers(a, b)
        site.instance("a2")
        shop = Shop(site, container_images.make_image(site.path / "image", layers=[nginx_layer()]))
        (shop.client,) = shop.start(shop.define("client", IDLE), "a")
        shop.web = shop.service(shop.define("web", SERVE), schedulingStrategy="DAEMON")
        shop.web_tasks = site.running(3, serviceName="web")
        yield shop


def resolve(shop, name, record="A"):
    gateway = shop.site.run_in(shop.client, "ip", "route", "show", "default").stdout.split()[2]
    return set(shop.site.run_in(shop.client, "dig", "-r", f"@{gateway}", "+short", f"+time={harness.HANG_S}", name, record).stdout.split())


def reaches_all(shop, client):
    seen = set()
    wait_until("all tasks have answered", lambda: seen.add(shop.site.fetch(client, shop.web, 8000)) or
               seen - {None} == set(map(id_of, shop.web_tasks)), every=0)


def is_refused(shop, address, kind=socket.SOCK_STREAM):
    with shop.socket(shop.client, kind) as calling, contextlib.suppress(PermissionError):
        try:
            calling.connect((address, 8000))
            calling.send(b"\n")
            calling.recv(1)
        except ConnectionRefusedError:
            return True
    return False


def test_names(shop):
    tasks = set(map(address_of, shop.web_tasks))
    shop.names.register_instance(ServiceId=shop.name("www", "CNAME")["Id"], InstanceId="alias", Attributes={"AWS_INSTANCE_CNAME": "web.shop.local"})
    wait_until("the tasks are listed", lambda: resolve(shop, "tasks.web.shop.local") == tasks)
    assert resolve(shop, "WEB.shop.local") == resolve(shop, "www.shop.local") == {shop.web}
    assert resolve(shop, "web.shop.local", "AAAA") == set()
    assert resolve(shop, "www.shop.local", "CNAME") == {"web.shop.local."}
    for name in ("web.shop.local", "www.shop.local"):  # Outside of tasks the address would not work.
        wait_until(f"{name} has the tasks", lambda name=name: harness.resolve(name, f"{shop.site.machines['a'].address}:{machines.API_PORT}") == tasks)
    (registry,) = (each["Id"] for each in shop.names.list_services()["Services"] if each["Name"] == "web")
    assert {each["Attributes"]["VIRTUAL_ADDRESS"] for each in shop.names.list_instances(ServiceId=registry)["Instances"]} == {shop.web}


def test_clients_and_the_tasks_themselves_reach_all_tasks(shop):
    for client in (shop.client, *shop.web_tasks):
        reaches_all(shop, client)


def test_security_groups_see_the_real_client(shop):
    group = shop.ec2.create_security_group(GroupName="other", Description="other")["GroupId"]
    shop.ec2.revoke_security_group_egress(GroupId=group, IpPermissions=[{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}])
    shop.ec2.authorize_security_group_egress(GroupId=group, IpPermissions=[{"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": shop.group}]}])
    (other,) = shop.start("client", "a", group=group)
    assert {shop.site.fetch(other, shop.web, 8000, timeout=0.1) for _ in range(12)} == {None}
    shop.admit(group)
    reaches_all(shop, other)


def test_bridge_tasks_are_clients_too(shop):
    (default,) = shop.ec2.describe_security_groups(Filters=[{"Name": "group-name", "Values": ["default"]}])["SecurityGroups"]
    shop.admit(default["GroupId"])
    reaches_all(shop, *shop.site.start_tasks("a", taskDefinition=shop.define("bridged", IDLE, "bridge")))


def test_an_unhealthy_task_is_reached_only_by_itself(shop):
    check = {"command": ["CMD-SHELL", "wget -qO- http://checked:8000/ | grep $CAIS_TASK_ID && ip link show lo | grep 9999"], "interval": 5, "startPeriod": 300}
    address = shop.service(shop.define("checked", SERVE, healthCheck=check), desiredCount=1)
    (task,) = shop.site.running(1, serviceName="checked")
    wait_until("it reaches itself", lambda: shop.site.fetch(task, address, 8000))
    assert is_refused(shop, address)
    shop.site.run_in(task, "ip", "link", "set", "lo", "mtu", "9999")
    wait_until("others reach it", lambda: shop.site.fetch(shop.client, address, 8000))


def test_a_wrong_port_mapping_does_no_harm(shop):
    address = shop.service(shop.define("wrong", SERVE, portMappings=[{"containerPort": 1}]), desiredCount=1)
    wait_until("it is reached", lambda: shop.site.fetch(shop.client, address, 8000))


@pytest.mark.slow
def test_nginx_fails_no_request_while_its_backend_is_replaced(shop):
    address = shop.service(shop.define("backend", SERVE, portMappings=PORT), desiredCount=0)
    assert resolve(shop, "backend.shop.local") == {address}
    assert is_refused(shop, address) and is_refused(shop, address, socket.SOCK_DGRAM)
    (front,) = shop.start(shop.define("front", f"exec {NGINX} -e stderr -c /etc/nginx.conf"), "a")
    shop.ecs.update_service(service="backend", desiredCount=1)
    wait_until("nginx answers", lambda: shop.site.fetch(front, "127.0.0.1"))
    shop.settle("backend")
    done = threading.Event()

    def load():
        answers = collections.Counter()
        with machines.inside(shop.site.network(front)):
            while not done.wait(0.005):
                answers[harness.fetch(("127.0.0.1", 80))] += 1
        return answers

    with concurrent.futures.ThreadPoolExecutor() as pool:
        clients = [pool.submit(load) for _ in range(2)]
        try:
            for ports, delay in ((PORT, 6), ([], 1)):  # The program listens a second after it is RUNNING, and dies of SIGTERM.
                shop.ecs.update_service(service="backend", taskDefinition=shop.define("backend", f"sleep {delay}; {SERVE}", portMappings=ports))
                shop.settle("backend")
        finally:
            done.set()
    answers = sum((client.result() for client in clients), collections.Counter())
    assert None not in answers and len(answers) == 3, answers


@pytest.mark.slow
def test_flows_leave_a_dead_task(shop):
    address = shop.service(shop.define("flows", SERVE), on="b", desiredCount=1)
    (first,) = shop.site.running(1, serviceName="flows")
    wait_until("it answers", lambda: shop.site.fetch(shop.client, address, 8000))

    def receives_datagrams(task):
        with shop.socket(task, socket.SOCK_DGRAM) as server:
            server.bind(("", 9000))
            wait_until("a datagram arrives", lambda: sending.sendto(b"ping", (address, 9000)) and select.select([server], [], [], 0.1)[0])
            source = server.recvfrom(4)[1]
            server.sendto(b"pong", source)
        assert source[0] == address_of(shop.client) and sending.recvfrom(4) == (b"pong", (address, 9000))

    with shop.socket(shop.client, socket.SOCK_DGRAM) as sending, shop.socket(shop.client) as established, shop.socket(shop.client, timeout=0) as pending:
        receives_datagrams(first)
        established.connect((address, 8000))
        shop.site.run_in(first, "nft", "table ip mute { chain out { type filter hook output priority 0; policy drop; }; }")
        pending.bind(("", 0))  # The machine must be silent too: it refuses connections to an address that no task has any more.
        shop.site.machines["b"].run("nft", "table ip mute { chain in { type filter hook prerouting priority 0; "
                                    f"ip daddr {address_of(first)} tcp sport {pending.getsockname()[1]} drop; }}; }}")
        pending.connect_ex((address, 8000))
        shop.ecs.update_service(service="flows", forceNewDeployment=True)
        shop.settle("flows")
        receives_datagrams(*shop.site.running(1, serviceName="flows"))
        wait_until("the pending connection is open", lambda: select.select([], [pending], [], 0)[1])
        assert pending.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0
        established.send(b"\n")
        with pytest.raises(ConnectionResetError):
            established.recv(1)


@pytest.mark.slow
def test_the_tag_is_refused_where_it_cannot_act(shop):
    (web,) = shop.ecs.describe_services(services=["web"])["services"]
    registry = web["serviceRegistries"][0]["registryArn"].rsplit("/", 1)[1]
    plain = {"serviceName": "x", "taskDefinition": "web", "desiredCount": 0, "networkConfiguration": shop.network()}
    tagged = {**plain, "tags": [{"key": "cais:virtual-address", "value": "on"}]}
    taken = shop.name("taken")
    instance = {"InstanceId": "i", "Attributes": {"AWS_INSTANCE_IPV4": "192.0.2.1"}}
    shop.names.register_instance(ServiceId=taken["Id"], **instance)
    for call, request, reason in (
            (shop.ecs.create_service, {**tagged, "taskDefinition": shop.define("hosted", IDLE, "bridge")}, "awsvpc"),
            (shop.ecs.create_service, {"serviceName": "x", "desiredCount": 0, "tags": tagged["tags"], "deploymentController": {"type": "EXTERNAL"}}, "controller"),
            (shop.ecs.create_service, {**tagged, "serviceRegistries": [{"registryArn": shop.name("srv", "SRV")["Arn"]}]}, "no A record"),
            (shop.ecs.create_service, {**tagged, "serviceRegistries": [{"registryArn": taken["Arn"]}]}, "name of its own"),
            (shop.ecs.create_service, {**plain, "serviceRegistries": web["serviceRegistries"]}, "another service"),
            (shop.ecs.untag_resource, {"resourceArn": web["serviceArn"], "tagKeys": ["cais:virtual-address"]}, "cannot be changed"),
            (shop.names.register_instance, {"ServiceId": registry, **instance}, "no other instances"),
            (shop.names.update_service, {"Id": registry, "Service": {"DnsConfig": {"DnsRecords": [{"Type": "SRV", "TTL": 1}]}}}, "A record")):
        with pytest.raises(ClientError, match=reason) as refusal:
            call(**request)
        assert "cais:virtual-address" in str(refusal.value)
    with pytest.raises(ClientError, match="same namespace"):
        shop.names.register_instance(ServiceId=shop.name("out", "CNAME")["Id"], InstanceId="i", Attributes={"AWS_INSTANCE_CNAME": "example.org"})


@pytest.mark.slow
def test_the_name_ends_with_its_service(shop):
    address = shop.service(shop.define("brief", IDLE), desiredCount=0)
    assert is_refused(shop, address)
    shop.ecs.delete_service(service="brief")
    wait_until("the name has no address", lambda: resolve(shop, "brief.shop.local") == set())


@pytest.mark.slow
def test_it_needs_neither_agents_nor_managers(shop):
    address = shop.service(shop.define("unasked", IDLE), desiredCount=0)
    assert is_refused(shop, address)
    for machine in shop.site.machines.values():
        for daemon in machine.daemons.values():
            daemon.kill()
            assert "part=virtual" not in daemon.log()
    assert resolve(shop, "unasked.shop.local") == {address}
    reaches_all(shop, shop.client)
