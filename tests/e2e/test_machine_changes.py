"""A worker follows changes of its machine's network, and its tasks are the first to go when memory runs out."""
import pathlib
import socket

import pytest

import container_images
import harness
import machines
from harness import wait_until
from machines import address_of, inside

pytestmark = pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))

AWSVPC = {"taskDefinition": "own", "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}}
SERVE = "mkdir /tmp/www; echo here >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www"
TCP_HEADERS = 40


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        a, b = site.machine("a"), site.machine("b")
        b.make_private()
        b.run("sh", "-c", "rm -f /etc/resolv.conf; echo nameserver 192.168.1.1 >/etc/resolv.conf")
        site.managers(a)
        site.workers(a, b, more=("--allow-host-namespaces", "network"))
        container = {"image": container_images.make_image(site.path / "busybox"), "memory": 64, "linuxParameters": {"initProcessEnabled": True}}
        site.client().register_task_definition(family="own", networkMode="awsvpc", containerDefinitions=[
            {**container, "name": "web", "command": ["sh", "-c", SERVE]}])
        site.client().register_task_definition(family="host", networkMode="host", containerDefinitions=[
            {**container, "name": name, "command": ["sleep", "1000"]} for name in ("plain", "edited")])
        site.on_a, site.on_b = site.start_tasks("a", "b", **AWSVPC)
        yield site


def execute(site, task, container, script):
    return site.machines["a"].run(harness.CAIS, "exec", "--dir", site.path / "m1", "-c", container, machines.id_of(task),
                                  "sh", "-c", script).stdout.strip()


def await_call(site):
    wait_until("one task reaches the other", lambda: site.fetch(site.on_a, address_of(site.on_b), timeout=0.5) == "here")


def test_forwarding_is_switched_on_again(site):
    b = site.machines["b"]
    await_call(site)
    b.run("sysctl", "-qw", "net.ipv4.ip_forward=0")
    await_call(site)
    assert "network.forwarding_restored" in b.agent.log()


def test_forwarding_of_an_interface_is_switched_on_again_only_for_tasks(site):
    a, stranger, hidden = site.machines["a"], site.machine("outsider"), site.machine("neighbour")
    stranger.run("ip", "route", "add", f"{hidden.address}/32", "via", a.address)
    a.run("sysctl", "-qw", "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0")
    (site.path / "index.html").write_text("hidden")
    hidden.daemon("httpd", "busybox", "httpd", "-f", "-p", "80", "-h", site.path)
    wait_until("it serves", lambda: site.fetch(a, hidden.address) == "hidden")
    await_call(site)
    a.run("sh", "-c", "for each in /proc/sys/net/ipv4/conf/eth0 /proc/sys/net/ipv4/conf/*cais*; do echo 0 >$each/forwarding; done")
    await_call(site)
    wait_until("the card forwards", lambda: a.run("sysctl", "-n", "net.ipv4.conf.eth0.forwarding").stdout == "1\n")
    assert "network.forwarding_restored interface=eth0" in a.agent.log()
    a.run("nft", "flush", "ruleset")
    wait_until("its table is back", lambda: "cais_forwarding_" in a.run("nft", "list", "tables").stdout)
    assert site.fetch(stranger, hidden.address, timeout=0.5) is None
    await_call(site)


def test_routes_that_another_program_removes_return_at_once(site):
    b = site.machines["b"]
    await_call(site)
    before = b.routes()

    def remove_all():
        b.run("sh", "-c", "ip route flush type unreachable; ip route flush proto 202")
        wait_until("they are back", lambda: b.routes() == before)

    machines.without_periodic_check(remove_all)
    await_call(site)


def test_a_task_announces_segments_that_fit_its_machine(site):
    b = site.machines["b"]
    with socket.create_server(("192.168.1.1", 0)) as listener:
        for mtu in (1400, 1300, 1500):
            b.run("ip", "link", "set", "eth0", "mtu", str(mtu))
            with inside(site.network(site.on_b)):
                client = socket.create_connection(listener.getsockname(), harness.HANG_S)
            with client, listener.accept()[0] as server:
                assert mtu - 100 < server.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) <= mtu - TCP_HEADERS


def test_a_container_in_the_hosts_network_follows_its_dns_servers_unless_it_has_its_own(site):
    (task,) = site.start_tasks("b", taskDefinition="host")
    assert execute(site, task, "plain", "cat /etc/resolv.conf") == "nameserver 192.168.1.1"
    execute(site, task, "edited", "echo nameserver 192.168.1.9 >/etc/resolv.conf")
    site.machines["b"].run("sh", "-c", "echo nameserver 10.0.0.2 >/etc/new; mv /etc/new /etc/resolv.conf")
    given = site.machines["b"].agent.directory / "tasks" / machines.id_of(task) / "containers/edited/resolv.conf.given"
    wait_until("the worker has checked both", lambda: "10.0.0.2" in given.read_text())
    assert execute(site, task, "plain", "cat /etc/resolv.conf") == "nameserver 10.0.0.2"
    assert execute(site, task, "edited", "cat /etc/resolv.conf") == "nameserver 192.168.1.9"


def test_the_kernel_would_kill_a_task_before_a_manager_or_an_agent(site):
    def score(pid):
        return int(pathlib.Path(f"/proc/{pid}/oom_score").read_text())

    daemons = [score(daemon.pid()) for machine in site.machines.values() for daemon in machine.daemons.values()]
    scores = execute(site, site.on_a, "web", "cat /proc/1/oom_score /proc/self/oom_score").split()
    assert min(map(int, scores)) > max(daemons)


def test_a_worker_is_no_router_for_strangers(site):
    b, stranger, hidden = site.machines["b"], site.machine("stranger"), site.machine("hidden")
    stranger.run("ip", "route", "add", f"{hidden.address}/32", "via", b.address)
    b.run("sysctl", "-qw", "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0")
    (site.path / "index.html").write_text("hidden")
    hidden.daemon("httpd", "busybox", "httpd", "-f", "-p", "80", "-h", site.path)
    wait_until("it serves", lambda: site.fetch(b, hidden.address) == "hidden")
    assert site.fetch(stranger, hidden.address, timeout=0.5) is None
    b.run("nft", "flush", "ruleset")
    wait_until("the table is back", lambda: "ip cais_forwarding" in b.run("nft", "list", "tables").stdout)
    assert site.fetch(stranger, hidden.address, timeout=0.5) is None
    b.agent.stop()
    b.worker("--network-exceptions", "routing")
    wait_until("it routes", lambda: site.fetch(stranger, hidden.address, timeout=0.5) == "hidden")
