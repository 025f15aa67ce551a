"""API clients sign with access keys that the operator creates, and managers refuse all other requests."""
import base64
import datetime
import json
import os
import subprocess
from unittest import mock

import botocore.auth
import botocore.exceptions
import pytest

import harness
import managers

pytestmark = pytest.mark.gate

NAMES = ("m1", "m2", "m3")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = managers.Managers(tmp_path_factory.mktemp("keys"))
    made.signing = []
    try:
        made.bootstrap()
        harness.wait_until("m1 leads", lambda: made.status("m1")["ready"])
        for name in NAMES[1:]:
            made.join(name, name)
        made.wait_roles({name: "voter" for name in NAMES})
        yield made
    finally:
        made.end()


def make(cluster, name, *more):
    """Create an access key with the CLI, and return it in the form that a client needs."""
    said = json.loads(cluster.run_cais("m1", "keys", "create", name, "--json", *more))
    return {"aws_access_key_id": said["key"]["id"], "aws_secret_access_key": said["secret"]}


def refusal(call, *words, **more):
    """The code and the message of a refused call."""
    with pytest.raises(botocore.exceptions.ClientError) as refused:
        call(*words, **more)
    return refused.value.response["Error"]["Code"], refused.value.response["Error"]["Message"]


def wait_known(cluster, keys):
    for name in NAMES:
        harness.wait_until(f"{name} knows the key", lambda: cluster.client(name, keys=keys).list_clusters())


def test_nobody_is_let_in_without_a_key_of_the_cluster(cluster):
    code, text = refusal(cluster.client("m2").list_clusters)
    assert code == "UnrecognizedClientException" and "there is no access key lab" in text and "cais keys create" in text


def test_a_key_is_good_at_every_manager_until_it_is_deleted(cluster):
    keys = make(cluster, "ann")
    wait_known(cluster, keys)
    cluster.client("m3", keys=keys).create_cluster(clusterName="blue")
    listed = cluster.run_cais("m2", "keys", "list")
    assert keys["aws_access_key_id"] in listed and keys["aws_secret_access_key"] not in listed
    cluster.run_cais("m2", "keys", "delete", keys["aws_access_key_id"])
    for name in NAMES:
        harness.wait_until(f"{name} has forgotten the key",
                           lambda: refused_as("UnrecognizedClientException", cluster.client(name, keys=keys)))


def refused_as(code, ecs):
    try:
        ecs.list_clusters()
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"] == code
    return False


def test_a_secret_must_be_the_key_s_own(cluster):
    keys = {**make(cluster, "bob"), "aws_secret_access_key": "another"}
    code, text = refusal(cluster.client("m1", keys=keys).list_clusters)
    assert code == "InvalidSignatureException" and "does not match" in text


def test_a_request_whose_body_changed_after_signing_is_refused(cluster):
    ecs = cluster.client("m1", keys=make(cluster, "carl"))
    ecs.meta.events.register("before-send.ecs", change_body)
    assert refusal(ecs.create_cluster, clusterName="blue")[0] == "InvalidSignatureException"


def change_body(request, **_):
    request.body = request.body.replace(b"blue", b"grey")


def test_a_key_is_a_user(cluster):
    keys = make(cluster, "eve", "--read-only")
    told = cluster.client("m1", keys=keys, service="sts").get_caller_identity()
    assert (told["Account"], told["Arn"]) == ("000000000000", "arn:aws:iam::000000000000:user/eve")
    assert told["UserId"] == keys["aws_access_key_id"]
    keys["aws_secret_access_key"] = "another"
    code, text = refusal(cluster.client("m1", keys=keys, service="sts").get_caller_identity)
    assert code == "SignatureDoesNotMatch" and "does not match" in text


def test_a_request_is_good_for_a_quarter_of_an_hour(cluster):
    ecs = cluster.client("m1", keys=make(cluster, "dora"))
    late = datetime.datetime.utcnow() - datetime.timedelta(minutes=20)
    with mock.patch.object(botocore.auth.datetime, "datetime", mock.Mock(utcnow=lambda: late)):
        code, text = refusal(ecs.list_clusters)
    assert code == "InvalidSignatureException" and "expired" in text


def test_a_read_only_key_changes_nothing_and_reads_no_secret(cluster):
    keys = make(cluster, "board", "--read-only")
    wait_known(cluster, keys)
    assert refusal(cluster.client("m1", keys=keys).create_cluster)[0] == "AccessDeniedException"
    secrets = cluster.client("m1", keys=keys, service="secretsmanager")
    assert refusal(secrets.get_secret_value, SecretId="db")[0] == "AccessDeniedException"
    assert "read-only" in refusal(cluster.client("m1", keys=keys).execute_command, task="0" * 32, command="sh", interactive=True)[1]


def test_a_read_only_key_sees_no_values_in_which_people_pass_secrets(cluster):
    operator, viewer = make(cluster, "owner"), make(cluster, "viewer", "--read-only")
    wait_known(cluster, viewer)
    ecs, ec2, events = (cluster.client("m1", keys=operator, service=name) for name in ("ecs", "ec2", "events"))
    secret, script = "value-of-the-secret", base64.b64encode(b"echo value-of-the-secret").decode()
    ecs.register_task_definition(family="db", containerDefinitions=[
        {"name": "db", "image": "db", "memory": 16, "environment": [{"name": "PASSWORD", "value": secret}]}])
    ec2.create_launch_template(LaunchTemplateName="machine", LaunchTemplateData={"UserData": script})
    events.put_rule(Name="db", ScheduleExpression="rate(1 day)")
    queue = f"arn:aws:sqs:{harness.REGION}:000000000000:db"
    assert not events.put_targets(Rule="db", Targets=[{"Id": "db", "Arn": queue, "Input": json.dumps(secret)}])["FailedEntryCount"]
    for service, read, value, name in (
            ("ecs", lambda client: client.describe_task_definition(taskDefinition="db"), secret, "PASSWORD"),
            ("ec2", lambda client: client.describe_launch_template_versions(LaunchTemplateName="machine"), script, "UserData"),
            ("events", lambda client: client.list_targets_by_rule(Rule="db"), secret, queue)):
        seen = str(read(cluster.client("m1", keys=viewer, service=service)))
        assert name in seen and value not in seen
        assert value in str(read(cluster.client("m1", keys=operator, service=service)))


def test_the_printed_lines_are_what_the_aws_cli_needs(cluster, tmp_path):
    exports = cluster.run_cais("m1", "keys", "create", "shell")
    command = f"{exports}exec {harness.AWS} --endpoint-url $AWS_ENDPOINT_URL ecs list-clusters"
    done = subprocess.run(["sh", "-c", command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=harness.HANG_S,
                          env={"PATH": os.environ["PATH"], "HOME": str(tmp_path), "AWS_PAGER": "",
                               "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null"})
    assert done.returncode == 0 and "clusterArns" in done.stdout, done.stderr
