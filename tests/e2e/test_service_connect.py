"""Service Connect: containers call other services by short names, through deployments and without managers."""
import concurrent.futures
import datetime
import os
import pathlib
import shutil
import signal
import subprocess
import threading

import container_images
import pytest

import harness
from harness import wait_until
from own_machine import on_a_machine_of_its_own

SERVE = "mkdir /tmp/www && echo $SAYS >/tmp/www/index.html && exec httpd -f -p 80 -h /tmp/www"
LOG = {"logDriver": "awslogs", "options": {"awslogs-group": "proxy", "awslogs-region": "us-east-1", "awslogs-stream-prefix": "p"}}


def register(ecs, image, family, says, names=("app",), port=None, **more):
    """All containers listen on port 80 of all their addresses."""
    ecs.register_task_definition(family=family, **more, containerDefinitions=[
        {"name": name, "image": image, "memory": 32, "command": ["sh", "-c", SERVE], "environment": [{"name": "SAYS", "value": says}],
         "portMappings": [{"containerPort": 80, **(port or {})}]} for name in names])


def running(ecs, service, count):
    def there():
        arns = ecs.list_tasks(serviceName=service)["taskArns"]
        tasks = ecs.describe_tasks(tasks=arns)["tasks"] if arns else []
        return tasks if [task["lastStatus"] for task in tasks] == ["RUNNING"] * count else None
    return wait_until(f"{service} runs {count} times", there)


def ask(container, url, timeout=harness.HANG_S):
    """Return the response or error that the container gets from that URL, using its own files and network."""
    return subprocess.run(["nsenter", "-t", container["runtimeId"], "-m", "-n", "/bin/wget", "-qO-", url], env={"PATH": os.environ["PATH"]},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout).stdout.strip()


def proxies(task):
    own = {pid for pid, _ in harness.processes_of_tasks().get(harness.Task(task).id, ())}
    return own & set(map(int, subprocess.run(["pgrep", "-x", "haproxy"], stdout=subprocess.PIPE, text=True).stdout.split()))


def networks(lab):
    """The networks of the server and its client. The server's security group admits only the client's."""
    ec2 = lab.client(service="ec2")
    web, front = (ec2.create_security_group(GroupName=name, Description=name)["GroupId"] for name in ("web", "front"))
    ec2.authorize_security_group_ingress(GroupId=web, IpPermissions=[
        {"IpProtocol": "tcp", "FromPort": 80, "ToPort": 80, "UserIdGroupPairs": [{"GroupId": front}]}])
    ec2.authorize_security_group_ingress(GroupName="default", IpPermissions=[  # Bridge tasks have their machine's group.
        {"IpProtocol": "tcp", "FromPort": 61000, "ToPort": 65535, "UserIdGroupPairs": [{"GroupId": front}]}])
    return [{"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a", "subnet-us-east-1b"], "securityGroups": [group]}}
            for group in (web, front)]


def begin(lab, image):
    """Two servers at one port, an awsvpc client that has this port too, and a bridge client of two containers."""
    ecs = lab.client()
    of_web, of_front = networks(lab)
    ecs.update_cluster(cluster="default", serviceConnectDefaults={"namespace": "shop"})
    lab.client(service="logs").create_log_group(logGroupName="proxy")
    register(ecs, image, "web", "one", port={"name": "web", "appProtocol": "http"}, networkMode="awsvpc")
    register(ecs, image, "store", "stored", port={"name": "raw"})
    register(ecs, image, "front", "itself", networkMode="awsvpc")
    register(ecs, image, "twins", "itself", names=("one", "other"))
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=2, networkConfiguration=of_web, serviceConnectConfiguration={
        "enabled": True, "services": [{"portName": "web", "clientAliases": [{"port": 80}]}]})
    ecs.create_service(serviceName="store", taskDefinition="store", desiredCount=1, serviceConnectConfiguration={
        "enabled": True, "namespace": "shop", "services": [{"portName": "raw", "clientAliases": [{"port": 80, "dnsName": "db"}]}]})
    running(ecs, "web", 2)
    running(ecs, "store", 1)
    ecs.create_service(serviceName="front", taskDefinition="front", desiredCount=1, networkConfiguration=of_front,
                       serviceConnectConfiguration={"enabled": True, "logConfiguration": LOG})
    ecs.create_service(serviceName="twins", taskDefinition="twins", desiredCount=1, serviceConnectConfiguration={"enabled": True})
    (front,), (twins,) = running(ecs, "front", 1), running(ecs, "twins", 1)
    assert [ask(front["containers"][0], f"http://{name}/") for name in ("web", "web.shop")] == ["one", "one"]
    for container in front["containers"] + twins["containers"]:
        assert ask(container, "http://db/") == "stored"
        assert "refused" in ask(container, "http://db:81/")
    with pytest.raises(subprocess.TimeoutExpired):  # The filter drops the packets.
        ask(twins["containers"][0], "http://web/", timeout=1)
    return front


def deploy_under_calls(lab, image, caller):
    """Returns the number of calls."""
    ecs = lab.client()
    old = [task["taskArn"] for task in running(ecs, "web", 2)]
    done = threading.Event()

    def call():
        heard = []
        while not done.wait(0.02):
            heard.append(ask(caller, "http://web/"))
        return heard + [ask(caller, "http://web/")]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        calling = pool.submit(call)
        try:
            register(ecs, image, "web", "two", port={"name": "web", "appProtocol": "http"}, networkMode="awsvpc")
            ecs.update_service(service="web", taskDefinition="web")
            wait_until("the old tasks have stopped",
                       lambda: {task["lastStatus"] for task in ecs.describe_tasks(tasks=old)["tasks"]} == {"STOPPED"})
        finally:
            done.set()
    heard = calling.result()
    assert set(heard) <= {"one", "two"} and heard[-1] == "two"
    return len(heard)


def look_at_records(lab, front, requests):
    def counted():
        now = datetime.datetime.now(datetime.timezone.utc)
        dimensions = {"TargetDiscoveryName": "web", "ServiceName": "front", "ClusterName": "default"}
        points = lab.client(service="cloudwatch").get_metric_statistics(
            Namespace="AWS/ECS", MetricName="HTTPCode_Target_2XX_Count", Statistics=["Sum"], Period=60,
            Dimensions=[{"Name": name, "Value": value} for name, value in dimensions.items()],
            StartTime=now - datetime.timedelta(minutes=10), EndTime=now + datetime.timedelta(minutes=2))["Datapoints"]
        return sum(point["Sum"] for point in points)
    wait_until("all requests are counted", lambda: counted() == requests)

    stream = f"p/ecs-service-connect/{harness.Task(front).id}"
    wait_until("the proxy's log tells of its targets", lambda: any(
        event["logStreamName"] == stream and "is UP" in event["message"]
        for event in lab.client(service="logs").filter_log_events(logGroupName="proxy")["events"]))


def lose_things(lab, front):
    (caller,) = front["containers"]
    (proxy,) = proxies(front)
    assert pathlib.Path(f"/proc/{proxy}").stat().st_uid != 0
    os.kill(proxy, signal.SIGKILL)
    wait_until("the proxy has ended", lambda: proxy not in proxies(front), every=0.01)
    assert ask(caller, "http://web/") == "two"

    for name in [*lab.managers(), *lab.workers()]:
        lab.cais("kill", name)
    assert [ask(caller, f"http://{name}/") for name in ("web", "db")] == ["two", "stored"]


def test_services_call_each_other_by_name(tmp_path):
    missing = harness.no_containers() or container_images.missing() or (not shutil.which("haproxy") and "no haproxy")
    if missing:
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "busybox")

    def run_test():
        os.environ["CAIS_METRICS_EVERY_MS"] = "1000"
        lab = harness.Lab(tmp_path / "lab")
        lab.up("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc")
        try:
            front = begin(lab, image)
            calls = deploy_under_calls(lab, image, front["containers"][0])
            look_at_records(lab, front, 2 + calls)
            lose_things(lab, front)
        finally:
            lab.down()
        assert not proxies(front)

    on_a_machine_of_its_own(run_test)
