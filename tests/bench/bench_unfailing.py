"""Requests that fail while a service behind a load balancer goes through every kind of disruption in turn.

Clients send 200 requests a second on new connections, and more on persistent ones and WebSockets (tests/e2e/traffic.py).
Finally a zone loses its power: requests in flight there fail, and no others may.
"""
import common  # It sets the import path for the others.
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
