"""A new DB instance is what its class says and keeps its image, and MariaDB's snapshots have its files.

The tests share one lab and its instances, and run in order.
"""
import hashlib
import json
import os
import shutil
import subprocess

import psycopg2
import pytest

import databases
from test_rds import PASSWORD, Site

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))]

LAB = ("--workers", "1", "--runtime", "runc")


class Layout:
    """A copy of the databases' image, whose tags can be moved."""

    def __init__(self, path):
        self.path, self.index = path, json.loads((databases.IMAGE / "index.json").read_text())
        shutil.copytree(databases.IMAGE / "blobs", path / "blobs", copy_function=lambda source, target: os.symlink(os.path.abspath(source), target))
        shutil.copy(databases.IMAGE / "oci-layout", path)

    def load(self, descriptor):
        return json.loads((self.path / "blobs" / descriptor["digest"].replace(":", "/")).read_text())

    def store(self, descriptor, value):
        data = json.dumps(value).encode()
        descriptor.update(digest="sha256:" + hashlib.sha256(data).hexdigest(), size=len(data))
        (self.path / "blobs" / descriptor["digest"].replace(":", "/")).write_bytes(data)

    def publish(self, tag, build):
        """Let the only tag name an image that has this value in the variable BUILD."""
        (descriptor,) = self.index["manifests"]
        manifest = self.load(descriptor)
        config = self.load(manifest["config"]) | {"config": {"Env": ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", f"BUILD={build}"]}}
        self.store(manifest["config"], config)
        self.store(descriptor, manifest)
        descriptor["annotations"] = {"org.opencontainers.image.ref.name": tag}
        (self.path / "index.json").write_text(json.dumps(self.index))


@pytest.fixture(scope="module")
def layout(tmp_path_factory):
    made = Layout(tmp_path_factory.mktemp("layout"))
    made.publish("15", "first")
    return made


@pytest.fixture(scope="module")
def site(lab, layout):
    made = Site(lab)
    made.cais("settings", "set", f"rds-image-postgres=oci:{layout.path}:{{version}}")
    made.create("pg", Engine="postgres", EngineVersion="15", DBInstanceClass="db.m5.large", MasterUserPassword=PASSWORD)
    made.create("maria", Engine="mariadb", MasterUserPassword=PASSWORD)
    return made


def inside(site, name, command):
    return site.cais("exec", site.service(name), "--", "sh", "-c", command).split()


def test_the_class_sets_connections_buffers_and_cpu_weight(site):
    site.wait("pg")
    assert site.sql("pg", "show max_connections") == ["844"]
    machine_mib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
    assert site.sql("pg", "select setting::int / 128 from pg_settings where name = 'shared_buffers'") == [(min(8192, machine_mib // 2) - 512) // 4]
    assert inside(site, "pg", "cat /sys/fs/cgroup/cpu/cpu.shares 2>/dev/null || cat /sys/fs/cgroup/cpu.weight")[0] not in ("1", "2")
    site.wait("maria")
    assert site.mariadb("maria", "select @@max_connections, @@innodb_buffer_pool_size >> 20") == ["32", "256"]


def test_postgres_15_requires_tls(site):
    site.wait("pg")
    with pytest.raises(psycopg2.OperationalError, match="no encryption"):
        site.sql("pg", "select 1", sslmode="disable")


def test_a_new_password_does_not_follow_a_moved_tag(site, layout):
    site.wait("pg")
    layout.publish("15", "second")
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", MasterUserPassword="another password")
    site.wait("pg")
    assert inside(site, "pg", "printenv BUILD") == ["first"]


def test_a_new_version_changes_the_image(site, layout):
    layout.publish("15.1", "third")
    site.rds.modify_db_instance(DBInstanceIdentifier="pg", EngineVersion="15.1", ApplyImmediately=True)
    site.wait("pg")
    assert inside(site, "pg", "printenv BUILD") == ["third"]


def copy_through_snapshot(site, name):
    """Restore a new snapshot of "maria" as the instance `name`, and return the paths in the snapshot."""
    site.rds.create_db_snapshot(DBInstanceIdentifier="maria", DBSnapshotIdentifier=name)
    site.wait_saved(DBSnapshotIdentifier=name)
    site.rds.restore_db_instance_from_db_snapshot(DBInstanceIdentifier=name, DBSnapshotIdentifier=name, VpcSecurityGroupIds=[site.group])
    password = site.secrets.get_secret_value(SecretId="rds!backups")["SecretString"]
    paths = subprocess.check_output(["restic", "-r", *site.lab.directory.glob("rds-backups/*"), "--no-cache", "--no-lock", "ls", "latest"],
                                    env=os.environ | {"RESTIC_PASSWORD": password}, text=True)
    assert f"restored from the snapshot {name} of " in str(site.wait(name)["StatusInfos"])
    return paths


def test_a_snapshot_has_exact_numbers_and_survives_a_stale_view(site):
    site.wait("maria")
    site.mariadb("maria", "create table t (latitude float, total float, b int); insert into t values (38.722252, 1234567, 0);"
                          "create table myisam engine=MyISAM as select 1; create table aria engine=Aria as select 2;"
                          "create view stale as select b from t; alter table t drop column b")
    copy_through_snapshot(site, "files")
    assert site.mariadb("files", "select cast(latitude as decimal(10,6)), cast(total as decimal(12,2)) from t") == ["38.722252", "1234567.00"]
    assert site.mariadb("files", "select * from myisam join aria") == ["1", "2"]


def test_a_dump_as_in_earlier_releases_is_restored(site):
    """An image without mariadb-backup still gets such snapshots. The view can be loaded only after its definer."""
    site.wait("maria")
    site.mariadb("maria", "drop view if exists stale; create function one() returns int return 1; create view seen as select 8 where one()")
    inside(site, "maria", "rm /usr/bin/mariadb-backup")
    site.mariadb("maria", "drop table if exists t")  # Its FLOAT would be rounded, which fails the snapshot.
    assert "/backup/all.sql" in copy_through_snapshot(site, "dump")
    assert site.mariadb("dump", "select * from seen") == ["8"]
