"""From the previous release to this version, and back: managers one at a time, workers before and after them."""
import contextlib
import subprocess

import pytest

import databases
import harness
import released
import test_rds
from test_rds_replicated import wait_protected
from upgrades import NAMES, Writer, has_every_write, highest_level, listed, replace, serving, stop

NEW = harness.CAIS


@pytest.fixture
def old():
    return released.program()


@pytest.fixture
def state(tmp_path):
    with contextlib.closing(released.State(tmp_path, released.PREVIOUS)) as made:
        yield made


def test_forth_and_back_and_forth(tmp_path, old):
    with serving(tmp_path, old) as service, Writer(cluster := service.cluster) as writer:
        old_level = listed(cluster)["level"]
        service.worker("w11", old)
        service.worker("w12", NEW)
        service.grow(NEW, old)
        for name in NAMES:
            replace(cluster, name, NEW, "--max-level", old_level)
            writer.wait_for(5)
        service.grow(NEW, old)
        service.worker("w11", NEW)
        service.worker("w12", NEW, "--decipher")  # The new version has created it.
        harness.wait_until("it is decrypted", lambda: not any((cluster.path / "w12" / name).exists() for name in ("disk.key", "key-name")))
        service.worker("w12", old)
        for name in ("m1", "m3"):
            replace(cluster, name, old)
            writer.wait_for(5)
        service.grow(NEW, old)
        assert listed(cluster)["level"] == old_level
        for name in NAMES:
            replace(cluster, name, NEW)
            writer.wait_for(5)
        harness.wait_until("the level rises", lambda: listed(cluster)["level"] == highest_level())
        service.grow(NEW, old)
        writer.end()
        for name in NAMES:
            has_every_write(cluster, name, writer)


@pytest.mark.parametrize("newer_leads", (True, False))
def test_a_snapshot_is_read_by_the_other_version(newer_leads, old, state):
    state.programs = {"m1": NEW, "m2": old} if newer_leads else {"m1": old, "m2": NEW}
    state.open_backup(*(("--max-level", state.level) if newer_leads else ()))
    harness.wait_until("its token is there", state.token_file().exists)
    state.join("m2", "b")
    state.wait_roles({"m1": "voter", "m2": "voter"})
    state.assert_as_before("m2")


def test_a_directory_goes_back_until_the_level_rises(old, state):
    """With the stores outside Raft, which no snapshot has."""
    state.open_directory("--max-level", state.level)
    stop(state, "m1")
    state.programs["m1"] = old
    state.start("m1")
    state.leader()
    state.assert_as_before("m1")

    stop(state, "m1")
    state.programs["m1"] = NEW
    state.start("m1")
    harness.wait_until("the level rises", lambda: state.status("m1")["level"] > state.level)
    key = state.private_key(state.release)
    state.run_cais("m1", "backup", state.path / "new.backup", "--disk-key", key)
    stop(state, "m1")
    state.programs["m1"] = old
    state.start("m1")
    assert state.wait_end("m1") != 0
    assert "cluster has risen to a level" in state.log("m1").splitlines()[-1]
    restored = subprocess.run([old, "restore", state.path / "new.backup", state.path / "m2", "--disk-key", key], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=harness.HANG_S, env=harness.environment_for(old))
    assert restored.returncode != 0 and not (state.path / "m2").exists()
    assert "restore it with a newer version" in restored.stderr


def test_a_lab_of_the_old_version_restarts_with_the_new_one(old, fresh_lab):
    fresh_lab.program = old
    fresh_lab.up("--managers", "1", relay=True)
    fresh_lab.web(3)
    fresh_lab.program = NEW
    worker = next(iter(fresh_lab.workers()))
    fresh_lab.cais("kill", worker)
    fresh_lab.cais("start", worker)
    fresh_lab.wait_serving(3)
    fresh_lab.cais("down")
    fresh_lab.up()
    assert len(fresh_lab.wait_serving(3)) == 3


@pytest.mark.slow
@pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))
def test_a_replicated_database_gets_the_new_program_and_a_certificate_by_itself(old, fresh_lab):
    fresh_lab.program = old
    fresh_lab.up("--managers", "1", "--workers", "3", "--runtime", "runc")
    site = test_rds.Site(fresh_lab)
    site.create("ha", Engine="postgres", MultiAZ=True, MasterUserPassword=test_rds.PASSWORD)
    wait_protected(site, "ha")
    site.sql("ha", "create table kept as select 7", sslmode="prefer", sslrootcert="")
    fresh_lab.cais("down")
    fresh_lab.program = NEW
    fresh_lab.up()

    def is_renewed():
        tasks = site.ecs.list_tasks()["taskArns"]
        described = site.ecs.describe_tasks(tasks=tasks)["tasks"] if len(tasks) == 3 else []
        return described and all(task["taskDefinitionArn"].endswith(":2") and task["healthStatus"] == "HEALTHY" for task in described)
    harness.wait_until("all members have restarted", is_renewed, bound=300)
    wait_protected(site, "ha")
    assert site.sql("ha", "select * from kept") == [7]
    settings = [site.cais("exec", task.split("/")[-1], "--", "cat", "/tmp/member/settings") for task in site.ecs.list_tasks()["taskArns"]]
    assert sum("sslmode=verify-full" in each for each in settings) == 2
