"""Tasks on two machines are reachable at public addresses, from a pool or their worker's own, and reach each other by IPv6."""
import json
import types

import pytest

import container_images
import harness
import machines
from harness import wait_until

POOL = "192.168.1.100"
SERVE = """mkdir /tmp/www; cd /tmp/www
until wget -qO index.html $ECS_CONTAINER_METADATA_URI_V4; do sleep 0.02; done
exec httpd -f -p 80 -h /tmp/www"""

pytestmark = pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))


def make_subnet(ec2):
    """Create a public subnet with IPv4 and IPv6."""
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16", AmazonProvidedIpv6CidrBlock=True)["Vpc"]
    block = vpc["Ipv6CidrBlockAssociationSet"][0]["Ipv6CidrBlock"].replace("/56", "/64")
    subnet = ec2.create_subnet(VpcId=vpc["VpcId"], CidrBlock="10.0.1.0/24", Ipv6CidrBlock=block, AvailabilityZone="us-east-1a")["Subnet"]
    gateway = ec2.create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
    ec2.attach_internet_gateway(InternetGatewayId=gateway, VpcId=vpc["VpcId"])
    table = ec2.create_route_table(VpcId=vpc["VpcId"])["RouteTable"]["RouteTableId"]
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="0.0.0.0/0", GatewayId=gateway)
    ec2.associate_route_table(RouteTableId=table, SubnetId=subnet["SubnetId"])
    return subnet


def make_group(ec2, vpc_id, name):
    """Create a security group that admits its own members and the router."""
    group = ec2.create_security_group(GroupName=name, Description=name, VpcId=vpc_id)["GroupId"]
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[{
        "IpProtocol": "tcp", "FromPort": 80, "ToPort": 80,
        "UserIdGroupPairs": [{"GroupId": group}], "IpRanges": [{"CidrIp": "192.168.1.1/32"}]}])
    return group


def run_on(site, provider, name, **request):
    """Only Fargate tasks may request public addresses, so the machine is selected by its pool."""
    answer = site.client().run_task(capacityProviderStrategy=[{"capacityProvider": provider, "weight": 1}], startedBy=name, **request)
    assert not answer["failures"]
    return site.running(1, startedBy=name)[0]


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """`pooled` and `late` run on a, whose pool has one address, and `shared` on b, which has no pool."""
    path = tmp_path_factory.mktemp("public")
    image = container_images.make_image(path / "image")
    with machines.Machines(path) as site:
        a, b = site.machine("a"), site.machine("b")
        site.managers(a)
        a.worker("--capacity-provider", "FARGATE", "--public-addresses", POOL)
        b.worker("--capacity-provider", "FARGATE_SPOT")
        ecs, ec2 = site.client(), site.client("ec2")
        for mode in ("awsvpc", "bridge"):
            ecs.register_task_definition(family=mode, networkMode=mode, cpu="256", memory="512", containerDefinitions=[
                {"name": "web", "image": image, "memory": 64, "command": ["sh", "-c", SERVE], "stopTimeout": 1,
                 "portMappings": [{"containerPort": 80, "hostPort": 80}]}])
        ecs.put_cluster_capacity_providers(cluster="default", capacityProviders=["FARGATE", "FARGATE_SPOT"],
                                           defaultCapacityProviderStrategy=[{"capacityProvider": "FARGATE", "weight": 1}])
        wait_until("both workers are there", lambda: site.run_cais("workers", "list").count("FARGATE") == 2)
        subnet = make_subnet(ec2)

        def network(group, public="ENABLED"):
            return {"awsvpcConfiguration": {"subnets": [subnet["SubnetId"]], "securityGroups": [group], "assignPublicIp": public}}
        web, other = (make_group(ec2, subnet["VpcId"], name) for name in ("web", "other"))
        pooled = run_on(site, "FARGATE", "pooled", taskDefinition="awsvpc", networkConfiguration=network(web))
        shared = run_on(site, "FARGATE_SPOT", "shared", taskDefinition="awsvpc", networkConfiguration=network(web))
        late = run_on(site, "FARGATE", "late", taskDefinition="awsvpc", networkConfiguration=network(other))
        yield types.SimpleNamespace(site=site, a=a, b=b, ecs=ecs, ec2=ec2, pooled=pooled, shared=shared, late=late,
                                    private=network(web, "DISABLED"))


def public_address_of(world, task):
    (interface_id,) = (each["value"] for each in task["attachments"][0]["details"] if each["name"] == "networkInterfaceId")
    (interface,) = world.ec2.describe_network_interfaces(NetworkInterfaceIds=[interface_id])["NetworkInterfaces"]
    return interface["Association"]["PublicIp"]


def bindings_of(world, task):
    (container,) = world.ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"][0]["containers"]
    return [(each["bindIP"], each["hostPort"], each["containerPort"]) for each in container["networkBindings"]]


def ipv6_of(task):
    return task["containers"][0]["networkInterfaces"][0]["ipv6Address"]


def await_answer(task, fetch):
    """Return the container's response, which is its metadata."""
    def answer():
        metadata = json.loads(fetch() or "{}")
        return metadata.get("Labels", {}).get("com.amazonaws.ecs.task-arn") == task["taskArn"] and metadata
    return wait_until(f"{machines.id_of(task)} answers", answer)


def test_tasks_are_reached_at_an_address_of_the_pool_or_of_their_worker(world):
    for task, address in ((world.pooled, POOL), (world.shared, world.b.address), (world.late, world.a.address)):
        assert public_address_of(world, task) == address
        assert bindings_of(world, task) == ([] if address == POOL else [(address, 80, 80)])
        metadata = await_answer(task, lambda: harness.fetch((address, 80)))
        assert metadata["Networks"][0]["IPv4Addresses"] == [machines.address_of(task)]
    (line,) = (line for line in world.a.agent.log().splitlines() if "network.public" in line)
    assert machines.id_of(world.late) in line and "is exhausted" in line


def test_a_group_lets_its_members_in_at_private_addresses_alone(world):
    for caller, called, public in ((world.shared, world.pooled, POOL), (world.pooled, world.shared, world.b.address)):
        await_answer(called, lambda: world.site.fetch(caller, machines.address_of(called)))
        assert world.site.fetch(caller, public, timeout=0.5) is None


def test_ipv6_leads_to_another_machine_as_far_as_groups_allow(world):
    address = ipv6_of(world.shared)
    metadata = await_answer(world.shared, lambda: world.site.fetch(world.pooled, address))
    assert metadata["Networks"][0]["IPv6Addresses"] == [address]
    assert world.site.fetch(world.late, address, timeout=0.5) is None
    assert world.site.fetch(world.late, ipv6_of(world.pooled), timeout=0.5) is None  # On the same bridge.


def test_cloud_map_has_ipv6_addresses(world):
    names = world.site.client("servicediscovery")
    names.create_private_dns_namespace(Name="internal", Vpc="any")
    registry = names.create_service(Name="web", NamespaceId=names.list_namespaces()["Namespaces"][0]["Id"],
                                    DnsConfig={"DnsRecords": [{"Type": "A", "TTL": 1}, {"Type": "AAAA", "TTL": 1}]})["Service"]
    world.ecs.create_service(serviceName="web", taskDefinition="awsvpc", desiredCount=1, networkConfiguration=world.private,
                             serviceRegistries=[{"registryArn": registry["Arn"]}])
    (task,) = world.site.running(1, serviceName="web")
    wait_until("the name has the address", lambda: machines.run(
        "dig", "+short", "-p", 4513, f"@{world.a.address}", "web.internal", "AAAA").stdout.split() == [ipv6_of(task)])


def test_a_task_makes_way_for_one_that_names_its_port(world):
    world.ec2.authorize_security_group_ingress(GroupName="default", IpProtocol="tcp", FromPort=80, ToPort=80, CidrIp="192.168.1.1/32")
    fixed = run_on(world.site, "FARGATE_SPOT", "fixed", taskDefinition="bridge")
    await_answer(fixed, lambda: harness.fetch((world.b.address, 80)))
    port = wait_until("another port is shown", lambda: next((port for _, port, _ in bindings_of(world, world.shared) if port != 80), None))
    await_answer(world.shared, lambda: harness.fetch((world.b.address, port)))


def test_an_address_goes_with_its_task(world):
    world.ecs.stop_task(task=world.pooled["taskArn"])
    wait_until("the machine does not answer for it", lambda: not world.a.run("ip", "neighbour", "show", "proxy").stdout)
    assert harness.fetch((POOL, 80), timeout=0.5) is None
