"""A scenario does not end with a plain pass while its application is broken, or was spared by the faults."""
import json
import os
import re
import subprocess

from harness import CAIS, HANG_S, without_deadlines

SMALL = "managers 1; zones 2; workers 2; runtime process"


def play(directory, text, *words):
    """Exactly the lines that end with `# no` must fail. Returns the exit status, the output and the scenario's result."""
    (directory / "a.lab").write_text(SMALL + without_deadlines(text))
    done = subprocess.run([CAIS, "lab", "run", "a.lab", "--json-file", "r.json", *words], cwd=directory, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=4 * HANG_S, env={**os.environ, "TMPDIR": str(directory)})
    assert done.stderr == ""
    [result] = json.loads((directory / "r.json").read_text())["scenarios"]
    wanted = [number for number, line in enumerate(text.split("\n"), 1) if line.endswith("# no")]
    assert [one["line"] for one in result["statements"] if one["outcome"] == "failed"] == wanted, done.stdout
    return done.returncode, done.stdout, result


def test_only_an_expected_rollback_is_stable(tmp_path):
    status, output, _ = play(tmp_path, """
        service web count 1; service known count 1
        wait until every service stable
        deploy web runs cat missing.py; deploy known runs false
        wait until web stable within 60min      # no
        wait until known stable within 2min; wait until known rolled back
        expect every service stable             # no
        deploy web
        wait until every service stable
        """)
    assert status == 1
    assert re.search(r"NO: .*web:2 failed and was rolled back; .*missing\.py", output), output
