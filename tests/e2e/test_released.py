"""This version reads the data that released versions wrote, and still accepts the previous one's command lines."""
import contextlib
import json
import shutil

import pytest

import harness
import released
import released_labs
import upgrades

pytestmark = pytest.mark.gate


def each_of(sources):
    return pytest.mark.parametrize("source", sources, ids=released.name_of)


@pytest.fixture
def state(source, tmp_path):
    with contextlib.closing(released.State(tmp_path, source)) as made:
        yield made


def assert_upgraded_and_as_before(state):
    harness.wait_until("the level rises", lambda: state.status("m1")["level"] == upgrades.highest_level())
    state.assert_as_before("m1")


@each_of([*released.RELEASES, *released.stored("encrypted")])
def test_a_directory_gives_the_same_responses_as_before(state):
    state.open_directory()
    assert_upgraded_and_as_before(state)


@each_of(released.RELEASES)
def test_a_backup_gives_the_same_responses_as_before(state):
    state.open_backup()
    assert_upgraded_and_as_before(state)


@each_of(released.RELEASES[1:])  # 0.1.0 has no encryption.
def test_an_encrypted_backup_gives_the_same_responses_as_before(state):
    state.open_encrypted_backup()
    assert_upgraded_and_as_before(state)


@each_of([release / "killed" for release in released.RELEASES])
def test_the_tail_of_a_killed_manager_is_applied_as_its_release_did(state):
    state.unpack()
    assert len(state.tail("m1")) >= released.LONG_TAIL
    state.open_directory()
    assert_upgraded_and_as_before(state)
    assert state.answer("m1", f'ssm.GetParameter {{"Name": "counter-{state.level}"}}')["Parameter"]["Value"] == f"last-{state.level}"


@each_of(released.stored("lab"))
def test_a_lab_resumes_with_its_workers_service_and_data(source, fresh_lab):
    with released_labs.opened(source, fresh_lab):
        assert released_labs.contents(fresh_lab) == released.load(source / "expected.json.xz")


@each_of([released.PREVIOUS])
def test_doctor_names_what_the_upgrade_changes_until_the_level_rises(state):
    def changes(about=""):
        findings = json.loads(state.run_cais("m1", "doctor", "--json", check=False))["findings"]
        return {finding["subject"] for finding in findings if finding["check"] == "upgrade" and about in finding["text"]}

    state.open_directory("--max-level", state.level)
    named = changes()
    assert {"load balancer sql", "DB instance shop", "service new/unchecked"} <= named
    assert not {"load balancer shop", "DB instance classed"} & named
    assert {"load balancer six", "load balancer inner"} <= changes("default security group") - changes("floating addresses")
    upgrades.stop(state, "m1")
    state.start("m1")
    harness.wait_until("the level rises", lambda: state.status("m1")["level"] > state.level)
    assert changes() == set()


@each_of([released.PREVIOUS])
def test_the_loss_of_the_stores_outside_raft_is_noticed(state):
    state.unpack()
    for store in ("audit", "cost", "logs", "metrics"):
        shutil.rmtree(state.path / "m1" / store)
    state.open_directory()
    compared = state.compare(state.record("m1"))
    assert compared.returncode == 1
    for member in ("cloudtrail.LookupEvents Events.-:", "cais.cost recordedSince:", "logs.FilterLogEvents events.-:",
                   "cloudwatch.GetMetricStatistics Datapoints.-:"):
        assert f"\n{member}" in f"\n{compared.stdout}"


@each_of([released.TOOLS / "0.3.0"])
def test_work_that_was_left_unfinished_is_finished(state):
    def unfinished():
        rows = map(str.split, harness.Lab.run_cais("storage", "check", state.path / "m1").stdout.splitlines())
        return [int(row[1]) for row in rows if row and row[0] in ("pending_alarm", "deletion", "bus_event")]
    state.unpack()
    assert len(unfinished()) == 3 and all(unfinished())
    state.open_directory()
    harness.wait_until("it is finished", lambda: unfinished() == [0, 0, 0])
    assert state.answer("m1", 'cloudwatch.DescribeAlarms {"AlarmNames": ["chain-399"], "AlarmTypes": ["CompositeAlarm"]}')[
        "CompositeAlarms"][0]["StateValue"] == "ALARM"


@each_of(released.RELEASES)
def test_a_loss_is_noticed(source, state):
    answers = released.load(source / "expected.json.xz")
    lost = next(request for request in answers if request.startswith("ecs.DescribeTaskDefinition "))
    del answers[lost]["taskDefinition"]["containerDefinitions"][0]["image"]
    del answers["ecs.ListClusters {}"]["clusterArns"][0]
    compared = state.compare(json.dumps(answers))
    assert compared.returncode == 1
    for member in ("ecs.DescribeTaskDefinition taskDefinition.containerDefinitions.image:", "ecs.ListClusters clusterArns.-:"):
        assert f"\n{member}" in f"\n{compared.stdout}"


def test_every_command_and_flag_is_still_there():
    there = set(released.tool("flags.py", harness.CAIS).stdout.splitlines())
    assert not set((released.TOOLS / "flags.txt").read_text().splitlines()) - there
