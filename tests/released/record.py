#!/usr/bin/env python3
"""Sends the requests of a record to a cluster again, and prints the new record.

Usage: record.py RECORD CLUSTER URL CAIS DIR. CLUSTER is a cluster.json, with the access keys. DIR is the directory of
the manager at URL, for the commands of the program CAIS. CAIS_CLOCK_AHEAD_S is how far that manager's clock is ahead.

A record is a JSON object that maps requests to responses, compressed if its name ends in .xz. Requests are written like this:

    ecs.ListTasks {"cluster": "default"}       JSON protocols: the body
    iam.GetUser {"UserName": "ann"}            query protocols: the form
    fis.ListExperiments {"path": "/experiments"}    REST protocols: a GET; with "body", a POST
    sts.GetCallerIdentity {} as ann            signed with another key of CLUSTER
    cais.cost ["prices", "list"]               a command and its arguments (default: list), run with --json
    dns.A {"name": "www.example.test"}         a query at the manager's name server

No SDK builds requests or parses responses: it would drop the members that it does not know. The word URL stands for the
manager's. Events and join tokens that are newer than the state are omitted, since every manager that opens it adds some.

Managers return the settings of buckets only while they have an S3 store, so they get an empty one for those requests.
"""
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Iterator
from urllib.parse import urlencode, urlsplit
from xml.etree import ElementTree

import botocore.auth
import botocore.awsrequest
import botocore.credentials

from compare import load

TARGETS = {
    "acm": "CertificateManager",
    "application-autoscaling": "AnyScaleFrontendService",
    "cloudtrail": "com.amazonaws.cloudtrail.v20131101.CloudTrail_20131101",
    "cloudwatch": "GraniteServiceVersion20100801",
    "codedeploy": "CodeDeploy_20141006",
    "ecr": "AmazonEC2ContainerRegistry_V20150921",
    "ecs": "AmazonEC2ContainerServiceV20141113",
    "events": "AWSEvents",
    "logs": "Logs_20140328",
    "secretsmanager": "secretsmanager",
    "servicediscovery": "Route53AutoNaming_v20170314",
    "sqs": "AmazonSQS",
    "ssm": "AmazonSSM",
}
JSON_1_0 = ("cloudwatch", "sqs")
QUERY_VERSIONS = {"autoscaling": "2011-01-01", "ec2": "2016-11-15", "elbv2": "2015-12-01", "iam": "2010-05-08", "rds": "2014-10-31",
                  "sns": "2010-03-31", "sts": "2011-06-15"}
SIGNING_NAMES = {"cloudwatch": "monitoring", "efs": "elasticfilesystem", "elbv2": "elasticloadbalancing"}
REQUEST_IDS = ("requestId", "RequestId", "RequestID", "ResponseMetadata")
HANG_S = 120


def encode(service: str, operation: str, request: dict[str, Any]) -> tuple[str, str, dict[str, str], str]:
    """Method, path, headers and body."""
    if service in TARGETS:
        kind = f"application/x-amz-json-{'1.0' if service in JSON_1_0 else '1.1'}"
        return "POST", "/", {"Content-Type": kind, "X-Amz-Target": f"{TARGETS[service]}.{operation}"}, json.dumps(request)
    if service in QUERY_VERSIONS:
        form = urlencode({"Action": operation, "Version": QUERY_VERSIONS[service], **request})
        return "POST", "/", {"Content-Type": "application/x-www-form-urlencoded"}, form
    if "body" in request:
        return "POST", request["path"], {"Content-Type": "application/json"}, json.dumps(request["body"])
    return "GET", request["path"], {}, ""


def from_xml(element: ElementTree.Element) -> Any:
    children = [(child.tag.rpartition("}")[2], from_xml(child)) for child in element]
    if children and children[0][0] in ("item", "member", "entry"):
        return [value for _, value in children]
    values = {name: [value for other, value in children if other == name] for name in dict(children)}
    return {name: each[0] if len(each) == 1 else each for name, each in values.items()} or element.text or ""


def decode(text: str) -> dict[str, Any]:
    if not text.startswith("<"):
        return json.loads(text or "{}")
    return {name: value for name, value in (from_xml(ElementTree.fromstring(text)) or {}).items() if name not in REQUEST_IDS}


def until(moment: float, name: str, value: Any) -> Any:
    """Return the value without the events and tokens that were created at or after that time."""
    if isinstance(value, dict):
        return {key: until(moment, key, each) for key, each in value.items()}
    if isinstance(value, list) and name in ("events", "tokens"):
        return [each for each in value if isinstance(each, str) or each.get("createdAt", each.get("time", 0)) < moment]
    if isinstance(value, list):
        return [until(moment, "", each) for each in value]
    return value


class EmptyStore(http.server.BaseHTTPRequestHandler):
    """An S3 store that has every bucket and no object."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")

    def do_HEAD(self) -> None:
        self.send_response(200)
        self.end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Client:
    def __init__(self, cluster: str, url: str, program: str, directory: str, ahead_s: int) -> None:
        told = json.loads(pathlib.Path(cluster).read_text())
        self.recorded = told["recorded"]
        self.keys = {"": told, **told.get("others", {})}
        self.url, self.program, self.directory, self.ahead_s = url, program, directory, ahead_s
        self.status = 0  # The status of the last HTTP response.

    def sign(self, request: botocore.awsrequest.AWSRequest, service: str, user: str) -> None:
        """Sign with the manager's clock. SigV4Auth.add_auth() would use this machine's."""
        key = botocore.credentials.Credentials(self.keys[user]["key"], self.keys[user]["secret"])
        auth = botocore.auth.SigV4Auth(key, SIGNING_NAMES.get(service, service), "us-east-1")
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + self.ahead_s))
        if service == "s3":
            request.headers["X-Amz-Content-SHA256"] = botocore.auth.EMPTY_SHA256_HASH
        request.context["timestamp"] = request.headers["X-Amz-Date"] = now
        signature = auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request)
        request.headers["Authorization"] = (f"AWS4-HMAC-SHA256 Credential={auth.scope(request)}, "
                                            f"SignedHeaders={auth.signed_headers(auth.headers_to_sign(request))}, Signature={signature}")

    def call(self, service: str, operation: str, request: dict[str, Any], user: str) -> dict[str, Any]:
        method, path, headers, body = encode(service, operation, request)
        signed = botocore.awsrequest.AWSRequest(method, self.url + path, headers, body.replace('"URL/', f'"{self.url}/'))
        self.sign(signed, service, user)
        connection = http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=HANG_S)
        connection.request(method, path, signed.data or None, dict(signed.headers.items()))
        answer = connection.getresponse()
        self.status, text = answer.status, answer.read().decode()
        connection.close()
        return decode(text.replace(self.url, "URL"))

    def all_pages(self, service: str, operation: str, request: dict[str, Any], user: str) -> dict[str, Any]:
        whole = self.call(service, operation, request, user)
        for name in ("nextToken", "NextToken"):
            while token := whole.pop(name, None):
                page = self.call(service, operation, {**request, name: token}, user)
                whole = {**whole, **page, **{k: v + page[k] for k, v in whole.items() if isinstance(v, list) and k in page}}
        return whole

    def command(self, words: list[str]) -> Any:
        printed = subprocess.run([self.program, *words, "--json", "--dir", self.directory], check=True, stdout=subprocess.PIPE,
                                 text=True, timeout=HANG_S).stdout
        return [json.loads(line) for line in printed.splitlines()] if words[0] == "events" else json.loads(printed)

    def resolve(self, name: str) -> dict[str, Any]:
        api = urlsplit(self.url)
        labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(HANG_S)
            client.sendto(b"\0\1\0\0\0\1" + bytes(6) + labels + b"\0\0\1\0\1", (api.hostname, (api.port or 0) + 3))
            response = client.recv(4096)
        addresses = re.findall(b"\0\1\0\1....\0\4(....)", response, re.S)
        return {"status": response[3] & 15, "addresses": sorted(map(socket.inet_ntoa, addresses))}

    @contextlib.contextmanager
    def empty_store(self) -> Iterator[None]:
        def settings(*words: str) -> None:
            subprocess.run([self.program, "settings", *words, "--dir", self.directory], check=True, stdout=subprocess.DEVNULL, timeout=HANG_S)

        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyStore) as server, tempfile.NamedTemporaryFile("w") as keys:
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            print("aws_access_key_id = none\naws_secret_access_key = none\ntags = cais\nlifecycle = cais", file=keys, flush=True)
            settings("set", f"s3=http://127.0.0.1:{server.server_port}", f"s3-keys={keys.name}")
            yield
            settings("unset", "s3", "s3-keys")
            server.shutdown()

    def answer(self, line: str) -> Any:
        name, _, rest = line.partition(" ")
        service, operation = name.split(".")
        request, end = json.JSONDecoder().raw_decode(rest or '["list"]')
        if service == "dns":
            return self.resolve(**request)
        if service == "cais":
            return until(self.recorded, operation, self.command([operation, *request]))
        return until(self.recorded, operation, self.all_pages(service, operation, request, rest[end:].removeprefix(" as ")))


def main(record: str, cluster: str, url: str, program: str, directory: str) -> None:
    client = Client(cluster, url, program, directory, int(os.environ.get("CAIS_CLOCK_AHEAD_S", 0)))
    requests = load(record)
    answers = {request: client.answer(request) for request in requests if not request.startswith("s3.")}
    if len(answers) < len(requests):
        with client.empty_store():
            answers.update({request: client.answer(request) for request in requests if request not in answers})
    print(json.dumps(answers, indent=1, sort_keys=True, ensure_ascii=False))


if __name__ == "__main__":
    main(*sys.argv[1:])
