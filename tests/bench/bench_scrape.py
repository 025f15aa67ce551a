"""What /metrics costs a manager with 10,000 services (--rounds N: N services), in CPU time.

`counted`: a scrape after a change, which counts all services. `kept`: one while nothing changes.
"""
import contextlib
import statistics
import urllib.request

import clusters
import common
import harness

SERVICES = common.size(10000, 2)
SERVICES_A_CLUSTER = 1000
SCRAPES = common.size(5, 1)


def fill(api, count):
    api.ask("RegisterTaskDefinition", family="web", containerDefinitions=[{"name": "web", "image": "web", "memory": 16}])
    for number in range(count):
        cluster = f"team-{number // SERVICES_A_CLUSTER}"
        if number % SERVICES_A_CLUSTER == 0:
            api.ask("CreateCluster", clusterName=cluster)
        api.ask("CreateService", cluster=cluster, serviceName=f"service-{number}", taskDefinition="web", desiredCount=0)


def scrape(address):
    """Return the page, and the manager's CPU milliseconds for it."""
    before = clusters.processor_us(address)
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=30) as answer:
        page = answer.read()
    return page, (clusters.processor_us(address) - before) / 1000


def counted(api, address, number):
    """The first scrape that shows a new service."""
    api.ask("CreateService", cluster="team-0", serviceName=f"new-{number}", taskDefinition="web", desiredCount=0)

    def shown():
        page, took_ms = scrape(address)
        return f'"new-{number}"'.encode() in page and [took_ms]
    return harness.wait_until("the page has the new service", shown, 30, every=0.5)[0]


def run(rounds):
    with common.scratch("scrape") as path, clusters.Managers(path) as managers:
        managers.bootstrap("m1")
        address = f"{managers.host('m1')}:{managers.port}"
        with contextlib.closing(common.Api(address)) as api:
            fill(api, rounds or SERVICES)
            counts = [counted(api, address, number) for number in range(SCRAPES)]
        kept = [scrape(address) for _ in range(SCRAPES)]
        return {"scrape_counted_ms": round(statistics.median(counts), 1),
                "scrape_kept_ms": round(statistics.median(took_ms for _, took_ms in kept), 1),
                "scrape_kb": len(kept[0][0]) // 1000}
