"""Tasks follow their shared volumes: the tag cais:volumes and its default."""
import contextlib
import errno
import os
import re
import subprocess
import time

import pytest

import harness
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


def test_with_the_defaults_of_ecs_a_volume_has_one_writer_and_nothing_starts_empty(cluster):
    ecs, share = cluster.ecs, [{"key": "cais:volumes", "value": "share"}]
    cluster.add_service("db", configuration={}, command="mkdir data/lock || touch data/met; trap 'sleep 0.3; rmdir data/lock; exit' TERM;"
                                                        "echo $CAIS_TASK_ID >>data/starts; while :; do sleep 0.05; done")
    first, home = cluster.wait_running("db")
    ecs.update_service(service="db", forceNewDeployment=True)
    second, where = cluster.wait_running("db", other_than=first)
    assert where == home and not (cluster.path / home / "volumes/db/met").exists()

    for second_writer in (lambda: ecs.update_service(service="db", desiredCount=2), lambda: ecs.run_task(taskDefinition="db"),
                          lambda: ecs.create_service(serviceName="other", taskDefinition="db", desiredCount=1)):
        with pytest.raises(ecs.exceptions.InvalidParameterException, match="cais:volumes=share"):
            second_writer()
    job = {"taskDefinition": "db", "overrides": {"containerOverrides": [{"name": "main", "command": ["true"]}]}}
    beside = ecs.run_task(**job, count=3, tags=share)["tasks"]
    assert [task["containerInstanceArn"] for task in beside] == 3 * [cluster.tasks("db")[0].raw["containerInstanceArn"]]
    checklist = harness.Lab.run_cais("doctor", "--production", "--dir", cluster.path / "m1").stdout
    assert re.search(r"^\S+ +data ", checklist, re.M) and not re.search(r"^(ok|empty) +data ", checklist, re.M)

    cluster.kill_worker(home)
    cluster.wait_event("db", f"waits for worker {home}")
    refused = ecs.run_task(**job, tags=share)
    assert not refused["tasks"] and refused["failures"][0]["reason"] == "VOLUME"
    assert starts(cluster, "db") == {home: [first, second]}
    assert ecs.run_task(**job, tags=[{"key": "cais:volumes", "value": "prefer"}])["tasks"]


def test_a_scheduled_action_starts_no_second_writer(cluster):
    cluster.add_service("db")
    first, home = cluster.wait_running("db")
    scaling = cluster.client("m1", service="application-autoscaling")
    target = {"ServiceNamespace": "ecs", "ResourceId": "service/default/db", "ScalableDimension": "ecs:service:DesiredCount"}
    scaling.register_scalable_target(**target, MinCapacity=0, MaxCapacity=1)
    scaling.put_scheduled_action(**target, ScheduledActionName="up", ScalableTargetAction={"MinCapacity": 2, "MaxCapacity": 2},
                                 Schedule=time.strftime("at(%Y-%m-%dT%H:%M:%S)", time.gmtime(time.time() + 3)))
    cluster.wait_event("db", "runs only one task")
    assert [task.id for task in cluster.tasks("db")] == [first]
    cluster.ecs.tag_resource(resourceArn=cluster.service("db")["serviceArn"], tags=[{"key": "cais:volumes", "value": "share"}])
    assert cluster.wait_running("db", other_than=first)[1] == home


def test_failover_after_gives_a_running_service_a_lease_that_ends_while_it_waits(cluster):
    cluster.add_service("db")
    first, home = cluster.wait_running("db")
    cluster.ecs.tag_resource(resourceArn=cluster.service("db")["serviceArn"], tags=[{"key": "cais:failover-after", "value": "5"}])
    second, _ = cluster.wait_running("db", other_than=first)
    cluster.kill_worker(home)
    cluster.wait_event("db", f"(task {second}) stopped: Lease expired")
    cluster.wait_event("db", f"waits for worker {home}")
    assert not cluster.tasks("db")
    cluster.start_workers(home)
    assert cluster.wait_running("db", other_than=second)[1] == home


def starts(cluster, volume):
    """Worker -> the ids of the tasks that have written to its directory of the volume."""
    return {path.parts[-4]: path.read_text().split() for path in cluster.path.glob(f"w*/volumes/{volume}/starts")}


def fill_disk(path):
    with open(path, "wb", buffering=0) as file, pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
        while True:
            file.write(bytes(1 << 16))


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason="it mounts a small disk")
def test_tasks_that_fail_on_a_full_disk_stay_with_their_volumes(tmp_path):
    command = "head -c 65536 /dev/zero >data/$CAIS_TASK_ID && echo $CAIS_TASK_ID >>data/starts && exec sleep 1000"
    services = {"db": "db", "peer": "peer.peer-0"}
    with contextlib.ExitStack() as stack:
        (tmp_path / "w11").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m,mode=700", "small", tmp_path / "w11"], check=True)
        stack.callback(subprocess.run, ["umount", "--lazy", tmp_path / "w11"], check=True)
        cluster = stack.enter_context(contextlib.closing(VolumeCluster(tmp_path)))
        cluster.begin("w11")
        cluster.add_service("db", command=command)
        cluster.add_service("peer", command=command, members="on")
        first = {service: cluster.wait_running(service)[0] for service in services}
        cluster.start_workers("w12")

        fill_disk(tmp_path / "w11/filler")
        for task in first.values():
            cluster.ecs.stop_task(task=task)
        wait_until("two successors of each have failed", lambda: all(len(cluster.tasks(service, "STOPPED")) >= 3 for service in services))
        (tmp_path / "w11/filler").unlink()
        for service, volume in services.items():
            last, _ = cluster.wait_running(service, other_than=first[service])
            assert starts(cluster, volume) == {"w11": [first[service], last]}
        assert not list(tmp_path.glob("w12/volumes/[!.]*"))


@pytest.mark.slow
def test_managers_that_are_restored_do_not_delete_a_volume_again(cluster):
    cluster.add_service("db")
    _, home = cluster.wait_running("db")
    cluster.wait_copies("db", **{home: "present"})
    cluster.stop_tasks("db")
    cluster.kill_worker(home)
    cluster.volumes("remove", "db", "--yes")
    cluster.wait_copies("db", **{home: "removing"})
    cluster.back_up("m1", cluster.path / "old.backup")
    cluster.start_workers(home)
    cluster.wait_copies("db")
    (cluster.path / home / "volumes/db").mkdir()
    (cluster.path / home / "volumes/db/starts").write_text("newer\n")

    cluster.kill("m1")
    (cluster.path / "m1").rename(cluster.path / "m1.old")
    assert harness.Lab.run_cais("restore", cluster.path / "old.backup", cluster.path / "m1").returncode == 0
    cluster.bootstrap()
    cluster.wait_copies("db", **{home: "present"})
    cluster.ecs.update_service(service="db", desiredCount=1)
    task, _ = cluster.wait_running("db")
    assert starts(cluster, "db") == {home: ["newer", task]}


def test_a_task_that_ended_after_a_backup_does_not_start_again_without_its_volume(cluster):
    cluster.add_service("db", standby=False)
    task, worker = cluster.wait_running("db")
    cluster.wait_copies("db", **{worker: "present"})
    cluster.back_up("m1", cluster.path / "backup")
    cluster.stop_tasks("db")
    assert cluster.volumes("remove", "db", "--yes").returncode == 0
    wait_until("the worker has forgotten the task", lambda: not (cluster.path / worker / "tasks" / task).exists())
    cluster.kill("m1")
    assert harness.Lab.run_cais("restore", cluster.path / "backup", cluster.path / "m2").returncode == 0
    cluster.bootstrap("m2")
    cluster.ecs = cluster.client(cluster.leader())
    wait_until("the task has stopped", lambda: cluster.ecs.describe_tasks(tasks=[task])["tasks"][0]["lastStatus"] == "STOPPED")
    cluster.wait_event("db", "no longer available")
    assert not (cluster.path / worker / "volumes/db").exists()
