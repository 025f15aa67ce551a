"""The headers that the S3 store receives for a body that Cais has parsed, and possibly rewritten."""
import base64
import hashlib
import http.server
import threading

import pytest

import harness


class Store(http.server.BaseHTTPRequestHandler):
    """Accepts and records every request."""
    protocol_version = "HTTP/1.1"
    told = []

    def take(self):
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        self.told.append((self.headers, body))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_PUT = take

    def log_message(self, *_):
        pass


@pytest.fixture
def s3(tmp_path, monkeypatch):
    store = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Store)
    threading.Thread(target=store.serve_forever, daemon=True).start()
    keys = tmp_path / "keys"
    keys.write_text("aws_access_key_id = A\naws_secret_access_key = B\n")
    keys.chmod(0o600)
    monkeypatch.setenv("CAIS_S3", f"http://127.0.0.1:{store.server_port}")
    monkeypatch.setenv("CAIS_S3_KEYS", str(keys))
    lab = harness.Lab(tmp_path / "lab")
    try:
        lab.up("--managers", "1", "--workers", "0", "--zones", "1")
        yield lab.client(service="s3")
    finally:
        lab.cais("down", "--purge", check=False)
        store.shutdown()
        store.server_close()


def test_a_body_that_was_read_goes_on_with_its_own_md5(s3):
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}
    s3.meta.events.register("before-sign.s3.DeleteObjects", say_md5)
    s3.delete_objects(Bucket="kept", Delete={"Objects": [{"Key": "a"}]})
    s3.put_bucket_lifecycle_configuration(Bucket="kept", LifecycleConfiguration={"Rules": [rule]})
    assert len(Store.told) == 2
    for headers, body in Store.told:
        assert headers.get_all("Content-MD5") == [md5_of(body)]


def md5_of(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def say_md5(request, **_):
    """Send the body's MD5, as older SDKs do."""
    request.headers["Content-MD5"] = md5_of(request.data)
