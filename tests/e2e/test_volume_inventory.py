"""The managers know the shared volumes on workers' disks: `cais volumes list|show|remove` and /metrics."""
import contextlib
import os
import re
import time

import pytest

import harness
import released
from harness import wait_until
from volume_cluster import WRITE, VolumeCluster

MIB = 1 << 20
IDLE_S = 3  # A new volume is measured again after 2 s.


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(VolumeCluster(tmp_path)) as made:
        made.begin("w11")
        yield made


def test_a_cluster_whose_volume_hardly_changes_writes_nothing(cluster):
    cluster.add_service("idle")
    cluster.wait_running("idle")
    cluster.wait_event("idle", "has reached a steady state")
    wait_until("it is measured", lambda: "sizeBytes" in cluster.copies("idle").get("w11", {}))
    (cluster.path / "w11/volumes/idle/more").write_bytes(os.urandom(8192))
    first_seen = {}

    def is_idle():
        since = first_seen.setdefault(cluster.status("m1")["applied_index"], time.monotonic())
        return time.monotonic() > since + IDLE_S
    wait_until("the log does not grow", is_idle)
    assert len(first_seen) <= 2  # The leader expires old records now and then.


def test_a_volume_is_listed_with_its_size_and_user_until_it_is_removed(cluster):
    # The file appears at once, because a size within a tenth of the stored one does not replace it.
    cluster.add_service("db", "pg", f"fallocate -l {3 * MIB} data/table; {WRITE}")
    task, _ = cluster.wait_running("db")
    wait_until("its size is known", lambda: (cluster.metric("cais_volume_size_bytes", volume="pg") or 0) >= 3 * MIB)
    assert cluster.metric("cais_volume_copies", volume="pg") == 1
    assert re.search(r"(?m)^pg +default +w11 +3\.\d MiB +db +20\S+ \S+ +\S.* +never +present$", cluster.volumes("list").stdout)
    assert re.search(rf"(?m)^{task} +db +w11 .* write$", cluster.volumes("show", "pg").stdout)

    assert 'scale service "db" to 0 first' in cluster.volumes("remove", "pg", "--yes").stderr
    cluster.stop_tasks("db")
    assert "confirm it with --yes" in cluster.volumes("remove", "pg").stderr
    assert (cluster.path / "w11/volumes/pg/table").exists()
    assert cluster.volumes("remove", "pg", "--yes").stdout == "pg is deleted from w11.\n"
    assert not list(cluster.path.glob("w11/volumes/*/table")) + list(cluster.path.glob("w11/volumes/.*/table"))
    assert 'there is no volume "pg"' in cluster.volumes("show", "pg").stderr


def test_a_task_fails_instead_of_starting_on_a_volume_that_was_deleted_by_hand(cluster):
    directory = cluster.path / "w11/volumes/lost"
    cluster.add_service("lost", volumes="any")
    first, _ = cluster.wait_running("lost")
    cluster.wait_copies("lost", w11="present")
    cluster.stop_tasks("lost")
    harness.remove_volume(directory)
    cluster.wait_copies("lost", w11="missing")
    assert "lost needs attention" in cluster.volumes("list").stdout
    wait_until("the metric has it", lambda: cluster.metric("cais_volume_copies_missing", volume="lost") == 1)

    arn = cluster.ecs.start_task(taskDefinition="lost", containerInstances=[cluster.listed_workers()[0]["id"]])["tasks"][0]["taskArn"]
    reason = wait_until("the task fails", lambda: cluster.ecs.describe_tasks(tasks=[arn])["tasks"][0].get("stoppedReason"))
    assert "this worker had it, and it is gone" in reason and not directory.exists()

    wait_until("the record is removed", lambda: "No data was deleted" in cluster.volumes("remove", "lost", "--yes").stdout)
    cluster.ecs.update_service(service="lost", desiredCount=1)
    cluster.wait_running("lost", other_than=first)
    cluster.wait_copies("lost", w11="present")


@pytest.mark.slow
def test_the_volumes_of_version_0_2_are_discovered(tmp_path):
    with contextlib.closing(VolumeCluster(tmp_path)) as cluster:
        cluster.programs = dict.fromkeys(("m1", "w11", "w12"), released.program("0.2.0"))
        cluster.begin("w11", "w12")
        cluster.add_service("db")
        task, home = cluster.wait_running("db")
        (other,) = {"w11", "w12"} - {home}
        (tmp_path / other / "volumes/db").mkdir(parents=True)  # 0.2.0 leaves one wherever the task has run.
        cluster.stop("m1")
        cluster.programs = {}
        for name in (home, other):
            cluster.kill_worker(name)
        cluster.again("m1")
        cluster.leader()
        cluster.start_workers(home, other)
        cluster.wait_copies("db", w11="present", w12="present")
        copies = cluster.copies("db")
        assert [user["task"] for user in copies[home]["users"]] == [task] and "lastUsedAt" not in copies[other]
