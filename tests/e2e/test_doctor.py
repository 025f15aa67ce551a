"""`cais doctor` on four machines: a healthy cluster reports nothing, and each fault is named. The tests share the cluster.

Machines a, b and c each have a manager and a node. The worker d is behind the router.
"""
import contextlib
import http.server
import json
import re
import shutil
import socket

import boto3
import pytest

import container_images
import guide
import harness
import machines
from harness import wait_until

MISSING = machines.missing() or next((f"{name} is not installed" for name in ("keepalived", "haproxy", "dig", "wg") if not shutil.which(name)), None)
pytestmark = pytest.mark.skipif(MISSING is not None, reason=str(MISSING))

ADDRESS = "192.168.1.100"
RESPOND = [{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "ContentType": "text/plain", "MessageBody": "ok"}}]
CLOCK = harness.CAIS.parent / "tests" / "libcrash_clock.so"


class Cluster:
    def __init__(self, site):
        self.site = site
        self.nodes = self.a, self.b, self.c = [site.machine(name) for name in "abc"]
        self.d = site.machine("d", segment=2)
        self.image = container_images.make_image(site.path / "busybox")
        self.balancer = None

    def doctor(self, *more):
        """Run `cais doctor` on the router, which is not a cluster member."""
        return machines.run("env", "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any", harness.CAIS, "doctor", "--endpoint",
                            f"http://{self.a.address}:{machines.API_PORT}", *more, check=False, timeout=harness.HANG_S)

    def reports(self, *patterns):
        """Wait for a report that matches all of these, and return it."""
        runs = []

        def missing():
            return [each for each in patterns if not re.search(each, runs[-1].stdout, re.M)]

        try:
            wait_until("the findings", lambda: runs.append(self.doctor()) or not missing(), every=0.5)
        except AssertionError:
            raise AssertionError(f"{missing()} not in:\n{runs[-1].stdout}{runs[-1].stderr}") from None
        return runs[-1]

    def is_healthy(self):
        return self.reports(r"\ANothing to report\.\n\Z").returncode == 0

    def await_dns(self, *nodes):
        for manager in self.nodes:
            wait_until(f"{manager.name} answers with {[node.name for node in nodes]}", lambda: sorted(manager.run(
                "dig", f"@{manager.address}", "-p", 4513, "+short", self.balancer["DNSName"]).stdout.split()) == [
                    node.address for node in nodes], every=0.5)

    def service(self, name, count, memory=16, volume=None, command=("sleep", "3600"), definition=None, **request):
        ecs = self.site.client()
        container = {"name": name, "image": self.image, "memory": memory, "command": command, "stopTimeout": 2,
                     "mountPoints": [{"sourceVolume": volume, "containerPath": "/data"}] if volume else []}
        volumes = [{"name": volume, "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}] if volume else []
        ecs.register_task_definition(family=name, containerDefinitions=[container], volumes=volumes, **definition or {})
        ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=count, **request)


@contextlib.contextmanager
def firewall(where, **chains):
    """`where` is a machine, or the module `machines` for the router."""
    body = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; {rules}; }}\n" for hook, rules in chains.items())
    where.run("nft", "-f", "-", input=f"table inet office {{\n{body}}}\n")
    yield
    where.run("nft", "delete", "table", "inet", "office")


def clock_ahead(seconds):
    """The prefix for a command."""
    return ["sh", "-c", f'LD_PRELOAD=$0 CAIS_CLOCK_AHEAD_S={seconds} exec "$@"', str(CLOCK)]


def start_worker(machine, *more):
    return machine.worker("--memory", 1000, *more, zone=machine.name)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        made = Cluster(site)
        (site.path / "copies").mkdir()
        site.managers(*made.nodes, more=("--backup-schedule", "10s", "--backup-copy", site.path / "copies"))
        assert harness.Lab.run_cais("recovery-key", site.path / "recovery.key", "--dir", site.path / "m1").returncode == 0
        for node in made.nodes:
            start_worker(node, "--balancer", node.address)
        start_worker(made.d)
        for name in "abcd":
            site.instance(name)
        elb = site.client("elbv2")
        made.balancer = elb.create_load_balancer(Name="web")["LoadBalancers"][0]
        elb.create_listener(LoadBalancerArn=made.balancer["LoadBalancerArn"], Protocol="HTTP", Port=80, DefaultActions=RESPOND)
        made.service("web", 2)
        site.running(2, serviceName="web")
        yield made


def test_a_cluster_with_one_address_for_its_api_reports_nothing(cluster):
    done = cluster.reports(r"^risk \[address\] cluster: the API has no floating address", "^Problems: 0. Risks: 1. Unchecked: 0.")
    assert done.returncode == 4
    cluster.site.run_cais("addresses", "add", ADDRESS, "--api")
    assert cluster.is_healthy()


def test_a_node_behind_a_closed_input_chain_leaves_dns_and_the_printed_commands_open_it(cluster):
    a, b, c = cluster.nodes
    cluster.await_dns(a, b, c)
    with firewall(c, input="policy drop; iif lo accept; ct state established,related accept; ip protocol icmp accept; tcp dport 4510-4512 accept"):
        done = cluster.reports(
            *(rf'^problem \[firewall\] worker c: the chain "inet office input" blocks {port} '
              for port in ("80/tcp", "vrrp", "4514/udp", "4530-4561/tcp", "61000-65535/tcp")),
            r"^problem \[port\] worker c: 80/tcp \(a listener\) at 192.168.1.13 does not respond\n +Seen from manager m1, manager m2, worker")
        assert done.returncode == 3
        guide.assert_shown("problem [firewall]", done.stdout)
        assert re.search("^less +firewall .* blocks 80/tcp", cluster.site.run_cais("workers", "check", "c", timeout=harness.HANG_S), re.M)
        cluster.await_dns(a, b)
        for command in re.findall("Run `(nft .*)` there", done.stdout):
            c.run(*command.split())
        cluster.await_dns(a, b, c)
        assert cluster.is_healthy()


def test_a_port_that_an_older_load_balancer_has(cluster):
    ecs, elb = cluster.site.client(), cluster.site.client("elbv2")
    done = cluster.a.run(harness.CAIS, "run", "--dir", cluster.site.path / "m1", "--name", "newer", "--port", "80:8000", cluster.image,
                         check=False, timeout=harness.HANG_S)
    assert (done.returncode, done.stdout) == (1, "") and "port 80 is already used by another load balancer" in done.stderr
    assert [each["LoadBalancerName"] for each in elb.describe_load_balancers()["LoadBalancers"]] == ["web"]

    arn = elb.create_load_balancer(Name="newer")["LoadBalancers"][0]["LoadBalancerArn"]
    group = elb.create_target_group(Name="idle", Protocol="HTTP", Port=80)["TargetGroups"][0]["TargetGroupArn"]
    elb.create_listener(LoadBalancerArn=arn, Protocol="HTTP", Port=80, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    ecs.register_task_definition(family="idle", containerDefinitions=[
        {"name": "main", "image": cluster.image, "memory": 16, "portMappings": [{"containerPort": 80}]}])
    ecs.create_service(serviceName="idle", taskDefinition="idle", desiredCount=0,
                       loadBalancers=[{"targetGroupArn": group, "containerName": "main", "containerPort": 80}])
    cause = "port 80 is not served: the load balancer web has the same address and port"
    assert elb.describe_load_balancers(Names=["newer"])["LoadBalancers"][0]["State"]["Code"] == "failed"
    assert re.search(f"^idle +degraded .*{cause}", cluster.site.run_cais("services", "list"), re.M)
    cluster.reports(rf"^problem \[listener\] load balancer newer: its {cause}")
    ecs.delete_service(service="idle")
    elb.delete_load_balancer(LoadBalancerArn=arn)


def test_a_subscription_whose_link_the_receiver_does_not_trust(cluster):
    site, links = cluster.site, []
    authority = site.path / "m1" / "identity" / "ca.pem"

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            links.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["SubscribeURL"])
            self.send_response(204)
            self.end_headers()

    def subscribe():
        sns = boto3.client("sns", "us-east-1", endpoint_url=f"https://{cluster.a.address}:{machines.API_PORT}", verify=str(authority),
                           aws_access_key_id="any", aws_secret_access_key="any")
        return sns.subscribe(TopicArn=sns.create_topic(Name="alarms")["TopicArn"], Protocol="http",
                             Endpoint="http://192.168.1.1:8000/secret", ReturnSubscriptionArn=True)["SubscriptionArn"]

    def on_a(*words):
        return cluster.a.run(harness.CAIS, *words, "--dir", site.path / "m1", check=False, timeout=harness.HANG_S).stdout

    with http.server.HTTPServer(("192.168.1.1", 8000), Receiver) as server:
        on_a("settings", "set", "notify=192.168.1.1:8000", "https-only=on")
        arn, server.timeout = wait_until("the receiver is allowed", subscribe), harness.HANG_S
        server.handle_request()
    assert machines.run("curl", links[0], check=False).returncode == 60, "the certificate is not trusted"
    wait_until("the cause is named", lambda: re.search(rf"risk \[notification\] {arn}: .* https-only.*\n.*--api-certificate", on_a("doctor")))
    on_a("settings", "set", "https-only=off")
    assert "secret" not in cluster.reports(rf"{arn}: it is not confirmed, and gets no messages$").stdout
    machines.run("curl", "--fail", "--cacert", authority, links[0])
    assert cluster.is_healthy()


def test_faults_between_machines_and_in_a_forward_chain(cluster):
    router = "udp dport 4514 ip daddr 192.168.1.12 drop; tcp dport 4530-4561 ip daddr 192.168.2.14 reject; icmp type echo-request ip daddr 192.168.1.13 drop"
    with firewall(machines, forward=f"{router}; ip protocol icmp ip daddr 192.168.1.11 meta length gt 1400 drop"), firewall(cluster.d, forward="policy drop"):
        cluster.reports(r"^problem \[route\] worker b: .*\n +Seen from worker d\.\n +Let WireGuard \(4514/udp\) pass",
                        r"^problem \[port\] worker d: 4530-4561/tcp .* cannot be reached: Connection refused",
                        r"^problem \[mtu\] address 192.168.1.11: small packets arrive, but those of 1500 bytes are lost\n +Seen from worker d\.",
                        r"^unchecked \[mtu\] address 192.168.1.13: it does not respond to ping",
                        r'^problem \[machine\] worker d: networks: .*"inet office" drops')


@pytest.mark.slow
def test_setup_refuses_a_manager_that_the_leader_could_not_reach(cluster):
    e = cluster.site.machine("e")
    e.make_private()
    token = (cluster.site.path / "m1" / "manager.token").read_text().strip()
    with firewall(e, input="policy drop; ct state established accept"):
        done = e.run(harness.CAIS, "setup", "manager", "--join", cluster.a.address, "--token", token, check=False, timeout=harness.HANG_S)
    assert done.returncode == 1
    assert "nft insert rule inet office input tcp dport 4512 accept" in done.stderr and "blocks 4511/tcp" in done.stderr
    assert len(json.loads(cluster.site.run_cais("managers", "list", "--json"))["managers"]) == 3


@pytest.mark.slow
def test_doctor_reports_services_that_are_at_risk_or_do_not_run(cluster):
    def within(zones):
        return [{"type": "memberOf", "expression": f"attribute:ecs.availability-zone in [{zones}]"}]

    cluster.service("big", 2, memory=600, placementConstraints=within("a, b"))
    cluster.service("single", 1)
    cluster.service("writer", 1, tags=[{"key": "cais:exclusive", "value": "on"}])
    cluster.service("db", 1, volume="pg", placementConstraints=within("d"), tags=[{"key": "cais:volumes", "value": "hold"}])
    cluster.service("loose", 1, volume="files", tags=[{"key": "cais:volumes", "value": "any"}])
    cluster.service("broken", 1, command=["/absent"])
    cluster.service("zonal", 1, definition={"networkMode": "awsvpc"}, networkConfiguration={"awsvpcConfiguration": {"subnets": ["subnet-c"]}})
    done = cluster.reports(
        *(rf"^risk \[zone-loss\] zone {zone}: without it, 1 of the 2 tasks of service big would fit nowhere: RESOURCE:MEMORY" for zone in "ab"),
        r"zone .: without it, service single would be down until it is replaced",
        r"zone c: without it, 1 of the 1 tasks of service zonal would fit nowhere: it has no subnet in another zone",
        r"zone d: without it, service db .* held by the volume pg$",
        r"zone .: without it, service loose would start elsewhere without the data of the volume files",
        r"^risk \[backup\] volume pg: it has no backup",
        r"^problem \[service\] service broken: its tasks fail to start")
    assert "service web" not in done.stdout and "service writer would be down" not in done.stdout
    cluster.site.client().delete_service(service="broken", force=True)


@pytest.mark.slow
def test_faults_of_a_machine_and_of_listeners(cluster):
    """The new worker has a dead one's name, and a shared address that no keepalived moves."""
    e, path, elb = cluster.site.machines["e"], cluster.site.path, cluster.site.client("elbv2")
    key, pem = path / "shop.key", path / "shop.pem"
    machines.run(*clock_ahead(-85 * 86400), "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                 "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=shop.example", "-days", 90, "-keyout", key, "-out", pem)
    arn = cluster.site.client("acm").import_certificate(Certificate=pem.read_bytes(), PrivateKey=key.read_bytes())["CertificateArn"]
    cluster.d.power_off()
    cluster.service("restored", 1, definition={"networkMode": "awsvpc"}, networkConfiguration={"awsvpcConfiguration": {"subnets": ["subnet-d"]}})
    group = elb.create_target_group(Name="dead", Protocol="HTTP", Port=9, TargetType="ip", VpcId="vpc-0123456789abcdef0")["TargetGroups"][0]["TargetGroupArn"]
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": cluster.d.address}])
    elb.create_listener(LoadBalancerArn=cluster.balancer["LoadBalancerArn"], Protocol="HTTPS", Port=443, Certificates=[{"CertificateArn": arn}],
                        DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    e.run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=200m", "none", "/run/small")
    with machines.inside(e.network()):
        squatter = socket.create_server((e.address, 443))
    with squatter:
        e.daemon("e", "prlimit", "--nofile=3000", *clock_ahead(300), harness.CAIS, "worker", "--dir", "/run/small/e", "--name", "d", "--zone", "e",
                 "--runtime", "process", "--address", e.address, "--balancer", f"{e.address}+192.168.1.99", "--token-file", path / "m1" / "worker.token",
                 "--managers", f"{cluster.a.address}:{machines.RPC_PORT}")
        cluster.reports(r"\Aworker d does not answer\.\n",
                        *(rf"^Consequences:\n(.+\n)*problem \[{each}" for each in (
                            r"service\] service restored", r"placement\] service restored", r"placement\] service db", r"volume\] volume pg")),
                        r"^Other findings:\n(.+\n)*problem \[clock\] worker d",
                        rf"^risk \[certificate\] {arn}: it expires in 5.0 days",
                        r"^problem \[clock\] worker d: its clock is at least \d+\.\d s ahead",
                        r"^risk \[disk\] worker d: only \d+ MiB are free",
                        r"^risk \[limits\] worker d: it may open only 3000 files",
                        r"^problem \[listener\] worker d: .*443",
                        r"^problem \[port\] address 192.168.1.99: 80/tcp",
                        r"^problem \[worker\] worker d: it is not connected.*\n.*cais workers remove [0-9a-f]{32}",
                        r"^risk \[worker\] worker d: several workers have this name",
                        r"^problem \[listener\] target group dead: none of its targets is healthy",
                        r"^problem \[service\] service restored: 0 of its 1 tasks run",
                        r"^problem \[placement\] service restored: 1 of its 1 tasks fit nowhere: .*\n.*replacement with `--zone d`",
                        r"^problem \[volume\] volume pg: d is lost",
                        r"^problem \[placement\] service db: a task waits")
    e.power_off()


@pytest.mark.slow
def test_a_closed_raft_port_and_then_no_quorum(cluster):
    with firewall(cluster.c, input="tcp dport 4512 drop"):
        done = cluster.reports(r"^problem \[port\] manager m3: 4512/tcp \(Raft\) at 192.168.1.13 does not respond",
                               r"^problem \[manager\] manager m3: it does not respond at 192.168.1.13:4512",
                               r"^unchecked \[manager\] manager m3: its machine was not checked",
                               r"^risk \[zone-loss\] zone b: without it, 1 of 3 voters would be left")
        guide.assert_shown("b does not answer", done.stdout, varying=r"^.* do(es)?(?= not answer)|manager (b|m3)|192\.168\.1\.1\d")
    for manager in cluster.site.manager_daemons[1:]:
        manager.kill()
    cluster.reports(r"\Amanager m2 and manager m3 do not answer\.\n", r"^problem \[manager\] cluster: no leader is in reach",
                    r"^unchecked \[zone-loss\] cluster")
    assert {"severity": "problem", "check": "port", "subject": "manager m2", "text": "nothing listens on 4512/tcp (Raft) at 192.168.1.12",
            "fix": "Check that it runs at this address, and read its log.", "seenFrom": ["manager m1"]} in json.loads(
                cluster.doctor("--json").stdout)["findings"]
    cluster.site.manager_daemons[0].kill()
    done = cluster.doctor()
    assert (done.returncode, done.stdout) == (1, "") and cluster.a.address in done.stderr


@pytest.mark.slow
def test_ten_days_later(cluster):
    manager = cluster.site.manager_daemons[0]
    manager.words[:0] = clock_ahead(10 * 86400)
    manager.start()
    cluster.reports(r"^problem \[certificate\] arn:.*: it has expired, and arn:.*/web/.* serves it",
                    r"^risk \[backup\] cluster: the newest scheduled backup is 240 hours old")
