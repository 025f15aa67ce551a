"""Services with virtual addresses in the namespace shop.local, on a site of machines.py."""
import socket

import harness
import machines
from harness import wait_until

IDLE = "exec sleep 10000"


class Shop:
    """All tasks are in one security group, which admits itself."""

    def __init__(self, site, image):
        self.site, self.image = site, image
        self.ecs, self.ec2, self.names = site.client(), site.client("ec2"), site.client("servicediscovery")
        operation = self.names.create_private_dns_namespace(Name="shop.local", Vpc="any")["OperationId"]
        self.namespace = self.names.get_operation(OperationId=operation)["Operation"]["Targets"]["NAMESPACE"]
        self.group = self.ec2.create_security_group(GroupName="shop", Description="shop")["GroupId"]
        self.admit(self.group)

    def admit(self, group):
        self.ec2.authorize_security_group_ingress(GroupId=self.group, IpPermissions=[{"IpProtocol": "-1", "UserIdGroupPairs": [{"GroupId": group}]}])

    def network(self, group=None):
        return {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"], "securityGroups": [group or self.group]}}

    def define(self, family, script, mode="awsvpc", **container):
        self.ecs.register_task_definition(family=family, networkMode=mode, containerDefinitions=[{
            "name": family, "image": self.image, "memoryReservation": 8, "command": ["sh", "-c", script], "stopTimeout": 2,
            "dnsSearchDomains": ["shop.local"], "linuxParameters": {"initProcessEnabled": True}, **container}])
        return family

    def name(self, name, record="A"):
        return self.names.create_service(Name=name, NamespaceId=self.namespace, DnsConfig={"DnsRecords": [{"Type": record, "TTL": 1}]})["Service"]

    def service(self, family, on=None, **more):
        """Create a service, and return its virtual address."""
        if on:
            more["placementConstraints"] = [{"type": "memberOf", "expression": f"ec2InstanceId == {on}"}]
        service = self.ecs.create_service(
            serviceName=family, taskDefinition=family, networkConfiguration=self.network(), tags=[{"key": "cais:virtual-address", "value": "on"}],
            serviceRegistries=[{"registryArn": self.name(family)["Arn"]}], **more)["service"]
        return service["events"][-1]["message"].removeprefix(f"(service {family}) has the virtual address ").removesuffix(".")

    def start(self, family, *workers, group=None):
        return self.site.start_tasks(*workers, taskDefinition=family, networkConfiguration=self.network(group))

    def settle(self, name):
        """Wait until a deployment is complete, and the tasks that it replaced are gone."""
        def settled():
            (service,) = self.ecs.describe_services(services=[name])["services"]
            arns = self.ecs.list_tasks(serviceName=name, desiredStatus="STOPPED")["taskArns"]
            return [each["rolloutState"] for each in service["deployments"]] == ["COMPLETED"] and (
                not arns or all(task["lastStatus"] == "STOPPED" for task in self.ecs.describe_tasks(tasks=arns)["tasks"]))
        wait_until(f"{name} has settled", settled)

    def socket(self, task, kind=socket.SOCK_STREAM, timeout=harness.HANG_S):
        with machines.inside(self.site.network(task)):
            opened = socket.socket(socket.AF_INET, kind)
        opened.settimeout(timeout)
        return opened
