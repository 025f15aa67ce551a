"""PostgreSQL's log is archived with restic, and restored to a point in time. test_rds_archive_faults.py has the failures."""
import pytest

import databases
import guide
import harness
import test_rds
from harness import wait_until
from test_rds import PASSWORD, refused

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))]

LAB = ("--workers", "1", "--runtime", "runc")


class Site(test_rds.Site):
    def __init__(self, lab, terminal=None):
        super().__init__(lab)
        self.terminal = terminal or guide.Terminal(lab.directory.parent / "home")
        if not terminal:
            (self.terminal.home / "bin/cais").symlink_to(harness.CAIS.resolve())
        self.terminal.variables.update(CAIS_LAB_DIR=lab.directory, AWS_ACCESS_KEY_ID="lab", AWS_SECRET_ACCESS_KEY="lab", AWS_DEFAULT_REGION="us-east-1")
        self.terminal.run(f"export CAIS_LAB_DIR={lab.directory}; alias aws='aws --endpoint-url {lab.endpoint} --output text'")
        self.reader = guide.Reader("point-in-time.md", {"": self.terminal}, ("aws rds describe",))

    def steps(self, heading):
        return [step for step in self.reader.steps if step.heading == heading]

    def start(self, name, **settings):
        self.create(name, Engine="postgres", EngineVersion="15", MasterUserPassword=PASSWORD, BackupRetentionPeriod=1, **settings)

    def write(self, name, number):
        """Commit a row, and return a time just after that."""
        self.sql(name, f"create table if not exists numbers (n int); insert into numbers values ({number})")
        return self.sql(name, "select date_trunc('milliseconds', clock_timestamp()) + '1 ms', pg_sleep(0.002)")[0]

    def numbers(self, name):
        self.wait(name)
        return [int(word) for word in self.cais("exec", self.service(name), "--", "psql", "-h", "/tmp", "-U", "rdsadmin", "-Atc",
                                                "select n from numbers order by n", "Shop").split()]

    def wait_archived(self, name, time=None):
        def latest():
            found = self.describe(name).get("LatestRestorableTime")
            return found and (not time or found >= time) and found
        try:
            return wait_until("the log is archived", latest, bound=120, every=0.3)
        except AssertionError as error:
            raise AssertionError(self.describe(name)["StatusInfos"]) from error

    def info(self, name, kind):
        return " ".join(info["Message"] for info in self.describe(name)["StatusInfos"] if info["StatusType"] == kind)

    def restore(self, source, target, time=None, **settings):
        self.rds.restore_db_instance_to_point_in_time(SourceDBInstanceIdentifier=source, TargetDBInstanceIdentifier=target, **settings,
                                                      **({"RestoreTime": time} if time else {"UseLatestRestorableTime": True}))

    def delete(self, *names):
        for name in names:
            self.rds.delete_db_instance(DBInstanceIdentifier=name, SkipFinalSnapshot=True)


def test_an_instance_is_restored_to_any_time_of_its_archive(lab):
    site = Site(lab)
    site.start("shop")
    site.wait("shop")
    before_snapshot = site.describe("shop")["InstanceCreateTime"]
    site.wait_archived("shop")
    site.write("shop", 1)
    site.sql("shop", "select pg_logical_emit_message(true, 'filler', repeat('x', 20000000))")  # It spans two segments.
    time = site.write("shop", 2)
    last = site.write("shop", 3)
    with refused("when the oldest automated snapshot was saved"):
        site.restore("shop", "earlier", before_snapshot)

    # The archive continues in the new task, whose first upload comes at once.
    site.rds.reboot_db_instance(DBInstanceIdentifier="shop")
    site.wait_archived("shop", last)
    site.restore("shop", "latest")
    site.terminal.run(f"time={time.isoformat()}")
    for step in site.steps("Undo a mistake"):
        site.reader.type(step)
    assert site.numbers("earlier") == [1, 2]
    assert site.numbers("latest") == [1, 2, 3]
    assert len(site.snapshots(DBInstanceIdentifier="shop")) == 1 and not site.info("shop", "archive"), "the reboot leaves no gap"
