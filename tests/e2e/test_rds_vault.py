"""Without any setting, DB instances are backed up to the managers' disks. The tests share one lab, and run in order."""
import base64
import hashlib
import hmac
import http.client
import json
import shutil
import subprocess

import pytest

import databases
import harness
from harness import wait_until
from test_rds import PASSWORD
from test_rds_archive import Site

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))]

INJECTS_FAULTS = True


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    lab = harness.Lab(tmp_path_factory.mktemp("vault") / "lab")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CAIS_RDS_BACKUPS", "cais:vault")  # The default outside a lab, which test_off_site.py checks.
        try:
            lab.up("--managers", "3", "--workers", "3", "--runtime", "runc")
            yield Site(lab)
        finally:
            lab.down()


def files(site, manager):
    """The manager's complete files, without locks, which come and go."""
    top = site.lab.directory / manager / "vault"
    return {str(file.relative_to(top)) for file in top.glob("*/*") if not file.suffix and not file.parent.name.endswith("+locks")}


def test_an_instance_is_restored_to_a_point_in_time_after_its_machine_is_lost(site):
    zone = "us-east-1a"
    site.rds.create_db_instance(DBInstanceIdentifier="shop", Engine="postgres", EngineVersion="15", DBInstanceClass="db.t3.micro", DBName="Shop",
                                MasterUsername="Master", MasterUserPassword=PASSWORD, VpcSecurityGroupIds=[site.group], AvailabilityZone=zone)
    assert site.wait("shop")["BackupRetentionPeriod"] == 1
    site.wait_archived("shop")
    site.write("shop", 1)
    time = site.write("shop", 2)
    site.wait_archived("shop", site.write("shop", 3))

    site.lab.cais("fail-zone", zone)
    shutil.rmtree(site.lab.directory / "m1/vault")
    site.lab.leader()
    site.restore("shop", "earlier", time)
    assert site.numbers("earlier") == [1, 2]


def test_a_manager_regains_its_files_and_follows_the_deletions_that_it_has_missed(site):
    site.rds.create_db_snapshot(DBInstanceIdentifier="earlier", DBSnapshotIdentifier="doomed")
    site.wait_saved(DBSnapshotIdentifier="doomed")
    site.lab.cais("restore-zone", "us-east-1a")
    wait_until("m1 has its files again", lambda: files(site, "m1") == files(site, "m2") == files(site, "m3"), bound=120)

    before = files(site, "m1")
    site.lab.cais("kill", "m1")
    site.lab.leader(among=("m2", "m3"))
    site.rds.delete_db_snapshot(DBSnapshotIdentifier="doomed")
    site.rds.create_db_snapshot(DBInstanceIdentifier="earlier", DBSnapshotIdentifier="next")
    site.wait_saved(DBSnapshotIdentifier="next")
    deleted = before - files(site, "m2")
    assert any("+snapshots/" in name for name in deleted)
    site.lab.cais("start", "m1")
    wait_until("m1 has caught up", lambda: files(site, "m1") == files(site, "m2") == files(site, "m3"), bound=120)
    assert not deleted & files(site, "m2")
    wait_until("no tombstone is left", lambda: not list(site.lab.directory.glob("m*/vault/*+snapshots/*.deleted")), bound=120)


def test_only_a_worker_with_an_order_reaches_the_vault(site):
    password = site.secrets.get_secret_value(SecretId="rds!backups")["SecretString"]
    (config,) = [name for name in files(site, "m2") if name.endswith("/config") and "+" not in name]
    ended = max(each["lastJob"]["id"] for each in json.loads(site.cais("volumes", "list", "--json"))["volumes"] if "lastJob" in each)
    login = f"{ended}:{hmac.new(password.encode(), str(ended).encode(), hashlib.sha256).hexdigest()}"
    port = (site.lab.directory / "w2/api.port").read_text().strip()
    proxy = subprocess.check_output(["ss", "-Hltn", f"sport = :{port}"], text=True).split()[3]

    def status(host, login, path=config):
        connection = http.client.HTTPConnection(host, timeout=harness.HANG_S)
        connection.request("GET", f"/cais/vault/{path}", headers={"Authorization": "Basic " + base64.b64encode(login.encode()).decode()})
        with connection.getresponse() as response:
            return response.status
    assert [status(proxy, each) for each in (login, f"{ended}:wrong", "")] == [403] * 3
    assert status(proxy, login, "../data.mdb") == 400
    assert status(site.lab.managers()["m2"]["api"], login) == 404
