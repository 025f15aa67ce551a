"""Each migration of the managers' tables, on the state that a release wrote (tests/released/VERSION/README.md)."""
import contextlib
import json
import shlex

import pytest

import advice
import harness
import raw_bytes
import released
import upgrades

DAY_S = 24 * 3600
MIGRATION_TIMER = "09"  # In a key of queue_timer, after the time.
TLS_1_2 = "ELBSecurityPolicy-TLS13-1-2-2021-06"
CLASS_TAG = {"Key": "cais:class-defaults", "Value": "off"}


def records(state, table, part="value"):
    lines = harness.Lab.run_cais("storage", "check", state.path / "m1", "--dump").stdout.splitlines()
    return [row.get(part) for row in map(json.loads, lines) if row.get("table") == table]


def call(state, operation, **request):
    return state.answer("m1", f"{operation} {json.dumps(request)}")


def opened(path, version):
    state = released.State(path, released.TOOLS / version)
    state.unpack()
    return contextlib.closing(state)


def upgrade(state):
    state.open_directory()
    harness.wait_until("the level rises", lambda: state.status("m1")["level"] > state.level)


@pytest.fixture
def first(tmp_path):
    with opened(tmp_path, "0.1.0") as state:
        yield state


@pytest.fixture
def fourth(tmp_path):
    with opened(tmp_path, "0.4.0") as state:
        yield state


def test_tasks_and_references_are_indexed_and_the_map_is_started(first):
    added = ("network_change", "task_bitmap", "task_on_worker", "reference")
    assert records(first, "task_of_worker") and not any(records(first, table) for table in added)
    upgrade(first)
    harness.wait_until("all are converted", lambda: not records(first, "task_of_worker"))
    assert all(records(first, table) for table in added)
    first.assert_whole("m1")


def test_composite_alarms_are_indexed(tmp_path):
    with opened(tmp_path, "0.2.0") as state:
        assert not records(state, "alarm_parent")
        upgrade(state)
        harness.wait_until("they are indexed", lambda: records(state, "alarm_parent"))
        state.assert_whole("m1")


def test_an_open_default_group_keeps_its_rule_which_can_be_revoked(first):
    def default_group():
        return call(first, "ec2.DescribeSecurityGroups")["securityGroupInfo"][0]

    assert not records(first, "network_resource")
    upgrade(first)
    group = default_group()
    assert [rule["ipRanges"] for rule in group["ipPermissions"]] == [[{"cidrIp": "0.0.0.0/0"}]]
    call(first, "ec2.RevokeSecurityGroupIngress", GroupId=group["groupId"], IpProtocol="-1", CidrIp="0.0.0.0/0")
    assert not default_group()["ipPermissions"]


def test_load_balancers_stay_open_by_groups_of_which_the_doctor_reports_the_internal_ones(fourth):
    upgrade(fourth)
    groups = call(fourth, "ec2.DescribeSecurityGroups")["securityGroupInfo"]
    added = {group["groupName"].split("/")[1]: group for group in groups if group["groupName"].startswith("elb:")}
    assert set(added) == {"sql", "six", "inner", "hello-0102e2cb6b164e9c", "c-notes-f58ccf08-http"}
    assert all("0.0.0.0/0" in json.dumps(group["ipPermissions"]) for group in added.values())
    findings = json.loads(fourth.run_cais("m1", "doctor", "--json", check=False))["findings"]
    assert {each["subject"].split("/")[1] for each in findings if each["subject"].startswith("security group elb:")} == {"sql", "six", "inner"}


def test_no_record_keeps_a_mark_of_its_level(fourth):
    marks = {"meta": "guarded_default", "load_balancer": "avoids_floating_addresses", "certificate_order": "renews_only_if_used",
             "db_instance": "follows_class"}

    def marked():
        return {table for table, mark in marks.items() if mark in json.dumps(records(fourth, table))}

    assert marked() == set(marks)
    upgrade(fourth)
    harness.wait_until("they are cleared", lambda: not marked())


def test_clients_that_services_may_need_are_kept_by_settings(fourth):
    def chosen():
        listed = json.loads(fourth.run_cais("m1", "settings", "list", "--json"))["settings"]
        return {each["name"]: each["value"] for each in listed if each["source"] == "set" and each["name"] in ("dns-clients", "https-only")}

    fourth.open_directory("--max-level", 4)
    harness.wait_until("the manager has reported its flags", lambda: "any-key" not in json.dumps(records(fourth, "cluster_settings")))
    definition = {"name": "main", "image": "app", "memory": 8, "environment": [{"name": "QUEUE", "value": "http://10.0.0.1:4510/0/jobs"}]}
    call(fourth, "ecs.RegisterTaskDefinition", family="caller", containerDefinitions=[definition])
    call(fourth, "ecs.CreateService", serviceName="caller", taskDefinition="caller", desiredCount=0)
    assert not chosen()
    upgrades.stop(fourth, "m1")
    fourth.start("m1")
    fourth.leader()
    harness.wait_until("they are written", lambda: chosen() == {"dns-clients": "0.0.0.0/0,::/0", "https-only": "off"})


def test_an_unused_certificate_is_no_longer_renewed(fourth):
    upgrade(fourth)
    listed = call(fourth, "acm.ListCertificates", Includes={"keyTypes": ["RSA_2048", "EC_prime256v1"]})["CertificateSummaryList"]
    assert [each["RenewalEligibility"] for each in listed if each["DomainName"] == "acme.example.test"] == ["INELIGIBLE"]


def test_a_db_instance_keeps_its_image_and_gets_its_class_only_without_the_tag(fourth):
    def stored(name):
        return next(instance for instance in records(fourth, "db_instance") if instance["name"] == name)

    def described(name):
        return call(fourth, "rds.DescribeDBInstances", DBInstanceIdentifier=name)["DescribeDBInstancesResult"]["DBInstances"]["DBInstance"]

    def rebooted_engine():
        def newest():
            return call(fourth, "ecs.DescribeTaskDefinition", taskDefinition=stored("shop")["part_name"])["taskDefinition"]
        before = newest()["revision"]
        call(fourth, "rds.RebootDBInstance", DBInstanceIdentifier="shop")
        harness.wait_until("it has a new definition", lambda: newest()["revision"] > before)
        return newest()["containerDefinitions"][0]

    assert "image_digest" not in stored("shop")
    upgrade(fourth)
    assert CLASS_TAG in described("shop")["TagList"]["Tag"] and CLASS_TAG["Key"] not in json.dumps(described("classed"))
    harness.wait_until("its image is pinned", lambda: stored("shop").get("image_digest", "").startswith("sha256:"))
    engine = rebooted_engine()
    assert "with_class" not in engine["command"] and engine["cpu"] == 0

    arn = described("shop")["DBInstanceArn"]
    invalid = {"Tags.Tag.1.Key": CLASS_TAG["Key"], "Tags.Tag.1.Value": "no"}
    assert "must be on or off" in call(fourth, "rds.AddTagsToResource", ResourceName=arn, **invalid)["Error"]["Message"]
    call(fourth, "rds.RemoveTagsFromResource", ResourceName=arn, **{"TagKeys.member.1": CLASS_TAG["Key"]})
    engine = rebooted_engine()
    assert "with_class" in engine["command"] and engine["cpu"] > 0


@pytest.mark.slow
def test_connections_without_verification_continue_and_the_doctor_has_their_fixes(fourth):
    def doctor():
        return fourth.run_cais("m1", "doctor", check=False)

    def listen(port):
        return elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTPS", Port=port, Certificates=[{"CertificateArn": certificate}],
                                   DefaultActions=[{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200"}}])["Listeners"][0]

    def policy_of(listener):
        return elb.describe_listeners(ListenerArns=[listener["ListenerArn"]])["Listeners"][0]["SslPolicy"]

    fourth.signing = ["--any-key"]
    fourth.open_directory("--max-level", 4)
    elb, acm = (fourth.client("m1", service=name) for name in ("elbv2", "acm"))
    issued = acm.list_certificates(CertificateStatuses=["ISSUED"], Includes={"keyTypes": ["RSA_2048", "EC_prime256v1"]})
    certificate = issued["CertificateSummaryList"][0]["CertificateArn"]
    balancer = elb.create_load_balancer(Name="tls")["LoadBalancers"][0]["LoadBalancerArn"]
    old = listen(8441)
    fourth.run_cais("m1", "settings", "set", "smtp=smtp://127.0.0.1:1")
    assert "it gets the setting smtp-insecure=on" in doctor()

    upgrades.stop(fourth, "m1")
    fourth.start("m1")
    harness.wait_until("the setting is in use", lambda: "because smtp-insecure is on" in doctor())
    assert (policy_of(old), policy_of(listen(8442))) == ("ELBSecurityPolicy-2016-08", TLS_1_2)
    terminal = advice.Terminal(fourth.path / "m1", f"http://{fourth.api('m1')}")
    terminal.watch("doctor")
    terminal.follow("Run `aws elbv2 modify-listener --listener-arn %s --ssl-policy %s`.", naming="/tls/")
    assert policy_of(old) == TLS_1_2
    terminal.follow("Run `aws rds reboot-db-instance --db-instance-identifier %s`.", naming="shop")
    harness.wait_until("it gets a certificate", lambda: "DB instance shop: it has no certificate" not in doctor())


def test_a_repository_in_the_operator_s_registry_reports_encryption_until_the_operator_decides(fourth):
    def is_encrypted():
        return "encryptionConfiguration" in ecr.describe_repositories(repositoryNames=["old"])["repositories"][0]

    fourth.signing = ["--any-key"]
    fourth.open_directory("--max-level", 4)
    ecr = fourth.client("m1", service="ecr")
    ecr.create_repository(repositoryName="old")
    fourth.run_cais("m1", "settings", "set", "registry=http://127.0.0.1:1")
    upgrades.stop(fourth, "m1")
    fourth.start("m1")
    harness.wait_until("the doctor reports it", lambda: "registry-encryption is unverified" in fourth.run_cais("m1", "doctor", check=False))
    assert is_encrypted()
    fourth.run_cais("m1", "settings", "unset", "registry-encryption")
    assert not is_encrypted()
    fourth.run_cais("m1", "settings", "set", "registry-encryption=disks")
    assert is_encrypted()


def test_the_audit_trail_is_encrypted_with_the_directory(fourth):
    upgrade(fourth)
    before = fourth.run_cais("m1", "audit", "--json", "--name", "CreateCluster", "--since", "3650d")
    assert "CreateCluster" in before and raw_bytes.files_with("CreateCluster", fourth.path / "m1/audit")
    upgrades.stop(fourth, "m1")
    fourth.start("m1")
    fourth.leader()
    assert fourth.run_cais("m1", "audit", "--json", "--name", "CreateCluster", "--since", "3650d") == before
    assert not raw_bytes.files_with("CreateCluster", fourth.path / "m1/audit")


def test_deleted_services_and_clusters_are_purged_after_30_days(fourth):
    def inactive():
        return {record["name"] for table in ("service", "cluster") for record in records(fourth, table)
                if record.get("status", "").endswith("_INACTIVE")}

    def timers():
        return records(fourth, "queue_timer", "key")

    def restart_after(days):
        upgrades.stop(fourth, "m1")
        fourth.ahead_s += days * DAY_S
        fourth.start("m1")
        fourth.leader()

    upgrade(fourth)
    harness.wait_until("the migration has ended", lambda: not any(key[16:18] == MIGRATION_TIMER for key in timers()))
    assert {"removed", "deleted", "purged"} <= inactive()
    restart_after(31)
    harness.wait_until("they are purged", lambda: not {"removed", "deleted", "purged"} & inactive())
    fourth.assert_whole("m1")


def test_a_service_with_an_unchecked_secret_starts_tasks_only_of_a_new_revision(fourth):
    def service():
        return call(fourth, "ecs.DescribeServices", cluster="new", services=["unchecked"])["services"][0]

    def tasks(name):
        return call(fourth, "ecs.ListTasks", cluster="new", serviceName=name)["taskArns"]

    def is_reported():
        findings = json.loads(fourth.run_cais("m1", "doctor", "--json", check=False))["findings"]
        return any(finding["check"] == "exposure" and "unchecked:1" in finding["text"] for finding in findings)

    upgrade(fourth)
    harness.wait_until("it has the event", lambda: any("starts no new tasks" in event["message"] for event in service()["events"]))
    assert is_reported()

    token = fourth.path / "worker.token"
    token.write_text(fourth.run_cais("m1", "token", "create", "worker"))
    token.chmod(0o600)
    fourth.worker("w19", "--token-file", token, "--cluster", "new", "--attribute", "alive=yes")  # The stored ones are gone.
    call(fourth, "ecs.UpdateService", cluster="new", service="unchecked", desiredCount=1, forceNewDeployment=True)
    call(fourth, "ecs.CreateService", cluster="new", serviceName="checked", taskDefinition="unchecked:1", desiredCount=1)
    harness.wait_until("a service that was created later has its task", lambda: tasks("checked"))
    assert tasks("unchecked") == []

    definition = call(fourth, "ecs.DescribeTaskDefinition", taskDefinition="unchecked:1")["taskDefinition"]
    call(fourth, "ecs.RegisterTaskDefinition", family="unchecked", containerDefinitions=definition["containerDefinitions"],
         placementConstraints=[{"type": "memberOf", "expression": "attribute:alive exists"}])
    call(fourth, "ecs.UpdateService", cluster="new", service="unchecked", taskDefinition="unchecked:2")
    harness.wait_until("it has a task", lambda: tasks("unchecked"))
    harness.wait_until("the doctor no longer names it", lambda: not is_reported())


@pytest.mark.slow
def test_the_doctor_s_command_gives_a_user_the_right_to_a_stored_definition_s_secret(fourth):
    def fixes():
        findings = json.loads(fourth.run_cais("m1", "doctor", "--json", check=False))["findings"]
        return [finding["fix"] for finding in findings if "user deployer" in finding["text"] and "unchecked:1" in finding["subject"]]

    fourth.open_directory("--max-level", fourth.level)
    call(fourth, "iam.CreateUser", UserName="deployer")
    call(fourth, "iam.PutUserPolicy", UserName="deployer", PolicyName="run", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": ["ecs:RunTask", "rds:*"], "Resource": "*"}}))
    (fix,) = fixes()
    words = shlex.split(fix.split("`")[1])
    assert words[:3] == ["aws", "iam", "put-user-policy"] and "secretsmanager:GetSecretValue" in words[-1]
    call(fourth, "iam.PutUserPolicy", **{flag.title().replace("-", ""): value for flag, value in zip(words[3::2], words[4::2])})
    assert fixes() == []
