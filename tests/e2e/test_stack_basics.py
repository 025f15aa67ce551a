"""Small things that published Terraform stacks rely on, and predictive scaling."""
import json
import time

import pytest
from botocore.exceptions import ClientError

from harness import SAMPLE, wait_until

LAB = ("--managers", "3", "--workers", "3", "--runtime", "hollow")
HOUR, DAY = 3600, 86400


def test_a_default_strategy_without_weights_fails_only_when_it_is_used(lab):
    ecs, providers = lab.client(), ["FARGATE", "FARGATE_SPOT"]
    ecs.create_cluster(clusterName="shared", capacityProviders=providers,
                       defaultCapacityProviderStrategy=[{"capacityProvider": name} for name in providers])
    ecs.register_task_definition(family="job", cpu="256", memory="512", containerDefinitions=[{"name": "job", "image": "job"}])
    with pytest.raises(ClientError, match="weight greater than 0"):
        ecs.run_task(cluster="shared", taskDefinition="job")
    with pytest.raises(ClientError, match="weight greater than 0"):
        ecs.create_service(cluster="shared", serviceName="job", taskDefinition="job", desiredCount=0)
    ecs.create_service(cluster="shared", serviceName="job", taskDefinition="job", desiredCount=0, launchType="FARGATE")


def test_public_parameters_can_only_be_read(lab):
    ssm, name = lab.client(service="ssm"), "/aws/service/ecs/optimized-ami/amazon-linux-2023/recommended"
    found = ssm.get_parameters(Names=[name, f"{name}/image_id", f"{name}/other", "/aws/service/aws-for-fluent-bit/stable"])
    whole, image, router = (parameter["Value"] for parameter in found["Parameters"])
    assert json.loads(whole)["image_id"] == image and router == "public.ecr.aws/aws-observability/aws-for-fluent-bit:stable"
    assert ssm.get_parameter(Name=f"arn:aws:ssm:us-east-1::parameter{name}")["Parameter"]["Value"] == whole
    with pytest.raises(ClientError):
        ssm.put_parameter(Name=name, Type="String", Value="mine", Overwrite=True)


def test_regions_and_zones(lab):
    ec2 = lab.client(service="ec2")
    assert [region["RegionName"] for region in ec2.describe_regions(AllRegions=True)["Regions"]] == ["us-east-1"]
    assert not ec2.describe_regions(RegionNames=["eu-west-1"])["Regions"]
    with pytest.raises(ClientError, match="UnsupportedOperation"):
        ec2.describe_vpc_classic_link()
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    zones = [ec2.create_subnet(VpcId=vpc, CidrBlock=f"10.0.{n}.0/24")["Subnet"]["AvailabilityZone"][-1] for n in (1, 3, 4, 2)]
    assert zones == list("babc")


def test_endpoints_hold_what_they_name(lab):
    ec2, name = lab.client(service="ec2"), "com.amazonaws.us-east-1.s3"
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.0.0/24")["Subnet"]["SubnetId"]
    table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    group = ec2.create_security_group(VpcId=vpc, GroupName="g", Description="g")["GroupId"]

    def create(**more):
        return ec2.create_vpc_endpoint(**{"VpcId": vpc, "ServiceName": name, **more})["VpcEndpoint"]["VpcEndpointId"]

    def policy(**more):
        return json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*", **more}]})

    assert len(ec2.describe_vpc_endpoint_services(ServiceNames=[name])["ServiceDetails"]) == 2
    for error, more in [("InvalidServiceName", {"ServiceName": "com.amazonaws.us-east-1.dynamodb"}), ("subnet", {"SubnetIds": [subnet]}),
                        ("PolicyDocument", {"PolicyDocument": policy(Action="s3:Get*")}), ("IpAddressType", {"IpAddressType": "ipv6"}),
                        ("PolicyDocument", {"PolicyDocument": policy(Condition={})}), ("DnsOptions", {"DnsOptions": {"DnsRecordIpType": "ipv6"}})]:
        with pytest.raises(ClientError, match=error):
            create(**more)
    gateway = create(RouteTableIds=[table, table], PolicyDocument=policy())
    interface = create(VpcEndpointType="Interface", SecurityGroupIds=[group])

    (listed,) = ec2.describe_prefix_lists()["PrefixLists"]
    lists = [{"PrefixListId": listed["PrefixListId"]}]
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[{"IpProtocol": "-1", "PrefixListIds": lists}])
    (rule,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"][0]["IpPermissions"]
    assert (rule["PrefixListIds"], rule["IpRanges"]) == (lists, [])

    with pytest.raises(ClientError, match=interface):
        ec2.delete_security_group(GroupId=group)
    ec2.modify_vpc_endpoint(VpcEndpointId=interface, AddSubnetIds=[subnet], RemoveSecurityGroupIds=[group])
    ec2.delete_security_group(GroupId=group)
    with pytest.raises(ClientError, match=interface):
        ec2.delete_subnet(SubnetId=subnet)
    assert ec2.describe_vpc_endpoints(VpcEndpointIds=[gateway])["VpcEndpoints"][0]["RouteTableIds"] == [table]
    ec2.delete_route_table(RouteTableId=table)
    assert ec2.describe_vpc_endpoints(VpcEndpointIds=[gateway])["VpcEndpoints"][0]["RouteTableIds"] == []
    assert [item["ResourceId"] for item in ec2.delete_vpc_endpoints(VpcEndpointIds=[gateway, interface, vpc])["Unsuccessful"]] == [vpc]
    ec2.delete_subnet(SubnetId=subnet)
    ec2.delete_vpc(VpcId=vpc)


def test_last_weeks_load_is_provided_for(lab):
    def call(operation, **members):
        status, answer = lab.post(json.dumps({"ServiceNamespace": "ecs", "ResourceId": "service/default/web",
                                              "ScalableDimension": "ecs:service:DesiredCount", **members}), f"AnyScaleFrontendService.{operation}")
        assert status == 200, answer
        return answer

    def put(name, mode, target):
        metrics = {f"Customized{role}MetricSpecification": {"MetricDataQueries": [
            {"Id": "m", "MetricStat": {"Stat": "Average", "Metric": {"Namespace": "shop", "MetricName": role}}}]} for role in ("Load", "Scaling", "Capacity")}
        call("PutScalingPolicy", PolicyName=name, PolicyType="PredictiveScaling",
             PredictiveScalingPolicyConfiguration={"Mode": mode, "MetricSpecifications": [{"TargetValue": target, **metrics}]})

    def forecast():
        return call("GetPredictiveScalingForecast", PolicyName="watch", StartTime=hour, EndTime=hour + DAY)["CapacityForecast"]["Values"]

    hour, ecs = int(time.time()) // HOUR * HOUR, lab.client()
    ecs.register_task_definition(**json.loads(SAMPLE.read_text()))
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=1)
    call("RegisterScalableTarget", MinCapacity=1, MaxCapacity=9)
    put("watch", "ForecastOnly", 10)
    assert forecast() == []
    history = {hour - 7 * DAY: 900, hour - 7 * DAY + HOUR: 900, hour - DAY: 100, hour - DAY + 5 * HOUR: 300}
    lab.client(service="cloudwatch").put_metric_data(Namespace="shop", MetricData=[
        {"MetricName": name, "Timestamp": at, "Value": value}
        for at, load in history.items() for name, value in {"Load": load, "Scaling": load / 10, "Capacity": 2}.items()])
    assert forecast() == [18, 18, 6]
    put("act", "ForecastAndScale", 50)
    lab.cais("kill", "leader")
    wait_until("the next leader scales by the forecast", lambda: lab.service()["desiredCount"] == 4)
    assert "policy act: the forecast" in call("DescribeScalingActivities")["ScalingActivities"][0]["Cause"]
