"""The managers' advice about addresses, filters and databases works when it is followed on the machine concerned."""
import re
import shutil

import pytest

import advice
import container_images
import databases
import harness
import machines
from advice_cluster import refuse
from harness import wait_until
from test_doctor import ADDRESS, MISSING, RESPOND, firewall

pytestmark = [pytest.mark.slow, pytest.mark.skipif(MISSING is not None, reason=str(MISSING))]

OLD_NFT = '#!/bin/sh\n[ "$1" != --check ] || {{ echo "Error: no family bridge" >&2; exit 1; }}\nexec {} "$@"\n'


def terminal_on(machine, site):
    return advice.Terminal(site.path / "m1", f"http://{site.machines['a'].address}:{machines.API_PORT}", machine,
                           PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with machines.Machines(tmp_path_factory.mktemp("site")) as made:
        nodes = [made.machine(name) for name in "ab"]
        made.managers(*nodes)
        for node in nodes:
            node.worker("--balancer", node.address)
            made.instance(node.name)
        elb = made.client("elbv2")
        balancer = elb.create_load_balancer(Name="inner", Scheme="internal")["LoadBalancers"][0]["LoadBalancerArn"]
        elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=80, DefaultActions=RESPOND)
        made.client("ec2").authorize_security_group_ingress(GroupName="default", IpProtocol="tcp", FromPort=80, ToPort=80, CidrIp="192.168.1.0/24")
        yield made


@pytest.fixture
def terminal(site):
    return terminal_on(site.machines["a"], site)


def test_a_node_that_a_manager_cannot_reach(site, terminal):
    with firewall(site.machines["b"], input="iifname eth0 tcp dport 80 drop"):
        terminal.read(site.manager_daemons[0].log)
        wait_until("it names the port", lambda: re.search(r"worker b: .*80/tcp", terminal.follow('port=%u help="run cais doctor"', succeeds=None)))


def test_floating_addresses(site, terminal):
    terminal.watch("doctor")
    terminal.follow("Run `cais addresses add ADDRESS --api`,", ADDRESS=ADDRESS)
    assert "the API has no floating address" not in terminal.refresh()
    outside = site.machine("office")
    with machines.inside(site.network(outside)):
        wait_until("the API answers there", lambda: harness.fetch((ADDRESS, machines.API_PORT), path="/cais/status"))
    elb = site.client("elbv2")
    assert site.fetch(outside, ADDRESS) is None
    elb.add_tags(ResourceArns=[elb.describe_load_balancers()["LoadBalancers"][0]["LoadBalancerArn"]],
                 Tags=[{"Key": "cais:floating-addresses", "Value": "on"}])
    wait_until("with the tag, so does the internal load balancer", lambda: site.fetch(outside, ADDRESS) == "ok")


def test_a_worker_that_cannot_filter(site):
    ecs, old = site.client(), site.machine("old")
    shutil.copy("/usr/sbin/nft", site.path / "nft")
    (site.path / "old-nft").touch(0o755)
    (site.path / "old-nft").write_text(OLD_NFT.format(site.path / "nft"))
    old.run("mount", "--bind", site.path / "old-nft", "/usr/sbin/nft")
    ecs.create_cluster(clusterName="old")
    old.worker("--cluster", "old")
    (worker,) = wait_until("it has joined", lambda: ecs.list_container_instances(cluster="old")["containerInstanceArns"])
    group = site.client("ec2").create_security_group(GroupName="web", Description="web")["GroupId"]
    terminal = terminal_on(old, site)

    refuse(terminal, lambda: ecs.put_attributes(cluster="old", attributes=[{"name": "security-groups", "value": group, "targetId": worker}]))
    assert "no family bridge" in terminal.follow("there: run `cais worker --check`", succeeds=None)

    ecs.register_task_definition(family="web", networkMode="awsvpc", containerDefinitions=[
        {"name": "web", "image": container_images.make_image(site.path / "busybox"), "memory": 16, "command": ["sleep", "1000"]}])

    def serve(name, **network):
        ecs.create_service(cluster="old", serviceName=name, taskDefinition="web", desiredCount=1, networkConfiguration={
            "awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"], **network}})
        terminal.read(lambda: "\n".join(event["message"] for event in ecs.describe_services(cluster="old", services=[name])["services"][0]["events"]))

    serve("unplaced", securityGroups=[group])
    assert re.search(r"old .*us-east-1a", terminal.follow("%.*s: if `cais workers list`"))
    ecs.delete_service(cluster="old", service="unplaced", force=True)

    network = {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}}
    (task,) = ecs.start_task(cluster="old", containerInstances=[worker], taskDefinition="web", networkConfiguration=network)["tasks"]
    terminal.read(lambda: ecs.describe_tasks(cluster="old", tasks=[task["taskArn"]])["tasks"][0].get("stoppedReason"))
    assert "no family bridge" in terminal.follow("security groups: `cais worker --check`", succeeds=None)


@pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))
def test_the_log_of_a_db_instance_in_another_cluster(site, terminal):
    site.client().create_cluster(clusterName="data")
    site.machine("data").worker("--cluster", "data")
    wait_until("it has joined", lambda: site.client().list_container_instances(cluster="data")["containerInstanceArns"])
    terminal.cais(f"settings set rds-cluster=data rds-image-postgres=oci:{databases.IMAGE}:latest", succeeds=True)
    rds = site.client("rds")
    rds.create_db_instance(DBInstanceIdentifier="shop", Engine="postgres", DBInstanceClass="db.t3.micro", AllocatedStorage=20,
                           MasterUsername="ann", MasterUserPassword="long password")
    terminal.read(lambda: rds.describe_db_instances()["DBInstances"][0]["StatusInfos"][0]["Message"])
    wait_until("it prints the log", lambda: "database" in terminal.follow("Its log: cais logs %s", succeeds=None), bound=120, every=1)
