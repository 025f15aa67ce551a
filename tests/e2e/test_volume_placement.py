"""Tasks follow their shared volumes: the tag cais:volumes and its default."""
import contextlib

import pytest

from harness import wait_until
from volume_cluster import VolumeCluster


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(VolumeCluster(tmp_path)) as made:
        made.begin("w11", "w12")
        yield made


def add_registry(cluster):
    names = cluster.client("m1", service="servicediscovery")
    names.create_http_namespace(Name="internal")
    return names, names.create_service(Name="db", NamespaceId=names.list_namespaces()["Namespaces"][0]["Id"])["Service"]["Arn"]


def healthy_instances(names, registry):
    statuses = names.get_instances_health_status(ServiceId=registry.rpartition("/")[2])["Status"]
    return [instance for instance, status in statuses.items() if status == "HEALTHY"]


def test_a_held_task_waits_for_its_worker_and_a_preferring_one_reports_its_empty_start(cluster):
    cluster.add_service("db")
    cluster.add_service("reader", "db", volumes="prefer")
    first, home = cluster.wait_running("db")
    reader, where = cluster.wait_running("reader")
    assert where == home
    names, registry = add_registry(cluster)
    cluster.ecs.update_service(service="db", serviceRegistries=[{"registryArn": registry, "containerName": "main"}])
    second, where = cluster.wait_running("db", other_than=first)
    assert where == home
    assert healthy_instances(names, registry) == [second]

    cluster.kill_worker(home)
    cluster.wait_event("db", f"waits for worker {home}")
    assert cluster.service("db")["runningCount"] == 0
    assert healthy_instances(names, registry) == []
    wait_until("it is a metric", lambda: cluster.metric("cais_service_tasks_waiting", service="db", reason="worker_lost") == 1)
    cluster.wait_event("reader", "starts on an empty volume db")
    assert cluster.wait_running("reader", other_than=reader)[1] != home

    cluster.start_workers(home)
    wait_until("the same task counts again", lambda: cluster.service("db")["runningCount"] == 1)
    assert cluster.wait_running("db") == (second, home)
    cluster.ecs.update_service(service="db", forceNewDeployment=True)
    assert cluster.wait_running("db", other_than=second)[1] == home
