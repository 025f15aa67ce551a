"""cais:members: each task has a stable name, number and volume, and tasks are replaced one at a time.

The test has its own network, with an outside DNS server that records its queries.
"""
import contextlib
import pathlib
import shutil
import subprocess

import container_images
import pytest

import harness
from harness import wait_until
from own_machine import on_a_machine_of_its_own
from test_names import Inside, Outside, run_to_end
from test_networks import address_of

# A member becomes healthy only once it has reached all three by name.
MEMBER = """trap exit TERM
echo "$CAIS_TASK_ID $(hostname) $CAIS_MEMBER" >>/data/history
mkdir /tmp/www && hostname >/tmp/www/index.html && httpd -p 80 -h /tmp/www
for name in db-0 db-1 db-2; do until test "$(wget -qO- http://$name/)" = $name; do sleep 0.1; done; done
touch /tmp/ready
sleep 3600 & wait"""
CALL = 'test "$(wget -qO- http://db-1/)" = db-1'
NETWORK = {"awsvpcConfiguration": {"subnets": [f"subnet-{zone}" for zone in harness.ZONES]}}


def create(ecs, image):
    ecs.register_task_definition(
        family="db", networkMode="awsvpc",
        volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
        containerDefinitions=[{
            "name": "db", "image": image, "memory": 64, "command": ["sh", "-c", MEMBER],
            "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}],
            "healthCheck": {"command": ["CMD", "test", "-e", "/tmp/ready"], "interval": 5, "startPeriod": 300}}])
    ecs.register_task_definition(family="call", networkMode="bridge", containerDefinitions=[
        {"name": "call", "image": image, "memory": 64, "command": ["sh", "-c", CALL]}])
    ecs.register_task_definition(family="migrate", networkMode="awsvpc", containerDefinitions=[
        {"name": "app", "image": image, "memory": 64, "command": ["true"], "dependsOn": [{"containerName": "first", "condition": "SUCCESS"}]},
        {"name": "first", "image": image, "memory": 64, "essential": False,
         "command": ["sh", "-c", "for name in db-0 db-1 db-2; do timeout 30 wget -qO- http://$name/ || exit; done"]}])
    ecs.create_service(serviceName="db", taskDefinition="db", desiredCount=3, tags=[{"key": "cais:members", "value": "on"}],
                       networkConfiguration=NETWORK)


def history(lab, number):
    """The ids of the tasks that have run as this member. Its volume must be on one worker only."""
    (path,) = lab.directory.glob(f"w*/volumes/data.db-{number}/history")
    lines = [line.split() for line in path.read_text().splitlines()]
    assert all(line[1:] == [f"db-{number}", str(number)] for line in lines)
    return [line[0] for line in lines]


def healthy_members(lab, count, other_than=()):
    """The members' tasks in the order of their numbers, once all are healthy."""
    def healthy():
        tasks = {task.id: task for task in lab.tasks(service="db") if task.raw.get("healthStatus") == "HEALTHY"}
        return tasks if len(tasks) == count and not tasks.keys() & {task.id for task in other_than} else None
    tasks = wait_until(f"{count} members are healthy", healthy)
    return [tasks[history(lab, number)[-1]] for number in range(count)]


def assert_resolved(asking, members):
    for number, task in enumerate(members):
        wait_until(f"db-{number} resolves", lambda: Inside(asking.raw).addresses(f"db-{number}") == [address_of(task.raw)])


def deploy(lab, old):
    lab.client().update_service(service="db", forceNewDeployment=True)
    new = healthy_members(lab, 3, other_than=old)
    stopped = {task.id: task.raw for task in lab.tasks(service="db", desired="STOPPED")}
    times = [time for number in (2, 1, 0) for time in (
        stopped[old[number].id]["stoppingAt"], stopped[old[number].id]["stoppedAt"], new[number].started)]
    assert times == sorted(times)
    assert [history(lab, number) for number in range(3)] == [[a.id, b.id] for a, b in zip(old, new)]
    return new


def scale_in_and_out(lab, members):
    before = history(lab, 2)
    lab.client().update_service(service="db", desiredCount=2)
    wait_until("db-2 has no address", lambda: "status: NXDOMAIN" in Inside(members[0].raw).dig("db-2"))
    assert [task.id for task in healthy_members(lab, 2)] == [task.id for task in members[:2]]
    lab.client().update_service(service="db", desiredCount=3)
    members = healthy_members(lab, 3)
    assert history(lab, 2) == [*before, members[2].id]
    return members


def test_members_keep_their_names_and_volumes(tmp_path):
    missing = harness.no_containers() or container_images.missing() or (not shutil.which("dig") and "there is no dig")
    if missing:
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "busybox")

    def scenario():
        outside, resolv_conf = Outside("127.0.0.53", "192.0.2.1"), pathlib.Path("/run/resolv.conf")
        resolv_conf.write_text("nameserver 127.0.0.53\nsearch example.org\n")  # It would answer db-0.example.org.
        subprocess.run(["mount", "--bind", resolv_conf, "/etc/resolv.conf"], check=True)
        lab = harness.Lab(tmp_path / "lab")
        with contextlib.ExitStack() as stack:
            lab.up("--managers", "1", "--workers", "3", "--zones", "3", "--runtime", "runc")
            stack.callback(lab.down)
            create(lab.client(), image)
            members = healthy_members(lab, 3)
            assert lab.zones(members) == (1, 1, 1)
            assert run_to_end(lab.client(), "call") == 0
            assert run_to_end(lab.client(), "migrate", networkConfiguration=NETWORK) == 0  # It connects while it is PENDING.

            outside.asked.clear()  # The first tasks may have started before their workers had the names.
            members = scale_in_and_out(lab, deploy(lab, members))
            assert_resolved(members[0], members)
            for node in ("m1", *lab.workers()):
                lab.cais("kill", node)
            assert_resolved(members[0], members)
            assert not [name for name in outside.asked if name.startswith("db-")]

    on_a_machine_of_its_own(scenario)


def test_a_deleted_service_names_the_lost_worker_that_it_waits_for(fresh_lab):
    lab = fresh_lab
    lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
    ecs = lab.client()
    ecs.register_task_definition(
        family="db", volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
        containerDefinitions=[{"name": "db", "image": "none", "memory": 16, "stopTimeout": 120,
                               "command": ["sh", "-c", "trap '' TERM; echo ready; sleep 3600"],
                               "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]}])
    ecs.create_service(serviceName="db", taskDefinition="db", desiredCount=1, tags=[{"key": "cais:members", "value": "on"}])
    wait_until("the member ignores SIGTERM", lambda: any("ready" in lab.output(task.id, "db.stdout") for task in lab.tasks(service="db")))
    ecs.delete_service(service="db", force=True)
    lab.cais("inject", "outage", "w1")

    advice = "run `cais workers remove w1"
    wait_until("an event names the worker", lambda: any(advice in event["message"] for event in lab.service("db")["events"]))
    assert lab.service("db")["status"] == "DRAINING"
    assert advice in " ".join(lab.run_cais("doctor", "--dir", lab.directory).stdout.split())
    removal = lab.run_cais("workers", "remove", "w1", "--abandon-volumes", "--dir", lab.directory)
    assert removal.returncode == 0, removal.stderr
    wait_until("the service has ended", lambda: lab.service("db")["status"] == "INACTIVE")
