"""A service behind a load balancer in a lab, and the disruptions that it may meet under load."""
import re

import harness
from harness import wait_until

PROGRAM = ("/usr/bin/python3", "-B", harness.ROOT / "tests" / "e2e" / "visited.py")
DRAIN_S = min(harness.HANG_S, 3600)  # A task stops only when it has drained, however slow the machine is.


def serve(lab, *words, program=PROGRAM, check=True):
    return lab.cais("serve", "hello", *words, "--", *program, check=check)


def served(lab):
    """Start the service hello, and return its host and port."""
    said = serve(lab, "--count", 3, "--port", 8080).stdout
    found = re.fullmatch(r"hello runs 3 tasks: http://([\d.]+):(\d+)\n", said)
    assert found, said
    elb = lab.client(service="elbv2")
    group = elb.describe_target_groups(Names=["hello"])["TargetGroups"][0]["TargetGroupArn"]
    elb.modify_target_group_attributes(TargetGroupArn=group, Attributes=[
        {"Key": "deregistration_delay.timeout_seconds", "Value": str(DRAIN_S)}])
    return found[1], int(found[2])


def complete(lab, count):
    """Whether this many tasks run, all healthy, and the service has no others."""
    def steady():
        service = lab.service("hello")
        return len(service["deployments"]) == 1 and service["runningCount"] == service["desiredCount"] == count and \
            service["deployments"][0]["rolloutState"] == "COMPLETED" and {t.id for t in lab.tasks(service="hello")}
    return wait_until(f"{count} tasks are steady", steady)


def nodes(lab):
    """Resolve the load balancer's name through DNS."""
    name = lab.client(service="elbv2").describe_load_balancers(Names=["hello"])["LoadBalancers"][0]["DNSName"]
    return harness.resolve(name, lab.managers()[lab.leader()]["api"])


def deploy(lab):
    before = {task.id for task in lab.tasks(service="hello")}
    lab.client().update_service(service="hello", forceNewDeployment=True)
    wait_until("all are new", lambda: not complete(lab, len(before)) & before)


def scale(lab, most=9):
    for count in (most, 3):
        lab.client().update_service(service="hello", desiredCount=count)
        complete(lab, count)


def stop_task(lab):
    task = lab.tasks(service="hello")[0]
    lab.client().stop_task(task=task.arn)
    wait_until("another runs", lambda: task.id not in complete(lab, 3))


def drain_worker(lab):
    ecs, task = lab.client(), lab.tasks(service="hello")[0]
    ecs.update_container_instances_state(containerInstances=[task.worker], status="DRAINING")
    wait_until("its task has moved", lambda: task.worker not in {t.worker for t in lab.tasks(service="hello")})
    complete(lab, 3)
    ecs.update_container_instances_state(containerInstances=[task.worker], status="ACTIVE")


def evacuate_zone(lab):
    assert lab.run_cais("zone", "evacuate", "us-east-1b", "--dir", lab.directory).returncode == 0
    assert lab.zones(lab.tasks(service="hello"))[1] == 0
    assert lab.run_cais("zone", "return", "us-east-1b", "--dir", lab.directory).returncode == 0
    wait_until("it is even again", lambda: lab.zones(lab.tasks(service="hello")) == (1, 1, 1))


def kill_leader(lab):
    leader = lab.leader()
    lab.cais("kill", leader)
    deploy(lab)
    lab.cais("start", leader)


def kill_agents(lab):
    """HAProxy keeps serving while the agents of all nodes are down, and the restarted agents adopt it."""
    def registrations(worker):
        return (lab.directory / worker / "log").read_text().count(" worker.registered ")

    before = {worker: registrations(worker) for worker in ("w1", "w2", "w3")}
    for worker in before:
        lab.cais("kill", worker)
        lab.cais("start", worker)
    wait_until("all are back, so that draining waits for them", lambda: all(registrations(each) > before[each] for each in before))
    complete(lab, 3)
    deploy(lab)


def fail_zone(lab, zone, traffic):
    """Cut a zone's power. Returns the failed requests that started after that, of which there should be none.
    Those on a connection that was already open to the dead node do not count."""
    traffic.wait_for(100)
    lab.cais("fail-zone", zone)
    cut = traffic.now()
    wait_until("the dead node is out of DNS", lambda: len(nodes(lab)) == 2)
    complete(lab, 3)
    traffic.wait_for(100)
    return [failure for failure in traffic.failures if failure.begun > cut and not (failure.kind == "kept" and failure.what.startswith("TimeoutError(110"))]
