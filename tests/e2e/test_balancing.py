"""A service behind a load balancer: one command gives it an address, and no request fails whatever happens to its tasks."""
import contextlib
import os
import signal
import socket
import subprocess

import pytest

import balanced
import harness
from balanced import complete, nodes, serve, served
from harness import wait_until
from traffic import Traffic


@pytest.fixture(scope="module")
def address(lab):
    """Return the service's host and port."""
    return served(lab)


def answering(address, count=30):
    """Return the tasks that respond at the address."""
    return {(harness.fetch(address) or "none none").split()[1] for _ in range(count)}


def test_a_program_is_served_at_one_address(lab, address):
    tasks = {task.id for task in lab.tasks(service="hello")}
    assert answering(address) == tasks
    assert {task.zone for task in lab.tasks(service="hello")} == set(harness.ZONES)
    assert serve(lab, "--port", 8080, "--env", "VERSION=2").stdout.startswith("hello runs 3 tasks: ")
    wait_until("only the new version answers", lambda: " version 2 " in harness.fetch(address) and
               not tasks & answering(address))


def test_a_version_that_does_not_start_leaves_the_old_one(lab, address):
    before = answering(address)
    refused = serve(lab, "--port", 8080, program=("/bin/sh", "-c", "echo no such module >&2; exit 3"), check=False)
    assert refused.returncode == 1
    assert "did not start, and the previous version keeps running" in refused.stderr and "no such module" in refused.stderr
    assert complete(lab, 3) == answering(address) == before


def test_a_first_version_that_does_not_start_leaves_nothing(fresh_lab):
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
    refused = fresh_lab.cais("serve", "broken", "--port", 8090, "--", "/bin/sh", "-c", "exit 3", check=False)
    assert refused.returncode == 1 and "broken did not start: " in refused.stderr


def test_an_argument_that_json_cannot_hold_is_refused(lab, address):
    refused = serve(lab, program=("/bin/echo", "caf\udce9"), check=False)  # Encoded in Latin-1.
    assert refused.returncode == 1 and "arguments and variables must be UTF-8" in refused.stderr


def test_each_port_leads_to_one_service(lab, address):
    lab.web(3)
    taken = lab.cais("open", "web", "--port", address[1], check=False)
    assert taken.returncode == 1 and f"port {address[1]} is already used by hello" in taken.stderr
    opened = lab.cais("open", "web").stdout
    assert opened == f"web runs 3 tasks: http://{address[0]}:{address[1] + 1}\n"
    assert answering((address[0], address[1] + 1)) == {task.id for task in lab.tasks()}
    assert answering(address) == {task.id for task in lab.tasks(service="hello")}
    with socket.socket() as holder:
        holder.bind((address[0], address[1] + 2))  # The port is bound, but nothing listens.
        deaf = lab.cais("open", "web", "--port", address[1] + 2, check=False)
    assert deaf.returncode == 1 and f"port {address[1] + 2} is already used by another program" in deaf.stderr
    lab.client().delete_service(service="web", force=True)


def test_a_scenario_probes_a_service_through_its_load_balancer(lab, address, tmp_path):
    """The tasks always respond, but a scenario judges by the load balancer's responses."""
    (tmp_path / "calm.lab").write_text(harness.without_deadlines("service hello count 3\nwait until hello running 3\nwait 2s\n"))
    elb = lab.client(service="elbv2")
    balancer = elb.describe_load_balancers(Names=["hello"])["LoadBalancers"][0]["LoadBalancerArn"]
    listener = elb.describe_listeners(LoadBalancerArn=balancer)["Listeners"][0]["ListenerArn"]

    def rehearse():
        return lab.cais("run", tmp_path / "calm.lab").stdout
    assert "hello answered whenever it was asked" in rehearse()
    rule = elb.create_rule(ListenerArn=listener, Priority=1, Conditions=[{"Field": "path-pattern", "Values": ["*"]}], Actions=[
        {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "503"}}])["Rules"][0]["RuleArn"]
    wait_until("nobody is let through", lambda: harness.fetch(address) is None)
    assert "hello answered whenever it was asked" not in rehearse()
    elb.delete_rule(RuleArn=rule)
    wait_until("it answers again", lambda: len(answering(address)) == 3)


@pytest.mark.parametrize("event", [balanced.deploy, balanced.scale, balanced.stop_task, balanced.drain_worker,
                                   balanced.evacuate_zone, balanced.kill_leader, balanced.kill_agents])
def test_no_request_fails(lab, address, event):
    complete(lab, 3)
    with Traffic(address) as traffic:
        traffic.wait_for(100)
        event(lab)
        traffic.wait_for(100)
    assert traffic.failures == [], f"{len(traffic.failures)} of {traffic.answered} failed"


@pytest.mark.slow
def test_its_name_stands_for_the_nodes_that_live(lab, address):
    all_of_them = nodes(lab)
    assert len(all_of_them) == 3
    assert all(answering((host, address[1]), 10) <= complete(lab, 3) for host in all_of_them)
    zone = next(z for z in harness.ZONES if z != lab.managers()[lab.leader()]["zone"])
    with Traffic(*((host, address[1]) for host in all_of_them)) as traffic:
        assert balanced.fail_zone(lab, zone, traffic) == []
    left = nodes(lab)
    assert left < all_of_them
    assert all("task " in harness.fetch((host, address[1])) for host in left)
    lab.cais("restore-zone", zone)
    wait_until("it is back", lambda: nodes(lab) == all_of_them)
    wait_until("and serves", lambda: all(harness.fetch((host, address[1])) for host in all_of_them))


@pytest.mark.slow
def test_a_network_load_balancer_fails_no_connection_while_zones_get_and_lose_tasks(lab, address):
    """Clients call all nodes, as those do that have cached the name."""
    elb, ecs, port = lab.client(service="elbv2"), lab.client(), 8200
    model = elb.describe_target_groups(Names=["hello"])["TargetGroups"][0]
    balancer = elb.create_load_balancer(Name="flows", Type="network")["LoadBalancers"][0]
    group = elb.create_target_group(Name="flows", Protocol="TCP", Port=80, TargetType=model["TargetType"])["TargetGroups"][0]["TargetGroupArn"]
    elb.create_listener(LoadBalancerArn=balancer["LoadBalancerArn"], Protocol="TCP", Port=port,
                        DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])

    def resolved(count):
        hosts = harness.resolve(balancer["DNSName"], lab.managers()[lab.leader()]["api"])
        return len(hosts) == count and hosts

    hosts = wait_until("all zones are in DNS, as none has a target", lambda: resolved(3))
    hello = lab.service("hello")
    ecs.create_service(serviceName="flows", taskDefinition=hello["taskDefinition"], desiredCount=1,
                       loadBalancers=[{**hello["loadBalancers"][0], "targetGroupArn": group}])

    def settle(count):
        wait_until(f"{count} targets are healthy, and no other is left", lambda: ["healthy"] * count == [
            each["TargetHealth"]["State"] for each in elb.describe_target_health(TargetGroupArn=group)["TargetHealthDescriptions"]])
        wait_until("only their zones are in DNS", lambda: resolved(count))

    settle(1)
    wait_until("all nodes serve", lambda: all(harness.fetch((host, port)) for host in hosts))
    with Traffic(*((host, port) for host in hosts), sockets=0, kept=0) as traffic:
        for count in (3, 1):
            ecs.update_service(service="flows", desiredCount=count)
            settle(count)
            traffic.wait_for(50)
    assert traffic.failures == [], f"{len(traffic.failures)} of {traffic.answered} failed"
    ecs.delete_service(service="flows", force=True)


def haproxies(lab):
    """Process ids of HAProxy's masters and workers in this lab."""
    found = harness.processes_naming(f"-f {lab.directory}")
    return [int(line.split()[0]) for line in found if "haproxy" in line]


@pytest.mark.slow
def test_a_killed_haproxy_comes_back(lab, address):
    before = haproxies(lab)
    assert before
    for pid in before:
        with contextlib.suppress(ProcessLookupError):  # A worker may have ended with its master.
            os.kill(pid, signal.SIGKILL)
    wait_until("all nodes serve again", lambda: all(harness.fetch((host, address[1])) for host in nodes(lab)))
    assert not set(before) & set(haproxies(lab))
    assert complete(lab, 3) == answering(address)


@pytest.mark.slow
def test_lab_serve_reports_unplaceable_tasks_while_it_waits(fresh_lab):
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process", "--capacity-providers", "FARGATE")
    line = [fresh_lab.program, "lab", "serve", "--dir", fresh_lab.directory, "hello", "--", "/bin/true"]
    with subprocess.Popen(line, stderr=subprocess.PIPE, text=True) as waiting:
        said = next(line for line in waiting.stderr if "tasks started" not in line)
        waiting.kill()
    assert "still waiting: (service hello) was unable to place a task" in said
