"""Only authorized tasks can reach a database, across three machines and whatever happens to the cluster.

Two machines share a segment, and the third is reached through the overlay. Each has a manager and a worker.
"""
import contextlib
import errno
import ipaddress
import selectors
import socket
import time

import container_images
import pytest

import harness
import machines
from machines import Machines, address_of, id_of

PORT = 5432
TRIES = 10000
ZONES = ("us-east-1a", "us-east-1b", "us-east-1c")
SERVICES = ("db", "app", "other", "outsider")


def begin_connection(network, address):
    with machines.inside(network):
        connection = socket.socket(socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    outcome = connection.connect_ex((address, PORT))
    return connection, outcome


class Probes:
    """Connections to the database, from inside the networks of tasks and machines."""

    def __init__(self, site):
        self.site = site
        self.tasks = {}  # By service: the running tasks at the last query.
        self.strangers = selectors.DefaultSelector()  # They keep trying while their sockets are open.
        self.tries = self.served = 0
        self.listening = set()  # A database is RUNNING a moment before it listens.

    def refresh_tasks(self):
        ecs = self.site.client()
        arns = ecs.list_tasks()["taskArns"]
        tasks = [task for task in ecs.describe_tasks(tasks=arns)["tasks"] if task["lastStatus"] == "RUNNING"]
        self.tasks = {name: [task for task in tasks if task["group"] == f"service:{name}"] for name in (*SERVICES, "bridged")}

    def networks(self, *services):
        """Tasks that have stopped meanwhile have no network."""
        for task in (task for name in services for task in self.tasks[name]):
            with contextlib.suppress(FileNotFoundError):
                yield task, self.site.find(task)[1]

    def coming_addresses(self):
        """Return the addresses that the next tasks will get. A database must be protected from its first moment."""
        for machine in self.site.machines.values():
            leases = [ipaddress.ip_address(lease.name) for lease in machine.file("/run/cais").glob("*/leases/10.*")]
            yield from (str(max(leases) + step) for step in (0, 1, 2) if leases)

    def try_as_strangers(self):
        databases = [address_of(task) for task, _ in self.networks("db")]
        sources = [(task["group"], network) for task, network in self.networks("other", "outsider", "bridged")]
        sources += [(f"machine {name}", machine.network()) for name, machine in self.site.machines.items()]
        for who, network in sources:
            for address in databases * 8 + list(self.coming_addresses()):
                with contextlib.suppress(FileNotFoundError):  # Its task has just stopped.
                    connection, outcome = begin_connection(network, address)
                    self.tries += address in databases
                    if outcome in (0, errno.EINPROGRESS):
                        self.strangers.register(connection, selectors.EVENT_WRITE, (who, address))
                    else:
                        connection.close()

    def judge_strangers(self):
        """Check the unauthorized connections, which have been trying for as long as all the clients took."""
        ended = {key.fileobj for key, _ in self.strangers.select(0)}
        for key in list(self.strangers.get_map().values()):
            with self.strangers.unregister(key.fileobj).fileobj as connection:
                failed = connection not in ended or connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
                assert failed, "%s has reached the database at %s" % key.data

    def try_as_clients(self):
        """Return the client, database and error of each connection that failed."""
        waiting, failed, listened = selectors.DefaultSelector(), [], set(self.listening)
        for client, network in self.networks("app"):
            for database, _ in self.networks("db"):
                with contextlib.suppress(FileNotFoundError):
                    connection, outcome = begin_connection(network, address_of(database))
                    waiting.register(connection, selectors.EVENT_WRITE, (client, database, outcome))
        deadline = time.monotonic() + harness.HANG_S  # The first packet of a new task may be dropped, and is sent again.
        while waiting.get_map():
            ready = {key.fileobj for key, _ in waiting.select(0.2)}
            for key in list(waiting.get_map().values()):
                client, database, outcome = key.data
                if key.fileobj in ready or time.monotonic() > deadline or not self.are_there(client, database):
                    with waiting.unregister(key.fileobj).fileobj as connection:
                        if outcome in (0, errno.EINPROGRESS):
                            outcome = connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) if connection in ready else errno.ETIMEDOUT
                        if outcome == 0:
                            self.served += 1
                            self.listening.add(id_of(database))
                        elif outcome != errno.ECONNREFUSED or id_of(database) in listened:
                            failed.append((client, database, errno.errorcode[outcome]))
        waiting.close()
        return failed

    def are_there(self, *tasks):
        try:
            return all(self.site.find(task) for task in tasks)
        except FileNotFoundError:
            return False

    def round(self, ask=True):
        if ask:
            self.refresh_tasks()
        self.try_as_strangers()
        failed = self.try_as_clients()
        self.judge_strangers()
        if failed and ask:
            self.refresh_tasks()
        wanted = {id_of(task) for tasks in self.tasks.values() for task in tasks}
        refused = [(address_of(client), address_of(database), error) for client, database, error in failed
                   if {id_of(client), id_of(database)} <= wanted and self.are_there(client, database)]
        assert not refused, "clients were refused"

    def until(self, what, **counts):
        """Probe until the services have this many tasks, and all of them have been probed."""
        def settled():
            self.round()
            return (all(len(self.tasks[name]) == len(list(self.networks(name))) == count for name, count in counts.items())
                    and self.listening >= set(map(id_of, self.tasks["db"])))
        harness.wait_until(what, settled, every=0.2)

    def replace(self, *services):
        """Stop two tasks of each service. Their replacements get other addresses."""
        for name in services:
            for task in self.tasks[name][:2]:
                self.site.client().stop_task(task=task["taskArn"])

    def alone(self, rounds=3):
        """Probe without querying a manager."""
        before = self.served
        for _ in range(rounds):
            self.round(ask=False)
        assert self.served - before == rounds * len(self.tasks["app"]) * len(self.tasks["db"]) > 0


def make_networks(ec2):
    """Return the awsvpcConfiguration of each service."""
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    subnets = [ec2.create_subnet(VpcId=vpc, CidrBlock=f"10.0.{number}.0/24", AvailabilityZone=zone)["Subnet"]["SubnetId"]
               for number, zone in enumerate(ZONES)]
    groups = {name: ec2.create_security_group(GroupName=name, Description=name, VpcId=vpc)["GroupId"]
              for name in ("db", "app", "other")}
    ec2.authorize_security_group_ingress(GroupId=groups["db"], IpPermissions=[
        {"IpProtocol": "tcp", "FromPort": PORT, "ToPort": PORT, "UserIdGroupPairs": [{"GroupId": groups["app"]}]}])
    return {"outsider": {"subnets": [f"subnet-{zone}" for zone in ZONES]},
            **{name: {"subnets": subnets, "securityGroups": [group]} for name, group in groups.items()}}


def make_services(site, image):
    ecs = site.client()
    networks = make_networks(site.client("ec2"))
    container = {"name": "main", "image": image, "memory": 16, "stopTimeout": 2, "linuxParameters": {"initProcessEnabled": True}}
    for name in (*SERVICES, "bridged"):
        command = ["httpd", "-f", "-p", str(PORT)] if name == "db" else ["sleep", "3600"]
        ecs.register_task_definition(family=name, networkMode="bridge" if name == "bridged" else "awsvpc",
                                     containerDefinitions=[{**container, "command": command}])
        network = {"networkConfiguration": {"awsvpcConfiguration": networks[name]}} if name in networks else {}
        ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=2 if name == "db" else 3, **network)


@pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))
def test_a_database_is_reached_by_its_clients_alone(tmp_path):
    image = container_images.make_image(tmp_path / "busybox")
    with Machines(tmp_path / "site") as site:
        three = site.machine("a"), site.machine("b"), site.machine("c", segment=2)
        managers = site.managers(*three)
        for machine, zone in zip(three, ZONES):
            machine.worker(zone=zone)
        for machine in three:
            site.instance(machine.name)
        make_services(site, image)
        probes = Probes(site)
        probes.until("all services run", db=2, app=3, other=3, outsider=3, bridged=3)

        site.client().update_service(service="db", desiredCount=3)
        site.client().update_service(service="app", desiredCount=4)
        probes.until("both have scaled", db=3, app=4)
        for _ in range(2):
            probes.replace("db", "app", "other")
            probes.until("tasks have moved", db=3, app=4, other=3)

        for machine in three:
            machine.agent.kill()
        probes.alone()
        for machine in three:
            machine.agent.start()

        site.leader().kill()
        site.client().update_service(service="app", desiredCount=3)
        probes.replace("db", "other")
        probes.until("another leader has replaced tasks", db=3, app=3, other=3)
        next(manager for manager in managers if not manager.runs()).start()

        three[2].reboot()
        probes.until("a machine is back", db=3, app=3, other=3, outsider=3, bridged=3)

        for manager in managers:
            manager.kill()
        probes.alone()
        three[0].agent.kill()
        three[0].agent.start()
        while probes.tries < TRIES:
            probes.alone()
        probes.alone()
        print(f"{probes.tries} tries of strangers, none connected; {probes.served} of clients, none refused")
