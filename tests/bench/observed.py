"""Run any benchmark alternately with and without metrics, alarms, remote write and log storage: --observed.

With them, the leader publishes points every ten seconds, and sends remote writes to a server that accepts anything. The
workers of c1m report their tasks' usage in both runs.
"""
import http.server
import os
import statistics
import unittest.mock
from collections.abc import Callable

import bench_commit
import bench_measuring
import common

ROUNDS = common.size(3, 1)


class Sink(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def by_turns(bench: Callable[[int], dict[str, float]], rounds: int | None) -> dict[str, float]:
    """The medians of each figure, as NAME_on and NAME_off, and the first as a percentage of the second."""
    found: dict[bool, list[dict[str, float]]] = {False: [], True: []}
    with bench_measuring.serving(Sink) as sink:
        settings = {False: {"CAIS_METRICS_MB": "0", "CAIS_LOGS_MB": "0"},
                    True: {"CAIS_METRICS_EVERY_MS": "10000", "CAIS_PROMETHEUS": f"http://127.0.0.1:{sink.server_port}/"}}
        for _ in range(rounds or ROUNDS):
            for common.observed in (False, True):
                with unittest.mock.patch.dict(os.environ, settings[common.observed]):
                    found[common.observed].append(bench(1))
    figures = {}
    for name in found[True][0]:
        off, on = (statistics.median(each[name] for each in found[turn]) for turn in (False, True))
        figures |= {f"{name}_off": off, f"{name}_on": on} | ({f"{name}_percent": round(100 * on / off, 1)} if off else {})
    return figures


def run(rounds: int | None) -> dict[str, float]:
    """The part of `commit --observed` that goes through a lab."""
    return by_turns(bench_commit.in_a_lab, rounds)
