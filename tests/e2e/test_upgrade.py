"""Managers are upgraded one at a time. The cluster keeps working, and its level rises once the last one supports it.

The newer program is tests/next: this version with one more level, as if that level had introduced TagResource.
"""
import botocore.exceptions
import pytest

import harness
import managers
from upgrades import NAMES, Writer, has_every_write, listed, replace, stop

NEXT = harness.CAIS.parent / "tests" / "cais_next"
NEXT_VERSION = "0.6.0"
LEVEL = 5  # The highest level that this version supports.
TASKS = 4


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    yield made
    made.end()


def tag(cluster, at):
    ecs = cluster.client(at)
    arn = ecs.describe_clusters(clusters=["default"])["clusters"][0]["clusterArn"]
    ecs.tag_resource(resourceArn=arn, tags=[{"key": "owner", "value": "me"}])
    return ecs.list_tags_for_resource(resourceArn=arn)["tags"]


def refused(cluster, at):
    with pytest.raises(botocore.exceptions.ClientError) as error:
        tag(cluster, at)
    assert error.value.response["Error"]["Code"] == "UnsupportedFeatureException"
    return error.value.response["Error"]["Message"]


def serve(cluster):
    """Start a service on two workers, and return a function that lists its tasks."""
    for worker in ("w11", "w12"):
        cluster.worker(worker, "--token-file", cluster.path / "m1" / "worker.token")
    ecs = cluster.client("m1")
    ecs.create_cluster()  # Otherwise it exists only once the first worker has joined.
    ecs.register_task_definition(family="web", containerDefinitions=[{"name": "web", "image": "web", "memory": 64}])
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=TASKS)

    def running(at="m1"):
        arns = cluster.client(at).list_tasks(serviceName="web")["taskArns"]
        tasks = cluster.client(at).describe_tasks(tasks=arns)["tasks"] if arns else []
        return {task["taskArn"] for task in tasks if task["lastStatus"] == "RUNNING"}
    harness.wait_until("it runs", lambda: len(running()) == TASKS)
    return running


def test_one_manager_at_a_time_while_everything_runs_on(cluster):
    cluster.three()
    running = serve(cluster)
    before = running()
    with Writer(cluster) as writer:
        writer.wait_for(10)
        for name, left in (("m3", "m1 and m2, or start them"), ("m1", "m2, or start it")):
            replace(cluster, name, NEXT)
            writer.wait_for(10)
            assert refused(cluster, name) == ("TagResource has to wait until all managers support it: upgrade "
                                              f"{left} without --max-level.")
            assert listed(cluster)["level"] == LEVEL
        replace(cluster, "m2", NEXT)
        harness.wait_until("the level rises", lambda: listed(cluster)["level"] == LEVEL + 1)
        writer.wait_for(10)
    assert tag(cluster, "m2") == [{"key": "owner", "value": "me"}]
    assert running() == before
    for name in NAMES:
        has_every_write(cluster, name, writer)
        assert (cluster.status(name)["version"], cluster.status(name)["level"]) == (NEXT_VERSION, LEVEL + 1)
        assert cluster.log(name).count(f"level.raised from={LEVEL} to={LEVEL + 1}") == 1


def test_the_way_back_is_open_until_the_level_rises(cluster):
    cluster.three()
    cluster.client("m1").create_cluster()
    for name in NAMES:
        replace(cluster, name, NEXT, "--max-level", LEVEL)
    assert "start them without --max-level" in refused(cluster, "m1")
    replace(cluster, "m2", harness.CAIS)  # A downgrade still works.
    cluster.client("m2").create_cluster(clusterName="meanwhile")
    assert {m["name"]: m["release"] for m in listed(cluster)["managers"]} == {"m1": NEXT_VERSION, "m2": harness.version(), "m3": NEXT_VERSION}
    for name in NAMES:
        replace(cluster, name, NEXT)
    harness.wait_until("the level rises", lambda: cluster.status("m3")["level"] == LEVEL + 1)
    stop(cluster, "m3")
    cluster.programs["m3"] = harness.CAIS
    status, said = cluster.recover("m3")
    assert status != 0 and "the cluster has risen to a level" in said
    for program, more in ((harness.CAIS, ()), (NEXT, ("--max-level", LEVEL))):
        cluster.programs["m3"] = program
        cluster.start("m3", *more)
        assert cluster.wait_end("m3") != 0
        assert "the cluster has risen to a level that this manager does not support" in cluster.log("m3").splitlines()[-1]
    cluster.join("m4", "d")  # It runs the older version.
    assert cluster.wait_end("m4") != 0
    assert f"its version is older than the cluster's: it supports level {LEVEL}, and level {LEVEL + 1} is needed" in cluster.log("m4")
    assert not harness.absent_clusters(cluster.client("m1"), ["meanwhile"])


def test_a_backup_of_a_later_level_is_left_to_its_program(cluster):
    cluster.programs["m1"] = NEXT
    cluster.bootstrap()
    cluster.leader()
    cluster.back_up("m1", cluster.path / "new.backup")
    done = harness.Lab.run_cais("restore", cluster.path / "new.backup", cluster.path / "m9")
    assert done.returncode != 0
    assert f"it is at level {LEVEL + 1}, but this version of cais supports levels up to {LEVEL}: restore it with a newer version" in done.stderr
    assert not (cluster.path / "m9").exists()
