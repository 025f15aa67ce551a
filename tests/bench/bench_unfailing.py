"""Requests that fail while all that can happen to a service behind a load balancer happens, one after the other.

Clients ask 200 times a second on new connections, and more on kept ones and WebSockets (tests/e2e/traffic.py). In the end a
zone loses its power: what was in flight there fails, and nothing else may.
"""
import common  # It tells where the others are.
import balanced
import harness
from traffic import Traffic

RATE = common.size(200, 50)
DEPLOYMENTS = common.size(10, 0)
MOST_TASKS = common.size(12, 3)
# Each takes seconds of draining, and the end-to-end tests of load balancers run them all.
EVENTS = common.size((balanced.stop_task, balanced.drain_worker, balanced.evacuate_zone, balanced.kill_leader, balanced.kill_agents), ())


def run(rounds):
    common.need("/usr/sbin/haproxy")
    common.detect_loss_of(common.LEADER, common.WORKER)
    with common.running_lab("unfailing") as lab:
        port = balanced.served(lab)[1]
        nodes = [(host, port) for host in balanced.nodes(lab)]
        with Traffic(*nodes, rate=RATE) as planned:
            for _ in range(rounds or DEPLOYMENTS):
                balanced.deploy(lab)
            balanced.scale(lab, most=MOST_TASKS)
            for event in EVENTS:
                event(lab)
        zone = next(zone for zone in harness.ZONES if zone != lab.managers()[lab.leader()]["zone"])
        with Traffic(*nodes, rate=RATE) as cut:
            late = balanced.fail_zone(lab, zone, cut)
    return {"unfailing_answered": planned.answered, "unfailing_failed": len(planned.failures),
            "unfailing_zone_answered": cut.answered, "unfailing_zone_in_flight_failed": len(cut.failures) - len(late),
            "unfailing_zone_new_failed": len(late)}
