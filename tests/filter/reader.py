"""Says what the output of `nft -j list ruleset` does to a packet. It knows nftables (libnftables-json(5)), and nothing of Cais.

A packet is a dict. Its keys are "PROTOCOL FIELD" for headers, "meta KEY" and "ct KEY"; it lacks those of headers that it lacks.
An expression that this does not know is an error.
"""
import ipaddress

NUMBERS = {
    "tcp": 6, "udp": 17, "icmp": 1, "ipv6-icmp": 58, "gre": 47, "syn": 2, "ack": 16, "redirect": 5, "echo-reply": 0,
    "nd-neighbor-solicit": 135, "nd-neighbor-advert": 136, "nd-redirect": 137, "net-unreachable": 0, "no-route": 0}
ECHO_REQUEST = {"icmp": 8, "icmpv6": 128}


class Absent(Exception):
    """The packet has no such field, so the rule does not match."""


def constant(value):
    if isinstance(value, dict) and "concat" in value:
        return tuple(constant(part) for part in value["concat"])
    if not isinstance(value, str):
        return value
    try:
        return ipaddress.ip_address(value)
    except ValueError:
        return NUMBERS.get(value, value)


def key_of(expression):
    ((kind, what),) = expression.items()
    if kind == "payload":
        return f"{what['protocol']} {what['field']}" if "protocol" in what else f"@{what['base']},{what['offset']},{what['len']}"
    assert kind in ("meta", "ct"), expression
    return " ".join([kind, *([what["dir"]] if "dir" in what else []), what["key"]])


def value_of(expression, packet):
    if isinstance(expression, list):
        return sum(map(constant, expression))
    if not isinstance(expression, dict):
        return constant(expression)
    if "concat" in expression:
        return tuple(value_of(part, packet) for part in expression["concat"])
    if "&" in expression:
        value, mask = (value_of(part, packet) for part in expression["&"])
        return type(value)(int(value) & int(mask))
    if "|" in expression:
        return value_of(expression["|"][0], packet) | value_of(expression["|"][1], packet)
    if key_of(expression) not in packet:
        raise Absent
    return packet[key_of(expression)]


class Table:
    def __init__(self):
        self.sets, self.chains = {}, {}

    def holds(self, right, value, left):
        if isinstance(right, str) and right.startswith("@"):
            return value in self.sets[right[1:]]
        if right == "echo-request":
            return value == ECHO_REQUEST[left["payload"]["protocol"]]
        if isinstance(right, dict) and "prefix" in right:
            return value in ipaddress.ip_network((right["prefix"]["addr"], right["prefix"]["len"]))
        if isinstance(right, dict) and "range" in right:
            return constant(right["range"][0]) <= value <= constant(right["range"][1])
        assert not isinstance(right, (dict, list)), right
        return value == constant(right)

    def matches(self, match, packet):
        value, right = value_of(match["left"], packet), match["right"]
        if match["op"] == "in":
            return bool(set(value) & set(right if isinstance(right, list) else [right]))
        assert match["op"] in ("==", "!="), match
        return self.holds(right, value, match["left"]) == (match["op"] == "==")

    def verdict_of(self, rule, packet):
        for statement in rule:
            ((kind, what),) = statement.items()
            if kind == "match":
                if not self.matches(what, packet):
                    return None
            elif kind == "mangle":
                packet[key_of(what["key"])] = value_of(what["value"], packet)
            elif kind == "vmap":
                return self.sets[what["data"][1:]].get(value_of(what["key"], packet))
            else:
                assert kind in ("accept", "drop", "return", "jump", "goto"), statement
                return statement
        return None

    def run(self, chain, packet):
        """"accept", "drop", or None if the chain comes to no end."""
        for rule in self.chains[chain]:
            try:
                verdict = self.verdict_of(rule, packet)
            except Absent:
                continue
            if not verdict:
                continue
            ((kind, what),) = verdict.items()
            end = self.run(what["target"], packet) if kind in ("jump", "goto") else None if kind == "return" else kind
            if end or kind != "jump":
                return end
        return None


class Ruleset:
    def __init__(self, listing, prefix):
        """Of the tables whose names begin so."""
        self.tables, self.hooks = {}, []
        for entry in listing["nftables"]:
            ((kind, what),) = entry.items()
            if not what.get("table", "").startswith(prefix):
                continue
            table = self.tables.setdefault((what["family"], what["table"]), Table())
            if kind == "set":
                table.sets[what["name"]] = {constant(element) for element in what.get("elem", [])}
            elif kind == "map":
                table.sets[what["name"]] = {constant(key): verdict for key, verdict in what.get("elem", [])}
            elif kind == "rule":
                table.chains.setdefault(what["chain"], []).append(what["expr"])
            else:
                assert kind == "chain" and what.get("policy", "accept") == "accept", entry
                table.chains.setdefault(what["name"], [])
                if "hook" in what:
                    self.hooks.append((what["prio"], what["family"], what["hook"], table, what["name"]))
        self.hooks.sort(key=lambda hook: hook[0])

    def passes(self, family, hook, packet, priorities=range(-1000, 1000)):
        """Whether no chain at this hook drops the packet, which they may change."""
        return all(table.run(chain, packet) != "drop" for priority, its_family, its_hook, table, chain in self.hooks
                   if (its_family, its_hook) == (family, hook) and priority in priorities)
