"""A client of one queue that records its calls, for tests/history/delivery_check.c.

As a program it is a task that consumes messages until it is told to stop: consumer.py QUEUE DIRECTORY. It is slow with
messages whose number is above the one in DIRECTORY/limit, so that a test has time for its faults.
"""
import contextlib
import http.client
import json
import os
import pathlib
import signal
import sys
import threading
import time
import urllib.parse
import urllib.request

import botocore.auth
import botocore.awsrequest
import botocore.credentials

HIDDEN_S = 4
SLACK_NS = 50_000_000  # Managers count whole milliseconds, on a clock that may be slewed.
AGAIN = 1_000_000  # In a standard queue a retried send is a new message, so its number is higher by this.


class Queue:
    """Makes each call once, where an SDK would retry silently. It also needs only a tenth of the CPU time."""

    def __init__(self, endpoint, credentials, name, history):
        self.endpoint, self.name = endpoint, name
        self.signer = botocore.auth.SigV4Auth(credentials, "sqs", "us-east-1")
        self.connection = http.client.HTTPConnection(urllib.parse.urlsplit(endpoint).netloc, timeout=10)
        self.history = os.open(history, os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    def close(self):
        self.connection.close()
        os.close(self.history)

    def note(self, lines):
        os.write(self.history, "".join(line + "\n" for line in lines).encode())

    def call(self, action, **members):
        """Return the response and its time, or None and "-" if there was none."""
        request = botocore.awsrequest.AWSRequest("POST", self.endpoint + "/", data=json.dumps({"QueueUrl": self.name, **members}), headers={
            "X-Amz-Target": "AmazonSQS." + action, "Content-Type": "application/x-amz-json-1.0"})
        self.signer.add_auth(request)
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.connection.request("POST", "/", request.data, dict(request.headers))
            response = self.connection.getresponse()
            answer = json.loads(response.read())
            assert response.status == 200 or response.status >= 500, answer
            if response.status == 200:
                assert not answer.get("Failed"), answer
                return answer, time.monotonic_ns()
        self.connection.close()
        time.sleep(0.1)
        return None, "-"

    def send(self, numbers, groups):
        """Send until it succeeds. groups: the number of groups in a FIFO queue, or 0."""
        while True:
            entries = [{"Id": str(n), "MessageBody": str(n),
                        **({"MessageGroupId": str(n % groups), "MessageDeduplicationId": str(n)} if groups else {})} for n in numbers]
            invoked = time.monotonic_ns()
            answer, returned = self.call("SendMessageBatch", Entries=entries)
            self.note(f"send {n} {invoked} {returned} {groups and n % groups + 1}" for n in numbers)
            if answer:
                return
            numbers = numbers if groups else [n + AGAIN for n in numbers]

    def receive(self):
        """Number, attempt and handle of each message."""
        invoked = time.monotonic_ns()
        answer, returned = self.call("ReceiveMessage", MaxNumberOfMessages=10, WaitTimeSeconds=1, VisibilityTimeout=HIDDEN_S,
                                     AttributeNames=["ApproximateReceiveCount"])
        got = [(int(it["Body"]), it["Attributes"]["ApproximateReceiveCount"], it["ReceiptHandle"]) for it in (answer or {}).get("Messages", [])]
        self.note(f"receive {n} {invoked} {returned} {attempt} {HIDDEN_S * 10**9 - SLACK_NS}" for n, attempt, _ in got)
        return got

    def delete(self, got):
        """The call is also recorded beforehand, because the power may fail during it."""
        invoked = time.monotonic_ns()
        self.note(f"delete {n} {invoked} - {attempt}" for n, attempt, _ in got)
        answer, returned = self.call("DeleteMessageBatch", Entries=[{"Id": str(n), "ReceiptHandle": handle} for n, _, handle in got])
        self.note(f"delete {n} {invoked} {returned} {attempt}" for n, attempt, _ in got if answer)


def protect(enabled):
    """Set the task's protection, and return whether that succeeded."""
    asked = urllib.request.Request(os.environ["ECS_AGENT_URI"] + "/task-protection/v1/state", method="PUT",
                                   data=json.dumps({"ProtectionEnabled": enabled}).encode())
    try:
        with urllib.request.urlopen(asked, timeout=10) as answer:
            return "protection" in json.load(answer)
    except (OSError, http.client.HTTPException):
        return False


def consume(name, directory):
    stopped = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    credentials = botocore.credentials.ContainerProvider().load()
    queue = Queue(os.environ["AWS_ENDPOINT_URL"], credentials, name, directory / f"{name}.history")
    is_protected = False
    while not stopped.is_set():
        got = queue.receive()
        if is_protected != bool(got) and protect(bool(got)):
            is_protected = bool(got)
        if got:
            time.sleep(0.5 if got[0][0] % AGAIN > int((directory / "limit").read_text()) else 0.005)
            queue.delete(got)


if __name__ == "__main__":
    consume(sys.argv[1], pathlib.Path(sys.argv[2]))
