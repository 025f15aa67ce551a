"""Every manager reports a worker that cannot start containers, and new tasks go elsewhere until it is fixed."""
import json

import pytest

import container_images
from harness import wait_until
from test_containers import why_not

LAB = ("--managers", "3", "--workers", "2", "--zones", "2", "--runtime", "runc")
pytestmark = pytest.mark.skipif(why_not() is not None, reason=str(why_not()))


def health(lab, manager):
    """Map each worker's name to its status and the time of the last change, according to this manager."""
    ecs = lab.client(lab.managers()[manager]["api"])
    arns = ecs.list_container_instances()["containerInstanceArns"]
    found = ecs.describe_container_instances(containerInstances=arns, include=["CONTAINER_INSTANCE_HEALTH"])
    return {each["ec2InstanceId"]: (each["healthStatus"]["overallStatus"], each["healthStatus"]["details"][0].get("lastStatusChange"))
            for each in found["containerInstances"]}


def wait_health(lab, *wanted):
    """Wait until every running manager reports this for w1 and w2, and return what they report."""
    def agreed():
        said = [health(lab, name) for name, manager in lab.managers().items() if manager["state"] == "running"]
        return said[0] if all(one == said[0] for one in said) and (said[0]["w1"][0], said[0]["w2"][0]) == wanted else None
    return wait_until(f"all managers say {wanted}", agreed)


def wait_running(lab, count):
    """Wait until this many of the service's tasks run, and return their container instances."""
    def there():
        tasks = lab.tasks()
        return tasks if [task.status for task in tasks] == ["RUNNING"] * count else None
    return {task.worker for task in wait_until(f"{count} run", there)}


def test_tasks_go_elsewhere_while_it_lasts(lab, tmp_path):
    ecs = lab.client()
    ecs.create_cluster()
    wait_until("both have told", lambda: "INSUFFICIENT_DATA" not in str(health(lab, lab.leader())))
    if "IMPAIRED" in str(health(lab, lab.leader())):
        pytest.skip("this machine's disk is nearly full")
    images = lab.directory / "w1" / "images"
    away = images.rename(images.with_name("away"))
    images.touch()
    told = wait_health(lab, "IMPAIRED", "OK")
    listed = json.loads(lab.run_cais("workers", "list", "--json", "--dir", lab.directory / "m1").stdout)["workers"]
    assert [worker["name"] for worker in listed if "images" in worker.get("impairment", "")] == ["w1"]

    main = {"name": "main", "image": container_images.make_image(tmp_path / "image"), "memory": 32, "command": ["sleep", "3600"]}
    ecs.register_task_definition(family="web", containerDefinitions=[main], networkMode="host")
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=4)
    (w2,) = wait_running(lab, 4)
    assert {task["containerInstanceArn"] for task in ecs.run_task(taskDefinition="web", count=2)["tasks"]} == {w2}
    lab.cais("kill", "leader")
    lab.leader()
    assert wait_health(lab, "IMPAIRED", "OK") == told

    images.unlink()
    away.rename(images)
    wait_health(lab, "OK", "OK")
    ecs.update_service(service="web", desiredCount=8)
    assert len(wait_running(lab, 8)) == 2
