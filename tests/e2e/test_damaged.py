"""A manager reports damage to its stored state, at startup or later, and its advice fixes the problem."""
import contextlib
import shutil
import subprocess

import botocore.exceptions
import pytest

import harness
from managers import Managers

INJECTS_FAULTS = True
EXPECTED_EVENTS = {"core.failed", "storage.damaged"}
NAMES = [f"kept-{number}" for number in range(20)]
DAMAGED, CHANGED = b"kept-17", b"kept-1X"


@pytest.fixture
def managers(tmp_path):
    """Three managers with some data, of which m3 is stopped."""
    with contextlib.closing(Managers(tmp_path)) as each:
        each.more = ["--decipher"]  # The tests find records by their text.
        each.three()
        ecs = each.client("m1")
        for name in NAMES:
            ecs.create_cluster(clusterName=name)
        wait_level(each, "m3")
        child = each.children.pop("m3")
        child.terminate()
        assert child.wait(harness.HANG_S) == 0
        yield each


def wait_level(managers, name):
    stale = managers.client(name, stale=True)
    harness.wait_until(f"{name} has all", lambda: harness.absent_clusters(stale, NAMES) == set())


def data_of(managers):
    return managers.path / "m3" / "state" / "data.mdb"


def check(managers):
    done = subprocess.run([str(harness.CAIS), "storage", "check", str(managers.path / "m3")], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=harness.HANG_S)
    return done.returncode, done.stdout


def damage(managers, where):
    """Corrupt the copy of DAMAGED for which the check reports `where`, and return the check's output."""
    path = data_of(managers)
    whole = path.read_bytes()
    at = whole.find(DAMAGED)
    while at >= 0:
        path.write_bytes(whole[:at] + CHANGED + whole[at + len(CHANGED):])
        code, said = check(managers)
        if code == 1 and where in said:
            return said
        at = whole.find(DAMAGED, at + 1)
    pytest.fail(f"no place of {DAMAGED} is in {where}")


def do_as_it_says(managers):
    """Remove the manager's directory, and join the cluster again."""
    leader = managers.leader()
    managers.run_cais(leader, "managers", "remove", "m3")
    shutil.rmtree(managers.path / "m3")
    managers.join("m3", "m3", at=leader)
    managers.wait_roles({"m1": "voter", "m2": "voter", "m3": "voter"})
    wait_level(managers, "m3")
    assert check(managers)[0] == 0


def last_line(managers):
    return managers.log("m3").splitlines()[-1]


def test_a_damaged_entry_is_refused_by_name_and_joining_again_helps(managers):
    said = damage(managers, "log entry")
    entry = said[said.index("log entry"):].split(":")[0]
    managers.again("m3")
    assert managers.wait_end("m3") == 1
    last = last_line(managers)
    assert f"{entry} is damaged" in last and "remove this directory and join them again" in last, last
    assert str(managers.path / "m3") in last
    do_as_it_says(managers)


@pytest.mark.parametrize("table", ["cluster", "cluster_name"])
def test_a_damaged_record_is_never_served_and_found(managers, table):
    """Damage a cluster's record and its key. Neither is read at startup."""
    damage(managers, f"database {table}:")
    managers.again("m3")
    harness.wait_until("m3 serves", lambda: managers.quiet("m3").get("member") == "voter")
    stale = managers.client("m3", stale=True)
    with pytest.raises(botocore.exceptions.ClientError) as refused:
        stale.describe_clusters(clusters=[DAMAGED.decode()])
    assert refused.value.response["Error"]["Code"] == "ServerException"
    assert stale.describe_clusters(clusters=["kept-3"])["clusters"][0]["clusterName"] == "kept-3"
    assert managers.children.pop("m3").wait(harness.HANG_S) == 1
    last = last_line(managers)
    assert "storage.damaged" in last and f"database {table}: " in last and "join them again" in last, last
    do_as_it_says(managers)


def test_a_manager_that_cannot_read_its_policies_at_the_start_logs_that(tmp_path):
    with contextlib.closing(Managers(tmp_path)) as managers:
        managers.bootstrap("m3")
        managers.leader()
        managers.client("m3", service="iam").create_user(UserName=DAMAGED.decode())
        managers.stop("m3")
        damage(managers, "database identity:")
        managers.again("m3")
        harness.wait_until("m3 logs it", lambda: "policy.scan_failed" in managers.log("m3"))
