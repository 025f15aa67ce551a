"""The throughput of containers' delayed traffic, and how late it is (bench_packets.c). Needs root.

The CPU share is that of the thread that releases packets, which also delivers them.
"""
import common

PROGRAM = common.RELEASE / "tests" / "bench_packets"
ROUNDS, SECONDS = common.size((5, 3), (1, 0.05))


def run(rounds):
    common.need_containers()
    found = [common.lines([PROGRAM, SECONDS], 60) for _ in range(rounds or ROUNDS)]
    return common.medians(found, found[0])
