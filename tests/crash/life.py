"""One run of a manager in its own cluster, from start to stop, in which calls are failed or recorded."""
import http.client
import json
import os
import signal
import subprocess
import time

HEADERS = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Date": "20260101T000000Z",
           "Authorization": "AWS4-HMAC-SHA256 Credential=lab/20260101/us-east-1/ecs/aws4_request, "
                            "SignedHeaders=host;x-amz-date, Signature=" + "0" * 64}
API_PORT = 4510
LIFE_S = 120  # Only to detect hangs.


class Wrong(Exception):
    """A description of something that a manager must not do."""


def call(host, action, stale=False, bound_s=LIFE_S, **request):
    """Return the status (None without a response) and the response. stale: read the manager's own tables."""
    connection = http.client.HTTPConnection(host, API_PORT, timeout=bound_s)
    try:
        connection.request("POST", "/", json.dumps(request),
                           {**HEADERS, "X-Amz-Target": "AmazonEC2ContainerServiceV20141113." + action,
                            **({"X-Cais-Consistency": "stale"} if stale else {})})
        answer = connection.getresponse()
        return answer.status, json.loads(answer.read() or b"{}")
    except (OSError, http.client.HTTPException, ValueError):
        return None, {}
    finally:
        connection.close()


class Life:
    """One run of a manager: its exit status, its output, and whether it acknowledged a write."""

    def __init__(self, build, directory, host, env=None):
        self.host = host
        self.acknowledged = False
        said = directory.parent / "said"
        with open(said, "wb") as out:
            self.process = subprocess.Popen(
                [build.resolve() / "cais", "manager", "--dir", directory, "--name", "one", "--zone", "a",
                 "--bootstrap", "--any-key", "--bind", host], stdin=subprocess.DEVNULL, stdout=out, stderr=out, env={**os.environ, **(env or {})})
        try:
            self.serve()
        finally:
            self.end()
            self.said = said.read_text(errors="replace")

    def ask(self, action, what, **request):
        """Return the response with status 200, or None if the manager exited first."""
        until = time.monotonic() + LIFE_S
        while self.process.poll() is None:
            status, answer = call(self.host, action, **request)
            if status == 200:
                return answer
            if time.monotonic() > until:
                raise Wrong(what)
            time.sleep(0.005)
        return None

    def serve(self):
        self.acknowledged = self.ask("CreateCluster", "it neither serves nor ends", clusterName="one") is not None
        answer = self.ask("DescribeClusters", "it does not go on", clusters=["one"])
        if self.acknowledged and answer and not answer["clusters"]:
            raise Wrong("what it acknowledged is not to be seen")

    def end(self):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        try:
            self.status = self.process.wait(LIFE_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise Wrong("it does not stop") from None


class Again(Life):
    """The next run: acknowledged writes must be present before anything is written."""

    def __init__(self, *words, expected):
        self.expected = expected
        super().__init__(*words)

    def serve(self):
        answer = self.ask("DescribeClusters", "what is left does not serve", clusters=["one"])
        if answer and self.expected and not answer["clusters"]:
            raise Wrong("what was acknowledged is lost")
        super().serve()
