"""What metrics and logs cost: storing a large cluster's container samples, reading a day of one metric, and storing and
searching log lines."""
import statistics

import bench_log_path
import bench_measuring
import common

ROUNDS = 1
LOGS_MIB = common.size(200, 1)


def run(rounds):
    found = []
    for _ in range(rounds or ROUNDS):
        lines = common.run([common.METRICS], timeout=280).splitlines()
        with common.scratch("logs") as path:
            lines += common.run([common.LOGS, path, LOGS_MIB], timeout=280).splitlines()
        found.append({name: float(value) for name, _, value in (line.partition(": ") for line in lines)})
        found[-1] |= bench_log_path.throughput()
        found[-1] |= bench_measuring.run()
    return {name: round(statistics.median(each[name] for each in found), 2) for name in found[0]}
