"""A replicated DB instance on three machines with default settings (tests/e2e/site_database.py): its pauses, and its throughput."""
import re
import statistics
import time

import common
import databases
import harness
import machines
import rds_members
import site_database
import site_database_faults
import site_faults
from site_database import PASSWORD, USER

ROUNDS = 5
SETTLES_S = 2  # A new leader's probes prove nothing at first.
PGBENCH_S, PGBENCH_SCALE, PGBENCH_CLIENTS = 10, 10, 8
PEER_DATA, PEER_PORT = "/var/lib/cais/peer", 5433
SAME_SETTINGS = ("shared_buffers", "max_connections", "wal_keep_size", "wal_compression", "max_wal_size")


# ---- pauses


def measure_failover(site, writers, with_leader):
    """Return the seconds from a silent power cut until the clients of both other machines have committed by the name."""
    site_faults.activate_workers(site)
    victim = site.having("primary")
    wanted = victim if with_leader else site.others(victim)[0]
    harness.wait_until(f"{wanted} leads", lambda: site.having("leader") is wanted or not site.try_cais(f"managers transfer {wanted}"))
    time.sleep(SETTLES_S)
    victim.set_carrier(False)
    cut_at = time.monotonic()
    seconds = writers.wait_writing(site.others(victim), cut_at) - cut_at
    victim.cut_power()  # Only now, since removing its namespaces slows the kernel that all share.
    victim.power_on()
    return seconds


def measure_switchover(site, writers):
    """Return the longest pause of a client whose member is not the primary."""
    began, writer = time.monotonic(), writers.writers[site.having("standby"), True]
    writers.wait_writing()
    site_database_faults.switchover(site)
    writers.wait_writing()
    times = sorted(done for _, done in writer.acknowledged.copy().values() if done > began)
    return max(later - earlier for earlier, later in zip(times, times[1:]))


def pauses(site, rounds):
    measures = {"failover": lambda: measure_failover(site, writers, False), "leader_failover": lambda: measure_failover(site, writers, True),
                "switchover": lambda: measure_switchover(site, writers)}
    seconds = {name: [] for name in measures}
    with site.writer() as writers:
        for name in list(measures) * rounds:
            site.wait_until_recovered(writers)
            seconds[name].append(measures[name]())
            common.progress(f"{name}: {seconds[name][-1]:.2f} s")
        site.wait_until_recovered(writers)
    for name, found in seconds.items():
        yield f"{name}_median_ms", round(1000 * statistics.median(found))
        yield f"{name}_max_ms", round(1000 * max(found))


# ---- throughput


def as_postgres(program, *words):
    return "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-C", "/", "HOME=/", rds_members.PROGRAMS / program, *words


def start_peer(primary, standbys, settings):
    """Start three servers on the machines' own disks and addresses, with checksums, TLS and the same synchronous commit."""
    for machine in (primary, *standbys):
        machine.run("install", "-d", "-m", "700", "-o", "postgres", PEER_DATA)
        machine.run("chmod", "o+x", "/var/lib/cais")
    primary.run(*as_postgres("initdb", "-k", "-A", "trust", "-U", USER, PEER_DATA))
    primary.run("sh", "-ec", f"""cd {PEER_DATA}; echo 'host all,replication all all trust' >>pg_hba.conf
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=peer -keyout server.key -out server.crt
        chown postgres server.*""")
    options = [f"--{name}={value}" for name, value in settings.items()] + [
        "-D", PEER_DATA, "-h", "*", "-p", PEER_PORT, "-k", PEER_DATA, "--ssl=on", "--synchronous_standby_names=ANY 1 (*)"]
    primary.daemon(f"{primary}-peer", *as_postgres("postgres", *options))
    source = f"host={primary.address} port={PEER_PORT} user={USER} sslmode=require"
    for machine in standbys:
        harness.wait_until("the peer is copied", lambda machine=machine: machine.run(
            *as_postgres("pg_basebackup", "-d", source, "-D", PEER_DATA, "-c", "fast", "-R"), check=False).returncode == 0)
        machine.daemon(f"{machine}-peer", *as_postgres("postgres", *options))
    return source


def throughput(site, rounds):
    """Both clients run on a standby's machine, by turns."""
    primary = site.having("primary")
    standbys = site.others(primary)
    (client,) = site_database.processes(standbys[0], "\0".join(site_database.CLIENT))
    with machines.inside(client / "ns/net"):
        target = f"host={min(site_database.resolve(client))} user={USER} password='{PASSWORD}'"

    def call(network, source, program, *words):
        return machines.run("nsenter", f"--net={network}", rds_members.PROGRAMS / program, *words, f"{source} dbname=postgres").stdout

    settings = {name: call(client / "ns/net", target, "psql", "-Atc", f"show {name}").strip() for name in SAME_SETTINGS}
    sides = {"pgbench": (client / "ns/net", target), "pgbench_peer": (standbys[0].network(), start_peer(primary, standbys, settings))}
    rates = {name: [] for name in sides}
    for side in sides.values():
        call(*side, "pgbench", "-iq", "-s", PGBENCH_SCALE)
    for name in list(sides) * rounds:
        printed = call(*sides[name], "pgbench", "-c", PGBENCH_CLIENTS, "-T", PGBENCH_S)
        rates[name].append(float(re.search(r"tps = ([\d.]+)", printed)[1]))
        common.progress(f"{name}: {rates[name][-1]:.0f} transactions a second")
    return [(f"{name}_per_s", round(statistics.median(found))) for name, found in rates.items()]


def time_to_available(site):
    """The first instance has brought the image."""
    return round(1000 * site.create("second"))


def run(rounds):
    if common.SMALLEST:
        raise common.Unavailable("it takes minutes, and test_site_database.py runs the same site")
    common.need_containers()
    if not databases.IMAGE.exists():
        databases.make_image(databases.IMAGE)
    if reason := site_database.missing() or rds_members.missing():
        raise common.Unavailable(reason)
    with common.scratch("database") as path, site_database.running(path) as site:
        figures = [*pauses(site, rounds or ROUNDS), *throughput(site, rounds or ROUNDS), ("available_ms", time_to_available(site))]
    return {f"database_{name}": value for name, value in figures}
