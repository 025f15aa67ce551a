"""An exclusive task with the default lease: from the loss of its worker to its successor's first write.

The worker's agent is stopped with SIGSTOP, so that no connection closes and the task runs on until its lease ends.
"""
import os
import random
import signal
import statistics
import time

import common
import container_images
import exclusive

ROUNDS = common.size(10, 1)
LEASE_S = common.size(None, 2)
RENEWAL_S = 1


def run(rounds):
    common.need_containers()
    seconds = []
    with common.running_lab("exclusive", "--workers", "3", "--runtime", "runc") as lab:
        writer = exclusive.Writer(lab, "writer", LEASE_S, container_images.make_image(lab.directory.parent / "image"))
        for _ in range(rounds or ROUNDS):
            writer.wait_for_workers()
            task, worker = writer.wait_running()
            agent = lab.workers()[worker]["pid"]
            time.sleep(random.uniform(0, RENEWAL_S))  # The loss may come at any time between two renewals.
            lost = time.monotonic()
            os.kill(agent, signal.SIGSTOP)
            try:
                writer.wait_writing(other_than=task, every=0.005)
                seconds.append(time.monotonic() - lost)
            finally:
                os.kill(agent, signal.SIGCONT)
            common.progress(f"a successor after {seconds[-1]:.2f} s")
        if overlaps := exclusive.overlaps(writer.lines()):
            raise common.Failed(f"these tasks wrote at the same time: {overlaps}")
    return {"exclusive_successor_ms": round(1000 * statistics.median(seconds)), "exclusive_successor_max_ms": round(1000 * max(seconds))}
