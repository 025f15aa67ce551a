"""On real machines, the default security group keeps strangers from listeners and published ports, and an upgrade closes none."""
import contextlib
import json
import re
import shutil
import socket

import botocore
import pytest

import advice
import container_images
import harness
import machines
from harness import wait_until

pytestmark = pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))

DEFAULT, COPIED = "sg-0ca15000000000000", "sg-0123456789abcdef0"
SERVE = "mkdir /tmp/www; echo ok >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www"
RESPOND = [{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "MessageBody": "ok"}}]
OLD_NFT = '#!/bin/sh\n[ "$1" != --check ] || {{ echo "Error: no family bridge" >&2; exit 1; }}\nexec {} "$@"\n'


class Cluster:
    """The machine `a` has the manager and the node, and `b` a second worker. `office` is a stranger on their segment."""

    def __init__(self, site, *manager_flags):
        self.site = site
        self.a, self.b, self.office = (site.machine(name) for name in ("a", "b", "office"))
        self.image = container_images.make_image(site.path / "busybox")
        site.managers(self.a, more=manager_flags)
        self.a.worker("--balancer", self.a.address)
        (site.path / "pool").mkdir()
        mount = machines.run("findmnt", "-no", "TARGET", "-T", site.path).stdout.split()[0]
        site.workers(self.b, more=("--allow-host-namespaces", "network", "--file-system-pool", f"{site.path}/pool,mount={mount}"))
        site.instance("a")
        self.ecs, self.ec2, self.elb = (site.client(service) for service in ("ecs", "ec2", "elbv2"))

    def listen(self, name, port, **settings):
        (balancer,) = self.elb.create_load_balancer(Name=name, **settings)["LoadBalancers"]
        self.elb.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="HTTP", Port=port, DefaultActions=RESPOND)
        return balancer

    def register(self, port, mounts=(), **settings):
        self.ecs.register_task_definition(family=f"port{port}", **settings, containerDefinitions=[
            {"name": "web", "image": self.image, "memory": 64, "command": ["sh", "-c", SERVE], "mountPoints": list(mounts),
             "portMappings": [{"containerPort": 80, "hostPort": port}]}])
        return f"port{port}"

    def publish(self, port, **settings):
        """Start a task on b, and return its host port."""
        (task,) = self.site.start_tasks("b", taskDefinition=self.register(port, **settings))
        return task["containers"][0]["networkBindings"][0]["hostPort"]

    def reaches(self, client, server, port):
        return self.site.fetch(client, server.address, port, timeout=0.4) == "ok"

    def wait_reached(self, client, server, port):
        wait_until(f"{client.name} reaches port {port} of {server.name}", lambda: self.reaches(client, server, port))

    def group_names(self):
        return {group["GroupId"]: group["GroupName"] for group in self.ec2.describe_security_groups()["SecurityGroups"]}

    def terminal(self):
        return advice.Terminal(self.site.path / "m1", f"http://{self.a.address}:{machines.API_PORT}")

    def findings(self, check):
        return [each for each in json.loads(self.site.run_cais("doctor", "--json", check=False))["findings"] if each["check"] == check]


def machine_without_filter(site):
    old = site.machine("old")
    shutil.copy("/usr/sbin/nft", site.path / "nft")
    (site.path / "old-nft").touch(0o755)
    (site.path / "old-nft").write_text(OLD_NFT.format(site.path / "nft"))
    old.run("mount", "--bind", site.path / "old-nft", "/usr/sbin/nft")
    return old


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with machines.Machines(tmp_path_factory.mktemp("site")) as site:
        yield Cluster(site)


def test_an_internal_load_balancer_and_a_host_port_admit_strangers_only_by_a_rule(cluster):
    cluster.listen("inner", 8081, Scheme="internal")
    cluster.publish(8082)
    cluster.publish(80, networkMode="host")
    for member, server, port in ((cluster.b, cluster.a, 8081), (cluster.a, cluster.b, 8082), (cluster.a, cluster.b, 80)):
        cluster.wait_reached(member, server, port)
        assert not cluster.reaches(cluster.office, server, port)
        cluster.ec2.authorize_security_group_ingress(GroupId=DEFAULT, IpProtocol="tcp", FromPort=port, ToPort=port,
                                                     CidrIp=f"{cluster.office.address}/32")
        cluster.wait_reached(cluster.office, server, port)


def test_an_internet_facing_load_balancer_without_groups_gets_one_that_can_be_closed(cluster):
    balancer = cluster.listen("front", 8083)
    (own,) = set(balancer["SecurityGroups"]) - {DEFAULT}
    assert cluster.group_names()[own].startswith("elb:app/front/")
    assert cluster.elb.create_load_balancer(Name="front")["LoadBalancers"][0]["SecurityGroups"] == balancer["SecurityGroups"]
    cluster.wait_reached(cluster.office, cluster.a, 8083)
    cluster.ec2.revoke_security_group_ingress(GroupId=own, IpProtocol="-1", CidrIp="0.0.0.0/0")
    wait_until("it is closed", lambda: not cluster.reaches(cluster.office, cluster.a, 8083))
    cluster.wait_reached(cluster.b, cluster.a, 8083)
    cluster.ec2.authorize_security_group_ingress(GroupId=own, IpProtocol="-1", CidrIp="0.0.0.0/0")
    cluster.wait_reached(cluster.office, cluster.a, 8083)
    cluster.elb.delete_load_balancer(LoadBalancerArn=balancer["LoadBalancerArn"])
    assert own not in cluster.group_names()


def test_an_internal_network_load_balancer_without_groups_refuses_strangers(cluster):
    group = cluster.elb.create_target_group(Name="tcp", Protocol="TCP", Port=80, TargetType="ip")["TargetGroups"][0]["TargetGroupArn"]
    (balancer,) = cluster.elb.create_load_balancer(Name="tcp", Type="network", Scheme="internal")["LoadBalancers"]
    cluster.elb.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="TCP", Port=8088,
                                DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])

    def connects(client):
        return client.run("timeout", "1", "bash", "-c", f": </dev/tcp/{cluster.a.address}/8088", check=False).returncode == 0

    wait_until("a machine of the cluster connects", lambda: connects(cluster.b))
    assert not connects(cluster.office)


def test_a_listener_s_groups_leave_another_program_s_port_alone_and_apply_once_it_is_free(cluster):
    a, office = cluster.a, cluster.office
    (cluster.site.path / "www").mkdir()
    (cluster.site.path / "www/index.html").write_text("ok")
    other = a.daemon("sshd", "busybox", "httpd", "-f", "-p", "22", "-h", cluster.site.path / "www")
    cluster.wait_reached(office, a, 22)
    cluster.listen("ssh", 22, Scheme="internal")
    wait_until("the node has tried it", lambda: "another program is listening" in cluster.site.run_cais("doctor", check=False))
    cluster.wait_reached(office, a, 22)
    other.kill()
    cluster.wait_reached(cluster.b, a, 22)
    assert not cluster.reaches(office, a, 22)


def udp_echoes(client, server_socket, address):
    """Return whether a datagram from the machine arrives at the socket."""
    with machines.inside(client.network()), socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.sendto(b"ping", address)
    with contextlib.suppress(TimeoutError):
        return server_socket.recv(16) == b"ping"
    return False


def test_a_udp_listener_s_groups_leave_another_program_s_port_alone_and_apply_once_it_is_free(cluster):
    address = (cluster.a.address, 1194)
    group = cluster.elb.create_target_group(Name="udp", Protocol="UDP", Port=80, TargetType="ip")["TargetGroups"][0]["TargetGroupArn"]
    (balancer,) = cluster.elb.create_load_balancer(Name="udp", Type="network", Scheme="internal")["LoadBalancers"]

    def is_reported():
        return "UDP: another program is listening" in cluster.site.run_cais("doctor", check=False)

    with machines.inside(cluster.a.network()), socket.socket(type=socket.SOCK_DGRAM) as other:
        other.bind(address)
        other.settimeout(0.4)
        cluster.elb.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="UDP", Port=1194,
                                    DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
        wait_until("the node has tried it", is_reported)
        wait_until("a stranger reaches the other program", lambda: udp_echoes(cluster.office, other, address))
    wait_until("the relay has the port", lambda: cluster.a.run("ss", "-Hlun", "sport", "1194").stdout)
    assert "udp dport 1194 goto groups" in cluster.a.run("nft", "list", "ruleset").stdout
    wait_until("the problem is gone", lambda: not is_reported())


def test_the_doctor_reports_a_listener_that_its_groups_close(cluster):
    def reported():
        return {(each["severity"], each["text"]) for each in cluster.findings("listener") if each["subject"] == "load balancer shut"}

    group = cluster.ec2.create_security_group(GroupName="shut", Description="shut")["GroupId"]
    cluster.ec2.authorize_security_group_ingress(GroupId=group, IpProtocol="udp", FromPort=8091, ToPort=8091, CidrIp="0.0.0.0/0")
    balancer = cluster.listen("shut", 8091, SecurityGroups=[group])["LoadBalancerArn"]
    assert reported() == {("problem", "its security groups admit nobody to port 8091/tcp")}
    terminal = cluster.terminal()
    terminal.show(cluster.site.run_cais("doctor", check=False))
    cluster.elb.set_security_groups(LoadBalancerArn=balancer, SecurityGroups=[DEFAULT, group])
    assert reported() == {("risk", "it is internet-facing, but its security groups admit nobody outside the cluster to port 8091/tcp")}
    terminal.follow("To admit everyone, run `aws ec2 authorize-security-group-ingress")
    cluster.wait_reached(cluster.office, cluster.a, 8091)
    assert not reported()


def test_cais_run_prints_an_address_that_a_stranger_reaches(cluster):
    printed = cluster.a.run(harness.CAIS, "run", "--dir", cluster.site.path / "m1", "--name", "shown", "--count", 1, "--port", "8092:80",
                            cluster.image, "--", "sh", "-c", SERVE).stdout
    assert re.findall(r"http://([\d.]+):8092\n", printed) == [cluster.a.address] and ".elb.internal:8092\n" in printed
    cluster.wait_reached(cluster.office, cluster.a, 8092)


def test_no_listener_or_task_gets_a_port_of_the_managers(cluster):
    for request in (lambda: cluster.listen("api", 4510), lambda: cluster.register(4512)):
        with pytest.raises(botocore.exceptions.ClientError, match="Cais reserves"):
            request()


@pytest.mark.parametrize("address", ["127.0.0.1", "0.0.0.0", "169.254.0.1"])
def test_a_node_s_own_local_addresses_are_no_targets(cluster, address):
    group = cluster.elb.create_target_group(Name="unused", Protocol="HTTP", Port=80, TargetType="ip")["TargetGroups"][0]["TargetGroupArn"]
    with pytest.raises(botocore.exceptions.ClientError, match="loopback or link-local"):
        cluster.elb.register_targets(TargetGroupArn=group, Targets=[{"Id": cluster.b.address}, {"Id": address}])


def test_a_group_that_was_copied_from_aws_is_refused(cluster):
    network = {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"], "securityGroups": [DEFAULT, COPIED]}}
    with pytest.raises(cluster.elb.exceptions.InvalidSecurityGroupException, match=COPIED):
        cluster.elb.create_load_balancer(Name="copied", SecurityGroups=[COPIED])
    with pytest.raises(botocore.exceptions.ClientError, match=f"'{COPIED}' does not exist") as refused:
        cluster.ecs.run_task(taskDefinition="any", networkConfiguration=network)
    terminal = cluster.terminal()
    terminal.show(str(refused.value))
    assert DEFAULT in terminal.follow("not exist. `aws ec2 describe-security-groups`")


def test_the_tasks_of_cais_run_answer_strangers_only_through_their_load_balancer(cluster):
    before = cluster.group_names()
    cluster.a.run(harness.CAIS, "run", "--name", "web", "--dir", cluster.site.path / "m1", "--port", "8084:80", "--count", "2", cluster.image,
                  "--", "sh", "-c", SERVE)
    cluster.wait_reached(cluster.office, cluster.a, 8084)
    for task in cluster.site.running(2, serviceName="web"):
        port, host = task["containers"][0]["networkBindings"][0]["hostPort"], cluster.site.find(task)[0]
        assert cluster.reaches(cluster.a, host, port) and not cluster.reaches(cluster.office, host, port)
    cluster.elb.delete_load_balancer(LoadBalancerArn=cluster.elb.describe_load_balancers(Names=["web"])["LoadBalancers"][0]["LoadBalancerArn"])
    assert cluster.group_names() == before


@pytest.mark.slow
def test_a_machine_that_cannot_filter_serves_nothing_unless_an_upgrade_keeps_that(cluster):
    site, old = cluster.site, machine_without_filter(cluster.site)
    cluster.listen("open", 8086)
    old.worker("--balancer", old.address)
    site.instance("old")

    (task,) = cluster.ecs.start_task(containerInstances=[site.instance("old")], taskDefinition=cluster.register(8087))["tasks"]
    reason = wait_until("it is refused", lambda: cluster.ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"][0].get("stoppedReason"))
    assert "no packet filter" in reason
    terminal = advice.Terminal(machine=old, PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")
    terminal.read(lambda: site.run_cais("doctor", check=False))
    assert "no family bridge" in terminal.follow("stays closed: `cais worker --check`", succeeds=None)
    assert old.run("ss", "-Hltn", "sport", "8086").stdout == ""

    old.agent.stop()
    (site.path / "old/confined").unlink()  # As in a directory of the previous release.
    cluster.listen("restricted", 8085, Scheme="internal")
    old.agent.start()
    for port in (8085, 8086):
        cluster.wait_reached(cluster.a, old, port)
    assert (site.path / "old/upgrade.conf").read_text() == "require-filter = off\n"
    site.start_tasks("old", taskDefinition="port8087")
    assert {(each["severity"], each["subject"]) for each in cluster.findings("access") if "require-filter" in each["text"]} == {
        ("problem", "worker old")}
    terminal.read(lambda: site.run_cais("doctor", check=False))
    assert "no family bridge" in terminal.follow("Fix what `cais worker --check` reports there,", succeeds=None)

    old.agent.stop()
    (site.path / "old/upgrade.conf").unlink()
    old.agent.start()
    wait_until("its listeners are closed", lambda: not any(cluster.reaches(cluster.a, old, port) for port in (8085, 8086)))


@pytest.mark.slow
def test_an_upgrade_keeps_what_is_served_by_rules_that_the_doctor_reports(tmp_path):
    with machines.Machines(tmp_path) as site:
        cluster = Cluster(site, "--max-level", "4")
        cluster.listen("front", 8080)
        cluster.listen("inner", 8081, Scheme="internal")
        kept = [(cluster.a, 8081), (cluster.b, cluster.publish(8082)), (cluster.b, cluster.publish(0))]
        for server, port in ((cluster.a, 8080), *kept):
            cluster.wait_reached(cluster.office, server, port)
        assert {"load balancer front", "load balancer inner", "host port 8082/tcp", "host port range 61000-65535/tcp"} <= {
            finding["subject"] for finding in cluster.findings("upgrade")}
        efs = site.client("efs")
        files = efs.create_file_system()["FileSystemId"]
        closed = cluster.ec2.create_security_group(GroupName="nfs", Description="nfs")["GroupId"]
        efs.create_mount_target(FileSystemId=files, SubnetId="subnet-us-east-1a", SecurityGroups=[closed])
        with_files = {"volumes": [{"name": "v", "efsVolumeConfiguration": {"fileSystemId": files}}],
                      "mounts": [{"sourceVolume": "v", "containerPath": "/v"}]}
        cluster.publish(8084, **with_files)
        assert any(files in finding["subject"] for finding in cluster.findings("upgrade"))
        chosen, terminal = cluster.listen("chosen", 8090)["LoadBalancerArn"], cluster.terminal()
        group = cluster.ec2.create_security_group(GroupName="own", Description="own")["GroupId"]
        terminal.show(site.run_cais("doctor", check=False))
        terminal.follow("now, with `aws elbv2 set-security-groups`", f"--load-balancer-arn {chosen} --security-groups {group}")
        assert "load balancer chosen" not in [finding["subject"] for finding in cluster.findings("upgrade")]

        (manager,) = site.manager_daemons
        manager.stop()
        manager.words = [word for word in manager.words[:-2] if word != "--bootstrap"]
        manager.start()
        wait_until("the level rises", lambda: site.status(manager).get("level") == 5)
        later = cluster.publish(8083, **with_files)
        cluster.wait_reached(cluster.a, cluster.b, later)
        wait_until("a new port is closed", lambda: not cluster.reaches(cluster.office, cluster.b, later))
        assert all(cluster.reaches(cluster.office, server, port) for server, port in kept)

        assert [finding["severity"] for finding in cluster.findings("exposure")] == ["problem"] * 3
        (rule,) = cluster.ec2.describe_security_groups(GroupIds=[closed])["SecurityGroups"][0]["IpPermissions"]
        cluster.ec2.revoke_security_group_ingress(GroupId=closed, IpPermissions=[rule])
        terminal.show(site.run_cais("doctor", check=False))
        terminal.follow("Then run `aws ec2 delete-security-group")
        terminal.follow("Then run `aws ec2 revoke-security-group-ingress")
        wait_until("they are closed", lambda: not any(cluster.reaches(cluster.office, server, port) for server, port in kept))
        assert cluster.reaches(cluster.office, cluster.a, 8080) and not cluster.findings("exposure")


@pytest.mark.slow
def test_the_doctor_names_what_an_upgrade_exempts(tmp_path):
    with machines.Machines(tmp_path) as site:
        a, old = site.machine("a"), machine_without_filter(site)
        (manager,) = site.managers(a, more=("--max-level", "4"))
        site.workers(old, more=("--require-filter", "off"))
        trust = {"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}}}
        ecs, role = site.client(), site.client("iam").create_role(RoleName="other", AssumeRolePolicyDocument=json.dumps(trust))["Role"]
        ecs.register_task_definition(family="job", executionRoleArn=role["Arn"], containerDefinitions=[
            {"name": "job", "image": container_images.make_image(tmp_path / "busybox"), "memory": 64, "command": ["sleep", "1000"]}])
        terminal = advice.Terminal(tmp_path / "m1", machine=old, PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")
        terminal.read(lambda: site.run_cais("doctor", check=False))
        assert "no family bridge" in terminal.follow("Fix what `cais worker --check` reports on", succeeds=None)

        manager.stop()
        manager.words = [word for word in manager.words[:-2] if word != "--bootstrap"]
        manager.start()
        wait_until("the level rises", lambda: site.status(manager).get("level") == 5)
        site.start_tasks("old", taskDefinition="job")
        terminal = advice.Terminal(tmp_path / "m1", machine=a, PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")
        terminal.watch("doctor")
        terminal.follow("Then run `cais settings unset %s`.")
        (task,) = ecs.start_task(containerInstances=[site.instance("old")], taskDefinition="job")["tasks"]
        assert "Unable to assume role" in wait_until(
            "it is refused", lambda: ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"][0].get("stoppedReason"))
