"""The guide's Patroni: from the loss of the primary's zone to the next commit, through the load balancer and directly."""
import statistics

import common
import databases

ROUNDS = 5


def run(rounds):
    if common.SMALLEST:
        raise common.Unavailable("a failover takes half a minute, and test_databases.py runs the same code")
    common.need_containers()
    databases.make_image(databases.IMAGE)
    seconds = []
    with common.running_lab("patroni", *databases.LAB) as lab:
        site = databases.Site(lab)
        site.follow("etcd")
        site.follow("PostgreSQL with Patroni")
        with site.balancer_writer() as writer:
            for _ in range(rounds or ROUNDS):
                seconds.append(site.fail_primary_zone(writer))
                common.progress("a commit after %.2f s, and directly after %.2f s" % seconds[-1])
    return {"patroni_commit_ms": round(1000 * statistics.median(balanced for balanced, _ in seconds)),
            "patroni_own_failover_ms": round(1000 * statistics.median(own for _, own in seconds)),
            "patroni_added_max_ms": round(1000 * max(balanced - own for balanced, own in seconds))}
