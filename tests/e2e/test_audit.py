"""Every call that changes something is audited, with its caller, source, action, policy statement and result."""
import base64
import json
import struct
import subprocess

import pytest
from managers import Managers
from test_policies import As, allow, denied, user
from test_task_roles import ends_well, make_role, register, run

import harness
import raw_bytes
from harness import wait_until

LAB = ("--workers", "1")
SECRET = "correct-horse-battery-staple"
ACCOUNT = "000000000000"

CREATE = """
ecs = client("ecs")
assert refusal(ecs.create_cluster, clusterName="by-task") == "AccessDeniedException"
"""


def lookup(client, **attributes):
    """Return the matching records, newest first."""
    asked = [{"AttributeKey": key, "AttributeValue": value} for key, value in attributes.items()]
    pages = client.get_paginator("lookup_events").paginate(LookupAttributes=asked)
    return [json.loads(event["CloudTrailEvent"]) for page in pages for event in page["Events"]]


def audit(lab, *words, where=""):
    """Run `cais audit` at a manager. Return its records and its error output."""
    done = lab.run_cais("audit", "--json", "--dir", f"{lab.directory}/{where}".rstrip("/"), *words)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()], done.stderr


def files_of(directory):
    return sorted(directory.glob("**/audit/events-*.jsonl"))


def is_copied(directory):
    """Return whether another manager has all records of this one."""
    last, position = files_of(directory)[-1], directory / "audit/copied"
    return position.exists() and position.read_bytes() == struct.pack(">QQ", int(last.stem.split("-")[1]), last.stat().st_size)


def test_calls_are_recorded_with_their_caller_and_authorization(lab):
    statement = {"Version": "2012-10-17", "Statement": [
        {"Sid": "MayMakeClusters", "Effect": "Allow", "Action": "ecs:CreateCluster", "Resource": "*"}]}
    ann = As(lab.endpoint, user(lab, "ann", json.dumps(statement)))
    bob = As(lab.endpoint, user(lab, "bob", allow("cloudtrail:LookupEvents")))
    ann.client("ecs").create_cluster(clusterName="of-ann")
    denied(ann.client("ecs").delete_cluster, cluster="of-ann")
    denied(ann.client("cloudtrail").lookup_events)
    lab.client(service="secretsmanager").create_secret(Name="db", SecretString=SECRET)
    lab.client(service="ssm").put_parameter(Name="plain", Type="String", Value=SECRET)
    lab.client().register_task_definition(family="keeps", containerDefinitions=[
        {"name": "main", "image": "any", "memory": 64, "command": ["sh", "-c", SECRET], "environment": [{"name": "A", "value": SECRET}]}])

    trail = bob.client("cloudtrail")
    made, = lookup(trail, EventName="CreateCluster", Username="ann")
    assert made["userIdentity"]["arn"] == f"arn:aws:iam::{ACCOUNT}:user/ann"
    assert made["requestParameters"]["clusterName"] == "of-ann"
    assert made["sourceIPAddress"].startswith("127.") and "errorCode" not in made
    because, = made["additionalEventData"]["statements"]
    assert (because["effect"], because["policy"], because["statement"], because["sid"]) == ("Allow", "own", 1, "MayMakeClusters")
    refused = lookup(trail, EventName="DeleteCluster")[0]
    assert refused["errorCode"] == "AccessDeniedException" and refused["resources"][0]["ARN"].endswith("cluster/of-ann")
    assert {event["eventName"] for event in lookup(trail, ResourceName="of-ann")} == {"CreateCluster", "DeleteCluster"}
    assert lookup(trail, ResourceName="db")[0]["requestParameters"]["Name"] == "db"
    assert not lookup(trail, EventName="LookupEvents")  # It changes nothing.
    assert SECRET not in json.dumps(lookup(trail))
    assert files_of(lab.directory) and not raw_bytes.files_with("of-ann", *lab.directory.glob("m*/audit*"))


def test_reads_of_secret_values_are_recorded_without_the_values(lab):
    secrets, ssm = lab.client(service="secretsmanager"), lab.client(service="ssm")
    secrets.create_secret(Name="read", SecretString=SECRET)
    secrets.create_secret(Name="binary", SecretBinary=SECRET.encode())
    ssm.put_parameter(Name="/read/db", Type="SecureString", Value=SECRET)
    reader = As(lab.endpoint, user(lab, "reader", allow("*")))
    secrets, ssm = reader.client("secretsmanager"), reader.client("ssm")
    secrets.describe_secret(SecretId="read")
    secrets.get_secret_value(SecretId="read")
    secrets.get_secret_value(SecretId="binary")
    ssm.get_parameter(Name="/read/db", WithDecryption=True)
    ssm.get_parameters(Names=["/read/db"], WithDecryption=True)
    ssm.get_parameters_by_path(Path="/read", WithDecryption=True)
    ssm.get_parameter_history(Name="/read/db", WithDecryption=True)
    login = reader.client("ecr").get_authorization_token()["authorizationData"][0]["authorizationToken"]
    records, _ = audit(lab, "--user", "reader")
    assert {each["eventName"] for each in records} == {
        "GetSecretValue", "GetParameter", "GetParameters", "GetParametersByPath", "GetParameterHistory", "GetAuthorizationToken"}
    for name, event in (("binary", "GetSecretValue"), ("/read/db", "GetParameter")):
        assert event in [each["eventName"] for each in audit(lab, "--resource", name)[0]]
    assert not any(value in json.dumps(records) for value in (SECRET, base64.b64encode(SECRET.encode()).decode(), login))


def test_the_secrets_that_each_task_gets_are_recorded_without_the_values(lab):
    ecs, secrets, ssm = lab.client(), lab.client(service="secretsmanager"), lab.client(service="ssm")
    ecs.create_cluster()
    login = secrets.create_secret(Name="given", SecretString=json.dumps({"user": "u", "password": SECRET}))["ARN"]
    withheld = secrets.create_secret(Name="withheld", SecretString=SECRET)["ARN"]
    names = [f"/given/{number}" for number in range(21)]  # More than one record holds.
    for name in names:
        ssm.put_parameter(Name=name, Type="SecureString", Value=SECRET)
    role = make_role(lab, "fetcher", {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "*", "NotResource": withheld}]})

    def run_with(references, count=1, **more):
        ecs.register_task_definition(family="given", **more, containerDefinitions=[
            {"name": "main", "image": "any", "memory": 16, "command": ["true"],
             "secrets": [{"name": f"V{number}", "valueFrom": each} for number, each in enumerate(references)]}])
        tasks = [task["taskArn"] for task in ecs.run_task(taskDefinition="given", count=count)["tasks"]]
        wait_until("they have stopped", lambda: all(task["lastStatus"] == "STOPPED" for task in ecs.describe_tasks(tasks=tasks)["tasks"]))
        return tasks

    def reads_of(task, *words):
        return [each for each in audit(lab, "--since", "1h", *words)[0] if each["additionalEventData"].get("task") == task]

    for task in run_with([f"{login}:user::", f"{login}:password::", *names], count=2, executionRoleArn=role):
        records = reads_of(task, "--user", "fetcher")
        assert {(each["eventName"], resource["ARN"]) for each in records for resource in each["resources"]} == {
            ("GetSecretValue", login), *(("GetParameters", f"arn:aws:ssm:us-east-1:{ACCOUNT}:parameter{name}") for name in names)}
        assert {each["userIdentity"]["arn"] for each in records} == {f"arn:aws:sts::{ACCOUNT}:assumed-role/fetcher/{task.rsplit('/', 1)[1]}"}
        assert all(each["additionalEventData"]["worker"] and "errorCode" not in each for each in records)
    assert "fetcher" in reads_of(*run_with([withheld], executionRoleArn=role), "--resource", "withheld")[0]["errorMessage"]
    assert reads_of(*run_with(["given"]), "--resource", "given")[0]["userIdentity"]["type"] == "AWSService"
    assert not reads_of(*run_with([], executionRoleArn=role))
    assert SECRET not in json.dumps(audit(lab, "--since", "1h")[0])


def test_an_ecs_event_lists_the_created_resource_first_and_keeps_the_others(lab):
    ecs, trail = lab.client(), lab.client(service="cloudtrail")

    def resources(arn):
        oldest = lookup(trail, ResourceName=arn)[-1]
        return [resource["ARN"] for resource in oldest["resources"]]

    ecs.create_cluster()
    role = make_role(lab, "passed")
    revision = ecs.register_task_definition(family="named", taskRoleArn=role, containerDefinitions=[
        {"name": "main", "image": "any", "memory": 64}])["taskDefinition"]["taskDefinitionArn"]
    assert resources(revision) == [revision, role, revision.removesuffix("1") + "*"]
    service = ecs.create_service(serviceName="sets", deploymentController={"type": "EXTERNAL"}, desiredCount=0)["service"]["serviceArn"]
    task_set = ecs.create_task_set(cluster="default", service="sets", taskDefinition=revision)["taskSet"]["taskSetArn"]
    assert resources(task_set)[:2] == [task_set, service]
    ecs.delete_task_set(cluster="default", service="sets", taskSet=task_set, force=True)
    assert {event["eventName"] for event in lookup(trail, ResourceName=service)} == {"CreateService", "CreateTaskSet", "DeleteTaskSet"}


def test_a_task_is_named_with_its_role(lab):
    lab.client().create_cluster()
    register(lab, "plain", make_role(lab, "looker"), CREATE)
    arn = run(lab, "plain")
    ends_well(lab, arn)
    records, _ = audit(lab, "--user", "looker", "--name", "CreateCluster")
    assert records[-1]["errorCode"] == "AccessDeniedException"
    assert records[-1]["userIdentity"]["type"] == "AssumedRole"
    assert records[-1]["userIdentity"]["sessionContext"]["sessionIssuer"]["userName"] == "looker"
    assert records[-1]["additionalEventData"]["task"] == arn
    assert records[-1]["sourceIPAddress"] == "ecs-tasks.amazonaws.com"


def test_each_manager_returns_the_audit_records_of_all_managers(lab):
    managers = lab.managers()
    for name, manager in managers.items():
        lab.client(manager["api"]).put_account_setting(name="taskLongArnFormat", value="enabled")
    told = {name: audit(lab, "--name", "PutAccountSetting", where=name) for name in managers}
    records, complaint = told["m1"]
    assert [each["additionalEventData"]["manager"] for each in records] == list(managers) and not complaint
    assert all(other == told["m1"] for other in told.values())

    wait_until("it is copied", lambda: is_copied(lab.directory / "m3"))
    lab.cais("kill", "m3")
    records, complaint = audit(lab, "--name", "PutAccountSetting", where="m1")
    assert "manager m3 is not responding" in complaint
    assert records == told["m1"][0]
    for name in ("m1", "m2"):  # One of them has been copying to m3.
        lab.client(managers[name]["api"]).create_cluster(clusterName=f"from-{name}")
        wait_until("it is written", lambda: audit(lab, "--resource", f"from-{name}", where=name)[0])
        wait_until("it is copied to the remaining manager", lambda: is_copied(lab.directory / name))
    lab.cais("start", "m3")
    wait_until("it tells again what it has recorded",
               lambda: audit(lab, "--name", "PutAccountSetting", where="m1") == told["m1"])


def test_operator_commands_are_audited_without_their_secrets(lab):
    assert lab.run_cais("keys", "create", "carl", "--dir", f"{lab.directory}/m1").returncode == 0
    records, _ = audit(lab, "--resource", "carl")
    assert records[-1]["eventName"] == "CreateAccessKey" and records[-1]["sourceIPAddress"] == "operator.sock"
    assert records[-1]["requestParameters"]["secret"] == records[-1]["responseElements"]["secret"] == "HIDDEN_DUE_TO_SECURITY_REASONS"


@pytest.fixture
def one(tmp_path):
    managers = Managers(tmp_path)
    managers.more = ["--audit-mb", "1"]
    yield managers
    managers.close()


def test_nobody_without_a_key_fills_the_trail(one):
    one.signing = []
    one.bootstrap()
    one.leader()
    made = json.loads(one.run_cais("m1", "keys", "create", "dora", "--read-only", "--json"))
    for secret in (made["secret"], "x" * 40):
        client = one.client("m1", keys={"aws_access_key_id": made["key"]["id"], "aws_secret_access_key": secret})
        with pytest.raises(client.exceptions.ClientError):
            client.create_cluster(clusterName="hers")
    with pytest.raises(client.exceptions.ClientError):
        one.client("m1").create_cluster(clusterName="hers")
    records = [json.loads(line) for line in one.run_cais("m1", "audit", "--json").splitlines()]
    assert [(each["eventName"], each["userIdentity"]["userName"], each.get("errorCode")) for each in records] == [
        ("CreateAccessKey", "root", None), ("CreateCluster", "dora", "AccessDeniedException")]


def test_records_from_before_a_second_manager_are_copied_to_it_once(one):
    def copies(name):
        return sum(path.read_text().count(f'"requestParameters":{{"clusterName":"{name}"') for path in one.path.glob("m2/audit-copies/*"))
    one.more.append("--decipher")  # Lookups would hide duplicates.
    one.bootstrap()
    one.leader()
    one.client("m1").create_cluster(clusterName="early")
    one.join("m2", "b")
    wait_until("it is copied", lambda: copies("early"))
    one.stop("m1")
    one.again("m1")
    one.leader()
    one.client("m1").create_cluster(clusterName="late")
    wait_until("the next is copied", lambda: copies("late"))
    assert copies("early") == copies("late")


def test_audit_follow_prints_each_new_record_once(lab, tmp_path):
    words = [str(harness.CAIS), "audit", "--follow", "--json", "--dir", lab.directory, "--name", "CreateSecret"]
    told = tmp_path / "told"
    with open(told, "w") as out, subprocess.Popen(words, stdout=out) as follower:
        try:
            for name in ("first", "second"):
                lab.client(service="secretsmanager").create_secret(Name=name, SecretString=SECRET)
                wait_until("it is told", lambda name=name: f'"Name":"{name}"' in told.read_text())
        finally:
            follower.terminate()
    ids = [json.loads(line)["eventID"] for line in told.read_text().splitlines()]
    assert len(ids) == len(set(ids))


def test_the_trail_keeps_to_its_size(one):
    one.bootstrap()
    one.leader()
    ecs, trail = one.client("m1"), one.client("m1", service="cloudtrail")
    arn = ecs.create_cluster(clusterName="much")["cluster"]["clusterArn"]
    for number in range(120):
        tags = [{"key": f"{key:02}", "value": f"{number:04}" * 60} for key in range(45)]
        ecs.tag_resource(resourceArn=arn, tags=tags)
        if number % 5 == 4:  # A lookup waits for the writer, whose queue holds ten such records.
            newest, = trail.lookup_events(MaxResults=1)["Events"]
    assert newest["EventName"] == "TagResource" and "01190119" in newest["CloudTrailEvent"]
    files = files_of(one.path)
    assert len(files) > 2 and files[0].name != "events-000001.jsonl"
    assert sum(path.stat().st_size for path in files) <= 1 << 20
