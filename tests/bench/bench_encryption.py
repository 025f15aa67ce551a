"""The cost of task-encryption on one segment: the loads of `balance` and `database` on two machines, with the setting on and
off by turns. Needs root."""
import re
import statistics

import bench_balance
import common
import container_images
import machines
import rds_members
from bench_database import as_postgres
from harness import wait_until
from machines import address_of

ROUNDS = common.size(7, 1)
HTTP_CLIENTS, HTTP_S = common.size((64, 2), (2, 0.05))
PGBENCH = common.size(("-c", 8, "-T", 3), ("-t", 5))
PGBENCH_SCALE = common.size(10, 1)
DATA = "/var/lib/cais/bench"


def start_in(site, task, name, *words):
    machine, network = site.find(task)
    machine.daemon(name, "nsenter", f"--net=/{network.relative_to(machine.file('/'))}", *words)


def balancer(site, node, target):
    """Return a function that measures requests a second through a node to a target on the other machine."""
    (site.path / "answerer.cfg").write_text(bench_balance.ANSWERER)
    start_in(site, target, "answerer", "haproxy", "-db", "-f", site.path / "answerer.cfg")
    elb = site.client("elbv2")
    arn = elb.create_load_balancer(Name="bench")["LoadBalancers"][0]["LoadBalancerArn"]
    group = elb.create_target_group(Name="bench", Protocol="HTTP", Port=bench_balance.ANSWERS, TargetType="ip")["TargetGroups"][0]["TargetGroupArn"]
    elb.create_listener(LoadBalancerArn=arn, Protocol="HTTP", Port=80, DefaultActions=[{"Type": "forward", "TargetGroupArn": group}])
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": address_of(target)}])
    wait_until("the target answers", lambda: machines.run("curl", "-sm2", node.address, check=False).stdout == "{}")
    return lambda: common.steady_load("http", f"{node.address}:80", HTTP_CLIENTS, HTTP_S, "describe")["per_s"]


def database(site, primary, other):
    """Return a function that measures pgbench's transactions a second. The client and a synchronous standby are in `other`."""
    source = f"host={address_of(primary)} user=postgres dbname=postgres"
    first, second = (site.find(task)[0] for task in (primary, other))

    def pgbench(*words, **how):
        return site.run_in(other, rds_members.PROGRAMS / "pgbench", *words, source, **how)

    for machine in (first, second):
        machine.run("install", "-d", "-m", "700", "-o", "postgres", DATA)
        machine.run("chmod", "o+x", "/var/lib/cais")
    first.run(*as_postgres("initdb", "-k", "-A", "trust", "--no-sync", DATA))
    first.run("sh", "-ec", f"echo 'host all,replication all all trust' >>{DATA}/pg_hba.conf")
    postgres = as_postgres("postgres", "-D", DATA, "-h", "*", "-k", DATA, "--synchronous_standby_names=*")
    start_in(site, primary, "primary", *postgres)
    enter = f"--net=/{site.network(other).relative_to(second.file('/'))}"
    wait_until("the primary is copied", lambda: second.run(
        "nsenter", enter, *as_postgres("pg_basebackup", "-d", source, "-D", DATA, "-c", "fast", "-R"), check=False).returncode == 0)
    start_in(site, other, "standby", *postgres)
    pgbench("-iq", "-s", PGBENCH_SCALE)
    return lambda: float(re.search(r"tps = ([\d.]+)", pgbench(*PGBENCH).stdout)[1])


def switch(site, tasks, value):
    site.run_cais("settings", "set", f"task-encryption={value}")
    for own, other in (tasks, tasks[::-1]):
        machine = site.find(own)[0]
        wait_until(f"it is {value}", lambda machine=machine, other=other: (
            "wgcais" in machine.run("ip", "route", "get", address_of(other)).stdout) == (value == "on"))
    wait_until("the tasks reach each other", lambda: site.run_in(tasks[0], "busybox", "ping", "-c1", "-W1", address_of(tasks[1]), check=False).returncode == 0)


def run(rounds: int | None) -> dict[str, float]:
    common.need_containers()
    common.need("haproxy", "wg", "nft")
    if reason := rds_members.missing():
        raise common.Unavailable(reason)
    with common.scratch("encryption") as path, machines.Machines(path) as site:
        a, b = site.machine("a"), site.machine("b")
        for machine in (a, b):
            machine.make_private()
        site.managers(a)
        site.workers(a, more=("--balancer", a.address))
        site.workers(b)
        site.client().register_task_definition(family="idle", networkMode="awsvpc", containerDefinitions=[
            {"name": "idle", "image": container_images.make_image(path / "busybox"), "memory": 64, "command": ["sleep", "10000"]}])
        tasks = site.start_tasks("a", "b", taskDefinition="idle", networkConfiguration={"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}})
        loads = {"balance": balancer(site, a, tasks[1]), "database": database(site, tasks[1], tasks[0])}
        rates = {(name, value): [] for name in loads for value in ("on", "off")}
        for value in ("off", "on") * (rounds or ROUNDS):
            switch(site, tasks, value)
            for name, load in loads.items():
                rates[name, value].append(load())
    return {**{f"encryption_{name}_{value}_per_s": round(statistics.median(found)) for (name, value), found in rates.items()},
            **{f"encryption_{name}_ratio": round(statistics.median(map(common.ratio, rates[name, "on"], rates[name, "off"])), 2) for name in loads}}
