"""S3 requests are forwarded to the operator's store, if policies allow them."""
import hashlib
import hmac
import http.client
import io
import json
import os
import pathlib
import signal
import subprocess

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.exceptions
import object_store
import pytest
import test_firelens
import test_task_roles as roles

import harness
from harness import wait_until

pytestmark = object_store.needed

LARGE_MB = 200
MORE_KB = 64 << 10  # Extra memory that a manager may use: far more than it needs, and far less than the body.


def may_read(bucket):
    return {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"},
        {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}"}]}


READER = """
s3 = client("s3")
assert s3.get_object(Bucket="for-tasks", Key="a/greeting")["Body"].read() == b"hello"
assert [each["Key"] for each in s3.list_objects_v2(Bucket="for-tasks")["Contents"]] == ["a/greeting"]
denied = [
    refusal(s3.get_object, Bucket="for-others", Key="secret"),
    refusal(s3.list_objects_v2, Bucket="for-others"),
    refusal(s3.list_buckets),
    refusal(s3.put_object, Bucket="for-tasks", Key="a/greeting", Body=b"changed"),
    refusal(s3.delete_object, Bucket="for-tasks", Key="a/greeting"),
    refusal(s3.delete_objects, Bucket="for-tasks", Delete={"Objects": [{"Key": "a/greeting"}]}),
    refusal(s3.copy_object, Bucket="for-tasks", Key="copy", CopySource="for-others/secret"),
    refusal(s3.create_multipart_upload, Bucket="for-tasks", Key="a/greeting"),
]
assert denied == ["AccessDenied"] * len(denied), denied
"""


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return object_store.Store(tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def lab(tmp_path_factory, store):
    made = harness.Lab(tmp_path_factory.mktemp("lab") / "lab")
    with pytest.MonkeyPatch.context() as patch:
        try:
            store.start()
            for name, value in store.environment.items():
                patch.setenv(name, value)
            made.up("--managers", "1", "--workers", "1", "--zones", "1")
            made.client().create_cluster()
            yield made
        finally:
            made.cais("down", "--purge", check=False)
            store.stop()


@pytest.fixture(scope="module")
def s3(lab):
    client = lab.client(service="s3")
    wait_until("a bucket can be made", lambda: client.create_bucket(Bucket="ready"))
    return client


def test_a_task_reads_its_bucket_and_nothing_else(lab, s3):
    for bucket, key, body in (("for-tasks", "a/greeting", b"hello"), ("for-others", "secret", b"secret")):
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key=key, Body=body)
    role = roles.make_role(lab, "reader", may_read("for-tasks"))
    roles.register(lab, "reading", role, READER)
    roles.ends_well(lab, roles.run(lab, "reading"))
    assert s3.get_object(Bucket="for-tasks", Key="a/greeting")["Body"].read() == b"hello"


def test_a_bucket_policy_may_require_a_tls_version(lab, s3):
    def deny(prefix, condition):
        return {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::strict/{prefix}", "Condition": condition}

    def put_policy(*statements):
        s3.put_bucket_policy(Bucket="strict", Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))

    s3.create_bucket(Bucket="strict")
    s3.put_object(Bucket="strict", Key="today", Body=b"hello")
    with pytest.raises(botocore.exceptions.ClientError, match='MalformedPolicy.*"s3:ExistingObjectTag/a" is not supported'):
        put_policy(deny("*", {"Null": {"s3:ExistingObjectTag/a": "true"}}))
    put_policy(deny("*", {"NumericLessThan": {"s3:TlsVersion": 1.2}}), deny("future", {"NumericLessThan": {"s3:TlsVersion": "1.4"}}))
    roles.register(lab, "strict", roles.make_role(lab, "strict", may_read("strict")), """
s3 = client("s3")
assert s3.get_object(Bucket="strict", Key="today")["Body"].read() == b"hello"
assert refusal(s3.get_object, Bucket="strict", Key="future") == "AccessDenied"
""")
    roles.ends_well(lab, roles.run(lab, "strict"))


def environment_task(lab, family, role, key):
    """Run a task that succeeds if this environment file sets MENU=soup. Return its description once it has stopped."""
    lab.client().register_task_definition(family=family, executionRoleArn=role, containerDefinitions=[{
        "name": "web", "image": "x", "memory": 64, "command": ["/bin/sh", "-c", '[ "$MENU $PRICE" = "soup 5" ]'],
        "environment": [{"name": "PRICE", "value": "5"}],
        "environmentFiles": [{"type": "s3", "value": f"arn:aws:s3:::ready/{key}"}]}])
    arn = lab.client().run_task(taskDefinition=family)["tasks"][0]["taskArn"]

    def stopped():
        (task,) = lab.client().describe_tasks(tasks=[arn])["tasks"]
        return task if task["lastStatus"] == "STOPPED" else None

    return wait_until("the task has stopped", stopped)


def test_environment_files_come_from_the_store(lab, s3):
    s3.put_object(Bucket="ready", Key="a b/ü+%41.env", Body=b"# Today\nMENU=soup\r\nPRICE=3\n")
    s3.put_object(Bucket="ready", Key="large.env", Body=b"A=" + bytes(300000).replace(b"\0", b"b"))
    may = roles.make_role(lab, "environment", may_read("ready"))
    may_not = roles.make_role(lab, "no-environment", may_read("others"))
    nobody = "arn:aws:iam::000000000000:role/made-by-nobody"
    for role in (may, nobody):
        task = environment_task(lab, "environment", role, "a b/ü+%41.env")
        assert task["containers"][0].get("exitCode") == 0, task
    s3.put_object(Bucket="ready", Key="a b/ü+%41.env", Body=b"MENU=salad")
    task = environment_task(lab, "environment", may, "a b/ü+%41.env")
    assert task["containers"][0].get("exitCode") == 1, task  # The file is read again.
    holders = subprocess.run(["grep", "-rl", "salad", lab.directory], stdout=subprocess.PIPE, text=True).stdout.split()
    assert {pathlib.Path(path).name for path in holders} <= {"spec"}  # That file also holds the task's other variables.
    task = environment_task(lab, "environment", may_not, "a b/ü+%41.env")
    assert task["stopCode"] == "TaskFailedToStart" and "not authorized to perform: s3:GetObject" in task["stoppedReason"], task
    for role, key, why in ((may, "none.env", "NoSuchKey: "), (may, "large.env", "it is too large")):
        task = environment_task(lab, "environment", role, key)
        assert task["stopCode"] == "TaskFailedToStart"
        assert task["stoppedReason"].startswith(f"ResourceInitializationError: environment file ready/{key}: {why}"), task


def test_a_role_that_was_made_a_moment_ago_reads_its_file(lab, s3, tmp_path):
    s3.put_object(Bucket="ready", Key="quick.env", Body=b"MENU=soup")
    ecs, iam = lab.client(), lab.client(service="iam")
    ecs.register_task_definition(family="quick", containerDefinitions=[{
        "name": "web", "image": "x", "memory": 64, "command": ["/bin/sh", "-c", f"echo $MENU > {tmp_path}/$CAIS_TASK_ID"],
        "environmentFiles": [{"type": "s3", "value": "arn:aws:s3:::ready/quick.env"}]}])
    for name in ("first", "second", "third"):
        role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(roles.TRUST))["Role"]["Arn"]
        iam.put_role_policy(RoleName=name, PolicyName="look", PolicyDocument=json.dumps(may_read("ready")))
        (task,) = ecs.run_task(taskDefinition="quick", overrides={"executionRoleArn": role})["tasks"]
        told = tmp_path / harness.Task(task).id
        assert wait_until("it has run", told.read_text) == "soup\n"  # An API read would make the manager commit.


def test_following_logs_waits_for_a_task_that_has_not_started(lab, s3, store):
    s3.put_object(Bucket="ready", Key="slow.env", Body=b"MENU=soup")
    ecs = lab.client()
    ecs.register_task_definition(family="slow", executionRoleArn=roles.make_role(lab, "slow", may_read("ready")), containerDefinitions=[{
        "name": "web", "image": "x", "memory": 64, "command": ["/bin/sh", "-c", "echo $MENU"],
        "environmentFiles": [{"type": "s3", "value": "arn:aws:s3:::ready/slow.env"}]}])
    logs = ["logs", "--dir", lab.directory, "-f", "--tail", "0"]
    store.child.send_signal(signal.SIGSTOP)
    try:
        task = harness.Task(ecs.run_task(taskDefinition="slow")["tasks"][0]).id
        lab.catch_up()
        wait_until("the worker has the task", lambda: task in (lab.directory / "w1/log").read_text())
        following = subprocess.Popen([harness.CAIS, *logs, task], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        wait_until("the request is sent", lambda: f"task={task} worker=" in (lab.directory / "m1/log").read_text())
        # By the time that the worker gives up on an unknown task, it would have given up on this one too.
        assert "has no logs" in lab.run_cais(*logs, "--worker", "w1", "f" * 32).stderr
    finally:
        store.child.send_signal(signal.SIGCONT)
    assert (*following.communicate(timeout=harness.HANG_S), following.returncode) == ("soup\n", "", 0)


@test_firelens.pytestmark
def test_a_log_router_s_configuration_comes_from_the_store(lab, s3, tmp_path):
    s3.put_object(Bucket="ready", Key="router.conf", Body=b"# In the store.\n")
    task = test_firelens.Task(lab, tmp_path, "echo one", {}, executionRoleArn=roles.make_role(lab, "router", may_read("ready")),
                              options={"config-file-type": "s3", "config-file-value": "arn:aws:s3:::ready/router.conf"})
    task.let_listen()
    task.wait_ended("router")
    assert task.received()[0]["included"] == "# In the store.\n"


def test_objects_are_kept_as_they_were_sent(s3):
    s3.create_bucket(Bucket="kept")
    body = os.urandom(17 << 20)
    key = "a b/ü+&=?#%.txt"
    s3.upload_fileobj(io.BytesIO(body), "kept", key, ExtraArgs={"Metadata": {"who": "ann"}, "ContentType": "text/x-any"})  # A multipart upload.
    head = s3.head_object(Bucket="kept", Key=key)
    assert (head["ContentLength"], head["ContentType"], head["Metadata"]) == (len(body), "text/x-any", {"who": "ann"})
    assert s3.get_object(Bucket="kept", Key=key, Range="bytes=1000-1999")["Body"].read() == body[1000:2000]
    s3.copy_object(Bucket="kept", Key="copy", CopySource={"Bucket": "kept", "Key": key})
    assert s3.get_object(Bucket="kept", Key="copy")["Body"].read() == body
    policy = s3.head_object(Bucket="kept", Key="copy")["ResponseMetadata"]["HTTPHeaders"]["content-security-policy"]
    assert policy.startswith("sandbox ") and "allow-same-origin" not in policy  # A user's page cannot use the console's key.
    page = s3.list_objects_v2(Bucket="kept", Delimiter="/")
    assert ([each["Key"] for each in page["Contents"]], page["CommonPrefixes"]) == (["copy"], [{"Prefix": "a b/"}])
    gone = s3.delete_objects(Bucket="kept", Delete={"Objects": [{"Key": key}, {"Key": "copy"}]})
    assert sorted(each["Key"] for each in gone["Deleted"]) == [key, "copy"]
    with pytest.raises(botocore.exceptions.ClientError, match="NoSuchKey"):
        s3.get_object(Bucket="kept", Key="copy")


def peak_kb(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0])


def test_a_large_object_is_streamed_in_bounded_memory(lab, s3, tmp_path):
    block, sent, got = os.urandom(1 << 20), hashlib.sha256(), hashlib.sha256()
    with open(tmp_path / "large", "wb") as file:
        for number in range(LARGE_MB):
            piece = number.to_bytes(8, "big") + block[8:]
            sent.update(piece)
            file.write(piece)
    (manager,) = lab.managers().values()
    pathlib.Path(f"/proc/{manager['pid']}/clear_refs").write_text("5")  # Reset the peak RSS.
    before = peak_kb(manager["pid"])
    with open(tmp_path / "large", "rb") as file:
        s3.put_object(Bucket="ready", Key="large", Body=file)
    for piece in s3.get_object(Bucket="ready", Key="large")["Body"].iter_chunks(1 << 20):
        got.update(piece)
    assert got.hexdigest() == sent.hexdigest()
    assert peak_kb(manager["pid"]) - before < MORE_KB


class ChunksSigned(botocore.auth.S3SigV4Auth):
    """As the SDK for Java signs: first the head, then each chunk of the body."""

    def payload(self, request):
        return "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"

    def body(self, request, chunks):
        """Return the signed chunks. Each signature covers the previous one."""
        date = request.context["timestamp"]
        key = f"AWS4{self.credentials.secret_key}".encode()
        for step in (date[:8], self._region_name, self._service_name, "aws4_request"):
            key = hmac.digest(key, step.encode(), "sha256")
        last = request.headers["Authorization"].rpartition("Signature=")[2]
        for chunk in (*chunks, b""):
            subject = "\n".join(["AWS4-HMAC-SHA256-PAYLOAD", date, self.credential_scope(request), last,
                                 hashlib.sha256(b"").hexdigest(), hashlib.sha256(chunk).hexdigest()])
            last = hmac.digest(key, subject.encode(), "sha256").hex()
            yield f"{len(chunk):x};chunk-signature={last}\r\n".encode() + chunk + b"\r\n"


def test_chunks_are_checked_by_their_signatures(lab, s3):
    iam = lab.client(service="iam")
    iam.create_user(UserName="ann")
    iam.attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    made = iam.create_access_key(UserName="ann")["AccessKey"]
    auth = ChunksSigned(botocore.credentials.Credentials(made["AccessKeyId"], made["SecretAccessKey"]), "s3", harness.REGION)
    chunks = [os.urandom(70000), b"the end"]

    def put(key, change=bytes):
        request = botocore.awsrequest.AWSRequest("PUT", f"{lab.endpoint}/ready/{key}", headers={
            "Content-Encoding": "aws-chunked", "x-amz-decoded-content-length": str(sum(map(len, chunks)))})
        auth.add_auth(request)
        body = change(b"".join(auth.body(request, chunks)))
        connection = http.client.HTTPConnection("127.0.0.1", lab.port, timeout=harness.HANG_S)
        connection.request("PUT", f"/ready/{key}", body, dict(request.headers.items()))
        answer = connection.getresponse()
        return answer.status, answer.read()

    assert put("whole")[0] == 200
    assert s3.get_object(Bucket="ready", Key="whole")["Body"].read() == b"".join(chunks)
    for number in range(50):  # The store may be at any stage when the request fails.
        status, text = put(f"changed/{number}", lambda body: body.replace(b"the end", b"the odd"))
        assert (status, b"<Code>SignatureDoesNotMatch</Code>" in text) == (403, True), text
    assert "Contents" not in s3.list_objects_v2(Bucket="ready", Prefix="changed/")
