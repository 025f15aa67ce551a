"""DB instances run real engines, keep their data, and report "available" only when they respond.

The tests share one lab and its instances, and run in order. Use pytest -s to see how long the failover takes.
"""
import contextlib
import json
import os
import shutil
import subprocess
import time

import botocore.exceptions
import psycopg2
import pytest

import databases
import harness
import raw_bytes
from harness import wait_until

pytestmark = pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))

LAB = ("--workers", "3", "--runtime", "runc")
IMAGE = f"oci:{databases.IMAGE}:latest"
PASSWORD = "it's $(a) `b` \\n%s;--'"
SUBNETS = [f"subnet-us-east-1{zone}" for zone in "abc"]
COMMON = {"DBInstanceClass": "db.t3.micro", "AllocatedStorage": 20, "MasterUsername": "Master", "DBName": "Shop", "BackupRetentionPeriod": 0}
ENCRYPTS = raw_bytes.can_encrypt()
APPLICATION = (harness.ROOT / "tests/e2e/rds_app.py").read_text()


def add_managed_passwords(rds):
    """Debian's botocore is older than these members."""
    shapes = rds.meta.service_model._service_description["shapes"]
    shapes["MasterUserSecret"] = {"type": "structure", "members": {"SecretArn": {"shape": "String"}}}
    shapes["DBInstance"]["members"]["MasterUserSecret"] = {"shape": "MasterUserSecret"}
    for request in ("CreateDBInstanceMessage", "ModifyDBInstanceMessage"):
        shapes[request]["members"]["ManageMasterUserPassword"] = {"shape": "BooleanOptional"}


class Site:
    def __init__(self, lab, *settings):
        self.lab, self.ecs = lab, lab.client()
        self.rds, self.ec2, self.secrets = (lab.client(service=name) for name in ("rds", "ec2", "secretsmanager"))
        self.authority = lab.directory / "m1/identity/ca.pem"
        add_managed_passwords(self.rds)
        self.cais("settings", "set", f"rds-image-postgres={IMAGE}", f"rds-image-mariadb={IMAGE}", *settings)
        self.group = self.ec2.create_security_group(GroupName="db", Description="db")["GroupId"]
        self.ec2.authorize_security_group_ingress(GroupId=self.group, IpProtocol="tcp", FromPort=3306, ToPort=5440, CidrIp="0.0.0.0/0")

    def cais(self, command, *words):
        done = self.lab.run_cais(command, "--dir", self.lab.directory, *words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def create(self, name, **settings):
        self.rds.create_db_instance(DBInstanceIdentifier=name, VpcSecurityGroupIds=[self.group], **(COMMON | settings))

    def describe(self, name):
        return self.rds.describe_db_instances(DBInstanceIdentifier=name)["DBInstances"][0]

    def wait(self, name, status="available"):
        with contextlib.suppress(AssertionError):
            wait_until(name, lambda: self.describe(name)["DBInstanceStatus"] in (status, "failed"), bound=120, every=0.3)
        instance = self.describe(name)
        assert instance["DBInstanceStatus"] == status, str(instance["StatusInfos"]) + self.log(name)[-4000:]
        return instance

    def log(self, name):
        return self.lab.run_cais("logs", "--dir", self.lab.directory, self.service(name)).stdout

    def service(self, name):
        return self.describe(name)["StatusInfos"][0]["Message"].split()[-1]

    def snapshots(self, **which):
        return {each["DBSnapshotIdentifier"]: each["Status"] for each in self.rds.describe_db_snapshots(**which)["DBSnapshots"]}

    def wait_saved(self, **which):
        wait_until("the snapshot ends", lambda: set(self.snapshots(**which).values()) - {"creating"}, bound=120, every=0.3)
        assert set(self.snapshots(**which).values()) == {"available"}, [each["StatusInfos"] for each in self.rds.describe_db_instances()["DBInstances"]]

    def secret(self, name):
        return json.loads(self.secrets.get_secret_value(SecretId=self.describe(name)["MasterUserSecret"]["SecretArn"])["SecretString"])

    def sql(self, name, statement, password=PASSWORD, **options):
        """Run a statement in PostgreSQL, with one attempt."""
        endpoint = self.describe(name)["Endpoint"]
        (host,) = harness.resolve(endpoint["Address"], self.lab.managers()[self.lab.leader()]["api"])
        defaults = {"host": endpoint["Address"], "sslmode": "verify-full", "sslrootcert": self.authority, "connect_timeout": harness.HANG_S}
        with contextlib.closing(psycopg2.connect(hostaddr=host, port=endpoint["Port"], user="Master", dbname="Shop", password=password,
                                                 **(defaults | options))) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement)
            return [row[0] for row in cursor] if cursor.description else None

    def mariadb(self, name, statement, password=PASSWORD):
        return self.cais("exec", self.service(name), "--", "mariadb", "-h", f"{name}.rds.internal", "--ssl-verify-server-cert", "--ssl-ca=/tmp/ca.pem",
                         "-uMaster", f"-p{password}", "-Ne", statement, "Shop").split()

    def set_parameter(self, group, name, value, method):
        self.rds.modify_db_parameter_group(DBParameterGroupName=group, Parameters=[{"ParameterName": name, "ParameterValue": value, "ApplyMethod": method}])


@pytest.fixture(scope="module")
def site(lab):
    made = Site(lab, "rds-file-system=fs-rds")
    made.rds.create_db_subnet_group(DBSubnetGroupName="two", DBSubnetGroupDescription="two zones", SubnetIds=SUBNETS[:2])
    for group, family in (("pg", "postgres15"), ("maria", "mariadb10.11")):
        made.rds.create_db_parameter_group(DBParameterGroupName=group, DBParameterGroupFamily=family, Description=group)
        made.set_parameter(group, "max_connections", "42", "pending-reboot")
    made.set_parameter("maria", "character_set_client", "latin2", "immediate")
    made.set_parameter("maria", "time_zone", "Asia/Tokyo", "immediate")
    made.create("ha", Engine="postgres", MultiAZ=True, ManageMasterUserPassword=True, DBSubnetGroupName="two", StorageEncrypted=ENCRYPTS,
                Tags=[{"Key": "drill", "Value": "yes"}])
    made.create("pg", Engine="postgres", MasterUserPassword=PASSWORD, DBParameterGroupName="pg", AvailabilityZone="us-east-1c", Port=5433,
                DeletionProtection=True, EnableCloudwatchLogsExports=["postgresql"])
    made.create("maria", Engine="mariadb", MasterUserPassword=PASSWORD, DBParameterGroupName="maria", AvailabilityZone="us-east-1c", StorageEncrypted=ENCRYPTS)
    return made


def refused(text):
    return pytest.raises(botocore.exceptions.ClientError, match=text)


def test_an_available_instance_serves_queries_with_its_settings(site):
    instance = site.wait("pg")
    assert site.sql("pg", "show max_connections") == ["42"]
    for other in ("ha.rds.internal", "cais-manager", "localhost"):
        with pytest.raises(psycopg2.OperationalError, match="does not match host name"):
            site.sql("pg", "select 1", host=other)
    assert (instance["AvailabilityZone"], instance["Endpoint"]["Port"]) == ("us-east-1c", 5433)
    with pytest.raises(psycopg2.OperationalError, match="password authentication failed"):
        site.sql("pg", "select 1", "another password")
    site.sql("pg", "create table kept as select 7")
    site.sql("pg", "copy (select where false) to program 'mkdir /tmp/space'")
    with pytest.raises(psycopg2.Error, match="pg_tblspc.*Permission denied"):
        site.sql("pg", "create tablespace history location '/tmp/space'")
    logs = site.lab.client(service="logs")
    wait_until("the log is exported", lambda: "ready to accept" in str(logs.filter_log_events(logGroupName="/aws/rds/instance/pg/postgresql")))
    assert "$(a)" not in str(site.lab.client(service="cloudtrail").lookup_events()) + str(site.ecs.describe_task_definition(taskDefinition=site.service("pg")))

    site.wait("maria")
    assert site.mariadb("maria", "create table kept as select 8; select @@max_connections, @@global.character_set_client") == ["42", "latin2"]
    assert site.mariadb("maria", "select hour(from_unixtime(0))") == ["9"]
    site.mariadb("maria", "create table secret as select 'hidden-42' as word")
    site.mariadb("maria", "create function one() returns int return 1; create view seen as select * from kept where one()")
    site.rds.create_db_snapshot(DBInstanceIdentifier="maria", DBSnapshotIdentifier="manual")


def test_protected_or_used_rds_resources_are_not_deleted(site):
    with refused("disable deletion protection"):
        site.rds.delete_db_instance(DBInstanceIdentifier="pg", SkipFinalSnapshot=True)
    with refused("InvalidDBSubnetGroupState"):
        site.rds.delete_db_subnet_group(DBSubnetGroupName="two")
    with refused("managed by RDS"):
        site.secrets.delete_secret(SecretId=site.describe("ha")["MasterUserSecret"]["SecretArn"])
    with refused("aurora-postgresql"):
        site.create("other", Engine="aurora-postgresql", MasterUserPassword=PASSWORD)
    with refused("CreateDBInstanceReadReplica"):
        site.rds.create_db_instance_read_replica(DBInstanceIdentifier="other", SourceDBInstanceIdentifier="pg")


def test_rights_in_ecs_and_secrets_manager_do_not_reach_an_instance(site):
    iam, instance, service = site.lab.client(service="iam"), site.describe("pg"), site.service("pg")
    iam.create_user(UserName="dev")
    iam.put_user_policy(UserName="dev", PolicyName="all", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "NotAction": "rds:*", "Resource": "*"}}))
    key = iam.create_access_key(UserName="dev")["AccessKey"]
    site.lab.catch_up()
    ecs, secrets = (harness.session().client(name, endpoint_url=site.lab.endpoint, aws_access_key_id=key["AccessKeyId"],
                                             aws_secret_access_key=key["SecretAccessKey"]) for name in ("ecs", "secretsmanager"))
    with refused("rds:ModifyDBInstance"):
        ecs.run_task(taskDefinition=service, networkConfiguration={"awsvpcConfiguration": {"subnets": SUBNETS}})
    for suffix in ("", "-certificate"):
        with refused("rds:ModifyDBInstance"):
            secrets.get_secret_value(SecretId="rds!given-" + instance["DbiResourceId"] + suffix)
    site.wait("ha")
    assert json.loads(secrets.get_secret_value(SecretId=site.describe("ha")["MasterUserSecret"]["SecretArn"])["SecretString"]) == site.secret("ha")
    for command, action in ((["exec", service, "--", "true"], "rds:ModifyDBInstance"), (["logs", site.service("maria")], "rds:DownloadDBLogFilePortion")):
        done = subprocess.run([harness.CAIS, "--endpoint", site.lab.endpoint, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=harness.HANG_S, env={"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]})
        assert done.returncode != 0 and action in done.stderr


@pytest.mark.slow
def test_a_failed_conversion_to_multi_az_is_undone(site):
    home = site.lab.directory / "file-systems/fs-rds" / site.service("pg")
    home.parent.mkdir(exist_ok=True)
    home.touch()
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", MultiAZ=True, ApplyImmediately=True)
    wait_until("the copy fails", lambda: "task" in [info["StatusType"] for info in site.describe("pg")["StatusInfos"]], every=0.3)
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", MultiAZ=False, ApplyImmediately=True)
    assert not site.wait("pg")["MultiAZ"] and site.sql("pg", "select * from kept") == [7]
    home.unlink()
    (home / "live/db").mkdir(parents=True)  # The next conversion must not trust what an earlier one has left.


@pytest.mark.slow
def test_modifications_act_and_keep_the_data(site):
    site.set_parameter("pg", "rds.force_ssl", "0", "pending-reboot")
    assert site.describe("pg")["DBParameterGroups"][0]["ParameterApplyStatus"] == "pending-reboot"
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", ManageMasterUserPassword=True, DBPortNumber=5434, DeletionProtection=False,
                                MultiAZ=True, ApplyImmediately=True)
    assert site.wait("pg")["DBParameterGroups"][0]["ParameterApplyStatus"] == "in-sync"
    password = site.secret("pg")["password"]
    assert site.sql("pg", "select * from kept", password) == [7]
    assert (site.lab.directory / "file-systems/fs-rds" / site.service("pg") / "live/db/PG_VERSION").exists()
    assert site.sql("pg", "select 1", password, sslmode="disable") == [1]


@pytest.mark.slow
@pytest.mark.skipif(not ENCRYPTS, reason="no fscrypt or loop devices")
def test_encrypted_rows_and_snapshots_are_not_in_the_raw_bytes(site):
    site.wait("ha")
    site.wait_saved(DBSnapshotIdentifier="manual")
    for name, word in (("ha", "hidden-42"), ("pg", "plain-42")):
        site.sql(name, f"create table secret as select '{word}'", site.secret(name)["password"])
    stored = [path for pattern in ("file-systems", "rds-backups", "w*/volumes", "w*/*.img") for path in site.lab.directory.glob(pattern)]
    assert raw_bytes.files_with("plain-42", *stored) and not raw_bytes.files_with("hidden-42", *stored)
    for unlocked in ("w3/encrypted", "file-systems/fs-rds--encrypted"):
        assert raw_bytes.files_with("hidden-42", site.lab.directory / unlocked)


@pytest.mark.slow
def test_a_database_whose_files_are_gone_does_not_come_back_empty(site):
    live = site.lab.directory / "file-systems/fs-rds" / site.service("pg") / "live"
    shutil.rmtree(live)
    site.rds.reboot_db_instance(DBInstanceIdentifier="pg")
    assert "the data of this DB instance is missing" in str(site.wait("pg", "failed")["StatusInfos"]) + site.cais("logs", site.service("pg"))
    assert not live.exists()
    site.rds.delete_db_instance(DBInstanceIdentifier="pg", SkipFinalSnapshot=True)


@pytest.mark.slow
def test_mariadb_is_restored_as_it_was(site):
    site.wait_saved(DBSnapshotIdentifier="manual")
    site.mariadb("maria", "insert into kept values (9)")
    site.rds.restore_db_instance_from_db_snapshot(DBInstanceIdentifier="copy", DBSnapshotIdentifier="manual", VpcSecurityGroupIds=[site.group])
    site.rds.modify_db_instance(DBInstanceIdentifier="maria", MasterUserPassword="another password")
    site.wait("maria")
    assert site.mariadb("maria", "select * from kept", "another password") == ["8", "9"]
    site.cais("volumes", "restore", site.service("maria"), "--replace")
    site.wait("maria")
    assert site.mariadb("maria", "select * from kept", "another password") == ["8"]
    site.wait("copy")
    assert site.mariadb("copy", "select * from seen") == ["8"]
    site.rds.delete_db_snapshot(DBSnapshotIdentifier="manual")
    for name in ("maria", "copy"):
        site.rds.delete_db_instance(DBInstanceIdentifier=name, SkipFinalSnapshot=True)


class Application:
    """A task in the third zone that writes to the Multi-AZ instance by its name."""

    def __init__(self, site):
        instance = site.wait("ha")
        self.site, self.password = site, site.secret("ha")["password"]
        site.sql("ha", "create table numbers (n int primary key)", self.password)
        site.lab.client(service="ssm").put_parameter(Name="cais-ca", Type="String", Value=site.authority.read_text(), Overwrite=True)
        site.ecs.register_task_definition(family="app", networkMode="awsvpc", containerDefinitions=[{
            "name": "main", "image": IMAGE, "memory": 128, "stopTimeout": 2, "command": ["python3", "-c", APPLICATION],
            "environment": [{"name": "HOST", "value": instance["Endpoint"]["Address"]}],
            "secrets": [{"name": "PGPASSWORD", "valueFrom": instance["MasterUserSecret"]["SecretArn"] + ":password::"},
                        {"name": "file:/etc/cais-ca.pem", "valueFrom": "cais-ca"}]}])
        (task,) = site.ecs.run_task(taskDefinition="app", networkConfiguration={"awsvpcConfiguration": {"subnets": SUBNETS[2:]}})["tasks"]
        self.id = task["taskArn"].split("/")[-1]

    def acknowledged(self):
        lines = "".join(path.read_text() for path in self.site.lab.directory.glob(f"w*/tasks/{self.id}/main.stdout.log")).split("\n")[:-1]
        return {int(number): float(when) for number, when in map(str.split, lines)}

    def wait_writing(self):
        """Wait for ten more commits, and return the time of the last."""
        count = len(self.acknowledged()) + 10
        wait_until("the application writes", lambda: len(self.acknowledged()) >= count, bound=120, every=0.3)
        return list(self.acknowledged().values())[count - 1]

    def lost_in(self, name):
        return set(self.acknowledged()) - set(self.site.sql(name, "select n from numbers", self.password))


@pytest.fixture(scope="module")
def application(site):
    return Application(site)


@pytest.mark.slow
def test_an_experiment_forces_a_failover(site, application):
    def policy(**statement):
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
    iam, fis = site.lab.client(service="iam"), site.lab.client(service="fis")
    before = site.describe("ha")
    role = iam.create_role(RoleName="drill", AssumeRolePolicyDocument=policy(Principal={"Service": "fis.amazonaws.com"}, Action="sts:AssumeRole"))["Role"]
    iam.put_role_policy(RoleName="drill", PolicyName="reboot", PolicyDocument=policy(Action="rds:RebootDBInstance", Resource=before["DBInstanceArn"]))
    template = fis.create_experiment_template(
        description="failover", roleArn=role["Arn"], stopConditions=[{"source": "none"}],
        targets={"db": {"resourceType": "aws:rds:db", "resourceTags": {"drill": "yes"}, "selectionMode": "ALL"}},
        actions={"reboot": {"actionId": "aws:rds:reboot-db-instances", "parameters": {"forceFailover": "true"}, "targets": {"DBInstances": "db"}}})
    application.wait_writing()
    experiment = fis.start_experiment(experimentTemplateId=template["experimentTemplate"]["id"])["experiment"]["id"]
    state = wait_until("the experiment ends", lambda: (now := fis.get_experiment(id=experiment)["experiment"]).get("endTime") and now["state"], bound=120)
    assert state["status"] == "completed", state
    assert site.wait("ha")["AvailabilityZone"] != before["AvailabilityZone"]
    application.wait_writing()
    assert not application.lost_in("ha")


@pytest.mark.slow
def test_no_commit_is_lost_when_the_zone_loses_power(site, application):
    for _ in range(int(os.environ.get("E2E_FAULTS", "1"))):
        zone, leader = site.wait("ha")["AvailabilityZone"], site.lab.leader()
        application.wait_writing()
        (home,) = site.lab.directory.glob("file-systems/*/rds-ha-*")
        unsynced = home / f"unsynced-{time.time()}"
        unsynced.write_text("written")
        start = time.time()
        site.lab.cais("fail-zone", zone)
        wait_until("the status changes", lambda: site.describe("ha")["DBInstanceStatus"] != "available", every=0.3)
        seconds = application.wait_writing() - start
        assert site.wait("ha")["AvailabilityZone"] != zone
        lost = application.lost_in("ha")
        print(f"{zone}, leader {leader} then {site.lab.leader()}: writes after {seconds:.1f} s, {len(lost)} of {len(application.acknowledged())} lost")
        site.lab.cais("restore-zone", zone)
        assert not lost
        assert not (ENCRYPTS and unsynced.exists() and unsynced.read_text() == "written"), "the cut discards what was not synced"
        if "E2E_FAULTS" in os.environ:  # A measurement by hand, on an idle machine.
            assert seconds < 30


@pytest.mark.slow
def test_a_final_snapshot_has_every_commit(site, application):
    site.rds.delete_db_instance(DBInstanceIdentifier="ha", FinalDBSnapshotIdentifier="final")
    site.wait_saved(DBSnapshotIdentifier="final")
    site.rds.restore_db_instance_from_db_snapshot(DBInstanceIdentifier="again", DBSnapshotIdentifier="final", MultiAZ=True, VpcSecurityGroupIds=[site.group])
    password = site.secrets.get_secret_value(SecretId="rds!backups")["SecretString"]
    listing = subprocess.check_output(["restic", "-r", *site.lab.directory.glob("rds-backups/*"), "--no-cache", "--no-lock", "snapshots", "--json"],
                                      env=os.environ | {"RESTIC_PASSWORD": password})
    assert len(json.loads(listing)) == 1, "the deleted snapshot has left the repository"
    site.wait("again")
    assert not application.lost_in("again")


@pytest.mark.slow
def test_security_groups_guard_it(site, application):
    site.ec2.revoke_security_group_ingress(GroupId=site.group, IpProtocol="tcp", FromPort=3306, ToPort=5440, CidrIp="0.0.0.0/0")
    probe = ("exec", "--dir", site.lab.directory, application.id, "--", "pg_isready", "-h", "again.rds.internal", "-t", "1")
    wait_until("it is shut", lambda: "no response" in site.lab.run_cais(*probe).stdout)
    site.ec2.authorize_security_group_ingress(GroupId=site.group, IpProtocol="tcp", FromPort=5432, ToPort=5432, CidrIp="0.0.0.0/0")
    wait_until("it is open", lambda: "accepting connections" in site.lab.run_cais(*probe).stdout)


@pytest.mark.slow
def test_deletion_leaves_only_manual_snapshots(site):
    site.rds.modify_db_instance(DBInstanceIdentifier="again", BackupRetentionPeriod=7)
    site.wait_saved(SnapshotType="automated")
    site.rds.delete_db_instance(DBInstanceIdentifier="again", SkipFinalSnapshot=True)
    wait_until("all are deleted", lambda: not site.rds.describe_db_instances()["DBInstances"], every=0.3)
    assert site.snapshots() == {"final": "available"}
    assert not site.ecs.list_services()["serviceArns"]
    assert site.ecs.list_task_definition_families(status="ACTIVE")["families"] == ["app"]
    assert not site.lab.client(service="servicediscovery").list_namespaces()["Namespaces"]
    assert [secret["Name"] for secret in site.secrets.list_secrets()["SecretList"]] == ["rds!backups"]
    site.rds.delete_db_snapshot(DBSnapshotIdentifier="final")
    wait_until("its password is deleted too", lambda: not site.secrets.list_secrets()["SecretList"])
    assert not list(site.lab.directory.glob("file-systems/fs-rds*/*"))
    wait_until("the volumes are deleted", lambda: not [*site.lab.directory.glob("w*/volumes/rds-*"), *site.lab.directory.glob("w*/encrypted/volumes/rds-*")])
