"""Throughput between two tasks behind a router, alternating with the same WireGuard set up by hand on two machines without
Cais. Needs root."""
import json
import statistics

import common
import container_images
import machines
from harness import wait_until

ROUNDS = common.size(7, 1)
TRANSFER = common.size(("--time", 3), ("--bytes", "1M"))
PROBE = common.size(("--time", 1), TRANSFER)
CONNECT_MS = common.size(1000, 30000)

# The minimal equivalent of a worker's rules: tasks can connect out, and only one of their ports is open.
FIREWALL = """table ip by_hand {
    chain leaving { type nat hook postrouting priority 100; oifname != { "wg0", "br0" } ip saddr 172.16.0.0/16 masquerade; }
    chain to_machine { type filter hook input priority 0; ct state established,related accept; iifname "br0" drop; }
    chain through { type filter hook forward priority 0; policy drop; ct state established,related accept; tcp dport 5201 accept; }
}
"""


def by_hand(site: machines.Machines, name: str, firewall: str = "") -> tuple[list[str], str]:
    """Create a namespace on a bridge on each machine, with iperf3 in the second. Returns the command prefix that enters the
    first, and the address."""
    ends = [site.machine(f"{name}1"), site.machine(f"{name}2", segment=2)]
    keys = [machines.run("wg", "genkey").stdout for _ in ends]
    for own, other in ((0, 1), (1, 0)):
        ends[own].run("sh", "-euc", f"""
            ip link add wg0 type wireguard 2>/dev/null || wireguard-go wg0
            wg set wg0 listen-port 51820 private-key /dev/stdin peer {machines.run("wg", "pubkey", input=keys[other]).stdout.strip()} \\
                endpoint {ends[other].address}:51820 allowed-ips 172.16.{other}.0/24
            ip link set wg0 mtu 1420 up; ip route add 172.16.{other}.0/24 dev wg0; echo 1 >/proc/sys/net/ipv4/ip_forward
            ip link add br0 up type bridge; ip address add 172.16.{own}.1/24 dev br0
            ip netns add task; ip link add to-task up master br0 type veth peer name eth0 netns task
            ip -n task address add 172.16.{own}.2/24 dev eth0; ip -n task link set eth0 up
            ip -n task route add default via 172.16.{own}.1""", input=keys[own])
        if firewall:
            ends[own].run("nft", "-f", "-", input=firewall)
    ends[1].daemon("iperf-by-hand", "nsenter", "--net=/run/netns/task", "iperf3", "--server")
    return [*ends[0].entry(), "nsenter", "--net=/run/netns/task"], "172.16.1.2"


def by_cais(site: machines.Machines) -> tuple[list[str], str]:
    """The same with two awsvpc tasks."""
    ends = [site.machine("a"), site.machine("b", segment=2)]
    site.managers(ends[0])
    site.workers(*ends)
    site.client().register_task_definition(family="idle", networkMode="awsvpc", containerDefinitions=[
        {"name": "idle", "image": container_images.make_image(site.path / "busybox"), "memory": 64, "command": ["sleep", "10000"]}])
    tasks = site.start_tasks("a", "b", taskDefinition="idle", networkConfiguration={"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a"]}})
    ends[1].daemon("iperf", "nsenter", f"--net=/{site.network(tasks[1]).relative_to(ends[1].file('/'))}", "iperf3", "--server")
    return ["nsenter", f"--net={site.network(tasks[0])}"], machines.address_of(tasks[1])


def mbit_per_s(client: list[str], address: str, amount: tuple) -> float:
    done = machines.run(*client, "iperf3", "--json", "--connect-timeout", CONNECT_MS, *amount, "--client", address, check=False, timeout=40)
    return json.loads(done.stdout).get("end", {}).get("sum_received", {}).get("bits_per_second", 0) / 1e6


def run(rounds: int | None) -> dict[str, float]:
    common.need_containers()
    common.need("iperf3", "wg", "nft")
    with common.scratch("overlay") as path, machines.Machines(path) as site:
        ways = {"cais": by_cais(site), "by_hand": by_hand(site, "hand"), "firewall": by_hand(site, "wall", FIREWALL)}
        for client, address in ways.values():
            wait_until(f"{address} is reached", lambda client=client, address=address: mbit_per_s(client, address, PROBE), 30)
        found = [{name: mbit_per_s(client, address, TRANSFER) for name, (client, address) in ways.items()} for _ in range(rounds or ROUNDS)]
    common.check_undisturbed(all(rate for each in found for rate in each.values()), f"a transfer has failed: {found}")
    return {"overlay_mbit_per_s": round(statistics.median(each["cais"] for each in found)),
            "overlay_by_hand_mbit_per_s": round(statistics.median(each["by_hand"] for each in found)),
            "overlay_ratio": round(statistics.median(common.ratio(each["cais"], each["by_hand"]) for each in found), 2),
            "overlay_firewall_ratio": round(statistics.median(common.ratio(each["cais"], each["firewall"]) for each in found), 2)}
