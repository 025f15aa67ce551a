"""Requested certificates are issued and renewed, by the private authority and by Pebble, and HAProxy serves them."""
import contextlib
import email.utils
import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import time

import pytest

import harness
import managers
import outside
from harness import wait_until

MISSING = [name for name in ("haproxy", "nginx", "pebble", "acme-tiny") if not shutil.which(name)]
pytestmark = pytest.mark.skipif(bool(MISSING), reason=f"not installed: {MISSING}")

HOUR_S, DAY_S = 3600, 86400
NAME, OTHER_NAME = "shop.example.test", "www.example.test"
AUTHORITY = "arn:aws:acm-pca:us-east-1:000000000000:certificate-authority/cluster"


def self_signed(path, name, days):
    """Write PATH.pem and PATH.key. `name` is a subjectAltName."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", str(days),
                    "-subj", "/CN=test", "-addext", f"subjectAltName={name}", "-keyout", f"{path}.key", "-out", f"{path}.pem"],
                   check=True, stderr=subprocess.DEVNULL)


class Site(managers.Managers):
    """Managers and a load balancer node, on a wall clock that only the test moves."""

    def __init__(self, path):
        super().__init__(path)
        self.node, self.http_port, self.https_port = self.host("w9"), self.port + 4, self.port + 5
        self.clock = self.path / "clock"
        self.clock.touch()
        self.now = int(time.time())
        self.advance(HOUR_S)  # Certificates that are created on the real clock during the test are valid.
        self.environment = dict.fromkeys(("m1", "m2", "m3", "w9"), {
            "LD_PRELOAD": str(harness.CAIS.parent / "tests" / "libcrash_clock.so"), "TEST_CLOCK_FILE": str(self.clock), "no_proxy": "*"})
        self.more = ["--backup-schedule", "off", "--metrics-every-ms", 1000]

    def advance(self, seconds):
        self.now += seconds
        os.utime(self.clock, (self.now, self.now))

    def connect(self):
        endpoint = f"http://{self.api(self.leader())}"
        self.acm, self.elb, self.cloudwatch = (harness.client(endpoint, name) for name in ("acm", "elbv2", "cloudwatch"))

    def up(self):
        self.three()
        self.connect()
        self.worker("w9", "--token-file", self.path / "m1" / "worker.token", "--balancer", self.node)
        wait_until("the worker is registered", lambda: "worker.registered" in self.log("w9"))
        self.balancer = self.elb.create_load_balancer(Name="shop")["LoadBalancers"][0]["LoadBalancerArn"]

    def end(self):
        super().end()
        for process in harness.processes_naming(str(self.path / "w9")):  # HAProxy outlives its agent.
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(process.split()[0]), signal.SIGKILL)

    def replace_leader(self):
        old = self.leader()
        self.kill(old)
        self.connect()
        self.again(old)

    def request(self, name=NAME, **more):
        return self.acm.request_certificate(DomainName=name, **more)["CertificateArn"]

    def describe(self, arn):
        return self.acm.describe_certificate(CertificateArn=arn)["Certificate"]

    def wait_for(self, arn, **members):
        wait_until(f"the certificate has {members}", lambda: members.items() <= self.describe(arn).items())

    def metric(self, name, arn):
        return next((value for series, value in harness.exposed(self.api(self.leader())).items()
                     if series.startswith(f'cais_acm_certificate_{name}{{arn="{arn}"')), None)

    def days_in_cloudwatch(self, arn):
        points = self.cloudwatch.get_metric_statistics(
            Namespace="AWS/CertificateManager", MetricName="DaysToExpiry", Dimensions=[{"Name": "CertificateArn", "Value": arn}],
            StartTime=self.now - 300, EndTime=self.now + 60, Period=60, Statistics=["Minimum"])["Datapoints"]
        return {point["Minimum"] for point in points}

    def listen_https(self, arn):
        self.elb.create_listener(LoadBalancerArn=self.balancer, Protocol="HTTPS", Port=self.https_port, Certificates=[{"CertificateArn": arn}],
                                 DefaultActions=[{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])
        wait_until("the listener serves", self.served)

    def served(self):
        return ssl.get_server_certificate((self.node, self.https_port), timeout=harness.HANG_S)

    def verify(self, root, name=NAME):
        """Connect as a strict client whose clock is the cluster's, and which trusts only `root`."""
        (self.path / "root.pem").write_text(root)
        done = subprocess.run(["openssl", "s_client", "-connect", f"{self.node}:{self.https_port}", "-servername", name, "-brief",
                               "-CAfile", self.path / "root.pem", "-attime", str(self.now), "-verify_hostname", name, "-x509_strict",
                               "-verify_return_error"], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=harness.HANG_S)
        assert "Verification: OK" in done.stderr, done.stderr

    def get(self, host, path):
        with contextlib.closing(http.client.HTTPConnection(self.node, self.http_port, timeout=harness.HANG_S)) as connection:
            connection.request("GET", path, headers={"Host": host})
            return connection.getresponse().status


class Pebble:
    """An ACME server, and a DNS server that resolves every name to the site's node."""

    def __init__(self, site):
        self.site, self.host, self.port = site, site.host("w20"), site.port
        self.files = site.path / "pebble"
        self_signed(self.files, f"IP:{self.host}", 3650)
        site.more += ["--acme-server", f"https://{self.host}:{self.port}/dir", "--acme-authority", f"{self.files}.pem"]

    @contextlib.contextmanager
    def running(self, validity_s, **variables):
        """Yield the root certificate. Each run has a new one, and no accounts."""
        api, management, dns, dns_management = (f"{self.host}:{self.port + i}" for i in range(4))
        self.files.write_text(json.dumps({"pebble": {
            "listenAddress": api, "managementListenAddress": management, "certificate": f"{self.files}.pem", "privateKey": f"{self.files}.key",
            "httpPort": self.site.http_port, "tlsPort": self.site.https_port, "certificateValidityPeriod": validity_s,
            "domainBlocklist": ["blocked.example.test"]}}))
        with contextlib.ExitStack() as stack:
            for port, words in ((self.port + 2, ["pebble-challtestsrv", "-dns01", dns, "-management", dns_management, "-http01=", "-https01=",
                                                 "-tlsalpn01=", "-defaultIPv4", self.site.node, "-defaultIPv6="]),
                                (self.port, ["pebble", "-config", self.files, "-dnsserver", dns])):
                child = stack.enter_context(subprocess.Popen(words, env={"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", **variables}))
                stack.callback(child.kill)
                wait_until(f"{words[0]} listens", lambda: socket.create_connection((self.host, port)).close() is None)
            yield wait_until("Pebble has a root", self.root)

    def root(self):
        context = ssl.create_default_context(cafile=f"{self.files}.pem")
        with contextlib.closing(http.client.HTTPSConnection(self.host, self.port + 1, context=context, timeout=harness.HANG_S)) as connection:
            connection.request("GET", "/roots/0")
            return connection.getresponse().read().decode()


@pytest.fixture
def site(tmp_path):
    with contextlib.ExitStack() as stack:
        made = Site(tmp_path)
        stack.callback(made.end)
        yield made


def test_no_expired_certificate_is_served_in_two_years(site):
    site.more += ["--certificate-life", "3650d"]  # Managers renew their own at most once in a real hour.
    site.up()
    arn = site.request(SubjectAlternativeNames=["*.shops.example.test"])
    site.wait_for(arn, Status="ISSUED", Type="PRIVATE", KeyAlgorithm="RSA_2048")
    root = site.acm.get_certificate(CertificateArn=arn)["CertificateChain"]
    assert root != (site.path / "m1" / "identity" / "ca.pem").read_text()
    site.listen_https(arn)
    site.verify(root, "one.shops.example.test")
    seen, issued_at = {site.served()}, site.now
    for week in range(1, 106):
        site.advance(7 * DAY_S)
        site.verify(root)
        if week in (27, 72):  # A renewal has just become due.
            site.replace_leader()
        if site.now - issued_at >= 60 * DAY_S:
            seen |= wait_until(f"week {week}: the listener has a new certificate", lambda: {site.served()} - seen)
            issued_at = site.now
            site.verify(root)
        assert site.served() in seen
    assert len(seen) == 12
    wait_until("/metrics has the days", lambda: site.metric("days_to_expiry", arn) == 48)


@pytest.mark.slow
def test_an_acme_server_issues_and_the_next_leader_renews(site):
    pebble = Pebble(site)
    site.up()
    with pebble.running(90 * DAY_S) as root:
        arn = site.request(SubjectAlternativeNames=[OTHER_NAME], KeyAlgorithm="EC_prime256v1")
        site.wait_for(arn, Status="PENDING_VALIDATION", FailureReason="DOMAIN_VALIDATION_DENIED")  # There is no HTTP listener.
        assert any("acm.attempt_failed" in line and "connection refused" in line
                   for name in site.children for line in site.log(name).splitlines())
        with pytest.raises(site.elb.exceptions.CertificateNotFoundException, match="PENDING_VALIDATION"):
            site.listen_https(arn)

        site.elb.create_listener(LoadBalancerArn=site.balancer, Protocol="HTTP", Port=site.http_port, DefaultActions=[
            {"Type": "redirect", "RedirectConfig": {"Protocol": "HTTPS", "Port": str(site.https_port), "StatusCode": "HTTP_301"}}])
        wait_until("the node responds", lambda: site.get(NAME, "/.well-known/acme-challenge/token") == 200)
        assert site.get("other.example.test", "/.well-known/acme-challenge/token") == 301
        assert site.get(NAME, "/.well-known/acme-challenge/<b>") == site.get(NAME, "/") == 301
        site.advance(15)
        site.wait_for(arn, Status="ISSUED", Type="AMAZON_ISSUED", KeyAlgorithm="EC_prime256v1", DomainName=NAME)
        site.listen_https(arn)
        site.verify(root)
        site.verify(root, OTHER_NAME)

        site.wait_for(site.request("*.example.test"), Status="FAILED", FailureReason="DOMAIN_NOT_ALLOWED")
        site.wait_for(site.request("*.example.test", CertificateAuthorityArn=AUTHORITY), Status="ISSUED", Type="PRIVATE")
        blocked = site.request("blocked.example.test", ValidationMethod="HTTP")
        site.wait_for(blocked, FailureReason="INVALID_PUBLIC_DOMAIN")
        site.acm.delete_certificate(CertificateArn=blocked)

    first = site.served()
    site.advance(61 * DAY_S)
    wait_until("the failed renewal is reported", lambda: site.metric("failed_attempts", arn) == 1)
    assert site.describe(arn)["RenewalSummary"]["RenewalStatusReason"] == "OTHER"
    site.verify(root)

    with socket.create_server((pebble.host, pebble.port)) as silent:  # The leader dies in the middle of an attempt.
        silent.settimeout(harness.HANG_S)
        site.advance(15)
        with silent.accept()[0]:
            site.kill(site.leader())
    site.connect()
    with pebble.running(365 * DAY_S) as root:  # Pebble is on the real clock.
        def is_renewed():
            site.advance(60)  # The next leader may have tried before Pebble was back.
            return site.served() != first
        wait_until("the listener has a new certificate", is_renewed)
    site.verify(root)
    assert site.describe(arn)["RenewalSummary"]["RenewalStatus"] == "SUCCESS"
    wait_until("the failures are over", lambda: site.metric("failed_attempts", arn) == 0)


@pytest.mark.slow
def test_a_rate_limit_is_obeyed_and_only_a_used_certificate_is_renewed(site):
    """nginx, in front of Pebble, refuses new orders while a file exists."""
    def orders():
        for _ in range(2):  # The issuer has scanned everything again, and finished what was due.
            site.wait_for(site.request(CertificateAuthorityArn=AUTHORITY, KeyAlgorithm="EC_prime256v1"), Status="ISSUED")
        return len(front.requests("/order-plz 429")), len(front.requests("/order-plz 201"))

    pebble = Pebble(site)
    with outside.Nginx(site.path, f"""
            proxy_set_header Host $http_host;
            location / {{ proxy_pass https://{pebble.host}:{pebble.port}; }}
            location = /order-plz {{
                if (-f {site.path}/seconds) {{ add_header Retry-After {2 * DAY_S} always; return 429; }}
                if (-f {site.path}/date) {{ add_header Retry-After "{email.utils.formatdate(site.now + 4 * DAY_S, usegmt=True)}" always; return 429; }}
                proxy_pass https://{pebble.host}:{pebble.port};
            }}""") as front:
        site.more[-3::2] = f"https://127.0.0.1:{front.port}/dir", front.authority
        site.bootstrap()
        site.connect()
        with pebble.running(90 * DAY_S, PEBBLE_VA_ALWAYS_VALID="1"):
            (site.path / "seconds").touch()
            arn = site.request(KeyAlgorithm="EC_prime256v1")
            site.wait_for(arn, FailureReason="OTHER")
            (site.path / "seconds").rename(site.path / "date")
            site.kill("m1")
            site.again("m1")
            site.connect()
            site.advance(2 * DAY_S - HOUR_S)
            assert orders() == (1, 0)
            site.advance(2 * HOUR_S)
            wait_until("it orders again", lambda: len(front.requests("/order-plz 429")) > 1)  # Private certificates would go first.
            assert orders() == (2, 0)
            (site.path / "date").unlink()
            site.advance(DAY_S)
            assert orders() == (2, 0)
            site.advance(2 * DAY_S)
            site.wait_for(arn, Status="ISSUED", RenewalEligibility="INELIGIBLE")

        with pebble.running(365 * DAY_S, PEBBLE_VA_ALWAYS_VALID="1"):
            site.advance(100 * DAY_S)
            assert orders() == (2, 1)
            assert site.describe(arn)["Status"] == "EXPIRED" and "RenewalSummary" not in site.describe(arn)
            site.elb.create_listener(
                LoadBalancerArn=site.elb.create_load_balancer(Name="shop")["LoadBalancers"][0]["LoadBalancerArn"], Protocol="HTTPS", Port=site.https_port,
                Certificates=[{"CertificateArn": arn}], DefaultActions=[{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])
            site.wait_for(arn, Status="ISSUED", RenewalEligibility="ELIGIBLE")


@pytest.mark.slow
def test_an_untrusted_acme_server_is_refused_until_a_setting_names_its_authority(site):
    pebble = Pebble(site)
    self_signed(site.path / "other", f"IP:{pebble.host}", 30)
    site.more[-1] = site.path / "other.pem"
    site.bootstrap()
    site.connect()
    with pebble.running(DAY_S):
        arn = site.request()
        site.wait_for(arn, Status="PENDING_VALIDATION", FailureReason="OTHER")
        site.run_cais("m1", "settings", "set", f"acme-authority={pebble.files}.pem")
        site.advance(15)
        site.wait_for(arn, FailureReason="DOMAIN_VALIDATION_DENIED")  # It got as far as the challenge.
    assert "CERTIFICATE_VERIFY_FAILED" in site.log("m1") and "Traceback" not in site.log("m1")


@pytest.mark.slow
def test_a_restored_cluster_renews_and_a_new_authority_replaces_the_private_one(site):
    site.bootstrap()
    site.connect()
    arn = site.request(KeyAlgorithm="EC_secp384r1")
    site.wait_for(arn, Status="ISSUED", KeyAlgorithm="EC_secp384r1")
    saved = site.acm.get_certificate(CertificateArn=arn)
    site.back_up("m1", site.path / "backup")
    for name, flags in (("m2", ()), ("m3", ("--new-authority",))):
        site.stop(site.leader())
        assert harness.Lab.run_cais("restore", site.path / "backup", site.path / name).returncode == 0
        site.bootstrap(name, "a", *flags)
        site.connect()
        if not flags:
            site.acm.renew_certificate(CertificateArn=arn)
        wait_until("it is renewed", lambda: site.acm.get_certificate(CertificateArn=arn)["Certificate"] != saved["Certificate"])
        assert (site.acm.get_certificate(CertificateArn=arn)["CertificateChain"] != saved["CertificateChain"]) == bool(flags)
    site.stop("m3")
    dump = harness.Lab.run_cais("storage", "check", site.path / "m3", "--dump").stdout
    assert '"authority_key":"(not shown)","account_key":"(not shown)"' in dump


@pytest.mark.slow
def test_an_imported_certificate_counts_down_to_zero(site):
    self_signed(site.path / "own", f"DNS:{NAME}", 30)
    site.bootstrap()
    site.connect()
    arn = site.acm.import_certificate(Certificate=(site.path / "own.pem").read_bytes(),
                                      PrivateKey=(site.path / "own.key").read_bytes())["CertificateArn"]
    for days in (29, 9, 0):
        wait_until(f"{days} days in /metrics", lambda: site.metric("days_to_expiry", arn) == days)
        wait_until(f"{days} days in CloudWatch", lambda: site.days_in_cloudwatch(arn) == {days})
        site.advance(20 * DAY_S)
    assert site.metric("expiry_timestamp_seconds", arn) == site.describe(arn)["NotAfter"].timestamp()


@pytest.mark.slow
def test_the_commands_of_the_manual(fresh_lab):
    def acm(*words):
        return fresh_lab.aws(*words, service="acm")

    fresh_lab.up("--managers", "1", "--workers", "1")
    arn = ("--certificate-arn", acm("request-certificate", "--domain-name", NAME, "--subject-alternative-names", OTHER_NAME)["CertificateArn"])
    wait_until("it is issued", lambda: acm("list-certificates", "--certificate-statuses", "ISSUED")["CertificateSummaryList"])
    acm("wait", "certificate-validated", *arn)
    (root,) = ssl.create_default_context(cadata=acm("get-certificate", *arn, "--query", "CertificateChain")).get_ca_certs()
    assert (("commonName", "Cais private authority"),) in root["subject"]
    acm("renew-certificate", *arn)
    wait_until("it is renewed", lambda: acm("describe-certificate", *arn)["Certificate"]["RenewalSummary"]["RenewalStatus"] == "SUCCESS")
