"""Finds the figures of a soak that still rise in its second half. It does no I/O, except from a shell:

    growth.py FILE    judges the samples that a soak has recorded

A sample is {"time": seconds, "figures": {name: number}, "lives": {name: anything}}. A figure that is absent is 0. Names have the form
"MACHINE: WHAT". A process's figures are also in "lives", with a value that changes when the process is restarted.

The fourth quarter is compared with the third. A sawtooth whose teeth are longer than a quarter counts as a leak. A leak can pass only if
it adds less in a quarter than the figure usually changes between two samples, or if it begins in the last tenth of the soak.
"""
import dataclasses
import itertools
import json
import math
import pathlib
import statistics
import sys

LIMIT_PERCENT = 2
MIN_SAMPLES = 16  # In the second half.
# Figures that can take longer than half a soak to reach their limits. They may rise up to these values.
CEILINGS = {
    "table state_change, records": 52_000, "table state_change, bytes": 52_000 * 300,  # STATE_CHANGES_KEPT
    "table network_change, records": 20_000, "table network_change, bytes": 20_000 * 150,  # MAP_CHANGES_KEPT
    "table service_event, records": 300, "table service_event, bytes": 300 * 300,  # 100 for each of three services.
    "manager/state, KiB": 24 << 10, "manager/backups, KiB": 10 << 10,  # They contain those tables.
    "manager/audit, KiB": 1200, "manager/audit, files": 12, "manager/metrics, KiB": 1200, "manager/metrics, files": 16,  # The soak's 1 MiB.
    "manager/logs, KiB": 1200, "manager/logs, files": 16,  # The same. Smaller files fit more often.
    "table parameter, bytes": 10_000,  # Each of 100 versions gains a byte when a counter needs one more.
    "manager/cost, KiB": 2 << 10, "manager/cost, files": 16,  # It keeps 800 days.
    "worker/restic, KiB": 4 << 10, "worker/restic, files": 800,  # Its cache has up to 256 directories for each of three kinds of file.
    "worker/volumes, KiB": 1 << 10,  # The shop's orders.
    "worker/balancer, KiB": 1200,  # HAProxy's log is emptied at 1 MiB.
    "cais worker: mappings": 280,  # glibc keeps a stack and an arena, four mappings, for each of up to seven threads that once ran together.
}


def quantile(values, share):
    return sorted(values)[int(share * len(values))]


def steady_rise(before, after):
    """The whole lower half of the values has moved up, by more than a sample usually differs from the next. That ignores peaks,
    and finds a leak under a much larger sawtooth."""
    shift = min(quantile(after, share) - quantile(before, share) for share in (0, 1 / 4, 1 / 2))
    jitter = statistics.median(abs(one - other) for one, other in itertools.pairwise(before + after))
    return 2 * shift if shift > jitter else 0


def final_rise(before, after):
    """Most of the last values exceed most of the earlier ones. That ignores dips, and finds a late leak or one with rare steps."""
    end = quantile(after[len(after) // 2:], 1 / 4)
    return (end - quantile(before, 1 / 4)) * 16 / 11 if end > quantile(before, 3 / 4) else 0  # These two are 11/16 of the half apart.


def rise_percent(values):
    """Return by how much a figure rises during these samples, which are the second half, or 0."""
    before, after = values[:len(values) // 2], values[len(values) // 2:]
    rise = max(steady_rise(before, after), final_rise(before, after))
    return rise and (100 * rise / min(before) if min(before) else math.inf)


@dataclasses.dataclass
class Figure:
    name: str
    values: list
    is_restarted: bool

    def kind(self):
        return self.name.partition(": ")[2]

    def rises(self):
        return rise_percent(self.values) >= LIMIT_PERCENT and max(self.values) > CEILINGS.get(self.kind(), 0)

    def __str__(self):
        middle = len(self.values) // 2
        return (f"{self.name} rises by {rise_percent(self.values):.1f} %: {min(self.values[:middle])} to {max(self.values[:middle])} in the "
                f"third quarter, and {min(self.values[middle:])} to {max(self.values[middle:])} in the fourth")


def figures_of(samples):
    """A program that is usually absent, such as a backup's, does not count as restarted. It rises if it stays."""
    def is_restarted(name):
        lives = [sample["lives"].get(name) for sample in samples]
        return len(set(lives)) > 1 and lives.count(None) < len(lives) / 2
    return [Figure(name, [sample["figures"].get(name, 0) for sample in samples], is_restarted(name))
            for name in sorted({name for sample in samples for name in sample["figures"]})]


def problems(samples):
    """Return a line for each figure that rises, or that could rise unnoticed.

    A restart frees what a process has leaked, and a new process grows while it warms up. So a restarted process is not judged, but
    the same program must have run throughout on another machine.
    """
    late = [sample for sample in samples if 2 * sample["time"] >= samples[0]["time"] + samples[-1]["time"]]
    if len(late) < MIN_SAMPLES:
        return [f"the second half has {len(late)} samples, and needs {MIN_SAMPLES}"]
    figures = figures_of(late)
    judged = [figure for figure in figures if not figure.is_restarted]
    unseen = {figure.kind() for figure in figures} - {figure.kind() for figure in judged}
    return [*(str(figure) for figure in judged if figure.rises()),
            *(f"{kind} cannot be judged: the process was restarted on every machine" for kind in sorted(unseen))]


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.exit("\n".join(problems([json.loads(line) for line in pathlib.Path(sys.argv[1]).read_text().splitlines()])) or 0)
