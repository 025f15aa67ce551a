"""With default settings, a volume follows drains and shutdowns, survives its machine, and returns to earlier states.

The slow test takes E2E_FAULTS and CAIS_SEED. Use pytest -s to see its progress.
"""
import contextlib
import datetime
import json
import os
import random
import shutil
import sqlite3
import time

import pytest

import advice
import compose
import container_images
import standby_writers
import volume_jobs
import volume_writer
from harness import HANG_S, wait_until
from standby_writers import LAB, Writer, wait_all_back

pytestmark = pytest.mark.skipif(bool(standby_writers.missing()), reason=standby_writers.missing() or "")


@pytest.fixture
def writers(lab):
    """Creates writers, and stops them afterwards."""
    made = []
    yield lambda *words, **tags: made.append(Writer(lab, *words, **tags)) or made[-1]
    wait_all_back(lab)
    for writer in made:
        with contextlib.suppress(writer.ecs.exceptions.ServiceNotFoundException):
            writer.ecs.delete_service(service=writer.name, force=True)


def time_text(seconds):
    return datetime.datetime.fromtimestamp(seconds + 0.0005, datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def last_number(path):
    with contextlib.closing(sqlite3.connect(path / "db")) as db:
        return db.execute("select max(n) from numbers").fetchone()[0]


def states_on(writer, worker, index=0):
    listed = json.loads(writer.cais("volumes", "history", writer.volumes[index], "--json")).get("states", [])
    return [at for kept in listed if kept["worker"] == worker for at in kept["times"]]


def abandoned_states(writer):
    """Return whether each state of the writer's first volume is abandoned."""
    return {line.split()[0]: line.endswith("yes") for line in writer.cais("volumes", "history", writer.volumes[0]).splitlines() if line[0].isdigit()}


def test_a_drain_and_a_shutdown_move_both_volumes_to_another_zone_and_lose_nothing(lab, writers):
    writer = writers("planned")
    writer.wait_copied()
    first, second = writer.worker(), writer.standby()
    assert lab.workers()[first]["zone"] != lab.workers()[second]["zone"]
    writer.drain()
    writer.wait_copied()
    assert (writer.worker(), writer.standby()) == (second, first)
    writer.shut_down()
    assert writer.worker() == first
    assert [lost for lost, _, _ in writer.starts()] == [0, 0]


def test_a_workers_wrong_clock_does_not_misdate_states(lab, writers):
    writer = writers("dated")
    writer.wait_copied()
    worker = writer.worker()
    wait_until("it knows the leader's time", (lab.directory / worker / "leader-clock").exists)
    lab.cais("inject", "clock-ahead", worker, "2h")
    writer.wait_copied()
    lab.cais("heal")
    writer.stop()
    writer.cais("volumes", "remove", "dated-data", "--yes")
    listed = json.loads(writer.cais("volumes", "history", "dated-data", "--json"))["states"]
    assert max(each for kept in listed for each in kept["times"]) <= time.time()


@pytest.mark.skipif(not shutil.which("rsync"), reason="rsync is not installed")
def test_a_move_to_a_third_worker_takes_both_volumes(lab, writers):
    writer = writers("together")
    writer.wait_copied()
    third = next(name for name in lab.workers() if name not in (writer.worker(), writer.standby()))
    assert writer.cais("volumes", "move", "together-data", third).count(f"is moved to {third}") == 2
    writer.wait_writing()
    assert [lost for lost, _, _ in writer.starts()] == [0]


def test_a_service_waits_for_its_dead_machine_until_the_command_that_it_shows(lab, writers):
    writer = writers("asked")
    writer.wait_copied()
    copied = writer.show()["standbyCopy"]["currentAt"]
    worker = writer.cut_power()
    terminal = advice.Terminal(lab.directory)
    terminal.watch("services show asked")
    terminal.show(terminal.follow("restore %s%s`. `cais volumes show %s`"))
    assert writer.starts() == []
    acknowledged = writer.lines()
    assert "may only be cut off" in lab.run_cais("volumes", "restore", "asked-data", "--dir", lab.directory).stderr
    assert terminal.follow("%s with `cais volumes restore %s%s`.").count("is restored to its state") == 2
    writer.wait_moved(worker)
    assert writer.starts()[0][0] <= sum(line.time > copied for line in acknowledged)
    wait_all_back(lab)
    writer.wait_copied()
    assert writer.copies()[worker] == "superseded" and writer.standby() != worker

    def last_on_old_machine(index):
        return max(states_on(writer, worker, index), default=0)

    last = wait_until("the old machine lists its last writes", lambda: (at := last_on_old_machine(1)) > acknowledged[-2].time - 0.05 and
                      at == last_on_old_machine(0) and at)
    assert last < next(line.time for line in writer.lines()[len(acknowledged):] if line.kind == "opened")
    abandoned = abandoned_states(writer)
    assert abandoned[time_text(last)] and not abandoned[min(abandoned)]
    assert last_number(lab.directory / worker / "volumes/asked-data") >= acknowledged[-1].number  # Opening it is a write.
    writer.stop()
    writer.cais("volumes", "restore", "asked-data", "--to", time_text(last))
    assert writer.copies(1)[worker] == "present" and not abandoned_states(writer)[time_text(last)]
    assert last_number(lab.directory / worker / "volumes/asked-data") >= acknowledged[-1].number


def test_the_services_own_advice_and_a_replacement_of_the_machine_continue_from_the_standby_copy(fresh_lab):
    lab = fresh_lab
    lab.up(*LAB)
    writer = Writer(lab, "replaced")
    writer.wait_copied()
    first = wait_until("the standby copy lists a state", lambda: min(states_on(writer, writer.standby()), default=None))
    worker = writer.cut_power()
    terminal = advice.Terminal(lab.directory)
    terminal.watch("services show replaced")
    terminal.follow("%srun `cais volumes restore %s%s`.")
    writer.wait_moved(worker)
    writer.wait_copied()
    wait_until("the new standby copy has the earlier states", lambda: first in states_on(writer, writer.standby()))
    worker = writer.cut_power()

    def refusal(*flags):
        done = lab.run_cais("machines", "replace", worker, *flags, "--dir", lab.directory)
        assert done.returncode == 1 and "is removed" not in done.stdout and writer.copies()[worker] == "present", done.stdout
        return done.stderr

    assert "may only be cut off" in refusal()
    standby = writer.standby()
    writer.cais("workers", "drain", standby)
    assert f'worker "{standby}" is draining' in refusal("--gone")
    writer.cais("workers", "activate", standby)
    assert writer.cais("machines", "replace", worker, "--gone").count("is restored to its state") == 2
    assert writer.copies(0)[standby] == writer.copies(1)[standby] == "present"
    writer.wait_writing()


@pytest.mark.slow
def test_with_two_workers_the_one_that_returns_keeps_the_standby_copy_and_its_newer_data(fresh_lab):
    lab = fresh_lab
    lab.up("--workers", "2", "--runtime", "runc")
    writer = Writer(lab, "two")
    writer.wait_copied()
    worker = writer.cut_power()
    acknowledged = writer.lines()[-1].number
    writer.cais("volumes", "restore", "two-data", "--gone")
    writer.wait_moved(worker)
    wait_all_back(lab)
    writer.wait_copied()
    assert (writer.standby(), writer.copies()[worker]) == (worker, "superseded")
    writer.drain()
    assert writer.worker() == worker and writer.starts()[-1][0] == 0
    aside = writer.show()["lastJob"]["asideName"]
    wait_until("the old data is listed", lambda: aside in writer.cais("volumes", "list"))
    assert acknowledged <= last_number(lab.directory / worker / "volumes" / aside) <= acknowledged + 1
    assert "is deleted" in writer.cais("volumes", "remove", aside, "--yes")
    writer.wait_copied()


@pytest.mark.slow
def test_compose_deletes_the_volume_of_a_lost_worker_and_offers_it_back(lab, tmp_path):
    project = compose.Project(lab, tmp_path / "shop", IMAGE=container_images.make_image(tmp_path / "image", {"Cmd": ["sleep", "1000"]}))
    project.write({"db": {"image": "$IMAGE", "init": True, "volumes": ["data:/data"]}}, volumes={"data": {}})
    terminal = advice.Terminal(lab.directory)

    def volumes(*words):
        return lab.run_cais("volumes", *words, "--json", "--dir", lab.directory)

    def errors(*words):
        process = project.start(*words)
        text = process.communicate(timeout=HANG_S)[1]
        assert process.returncode == 0, text
        return text

    def shown():
        return json.loads(volumes("show", "shop_data").stdout)["volume"]

    project.up()
    project.shell("db", "echo old >/data/file")
    wait_until("it has a standby copy", lambda: shown().get("standby") == "current")
    project.run("down", "--volumes")
    wait_until("it is offered", lambda: "brings it back" in volumes("show", "shop_data").stderr)
    terminal.cais("volumes show shop_data")
    terminal.follow("it was deleted, and `cais volumes restore")
    project.up()
    assert project.shell("db", "cat /data/file") == "old"
    project.run("down", "--volumes")
    wait_until("it is offered", lambda: "brings it back" in volumes("show", "shop_data").stderr)
    terminal.show(errors("up", "-d"))
    assert project.shell("db", "ls /data") == ""
    terminal.follow("name, run `cais volumes restore %s --to %s`", f"--dir {lab.directory}")  # Compose had it in a variable.
    project.up()
    assert project.shell("db", "cat /data/file") == "old"

    worker = next(copy["worker"] for copy in shown()["copies"] if copy["state"] == "present")
    lab.cais("inject", "outage", worker)
    wait_until("it is lost", lambda: any(copy["workerState"] == "lost" for copy in shown()["copies"]))
    assert f"the worker {worker} is not connected, and deletes it when it returns" in errors("down", "--volumes")
    wait_all_back(lab)
    wait_until("it is deleted", lambda: "shop_data" not in compose.volumes(lab))


def test_with_the_tag_a_writer_that_is_cut_off_ends_before_its_successor_starts(lab, writers):
    writer = writers("automatic", failover_after="8")
    writer.wait_copied()
    worker = writer.worker()
    lab.cais("inject", "isolate", worker)
    writer.wait_moved(worker)
    lines = writer.lines()
    second = max(at for at, line in enumerate(lines) if line.kind == "opened")
    assert second > 0 and [line.number for line in lines[second:]] == list(range(lines[second].number, lines[-1].number + 1))


@pytest.mark.slow
def test_an_isolated_worker_gets_no_states_until_it_is_healed(lab, writers):
    writer = writers("isolated")
    writer.wait_copied()
    standby = writer.standby()
    lab.cais("inject", "isolate", standby)
    since = time.time()
    wait_until("a round has timed out", lambda: any(
        "volume.round_failed volume=isolated" in line and "timed out" in line for line in (lab.directory / writer.worker() / "log").read_text().splitlines()))
    assert max(int(path.name) for path in (lab.directory / standby).glob("store/states/isolated-data/*")) < since * 1000
    wait_all_back(lab)
    writer.wait_copied()


def test_a_deleted_volume_comes_back_and_a_return_to_an_earlier_state_can_be_undone(lab, writers):
    def path():
        return lab.directory / writer.worker() / "volumes/undone-data"

    writer = writers("undone")
    writer.wait_copied()
    wait_until("a new volume has a state to return to", lambda: "To return to one" in writer.cais("volumes", "history", "undone-data"))
    writer.stop()
    written = last_number(path())
    writer.cais("volumes", "remove", "undone-data", "--yes")
    wait_until("it is listed as deleted", lambda: any(
        line.startswith("undone-data") and line.endswith("yes") for line in writer.cais("volumes", "history").splitlines()))
    terminal = advice.Terminal(lab.directory)
    terminal.cais("volumes restore undone-data --to 30d")
    assert "To return to one" in terminal.follow("%s: see `cais volumes history %.128s`")
    before_mistake = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    writer.cais("volumes", "restore", "undone-data", "--to", before_mistake)
    assert last_number(path()) == written

    wait_until("a later second has begun", lambda: time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()) > before_mistake)
    (path() / "mistake").touch()
    since = time_text((path() / "mistake").stat().st_ctime - 0.002)
    writer.cais("volumes", "restore", "undone-data", "--to", before_mistake)
    assert not (path() / "mistake").exists() and last_number(path()) == written
    newest = wait_until("the replaced data is listed", lambda: max(
        (state for state, is_abandoned in abandoned_states(writer).items() if is_abandoned and state > since), default=None))
    writer.cais("volumes", "restore", "undone-data", "--to", newest)
    assert (path() / "mistake").exists()


def test_a_group_returns_from_one_instant_whose_name_outlasts_the_removal_of_its_copies(lab, writers):
    def states(volume, ending=""):
        return {line.split()[0] for line in writer.cais("volumes", "history", volume).splitlines() if line[0].isdigit() and line.endswith(ending)}

    def newest_after(before, ending=""):
        def newest():
            data, log = (max(states(volume, ending), default="") for volume in writer.volumes)
            return data == log and data > before and data

        return wait_until("both volumes list the same new state", newest)

    def return_to(state):
        assert writer.cais("volumes", "restore", "paired-data", "--to", state).count(f"is restored to its state of {state}") == 2
        return [(lab.directory / writer.worker() / "volumes" / volume / "last").exists() for volume in writer.volumes]

    writer = writers("paired")
    writer.wait_copied()
    first = writer.worker()
    writer.stop()
    (lab.directory / first / "volumes/paired-log/last").touch()
    written = time.time()
    wait_until("the removals are clearly later", lambda: time.time() > written + 0.2)
    for volume in writer.volumes:
        writer.cais("volumes", "remove", volume, "--yes")
    last = newest_after(time_text(written - 0.05))
    listed = states("paired-data")
    assert return_to(last) == [False, True]

    (lab.directory / writer.worker() / "volumes/paired-data/last").touch()
    written = time.time()
    wait_until("the return is clearly later", lambda: time.time() > written + 0.2)
    assert return_to(last) == [False, True]
    undo = newest_after(time_text(written - 0.05), ending="yes")  # It is abandoned.
    assert return_to(undo) == [True, True]
    assert listed <= states("paired-data")


@pytest.mark.slow
def test_databases_open_without_a_gap_after_seeded_faults_and_lose_commits_only_in_failovers(fresh_lab):
    lab, draw = fresh_lab, random.Random(int(os.environ.get("CAIS_SEED", 1)))
    lab.up(*LAB, "--disks")
    writers = [Writer(lab, engine, engine) for engine in volume_writer.ENGINES if not standby_writers.missing(engine)]

    def destroy(writer):
        homeless = [each for each in writers if each.worker() == writer.worker()]
        worker = writer.cut_power()
        for each in homeless:
            each.cais("volumes", "restore", each.volumes[0], "--gone")
            each.wait_moved(worker)
        return homeless

    faults = {"power cut": lambda writer: writer.cut_power() and None, "destroyed": destroy, "drain": Writer.drain, "shutdown": Writer.shut_down,
              "standby's power cut": lambda writer: lab.cais("inject", "outage", writer.standby()) and None,
              "agent killed": lambda writer: lab.cais("kill", worker := draw.choice([writer.worker(), writer.standby()])) and wait_until(
                  "it is started", lambda: lab.cais("start", worker, check=False).returncode == 0) and None}
    for number in range(int(os.environ.get("E2E_FAULTS", 20))):
        for writer in writers:
            writer.wait_writing()
        for writer in writers:
            wait_until("its copy is current", lambda: all(writer.show(index).get("standby") == "current" for index in (0, 1)))
        counts = [len(writer.starts()) for writer in writers]
        name, victim = draw.choice(sorted(faults)), draw.choice(writers)
        volume_jobs.pause(draw.uniform(0, 1))
        failed_over = faults[name](victim) or []
        wait_all_back(lab)
        for writer, count in zip(writers, counts):
            writer.wait_writing()
            for lost, lost_s, _ in writer.starts()[count:]:
                assert lost_s <= 30 if writer in failed_over else lost == 0, f"fault {number}, {name}: {writer.name} lost {lost} commits"
            writer.remove_old_copies()
        print(f"{number}: {name} of {victim.name}: {victim.starts()[counts[writers.index(victim)]:]}", flush=True)
