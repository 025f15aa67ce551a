"""`cais storage check`: beside a running manager, on a stopped one, and on a damaged one."""
import contextlib
import json

import pytest

import managers
from harness import Lab, wait_until

pytestmark = pytest.mark.gate

LAB = ("--workers", "1", "--runtime", "hollow")


@pytest.fixture(scope="module")
def filled(lab):
    ecs = lab.client()
    for number in range(20):
        ecs.create_cluster(clusterName=f"kept-{number}")
    return lab


def check(lab, manager, *options):
    return lab.run_cais("storage", "check", lab.directory / manager, *options)


def reported(lab, manager):
    return json.loads(check(lab, manager, "--json").stdout)


def test_a_running_manager_is_whole(filled):
    for manager in filled.managers():
        done = check(filled, manager, "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        report = json.loads(done.stdout)
        assert report["whole"] and report["problem"] is None
        # What was applied last is committed a little later.
        wait_until("all of it is there", lambda: reported(filled, manager)["records"]["cluster"] >= 20)
        report = reported(filled, manager)
        assert report["log_last"] >= report["applied_index"] >= 20


def test_its_log_can_be_read(filled):
    done = check(filled, "m1", "--dump")
    assert done.returncode == 0, done.stderr
    lines = [json.loads(line) for line in done.stdout.splitlines()]
    names = {line["data"]["create_cluster"]["request"]["cluster_name"] for line in lines
             if "create_cluster" in line.get("data", {})}
    assert {f"kept-{number}" for number in range(20)} <= names
    assert {line["value"]["name"] for line in lines if line.get("table") == "cluster"} >= {"kept-7"}


def test_a_damaged_entry_is_named(tmp_path):
    with contextlib.closing(managers.Managers(tmp_path)) as plain:
        plain.bootstrap("m1", "a", "--decipher")  # The test finds the entry by its text.
        plain.client(plain.leader()).create_cluster(clusterName="kept-19")
        plain.stop("m1")
    path = tmp_path / "m1/state/data.mdb"
    whole = path.read_bytes()
    # This also damages the tables, but the log entry is reported first.
    path.write_bytes(whole.replace(b"kept-19", b"kept-1X"))
    done = Lab.run_cais("storage", "check", tmp_path / "m1")
    assert done.returncode == 1
    assert "checksum mismatch" in done.stdout
    assert "join" in done.stderr and "--recover" in done.stderr
    path.write_bytes(whole)
    assert Lab.run_cais("storage", "check", tmp_path / "m1").returncode == 0


def test_a_file_of_noise_is_refused(filled, tmp_path):
    for name in ("data.mdb", "lock.mdb"):
        (tmp_path / name).write_bytes(b"\xa5" * 65536)
    done = filled.run_cais("storage", "check", tmp_path)
    assert done.returncode == 1
    assert str(tmp_path) in done.stderr


def test_a_directory_without_state_is_refused(filled, tmp_path):
    done = filled.run_cais("storage", "check", tmp_path / "nothing")
    assert done.returncode == 1
    assert "no manager state found" in done.stderr
