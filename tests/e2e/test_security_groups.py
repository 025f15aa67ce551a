"""In a lab with containers, only the tasks of one security group reach a database, even while agents are dead.

The test has its own network and its own /run.
"""
import ipaddress
import json
import pathlib
import subprocess

import container_images
import pytest

import harness
from harness import wait_until
from own_machine import on_a_machine_of_its_own
from test_networks import address_of, register, running

ZONES = ["subnet-us-east-1a", "subnet-us-east-1b"]
TIMED_OUT = 28  # curl's exit code.
LISTENER, DNS = 8080, 5353


def curl(task, address, timeout_s):
    """Return the exit code of a call from a task or, for None, from the machine."""
    spaces = pathlib.Path("/run/cais").glob(f"*/{task['taskArn'].rsplit('/', 1)[1]}/namespaces/*") if task else []
    entering = [word for space in spaces for word in ("nsenter", f"--net={space}")]
    return subprocess.run([*entering, "curl", "-so", "/dev/null", "--connect-timeout", str(timeout_s), f"http://{address}/"], timeout=harness.HANG_S).returncode


def wait_reached(task, address):
    wait_until(f"{address} answers", lambda: curl(task, address, 0.5) == 0)


def is_dropped(task, address):
    return curl(task, address, 0.3) == TIMED_OUT


def filter_tables():
    listing = json.loads(subprocess.run(["nft", "-j", "list", "tables"], stdout=subprocess.PIPE, check=True).stdout)["nftables"]
    return [entry["table"] for entry in listing if entry.get("table", {}).get("name", "").startswith("cais-filter")]


def serve(ecs, name, groups, subnets):
    """The tasks stay, however long their agents are dead."""
    ecs.create_service(serviceName=name, taskDefinition="server", desiredCount=len(subnets), networkConfiguration={
        "awsvpcConfiguration": {"subnets": subnets, "securityGroups": groups}}, tags=[{"key": "cais:lost-after", "value": "never"}])


def guard_the_database(lab, image):
    ecs, ec2 = lab.client(), lab.client(service="ec2")
    web, db = (ec2.create_security_group(GroupName=name, Description=name)["GroupId"] for name in ("web", "db"))
    rule = {"GroupId": db, "IpPermissions": [{"IpProtocol": "tcp", "FromPort": 80, "ToPort": 80, "UserIdGroupPairs": [{"GroupId": web}]}]}
    ec2.authorize_security_group_ingress(**rule)
    register(ecs, "server", image, networkMode="awsvpc")
    serve(ecs, "db", [db], ZONES[:1])
    serve(ecs, "web", [web], ZONES)
    serve(ecs, "plain", [], ZONES)
    (database,), clients, strangers = (running(ecs, count, serviceName=name) for name, count in (("db", 1), ("web", 2), ("plain", 2)))

    def only_clients_reach_it():
        for client in clients:
            wait_reached(client, address_of(database))
        assert all(is_dropped(stranger, address_of(database)) for stranger in [*strangers, None])

    only_clients_reach_it()
    closed = lab.cais("open", "db", check=False)
    assert closed.returncode == 1 and f"--group-id {db} --protocol tcp --port 80 --source-group sg-0ca15" in closed.stderr
    assert not lab.client(service="elbv2").describe_load_balancers()["LoadBalancers"]
    wait_reached(strangers[0], address_of(strangers[1]))  # The default group admits its own members.
    assert all(is_dropped(client, address_of(strangers[1])) for client in clients)

    for worker in lab.workers():
        lab.cais("kill", worker)
    only_clients_reach_it()
    subprocess.run(["nft", "flush", "ruleset"], check=True)
    for worker in lab.workers():
        lab.cais("start", worker)
    wait_until("both workers have their two tables again", lambda: len(filter_tables()) == 4)
    only_clients_reach_it()

    ec2.revoke_security_group_ingress(**rule)
    wait_until("the clients are shut out", lambda: all(is_dropped(client, address_of(database)) for client in clients))


def guard_a_listener(lab):
    ec2, elbv2 = lab.client(service="ec2"), lab.client(service="elbv2")
    group = ec2.create_security_group(GroupName="front", Description="front")["GroupId"]
    rule = {"GroupId": group, "IpProtocol": "tcp", "FromPort": LISTENER, "ToPort": LISTENER, "CidrIp": "127.0.0.0/8"}
    ec2.authorize_security_group_ingress(**rule)
    (balancer,) = elbv2.create_load_balancer(Name="front", SecurityGroups=[group])["LoadBalancers"]
    elbv2.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="HTTP", Port=LISTENER, DefaultActions=[
        {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])
    node = min(wait_until("the load balancer has a node", lambda: harness.resolve(balancer["DNSName"], lab.managers()[lab.leader()]["api"])))
    wait_reached(None, f"{node}:{LISTENER}")
    of_tasks = {**rule, "CidrIp": "10.64.0.0/10"}
    ec2.authorize_security_group_ingress(**of_tasks)
    for task in running(lab.client(), 2, serviceName="plain"):  # One is at the node's worker, and one at its neighbour.
        wait_reached(task, f"{node}:{LISTENER}")
    for each in (rule, of_tasks):
        ec2.revoke_security_group_ingress(**each)
    wait_until("the listener is shut", lambda: is_dropped(None, f"{node}:{LISTENER}"))


def call_from_a_private_subnet(lab):
    """No group guards this load balancer, and the task has no route out of the cluster."""
    ecs, ec2, elbv2 = lab.client(), lab.client(service="ec2"), lab.client(service="elbv2")
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.1.0/24", AvailabilityZone="us-east-1a")["Subnet"]["SubnetId"]
    serve(ecs, "private", [], [subnet])
    (balancer,) = elbv2.create_load_balancer(Name="inner", Scheme="internal", Subnets=[subnet])["LoadBalancers"]
    elbv2.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="HTTP", Port=LISTENER, DefaultActions=[
        {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])
    (node,) = wait_until("the load balancer has a node", lambda: harness.resolve(balancer["DNSName"], lab.managers()[lab.leader()]["api"]))
    (task,) = running(ecs, 1, serviceName="private")
    wait_reached(task, f"{node}:{LISTENER}")
    return vpc, task


def known_to(lab, task):
    """How many workers have the task's address in their maps."""
    packed = ipaddress.ip_address(address_of(task)).packed[::-1]
    return sum(packed in (lab.directory / worker / "network-map").read_bytes() for worker in lab.workers())


def cross_workers_in_a_vpc(lab, vpc, caller):
    """The caller's worker knows none of the tasks that it calls, so their worker keeps the VPCs apart."""
    ecs, ec2 = lab.client(), lab.client(service="ec2")
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.2.0/24", AvailabilityZone="us-east-1b")["Subnet"]["SubnetId"]
    inner, outer = (ec2.create_security_group(GroupName="open", Description="open", **where)["GroupId"] for where in ({"VpcId": vpc}, {}))
    serve(ecs, "inner", [inner], [subnet])
    serve(ecs, "outer", [outer], ZONES[1:])
    (inside,), (outside,) = (running(ecs, 1, serviceName=name) for name in ("inner", "outer"))
    assert known_to(lab, caller) == 1
    for group in (inner, outer):
        ec2.authorize_security_group_ingress(GroupId=group, IpProtocol="tcp", FromPort=80, ToPort=80, CidrIp="0.0.0.0/0")
    (stranger,) = running(ecs, 1, serviceName="db")
    wait_reached(caller, address_of(inside))
    wait_reached(stranger, address_of(outside))
    assert is_dropped(caller, address_of(outside)) and is_dropped(stranger, address_of(inside))
    assert (known_to(lab, caller), known_to(lab, inside)) == (2, 1)


def balance_udp(lab, image):
    """The machine's dnsmasq in a container of each network mode, through the node of its own worker and that of the other."""
    ecs, ec2, elbv2 = lab.client(), lab.client(service="ec2"), lab.client(service="elbv2")
    group = ec2.create_security_group(GroupName="dns", Description="dns")["GroupId"]
    rule = {"GroupId": group, "FromPort": DNS, "ToPort": DNS, "CidrIp": "0.0.0.0/0"}
    for protocol in ("tcp", "udp"):
        ec2.authorize_security_group_ingress(IpProtocol=protocol, **rule)
    (balancer,) = elbv2.create_load_balancer(Name="dns", Type="network")["LoadBalancers"]
    arn = {"LoadBalancerArn": balancer["LoadBalancerArn"]}
    elbv2.modify_load_balancer_attributes(**arn, Attributes=[{"Key": "load_balancing.cross_zone.enabled", "Value": "true"}])
    folders = [name for name in ("usr", "lib", "lib64") if pathlib.Path("/", name).exists()]
    volumes = [{"name": name, "host": {"sourcePath": str(pathlib.Path("/", name).resolve())}} for name in folders]
    ports = {"awsvpc": 5301, "bridge": 5302}
    for mode, port in ports.items():
        targets = elbv2.create_target_group(Name=mode, Protocol="UDP", Port=DNS, TargetType="ip" if mode == "awsvpc" else "instance")
        targets = targets["TargetGroups"][0]["TargetGroupArn"]
        elbv2.create_listener(**arn, Protocol="UDP", Port=port, DefaultActions=[{"Type": "forward", "TargetGroupArn": targets}])
        ecs.register_task_definition(family=mode, networkMode=mode, volumes=volumes, containerDefinitions=[{
            "name": "dns", "image": image, "memory": 32,
            "portMappings": [{"containerPort": DNS, "hostPort": DNS, "protocol": each} for each in ("tcp", "udp")],
            "mountPoints": [{"sourceVolume": name, "containerPath": f"/{name}", "readOnly": True} for name in folders],
            "command": ["/usr/sbin/dnsmasq", "--no-daemon", "--no-resolv", "--user=", "--group=", f"--port={DNS}", f"--address=/{mode}/192.0.2.1"]}])
        network = {"networkConfiguration": {"awsvpcConfiguration": {"subnets": ZONES, "securityGroups": [group]}}}
        ecs.create_service(serviceName=mode, taskDefinition=mode, desiredCount=1, **(network if mode == "awsvpc" else {}),
                           loadBalancers=[{"targetGroupArn": targets, "containerName": "dns", "containerPort": DNS}])

    def nodes():
        return harness.resolve(balancer["DNSName"], lab.managers()[lab.leader()]["api"])

    def answers(node, mode):
        words = ["dig", "+short", "+noedns", "+tries=1", "+timeout=1", "-p", str(ports[mode]), f"@{node}", mode]
        return subprocess.run(words, stdout=subprocess.PIPE, check=False).stdout == b"192.0.2.1\n"

    wait_until("both nodes answer for both", lambda: [answers(node, mode) for node in nodes() for mode in ports] == [True] * 4)
    ec2.revoke_security_group_ingress(IpProtocol="udp", **rule)
    wait_until("the group shuts out UDP", lambda: not answers(min(nodes()), "awsvpc"))


def test_security_groups_filter(tmp_path):
    missing = harness.no_containers() or container_images.missing()
    if missing:
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "busybox")

    def run_test():
        lab = harness.Lab(tmp_path / "lab")
        lab.up("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc")
        try:
            guard_the_database(lab, image)
            guard_a_listener(lab)
            cross_workers_in_a_vpc(lab, *call_from_a_private_subnet(lab))
            balance_udp(lab, image)
        finally:
            lab.down()
        assert not filter_tables()

    on_a_machine_of_its_own(run_test)
