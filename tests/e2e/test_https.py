"""The API serves HTTPS on its HTTP port, with the cluster's own certificate or with the operator's."""
import os
import socket
import ssl
import subprocess

import botocore.config
import botocore.exceptions
import pytest

import harness
from managers import Managers
from own_machine import on_a_machine_of_its_own

OUTSIDE = "10.9.0.1"
LIFE_S = 6


@pytest.fixture
def cluster(tmp_path):
    managers = Managers(tmp_path)
    yield managers
    managers.close()


def authority(cluster):
    return cluster.path / "m1" / "identity" / "ca.pem"


def client(endpoint, trust):
    config = botocore.config.Config(retries={"total_max_attempts": 1}, connect_timeout=harness.HANG_S, read_timeout=harness.HANG_S)
    return harness.session().client(
        "ecs", endpoint_url=endpoint, verify=str(trust), config=config)


def shown(cluster, trust):
    """Return the serial number of the certificate that a new client receives, which is also valid for localhost."""
    context = ssl.create_default_context(cafile=trust)
    with socket.create_connection((cluster.host("m1"), cluster.port), harness.HANG_S) as plain:
        with context.wrap_socket(plain, server_hostname="localhost") as secure:
            return secure.getpeercert()["serialNumber"]


def make_certificate(path, name):
    """Create a certificate from a separate CA, like one that an operator would supply."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384", "-nodes", "-days", "2",
                    "-subj", f"/CN={name}", "-addext", "subjectAltName=DNS:localhost", "-keyout", path / f"{name}.key",
                    "-out", path / f"{name}.pem"], check=True, stderr=subprocess.DEVNULL, timeout=harness.HANG_S)
    return path / f"{name}.pem", path / f"{name}.key"


def test_the_aws_cli_comes_by_https(cluster):
    cluster.bootstrap()
    cluster.leader()
    words = ["aws", "--endpoint-url", f"https://{cluster.api('m1')}", "ecs", "create-cluster", "--cluster-name", "encrypted"]
    keys = {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "any", "AWS_DEFAULT_REGION": harness.REGION, "AWS_MAX_ATTEMPTS": "1"}
    stranger = subprocess.run(words, env={**os.environ, **keys}, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                              check=False, timeout=harness.HANG_S)
    assert stranger.returncode != 0 and "certificate verify failed" in stranger.stderr, stranger.stderr
    subprocess.run(words, env={**os.environ, **keys, "AWS_CA_BUNDLE": str(authority(cluster))}, stdin=subprocess.DEVNULL,
                   stdout=subprocess.DEVNULL, check=True, timeout=harness.HANG_S)
    assert "encrypted" in str(cluster.client("m1").list_clusters()["clusterArns"]), "HTTP at the same port"


def test_the_certificate_is_renewed_and_nobody_is_disturbed(cluster):
    cluster.bootstrap("m1", "a", "--certificate-life", f"{LIFE_S}s")
    cluster.leader()
    trust = authority(cluster)
    ecs = client(f"https://{cluster.api('m1')}", trust)
    ecs.list_clusters()
    serials = set()

    def third():
        ecs.list_clusters()  # Reuses its first connection, even after that certificate has expired.
        serials.add(shown(cluster, trust))
        return len(serials) == 3
    harness.wait_until("the third certificate is shown", third)


def test_the_operators_own_certificate_is_shown_and_may_be_replaced(cluster, tmp_path):
    first, second = make_certificate(tmp_path, "first"), make_certificate(tmp_path, "second")
    wrong = subprocess.run([*cluster.words("m1"), *map(str, cluster.first_words("m1", "a")), "--bootstrap", "--api-certificate", first[0],
                            "--api-key", second[1]], stderr=subprocess.PIPE, text=True, check=False, timeout=harness.HANG_S)
    assert wrong.returncode == 1 and "--api-certificate" in wrong.stderr, wrong.stderr

    cluster.start("m1", "--api-certificate", first[0], "--api-key", first[1])
    cluster.leader()
    trust = tmp_path / "trust.pem"
    trust.write_text(first[0].read_text() + second[0].read_text())
    serial = shown(cluster, trust)
    os.replace(second[0], first[0])  # One file only, so far.
    assert shown(cluster, trust) == serial
    assert "api.certificate_unread" in cluster.log("m1")
    os.replace(second[1], first[1])
    assert shown(cluster, trust) != serial


def test_requests_of_other_machines_are_refused_without_it(tmp_path):
    if os.geteuid() != 0:
        pytest.skip("a network of its own takes root")

    def run_test():
        subprocess.run("ip link add out type bridge; ip address add 10.9.0.1/24 dev out; ip link set out up", shell=True, check=True)
        cluster = Managers(tmp_path)
        try:
            cluster.bootstrap("m1", "a", "--https-only", "--bind", "0.0.0.0", "--advertise", OUTSIDE)
            cluster.leader()
            assert client(f"https://{OUTSIDE}:{cluster.port}", authority(cluster)).list_clusters()["clusterArns"] is not None
            assert client(f"http://127.0.0.1:{cluster.port}", "").list_clusters()["clusterArns"] is not None
            with pytest.raises(botocore.exceptions.ClientError, match="over HTTPS only"):
                client(f"http://{OUTSIDE}:{cluster.port}", "").list_clusters()
        finally:
            cluster.close()

    on_a_machine_of_its_own(run_test)
