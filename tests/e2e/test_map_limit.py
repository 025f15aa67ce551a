"""--map-mb: a manager whose state has reached its limit refuses writes, with a reason, and serves reads."""
import contextlib

import botocore.exceptions
import pytest

import harness
from managers import Managers

LIMIT_MB = 16
DEFINITION_BYTES = 60000
WRITES_MAX = 2 * (LIMIT_MB << 20) // DEFINITION_BYTES


@pytest.fixture
def managers(tmp_path):
    with contextlib.closing(Managers(tmp_path)) as each:
        yield each


def register(ecs, number):
    ecs.register_task_definition(family="large", containerDefinitions=[{
        "name": "c", "image": "busybox", "memory": 16,
        "environment": [{"name": "N", "value": f"{number}" + "x" * DEFINITION_BYTES}]}])


def fill(ecs):
    """Write until a write is refused. Return the number of accepted writes, and the error."""
    for number in range(WRITES_MAX):
        try:
            register(ecs, number)
        except botocore.exceptions.ClientError as error:
            return number, error.response["Error"]
    pytest.fail("the limit was never reached")


def revisions(ecs):
    return len(ecs.list_task_definitions(familyPrefix="large")["taskDefinitionArns"])


def assert_refused(error):
    assert error["Code"] == "ServerException", error
    assert "The state of manager m1 has reached its limit, " in error["Message"], error
    assert "(--map-mb)" in error["Message"], error


def restart(managers, *options):
    managers.kill("m1")
    managers.start("m1", *options)
    harness.wait_until("m1 answers", lambda: managers.quiet("m1"))


def test_writes_beyond_the_limit_are_refused_and_a_larger_one_helps(managers):
    managers.start("m1", *managers.first_words("m1", "a"), "--bootstrap", "--map-mb", LIMIT_MB)
    managers.leader()
    pid = managers.children["m1"].pid
    ecs = managers.client("m1")
    for number in range(50):
        register(ecs, number)
    assert revisions(ecs) == 50
    taken, error = fill(ecs)
    assert_refused(error)
    assert revisions(managers.client("m1", stale=True)) >= 50  # The last ones may be only in the log.
    assert managers.children["m1"].poll() is None and managers.children["m1"].pid == pid
    assert "core.map_full" in managers.log("m1") and f"limit_mb={LIMIT_MB}" in managers.log("m1")
    restart(managers, "--map-mb", 4 * LIMIT_MB)
    managers.leader()
    ecs = managers.client("m1")
    register(ecs, "after")
    assert ecs.describe_task_definition(taskDefinition="large")["taskDefinition"]["revision"] > 50 + taken
    size = (managers.path / "m1" / "state" / "data.mdb").stat().st_size
    assert size <= 4 * LIMIT_MB << 20


def test_a_limit_below_what_is_there_serves_reads(managers):
    managers.start("m1", *managers.first_words("m1", "a"), "--bootstrap", "--map-mb", 4 * LIMIT_MB)
    managers.leader()
    taken = 2 * (LIMIT_MB << 20) // DEFINITION_BYTES // 2
    for number in range(taken):
        register(managers.client("m1"), number)
    restart(managers, "--map-mb", LIMIT_MB)
    assert revisions(managers.client("m1", stale=True)) == 100  # A page of them.
    _, error = fill(managers.client("m1"))
    assert_refused(error)
    restart(managers)
    managers.leader()
    register(managers.client("m1"), "after")
