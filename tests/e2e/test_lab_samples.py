"""All shipped scenarios parse and are listed, and a few are run. tests/nightly runs them all."""
import os
import re
import subprocess

import pytest

from harness import CAIS, HANG_S, ROOT, processes_naming, without_deadlines

EXPECTED_EVENTS = {"core.failed"}  # On a dead disk.
SAMPLES = ROOT / "docs" / "samples"
ALL = sorted(SAMPLES.rglob("*.lab"))


def run(directory, *files, **variables):
    done = subprocess.run([CAIS, "lab", "run", *files], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3 * HANG_S,
                          env={**os.environ, "TMPDIR": str(directory), **variables})
    assert processes_naming(str(directory)) == []
    return done


def test_each_is_listed_with_its_first_sentence():
    listed = re.findall(r"^\| \[[\w-]+\]\((\S+\.lab)\) \| (.*\.) \|$", (SAMPLES / "README.md").read_text(), re.M)
    there = [(str(path.relative_to(SAMPLES)), path.read_text().splitlines()[0].removeprefix("# ")) for path in ALL
             if path.parent.name != "gallery"]  # Its guide lists those.
    assert sorted(listed) == sorted(there)
    assert len(there) >= 20


def test_all_can_be_read(tmp_path):
    """A run reports every file that has an error, and then runs none."""
    (tmp_path / "wrong.lab").write_text("nonsense\n")
    done = run(tmp_path, *ALL, tmp_path / "wrong.lab", ROOT / "tests" / "bench" / "chaos.lab")
    assert (done.returncode, done.stdout) == (2, "")
    assert ["wrong.lab: line 1" in line for line in done.stderr.splitlines()] == [True], done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("name", ["gray-leader", "dead-disk", "database-zone-lost", "database-waits"])
def test_it_holds(tmp_path, name):
    (tmp_path / f"{name}.lab").write_text(without_deadlines((SAMPLES / "scenarios" / f"{name}.lab").read_text()))
    done = run(tmp_path, tmp_path / f"{name}.lab")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.slow
def test_an_unhealthy_task_is_stopped_though_its_replacement_is_unhealthy_too(tmp_path):
    """The core of cascading-restart.lab, without the service whose health check must never fail, as it could on a busy machine."""
    (tmp_path / "scenario.lab").write_text(without_deadlines("""
        managers 1; zones 1; workers 1
        service back count 1
        wait until every task of back answers within 60s
        service deep count 1 calls back health-check /
        wait until deep stable within 60s
        pause back
        wait until some task of deep restarted within 2min
        """))
    done = run(tmp_path, tmp_path / "scenario.lab")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.slow
@pytest.mark.limits_data
def test_a_sample_has_memory_for_many_calls_that_wait_also_without_control_groups(tmp_path):
    (tmp_path / "scenario.lab").write_text(without_deadlines("""
        managers 1; zones 1; workers 1
        service back count 1
        service front count 1 calls back
        wait until every service stable within 60s
        load front 1/s
        pause back
        load front 100/s
        wait 2s
        expect no task restarted
        """))
    done = run(tmp_path, tmp_path / "scenario.lab", CAIS_CGROUP="off")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.slow
def test_the_workers_beyond_the_first_hundred_are_started_too(tmp_path):
    """thundering-herd.lab needs this."""
    (tmp_path / "scenario.lab").write_text("managers 1; workers 103; runtime hollow\nwait until every worker connected within 2min\n")
    done = run(tmp_path, tmp_path / "scenario.lab")
    assert "yes: 103 of 103 are connected" in done.stdout, done.stdout + done.stderr
