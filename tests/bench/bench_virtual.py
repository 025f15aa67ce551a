"""Virtual addresses: throughput against the task's own address, and how soon the clients on a busy worker follow a task's
start and death. Needs root."""
import contextlib
import errno
import json
import socket
import statistics
import time

import common
import container_images
import harness
import machines
from harness import wait_until
from virtual import IDLE, Shop

ROUNDS = common.size(7, 1)
PAIRS = common.size(6, 1)  # Of transfers, in each round.
CLIENTS = common.size(50, 2)
OTHER_SERVICES = common.size(50, 1)
TRANSFER = common.size("500M", "1M")


def gbit_per_s(shop: Shop, client: dict, address: str) -> float:
    done = shop.site.run_in(client, "iperf3", "--json", "--affinity", "0,0", "--bytes", TRANSFER, "--client", address, check=False, timeout=120)
    return json.loads(done.stdout).get("end", {}).get("sum_received", {}).get("bits_per_second", 0) / 1e9


def throughput(shop: Shop, client: dict, worker: str, pairs: int) -> float:
    """The median ratio of pairs of transfers, in alternating order."""
    name = shop.define(f"iperf-{worker}", IDLE)
    virtual = shop.service(name, on=worker, desiredCount=1)
    (task,) = shop.site.running(1, serviceName=name)
    machine, network = shop.site.find(task)
    machine.daemon(name, "nsenter", f"--net=/{network.relative_to(machine.file('/'))}", "iperf3", "--server")
    direct, ratios = machines.address_of(task), []
    for pair in range(pairs):
        rates = {address: wait_until("a transfer succeeds", lambda address=address: gbit_per_s(shop, client, address))
                 for address in ((virtual, direct) if pair % 2 else (direct, virtual))}
        ratios.append(rates[virtual] / rates[direct])
    return round(statistics.median(ratios), 2)


def is_refused(flow: socket.socket) -> bool:
    """Send a datagram. Without a task the client's own kernel refuses it, before send() returns."""
    try:
        flow.send(b"?")
    except ConnectionRefusedError:
        return True
    return flow.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNREFUSED


def follow(shop: Shop, clients: list[dict], name: str) -> tuple[float, float]:
    """Milliseconds from a task's start, and from its SIGKILL, until a UDP flow of every client has followed."""
    address = shop.service(shop.define(name, IDLE), on="b", desiredCount=0)
    with contextlib.ExitStack() as stack:
        flows = [stack.enter_context(shop.socket(client, socket.SOCK_DGRAM)) for client in clients]

        def all_are(refused: bool) -> float:
            for flow in flows:
                wait_until("the flow has followed", lambda flow=flow: is_refused(flow) == refused, every=0.005)
            return time.time()

        for flow in flows:
            flow.connect((address, 9))
        all_are(refused=True)
        shop.ecs.update_service(service=name, desiredCount=1)
        joined = all_are(refused=False)
        (task,) = shop.site.running(1, serviceName=name)
        shop.ecs.update_service(service=name, placementConstraints=[{"type": "memberOf", "expression": "ec2InstanceId == none"}])
        harness.kill_tasks([machines.id_of(task)])
        killed = time.time()
        return 1000 * (joined - task["startedAt"].timestamp()), 1000 * (all_are(refused=True) - killed)


def run(rounds: int | None) -> dict[str, float]:
    common.need_containers()
    common.need("iperf3", "nft")
    rounds = rounds or ROUNDS
    with common.scratch("virtual") as path, machines.Machines(path) as site:
        a, b = site.machine("a"), site.machine("b")
        site.managers(a)
        site.workers(a, b)
        b.run("nft", "table ip discard { chain in { type filter hook prerouting priority -10; udp dport 9 drop; }; }")  # No task refuses the flows.
        shop = Shop(site, container_images.make_image(site.path / "busybox"))
        for number in range(OTHER_SERVICES):
            shop.service(shop.define(f"other{number}", IDLE), desiredCount=0)
        clients = shop.start(shop.define("client", IDLE), "a")
        figures = {f"virtual_{name}_ratio": throughput(shop, clients[0], worker, rounds * PAIRS) for name, worker in (("bridge", "a"), ("routed", "b"))}
        for name, count in (("virtual", 1), ("virtual_crowded", CLIENTS)):
            if count > len(clients):
                clients += shop.start("client", *["a"] * (count - len(clients)))
            joins, leaves = zip(*(follow(shop, clients, f"{name}{number}") for number in range(rounds)))
            figures |= {f"{name}_join_ms": round(statistics.median(joins)), f"{name}_leave_ms": round(statistics.median(leaves)),
                        f"{name}_leave_max_ms": round(max(leaves))}
    return figures
