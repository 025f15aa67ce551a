"""The state, backups and programs of released versions."""
import json
import lzma
import math
import os
import shutil
import subprocess
import sys
import time

import pytest

import harness
import managers

TOOLS = harness.ROOT / "tests" / "released"
BUILD_S = 3600
SKIPPED = 77
LONG_TAIL = 2000  # Entries.


def by_version(path):
    return [int(part) for part in path.name.split(".")]


RELEASES = sorted((path.parent for path in TOOLS.glob("*/commit")), key=by_version)
PREVIOUS = RELEASES[-1]  # The only one that this version serves beside.


def tool(name, *words, **environment):
    return subprocess.run([sys.executable, "-B", TOOLS / name, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=600 * harness.SLOWDOWN, env={**os.environ, **environment})


def load(record):
    return json.loads(lzma.decompress(record.read_bytes()))


def stored(kind):
    """The states of this kind, from all releases that have one."""
    return [release / kind for release in RELEASES if (release / kind).exists()]


def name_of(state):
    return str(state.relative_to(TOOLS))


def unpack(state, path):
    subprocess.run(["tar", "--numeric-owner", "-xpf", next(state.glob("*.tar.*")), "-C", path], check=True, timeout=harness.HANG_S)


def clock_variables(ahead_s):
    """With these, a program's clock is that far ahead."""
    return {"LD_PRELOAD": str(harness.CAIS.parent / "tests" / "libcrash_clock.so"), "CAIS_CLOCK_AHEAD_S": str(ahead_s)}


def program(version=PREVIOUS.name):
    """The `cais` of a released version."""
    done = subprocess.run([TOOLS / "build", harness.CAIS.parent.parent / "released", version], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=BUILD_S)
    if done.returncode == SKIPPED:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


class State(managers.Managers):
    """A cluster that continues from a stored manager. Its clocks are set to that time, so that nothing has expired."""

    def __init__(self, path, source):
        super().__init__(path)
        told = json.loads((source / "cluster.json").read_text())
        self.source = source
        self.release = TOOLS / source.relative_to(TOOLS).parts[0]
        self.level = told["level"]
        self.disk_key = []
        self.signing = []
        self.more = ["--worker-lost-ms", 3600000]  # Its workers are gone, but their tasks must stay.
        self.ahead_s = told["recorded"] - int(time.time())
        self.requests = source / "expected.json.xz"
        self.differences = [self.release / "differences.txt", TOOLS / "ended-jobs.txt"]
        if told.get("encrypted"):
            self.disk_key = ["--disk-key", self.private_key(self.release)]

    def environment_of(self, name):
        return {**super().environment_of(name), **clock_variables(self.ahead_s)}

    def words(self, name, *more):
        return super().words(name, *self.disk_key, *more)

    def private_key(self, release):
        """A release's passphrase, with the mode that `cais` demands and git does not keep."""
        key = shutil.copyfile(release / "backup.key", self.path / "backup.key")
        key.chmod(0o600)
        return key

    def unpack(self):
        unpack(self.source, self.path)
        (self.path / "k1").rename(self.path / "m1")

    def tail(self, name):
        """The indexes of the entries that a manager which is not running has yet to apply."""
        done = harness.Lab.run_cais("storage", "check", "--json", self.path / name, *self.disk_key)
        found = json.loads(done.stdout)
        return range(found["applied_index"] + 1, max(found["log_last"], found["journal_last"]) + 1)

    def open_directory(self, *more):
        if not (self.path / "m1").exists():
            self.unpack()
        self.assert_whole("m1")
        status, said = self.recover("m1")  # The cluster's other managers are gone.
        assert status == 0, said
        self.port = 4510  # Fixed, because its member record has this port.
        self.start("m1", *more)
        self.leader()

    def open_backup(self, *more, name="k1.backup"):
        key = self.disk_key or [word for file in self.source.glob("recovery.key") for word in ("--recovery-key", file)]
        for words in (("backup", "verify", self.source / name), ("restore", self.source / name, self.path / "m1", "--resume-copies")):
            done = harness.Lab.run_cais(*words, *key)
            assert done.returncode == 0, done.stderr
        self.differences.append(TOOLS / "not-in-backups.txt")
        self.bootstrap("m1", "a", *more)
        self.leader()

    def open_encrypted_backup(self):
        self.disk_key = ["--disk-key", self.private_key(self.release)]
        self.open_backup(name="k1.encrypted.backup")

    def record(self, name, requests=None, told=None):
        """Record this manager's responses."""
        done = tool("record.py", requests or self.requests, told or self.source / "cluster.json", f"http://{self.api(name)}", harness.CAIS,
                    self.path / name, CAIS_CLOCK_AHEAD_S=str(self.ahead_s))
        assert done.returncode == 0, done.stderr
        return done.stdout

    def answer(self, name, request):
        """Return the response to one request in the format of a record, but with the events that are newer than the state."""
        requests, told = self.path / "request.json", self.path / "told.json"
        requests.write_text(json.dumps({request: None}))
        told.write_text(json.dumps({**json.loads((self.source / "cluster.json").read_text()), "recorded": math.inf}))
        return json.loads(self.record(name, requests, told))[request]

    def assert_whole(self, name):
        done = harness.Lab.run_cais("storage", "check", self.path / name, *self.disk_key)
        assert done.returncode == 0, done.stdout + done.stderr

    def assert_as_before(self, name):
        """Assert that it responds as the release did, and that its tables are consistent."""
        self.assert_whole(name)
        compared = self.compare(self.record(name))
        assert compared.returncode == 0, compared.stdout + compared.stderr

    def compare(self, record):
        (self.path / "now.json").write_text(record)
        return tool("compare.py", self.source / "expected.json.xz", self.path / "now.json", *self.differences)
