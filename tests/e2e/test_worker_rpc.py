"""The worker RPC through Google's gRPC client: a worker in Python, from its join token to a running task."""
import importlib
import json
import re
import socket
import ssl
import subprocess
import sys
import uuid

import pytest

import harness
import managers

grpc = pytest.importorskip("grpc", reason="python3-grpcio is missing")
pytest.importorskip("google.protobuf", reason="python3-protobuf is missing")

PROTO = harness.ROOT / "proto"
LIMIT = 4 << 20  # LIMIT_RPC_BYTES
OPTIONS = [("grpc.ssl_target_name_override", "cais-manager"), ("grpc.max_send_message_length", -1)]


@pytest.fixture(scope="module")
def messages(tmp_path_factory):
    """proto/worker.proto, compiled for Python."""
    out = tmp_path_factory.mktemp("messages")
    subprocess.run(["protoc", f"-I{PROTO}", f"-I{PROTO}/aws", f"--python_out={out}", *sorted(p.name for p in PROTO.rglob("*.proto"))], check=True,
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=harness.HANG_S)
    sys.path.insert(0, str(out))
    yield importlib.import_module("worker_pb2")
    sys.path.remove(str(out))


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    made.bootstrap("m1", "a", "--decipher")  # A test uses its key.
    made.leader()
    harness.wait_until("there is a token", made.token_file().exists)
    yield made
    made.end()


class Worker:
    """A worker that calls with its own certificate, with another one, or with none."""

    def __init__(self, cluster, messages):
        self.at = f"{cluster.host('m1')}:{cluster.port + 1}"
        self.messages = messages
        self.id = uuid.uuid4().hex
        self.session = 1
        self.authority = (cluster.path / "m1" / "identity" / "ca.pem").read_bytes()
        self.key = subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout"], check=True,
                                  stdout=subprocess.PIPE, timeout=harness.HANG_S).stdout
        self.request = subprocess.run(["openssl", "req", "-new", "-key", "/dev/stdin", "-subj", "/CN=whatever"], check=True,
                                      input=self.key, stdout=subprocess.PIPE, timeout=harness.HANG_S).stdout
        self.channel = None
        self.dial()

    def dial(self, key=None, certificate=None):
        self.close()
        self.channel = grpc.secure_channel(self.at, grpc.ssl_channel_credentials(self.authority, key, certificate), OPTIONS)

    def close(self):
        if self.channel:
            self.channel.close()

    def call(self, method, /, messages=None, **fields):
        messages, kind = messages or self.messages, method.removesuffix("Volumes")
        request = getattr(messages, f"{kind}Request")(**{"worker_id": self.id, **fields})
        ask = self.channel.unary_unary(f"/worker.Dispatcher/{method}", request_serializer=type(request).SerializeToString,
                                       response_deserializer=getattr(messages, f"{kind}Response").FromString)
        return ask(request, timeout=harness.HANG_S)

    def refusal(self, method, /, **fields):
        with pytest.raises(grpc.RpcError) as refused:
            self.call(method, **fields)
        return refused.value.code()

    def certify(self, token=""):
        return self.call("Certify", token=token, request=self.request)

    def join(self, token):
        answer = self.certify(token)
        assert answer.outcome == self.messages.OK, answer.message
        assert answer.ca == self.authority
        self.certificate = answer.certificate
        self.dial(self.key, answer.certificate)

    def opens_tunnel(self, directory):
        """Return whether the manager accepts a connection for a task's API calls."""
        (directory / "worker.pem").write_bytes(self.key + self.certificate)
        context = ssl.create_default_context(cadata=self.authority.decode())
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(directory / "worker.pem")
        context.set_alpn_protocols(["cais-api/1"])
        with socket.create_connection(self.at.split(":"), harness.HANG_S) as plain, \
                context.wrap_socket(plain, server_hostname="cais-manager") as tunnel:
            return tunnel.recv(1) != b""

    def register(self, **more):
        return self.call("Register", session=self.session, cluster="default", name="python", zone="a", address="127.0.0.1",
                         cpu=1024, memory=1024, **more)


@pytest.fixture
def worker(cluster, messages):
    made = Worker(cluster, messages)
    yield made
    made.close()


def token_of(cluster):
    return (cluster.path / "m1" / "worker.token").read_text().strip()


def test_a_worker_in_python_joins_and_runs_a_task(cluster, worker, messages):
    assert worker.refusal("Register") == grpc.StatusCode.UNAUTHENTICATED
    assert worker.certify().outcome == messages.REFUSED
    worker.join(token_of(cluster))
    answer = worker.register()
    assert answer.outcome == messages.OK and answer.container_instance_arn.endswith(worker.id)

    ecs = cluster.client("m1")
    ecs.register_task_definition(family="f", containerDefinitions=[{"name": "c", "image": "i", "memory": 16}])
    task = ecs.run_task(taskDefinition="f")["tasks"][0]["taskArn"]
    pulled = worker.call("Pull", session=worker.session)
    assert pulled.complete and [each.task_arn for each in pulled.assignments] == [task]
    assert pulled.definitions[0].spec.container_definitions[0].name == "c"
    report = {"task_id": pulled.assignments[0].task_id, "state": messages.state__pb2.TASK_RUNNING, "started_ms": 1}
    assert worker.call("Report", session=worker.session, reports=[report]).outcome == messages.OK
    assert ecs.describe_tasks(tasks=[task])["tasks"][0]["lastStatus"] == "RUNNING"


def test_a_node_whose_configuration_was_lost_on_the_way_gets_it_again(cluster, worker, messages):
    balancer = importlib.import_module("balancer_pb2")
    worker.join(token_of(cluster))
    assert worker.register().outcome == messages.OK

    def answer():
        try:
            return worker.call("Balance", balancer, session=worker.session)
        except grpc.RpcError:  # The leader is not ready yet.
            return None
    first = harness.wait_until("an answer", answer)
    answers = [first, answer(), answer()]
    assert [answer.HasField("configuration") for answer in answers] == [True] * 3
    same = worker.call("Balance", balancer, session=worker.session, version=answers[0].version)
    assert not same.HasField("configuration") and same.version == answers[0].version


def test_only_a_valid_inventory_of_the_current_session_is_stored(cluster, worker, messages):
    worker.join(token_of(cluster))
    assert worker.register().outcome == messages.OK
    valid = {"messages": importlib.import_module("volume_pb2"), "session": worker.session, "inventory": {"directories": [{"name": "data"}]}}
    for wrong, code in (({"worker_id": uuid.uuid4().hex}, grpc.StatusCode.PERMISSION_DENIED),
                        ({"session": worker.session + 1}, grpc.StatusCode.FAILED_PRECONDITION),
                        ({"index": 1 << 60}, grpc.StatusCode.UNAVAILABLE),
                        ({"inventory": {"directories": [{"name": "../data"}]}}, grpc.StatusCode.INVALID_ARGUMENT)):
        assert worker.refusal("SyncVolumes", **valid | wrong) == code
    assert worker.call("SyncVolumes", **valid, results=[{"volume": "x" * 1000, "job_id": 1, "step": 99}]).stored
    assert "data" in cluster.run_cais("m1", "volumes", "list", "--worker", "python")


def test_a_prefetch_has_the_login_and_no_other_secret(cluster, worker, messages):
    worker.join(token_of(cluster))
    worker.register(attributes=[{"name": "ecs.capability.secrets.asm.environment-variables"}])
    ecs, prefetch = cluster.client("m1"), importlib.import_module("prefetch_pb2")
    arns = {name: cluster.client("m1", service="secretsmanager").create_secret(Name=name, SecretString=f"{name} value")["ARN"]
            for name in ("login", "password")}
    ecs.register_task_definition(family="f", containerDefinitions=[{
        "name": "c", "image": "images.example/web:v1", "memory": 16, "repositoryCredentials": {"credentialsParameter": arns["login"]},
        "secrets": [{"name": "PASSWORD", "valueFrom": arns["password"]}]}])
    ecs.create_service(serviceName="web", taskDefinition="f", desiredCount=1)
    (task,) = harness.wait_until("a task", lambda: worker.call("Pull", session=worker.session).assignments)
    assert not worker.call("Prefetch", prefetch, session=worker.session).deployments  # Its digest is not known yet.

    digest = "sha256:" + "ab" * 32
    worker.call("Report", session=worker.session, reports=[{
        "task_id": task.task_id, "state": messages.state__pb2.TASK_RUNNING, "started_ms": 1, "containers": [{"name": "c", "image_digest": digest}]}])
    answer = worker.call("Prefetch", prefetch, session=worker.session, handled=[0, 99, 99])
    assert [(image.reference, image.digest) for image in answer.order.images] == [("images.example/web:v1", digest)]
    assert [secret.value for secret in answer.order.secrets] == ["login value"]
    again = worker.call("Prefetch", prefetch, session=worker.session, handled=answer.deployments)
    assert again.deployments == answer.deployments and not again.HasField("order")
    assert worker.call("Prefetch", prefetch, session=worker.session + 1) == prefetch.PrefetchResponse(outcome=messages.REGISTER)
    assert worker.refusal("Prefetch", messages=prefetch, worker_id=uuid.uuid4().hex) == grpc.StatusCode.PERMISSION_DENIED


def test_a_worker_is_refused_calls_that_it_may_not_make(cluster, worker, messages):
    worker.join(token_of(cluster))
    assert worker.register().outcome == messages.OK
    for name in ("Register", "Pull", "Report", "Certify", "Listen"):
        assert worker.refusal(name, worker_id=uuid.uuid4().hex) == grpc.StatusCode.PERMISSION_DENIED
    assert worker.refusal("Register", name="x" * LIMIT) == grpc.StatusCode.RESOURCE_EXHAUSTED
    worker.session += 1
    assert worker.register().outcome == messages.OK
    assert worker.call("Report", session=worker.session - 1).outcome == messages.REGISTER, "an older session"
    assert worker.call("Report", session=worker.session).outcome == messages.OK

    identity = cluster.path / "m1" / "identity"
    worker.dial((identity / "key.pem").read_bytes(), (identity / "cert.pem").read_bytes())
    assert worker.refusal("Report", session=worker.session) == grpc.StatusCode.PERMISSION_DENIED, "a manager's certificate"


def test_a_token_does_not_give_the_place_of_another(cluster, worker, messages):
    worker.join(token_of(cluster))
    assert worker.register().outcome == messages.OK
    thief = Worker(cluster, messages)
    thief.id = worker.id
    answer = thief.certify(token_of(cluster))
    thief.close()
    assert answer.outcome == messages.REFUSED and "another key" in answer.message
    worker.dial()
    assert worker.certify().outcome == messages.OK, "the key is enough"


def test_one_that_was_removed_has_no_use_of_its_certificate(cluster, worker, messages):
    worker.join(token_of(cluster))
    assert worker.register().outcome == messages.OK
    assert worker.opens_tunnel(cluster.path)
    cluster.run_cais("m1", "workers", "remove", "python")
    assert not worker.opens_tunnel(cluster.path)
    methods = set(re.findall(r"rpc (\w+)\(", (PROTO / "dispatcher.proto").read_text()))
    for method in methods - {"Certify", "Register", "Pull", "Report", "Renew", "Prefetch", "AwaitLeader"}:
        with pytest.raises(grpc.RpcError, match="this worker was removed"):
            worker.channel.unary_unary(f"/worker.Dispatcher/{method}")(b"", timeout=harness.HANG_S)
    for method, module in ("Pull", "worker"), ("Renew", "lease"), ("Prefetch", "prefetch"):
        assert worker.call(method, importlib.import_module(f"{module}_pb2"), session=worker.session).outcome == messages.REGISTER
    assert worker.call("Report", session=worker.session).outcome == messages.REGISTER
    for answer in (worker.register(), worker.certify(token_of(cluster))):
        assert answer.outcome == messages.REFUSED and "removed" in answer.message and answer.is_removed and answer.term > 0
    namesake = Worker(cluster, messages)
    namesake.id = worker.id
    answer = namesake.certify(token_of(cluster))
    namesake.close()
    assert answer.outcome == messages.REFUSED and not answer.is_removed, "only the key that was removed is told to leave"


def test_the_operator_is_warned_of_what_an_old_worker_does_differently(cluster, worker, messages):
    def warnings():
        findings = json.loads(cluster.run_cais("m1", "doctor", "--json", check=False))["findings"]
        return [(each["subject"], each["fix"]) for each in findings if each["check"] == "upgrade"]

    worker.join(token_of(cluster))
    attributes = [{"name": "cais.runtime", "value": "runc"}, {"name": "cais.allow-host-namespaces"}]
    assert worker.register(version="0.4.0", attributes=attributes).outcome == messages.OK
    ecs = cluster.client("m1")
    ecs.register_task_definition(family="f", networkMode="host", volumes=[{"name": "v", "host": {"sourcePath": "/srv/web"}}], containerDefinitions=[
        {"name": "c", "image": "i", "memory": 16, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v", "readOnly": True}]}])
    ecs.create_service(serviceName="web", taskDefinition="f", desiredCount=0)
    [(subject, fix)] = warnings()
    assert subject == "service web" and "add /srv/web:ro to their setting allow-host-paths" in fix
    removal = harness.Lab.run_cais("workers", "remove", "python", "--dir", cluster.path / "m1")
    assert removal.returncode == 0 and "its tasks keep running" in removal.stderr
    assert not warnings()
