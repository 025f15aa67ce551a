"""What IAM's policies mean, written after AWS's documentation, to compare server/policy with.

It knows nothing of that code, has its own way for each thing (sets of places, ipaddress, datetime), and takes its time.
"""
import base64
import datetime
import ipaddress
import json
import re

GLOBAL_KEYS = """AssumedRoot CalledVia CalledViaFirst CalledViaLast ChatbotSourceArn CurrentTime
    Ec2InstanceSourcePrivateIPv4 Ec2InstanceSourceVpc EpochTime FederatedProvider MultiFactorAuthAge MultiFactorAuthPresent
    PrincipalAccount PrincipalArn PrincipalIsAWSService PrincipalOrgID PrincipalOrgPaths PrincipalServiceName
    PrincipalServiceNamesList PrincipalType referer RequestedRegion ResourceAccount ResourceOrgID ResourceOrgPaths
    SecureTransport SourceAccount SourceArn SourceIdentity SourceIp SourceOrgID SourceOrgPaths SourceVpc SourceVpcArn SourceVpce
    TagKeys TokenIssueTime UserAgent userid username ViaAWSService VpceAccount VpceOrgID VpceOrgPaths VpcSourceIp""".lower().split()
TAG_KEY = re.compile(r"aws:(principal|request|resource)tag/.+", re.I | re.S)


class Malformed(Exception):
    """The document is no policy."""


def need(true, why):
    if not true:
        raise Malformed(why)


def as_list(value):
    return value if isinstance(value, list) else [value]


# ---- texts with variables and wildcards


def key_is_known(key):
    if not re.fullmatch(r"[A-Za-z0-9-]+:.+", key, re.S):
        return False
    prefix, name = key.lower().split(":", 1)
    return prefix != "aws" or name in GLOBAL_KEYS or bool(TAG_KEY.fullmatch(key))


VARIABLE = re.compile(r"\$\{(?:([*?$])|([^,}]*)(?:, *'([^']*)')?)\}", re.S)


def special_or_not(text):
    return [("wildcard", c) if c in "*?" else c for c in text]


def tokens(text, variables):
    """Literal characters as they are; what is special as tuples."""
    out, at = [], 0
    while variables and "${" in text[at:]:
        begin = text.index("${", at)
        found = VARIABLE.match(text, begin)
        need(found, "a variable is malformed")
        special, key, default = found.groups()
        need(special or key_is_known(key), "a variable is unknown")
        out += [*special_or_not(text[at:begin]), special or ("variable", key, default)]
        at = found.end()
    return out + special_or_not(text[at:])


def value_of(context, key):
    values = [v for name, v in context.items() if name.lower() == key.lower()]
    return values[0] if values else []


def fill_in(pattern, context):
    """The tokens with the values of variables, each character a token; None if one has no value."""
    out = []
    for token in pattern:
        if token[0] == "variable":
            values = value_of(context, token[1])
            value = values[0] if len(values) == 1 else token[2]
            if value is None:
                return None
            out += value
        else:
            out.append(token)
    return out


def as_is(text):
    return text


def matches(pattern, text, context, wild=True, fold=as_is):
    """Walk along the pattern with all places of the text that can be reached."""
    pattern, text = fill_in(pattern, context), fold(text)
    places = {0} if pattern is not None else set()
    for token in pattern or ():
        if not places:
            break
        if wild and token == ("wildcard", "*"):
            places = set(range(min(places), len(text) + 1))
        elif wild and token == ("wildcard", "?"):
            places = {place + 1 for place in places if place < len(text)}
        else:
            places = {place + 1 for place in places if text[place:place + 1] == fold(token[-1])}
    return len(text) in places


def lower(text):
    return re.sub("[A-Z]", lambda found: found[0].lower(), text)


def split_arn(whole):
    """Up to six lists of tokens, or texts."""
    out = []
    while len(out) < 5 and ":" in whole:
        at = whole.index(":")
        out.append(whole[:at])
        whole = whole[at + 1:]
    return [*out, whole]


def matches_arn(pattern, text, context):
    patterns, parts = split_arn(pattern), split_arn(text)
    return len(parts) == 6 and all(matches(p, t, context) for p, t in zip(patterns, parts))


# ---- values of conditions: each reads a text, or returns None


def number(text):
    return float(text) if re.fullmatch(r"-?\d+(\.\d*)?([eE][+-]?\d+)?", text) else None


def moment(text):
    if re.fullmatch(r"\d{4}", text):
        text += "-01-01"
    elif re.fullmatch(r"\d{4}-\d\d", text):
        text += "-01"
    elif re.fullmatch(r"\d+(\.\d+)?", text):
        return float(text)
    if re.fullmatch(r"\d{4}-\d\d-\d\d", text):
        text += "T00:00:00Z"
    if not re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)", text):
        return None
    try:
        return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
    except ValueError:
        return None


def truth(text):
    return {"true": True, "false": False}.get(text.lower())


def address(text):
    try:
        found = ipaddress.ip_address(text)
    except ValueError:
        return None
    return getattr(found, "ipv4_mapped", None) or found


def network(text):
    try:
        found = ipaddress.ip_network(text, strict=False)
    except ValueError:
        return None
    mapped = address(str(found.network_address)) if found.prefixlen >= 96 else None
    return found if mapped is None or mapped.version == found.version else ipaddress.ip_network((mapped, found.prefixlen - 96))


def binary(text):
    try:
        found = base64.b64decode(text, validate=True)
    except ValueError:
        return None
    return found if base64.b64encode(found).decode() == text else None


ORDER = {
    "Equals": lambda a, b: a == b,
    "LessThan": lambda a, b: a < b,
    "LessThanEquals": lambda a, b: a <= b,
    "GreaterThan": lambda a, b: a > b,
    "GreaterThanEquals": lambda a, b: a >= b,
}


def compare(read, relation):
    def test(wanted, text, _):
        value = read(text)
        return value is not None and relation(value, wanted)
    return test


def text_test(wild, fold=as_is):
    return lambda pattern, text, context: matches(pattern, text, context, wild, fold)


READ, TEST = {}, {}  # By operator, without Not: what a policy's value is, and whether a request's fits.
for name, test in {"StringEquals": text_test(False), "StringEqualsIgnoreCase": text_test(False, lower),
                   "StringLike": text_test(True), "ArnEquals": matches_arn, "ArnLike": matches_arn}.items():
    TEST[name] = test
for name, relation in ORDER.items():
    READ["Numeric" + name], TEST["Numeric" + name] = number, compare(number, relation)
    READ["Date" + name], TEST["Date" + name] = moment, compare(moment, relation)
READ["Bool"], TEST["Bool"] = truth, compare(truth, ORDER["Equals"])
READ["BinaryEquals"], TEST["BinaryEquals"] = binary, compare(binary, ORDER["Equals"])
READ["IpAddress"], TEST["IpAddress"] = network, compare(address, lambda a, b: a.version == b.version and a in b)
NEGATED = {
    "StringNotEquals": "StringEquals", "StringNotEqualsIgnoreCase": "StringEqualsIgnoreCase", "StringNotLike": "StringLike",
    "ArnNotEquals": "ArnEquals", "ArnNotLike": "ArnLike", "NumericNotEquals": "NumericEquals", "DateNotEquals": "DateEquals",
    "NotIpAddress": "IpAddress",
}


class Condition:
    def __init__(self, operator, key, values, variables):
        self.name, self.key, self.is_null = operator, key, operator == "Null"
        found = re.fullmatch(r"(ForAnyValue:|ForAllValues:)?(\w+?)(IfExists)?", operator)
        need(found, "no such operator")
        self.set, base, self.if_exists = found.groups()
        need(not self.is_null or operator == "Null", "no such operator")
        self.negated = base in NEGATED
        self.base = "Bool" if self.is_null else NEGATED.get(base, base)
        need(self.base in TEST, "no such operator")
        need(re.fullmatch(r"[^: *?$]+:.+", key, re.S), "no such key")
        need(as_list(values), "no values")
        self.wanted = [self.read(value, variables) for value in as_list(values)]

    def read(self, value, variables):
        if isinstance(value, bool):
            value = str(value).lower()
        need(isinstance(value, (str, int)) or (isinstance(value, float) and self.base.startswith("Numeric")), "no text")
        value = str(value)
        if self.base in READ:
            wanted = READ[self.base](value)
            need(wanted is not None, "a value of another type")
            return wanted
        if self.base.startswith("Arn") and value == "*":
            value = "*:*:*:*:*:*"
        wanted = tokens(value, variables)
        need(not self.base.startswith("Arn") or len(split_arn(wanted)) == 6, "no ARN")
        return wanted

    def fails_closed(self, action):
        """Whether the key is unsupported for the action. The random requests have one key of a served service."""
        prefix, name = self.key.lower().split(":", 1)
        return prefix == "aws" and not key_is_known(self.key) or prefix == "ecs" == action.split(":")[0] and name != "task-cpu"

    def holds(self, context):
        values = value_of(context, self.key)
        if self.is_null:
            return (not values) in self.wanted
        fits = [any(TEST[self.base](wanted, value, context) for wanted in self.wanted) for value in values]
        if self.set == "ForAllValues:":
            return all(fit != self.negated for fit in fits)
        if not values:
            return bool(self.if_exists) or (self.negated and not self.set)
        if self.set == "ForAnyValue:":
            return any(fit != self.negated for fit in fits)
        return any(fits) != self.negated


# ---- statements


USER = re.compile(r"arn:aws:(iam::\d{12}:(user|role)/.+|sts::\d{12}:assumed-role/.+/.+)", re.S)


def principals(value):
    """Pairs of a kind and a name."""
    if value == "*":
        return [("all", "*")]
    need(isinstance(value, dict) and value, "no principal")
    out = []
    for kind, names in value.items():
        need(kind in ("AWS", "Service") and as_list(names), "no such kind of principal")
        for name in as_list(names):
            need(isinstance(name, str), "no text")
            account = re.fullmatch(r"(?:arn:aws:iam::)?(\d{12})(?::root)?", name)
            if kind == "Service":
                need(re.fullmatch(r"[^*?]+\.amazonaws\.com", name, re.S), "no service")
                out.append(("service", name))
            elif name == "*":
                out.append(("all", "*"))
            elif account and name in (account[1], f"arn:aws:iam::{account[1]}:root"):
                out.append(("account", account[1]))
            else:
                need(USER.fullmatch(name) and not re.search(r"[*?]", name), "no principal")
                out.append(("arn", name))
    return out


class Statement:
    ELEMENTS = {"Sid", "Effect", "Action", "NotAction", "Resource", "NotResource", "Principal", "NotPrincipal", "Condition"}

    def __init__(self, json_, kind, variables):
        need(isinstance(json_, dict) and set(json_) <= self.ELEMENTS, "no such element")
        self.kind, self.sid = kind, json_.get("Sid", "")
        need(isinstance(self.sid, str), "Sid")
        need(kind == "resource" or re.fullmatch(r"[A-Za-z0-9]*", self.sid), "Sid")
        need(json_.get("Effect") in ("Allow", "Deny"), "Effect")
        self.denies = json_["Effect"] == "Deny"
        self.actions, self.but_actions = self.pair(json_, "Action", True)
        self.resources, self.but_resources = self.pair(json_, "Resource", kind != "trust")
        self.whom, self.but_whom = self.pair(json_, "Principal", kind != "identity")
        self.actions = [self.action(text) for text in as_list(self.actions)]
        if kind != "trust":
            self.resources = [self.resource(text, variables) for text in as_list(self.resources)]
        if kind != "identity":
            self.whom = principals(self.whom)
            need(not self.but_whom or (self.denies and kind == "resource"), "NotPrincipal")
        need(isinstance(json_.get("Condition", {}), dict), "Condition")
        self.conditions = []
        for operator, tests in json_.get("Condition", {}).items():
            need(isinstance(tests, dict), "Condition")
            Condition(operator, "aws:username", "true" if operator == "Null" else "*", False) if not tests else None
            self.conditions += [Condition(operator, key, values, variables) for key, values in tests.items()]

    @staticmethod
    def pair(json_, name, needed):
        has = [n for n in (name, "Not" + name) if n in json_]
        need(len(has) == (1 if needed else 0), f"{name} or Not{name}")
        need(not needed or json_[has[0]] != [], "empty")
        return (json_[has[0]], has[0] != name) if has else (None, False)

    def action(self, text):
        need(isinstance(text, str), "no text")
        need(re.fullmatch(r"\*|(\*|[A-Za-z0-9-]+):[A-Za-z0-9*?-]+", text), "no action")
        need(self.kind != "trust" or text.lower().startswith("sts:"), "no action of trust")
        return tokens(text.lower(), False)

    @staticmethod
    def resource(text, variables):
        need(isinstance(text, str), "no text")
        pattern = tokens(text, variables)
        if text != "*":
            parts = split_arn(pattern)
            need(text.startswith("arn:") and len(parts) > 2 and (len(parts) == 6 or text.endswith("*")), "no ARN")
            need(not any(token[0] == "variable" for part in parts[:5] for token in part), "an early variable")
            need(parts[2] and all(isinstance(t, str) and t != "$" for t in parts[2]), "a service in part")
        return pattern

    def consent(self, who):
        """How the statement names who asks: "direct", "role", "account" or None."""
        names = set()
        for kind, name in self.whom:
            if kind == "all" or (kind == "service" and name == who["service"]) or (kind == "arn" and name == who["arn"]):
                names.add("direct")
            elif kind == "arn" and name == who["role"]:
                names.add("role")
            elif kind == "account" and who["arn"] and who["arn"].split(":")[4] == name:
                names.add("account")
        if self.but_whom:
            return None if "direct" in names else "direct"
        return next((n for n in ("direct", "role", "account") if n in names), None)

    def applies(self, request):
        """As consent(), if all else applies, too."""
        context = request["keys"]
        if any(matches(p, request["action"].lower(), context) for p in self.actions) == self.but_actions:
            return None
        if self.kind != "trust" and any(matches(p, request["on"], context) for p in self.resources) == self.but_resources:
            return None
        if not all(self.denies if each.fails_closed(request["action"]) else each.holds(context) for each in self.conditions):
            return None
        return "direct" if self.kind == "identity" else self.consent(request)


def unique(pairs):
    need(len({name for name, _ in pairs}) == len(pairs), "an element came twice")
    return dict(pairs)


def parse(text, kind):
    """The statements of a document of kind "identity", "resource" or "trust"."""
    try:
        document = json.loads(text.removeprefix("\ufeff"), object_pairs_hook=unique)
    except json.JSONDecodeError as wrong:
        raise Malformed(str(wrong)) from wrong
    need(isinstance(document, dict) and set(document) <= {"Version", "Id", "Statement"}, "no such element")
    version = document.get("Version", "2008-10-17")
    need(version in ("2008-10-17", "2012-10-17") and isinstance(document.get("Id", ""), str), "Version or Id")
    need(document.get("Statement"), "no statement")
    statements = [Statement(one, kind, version == "2012-10-17") for one in as_list(document["Statement"])]
    sids = [statement.sid for statement in statements if statement.sid]
    need(len(set(sids)) == len(sids), "a Sid came twice")
    return statements


# ---- deciding


def decide(request):
    """Returns the verdict, the part that gave it, and the (policy, statement) pairs that can be named for it."""
    parts = ("identity", "boundary", "session", "resource", "trust")
    said = {}  # part -> (policy, statement, denies, consent) of those that apply
    for part in parts:
        kind = part if part in ("resource", "trust") else "identity"
        policies = [parse(text, kind) for text in request[part]]
        said[part] = [(p, s, one.denies, one.applies(request)) for p, policy in enumerate(policies) for s, one in enumerate(policy)]
    for part in parts:
        denials = [(p, s) for p, s, denies, applies in said[part] if denies and applies]
        if denials:
            return "denied", part, denials

    def allowing(part, consents=("direct",)):
        return [(p, s) for p, s, denies, applies in said[part] if not denies and applies in consents]

    for part in ("resource", "trust"):
        if allowing(part):
            return "allowed", part, allowing(part)
    if request["trust"] and not allowing("trust", ("role", "account")):
        return "not-allowed", "trust", []
    by_role = [part for part in ("resource", "trust") if allowing(part, ("role",))]
    if not by_role and not allowing("identity"):
        return "not-allowed", "identity", []
    for part in ("boundary", "session"):
        if request[part] and not allowing(part):
            return "not-allowed", part, []
    part = by_role[0] if by_role else "identity"
    return "allowed", part, allowing(part, ("direct", "role"))
