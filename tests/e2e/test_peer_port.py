"""The peer port accepts only the cluster's own managers, and joining managers that know the cluster."""
import contextlib
import re
import socket
import ssl
import stat
import subprocess

import pytest

import harness
import managers

OTHER = "0123456789abcdef" * 4


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    made.bootstrap("m1", "a", "--decipher")  # A test uses the CA's key.
    made.leader()
    made.join("m2", "b")
    made.wait_roles({"m1": "voter", "m2": "voter"})
    yield made
    made.end()


def s_client(cluster, *words):
    """Return all output of `openssl s_client`."""
    done = subprocess.run(
        ["openssl", "s_client", "-connect", f"{cluster.host('m1')}:{cluster.port + 2}", "-ign_eof", *map(str, words)],
        input=b"\0\0\0\2hi", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.HANG_S)
    return done.stdout.decode(errors="replace")


def openssl(*words):
    subprocess.run(["openssl", *map(str, words)], check=True)


def self_made(path, subject):
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-keyout",
            path / "key.pem", "-out", path / "cert.pem", "-subj", subject)
    return ["-cert", path / "cert.pem", "-key", path / "key.pem"]


def test_strangers_are_refused_at_the_handshake(cluster, tmp_path):
    assert "alert" in s_client(cluster)  # No protocol named.
    assert "certificate required" in s_client(cluster, "-alpn", "cais-peer/1")
    name = re.search(r"cluster=(\w+)", cluster.log("m1"))[1]
    own = self_made(tmp_path, f"/O={name}/OU=manager/CN={7:016x}")
    assert "alert" in s_client(cluster, "-alpn", "cais-peer/1", *own)
    assert "alert" in s_client(cluster, "-alpn", "cais-peer/1", "-tls1_2")
    assert cluster.log("m1").count("peer.refused") >= 3
    assert cluster.leader()


def authority_of(cluster, path):
    """Return the cluster's CA, which is available to anybody who can read a manager's state."""
    certificate, key = cluster.path / "m1" / "identity" / "ca.pem", path / "authority.pem"
    state = (cluster.path / "m1" / "state" / "data.mdb").read_bytes()
    # The file's free space has old copies of the key, which may be partly overwritten.
    for found in re.findall(rb"-----BEGIN PRIVATE KEY-----[^-]*-----END PRIVATE KEY-----\n", state):
        key.write_bytes(found)
        with contextlib.suppress(ssl.SSLError):
            ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(certificate, key)
            return ["-CA", certificate, "-CAkey", key, "-CAcreateserial"]
    pytest.fail("the state has no key for the authority's certificate")


def signed(path, subject, authority):
    openssl("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", path / "key.pem",
            "-out", path / "request.pem", "-subj", subject)
    openssl("x509", "-req", "-in", path / "request.pem", "-out", path / "cert.pem", "-days", "2", *authority)
    return ["-cert", path / "cert.pem", "-key", path / "key.pem"]


def test_the_authoritys_certificate_is_not_enough(cluster, tmp_path):
    """The handshake checks the role and the cluster. The identity is checked against the list of members."""
    name = re.search(r"cluster=(\w+)", cluster.log("m1"))[1]
    authority = authority_of(cluster, tmp_path)
    for subject, reason in ((f"/O={name}/OU=worker/CN={7:032x}", "the certificate has role worker, not manager"),
                            (f"/O={'0' * 32}/OU=manager/CN={7:016x}", f"the certificate is for cluster {'0' * 32}, not {name}"),
                            (f"/O={name}/OU=manager/OU=worker/CN={7:016x}", "the certificate is not a node's"),
                            (f"/O={name}/OU=manager/CN=m1", "the certificate is not a node's")):
        assert "alert" in s_client(cluster, "-alpn", "cais-peer/1", *signed(tmp_path, subject, authority))
        assert f'peer.refused reason="{reason}"' in cluster.log("m1")
    before = cluster.log("m1")
    stranger = signed(tmp_path, f"/O={name}/OU=manager/CN={7:016x}", authority)
    said = s_client(cluster, "-alpn", "cais-peer/1", *stranger)
    assert "alert" not in said and "peer.malformed" in cluster.log("m1")[len(before):]  # It passes the handshake, but is then rejected.
    worker = signed(tmp_path, f"/O={name}/OU=worker/CN={7:016x}", authority)
    assert "alert" not in s_client(cluster, "-alpn", "cais-join/1", *worker)  # No certificate is requested: the token decides.
    assert cluster.roles() == {"m1": "voter", "m2": "voter"}


def test_managers_of_another_cluster_are_refused(cluster, tmp_path):
    others = managers.Managers(tmp_path / "others")
    others.path.mkdir()
    try:
        others.port = cluster.port + 4
        others.bootstrap("m1", "a", "--decipher")  # The test uses its key.
        others.leader()
        identity = others.path / "m1" / "identity"
        own = ["-cert", identity / "cert.pem", "-key", identity / "key.pem"]
        assert "unknown ca" in s_client(cluster, "-alpn", "cais-peer/1", *own)
        token = others.token_file().read_text().strip()
    finally:
        others.end()
    cluster.join("m3", "c", token=["--token", token])
    assert cluster.wait_end("m3") != 0
    assert "the cluster's authority is not the one that the token names" in cluster.log("m3")


def test_plain_tcp_is_hung_up_on(cluster):
    with socket.create_connection((cluster.host("m1"), cluster.port + 2), timeout=harness.HANG_S) as plain:
        plain.sendall(b"\0\0\0\2hi")
        said = b""
        while part := plain.recv(100):
            said += part
    assert len(said) < 16, "nothing but an alert, and the end"


def test_a_token_of_another_cluster_does_not_reach_ours(cluster):
    text = cluster.token_file().read_text().strip()
    fields = text.split("-")
    assert fields[2] != "0" * 64
    fields[2] = OTHER
    cluster.join("m3", "c", token=["--token", "-".join(fields)])
    assert cluster.wait_end("m3") != 0
    assert "join.refused" in cluster.log("m3")
    assert "member.added" not in cluster.log("m1").partition("name=m2")[2]


def test_the_identity_is_its_owners_alone_and_nobody_starts_without_it(cluster):
    identity = cluster.path / "m2" / "identity"
    assert {file.name for file in identity.iterdir()} == {"ca.pem", "cert.pem", "key.pem", "logs.pem"}
    assert {stat.S_IMODE(file.stat().st_mode) for file in identity.iterdir()} == {0o600}
    assert not (cluster.path / "m1" / "identity" / "authority.pem").exists()
    cluster.kill("m2")
    (identity / "cert.pem").unlink()
    cluster.again("m2")
    assert cluster.wait_end("m2") != 0
    assert "identity is missing a file" in cluster.log("m2")
