"""What another machine gets from a cluster that `cais setup` has made: HTTPS with a key, and public DNS names.

The tests run on the router, 192.168.1.1, which is not a member.
"""
import json
import os
import re
import shlex
import shutil

import pytest

import advice
import guide
import harness
import machines
import terraform
from harness import wait_until

MISSING = machines.missing() or (None if shutil.which("dig") else "dig is not installed")
pytestmark = pytest.mark.skipif(MISSING is not None, reason=str(MISSING))

OUTSIDER = "192.168.1.1"
KEY = '"$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"'


class Cluster:
    """One manager, and a computer that has followed the start of remote.md."""

    def __init__(self, site, name, flags=""):
        self.machine = site.machines[name]
        self.address = self.machine.address
        self.invitation = guide.shell(self.machine, f"cais setup manager {flags}").stdout
        self.operator = advice.Terminal(machine=self.machine)
        self.own = guide.Terminal(site.path / f"client-of-{name}")
        (self.own.home / "bin/cais").symlink_to(harness.CAIS.resolve())
        self.add_program("aws", f'PATH={shlex.quote(os.environ["PATH"])} exec {harness.AWS} "$@"')
        self.add_program("ssh", f'shift; exec {shlex.join(map(str, self.machine.entry()))} env PATH=/usr/local/bin "$@"')

    def add_program(self, name, script):
        (self.own.home / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.own.home / "bin" / name).chmod(0o755)

    def cais(self, words):
        return guide.shell(self.machine, f"cais {words}", check=False).stdout

    def add_names(self):
        """Return a name in a namespace, and those of an internal and an internet-facing load balancer."""
        key = json.loads(self.cais("keys create test --json"))
        (authority := self.own.home / "ca.pem").write_text(key["authority"])
        session = harness.session(aws_access_key_id=key["key"]["id"], aws_secret_access_key=key["secret"])
        cloud_map, elb = (session.client(name, endpoint_url=key["endpoints"][0], verify=str(authority)) for name in ("servicediscovery", "elbv2"))
        cloud_map.create_private_dns_namespace(Name="shop.local", Vpc="vpc-0ca15000000000000")
        service = cloud_map.create_service(Name="payroll", NamespaceId=cloud_map.list_namespaces()["Namespaces"][0]["Id"],
                                           DnsConfig={"DnsRecords": [{"Type": "A", "TTL": 1}]})["Service"]["Id"]
        cloud_map.register_instance(ServiceId=service, InstanceId="one", Attributes={"AWS_INSTANCE_IPV4": "10.1.2.3"})
        cloud_map.create_private_dns_namespace(Name="any.local", Vpc="any")
        return "payroll.shop.local", *(elb.create_load_balancer(Name=name, Scheme=scheme)["LoadBalancers"][0]["DNSName"]
                                       for name, scheme in (("inner", "internal"), ("outer", "internet-facing")))

    def resolve(self, *words, on=machines):
        return re.search(r"status: (\w+)", on.run("dig", f"@{self.address}", "-p", 4513, *words).stdout)[1]

    def get(self, path, flags="", scheme="https"):
        return self.own.run(f'curl -sS --cacert "$AWS_CA_BUNDLE" {flags} {scheme}://{self.address}:{machines.API_PORT}{path}').stdout

    def call_plainly(self):
        return self.own.run(f"cais managers list --endpoint http://{self.address}:{machines.API_PORT}")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with machines.Machines(tmp_path_factory.mktemp("site") / "site") as made:
        for name in "abc":
            made.machine(name).make_private()
            made.machines[name].file("/usr/local/bin/cais").symlink_to(harness.CAIS.resolve())
        yield made


@pytest.fixture(scope="module")
def cluster(site):
    made = Cluster(site, "a")
    made.reader = guide.Reader("remote.md", {"": made.own})
    made.reader.follow(until="Terraform")
    return made


@pytest.mark.slow
@terraform.needed
def test_terraform_needs_nothing_more(cluster):
    if terraform.provider_version() < 6:
        pytest.skip("the page is for provider 6")
    cluster.own.variables |= {**terraform.UNCOLLECTED, "TF_CLI_ARGS_init": f"-plugin-dir={terraform.INSTALLED / 'plugins'}", "CHECKPOINT_DISABLE": "1"}
    (cluster.own.home / "bin/terraform").symlink_to(terraform.INSTALLED / "bin/terraform")
    cluster.reader.follow(until="Several clusters")


def test_plain_http_is_refused_with_the_way_forward(cluster):
    refused = cluster.call_plainly()
    assert refused.returncode == 1 and "over HTTPS only" in refused.stderr
    cluster.operator.show(refused.stderr)
    assert "AWS_CA_BUNDLE" in cluster.operator.follow("same address. `cais keys create NAME", NAME="bob")
    assert "over HTTPS only" in cluster.get("/v2/", "", "http")  # Before any password is sent.
    assert re.search(r"(?m)^ok +https", cluster.cais("doctor --production"))

    cluster.cais(f"settings set http-clients=10.0.0.0/8,{OUTSIDER}")
    assert cluster.call_plainly().returncode == 0
    assert re.search(r"(?m)^failed +https", cluster.cais("doctor --production"))
    cluster.cais("settings set http-clients=10.0.0.0/8")
    assert cluster.call_plainly().returncode == 1
    cluster.cais("settings unset http-clients")
    assert "not a comma-separated list" in guide.shell(cluster.machine, "cais settings set http-clients=10.0.0.1,", check=False).stderr


def test_the_console_is_not_served_over_plain_http(cluster):
    def status(path, flags="", scheme="http"):
        return cluster.get(path, f"-o /dev/null -w '%{{http_code}} %{{redirect_url}}' {flags}", scheme).strip()

    secure = f"https://{cluster.address}:{machines.API_PORT}/console"
    for path in ("/console", "/console/", "/console/index.html", "/console/manager.json"):
        assert (status(path), status(path, scheme="https")) == (f"302 {secure}", "200")
    assert cluster.get("/", "-L -H 'Accept: text/html' -o /dev/null -w '%{http_code} %{url_effective}'", "http") == f"200 {secure}"
    for header in ("X-Forwarded-Proto: https", "Forwarded: proto=https", "Host: proxy.example", "Host: [::1]", "Host: a@b:1", "Host:"):
        assert status("/console", f"-0 -H '{header}'") == "403", header
    assert "<html" in cluster.machine.run("curl", "-s", "--interface", "127.0.0.1", f"http://{cluster.address}:{machines.API_PORT}/console").stdout

    cluster.cais(f"settings set http-clients={OUTSIDER}")
    assert status("/console") == "200"
    cluster.cais("settings unset http-clients")


def test_metrics_and_the_full_status_need_a_key(cluster):
    for flags, scheme in (("", "https"), ("", "http"), (f"-u {KEY}", "http"), (f'-u "$AWS_ACCESS_KEY_ID:{"x" * 40}"', "https"), ("-u :", "https")):
        assert "/metrics needs HTTPS" in cluster.get("/metrics", flags, scheme)
    assert "# HELP" in cluster.get("/metrics", f"-u {KEY}")
    assert "# HELP" in cluster.machine.run("curl", "-s", f"http://{cluster.address}:{machines.API_PORT}/metrics").stdout
    assert json.loads(cluster.get("/cais/status", scheme="http")) == {"ready": True, "serves": True}
    assert "needs a signed request" in cluster.get("/cais/endpoints")
    assert "does not match" in cluster.own.run("AWS_SECRET_ACCESS_KEY=wrong cais status").stderr
    cluster.operator.show(cluster.own.run("AWS_ACCESS_KEY_ID= cais status").stderr)
    cluster.operator.follow("as printed by `cais keys create", NAME="carl")
    assert "AWS_CA_BUNDLE" in cluster.own.run("cais keys create dora").stdout

    cluster.cais(f"settings set metrics-clients={OUTSIDER}")
    assert "# HELP" in cluster.get("/metrics", scheme="http")
    cluster.cais("settings unset metrics-clients")


def test_only_the_cluster_and_listed_resolvers_get_private_names(site, cluster):
    *private, public = cluster.add_names()
    assert cluster.resolve(public) == cluster.resolve("managers.elb.internal") == "NOERROR"
    assert cluster.resolve(public, "A", "CH") == "REFUSED"
    for name in private:
        assert cluster.resolve(name) == cluster.resolve(name, "+tcp") == cluster.resolve(name, on=site.machines["b"]) == "REFUSED"
        assert cluster.resolve(name, on=cluster.machine) == "NOERROR"
    guide.shell(site.machines["b"], re.search(r"cais setup worker --join.*", cluster.invitation)[0] + " --runtime hollow --no-balancer")
    wait_until("a worker's machine gets what every task does", lambda: cluster.resolve(private[1], on=site.machines["b"]) == "NOERROR")
    assert cluster.resolve("any.local", "SOA", on=site.machines["b"]) == "NOERROR"
    assert cluster.resolve(private[0], on=site.machines["b"]) == "REFUSED", "tasks of other VPCs have that address too"

    cluster.cais("settings set dns-clients=192.168.1.0/30")
    assert {cluster.resolve(name) for name in private} == {"NOERROR"}
    cluster.cais("settings unset dns-clients")


def test_the_doctor_names_the_clients_that_an_upgrade_would_cut_off(site):
    old = Cluster(site, "c", "--max-level 4")
    old.own.run("ssh manager cais keys create ann >ann.env; . ./ann.env")
    name = old.add_names()[0]

    def served():
        return old.call_plainly().returncode == 0, "# HELP" in old.get("/metrics"), old.resolve(name) == "NOERROR"

    wait_until("the manager knows its level", lambda: served() == (True, True, True))
    screen = old.operator.type("cais doctor")
    for finding in (r"\(key CAIS\w+ of ann\) needs the setting http-clients", "needs the setting metrics-clients", "needs the setting dns-clients"):
        assert re.search(rf"its client {OUTSIDER} {finding}", screen), screen
    old.operator.follow("or keep it with `cais settings set", naming="metrics-clients")
    assert "metrics-clients" not in old.cais("doctor")

    guide.shell(old.machine, "cais setup stop manager && sed -i /^max-level/d /etc/cais/manager.conf && cais setup manager")
    wait_until("plain HTTP is refused", lambda: "over HTTPS only" in old.call_plainly().stderr)
    assert served() == (False, True, True)
    assert re.search(r"problem \[access\].*dns-clients lets anyone", old.operator.type("cais doctor"))
    old.operator.follow("need that, or run `cais settings unset")
    assert served() == (False, True, False)
