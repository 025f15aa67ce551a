"""A random cluster as one worker sees it, and random changes of it."""
import ipaddress

from model import ICMP, ICMPV6, TCP, UDP, Party, meant
from worker import ADDRESS, DEFAULT_GROUP, DEFAULT_VPC, made, number_of

VPCS = [DEFAULT_VPC, made("vpc", 1), made("vpc", 2)]
ZONE_SUBNETS = ["subnet-0ca15aaaaaaaaaaaa", "subnet-0ca15bbbbbbbbbbbb"]
PORTS = [80, 443, 5432, 8080, 8081, 8082]
LISTENERS = [443, 8082]
STRANGERS = ["198.51.100.7", "203.0.113.9", "10.0.1.5", "2001:db8:ffff::7"]
BLOCKS = ["0.0.0.0/0", "0.0.0.0/0", "::/0", "10.0.0.0/16", "10.0.1.0/24", "10.0.1.0/25", "10.64.0.0/10", "10.100.0.0/22", "192.0.2.0/24",
          "198.51.100.0/24", "2001:db8::/56", "2001:db8:ffff::/48", "fd0c:a15::/96"]
PENDING, INBOUND = 1, 2  # network.Isolation
ROUTES = ["0.0.0.0/0", "198.51.100.0/24", "198.0.0.0/8", "::/0"]


def ipv6_of(address):
    return ipaddress.ip_address("fd0c:a15::") + int(address)


class Cluster:
    def __init__(self, chance):
        self.chance = chance
        self.groups = [{"id": DEFAULT_GROUP, "vpc_id": DEFAULT_VPC}] + [{"id": made("sg", i), "vpc_id": VPCS[i % 3]} for i in range(6)]
        self.subnets = [{"id": made("subnet", i), "vpc_id": VPCS[i % 3], "cidr": f"10.0.{i // 2}.0/24",
                         **({"ipv6_cidr": f"2001:db8:0:{i}::/64"} if i > 1 else {})} for i in range(5)]
        self.default_subnet = {"vpc_id": DEFAULT_VPC}
        # The second worker shares the machine of the first, which is the one that is looked at.
        self.peers = [{"seq": i + 1, "worker_id": name, "address": address, "host": {"subnet": number_of(f"10.100.{4 * i}.0")}, "group_ids": []}
                      for i, (name, address) in enumerate([("own", ADDRESS), ("near", "127.1.0.2"), ("far", "192.0.2.3"), ("farther", "192.0.2.4")])]
        self.change_isolation()
        self.nodes, self.others, self.last_address = [], {}, 1
        for group in self.groups:
            group.update(ingress=self.rules(group), egress=self.rules(group))
        for subnet in self.subnets:
            self.change_routes(subnet)
        for _ in range(8):
            self.add_member()

    def rule(self, group):
        protocol = self.chance.choice([-1, -1, TCP, TCP, UDP, ICMP, ICMPV6, 47])
        first, last = sorted(self.chance.choices(PORTS, k=2)) if protocol in (TCP, UDP) else (-1, -1)
        if protocol in (ICMP, ICMPV6):
            first = self.chance.choice([-1, 8 if protocol == ICMP else 128])
        rule = {"protocol": protocol, "from_port": first, "to_port": last}
        if not group:
            return {**rule, "cidr": self.chance.choice(BLOCKS), "deny": self.chance.random() < 0.3}
        if self.chance.random() < 0.5:
            return {**rule, "cidr": self.chance.choice(BLOCKS)}
        return {**rule, "group_id": self.chance.choice(self.groups_of(group["vpc_id"]))}

    def rules(self, group=None):
        return [self.rule(group) for _ in range(self.chance.randrange(8))]

    def groups_of(self, vpc):
        return [group["id"] for group in self.groups if group["vpc_id"] == vpc]

    def attachment(self):
        subnet = self.chance.choice([*self.subnets, *({"id": name, "vpc_id": DEFAULT_VPC} for name in ZONE_SUBNETS)])
        return {"vpc_id": subnet["vpc_id"], "subnet_id": subnet["id"], "public_address": self.chance.random() < 0.4, "ipv6": "ipv6_cidr" in subnet,
                "group_ids": sorted(self.chance.sample(self.groups_of(subnet["vpc_id"]), self.chance.randint(1, 2)))}

    def change_rules(self):
        group = self.chance.choice(self.groups)
        group[self.chance.choice(["ingress", "egress"])] = self.rules(group)

    def change_routes(self, subnet=None):
        (subnet or self.chance.choice(self.subnets))["routes"] = [
            {"cidr": cidr, "nat": (nat := self.chance.random() < 0.5), "internet": not nat} for cidr in ROUTES if self.chance.random() < 0.6]

    def change_acl(self):
        subnet = self.chance.choice([*self.subnets, self.default_subnet])
        subnet.pop("acl", None)
        if self.chance.random() < 0.4:
            subnet["acl"] = {"ingress": self.rules(), "egress": self.rules()}

    def change_worker(self):
        peer = self.chance.choice([self.peers[0], *self.peers])
        peer["group_ids"] = sorted(self.chance.sample(self.groups_of(self.chance.choice(VPCS)), self.chance.randrange(3)))

    def change_isolation(self):
        self.is_part = self.chance.random() < 0.8
        for peer in self.peers:
            peer["host"]["isolation"] = INBOUND if self.is_part else PENDING

    def isolates(self, address):
        """Whether the worker of this task checks its callers' VPC."""
        return any(peer["host"] == {"subnet": int(address) & ~1023, "isolation": INBOUND} for peer in self.peers)

    def change_nodes(self):
        self.nodes = [{"worker_seq": peer["seq"], "attachment": self.attachment(),
                       "listeners": [{"address": peer["address"], "port": port} for port in LISTENERS if self.chance.random() < 0.7]}
                      for peer in self.peers if self.chance.random() < 0.5]

    def add_member(self):
        self.last_address = self.last_address % 1000 + 1
        self.others[ipaddress.ip_address(self.chance.choice(self.peers[1:])["host"]["subnet"] + 1 + self.last_address)] = self.attachment()

    def replace_member(self):
        del self.others[self.chance.choice(sorted(self.others))]
        self.add_member()

    def change(self):
        self.chance.choice([self.change_rules, self.change_rules, self.change_routes, self.change_acl, self.change_worker, self.change_nodes,
                            self.replace_member, self.change_isolation])()

    def layout(self):
        return {"subnets": self.subnets, "default_subnet": self.default_subnet, "groups": self.groups, "nodes": self.nodes}

    def map(self, tasks=()):
        """With a scope, worker.c reduces the map to what these tasks need."""
        own = [{"attachment": task["attachment"] or {}} for task in tasks if task["mode"] != "host"]
        return {"version": {"scope": {}} if self.is_part else {}, "layout": self.layout(), "peers": self.peers, "cohorts": own + [
            {"attachment": attachment, "task_seqs": [int(address)], "addresses": [int(address)]} for address, attachment in self.others.items()]}

    def machine(self, peers, kind, address, **more):
        """The machine of these workers, or one of its bridge containers."""
        attachments = [node["attachment"] for node in self.nodes if node["worker_seq"] in [peer["seq"] for peer in peers]]
        groups = [group for member in [*peers, *attachments] for group in meant(member["group_ids"])]
        return Party(kind, address, attachments=attachments, groups=groups, **more)
