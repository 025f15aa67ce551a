"""What silent power cuts cost Redis and SQLite on a replicated pool (tests/e2e/replicated_pool.py)."""
import collections
import statistics

import common
import replicated_pool

CUTS = common.size(30, 1)
SEED = 1


def run(rounds):
    common.need_containers()
    if reason := replicated_pool.missing():
        raise common.Unavailable(reason)
    seconds = collections.defaultdict(list)
    with common.scratch("pool") as path, replicated_pool.running(path) as site:
        for cut in replicated_pool.seeded(SEED, rounds or CUTS):
            outages = site.cut(cut)
            common.progress(f"{cut}: {', '.join(map(str, outages))}")
            for outage in outages:
                seconds[outage.how].append(outage.seconds)
        common.progress(f"{sum(len(writer.acknowledged) for writer in site.writers.values())} writes were acknowledged")
        figures = {"pool_lost": sum(len(writer.lost) for writer in site.writers.values())}  # A loss also fails its cut.
    return figures | {f"pool_{how}_{name}_ms": round(1000 * summary(seconds[how]))
                      for how in ("moved", "stayed", "blackout") if seconds[how]
                      for name, summary in (("median", statistics.median), ("max", max))}
