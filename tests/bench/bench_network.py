"""The time to create and remove a task's network (bench_network.c): one by one, and all at once. Needs root."""
import common

ROUNDS = common.size(5, 1)
TASKS = common.size(100, 2)


def run(rounds):
    common.need_containers()
    found = [common.lines([common.NETWORK, TASKS], 120) for _ in range(rounds or ROUNDS)]
    return common.medians(found, found[0])
