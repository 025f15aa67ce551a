"""The operations of a user's load command, their checks, waiting for a task's output, and the logs of a failed run."""
import json
import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ET

import pytest

from harness import CAIS, HANG_S, ROOT, without_deadlines

LAB = ("--managers", "1", "--zones", "2", "--workers", "2", "--runtime", "process")
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(ROOT / "server/lab/python"), "PYTHONDONTWRITEBYTECODE": "1"}

# The store forgets everything once the file `forget` appears.
CLIENT = """import os
from cais_lab import add_numbers
stored = []
def read():
    if os.path.exists("forget"):
        stored.clear()
    return stored
print("an ordinary line")
add_numbers(stored.append, read)
"""
TALKER = """trap 'echo "the pool is" "exhausted; #$CAIS_MEMBER" >&2; exit 1' USR1
echo $$ >pid$CAIS_MEMBER
echo started
while :; do sleep 0.05; done
"""


def play(lab, directory, text, *words):
    """Exactly the lines that end with `# no` must fail. Returns the output and the scenario's result."""
    (directory / "a.lab").write_text(without_deadlines(text))
    done = subprocess.run([CAIS, "lab", "run", "--dir", lab.directory, "a.lab", "--json-file", "r.json", *words], cwd=directory,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=4 * HANG_S, env=ENVIRONMENT)
    assert done.stderr == ""
    [result] = json.loads((directory / "r.json").read_text())["scenarios"]
    wanted = [number for number, line in enumerate(text.split("\n"), 1) if line.endswith("# no")]
    assert [one["line"] for one in result["statements"] if one["outcome"] == "failed"] == wanted, done.stdout
    return done.stdout, result


def test_the_helper_prints_jepsens_terms():
    done = subprocess.run([sys.executable, "-c", """from cais_lab import operation
with operation("add", 1, key="k") as added: pass
with operation("add", 2) as unknown: raise TimeoutError("late")
with operation("add", 3, fails=(ConnectionRefusedError,)): raise ConnectionRefusedError()
with operation("cas", (1, 2)) as refused: refused.fail()
with operation("read"): raise TimeoutError()
with operation("read") as read: read.value = {b"x"}
assert added.ok and not unknown.ok and not refused.ok
with operation("add", 4): raise SystemExit(7)
"""], env=ENVIRONMENT, capture_output=True, text=True)
    lines = list(map(json.loads, done.stdout.splitlines()))
    assert done.returncode == 7 and len({line["process"] for line in lines}) == 7 and lines[0]["key"] == "k"
    assert [(line["type"], line["process"]) for line in lines[::2]] == [("invoke", line["process"]) for line in lines[1::2]]
    assert [(line["type"], line["value"], "error" in line) for line in lines[1::2]] == [
        ("ok", 1, False), ("info", 2, True), ("fail", 3, True), ("fail", [1, 2], False), ("fail", None, True), ("ok", ["x"], False),
        ("info", 4, True)]


def test_a_lost_write_fails_and_the_logs_of_all_tasks_are_kept(lab, tmp_path):
    (tmp_path / "client.py").write_text(CLIENT)
    (tmp_path / "talker").write_text(TALKER)
    output, result = play(lab, tmp_path, """
        service db count 2 members watch off runs A='b c' exec sh talker
        wait until member 1 of db prints started
        wait until member 0 of db printed started
        wait until db running 2; load db command python3 client.py
        wait until db completes 5 operations
        expect db kept its writes; expect db did nothing twice
        expect command touch forget && kill -USR1 $(cat pid1)
        expect db printed 'exhausted; #1' within 1min; wait until db completes 2 operations
        expect member 0 of db printed exhausted   # no
        expect db kept its writes                 # no
        """, "--report", "r.html")
    assert result["verdict"] == "failed" and "| an ordinary line" in output and '"invoke"' not in output
    assert re.search(r"lost (\d+) of \1 acknowledged writes, .* the first is add \d+ \(ok, .* missing from read \[\]", output), output
    assert {circle.get("class") for circle in ET.parse(tmp_path / "r.html").findall(".//{*}circle")} >= {"ok", "blamed"}

    assert result["logs"] == "r-logs/1-a" and "the logs are in r-logs/1-a\n" in output
    [log] = (tmp_path / result["logs"]).glob("db.1.w?.*.stderr.log")
    assert f"task {log.name.split('.')[3]} printed it" in output  # The ids of one minute start alike.
    assert log.read_text() == "the pool is exhausted; #1\n"
    assert [path.read_text() for path in (tmp_path / result["logs"]).glob("db.0.*")] == ["started\n"]
    operations = list(map(json.loads, (tmp_path / result["logs"] / "db.operations.jsonl").read_text().splitlines()))
    assert operations[0]["isBlamed"] and sum(one["type"] == "ok" for one in operations) == result["services"][0]["operations"]["ok"]

    assert play(lab, tmp_path, "expect leader")[1]["logs"] is None
    assert not (tmp_path / "r-logs").exists()


@pytest.mark.slow
def test_old_evidence_does_not_count(lab, tmp_path):
    (tmp_path / "once.py").write_text("""from cais_lab import operation
with operation("write", 1): pass
with operation("read") as read: read.value = 1
""")
    output, _ = play(lab, tmp_path, """
        service kv count 1 watch off runs sh -c 'echo ready; exec sleep 600'
        wait until kv prints ready
        expect kv prints ready within 300ms   # no
        load kv command python3 once.py
        expect kv linearizable; expect kv kept its writes
        kill one of kv
        expect kv linearizable                # no
        expect kv kept its writes             # no
        expect kv completes 1 operation       # no
        expect kv did nothing twice           # no
        load kv command python3 once.py
        expect kv linearizable; expect kv kept its writes
        load kv command python3 once.py | tail -n 1 && printf 'no newline'
        expect kv completes 1 operation       # no
        load kv command yes | head -c 20M && touch flooded   # no
        wait until command test -e flooded
        """)
    assert "no load command is running" in output and "must follow an `invoke`" in output
    assert "| no newline" in output and "wrote more than 16 MiB" in output
