"""dnsmasq as an ECS service behind a network load balancer, with dig as its client."""
import contextlib
import os
import signal
import subprocess

import pytest

import harness
import managers
from harness import wait_until

PORT = 5300
FIRST_CLIENT, CLIENTS = 21000, 12
DNSMASQ = ('exec /usr/sbin/dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces '
           '--listen-address="$HOST" --port="$PORT" --txt-record="task.example,$CAIS_TASK_ID"')


def kill_processes(text):
    for line in harness.processes_naming(text):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(line.split()[0]), signal.SIGKILL)


def relays(cluster):
    return [int(line.split()[0]) for line in harness.processes_naming(f"cais relay {cluster.path}/")]


def start_worker(cluster):
    cluster.worker("w60", "--runtime", "process", "--balancer", cluster.host("m50"), "--token", cluster.token)


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(managers.Managers(tmp_path)) as made:
        made.bootstrap()
        made.leader()
        made.token = made.run_cais("m1", "token", "create", "worker").split()[0]
        start_worker(made)
        yield made
    harness.kill_tasks(task.name for task in (tmp_path / "w60" / "tasks").iterdir())
    kill_processes(f"{tmp_path}/w60/balancer")


def serve(cluster, protocol, mappings):
    """Start the service dns with one task. Return the ARNs of its load balancer and target group."""
    elb, ecs = cluster.client("m1", service="elbv2"), cluster.client("m1")
    balancer = elb.create_load_balancer(Name="dns", Type="network")["LoadBalancers"][0]["LoadBalancerArn"]
    group = elb.create_target_group(Name="dns", Protocol=protocol, Port=53)["TargetGroups"][0]["TargetGroupArn"]
    elb.modify_target_group_attributes(TargetGroupArn=group, Attributes=[{"Key": "deregistration_delay.timeout_seconds", "Value": "1"}])
    elb.create_listener(LoadBalancerArn=balancer, Protocol=protocol, Port=PORT, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    ecs.create_cluster()
    ecs.register_task_definition(family="dns", containerDefinitions=[
        {"name": "dns", "image": "dnsmasq", "memory": 64, "command": ["/bin/sh", "-c", DNSMASQ], "portMappings": mappings}])
    ecs.create_service(serviceName="dns", taskDefinition="dns", desiredCount=1,
                       loadBalancers=[{"targetGroupArn": group, "containerName": "dns", "containerPort": 53}])
    return balancer, group


def healthy_tasks(cluster, group, count):
    """Wait until there are this many targets, all healthy, and return their task ids."""
    def ids():
        targets = cluster.client("m1", service="elbv2").describe_target_health(TargetGroupArn=group)["TargetHealthDescriptions"]
        arns = cluster.client("m1").list_tasks()["taskArns"]
        return [each["TargetHealth"]["State"] for each in targets] == ["healthy"] * len(arns) and len(arns) == count and \
            {arn.rsplit("/", 1)[1] for arn in arns}
    return wait_until(f"{count} healthy targets", ids)


def dig(cluster, *words, timeout=harness.HANG_S):
    """Send one query. Return the id of the task that responds, or None."""
    done = subprocess.run(["dig", "+short", "+tries=1", f"+timeout={int(timeout)}", "-p", str(PORT), f"@{cluster.host('m50')}",
                           "task.example", "TXT", *words], stdout=subprocess.PIPE, text=True, check=False)
    return done.stdout.strip('"\n') if done.returncode == 0 else None


def flows(cluster, batch, **more):
    """Return which task responds to each client of a batch. A client is a source port."""
    first = FIRST_CLIENT + batch * CLIENTS
    return [dig(cluster, "-b", f"127.0.0.1#{port}", **more) for port in range(first, first + CLIENTS)]


def test_flows_stay_with_their_task_through_scaling_and_move_when_it_is_lost(cluster):
    _, group = serve(cluster, "UDP", [{"containerPort": 53, "protocol": "udp"}])
    ecs = cluster.client("m1")
    (first,) = healthy_tasks(cluster, group, 1)
    wait_until("an answer", lambda: dig(cluster, timeout=1))
    assert flows(cluster, 0) == [first] * CLIENTS

    ecs.update_service(service="dns", desiredCount=3)
    tasks = healthy_tasks(cluster, group, 3)
    assert flows(cluster, 0) == [first] * CLIENTS
    assert set(flows(cluster, 1) + flows(cluster, 2)) <= tasks
    wait_until("new flows reach all tasks", lambda: {dig(cluster) for _ in range(CLIENTS)} == tasks)

    harness.kill_tasks([first])
    wait_until("it was replaced", lambda: first not in healthy_tasks(cluster, group, 3))
    tasks = healthy_tasks(cluster, group, 3)
    wait_until("its clients have other tasks", lambda: set(flows(cluster, 0, timeout=1)) <= tasks)

    ecs.update_service(service="dns", desiredCount=1)
    (last,) = healthy_tasks(cluster, group, 1)
    wait_until("all flows have moved to the last task", lambda: set(flows(cluster, 0, timeout=1) + flows(cluster, 1, timeout=1)) == {last})


def test_a_listener_of_tcp_udp_goes_on_without_agent_and_managers(cluster):
    balancer, group = serve(cluster, "TCP_UDP", [{"containerPort": 53, "hostPort": 5353, "protocol": each} for each in ("tcp", "udp")])
    (task,) = healthy_tasks(cluster, group, 1)
    wait_until("an answer", lambda: dig(cluster, timeout=1))
    assert dig(cluster, "+tcp") == task
    (relay,) = relays(cluster)

    cluster.stop("m1")
    cluster.kill_worker("w60")
    assert dig(cluster) == dig(cluster, "+tcp") == task
    start_worker(cluster)
    assert dig(cluster) == task
    assert relays(cluster) == [relay]

    os.kill(relay, signal.SIGKILL)
    wait_until("the agent has started another relay", lambda: relays(cluster) not in ([], [relay]) and dig(cluster, timeout=1) == task)

    cluster.again("m1")
    wait_until("the load balancer is deleted", lambda: cluster.client("m1", service="elbv2").delete_load_balancer(LoadBalancerArn=balancer))
    wait_until("the relay has exited", lambda: not relays(cluster))
