"""The release before the previous one is refused, and upgrades.md#from-an-older-release leads from there to this version."""
import botocore.exceptions
import pytest

import harness
import released
from harness import wait_until
from upgrades import NAMES, Writer, has_every_write, highest_level, listed, serving, stop

pytestmark = pytest.mark.slow

VERSION = released.RELEASES[-2].name


@pytest.fixture
def old():
    return released.program(VERSION)


def wait_for_line(cluster, name, text):
    return wait_until(f"{name} logs {text}", lambda: next((line for line in cluster.log(name).splitlines() if text in line), None))


def test_its_managers_are_refused_and_serve_on(tmp_path, old):
    with serving(tmp_path, old) as service, Writer(cluster := service.cluster) as writer:
        stop(cluster, "m3")
        del cluster.programs["m3"]
        cluster.again("m3")
        refusal = wait_for_line(cluster, "m3", "peer.refused")
        assert f"its version {VERSION}" in refusal and "is too old" in refusal and "docs/guides/upgrades.md" in refusal
        writer.wait_for(5)
        assert not cluster.status("m3")["leader"]

        stop(cluster, "m3")
        cluster.programs["m3"] = old
        cluster.again("m3")
        writer.end()
        has_every_write(cluster, "m3", writer)


def test_its_worker_is_refused_until_it_is_upgraded(tmp_path, old):
    with serving(tmp_path, harness.CAIS) as service:
        service.worker("w11", old)
        refusal = wait_for_line(service.cluster, "w11", "is too old")
        assert f"version {VERSION}" in refusal and "upgrade it and restart it" in refusal
        assert "w11" in wait_for_line(service.cluster, "m1", "worker.too_old")
        assert service.ecs.list_container_instances()["containerInstanceArns"] == []
        for name in ("w11", "w12"):
            service.worker(name, harness.CAIS)
        service.grow(harness.CAIS)


def test_tasks_keep_running_while_all_managers_are_upgraded_at_once(tmp_path, old):
    with serving(tmp_path, old) as service:
        cluster = service.cluster
        for name in ("w11", "w12"):
            service.worker(name, old)
        with Writer(cluster) as writer:
            service.grow(old)
            writer.wait_for(5)

        for name in NAMES:
            stop(cluster, name)
        cluster.programs = {}
        for name in ("w11", "w12"):
            service.worker(name, harness.CAIS)
        for name in NAMES[:-1]:
            cluster.again(name)
        wait_until("two managers have a leader", lambda: cluster.quiet("m1").get("leader"))
        with pytest.raises(botocore.exceptions.ClientError, match="The cluster is upgrading"):
            cluster.client("m1").list_clusters()
        cluster.again(NAMES[-1])

        cluster.leader()
        wait_until("the level rises", lambda: listed(cluster)["level"] == highest_level())
        service.grow(harness.CAIS)
        for name in NAMES:
            has_every_write(cluster, name, writer)
