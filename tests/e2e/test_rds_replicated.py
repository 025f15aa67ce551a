"""RDS's operations on a Multi-AZ PostgreSQL instance with three members. The tests share one lab, and run in order."""
import json
import re

import psycopg2
import pytest

import databases
import harness
import test_console
import test_rds
from harness import wait_until
from test_console import browse  # noqa: F401
from test_rds import ENCRYPTS, PASSWORD, Application, Site, refused

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))]

LAB = ("--workers", "6", "--runtime", "runc")


def infos(site, name, kind):
    return [info for info in site.describe(name)["StatusInfos"] if info["StatusType"] == kind]


def members(site, name):
    """Return the worker, zone and state of each member that has a task, by number."""
    found = (re.match(r"member (\d) on (\S+) \((\S+)\): (\w+)", info["Message"]) for info in infos(site, name, "member"))
    return {int(each[1]): each.groups()[1:] for each in found if each}


def primary(site, name):
    return next((worker for worker, _, state in members(site, name).values() if state == "primary"), None)


def wait_protected(site, name):
    site.wait(name)
    wait_until("it survives a failure", lambda: infos(site, name, "replication")[0]["Normal"], bound=120, every=0.3)


@pytest.fixture(scope="module")
def site(lab):
    made = Site(lab)
    made.rds.create_db_parameter_group(DBParameterGroupName="pg", DBParameterGroupFamily="postgres15", Description="pg")
    # The members must reach each other although their group lets nothing out.
    made.ec2.revoke_security_group_egress(GroupId=made.group, IpPermissions=[{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}])
    made.create("ha", Engine="postgres", MultiAZ=True, ManageMasterUserPassword=True, DBParameterGroupName="pg", StorageEncrypted=ENCRYPTS,
                Tags=[{"Key": "drill", "Value": "yes"}])
    return made


@pytest.fixture(scope="module")
def application(site):
    return Application(site)


def test_three_members_serve_and_a_forced_failover_loses_nothing(site, application):
    assert len({zone for _, zone, _ in members(site, "ha").values()}) == 3
    assert sorted(state for _, _, state in members(site, "ha").values()) == ["primary", "standby", "standby"]
    application.wait_writing()
    zone = site.describe("ha")["AvailabilityZone"]
    site.rds.reboot_db_instance(DBInstanceIdentifier="ha", ForceFailover=True)
    assert site.wait("ha")["AvailabilityZone"] != zone
    application.wait_writing()
    assert not application.lost_in("ha")


def test_operators_see_the_primary_the_lag_and_that_a_failure_is_survived(site):
    wait_protected(site, "ha")
    service, worker = site.service("ha"), primary(site, "ha")
    wait_until("the lag is known", lambda: len(re.findall(r"(?m)^\d +standby +w\d +\S+ +\d+ ", site.cais("services", "show", service))) == 2)
    shown = site.cais("services", "show", service)
    number = re.search(rf"(?m)^(\d) +primary +{worker} ", shown)[1]
    assert re.search(rf"primary +member {number}\n +survives +the loss of any one zone", shown), shown
    page = harness.exposed(site.lab.managers()[site.lab.leader()]["api"])
    assert [f'worker="{worker}"' in series for series in page if series.startswith("cais_db_member_state") and '"primary"' in series] == [True]


def test_the_doctor_names_the_instance_and_not_the_volumes_of_its_members(site):
    wait_protected(site, "ha")
    findings = json.loads(site.lab.run_cais("doctor", "--dir", site.lab.directory, "--json").stdout)["findings"]
    assert [each["text"] for each in findings if "rds-" in each["subject"] + each["text"] or each["subject"] == "DB instance ha"] == [
        "it has no automated backups"] * (site.describe("ha")["BackupRetentionPeriod"] == 0)


@test_console.pytestmark
def test_the_console_lists_the_members(site, browse):  # noqa: F811
    wait_protected(site, "ha")
    browse("replicas", site.lab.endpoint, service=site.service("ha"), primary=primary(site, "ha"))


def test_an_experiment_forces_a_switchover(site, application):
    wait_protected(site, "ha")
    test_rds.test_an_experiment_forces_a_failover(site, application)


def test_a_drain_moves_the_primary(site, application):
    wait_protected(site, "ha")
    worker = primary(site, "ha")
    site.cais("workers", "drain", worker)
    wait_until("another member is the primary", lambda: primary(site, "ha") not in (worker, None), every=0.3)
    site.cais("workers", "activate", worker)
    application.wait_writing()
    assert not application.lost_in("ha")


def test_a_member_whose_machine_is_removed_is_copied_again(site, application):
    wait_protected(site, "ha")
    # The application runs in the third zone.
    number, (worker, zone, _) = next(each for each in members(site, "ha").items() if not each[1][1].endswith("c"))
    site.lab.cais("kill", worker, "--tasks")
    wait_until("it is lost", lambda: members(site, "ha")[number][2] == "unreachable", every=0.3)
    site.cais("workers", "remove", worker, "--abandon-volumes")
    wait_protected(site, "ha")
    assert members(site, "ha")[number][0] != worker and members(site, "ha")[number][1] == zone
    application.wait_writing()
    assert not application.lost_in("ha")


def test_a_final_snapshot_has_every_commit_and_is_restored_with_members(site, application):
    wait_protected(site, "ha")
    site.rds.delete_db_instance(DBInstanceIdentifier="ha", FinalDBSnapshotIdentifier="final")
    site.wait_saved(DBSnapshotIdentifier="final")
    site.rds.restore_db_instance_from_db_snapshot(DBInstanceIdentifier="again", DBSnapshotIdentifier="final", MultiAZ=True,
                                                  VpcSecurityGroupIds=[site.group])
    wait_protected(site, "again")
    assert not application.lost_in("again")
    site.rds.delete_db_instance(DBInstanceIdentifier="again", SkipFinalSnapshot=True)


def test_turning_multi_az_on_keeps_the_data(site):
    site.create("pg", Engine="postgres", MasterUserPassword=PASSWORD, DBParameterGroupName="pg")
    site.wait("pg")
    site.sql("pg", "create table kept as select 7")
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", MultiAZ=True, ApplyImmediately=True)
    wait_protected(site, "pg")
    assert site.sql("pg", "select * from kept") == [7]
    wait_until("the old volume is deleted", lambda: not list(site.lab.directory.glob(f"w*/volumes/{site.service('pg')}")))


def test_a_password_and_parameters_reach_every_member(site):
    with refused("manages its own replication"):
        site.set_parameter("pg", "synchronous_commit", "off", "immediate")
    site.set_parameter("pg", "max_connections", "42", "pending-reboot")
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", MasterUserPassword="another password")
    site.wait("pg")
    assert site.sql("pg", "show max_connections", "another password") == ["42"]
    with pytest.raises(psycopg2.OperationalError, match="password authentication failed"):
        site.sql("pg", "select 1")


def test_a_member_whose_disk_is_replaced_is_copied_again(site):
    wait_protected(site, "pg")
    number, (worker, _, _) = next(each for each in members(site, "pg").items() if each[1][2] == "standby")
    site.lab.cais("kill", worker, "--tasks")
    wait_until("it is lost", lambda: members(site, "pg")[number][2] == "unreachable", every=0.3)
    (volume,) = site.lab.directory.glob(f"{worker}/volumes/rds-data.rds-pg-*")
    harness.remove_volume(volume)
    site.lab.cais("start", worker)
    wait_protected(site, "pg")
    assert site.sql("pg", "select * from kept", "another password") == [7]


def test_deletion_leaves_no_part(site):
    site.rds.delete_db_snapshot(DBSnapshotIdentifier="final")
    site.rds.delete_db_instance(DBInstanceIdentifier="pg", SkipFinalSnapshot=True)
    wait_until("all are deleted", lambda: not site.rds.describe_db_instances()["DBInstances"], bound=120, every=0.3)
    wait_until("their secrets are deleted", lambda: not site.secrets.list_secrets()["SecretList"])
    assert not site.ecs.list_services()["serviceArns"]
    wait_until("their volumes are deleted", lambda: "rds-" not in site.cais("volumes", "list"))
