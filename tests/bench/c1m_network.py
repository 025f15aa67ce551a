"""The network of c1m_awsvpc: one VPC with a subnet in each zone, and applications of 20 services with four security groups.

    service     its group admits
    web         the load balancers' group; its tasks are the targets of a target group
    api         web
    db          api and db
    17 others   web

All groups allow all outbound traffic. Tasks are spread, so nearly every worker needs the addresses of every web service.
"""
import common

SERVICES_OF_APPLICATION = 20
APPLICATIONS_OF_BALANCER = 10
PORT = 8080


class Network:
    def __init__(self, address, zones, services):
        """Create everything. Each zone must have a worker."""
        self.ec2, self.elb = common.client(address, "ec2"), common.client(address, "elbv2")
        self.vpc = self.ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
        self.subnets = [self.ec2.create_subnet(VpcId=self.vpc, CidrBlock=f"10.0.{64 * number}.0/18", AvailabilityZone=zone)["Subnet"]["SubnetId"]
                        for number, zone in enumerate(zones)]
        self.front = self.group("balancers")
        self.ec2.authorize_security_group_ingress(GroupId=self.front, IpProtocol="tcp", FromPort=1000, ToPort=2000, CidrIp="0.0.0.0/0")
        self.of_probes = self.placed_in(self.group("probes"))
        self.balancers = []
        self.of_services = []  # What CreateService needs.
        self.applications = -(-services // SERVICES_OF_APPLICATION)
        for number in range(self.applications):
            self.add_application(number)

    def group(self, name):
        return self.ec2.create_security_group(VpcId=self.vpc, GroupName=name, Description=name)["GroupId"]

    def placed_in(self, group):
        return {"networkConfiguration": {"awsvpcConfiguration": {"subnets": self.subnets, "securityGroups": [group]}}}

    def target_group(self, number):
        if number % APPLICATIONS_OF_BALANCER == 0:
            self.balancers += self.elb.create_load_balancer(Name=f"b{number}", Scheme="internal", Subnets=self.subnets,
                                                            SecurityGroups=[self.front])["LoadBalancers"]
        arn = self.elb.create_target_group(Name=f"web{number}", Protocol="HTTP", Port=PORT, VpcId=self.vpc,
                                           TargetType="ip")["TargetGroups"][0]["TargetGroupArn"]
        self.elb.create_listener(LoadBalancerArn=self.balancers[-1]["LoadBalancerArn"], Protocol="HTTP", Port=1024 + number,
                                 DefaultActions=[{"Type": "forward", "TargetGroupArn": arn}])
        return arn

    def add_application(self, number):
        web, api, db, others = (self.group(f"{name}{number}") for name in ("web", "api", "db", "others"))
        for group, callers in ((web, [self.front]), (api, [web]), (db, [api, db]), (others, [web])):
            self.ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[
                {"IpProtocol": "tcp", "FromPort": PORT, "ToPort": PORT, "UserIdGroupPairs": [{"GroupId": caller} for caller in callers]}])
        targets = {"loadBalancers": [{"targetGroupArn": self.target_group(number), "containerName": "one", "containerPort": PORT}]}
        self.of_services += [self.placed_in(web) | targets, *map(self.placed_in, [api, db] + [others] * (SERVICES_OF_APPLICATION - 3))]


def definition(plain):
    return plain | {"networkMode": "awsvpc",
                    "containerDefinitions": [each | {"portMappings": [{"containerPort": PORT}]} for each in plain["containerDefinitions"]]}
