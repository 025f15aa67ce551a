"""The archive of PostgreSQL's log through failures, and its expiry. Each test has a lab of its own, and waits for real rounds.

Use pytest -s to see how much is lost with all machines.
"""
import contextlib
import datetime
import json
import os
import shutil
import subprocess

import pytest

import databases
import harness
from conftest import take_down
from harness import wait_until
from test_rds import refused
from test_rds_archive import Site

pytestmark = [pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing())), pytest.mark.slow]

ONE_WORKER = ("--workers", "1", "--runtime", "runc")
DAY = datetime.timedelta(days=1)


def start(lab, *words):
    lab.up(*(words or ONE_WORKER))
    return Site(lab)


class Repository:
    """The lab's repository of snapshots, with those of the archives' days in it."""

    def __init__(self, site):
        (self.path,) = site.lab.directory.glob("rds-backups/*")
        self.password = site.secrets.get_secret_value(SecretId="rds!backups")["SecretString"]

    def restic(self, path, *words):
        return subprocess.run(["restic", "--no-cache", "-r", path, *words], env=os.environ | {"RESTIC_PASSWORD": self.password, "TZ": "UTC"},
                              check=True, capture_output=True, timeout=harness.HANG_S).stdout

    def snapshots(self, path):
        return json.loads(self.restic(path, "snapshots", "--no-lock", "--json"))

    def uploads(self, archive):
        return [(path, upload) for path in self.path.glob(f"{archive}-*") for upload in self.snapshots(path)]


def test_a_new_cluster_restores_what_destroyed_machines_had_archived(fresh_lab, request, tmp_path):
    old = start(fresh_lab)
    old.cais("settings", "set", f"rds-backups={tmp_path}/elsewhere")
    old.start("shop")
    old.wait_archived("shop")
    old.terminal.run(f"backups={tmp_path}/elsewhere")
    for step in old.steps("Prepare for the loss of all machines"):
        old.reader.type(step)

    written, seen = [], set()

    def write_until_two_rounds_have_passed():
        written.append(old.write("shop", len(written)))
        seen.add(old.describe("shop")["LatestRestorableTime"])
        return len(seen) > 2
    wait_until("the archive advances by itself", write_until_two_rounds_have_passed, bound=120, every=0.5)
    first, second, third = sorted(seen)
    print(f"uploads are {(third - second).total_seconds():.1f} s apart, and known {(written[-1] - third).total_seconds():.1f} s after their time")
    source = old.describe("shop")["DbiResourceId"]
    fresh_lab.cais("kill", "--tasks", "w1")
    fresh_lab.down()

    lab = harness.Lab(tmp_path / "new")
    request.addfinalizer(lambda: take_down(lab, request.node))
    lab.up(*ONE_WORKER)
    new = Site(lab, old.terminal)
    new.terminal.run(f"id={source}")
    with refused("also pass DBInstanceClass"):
        new.rds.restore_db_instance_to_point_in_time(SourceDbiResourceId=source, TargetDBInstanceIdentifier="shop", UseLatestRestorableTime=True)
    for step in new.steps("Restore on a new cluster"):
        new.reader.type(step)
    assert source in new.reader.printed
    restored = new.numbers("shop")
    assert restored == list(range(len(restored))) and len(restored) >= sum(time <= third for time in written) > 0
    assert [new.describe("shop")[name] for name in ("EngineVersion", "MasterUsername", "DBName")] == ["15", "Master", "Shop"]
    new.wait_archived("shop")

    for target, id, time, problem in (("early", source, second, None), ("late", source, third + DAY, "ends or has a gap after"),
                                      ("unknown", "db-0", second, "no snapshot of db-0")):
        new.rds.restore_db_instance_to_point_in_time(SourceDbiResourceId=id, TargetDBInstanceIdentifier=target, RestoreTime=time,
                                                     DBInstanceClass="db.t3.micro")
        if problem:
            wait_until("the restore fails", lambda: problem in new.info(target, "step"), bound=60, every=0.3)
            new.delete(target)
    assert 0 <= len(new.numbers("early")) - sum(time <= second for time in written) <= 1


def test_an_unreachable_repository_neither_stops_the_database_nor_hides_the_gap(fresh_lab):
    site = start(fresh_lab)
    site.rds.create_db_parameter_group(DBParameterGroupName="small", DBParameterGroupFamily="postgres15", Description="small")
    for name, value in (("max_slot_wal_keep_size", "64"), ("max_wal_size", "32"), ("min_wal_size", "32")):
        site.set_parameter("small", name, value, "pending-reboot")
    site.start("shop", DBParameterGroupName="small")
    site.wait_archived("shop")
    site.write("shop", 1)
    repository = Repository(site)

    @contextlib.contextmanager
    def outage():
        away = repository.path.rename(repository.path.with_suffix(".away"))
        repository.path.touch()
        site.write("shop", 0)
        wait_until("the failure shows", lambda: "is not being archived" in site.info("shop", "archive"), bound=120, every=0.3)
        yield
        repository.path.unlink()
        away.rename(repository.path)

    def fill(segments):
        for _ in range(segments):
            site.sql("shop", "select pg_logical_emit_message(true, 'filler', ''), pg_switch_wal()")
            site.sql("shop", "checkpoint")

    with outage():
        assert "DB instance shop" in site.lab.run_cais("doctor", "--dir", site.lab.directory).stdout
        fill(2)
        short = site.write("shop", 2)
    site.wait_archived("shop", short)
    assert len(site.snapshots()) == 1 and not site.info("shop", "archive"), "the slot has held the log"

    with outage():
        fill(20)
        lost = site.write("shop", 3)
        assert site.sql("shop", "select count(*) from pg_ls_waldir()")[0] < 10
        assert site.describe("shop")["LatestRestorableTime"] < lost
    site.wait_archived("shop", lost)
    with refused("has a gap from"):
        site.restore("shop", "within", lost)
    site.restore("shop", "before", short)
    site.restore("shop", "after")
    assert site.numbers("before") == [0, 1, 2] and site.numbers("after") == [0, 0, 1, 2, 3]


def test_a_restore_fails_if_the_repository_has_lost_a_part(fresh_lab):
    site = start(fresh_lab)
    site.start("shop")
    site.wait_archived("shop")
    assert site.sql("shop", "show max_slot_wal_keep_size") != ["-1"]
    for number in (1, 2):
        time = site.write("shop", number)
        site.rds.reboot_db_instance(DBInstanceIdentifier="shop")  # It starts a new batch.
        site.wait_archived("shop", time)
    repository = Repository(site)
    uploads = repository.uploads(site.describe("shop")["DbiResourceId"])
    batches = sorted({upload["tags"][0].split()[2] for _, upload in uploads})
    for path, upload in uploads:
        if upload["tags"][0].split()[2] == batches[-2]:
            repository.restic(path, "forget", upload["id"])
    site.restore("shop", "damaged")
    site.wait("damaged", "failed")
    assert "the archived log cannot be replayed to that time" in site.cais("logs", site.service("damaged"))


def test_files_that_are_rolled_back_start_a_new_run(fresh_lab):
    site = start(fresh_lab)
    site.start("shop")
    site.wait_archived("shop")
    before = site.write("shop", 1)
    site.wait_archived("shop", before)
    site.cais("volumes", "restore", site.service("shop"), "--replace")
    site.wait("shop")
    after = site.write("shop", 2)
    site.wait_archived("shop", after)
    site.restore("shop", "before", before)
    site.restore("shop", "after")
    assert (site.numbers("before"), site.numbers("after")) == ([1], [2])


@pytest.mark.parametrize("design", ["shared", "replicated"])
def test_the_archive_continues_after_a_failover(fresh_lab, design):
    site = start(fresh_lab, "--workers", "3", "--runtime", "runc")
    if design == "shared":
        site.cais("settings", "set", "rds-file-system=fs-rds")
    site.start("shop", MultiAZ=True)
    site.wait_archived("shop")
    zone, before = site.wait("shop")["AvailabilityZone"], site.write("shop", 1)
    site.write("shop", 2)
    site.lab.cais("fail-zone", zone)
    wait_until("it fails over", lambda: (now := site.describe("shop"))["DBInstanceStatus"] == "available" and now["AvailabilityZone"] != zone,
               bound=120, every=0.3)
    site.wait_archived("shop", site.write("shop", 3))
    assert len(site.snapshots()) == 1 and not site.info("shop", "archive"), "there is no gap"
    site.lab.cais("restore-zone", zone)
    site.restore("shop", "before", before)
    wait_until("all zones have workers", lambda: site.restore("shop", "after", MultiAZ=True, VpcSecurityGroupIds=[site.group]) or True, every=0.3)
    assert site.numbers("before") == [1]
    site.wait("after")
    assert site.sql("after", "select n from numbers order by n") == [1, 2, 3]
    site.wait_archived("after")


def test_uploads_are_deleted_with_the_snapshot_that_needs_them(fresh_lab, tmp_path):
    site = start(fresh_lab)
    site.start("shop")
    site.wait_archived("shop")
    repository, archive = Repository(site), site.describe("shop")["DbiResourceId"]
    noon = datetime.datetime.now(datetime.timezone.utc).replace(hour=12, minute=0)
    (tmp_path / "file").touch()

    def save(path, age, *words):
        repository.restic(path, "backup", f"--time={noon - age * DAY:%Y-%m-%d %H:%M:%S}", *words, tmp_path / "file")

    days = {age: repository.path / f"{archive}-{int((noon - age * DAY).timestamp()) // 86400 % 40:02}" for age in (5, 4, 3)}
    for age, path in days.items():
        repository.restic(path, "init")
        save(path, age)
    for age in (5, 3):
        save(repository.path, age, f"--tag=archive={archive}")
    oldest = repository.snapshots(repository.path)[0]["short_id"]
    status, answer = site.lab.post(json.dumps({"name": site.service("shop"), "plan": {"forget": [oldest]}}), "Cais.BackupVolume")
    assert status == 200, answer
    wait_until("it is forgotten", lambda: oldest not in [path.name[:8] for path in repository.path.glob("snapshots/*")], bound=120)
    assert [len(repository.snapshots(path)) for path in days.values()] == [0, 0, 1]
    assert not list(days[5].glob("data/*/*"))
    shutil.rmtree(days[3])

    site.create("other", Engine="postgres", MasterUserPassword="long password")
    site.delete("shop")
    wait_until("it is deleted", lambda: not site.snapshots(), bound=120)
    site.rds.create_db_snapshot(DBInstanceIdentifier="other", DBSnapshotIdentifier="later")
    site.wait_saved(DBSnapshotIdentifier="later")
    assert not repository.uploads(archive)
