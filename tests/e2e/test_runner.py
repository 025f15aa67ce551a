"""The runner behind tests/run ends its commands when it is stopped. They have their own sessions, so nothing else does."""
import os
import pathlib
import signal
import subprocess
import sys

import pytest

import harness

# SIGINT is ignored, as in a background job of a script.
SCRIPT = """
import pathlib, signal, sys
import runner
signal.signal(signal.SIGINT, signal.SIG_IGN)
signal.signal(signal.SIGHUP, signal.SIG_DFL)
with runner.Run(pathlib.Path(sys.argv[1])).running("sleep", ["sleep", 120]) as child:
    print(child.pid, flush=True)
    sys.stdin.read()
"""
SUITE = """
import pathlib, sys
import runner
run = runner.Run(pathlib.Path(sys.argv[1]))
run.suite("cut short", [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", run.build], "--junitxml", run.count_pytest)
sys.exit(run.summarize())
"""
# On an interrupt, pytest may kill a lane before its fixtures have ended.
KILLED_LANE = """
import os, signal
def test_lane(fresh_lab):
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--spare-workers", "0")
    os.kill(os.getppid(), signal.SIGINT)
    os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGHUP"])
def test_a_signal_ends_the_running_command(tmp_path, name):
    with subprocess.Popen([sys.executable, "-B", "-c", SCRIPT, tmp_path], cwd=pathlib.Path(__file__).parents[1],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as runner:
        pid = next(int(line) for line in runner.stdout if line.strip().isdigit())
        runner.send_signal(signal.Signals[name])
        runner.stdin.close()
        assert runner.wait(60) != 0
    assert not pathlib.Path(f"/proc/{pid}").exists()


def test_an_interrupted_suite_is_summarized_as_failed(tmp_path):
    (tmp_path / "test_cut.py").write_text("def test_first(): pass\ndef test_second(): raise KeyboardInterrupt\n")
    done = subprocess.run([sys.executable, "-B", "-c", SUITE, tmp_path], cwd=pathlib.Path(__file__).parents[1],
                          capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (1, "")
    assert "FAILED: cut short\n" in done.stdout and done.stdout.endswith("1 passed, 1 failed\n")


def test_an_interrupted_run_leaves_no_lab(tmp_path, tmp_path_factory):
    inner = tmp_path_factory.mktemp("in")  # A lab's path must be short.
    (tmp_path / "test_lane.py").write_text(KILLED_LANE)
    done = subprocess.run([sys.executable, "-B", "-m", "pytest", "-p", "no:cacheprovider", "-p", "conftest", "-n1", "--basetemp", inner],
                          cwd=tmp_path, env={**os.environ, "PYTHONPATH": os.path.dirname(__file__), "TMPDIR": str(tmp_path)},
                          capture_output=True, text=True, timeout=3 * harness.HANG_S)
    assert done.returncode == pytest.ExitCode.INTERRUPTED, done.stdout + done.stderr
    assert list(inner.glob("*/*/lab/lab.json"))
    assert harness.processes_naming(f"{inner}/") == []
