"""Which packets are to pass, by AWS's rules as docs/reference/security-groups.md has them. It knows nothing of nftables."""
import dataclasses
import ipaddress

from worker import DEFAULT_GROUP, DEFAULT_VPC

TCP, UDP, ICMP, ICMPV6 = 6, 17, 1, 58
CLUSTER = ipaddress.ip_network("10.64.0.0/10")


@dataclasses.dataclass
class Party:
    """One end of a packet."""
    kind: str  # task, container, machine or stranger.
    address: object
    is_own: bool = False  # It is on the worker's machine.
    attachments: list = dataclasses.field(default_factory=list)  # A task's one, or those of a machine's load balancers.
    groups: list = dataclasses.field(default_factory=list)
    network: dict = None  # What the worker has made for it.
    isolates: bool = False  # A task of another worker, which checks the VPC of callers.


@dataclasses.dataclass
class Packet:
    source: Party
    destination: Party
    protocol: int
    port: int  # Or ICMP's type.
    is_new: bool
    by_public_address: bool = False
    guards: list = None  # The groups that guard the port of the machine to which it goes.


def is_made(name):
    return "-0ca16" in name


def meant(groups):
    return [group if is_made(group) else DEFAULT_GROUP for group in groups] or [DEFAULT_GROUP]


class Model:
    def __init__(self, layout, worker_groups, isolates):
        self.isolates = isolates
        self.groups = {group["id"]: group for group in layout["groups"]}
        self.subnets = {subnet["id"]: subnet for subnet in layout["subnets"]}
        self.default_subnet = {**layout["default_subnet"], "cidr": str(CLUSTER)}
        self.worker_groups = worker_groups

    def subnet_of(self, attachment):
        return self.subnets.get(attachment["subnet_id"], self.default_subnet)

    def names(self, rule, vpc, party, by_address_alone):
        if "group_id" in rule:
            return not by_address_alone and rule["group_id"] in party.groups
        block = ipaddress.ip_network(rule["cidr"])
        if block.version != party.address.version:
            return False
        key = "cidr" if block.version == 4 else "ipv6_cidr"
        subnets = [] if by_address_alone else [self.subnet_of(attachment) for attachment in party.attachments]
        return party.address in block or any(
            subnet["vpc_id"] == vpc and key in subnet and ipaddress.ip_network(subnet[key]).subnet_of(block) for subnet in subnets)

    def applies(self, rule, vpc, packet, party, by_address_alone=False):
        if rule["protocol"] not in (-1, packet.protocol):
            return False
        if rule["protocol"] in (TCP, UDP) and not rule["from_port"] <= packet.port <= rule["to_port"]:
            return False
        if rule["protocol"] in (ICMP, ICMPV6) and rule["from_port"] not in (-1, packet.port):
            return False
        return self.names(rule, vpc, party, by_address_alone)

    def groups_allow(self, groups, direction, packet, other, by_address_alone=False):
        return any(self.applies(rule, self.groups[group]["vpc_id"], packet, other, by_address_alone)
                   for group in meant(groups) for rule in self.groups[group][direction])

    def acl_allows(self, attachment, direction, packet, other):
        subnet = self.subnet_of(attachment)
        if "acl" not in subnet or any(its["subnet_id"] == attachment["subnet_id"] for its in other.attachments):
            return True
        return next((not rule["deny"] for rule in subnet["acl"][direction] if self.applies(rule, subnet["vpc_id"], packet, other)), False)

    def route_to(self, subnet, address):
        routes = [route for route in subnet["routes"] if address in ipaddress.ip_network(route["cidr"])]
        return max(routes, key=lambda route: ipaddress.ip_network(route["cidr"]).prefixlen, default={"nat": False, "internet": False})

    def has_way(self, attachment, direction, packet, other):
        if not is_made(attachment["subnet_id"]):
            return True
        route = self.route_to(self.subnet_of(attachment), other.address)
        if direction == "ingress" and packet.by_public_address:
            return route["internet"]
        if other.kind == "stranger":
            return direction == "egress" and (route["nat"] or (route["internet"] and attachment["public_address"]))
        if direction == "egress" and other.isolates:
            return True
        return other.kind != "task" or attachment["vpc_id"] in (DEFAULT_VPC, other.attachments[0]["vpc_id"])

    def task_allows(self, task, direction, packet, other):
        (attachment,) = task.attachments
        return self.acl_allows(attachment, direction, packet, other) and (
            not packet.is_new or (self.has_way(attachment, direction, packet, other) and self.groups_allow(
                attachment["group_ids"], direction, packet, other, direction == "ingress" and packet.by_public_address)))

    def may_leave(self, packet):
        source, destination = packet.source, packet.destination
        if source.is_own and source.kind == "task":
            return self.task_allows(source, "egress", packet, destination)
        if source.kind == "container" and destination.kind != "container" and self.worker_groups and packet.is_new:
            return self.groups_allow(self.worker_groups, "egress", packet, destination)
        return True

    def may_arrive(self, packet):
        source, destination = packet.source, packet.destination
        if self.isolates and packet.is_new and source.kind == "task" and destination.network and not packet.by_public_address:
            vpc = destination.attachments[0]["vpc_id"] if destination.kind == "task" else DEFAULT_VPC
            if not source.is_own and source.attachments[0]["vpc_id"] != vpc:
                return False
        if destination.is_own and destination.kind == "task":
            return self.task_allows(destination, "ingress", packet, source)
        guards = self.worker_groups if destination.kind == "container" and source.kind != "container" else packet.guards
        return not guards or not packet.is_new or self.groups_allow(guards, "ingress", packet, source)

    def passes(self, packet):
        """As far as this worker is concerned."""
        return self.may_leave(packet) and self.may_arrive(packet)
