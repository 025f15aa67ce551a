"""Clients with persistent connections lose no request when a listener's rules change, and get the new rules."""
import concurrent.futures
import contextlib
import http.client
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from balanced import served
from harness import HANG_S, wait_until

TLS_PORT = 8443
CLIENT = "127.0.0.77"
RELOADS = 4
DATA, HEADERS, SETTINGS, GOAWAY = 0, 1, 4, 7  # HTTP/2 frame types.


def tls_context(protocol):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    return context


def get(connection, path):
    connection.request("GET", path)
    response = connection.getresponse()
    return response.status, response.getheader("X-Forwarded"), response.read().decode()


class Site:
    """A service behind an HTTP and an HTTPS listener of one node."""

    def __init__(self, lab, directory):
        self.host, self.port = served(lab)
        self.elb, self.rules = lab.client(service="elbv2"), 0
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=example.com",
                        "-keyout", "key", "-out", "pem"], cwd=directory, check=True, stderr=subprocess.DEVNULL, timeout=HANG_S)
        certificate = lab.client(service="acm").import_certificate(
            Certificate=(directory / "pem").read_bytes(), PrivateKey=(directory / "key").read_bytes())["CertificateArn"]
        group = self.elb.describe_target_groups(Names=["hello"])["TargetGroups"][0]
        self.listener = self.elb.create_listener(
            LoadBalancerArn=group["LoadBalancerArns"][0], Protocol="HTTPS", Port=TLS_PORT, Certificates=[{"CertificateArn": certificate}],
            DefaultActions=[{"Type": "forward", "TargetGroupArn": group["TargetGroupArn"]}])["Listeners"][0]["ListenerArn"]
        wait_until("HTTPS is served", lambda: self.get("/")[0] == 200)

    def connect(self, tls):
        options = {"timeout": HANG_S, "source_address": (CLIENT, 0)}
        return contextlib.closing(http.client.HTTPSConnection(self.host, TLS_PORT, context=tls_context("http/1.1"), **options) if tls else
                                  http.client.HTTPConnection(self.host, self.port, **options))

    def get(self, path):
        with self.connect(tls=True) as connection:
            return get(connection, path)

    def add_rule(self):
        """Add a rule that responds with its own path, and return the path once it is served."""
        self.rules += 1
        path = f"/rule-{self.rules}"
        self.elb.create_rule(ListenerArn=self.listener, Priority=self.rules, Conditions=[{"Field": "path-pattern", "Values": [path]}], Actions=[
            {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "ContentType": "text/plain", "MessageBody": path}}])
        wait_until("the rule applies", lambda: self.get(path)[2] == path)
        return path


@pytest.fixture
def site(fresh_lab, tmp_path):
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
    return Site(fresh_lab, tmp_path)


def test_busy_clients_lose_no_request(site):
    """http.client never retries. It reconnects only after a response that announced the close."""
    def send(tls):
        results = set()
        with site.connect(tls) as connection:
            while not done.wait(0.005):
                status, forwarded_for, _ = get(connection, "/")
                results.add((status, forwarded_for))
        return results

    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(send, tls) for tls in (False, False, True, True)]
        try:
            for _ in range(RELOADS):
                site.add_rule()
        finally:
            done.set()
    assert [client.result() for client in clients] == [{(200, CLIENT)}] * len(clients)


def frame(kind, flags=0, stream=0, payload=b""):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def read_until(frames, kind):
    """Return the payload of the next frame of this type."""
    while True:
        length_and_kind, _, _ = struct.unpack(">IBI", frames.read(9))
        payload = frames.read(length_and_kind >> 8)
        if length_and_kind & 0xff == kind:
            return payload


def test_an_http2_request_that_crosses_the_goaway_gets_the_new_rules(site):
    with tls_context("h2").wrap_socket(socket.create_connection((site.host, TLS_PORT), HANG_S)) as tls, tls.makefile("rb") as frames:
        tls.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS))
        read_until(frames, SETTINGS)
        path = site.add_rule().encode()
        read_until(frames, GOAWAY)
        request = b"\x82\x87\x01\x01a\x04" + bytes([len(path)]) + path  # In HPACK: GET, https, the authority "a", and the path.
        tls.sendall(frame(HEADERS, flags=5, stream=1, payload=request))
        assert read_until(frames, DATA) == path
