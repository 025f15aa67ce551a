"""The state, backups and programs of released versions."""
import json
import lzma
import os
import shutil
import subprocess
import sys
import tarfile
import time

import pytest

import harness
import managers

TOOLS = harness.ROOT / "tests" / "released"
BUILD_S = 3600
SKIPPED = 77


def by_version(path):
    return [int(part) for part in path.name.split(".")]


RELEASES = sorted((path.parent for path in TOOLS.glob("*/commit")), key=by_version)
VERSIONS = [release.name for release in RELEASES]


def tool(name, *words, **environment):
    return subprocess.run([sys.executable, "-B", TOOLS / name, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=600 * harness.SLOWDOWN, env={**os.environ, **environment})


def load(record):
    return json.loads(lzma.decompress(record.read_bytes()))


def program(version):
    """The `cais` of a released version."""
    done = subprocess.run([TOOLS / "build", harness.CAIS.parent.parent / "released", version], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=BUILD_S)
    if done.returncode == SKIPPED:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


class State(managers.Managers):
    """A cluster that continues from a release's state. Its clocks are set to that time, so that nothing has expired."""

    def __init__(self, path, release):
        super().__init__(path)
        told = json.loads((release / "cluster.json").read_text())
        self.release = release
        self.level = told["level"]
        self.disk_key = []
        self.signing = []
        self.more = ["--worker-lost-ms", 3600000]  # Its workers are gone, but their tasks must stay.
        self.ahead_s = told["recorded"] - int(time.time())
        self.clock = {"LD_PRELOAD": str(harness.CAIS.parent / "tests" / "libcrash_clock.so"), "CAIS_CLOCK_AHEAD_S": str(self.ahead_s)}
        self.requests = release / "expected.json.xz"
        self.differences = [release / "differences.txt"]
        self.environment = {"m1": self.clock, "m2": self.clock}

    def unpack(self):
        with tarfile.open(next(self.release.glob("k1.tar.*"))) as archive:
            archive.extractall(self.path)
        (self.path / "k1").rename(self.path / "m1")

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
        for words in (("backup", "verify", self.release / name), ("restore", self.release / name, self.path / "m1")):
            done = harness.Lab.run_cais(*words, *self.disk_key)
            assert done.returncode == 0, done.stderr
        self.differences.append(TOOLS / "not-in-backups.txt")
        self.bootstrap("m1", "a", *self.disk_key, *more)
        self.leader()

    def open_encrypted_backup(self):
        self.disk_key = ["--disk-key", self.private_key()]
        self.open_backup(name="k1.encrypted.backup")

    def private_key(self):
        """The passphrase of the encrypted backup, with the mode that `cais` demands and git does not keep."""
        key = shutil.copyfile(self.release / "backup.key", self.path / "backup.key")
        key.chmod(0o600)
        return key

    def record(self, name):
        """Record this manager's responses."""
        done = tool("record.py", self.requests, self.release / "cluster.json", f"http://{self.api(name)}", harness.CAIS, self.path / name,
                    CAIS_CLOCK_AHEAD_S=str(self.ahead_s))
        assert done.returncode == 0, done.stderr
        return done.stdout

    def answer(self, name, request):
        """Return the response to one request in the format of a record."""
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(self, "requests", self.path / "request.json")
            self.requests.write_text(json.dumps({request: None}))
            return json.loads(self.record(name))[request]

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
        return tool("compare.py", self.release / "expected.json.xz", self.path / "now.json", *self.differences)
