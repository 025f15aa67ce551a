"""The program of a replicated DB instance's members, with real PostgreSQL servers and without Cais (rds_members.py).

The tests share three members. Each starts and ends with a primary and two standbys.
"""
import concurrent.futures
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess

import psycopg2
import pytest

import rds_members
from harness import wait_until
from rds_members import PASSWORD, position

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(rds_members.missing()), reason=str(rds_members.missing()))]

LOCAL = "set synchronous_commit = local"
NUMBERS = itertools.count()
POSTMASTER, SERVER = "--cluster_name", "member-"


@pytest.fixture(scope="module")
def started():
    group = rds_members.Group()
    try:
        group.start()
        group.primary.sql("create table numbers (n int)")
        group.written = set()
        yield group
    finally:
        group.close()


def write(group):
    number = next(NUMBERS)
    group.primary.sql(f"insert into numbers values ({number})")
    group.written.add(number)


@pytest.fixture
def group(started):
    write(started)
    yield started
    started.wait_serving()
    write(started)
    assert set(started.primary.sql("select n from numbers")) == started.written


def switch_to(group, member):
    group.fence(planned=True)
    group.appoint(member)
    group.wait_serving()


def restart(member, *options):
    """Restart a member with further options."""
    member.stop(signal.SIGTERM)
    member.options += options
    member.start()
    del member.options[len(member.options) - len(options):]
    member.group.wait_serving()


def diverge(group):
    """Elect another primary, and return the old one, which is stopped and has a record of its own."""
    old, others = group.primary, group.standbys()
    group.appoint(group.fence(others)[0], others)
    old.sql(LOCAL, "insert into numbers values (-1)")
    old.stop()
    return old


def assert_commits_wait(primary):
    """Start a commit, and return its future once it waits for a standby."""
    commit = concurrent.futures.ThreadPoolExecutor(1).submit(primary.sql, "insert into numbers values (-1)")
    wait_until("the commit waits", lambda: commit.done() or primary.sql("select 1 from pg_stat_activity where wait_event = 'SyncRep'"))
    assert not commit.done()
    return commit


def test_a_switchover_leaves_equal_logs_and_needs_no_repair(group):
    old, new = group.primary, group.standbys()[0]
    server = new.processes(POSTMASTER)
    with old.logging() as logged:
        group.term += 3
        assert len({position(member.report()) for member in group.fence(planned=True)}) == 1
        group.appoint(new)
        group.wait_serving()
        assert "rewinding" not in logged() and "copying" not in logged()
    assert new.processes(POSTMASTER) == server, "a standby is promoted without a restart"
    with pytest.raises(psycopg2.OperationalError, match="the database system is"):
        old.sql("select 1")


def test_a_deposed_primary_acknowledges_nothing_and_is_rewound(group):
    old, others = group.primary, group.standbys()
    identity = old.report()["id"]
    group.appoint(group.fence(others)[0], others)
    commit = assert_commits_wait(old)
    write(group)
    with old.logging() as logged:
        old.send(group.order)
        old.wait("standby", id=identity)
        assert "rewinding from member" in logged() and "copying" not in logged()
    assert isinstance(commit.exception(), psycopg2.Error)
    switch_to(group, old)


def test_a_frozen_or_restarted_standby_reports_its_whole_log(group):
    ahead, behind = group.standbys()
    behind.stop()
    ahead.kill(": startup", signal.SIGSTOP)
    write(group)
    flushed = group.primary.sql("select pg_current_wal_flush_lsn()")[0]
    old = group.primary
    old.stop()
    ahead.kill(SERVER, signal.SIGSTOP)
    ahead.wait("waiting")
    behind.start()
    assert group.fence() == [ahead, behind]
    voted = position(ahead.report())
    assert position({"timeline": group.term - 1, "lsn": flushed})[1] - voted[1] < 200
    ahead.stop()
    ahead.start(order="")
    assert position(ahead.wait("fenced")) == voted
    group.appoint(ahead)
    old.start()


def test_a_crashed_primary_restarts_without_an_order_and_ignores_a_stale_one(group):
    primary, term = group.primary, group.term
    with primary.logging() as logged:
        primary.kill(POSTMASTER, signal.SIGKILL)
        wait_until("it has restarted", lambda: "state=primary" in logged().partition("state=starting")[2])
    write(group)
    assert primary.stop(signal.SIGTERM) == 0
    assert "database system is shut down" in primary.log.read_text()[-200:]
    primary.start(order=f"term={term} primary=none voters={group.voters}")
    primary.wait("primary", timeline=str(term))


def test_settings_that_would_undo_the_replication_are_refused(group):
    with pytest.raises(psycopg2.Error, match="ALTER SYSTEM is not allowed|postgresql.auto.conf.tmp"):
        group.primary.sql("alter system set synchronous_standby_names = ''")
    member = group.standbys()[0]
    member.stop()
    done = subprocess.run(**member.command("--Synchronous_Commit=off"), capture_output=True, text=True)
    assert done.returncode == 1 and "sets Synchronous_Commit itself: reset it in the parameter group" in done.stderr
    command = member.command()
    done = subprocess.run(**command | {"env": command["env"] | {"PATH": "/nonexistent"}}, capture_output=True, text=True)
    assert done.returncode == 1 and "the image has no postgres" in done.stderr and "rds-image-postgres" in done.stderr
    member.start()


def test_a_rolling_change_lowers_a_limit_and_sets_the_password_once(group):
    first, second = group.standbys()
    old = group.primary
    first.stop(signal.SIGTERM)
    first.options.append("--max_connections=7")
    first.variables |= {"RDS_PASSWORD": "the second", "RDS_PASSWORD_VERSION": "second", "RDS_GENERATION": "2"}
    first.start()
    group.wait_serving()
    switch_to(group, first)
    assert first.sql("show max_connections", password="the second") == ["7"]
    switch_to(group, old)
    old.sql("alter role postgres password '%s'" % PASSWORD.replace("'", "''"), password="the second")
    switch_to(group, first)
    assert "the second" not in "".join(member.log.read_text() for member in (old, first, second))
    first.options.pop()
    first.variables |= {name: second.variables[name] for name in ("RDS_PASSWORD", "RDS_PASSWORD_VERSION", "RDS_GENERATION")}
    restart(first)


def test_a_new_disk_is_copied_and_counts_only_as_a_voter(group):
    replaced, other = group.standbys()
    identity = replaced.report()["id"]
    replaced.stop()
    shutil.rmtree(replaced.volume)
    replaced.volume.mkdir()
    replaced.start()
    assert replaced.wait("standby")["id"] != identity
    other.stop()
    group.primary.wait("primary", acks="")
    commit = assert_commits_wait(group.primary)
    other.start()
    commit.result()
    group.primary.sql("delete from numbers where n = -1")
    other.wait("standby")
    group.admit()
    switch_to(group, replaced)


def test_an_absent_member_costs_bounded_space_and_is_copied_again(group):
    primary, absent = group.primary, group.standbys()[0]
    primary.stop(signal.SIGTERM)
    primary.options += ["--wal_keep_size=16MB"]
    primary.start()
    group.wait_serving()
    identity = absent.report()["id"]
    absent.stop()
    (needed,) = primary.sql("select pg_walfile_name(pg_current_wal_lsn())")
    for _ in range(4):
        write(group)
        primary.sql("select pg_switch_wal()", "checkpoint")
    assert not (primary.data / "pg_wal" / needed).exists()
    primary.options.pop()
    with absent.logging() as logged:
        absent.start()
        absent.wait("standby", id=identity)
        assert "copying from member" in logged()
    switch_to(group, absent)


def test_a_promotion_that_no_one_saw_is_undone(group):
    """The elected member promotes and fails. Its timeline is higher than the others', and is not the next primary's parent."""
    lost, others = group.standbys()[0], [group.primary, group.standbys()[1]]
    group.fence(planned=True)
    group.appoint(lost, [lost])
    lost.sql(LOCAL, "insert into numbers values (-1)")
    lost.stop()
    group.elect()
    write(group)
    lost.start()
    group.wait_serving()
    assert group.primary in others
    switch_to(group, lost)


def test_a_partly_received_timeline_does_not_hide_the_end_of_its_parent(group):
    """A standby gets a new timeline's first segment from its start, which repeats records that the standby has."""
    member, old = group.standbys()[0], group.term
    group.fence(planned=True)
    voted = member.report()
    member.stop()
    segment = f"{position(voted)[1] >> 32:08X}{position(voted)[1] >> 24 & 255:08X}"
    half = (position(voted)[1] & 0xffffff) // 2
    wal = member.data / "pg_wal"
    (wal / f"{group.term:08X}{segment}").write_bytes((wal / f"{old:08X}{segment}").read_bytes()[:half].ljust(1 << 24, b"\0"))
    (wal / f"{group.term:08X}.history").write_text(f"{old}\t{voted['lsn']}\tno reason\n")
    member.start()
    assert position(member.wait("fenced")) == position(voted)
    switch_to(group, member)


def test_a_hanging_repair_delays_no_fence_and_does_not_vote(group):
    others = group.standbys()
    old = diverge(group)
    with old.wrapping("pg_rewind", "exec sleep 1000"):
        old.start()
    wait_until("the rewind hangs", lambda: old.processes("sleep\0001000"), bound=60)
    group.fence(others)
    old.send(group.order)
    old.wait("rewinding")
    assert not old.processes("sleep\0001000")
    old.stop()
    old.start()
    old.wait("rewinding")
    group.appoint(group.fence(others)[0])
    group.wait_serving()
    switch_to(group, old)


def test_a_frozen_primary_is_noticed_and_fenced(group):
    group.primary.kill(SERVER, signal.SIGSTOP)
    for member in group.standbys():
        member.wait("waiting")
    group.elect()


@pytest.mark.skipif(not shutil.which("strace"), reason="no strace")
def test_a_primary_whose_log_cannot_be_synced_reports_that(group):
    primary = group.primary
    with primary.connect() as connection, concurrent.futures.ThreadPoolExecutor(1) as thread:
        (backend,) = primary.processes(" postgres postgres 127.")
        with subprocess.Popen(["strace", "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=600s", "-p", str(backend)],
                              stderr=subprocess.PIPE, text=True) as tracer:
            assert "attached" in tracer.stderr.readline()
            commit = thread.submit(connection.cursor().execute, "select pg_logical_emit_message(true, '', '')")
            try:
                primary.wait("starting", problem="unresponsive")
            finally:
                tracer.kill()
        commit.result()


def test_a_standby_verifies_the_primary_unless_the_order_names_another_authority(group):
    member = group.standbys()[0]

    def restart_with(certificate):
        member.stop()
        member.variables |= certificate
        member.start()

    with member.logging() as logged:
        restart_with(rds_members.certificate("ours"))
        wait_until("it refuses the primary", lambda: "certificate verify failed" in logged())
    assert member.report()["state"] != "standby"
    restart_with(rds_members.certificate("newer"))
    member.wait("standby")
    restart_with(group.certificate)


def test_the_vote_is_the_last_record_that_pg_waldump_reads(group):
    """The log ends after a record that spans three segments, and with a switch of the segment."""
    for statement in ("select pg_logical_emit_message(true, '', repeat('x', 40000000))", "select pg_switch_wal()"):
        old, standbys = group.primary, group.standbys()
        (first,) = old.sql("select pg_current_wal_flush_lsn()")
        old.sql(statement)
        (flushed,) = old.sql("select pg_current_wal_flush_lsn()")
        wait_until("both have it", lambda: old.sql(f"select count(*) from pg_stat_replication where flush_lsn >= '{flushed}'") == [2])
        old.stop()
        for member in group.fence(standbys):
            dump = subprocess.run([rds_members.PROGRAMS / "pg_waldump", "-p", member.data / "pg_wal", "-t", member.report()["timeline"], "-s", first],
                                  capture_output=True, text=True).stdout
            assert position(member.report()) == position(member.report() | {"lsn": re.findall(r"lsn: (\w+/\w+), prev", dump)[-1]})
        group.appoint(group.fence(standbys)[0])
        old.start()
        group.wait_serving()


def test_a_slow_start_is_not_interrupted_and_is_reported(group):
    member = group.standbys()[0]
    member.stop()
    group.fence(planned=True)
    group.appoint(group.standbys()[0])
    with member.wrapping("postgres", 'case $1 in --cluster_name*) sleep 13 ;; esac; exec $real "$@"'), member.logging() as logged:
        member.start()
        member.wait("waiting", activity="connecting")
        member.wait("standby")
        assert logged().count("starting PostgreSQL") == 1


def test_a_copy_reports_its_progress(group):
    member = group.standbys()[0]
    member.stop()
    shutil.rmtree(member.volume / "live")
    with member.wrapping("pg_basebackup", 'exec $real --max-rate=1M "$@"'):
        member.start()
    wait_until("it has copied a part", lambda: int(member.report().get("percent", 0)) > 0)
    assert member.report()["activity"] == "copying" and "advanced" in member.report()
    member.stop()
    member.start()


def test_a_former_primary_drops_its_slots_and_a_copy_needs_none(group):
    """PostgreSQL 17 does not start a standby that has a logical slot."""
    old, new, copied = group.primary, *group.standbys()
    restart(old, "--wal_level=logical", "--max_replication_slots=2")
    old.sql("select pg_create_logical_replication_slot('consumer', 'pgoutput')", "select pg_create_physical_replication_slot('reader', true)")
    copied.stop()
    shutil.rmtree(copied.volume / "live")
    copied.start()
    copied.wait("standby")
    switch_to(group, new)
    assert not list((old.data / "pg_replslot").iterdir())


@pytest.mark.parametrize("statement", [
    "alter role rdsadmin password 'that of a dump' valid until '2001-01-01'",
    "alter role rdsadmin nologin",
    "alter role rdsadmin set session_preload_libraries = missing",
    "alter role rdsadmin rename to other",
    "alter database rdsadmin allow_connections false",
    "drop database rdsadmin with (force)"])
def test_the_members_role_and_database_are_restored(group, statement):
    group.primary.sql(statement)
    member = group.standbys()[0]
    restart(member)
    switch_to(group, member)


def test_a_role_that_cannot_log_in_after_a_failover_is_restored(group):
    old = group.primary
    program = old.processes()[0]
    jobs = [pid for pid in old.processes("cais-member") if pid != program]
    for pid in jobs:
        os.kill(pid, signal.SIGSTOP)
    old.sql("alter role rdsadmin nologin password null")
    with group.standbys()[0].logging() as logged:
        switch_to(group, group.standbys()[0])
        assert "has lost its rights" in logged()


def test_a_former_primary_returns_and_the_log_is_archived_while_clients_have_all_connections(group):
    for member in group.standbys():
        restart(member, "--max_connections=5")
    old = diverge(group)
    with contextlib.ExitStack() as pool:
        with pytest.raises(psycopg2.OperationalError, match="too many clients"):
            for _ in range(6):
                pool.enter_context(group.primary.connect())
        old.start()
        old.wait("standby")
        group.primary.run_script("archive", "first")
        assert list((group.primary.volume / "archive").glob("0*.0"))
    for member in group.running():
        restart(member)


def test_settings_of_recovery_and_archiving_in_the_data_have_no_effect(group):
    member = group.standbys()[0]
    member.stop()
    with (member.data / "postgresql.conf").open("a") as file:
        file.write("Recovery_Target_Time = '2125-03-01 12:00:00+00'\nrecovery_min_apply_delay = 1d\nwal_level = minimal\n"
                   "archive_mode = on\narchive_command = 'false'\nrestore_command = 'exit 200'\n")
    with (member.data / "postgresql.auto.conf").open("a") as file:
        file.write("Synchronous_Standby_Names = ''\nmax_wal_senders = '0'\nwork_mem = '5MB'\n")
    member.start()
    member.wait("standby")
    switch_to(group, member)
    assert member.sql("show archive_mode") == ["off"] and member.sql("show work_mem") == ["5MB"]


def test_a_tablespace_is_refused(group):
    place = group.primary.root / "tmp/space"
    place.mkdir()
    shutil.chown(place, "postgres")
    with pytest.raises(psycopg2.Error, match="pg_tblspc.*Permission denied"):
        group.primary.sql(f"create tablespace history location '{place}'")


def test_the_server_also_listens_on_the_socket_of_the_image(group):
    assert group.primary.sql("select 1", host=str(group.primary.root / "var/run/postgresql"), user="rdsadmin") == [1]


def test_a_snapshot_starts_another_group_that_requires_tls(group):
    """The snapshot has a later timeline, and other passwords."""
    restored = rds_members.Group()
    try:
        group.primary.run_script("back_up")
        first = restored.members[0]
        shutil.move(group.primary.volume / "backup", first.volume)
        first.run_script("populate", "snapshot")
        for member in restored.members:
            member.options.append("--rds.force_ssl=1")
            member.variables |= {"RDS_ORIGIN": "snapshot", "RDS_REPLICATION_PASSWORD": "other", "RDS_PASSWORD": "restored"}
        restored.start()
        assert restored.term == group.term + 1
        assert set(restored.primary.sql("select n from numbers", password="restored")) == group.written
        with pytest.raises(psycopg2.OperationalError, match="no pg_hba.conf entry"):
            restored.primary.sql("select 1", password="restored", sslmode="disable")
    finally:
        restored.close()
