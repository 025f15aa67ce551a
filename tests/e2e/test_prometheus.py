"""Remote write sends each sample to Debian's Prometheus once, though Prometheus is down for a while and leaders die."""
import datetime
import http.server
import json
import shutil
import ssl
import subprocess
import threading
import time
import urllib.parse
import urllib.request

import pytest

import harness
from harness import exposed, wait_until

pytestmark = pytest.mark.skipif(not shutil.which("prometheus"), reason="no Prometheus: deploy/install-deps")
TOKEN = "a-token-for-the-front"


class Front(http.server.BaseHTTPRequestHandler):
    """A reverse proxy for Prometheus that serves HTTPS and requires a token.

    It responds with the entries of `statuses` while there are any. A final 503 is repeated forever.
    """

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        statuses = self.server.statuses
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            status = 401
        elif statuses:
            status = 503 if statuses == [503] else statuses.pop(0)
        else:
            headers = {name: self.headers[name] for name in ("Content-Type", "Content-Encoding")}
            with urllib.request.urlopen(urllib.request.Request(self.server.behind + self.path, body, headers), timeout=harness.HANG_S) as answer:
                status = answer.status
            self.server.passed.append(body)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def prometheus(tmp_path):
    at = f"127.0.0.1:{harness.free_port() + 9}"
    (tmp_path / "prometheus.yml").write_text("{}")
    with open(tmp_path / "prometheus.log", "wb") as log:
        child = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "prometheus", f"--config.file={tmp_path}/prometheus.yml", f"--web.listen-address={at}",
             f"--storage.tsdb.path={tmp_path}/tsdb", "--web.enable-remote-write-receiver"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield f"http://{at}"
    finally:
        child.kill()
        child.wait(harness.HANG_S)


@pytest.fixture
def front(prometheus, tmp_path, monkeypatch):
    """The proxy, which is unavailable at first. Managers that start from now on write to it."""
    certificate, key, token = (tmp_path / name for name in ("front.pem", "front.key", "token"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=front",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    token.write_text(TOKEN + "\n")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Front)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.behind, server.statuses, server.passed = prometheus, [503], []
    threading.Thread(target=server.serve_forever, daemon=True).start()
    monkeypatch.setenv("CAIS_PROMETHEUS", f"https://127.0.0.1:{server.server_port}/api/v1/write")
    monkeypatch.setenv("CAIS_PROMETHEUS_TOKEN", str(token))
    monkeypatch.setenv("CAIS_PROMETHEUS_AUTHORITY", str(certificate))
    yield server
    server.shutdown()


def query(prometheus, text, at):
    with urllib.request.urlopen(f"{prometheus}/api/v1/query?{urllib.parse.urlencode({'query': text, 'time': at})}", timeout=harness.HANG_S) as answer:
        return json.load(answer)["data"]["result"]


def counts(lab, manager=None):
    """Return the remote write counters of a manager, or of the leader."""
    found = exposed(lab.managers()[manager or lab.leader()]["api"])
    return {name.removeprefix("cais_remote_write_"): value for name, value in found.items()}


def test_each_minute_arrives_once(front, prometheus, fresh_lab):
    lab = fresh_lab
    lab.up("--workers", "0")
    first = int(time.time()) // 60 * 60 - 6 * 60
    lab.client(service="cloudwatch").put_metric_data(Namespace="Shop/Web", MetricData=[
        {"MetricName": "AnswerTime", "Unit": "Seconds", "Dimensions": [{"Name": "HostName", "Value": "ä \"1\""}], "Values": [minute, 10],
         "Timestamp": datetime.datetime.fromtimestamp(first + 60 * minute, datetime.timezone.utc)} for minute in range(3)])
    wait_until("the leader tries again", lambda: counts(lab)["retries_total"] > 1)
    wait_until("Prometheus answers", lambda: query(prometheus, "vector(1)", first))

    dead = lab.leader()
    lab.cais("kill", dead)
    front.statuses[:] = [429, 400]  # The minute that is refused is an empty one.
    done = wait_until("the next leader has sent all", lambda: (found := counts(lab))["until_seconds"] >= first + 4 * 60 and found)
    assert (done["samples_total"], done["samples_refused_total"]) == (4 * 8, 0)  # Three minutes, and the markers that end the series.
    (series,) = query(prometheus, "shop_web_answer_time_average[10m]", first + 300)
    assert series == {"metric": {"__name__": "shop_web_answer_time_average", "host_name": "ä \"1\"", "job": "cais", "unit": "Seconds"},
                      "values": [[first + 60, "5"], [first + 120, "5.5"], [first + 180, "6"]]}
    assert query(prometheus, "shop_web_answer_time_p99", first + 200)[0]["value"][1] == "10"
    assert query(prometheus, "shop_web_answer_time_p99", first + 240) == []

    # A manager that was down meanwhile resumes where the last leader stopped.
    lab.cais("start", dead)
    wait_until("it leads again", lambda: lab.run_cais("managers", "transfer", "--dir", lab.directory, dead).returncode == 0)
    again = wait_until("it has taken over", lambda: (found := counts(lab, dead))["until_seconds"] >= done["until_seconds"] and found)
    assert again["samples_total"] == 0
    assert len([body for body in front.passed if b"shop_web" in body]) == 4
    said = "".join(log.read_text(errors="replace") for log in lab.directory.glob("*/log"))
    assert said.count("prometheus.refused") == 1 and TOKEN not in said
