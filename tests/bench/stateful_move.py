"""A move of a 1 GiB volume while its task keeps rewriting 1 % of it: from the task's last write to its successor's first.

In the shape `file` the volume is one file, like a database's, and the writes are scattered over it. In `files` it has 100, and one changes.
"""
import contextlib
import hashlib
import os
import statistics

import common
import container_images
import volume_jobs
from harness import wait_until

ROUNDS = common.size(3, 1)
BLOCKS, BLOCK_BYTES = 100, common.size(1 << 30, 1 << 22) // 100
# Only the task that data/writer names changes the data, so that the two copies can be compared afterwards.
TASK = """trap exit TERM; echo up; i=0
          while :; do
              read now _ </proc/uptime; echo $CAIS_TASK_ID $now >>data/beats
              grep -qs $CAIS_TASK_ID data/writer && dd if=/dev/urandom of=data/0 bs={piece} count=1 seek=$((i * {stride})) conv=notrunc 2>/dev/null
              i=$(((i + 1) % 100)); sleep 0.01
          done"""


def digest(file):
    return hashlib.file_digest(file, "sha256").digest()


def move(volume, names):
    """Return the seconds for which no task ran, and those of the whole move."""
    task, root = volume.task(), volume.path()
    (root / "writer").write_text(task)
    with contextlib.ExitStack() as stack:
        originals = [stack.enter_context(open(root / name, "rb")) for name in names]  # They outlive the source's copy.
        volume.run("move", volume.others()[0])
        successor, root = volume.task(other_than=task), volume.path()
        if [digest(file) for file in originals] != [digest(stack.enter_context(open(root / name, "rb"))) for name in names]:
            raise common.Failed("the moved volume differs from its source")

    def times(writer):
        return [float(line.split()[1]) for line in (root / "beats").read_text().splitlines() if line.startswith(writer)]
    down = wait_until("the successor writes", lambda: times(successor))[0] - times(task)[-1]
    job = volume.wait_for_end()
    volume.wait_until_tidy()
    return down, job["endedAt"] - job["startedAt"]


def measure(lab, image, shape, rounds):
    names = ["0"] * BLOCKS if shape == "file" else [str(n) for n in range(BLOCKS)]
    volume = volume_jobs.Volume(lab, shape, image, TASK.format(piece=BLOCK_BYTES // 100, stride=100 if shape == "file" else 1))
    root = volume.serve()
    for name in names:
        with open(root / name, "ab") as file:
            file.write(os.urandom(BLOCK_BYTES))
    downs, wholes = zip(*(move(volume, sorted(set(names))) for _ in range(rounds)))
    common.progress(f"{shape}: down for {', '.join(f'{down:.2f}' for down in downs)} s")
    volume.stop_serving()
    return {f"move_{shape}_down_ms": round(1000 * statistics.median(downs)), f"move_{shape}_down_max_ms": round(1000 * max(downs)),
            f"move_{shape}_ms": round(1000 * statistics.median(wholes))}


def run(rounds):
    common.need_containers()
    common.need("rsync")
    with common.running_lab("move", "--workers", "2", "--runtime", "runc") as lab:
        image = container_images.make_image(lab.directory.parent / "image")
        return measure(lab, image, "file", rounds or ROUNDS) | measure(lab, image, "files", rounds or ROUNDS)
