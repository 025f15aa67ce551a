"""Managed scaling adds workers to an empty capacity provider for a service, and removes them later, while leaders die."""
import datetime
import os
import urllib.request

from harness import HANG_S, ZONES, wait_until

FAILED = 'cais_capacity_commands_total{outcome="failed"} '


def register(ecs, family, cpu, script):
    ecs.register_task_definition(family=family, containerDefinitions=[
        {"name": "main", "image": "none", "cpu": cpu, "memory": 64, "entryPoint": [], "command": ["/bin/sh", "-c", script]}])


def replace_leader(lab):
    old = lab.leader()
    lab.cais("kill", old)
    lab.leader(among=set(lab.managers()) - {old})
    lab.cais("start", old)


def failures(lab):
    with urllib.request.urlopen(f"http://{lab.managers()[lab.leader()]['api']}/metrics", timeout=HANG_S) as answer:
        return next(int(line[len(FAILED):]) for line in answer.read().decode().splitlines() if line.startswith(FAILED))


def last_reservation(lab):
    now = datetime.datetime.now(datetime.timezone.utc)
    points = lab.client(service="cloudwatch").get_metric_statistics(
        Namespace="AWS/ECS/ManagedScaling", MetricName="CapacityProviderReservation", Period=1, Statistics=["Maximum"],
        Dimensions=[{"Name": "ClusterName", "Value": "default"}, {"Name": "CapacityProviderName", "Value": "own"}],
        StartTime=now - datetime.timedelta(minutes=5), EndTime=now)["Datapoints"]
    return max(points, key=lambda point: point["Timestamp"])["Maximum"] if points else None


def test_workers_follow_a_service_from_zero_to_zero(fresh_lab, monkeypatch, tmp_path):
    lab, gate = fresh_lab, tmp_path / "gate"
    monkeypatch.setenv("CAIS_CAPACITY_IN_AFTER_MS", "2000")
    monkeypatch.setenv("CAIS_METRICS_EVERY_MS", "1000")
    lab.up("--workers", "0", "--spare-workers", "4", "--runtime", "process")
    assert lab.run_cais("token", "rotate", "worker", "--dir", lab.directory / "m1").returncode == 0
    os.utime(lab.directory / "m1" / "worker.token", (0, 0))  # As in an old lab, the first token is no longer usable.
    ecs = lab.client()
    ecs.create_capacity_provider(name="own", autoScalingGroupProvider={
        "autoScalingGroupArn": "machines", "managedScaling": {"status": "ENABLED", "instanceWarmupPeriod": 0}})
    ecs.create_cluster(capacityProviders=["own"], defaultCapacityProviderStrategy=[{"capacityProvider": "own", "weight": 1}])
    register(ecs, "web", 4000, "exec sleep 600")  # One fills a worker.
    register(ecs, "agent", 2, f"trap 'until [ -e {gate} ]; do sleep 0.2; done; exit' TERM; sleep 600 & wait")
    ecs.create_service(serviceName="agent", taskDefinition="agent", schedulingStrategy="DAEMON")

    def runs(count, service="web"):
        return lab.service(service, ecs)["runningCount"] == count

    def instances(status):
        return ecs.list_container_instances(status=status)["containerInstanceArns"]

    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=3)
    wait_until("the first workers are started", lab.workers)
    replace_leader(lab)
    wait_until("three tasks run", lambda: runs(3))
    assert sorted((w["zone"], w["pool"]) for w in lab.workers().values()) == [(zone, "machines") for zone in ZONES]
    assert "STARTED FOR" in lab.cais("status").stdout

    ecs.update_service(service="web", desiredCount=5)
    wait_until("the lab's limit is reached", lambda: runs(4) and runs(4, "agent") and failures(lab) > 0)
    assert "machines has 4 of 5 workers" in (lab.directory / lab.leader() / "log").read_text()
    wait_until("CloudWatch has five of four", lambda: last_reservation(lab) == 125)

    ecs.update_service(service="web", desiredCount=0)
    wait_until("all workers drain", lambda: len(instances("DRAINING")) == 4)
    replace_leader(lab)
    assert [w["tasks"] for w in lab.workers().values()] == [1] * 4  # Each waits for its daemon.
    gate.touch()
    wait_until("all workers have gone", lambda: not lab.workers() and not instances("DRAINING"))
    assert not instances("ACTIVE")

    assert lab.run_cais("zone", "evacuate", ZONES[0], "--dir", lab.directory / lab.leader()).returncode == 0
    ecs.update_service(service="web", desiredCount=1)
    wait_until("two have come back, and the one in an open zone stays",
               lambda: runs(1) and [w["zone"] for w in lab.workers().values()] == [ZONES[1]])

    lab.cais("down")
    lab.up()
    assert [(w["state"], w["pool"]) for w in lab.workers().values()] == [("running", "machines")]


def test_a_spare_worker_goes_with_its_provider(fresh_lab, monkeypatch):
    lab = fresh_lab
    monkeypatch.setenv("CAIS_CAPACITY_IN_AFTER_MS", "2000")
    lab.up("--managers", "1", "--workers", "0", "--spare-workers", "2", "--runtime", "process")
    ecs = lab.client()
    ecs.create_capacity_provider(name="own", autoScalingGroupProvider={
        "autoScalingGroupArn": "machines", "managedScaling": {"status": "ENABLED", "targetCapacity": 60, "instanceWarmupPeriod": 0}})
    ecs.create_cluster(clusterName="pool", capacityProviders=["own"])

    def instances():
        return ecs.list_container_instances(cluster="pool")["containerInstanceArns"]

    wait_until("a worker has joined", instances)
    ecs.put_cluster_capacity_providers(cluster="pool", capacityProviders=[], defaultCapacityProviderStrategy=[])
    ecs.delete_capacity_provider(capacityProvider="own")
    wait_until("it is gone", lambda: not instances() and not lab.workers())
    ecs.delete_cluster(cluster="pool")
