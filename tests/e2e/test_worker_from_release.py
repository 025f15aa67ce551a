"""Containers that one version's worker started are supervised by the other version's worker that replaces it."""
import pytest

import container_images
import harness
import managers
import released
from harness import wait_until
from own_machine import on_a_machine_of_its_own

SERVE = "touch /kept/up; mkdir /tmp/www; echo here | tee /tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www"
WORKERS = ("w11", "w12")


def start(cluster, name, program):
    cluster.programs[name] = program
    plain = ["--decipher"] * (program == harness.CAIS)  # The previous release cannot find a worker's own key.
    cluster.worker(name, "--runtime", "runc", "--token-file", cluster.path / "m1" / "worker.token", *plain)


def place(cluster, image):
    """A task on each worker."""
    ecs = cluster.client("m1")
    ecs.create_cluster()
    ecs.register_task_definition(family="web", volumes=[{"name": "kept"}], containerDefinitions=[
        {"name": "web", "image": image, "memory": 64, "command": ["sh", "-c", SERVE], "portMappings": [{"containerPort": 80}],
         "mountPoints": [{"sourceVolume": "kept", "containerPath": "/kept"}],
         "healthCheck": {"command": ["CMD-SHELL", "test -e /kept/up"], "interval": 5, "retries": 1}}])
    wait_until("both workers are there", lambda: len(ecs.list_container_instances(status="ACTIVE")["containerInstanceArns"]) == 2)
    instances = ecs.list_container_instances()["containerInstanceArns"]
    return [task["taskArn"] for task in ecs.start_task(taskDefinition="web", containerInstances=instances)["tasks"]]


def look_after(cluster, image, old, arns):
    cluster.bootstrap()
    cluster.leader()
    for name, program in zip(WORKERS, (old, harness.CAIS)):
        start(cluster, name, program)
    arns += place(cluster, image)
    ecs = cluster.client("m1")

    def wait(member, value):
        def there():
            tasks = ecs.describe_tasks(tasks=arns)["tasks"]
            return tasks if [task[member] for task in tasks] == [value] * 2 else None
        return [harness.Task(task) for task in wait_until(f"{member} is {value}", there)]

    tasks = wait("healthStatus", "HEALTHY")
    before = harness.processes_of_tasks()
    for name, program in zip(WORKERS, (harness.CAIS, old)):
        cluster.kill_worker(name)
        start(cluster, name, program)
    for task in tasks:
        wait_until("it is reached", lambda task=task: cluster.run_cais("m1", "logs", task.id, check=False) == "here\n")
        assert harness.fetch(task.address) == "here"
        done = harness.Lab.run_cais("exec", "--dir", cluster.path / "m1", task.id, "rm", "/kept/up")
        assert done.returncode == 0, done.stderr
    wait("healthStatus", "UNHEALTHY")
    for task in tasks:
        assert before[task.id] <= harness.processes_of_tasks()[task.id]
        ecs.stop_task(task=task.arn)
    assert all("exitCode" in task.raw["containers"][0] for task in wait("lastStatus", "STOPPED"))
    wait_until("nothing of them is left", lambda: not {task.id for task in tasks} & harness.processes_of_tasks().keys())


def test_containers_are_handed_on(tmp_path):
    missing = harness.no_containers() or container_images.missing()
    if missing:
        pytest.skip(missing)
    old = released.program()
    image = container_images.make_image(tmp_path / "busybox")

    def run_test():
        cluster = managers.Managers(tmp_path)
        arns = []
        try:
            look_after(cluster, image, old, arns)
        finally:
            cluster.end()
            harness.kill_tasks(arn.rsplit("/", 1)[1] for arn in arns)
    on_a_machine_of_its_own(run_test)
