"""What standby copies cost and save, in a lab with default settings. docs/dev/benchmarks.md describes the figures."""
import contextlib
import os
import random
import re
import sqlite3
import statistics
import time

import common
import standby_writers
import volume_jobs
import volume_writer
from harness import wait_until

ROUNDS = common.size(3, 1)
SECONDS = common.size(6, 1)  # Longer than the time between two rounds.
BYTES, FILES = common.size(1 << 30, 1 << 24), common.size(50000, 100)
CHANGED_PAGES, PAGE_BYTES = common.size(1000, 10), 8192
DELAY_S = 10
AS_NOBODY = ["unshare", "--map-user=65534", "--map-group=65534"]  # PostgreSQL refuses to run as root.
SOCKET = f"@bench-{os.getpid()}"


def output(*words):
    return common.run(words, timeout=300)


def rate_of(step):
    began, count = time.monotonic(), 0
    while time.monotonic() < began + SECONDS:
        step(count := count + 1)
    return count / (time.monotonic() - began)


def pgbench(path):
    control = [*AS_NOBODY, f"{volume_writer.POSTGRES}/pg_ctl", "-D", path, "-l", os.devnull]
    client = ["pgbench", "-h", SOCKET, "-U", "postgres", "postgres"]
    is_new = not path.exists()
    if is_new:
        output(*AS_NOBODY, f"{volume_writer.POSTGRES}/initdb", "-D", path, "-U", "postgres")
    output(*control, "-o", f"-k {SOCKET} -h ''", "start")
    try:
        if is_new:
            output(*client, "-i", "-s", common.size(10, 1))
        return float(re.search(r"tps = ([\d.]+)", output(*client, "-c", 8, "-T", SECONDS))[1])
    finally:
        output(*control, "stop")


def sqlite(path):
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as db:
        db.execute("create table if not exists numbers (n)")
        return rate_of(lambda n: db.execute("insert into numbers values (?)", (n,)))


def git(path):
    def commit(n):
        (path / str(n % 100)).write_text(str(time.time()))
        output("git", "-C", path, "add", ".")
        output("git", "-C", path, "-c", "user.name=bench", "-c", "user.email=bench@example.test", "-c", "gc.auto=0", "commit", "-m", n)
    output("git", "init", path)
    return rate_of(commit)


def wait_copied(volume):
    since = time.time()
    wait_until("the standby copy is current", lambda: volume.show().get("standbyCopy", {}).get("currentAt", 0) > since, bound=600, every=0.5)


def speeds(lab, rounds):
    volume = volume_jobs.Volume(lab, "speeds", standby_writers.image_of(lab), "echo up; exec sleep 100000", standby=True)
    root, plain = volume.serve().resolve(), lab.directory.parent / "plain"
    plain.mkdir()
    wait_copied(volume)
    figures = {f"volume_{work.__name__}_ratio": round(statistics.median(
        work(root / work.__name__) / work(plain / work.__name__) for _ in range(rounds)), 2) for work in (pgbench, sqlite, git)}
    volume.stop_serving()
    return figures


def sent_bytes():
    """What TCP has sent in this network namespace, which the lab has for itself."""
    return int(re.search(r"lo:\s*(\d+)", open("/proc/net/dev").read())[1])


def change(file, size):
    for _ in range(CHANGED_PAGES):
        os.pwrite(file.fileno(), os.urandom(PAGE_BYTES), random.randrange(size // PAGE_BYTES) * PAGE_BYTES)
    os.fsync(file.fileno())


def round_costs(lab, name, size, count, rounds):
    """Return the bytes and the busy CPU time from a change until it is copied, and the longest pause of the volume's task."""
    writer = standby_writers.Writer(lab, name)
    writer.wait_copied()
    root = lab.directory / writer.worker() / "volumes" / writer.volumes[0]
    (root / "many").mkdir()
    for number in range(count):
        (root / "many" / str(number)).touch()
    with open(root / "large", "wb") as file:
        for _ in range(size >> 20):
            file.write(os.urandom(1 << 20))
        file.flush()
        os.fsync(file.fileno())
        writer.wait_copied()
        costs, pauses = [], []
        for _ in range(rounds):
            sent, cpu = sent_bytes(), busy_s()
            change(file, size)
            first = len(writer.lines())
            writer.wait_copied()
            costs.append((sent_bytes() - sent, busy_s() - cpu))
            times = [line.time for line in writer.lines()[first:]]
            pauses.append(max(b - a for a, b in zip(times, times[1:])) - volume_writer.PAUSE_S)
    writer.stop()
    return *(statistics.median(each) for each in zip(*costs)), max(pauses)


def busy_s():
    user, nice, system, _, _, interrupts, soft = map(int, open("/proc/stat").readline().split()[1:8])
    return (user + nice + system + interrupts + soft) / os.sysconf("SC_CLK_TCK")


def outages(lab, rounds):
    """A start's own time is that of a restart on the same worker."""
    writer = standby_writers.Writer(lab, "moving", failover_after=str(DELAY_S))

    def restart():
        count = len(writer.starts())
        writer.ecs.update_service(service=writer.name, forceNewDeployment=True)
        wait_until("it has restarted", lambda: len(writer.starts()) > count)

    def destroy():
        writer.wait_moved(writer.cut_power())
        standby_writers.wait_all_back(lab)
        writer.remove_old_copies()

    def starts_after(event):
        for _ in range(rounds):
            writer.wait_copied()
            volume_jobs.pause(random.uniform(0, 5))
            event()
            yield writer.starts()[-1]

    found = {name: list(starts_after(event))
             for name, event in (("restart", restart), ("drain", writer.drain), ("shutdown", writer.shut_down), ("failover", destroy))}
    return {f"volume_{name}_down_ms": round(1000 * statistics.median(down for _, _, down in starts)) for name, starts in found.items()} | {
        "volume_planned_lost": sum(lost for name in ("drain", "shutdown") for lost, _, _ in found[name]),
        "volume_failover_lost_max_ms": round(1000 * max(seconds for _, seconds, _ in found["failover"]))}


def run(rounds):
    common.need("btrfs", "pgbench", "git", root=True)
    common.need_containers()
    rounds = rounds or ROUNDS
    with common.running_lab("volumes", *standby_writers.LAB) as lab:
        figures = outages(lab, rounds) | speeds(lab, rounds)
        small = round_costs(lab, "small", BYTES // 10, FILES // 10, rounds)
        large = round_costs(lab, "large", BYTES, FILES, rounds)
    return figures | {"volume_round_bytes_ratio": round(large[0] / small[0], 2), "volume_round_cpu_ratio": round(large[1] / small[1], 2),
                      "volume_pause_max_ms": round(1000 * large[2])}
