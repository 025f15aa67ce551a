"""This version reads the data that released versions wrote, and still accepts their command lines."""
import json
import shutil

import pytest

import harness
import released
import upgrades

pytestmark = pytest.mark.gate


@pytest.fixture(params=released.RELEASES, ids=lambda path: path.name)
def release(request):
    return request.param


@pytest.fixture
def state(release, tmp_path):
    made = released.State(tmp_path, release)
    yield made
    made.end()


@pytest.mark.parametrize("opened", (released.State.open_directory, released.State.open_backup))
def test_stored_state_gives_the_same_responses_as_before(state, opened):
    opened(state)
    state.assert_as_before("m1")


@pytest.mark.parametrize("release", released.RELEASES[1:], ids=lambda path: path.name)  # 0.1.0 has no encryption.
def test_an_encrypted_backup_gives_the_same_responses_as_before(state):
    state.open_encrypted_backup()
    state.assert_as_before("m1")


@pytest.mark.parametrize("release", released.RELEASES[1:2], ids=lambda path: path.name)
def test_doctor_names_what_the_upgrade_changes_until_the_level_rises(state):
    def changes():
        findings = json.loads(state.run_cais("m1", "doctor", "--json", check=False))["findings"]
        return {finding["subject"]: finding["text"] for finding in findings if finding["check"] in ("upgrade", "target")}

    state.open_directory("--max-level", state.level, "--backup-keep", "3")
    before = changes()
    assert "--backup-keep" in before["manager k1"] and "SslPolicy" in before["listener 8432 of load balancer sql"]
    upgrades.stop(state, "m1")
    state.start("m1", "--backup-keep", "3")
    harness.wait_until("the level rises", lambda: state.status("m1")["level"] > state.level)
    assert changes() == {}


@pytest.mark.parametrize("release", released.RELEASES[-1:], ids=lambda path: path.name)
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


@pytest.mark.parametrize("release", [released.TOOLS / "0.3.0"], ids=lambda path: path.name)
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


def test_a_loss_is_noticed(release, state):
    answers = released.load(release / "expected.json.xz")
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
