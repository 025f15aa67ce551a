"""Load balancers with IpAddressType dualstack, on one node whose IPv6 addresses begin at FIRST."""
import contextlib
import http.client
import http.server
import os
import signal
import socket
import subprocess
import threading

import pytest

import harness
import managers
from harness import wait_until

pytestmark = pytest.mark.gate

FIRST, SECOND = "::1", "::2"  # The machine has only the first one.
PORT = 28080


class Echo(http.server.BaseHTTPRequestHandler):
    """Responds with the request's X-Forwarded-For."""

    def do_GET(self):
        body = self.headers.get("X-Forwarded-For", "none").encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(managers.Managers(tmp_path)) as made:
        made.bootstrap()
        made.leader()
        token = made.run_cais("m1", "token", "create", "worker").split()[0]
        made.worker("w60", "--balancer", f"{made.host('m50')}-{made.host('m51')}", "--balancer-ipv6", FIRST, "--token", token)
        wait_until("the worker has joined", lambda: made.client("m1").list_container_instances()["containerInstanceArns"])
        yield made
    for line in harness.processes_naming(f"-f {tmp_path}/w60/balancer"):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(line.split()[0]), signal.SIGKILL)


@pytest.fixture
def target(cluster):
    """The port of an Echo at the worker's address."""
    with http.server.ThreadingHTTPServer((cluster.host("w60"), 0), Echo) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server.server_port
        server.shutdown()


def create(elb, name, protocol, target, **more):
    """A load balancer that forwards from PORT to the target."""
    balancer = elb.create_load_balancer(Name=name, Type="network" if protocol == "TCP" else "application", **more)["LoadBalancers"][0]
    group = elb.create_target_group(Name=name, Protocol=protocol, Port=target)["TargetGroups"][0]["TargetGroupArn"]
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": "w60"}])
    elb.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol=protocol, Port=PORT,
                        DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    return balancer


def get(host, path="/"):
    """Return the response's body or Location, and the client's port."""
    with contextlib.closing(http.client.HTTPConnection(host, PORT, timeout=harness.HANG_S)) as connection:
        connection.request("GET", path)
        own_port = connection.sock.getsockname()[1]
        answer = connection.getresponse()
        return answer.getheader("Location") or answer.read().decode(), own_port


def resolve(cluster, balancer, kind):
    return subprocess.run(["dig", "+short", "-p", str(cluster.port + 3), f"@{cluster.host('m1')}", balancer["DNSName"], kind],
                          stdout=subprocess.PIPE, text=True, timeout=harness.HANG_S, check=False).stdout.split()


def is_closed(host):
    with socket.socket(socket.AF_INET6) as probe:
        return probe.connect_ex((host, PORT)) != 0


def test_a_dualstack_load_balancer_is_served_by_both_families(cluster, target):
    elb, ipv4 = cluster.client("m1", service="elbv2"), cluster.host("m50")
    balancer = create(elb, "web", "HTTP", target, IpAddressType="dualstack")
    arn = balancer["LoadBalancerArn"]
    wait_until("it has both addresses", lambda: resolve(cluster, balancer, "AAAA") == [FIRST] and resolve(cluster, balancer, "A") == [ipv4])
    wait_until("the target sees the client's IPv6 address", lambda: get(FIRST)[0] == "::1")
    assert get(ipv4)[0] == "127.0.0.1"

    listener = elb.describe_listeners(LoadBalancerArn=arn)["Listeners"][0]["ListenerArn"]
    elb.create_rule(ListenerArn=listener, Priority=1, Actions=[{"Type": "redirect", "RedirectConfig": {"Path": "/new", "StatusCode": "HTTP_301"}}],
                    Conditions=[{"Field": "path-pattern", "Values": ["/old"]}, {"Field": "source-ip", "SourceIpConfig": {"Values": ["::1/128"]}}])
    elb.modify_load_balancer_attributes(LoadBalancerArn=arn, Attributes=[{"Key": "routing.http.xff_client_port.enabled", "Value": "true"}])

    def sees_port(host, form):
        seen, own_port = get(host)
        return seen == form % own_port
    wait_until("and its port", lambda: sees_port(FIRST, "[::1]:%d") and sees_port(ipv4, "127.0.0.1:%d"))
    wait_until("a redirect keeps the host", lambda: get(FIRST, "/old")[0] == f"http://[::1]:{PORT}/new")

    assert elb.set_ip_address_type(LoadBalancerArn=arn, IpAddressType="ipv4")["IpAddressType"] == "ipv4"
    wait_until("IPv6 has ended", lambda: is_closed(FIRST) and not resolve(cluster, balancer, "AAAA"))
    wait_until("IPv4 goes on", lambda: sees_port(ipv4, "127.0.0.1:%d"))


def test_an_ipv6_address_that_cannot_be_opened_leaves_ipv4_served(cluster, target):
    elb = cluster.client("m1", service="elbv2")
    first = create(elb, "first", "TCP", target)
    create(elb, "second", "TCP", target, IpAddressType="dualstack")
    with socket.create_server((FIRST, PORT), family=socket.AF_INET6):
        assert elb.set_ip_address_type(LoadBalancerArn=first["LoadBalancerArn"], IpAddressType="dualstack")["IpAddressType"] == "dualstack"
        for reason in (f"another program is listening at [{FIRST}]:{PORT}", f"{SECOND} is not an address of this machine"):
            wait_until(reason, lambda: reason in cluster.log("w60"))
        wait_until("IPv4 is served", lambda: get(cluster.host("m50"))[0] == get(cluster.host("m51"))[0] == "none")
    wait_until("IPv6 is served once the port is free", lambda: get(FIRST)[0] == "none")
