"""The pool of replicated-pool.md keeps every write that Redis and SQLite have acknowledged, through silent power cuts.

The series has today's date as its seed. CAIS_SEED chooses another, and E2E_FAULTS its length. Use pytest -s to see the progress.
"""
import os
import re
import signal
import socket
import struct
import time

import pytest

import guide
import harness
import machines
import replicated_pool
import site_cluster
from site_cluster import RECOVERY_S

pytestmark = [pytest.mark.slow, pytest.mark.skipif(replicated_pool.missing() is not None, reason=str(replicated_pool.missing()))]

INJECTS_FAULTS = True
SCRIPT = "/usr/share/cais/gluster-pool"
GLUSTERD_PORT = 24007
POOL_PORTS = range(GLUSTERD_PORT, 24020)
LOCKER = """
import fcntl, itertools, signal
with open("/mnt/pool/locked", "w") as file:
    for count in itertools.count():
        signal.alarm(2)
        fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if count == 0:
            print("locked")
"""


@pytest.fixture
def site(tmp_path):
    with replicated_pool.running(tmp_path) as made:
        yield made


def test_no_acknowledged_write_is_lost_in_a_series_of_power_cuts(site):
    seed = int(os.environ.get("CAIS_SEED", time.strftime("%Y%m%d", time.gmtime())))
    for number, cut in enumerate(replicated_pool.seeded(seed, int(os.environ.get("E2E_FAULTS", "30"))), 1):
        print(f"{number} of CAIS_SEED={seed}: {cut}", end=": ", flush=True)
        print(*site.cut(cut), sep=", ", flush=True)


def test_a_process_that_is_killed_in_a_call_for_a_lock_does_not_hang_the_pool(site):
    """That deadlocks the GlusterFS client, if the last replica is silent meanwhile."""
    last = site.machines["c"]
    machine = next(each for each in map(site.running, site.writers) if each is not last)
    locker = machine.daemon("locker", "python3", "-uc", LOCKER)
    harness.wait_until("it takes its lock", locker.log)
    last.cut_power()
    harness.wait_until("the killed process has ended", lambda: not locker.runs())
    harness.wait_until("the cause is logged", lambda: "has deadlocked" in machine.file("/var/log/gluster-pool.log").read_text())
    site.assert_nothing_is_lost()
    last.power_on()
    site.wait_until_whole()


def test_a_replaced_machine_gets_all_files(site):
    a, _, c = site.machines.values()
    c.cut_power()
    away = f"file system pool: the replica at {c.address} is not reported by any worker"
    harness.wait_until("the doctor names the replica", lambda: away in site.findings())
    c.boot()
    c.make_private()
    guide.shell(c, "rm -r /srv/* /etc/systemd/system/enabled /etc/systemd/system/gluster* /var/lib/glusterd/vols/* /var/lib/glusterd/peers/* "
                   "/var/lib/glusterd/glusterd.info /etc/glusterfs/cais-pool.nft; sed -i /file-system-pool/d /etc/cais/worker.conf")
    guide.shell(c, "cais setup worker")
    site.follow("Replacing a machine")
    guide.shell(c, "cais setup stop worker")
    c.start_units()
    site.wait_until_whole()

    def files(machine):
        return guide.shell(machine, "cd /srv/cais-pool/brick && find * -name db -o -name '*.manifest' | sort").stdout.split()
    assert len(files(a)) == 3 and files(c) == files(a)
    a.cut_power()  # Now c is needed for a quorum.
    site.assert_nothing_is_lost()


def test_one_machine_alone_accepts_no_write(site):
    survivor = site.running("journal")
    others = [each for each in site.live() if each is not survivor]
    for machine in others:
        machine.set_carrier(False)
    for machine in others:
        machine.cut_power()
    assert "not connected" in guide.shell(survivor, "touch /mnt/pool/alone", check=False).stderr
    others[0].power_on()
    site.assert_nothing_is_lost()
    others[1].power_on()
    site.wait_until_whole()


def test_the_pool_is_guarded(site):
    a, b, c = site.machines.values()

    def connects(where, address):
        with machines.inside(where):
            try:
                socket.create_connection((address, GLUSTERD_PORT), 2).close()
            except TimeoutError:
                return False
        return True
    harness.wait_until("a reaches b", lambda: connects(a.network(), b.address))
    machine = site.running("redis")
    container = next(machine.file("/run/cais").glob("*/*/namespaces/*"))
    assert not any(connects(where, each.address) for where in ("/proc/thread-self/ns/net", container) for each in (a, b, c))

    for address in ("127.0.0.1", a.address, b.address):
        assert "Connection refused" in guide.shell(a, f"setpriv --reuid=nobody bash -c ': </dev/tcp/{address}/{GLUSTERD_PORT}'", check=False).stderr

    marker = "words-for-the-pool-only"
    with b.capture() as frames:
        guide.shell(a, f"echo {marker} >/mnt/pool/marker")
        assert marker in guide.shell(b, "cat /srv/cais-pool/brick/marker").stdout
    assert frames and not any(marker.encode() in frame for frame in frames)

    for arguments, refusal in ((f"{a.address} {b.address} c", "must be the IPv4 address"),
                               (f"{a.address} {b.address} {b.address}", "must differ"),
                               (f"{b.address} {c.address} 192.168.1.14", "must be this machine's"),
                               (f"{a.address} {b.address} 192.168.1.14", f"has a replica at {c.address}"),
                               ("--replace 192.168.1.1", "is not one of the pool's machines"),
                               (f"--replace {b.address}", "needs no replacement")):
        done = guide.shell(a, f"{SCRIPT} {arguments}", check=False)
        assert done.returncode == 1 and refusal in done.stderr, (arguments, done)
    assert "is mounted" in guide.shell(a, f"{SCRIPT} {a.address} {b.address} {c.address}").stdout
    site.wait_until_whole()


def test_the_pool_never_travels_outside_the_overlay(site):
    """A machine has no overlay until its worker runs. The setting for tasks does not apply to the pool."""
    a, b, c = site.machines.values()
    site.cais("settings set task-encryption=off")
    c.cut_power()
    with b.capture() as frames:
        c.boot()
        c.make_private()
        guide.shell(c, "systemctl default")
        assert guide.shell(c, f"timeout 3 bash -c ': </dev/tcp/{b.address}/{GLUSTERD_PORT}'", check=False).returncode == 124
        c.start_units()
        site.wait_until_whole()
    ports = [struct.unpack_from("!HH", frame, 34) for frame in frames if frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_TCP]
    assert ports and not [pair for pair in ports if set(pair) & set(POOL_PORTS)]

    guide.shell(a, "nft delete table inet gluster_pool")
    harness.wait_until("the filter is back", lambda: "gluster_pool" in guide.shell(a, "nft list tables").stdout)


def test_maintenance_waits_for_healing(site):
    a, b, c = site.machines.values()

    def refusal(command):
        done = site.try_cais(command)
        assert done.returncode == 1, done
        return done.stderr

    def scrape(machine):
        return guide.shell(machine, f"curl -fsS http://{machine.address}:{machines.API_PORT}/metrics").stdout

    def metric(name):
        return sum(float(value) for machine in site.live()
                   for value in re.findall(rf"^cais_pool_{name} (\S+)", scrape(machine), re.M))

    def stop_replica(machine):
        guide.shell(machine, "kill $(cat /run/gluster/vols/cais/*.pid)")
        harness.wait_until("it is missed", lambda: f"file system pool: the replica at {machine.address} is down" in site.findings())

    def start_replica():
        guide.shell(a, "gluster volume start cais force")
        site_cluster.wait_for("only healing is left", lambda: [each for each in site.findings() if "lacks changes" not in each], [])

    guide.shell(b, "echo 'reboot-command = true' >>/etc/cais/worker.conf")
    b.unit("worker").stop()
    b.unit("worker").start()
    site.wait_until_whole()
    guide.shell(a, "gluster volume heal cais disable && echo 0 >/mnt/pool/file")
    stop_replica(c)
    guide.shell(a, "echo 1 >>/mnt/pool/file")
    assert f"the replica at {c.address} is down" in refusal("workers drain b")
    start_replica()
    harness.wait_until("the backlog is exposed", lambda: metric("backlog_files") > 0 and metric("replicas_unavailable") == 0)
    assert "timed out: the pool is not healed: a replica lacks changes" in refusal("machines reboot b --timeout 2s")
    drain = a.daemon("drain", "cais", "workers", "drain", "b")
    harness.wait_until("the drain waits", lambda: "waiting for the pool: a replica lacks changes" in drain.log())
    assert "DRAINING" not in site.try_cais("workers").stdout
    agent = c.unit("worker")
    os.kill(agent.pid(), signal.SIGPWR)
    harness.wait_until("a shutdown waits", lambda: 'shutdown.awaits_pool reason="a replica lacks changes' in agent.log())
    guide.shell(a, "gluster volume heal cais enable")
    harness.wait_until("the drain starts", lambda: "b drains" in drain.log(), bound=RECOVERY_S)
    harness.wait_until("the shutdown ends", lambda: not agent.runs(), bound=RECOVERY_S)
    agent.start()
    site.wait_until_whole()

    # b and c each miss a write that only a and the other have.
    guide.shell(a, "gluster volume heal cais disable")
    for machine, offset in ((c, 0), (b, 2)):
        stop_replica(machine)
        guide.shell(a, f"echo x | dd of=/mnt/pool/file bs=1 seek={offset} conv=notrunc,fsync")
        start_replica()
    assert not any("split-brain" in each for each in site.findings())
    a.cut_power()
    harness.wait_until("the doctor reports it", lambda: any("split-brain" in each for each in site.findings()))
    harness.wait_until("it is exposed", lambda: metric("split_brain") == 1)
    assert "split-brain" in refusal("machines replace a --gone --abandon-volumes")
    a.power_on()
    harness.wait_until("GlusterFS heals again", lambda: guide.shell(a, "gluster volume heal cais enable", check=False).returncode == 0)
    site.wait_until_whole()
    assert guide.shell(b, "cat /srv/cais-pool/brick/file").stdout == "x\nx\n"
    c.cut_power()
    harness.wait_until("a machine that the pool can spare is replaced", lambda: site.try_cais("machines replace c --gone --abandon-volumes").returncode == 0)


def test_a_worker_does_not_use_the_bare_directory(site):
    machine = site.running("redis")
    machine.cut_power()
    others = site.live()
    machine.boot()
    machine.make_private()
    machine.start_units()  # GlusterFS does not start.
    site.wait_for_nodes()
    for each in others:
        site.cais(f"workers drain {each} --ignore-pool")

    def refusals():
        ecs = site.client()
        return [task for task in site.describe(ecs.list_tasks(desiredStatus="STOPPED")["taskArns"]) if "nothing is mounted" in task.get("stoppedReason", "")]
    harness.wait_until("a task is refused", refusals, bound=RECOVERY_S)
    assert f"worker {machine}: nothing is mounted at /mnt/pool, where its file system pool should be" in site.findings()
    assert guide.shell(machine, "ls -A /mnt/pool").stdout == ""
    guide.shell(machine, "systemctl default")
    site.wait_until_whole()
