"""The path of log lines through real processes: from containers through workers to two managers, and on to a reader."""
import statistics

import common
import log_load
from common import harness

LINES_PER_S = common.size(50000, 100)
SECONDS = common.size(10, 0.1)
FAULTS_LINES_PER_S = common.size(10000, 100)


def delays_ms(lab: harness.Lab, load: log_load.Load) -> list[int]:
    """Follow the group as `aws logs tail` does, but without a pause: how old each line is when it is first shown."""
    seen, delays, from_ms = set(), [], log_load.now_ms()

    def follow() -> bool:
        nonlocal from_ms
        found = list(log_load.events(lab, load.group, startTime=from_ms, filterPattern=f'"{load.writers[0]}"'))
        shown_ms = log_load.now_ms()
        for event in found:
            line = log_load.parse(event["message"])
            if line.number not in seen:
                seen.add(line.number)
                delays.append(shown_ms - line.ms)
            from_ms = event["timestamp"]
        return shown_ms > until_ms and len(delays) > 1

    until_ms = from_ms + SECONDS * 1000
    harness.wait_until("the time is over", follow, SECONDS + 30, every=0.05)
    return delays


def lines_written(load: log_load.Load) -> dict[str, int]:
    return {writer: load.written(writer)[-1].number + 1 for writer in load.writers}


def has_sent_all(lab: harness.Lab, load: log_load.Load) -> bool:
    """Counting is too slow for the full size. At the smallest size the workers' files stay for a heartbeat, which is long there."""
    if common.SMALLEST:
        return load.kept() == lines_written(load)
    return not list(lab.directory.glob("w*/shipping/[0-9a-f]*"))


def throughput(lines_per_s: int = LINES_PER_S) -> dict[str, float]:
    """Lines are counted by the time at which a manager accepted them. One writer's lines are followed meanwhile."""
    with common.running_lab("log-path", "--workers", common.size(3, 1)) as lab:
        load = log_load.Load(lab, "/path", common.size(10, 1), lines_per_s)
        began_ms = log_load.now_ms()
        delays = delays_ms(lab, load)
        ended_ms = log_load.now_ms()
        load.stop()
        harness.wait_until("the workers have sent all", lambda: has_sent_all(lab, load), 60)
        found = [(event["message"], event["ingestionTime"])
                 for event in log_load.events(lab, load.group, endTime=log_load.FOR_EVER_MS)]
        kept = log_load.count_in_order(text for text, _ in found)
        if kept != lines_written(load):
            raise common.Failed("the managers lack lines")
    return {"logs_path_per_s": sum(began_ms <= ms < ended_ms for _, ms in found) * 1000 // (ended_ms - began_ms),
            "logs_shown_p50_ms": statistics.median(delays),
            "logs_shown_p99_ms": statistics.quantiles(delays, n=100)[-1]}


def faults(_rounds: int | None = None, lines_per_s: int = FAULTS_LINES_PER_S) -> dict[str, float]:
    """100 containers on five workers. It fails if a line is missing, out of order or duplicated."""
    common.need(harness.AWS)
    common.detect_loss_of(common.LEADER, common.WORKER)
    with common.running_lab("log-faults", "--workers", "5") as lab:
        return {"logs_outlived_lines": log_load.outlive_faults(lab, common.size(20, 1), lines_per_s, between_ms=common.size(5000, 0),
                                                               is_timed=not common.SMALLEST)}
