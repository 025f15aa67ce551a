"""SNS topics: receivers on loopback are subscribed, confirm, and receive what is published."""
import base64
import contextlib
import email
import http.server
import json
import os
import re
import socketserver
import ssl
import subprocess
import threading
import urllib.request

import pytest

from harness import HANG_S, session, wait_until
from test_policies import refused

EACH_SECOND = json.dumps({"healthyRetryPolicy": {"minDelayTarget": 1, "maxDelayTarget": 1, "numRetries": 60}})


class Relay(socketserver.ThreadingTCPServer):
    """A mail server that stores what it receives. With the path of an outside.certificate(), it offers STARTTLS."""
    daemon_threads = True

    def __init__(self, certificate=None):
        super().__init__(("127.0.0.1", 0), Talk)
        self.mails, self.commands, self.tls = [], [], certificate and ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        if certificate:
            self.tls.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")


class Talk(socketserver.StreamRequestHandler):
    def reply(self, line):
        self.wfile.write(line.encode() + b"\r\n")

    def handle(self):
        self.reply("220 relay")
        with contextlib.suppress(OSError):
            self.converse()

    def converse(self):
        recipients = []
        while line := self.rfile.readline().decode().strip():
            command = line[:4].upper()
            self.server.commands.append(command)
            if command == "EHLO":
                self.reply("250-relay\r\n250-AUTH PLAIN" + "\r\n250-STARTTLS" * bool(self.server.tls))
            if command == "STAR":
                self.reply("220 go on")
                with self.server.tls.wrap_socket(self.request, server_side=True) as self.request:
                    self.setup()
                    return self.converse()
            if command == "AUTH":
                self.reply("334 ")
                self.rfile.readline()
                self.reply("235 welcome")
                continue
            if command == "RCPT":
                recipients.append(re.search("<(.*)>", line)[1])
            if command == "DATA":
                self.reply("354 go on")
                text = b"".join(iter(self.rfile.readline, b".\r\n"))
                self.server.mails.append((recipients, email.message_from_bytes(text)))
                recipients = []
            self.reply("221 bye" if command == "QUIT" else "250 well")
            if command == "QUIT":
                return


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.tried.append((self.path, body))
        works = self.path not in self.server.broken
        if works:
            self.server.heard.append((self.path, dict(self.headers), body))
        self.send_response(200 if works else 503)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Hooks(http.server.ThreadingHTTPServer):
    """Webhooks by path. Those in `broken` respond with 503."""
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Hook)
        self.heard, self.tried, self.broken = [], [], set()
        self.url = f"http://127.0.0.1:{self.server_port}"

    def messages(self, path, kind="Notification"):
        found = [json.loads(body) for at, headers, body in self.heard
                 if at == path and headers.get("x-amz-sns-message-type") == kind]
        return found

    def texts(self, path):
        return [message["Message"] for message in self.messages(path)]


def serving(server):
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


@pytest.fixture(scope="module", autouse=True)
def relay():
    """Starts before the lab, whose managers are configured to use it."""
    with serving(Relay()) as server:
        os.environ["CAIS_SMTP"] = f"smtp://127.0.0.1:{server.server_address[1]}"
        os.environ["CAIS_SMTP_FROM"] = "cais@example.com"
        yield server
        del os.environ["CAIS_SMTP"], os.environ["CAIS_SMTP_FROM"]
        server.shutdown()


@pytest.fixture
def hooks():
    with serving(Hooks()) as server:
        yield server
        server.shutdown()


def follow(link):
    with urllib.request.urlopen(link, timeout=HANG_S) as answer:
        return answer.read().decode()


def text_of(mail):
    return base64.b64decode(mail.get_payload()).decode()


def is_signed(message, tmp_path):
    """Verify the signature with the linked certificate, over the names and values that SNS's documentation lists."""
    names = ("Message", "MessageId", "Subject", "Timestamp", "TopicArn", "Type")
    (tmp_path / "text").write_text("".join(f"{name}\n{message[name]}\n" for name in names if name in message))
    (tmp_path / "signature").write_bytes(base64.b64decode(message["Signature"]))
    (tmp_path / "certificate").write_text(follow(message["SigningCertURL"]))
    key = subprocess.run(["openssl", "x509", "-in", tmp_path / "certificate", "-pubkey", "-noout"], capture_output=True, check=True)
    (tmp_path / "key").write_bytes(key.stdout)
    checked = subprocess.run(["openssl", "dgst", "-sha256", "-verify", tmp_path / "key", "-signature", tmp_path / "signature",
                              tmp_path / "text"], capture_output=True, check=False)
    return checked.returncode == 0


def test_subscribers_receive_published_messages(lab, relay, hooks, tmp_path):
    topic = lab.aws("create-topic", "--name", "alerts", service="sns")["TopicArn"]
    sns = lab.client(service="sns")

    # An endpoint's owner confirms by following the link that was sent to it.
    lab.aws("subscribe", "--topic-arn", topic, "--protocol", "http", "--notification-endpoint", f"{hooks.url}/all", service="sns")
    asked = wait_until("a question", lambda: hooks.messages("/all", "SubscriptionConfirmation"))[0]
    sns.publish(TopicArn=topic, Message="too early")
    assert "SubscriptionArn" in follow(asked["SubscribeURL"])

    # A failed delivery is retried, does not delay others, and survives a leader change.
    slow = sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=f"{hooks.url}/slow", ReturnSubscriptionArn=True,
                         Attributes={"DeliveryPolicy": EACH_SECOND, "FilterPolicy": '{"size": [{"numeric": [">", 5]}]}'})
    asked = wait_until("a question", lambda: hooks.messages("/slow", "SubscriptionConfirmation"))[0]
    sns.confirm_subscription(TopicArn=topic, Token=asked["Token"])
    hooks.broken.add("/slow")
    for size in (1, 9):
        sns.publish(TopicArn=topic, Subject="Disk", Message=f"{size} GB",
                    MessageAttributes={"size": {"DataType": "Number", "StringValue": str(size)}})
    wait_until("the others have all", lambda: sorted(hooks.texts("/all")) == ["1 GB", "9 GB"])
    wait_until("a first try", lambda: any(path == "/slow" and "9 GB" in body for path, body in hooks.tried))
    lab.cais("kill", lab.leader())
    hooks.broken.clear()
    wait_until("the next leader delivers", lambda: hooks.texts("/slow") == ["9 GB"])
    assert sorted(set(hooks.texts("/all"))) == ["1 GB", "9 GB"]
    message = hooks.messages("/all")[0]
    assert message["Subject"] == "Disk" and message["MessageAttributes"]["size"]["Type"] == "Number"
    assert is_signed(message, tmp_path)

    # Unsubscribing also works through a link.
    follow(hooks.messages("/slow")[0]["UnsubscribeURL"])
    listed = sns.list_subscriptions_by_topic(TopicArn=topic)["Subscriptions"]
    assert slow["SubscriptionArn"] not in [each["SubscriptionArn"] for each in listed]


def test_messages_are_delivered_by_email_and_to_chat_webhooks(lab, relay, hooks):
    sns = lab.client(service="sns")
    topic = sns.create_topic(Name="people", Attributes={"DisplayName": "Bäckerei"})["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="email", Endpoint="ann@example.com")
    sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=f"{hooks.url}/chat#text")

    def links():
        texts = [text_of(mail) for _, mail in relay.mails] + [json.loads(body)["text"] for _, _, body in hooks.heard]
        found = [re.search(r"http://\S*ConfirmSubscription\S*", text) for text in texts]
        return [link[0] for link in found if link] if len(texts) == 2 else None
    for link in wait_until("both are asked", links):
        follow(link)
    # The managers never call their own port, whoever subscribes it.
    sns.subscribe(TopicArn=topic, Protocol="http", Endpoint=f"{lab.endpoint}/")
    sns.publish(TopicArn=topic, Subject="Oven", Message="Das Brot ist fertig: 20 €\n.\nEnde")
    recipients, mail = wait_until("the mail", lambda: relay.mails[1:])[0]
    assert recipients == ["ann@example.com"]
    assert mail["Subject"] == "Oven" and "cais@example.com" in mail["From"]
    assert text_of(mail).startswith("Das Brot ist fertig: 20 €\n.\nEnde\n")
    _, headers, body = wait_until("the chat", lambda: hooks.heard[1:])[0]
    assert headers["Content-Type"] == "application/json"
    assert json.loads(body) == {"text": "Oven\nDas Brot ist fertig: 20 €\n.\nEnde"}
    wait_until("the managers say that they do not call themselves", lambda: any(
        "--notify does not allow" in log.read_text(errors="replace") for log in lab.directory.glob("*/log")))


def test_a_topic_policy_controls_publishing(lab):
    """The topic's policy applies in addition to the users' policies. Without either, a user may do nothing."""
    iam, sns = lab.client(service="iam"), lab.client(service="sns")
    user = iam.create_user(UserName="ann")["User"]["Arn"]
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    topic = sns.create_topic(Name="guarded")["TopicArn"]
    ann = session(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]).client(
        "sns", endpoint_url=lab.endpoint)
    assert refused(ann.publish, TopicArn=topic, Message="a")[0] == "AuthorizationError"
    statement = {"Effect": "Allow", "Principal": {"AWS": user}, "Action": "SNS:Publish", "Resource": topic,
                 "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}}
    sns.set_topic_attributes(TopicArn=topic, AttributeName="Policy",
                             AttributeValue=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    ann.publish(TopicArn=topic, Message="a")
    with pytest.raises(ann.exceptions.AuthorizationErrorException):
        ann.subscribe(TopicArn=topic, Protocol="http", Endpoint="http://127.0.0.1/")


def test_the_leader_matches_filter_policies_that_are_too_costly_for_a_command(lab):
    sns, sqs = lab.client(service="sns"), lab.client(service="sqs")
    topic = sns.create_topic(Name="costly")["TopicArn"]
    url = sqs.create_queue(QueueName="costly", Attributes={"Policy": json.dumps({"Statement": {
        "Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}})})["QueueUrl"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=topic.replace(":sns:", ":sqs:"), Attributes={
        "RawMessageDelivery": "true", "FilterPolicyScope": "MessageBody", "FilterPolicy": '{"n": [1, 2]}'})
    for last in (3, 2):
        sns.publish(TopicArn=topic, Message=json.dumps({"n": [0] * 50000 + [last]}))
    (message,) = wait_until("a message", lambda: sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=1).get("Messages"))
    assert message["Body"].endswith("2]}")
