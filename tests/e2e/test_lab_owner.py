"""A lab serves only the user who started it."""
import contextlib
import http.client
import os
import re
import socket
import ssl
import subprocess

import pytest

import conftest
import harness

NOBODY = 65534

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root, to act as another user")


@pytest.fixture(scope="module")
def lab(tmp_path_factory, request):
    made = harness.Lab(tmp_path_factory.mktemp("lab") / "lab")
    made.directory.mkdir()
    made.directory.chmod(0o777)
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.delenv("SUDO_UID", raising=False)
            made.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "hollow")
        yield made
    finally:
        conftest.take_down(made, request.node)


def status(lab, user, address, path="/", method="GET", body=None, **headers):
    with contextlib.closing(http.client.HTTPConnection(*address)) as connection:
        connection.sock = harness.connect_as(user, address)
        connection.request(method, path, body, {"Origin": lab.endpoint, **headers} if body else headers)
        response = connection.getresponse()
        assert response.status != 403 or re.search("only the user who started it|by IP address", response.read().decode())
        return response.status


def api_addresses(lab):
    return [("127.0.0.1", lab.port), ("127.1.1.1", lab.port)]


def test_another_user_cannot_use_the_api_or_the_console(lab):
    call = {**harness.SIGNED, "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "AmazonEC2ContainerServiceV20141113.CreateCluster"}
    for user, expected in ((NOBODY, 403), (0, 200)):
        for address in api_addresses(lab):
            assert status(lab, user, address, "/", "POST", f'{{"clusterName": "of-{user}"}}', **call) == expected
            for path in ("/cais/status", "/metrics"):
                assert status(lab, user, address, path) == expected
        assert status(lab, user, ("127.0.0.1", lab.port + 1), "/kinds", "POST", "{}") == expected
    assert harness.absent_clusters(lab.client(), ["of-0", f"of-{NOBODY}"]) == {f"of-{NOBODY}"}


def test_another_user_gets_no_dns_names(lab):
    query = b"\0\1\0\0\0\1" + bytes(6) + b"\10managers\3elb\10internal\0\0\1\0\1"
    address = ("127.1.1.1", lab.port + 3)

    def response_code(user, is_connected):
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            os.fchown(client.fileno(), user, user)
            client.settimeout(harness.HANG_S)
            if is_connected:
                client.connect(address)
            client.sendto(query, address)
            return client.recv(512)[3] & 15

    with harness.connect_as(NOBODY, address) as connection:
        assert connection.recv(1) == b""
    assert response_code(0, True) == response_code(0, False) == 0
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        if "ino:" not in (listed := subprocess.run(["ss", "-uaeH"], capture_output=True, text=True, check=True).stdout) or "sk:" not in listed:
            pytest.skip("the kernel lacks udp_diag")
    assert response_code(NOBODY, True) == response_code(NOBODY, False) == 5  # REFUSED


@pytest.mark.parametrize("host", ["127.1.1.1", "127.1.101.1"])
@pytest.mark.parametrize("offset", [1, 2])
def test_another_user_cannot_connect_as_a_worker_or_manager(lab, host, offset):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["h2"] if offset == 1 else [])

    def shake_hands(user):
        with harness.connect_as(user, (host, lab.port + offset), source="127.1.2.1") as connection:
            context.wrap_socket(connection).close()

    shake_hands(0)
    with pytest.raises(OSError):
        shake_hands(NOBODY)


def test_another_user_cannot_use_the_proxy(lab):
    command = [harness.CAIS, "lab", "proxy", "--dir", lab.directory, "--", "sh", "-c", 'echo "${HTTPS_PROXY##*:}"; cat']
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as proxy:
        address = ("127.0.0.1", int(proxy.stdout.readline()))
        assert status(lab, 0, address, "sts.amazonaws.com:443", "CONNECT") == 200
        with pytest.raises(ConnectionError):
            status(lab, NOBODY, address, "sts.amazonaws.com:443", "CONNECT")


@pytest.mark.parametrize("host, expected", [("site.test", 403), ("localhost.site.test", 403), ("amazonaws.com.site.test", 403), ("localhost", 200),
                                            ("lab", 200), ("host.docker.internal", 200), ("ecs.us-east-1.amazonaws.com", 200)])
def test_a_web_site_cannot_read_the_lab_under_its_own_name(lab, host, expected):
    for path in ("/cais/status", "/?Action=GetCallerIdentity&Version=2011-06-15"):
        assert status(lab, 0, api_addresses(lab)[0], path, Host=f"{host}:{lab.port}", **harness.SIGNED) == expected


def test_the_directory_is_the_owners_alone(lab, tmp_path):
    assert lab.directory.stat().st_mode & 0o777 == 0o700
    os.chown(tmp_path, NOBODY, NOBODY)
    assert "belongs to another user" in harness.Lab(tmp_path).up(check=False).stderr
