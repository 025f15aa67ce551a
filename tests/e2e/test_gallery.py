"""The gallery of real systems: docs/guides/gallery.md. Only etcd's power cut runs without E2E_SLOW=1."""
import json
import os
import re
import shutil
import subprocess
import sys
import textwrap

import pytest

from harness import CAIS, HANG_S, ROOT, processes_naming, without_deadlines

GALLERY = ROOT / "docs/samples/gallery"
PATH = f"{os.environ['PATH']}:/usr/sbin:{os.environ.get('E2E_MONGODB', ROOT / 'build/mongodb')}/bin"
LOST = r"lost \d+ of \d+ acknowledged writes"
# For each passing scenario: its twin, the words in which they differ, the program that they need, and the twin's finding.
PAIRS = {
    "etcd": ("etcd-no-fsync", ("etcd.sh", "etcd.sh --unsafe-no-fsync"), "etcd", LOST),
    "etcd-register": ("etcd-stale-reads", ("command ./", "command STALE=1 ./"), "etcd", r"no order explains .*read \d+"),
    "patroni": ("patroni-async", ("SYNCHRONOUS=true", "SYNCHRONOUS=false"), "patroni", LOST),
    "redis": ("redis-no-wait", ("WAIT=1 ", ""), "redis-server", LOST),
    "nats": ("nats-power", ("kill nats", "outage nats; heal"), "nats-server", LOST),
    "mongo": ("mongo-w1", ("W=majority", "W=1"), "mongod", LOST),
}


def statements(name):
    return (GALLERY / f"{name}.lab").read_text().partition("\n")[2]


def play(system, name, directory):
    if system != "etcd" and not os.environ.get("E2E_SLOW"):
        pytest.skip("takes minutes: set E2E_SLOW=1")
    if not shutil.which(PAIRS[system][2], path=PATH):
        pytest.skip(f"needs {PAIRS[system][2]}: see docs/guides/gallery.md")
    file = shutil.copytree(GALLERY, directory / "gallery") / f"{name}.lab"
    file.write_text(without_deadlines(file.read_text()))
    done = subprocess.run([CAIS, "lab", "run", "--json-file", directory / "report.json", file], stdin=subprocess.DEVNULL,
                          timeout=8 * HANG_S, env={**os.environ, "TMPDIR": str(directory), "PATH": PATH, "PYTHONPATH": str(ROOT / "server/lab/python")})
    assert processes_naming(str(directory)) == []
    return done.returncode, json.loads((directory / "report.json").read_text())["scenarios"][0]


@pytest.mark.parametrize("system", PAIRS)
def test_twins_differ_in_one_setting(system):
    twin, change, *_ = PAIRS[system]
    assert statements(system).replace(*change) == statements(twin) != statements(system)


def test_the_guide_shows_the_shipped_scenario():
    assert textwrap.indent(statements("etcd"), "    ") in (ROOT / "docs/guides/gallery.md").read_text()


@pytest.mark.parametrize("count, stored, error", [
    (0, "set()", "only 0 writes"), (100, "set(range(1, 200))", "lost 1 of 100"), (100, "1 / 0", "ZeroDivisionError")])
def test_the_checker_needs_evidence(tmp_path, count, stored, error):
    (tmp_path / "acknowledged").write_text("".join(f"{number}\n" for number in range(count)))
    done = subprocess.run([sys.executable, "-Bc", f"import writes; writes.check(lambda: {stored})"], cwd=GALLERY,
                          env={"CAIS_LAB_DIR": str(tmp_path)}, capture_output=True, text=True)
    assert done.returncode == 1 and error in done.stderr


@pytest.mark.parametrize("system", PAIRS)
def test_the_safe_setting_passes(system, tmp_path):
    status, result = play(system, system, tmp_path)
    assert (status, result["verdict"]) == (0, "held")


@pytest.mark.parametrize("system", PAIRS)
def test_the_unsafe_setting_is_found_out(system, tmp_path):
    status, result = play(system, PAIRS[system][0], tmp_path)
    if system in ("etcd", "nats") and result["failed"] == 0 and json.dumps(result["statements"]).count("of unsynced pages") < 3:
        pytest.skip(f"the lab has no disks, or the kernel had just written one back: {result['summary']}")
    finding = "\n".join(line["text"] for one in result["statements"] for line in one["said"] if line["kind"] == "failed")
    assert status == 1
    assert all(one["outcome"] != "failed" for one in result["statements"] if one["line"] <= result["faults"][0]["line"])
    if system == "etcd" and "no member accepted" in finding:
        pytest.skip("the power cut has left etcd unable to serve, so its losses cannot be listed")
    assert re.search(PAIRS[system][3], finding)
