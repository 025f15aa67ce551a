"""SeaweedFS, an S3-compatible store for tests to put behind Cais."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import urllib.request

import pytest

import harness

INSTALLED = pathlib.Path(os.environ.get("CAIS_SEAWEEDFS", harness.ROOT / "build" / "seaweedfs"))
KEYS = {"accessKey": "THESTORE", "secretKey": "a-secret-of-the-store"}
SERVICES = ("master", "volume", "filer", "s3")

needed = pytest.mark.skipif(not (INSTALLED / "bin" / "weed").exists(),
                            reason="no SeaweedFS: deploy/from-conda-forge build/seaweedfs weed seaweedfs")


def free_ports(count):
    with contextlib.ExitStack() as held:
        probes = [held.enter_context(socket.socket()) for _ in range(count)]
        for probe in probes:
            probe.bind(("127.0.0.1", 0))
        return [probe.getsockname()[1] for probe in probes]


class Store:
    """A store that listens only on loopback. `environment` configures Cais to use it.

    Its master waits 15 seconds before it creates volumes for a second bucket, so tests share one store.
    """

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.sockets = pathlib.Path(tempfile.mkdtemp(prefix="weed-"))  # Socket paths must be short.
        self.child = None

    def start(self):
        (self.directory / "data").mkdir(parents=True, exist_ok=True)
        identity = {"name": "cais", "credentials": [KEYS], "actions": ["Admin", "Read", "Write", "List", "Tagging"]}
        (self.directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        keys = self.directory / "keys"
        keys.write_text(f"[default]\naws_access_key_id = {KEYS['accessKey']}\naws_secret_access_key = {KEYS['secretKey']}\n")
        keys.chmod(0o600)
        ports = free_ports(2 * len(SERVICES))
        words = [INSTALLED / "bin" / "weed", "server", f"-dir={self.directory / 'data'}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                 "-filer", "-s3", f"-s3.config={self.directory / 's3.json'}", "-s3.port.iceberg=0", "-volume.max=100",
                 "-master.volumeSizeLimitMB=256", f"-filer.localSocket={self.sockets / 'filer'}",
                 f"-s3.localSocket={self.sockets / 's3'}"]
        for number, service in enumerate(SERVICES):
            words += [f"-{service}.port={ports[2 * number]}", f"-{service}.port.grpc={ports[2 * number + 1]}"]
        self.grpc = ports[1::2]
        self.url = f"http://127.0.0.1:{ports[2 * SERVICES.index('s3')]}"
        self.environment = {"CAIS_S3": self.url, "CAIS_S3_KEYS": str(keys)}
        with open(self.directory / "log", "wb") as log:
            self.child = subprocess.Popen([str(word) for word in words], cwd=self.directory, stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, start_new_session=True,
                                          env={**os.environ, "TMPDIR": str(self.sockets)})  # For its own logs.
        harness.wait_until("the store serves", self.serves)

    def serves(self):
        """Whether it responds, and has space for objects."""
        assert self.child.poll() is None, (self.directory / "log").read_text()[-3000:]
        with urllib.request.urlopen(f"{self.url}/status", timeout=harness.HANG_S) as answer:
            return answer.status == 200

    def stop(self):
        if self.child:
            os.killpg(self.child.pid, signal.SIGKILL)
            self.child.wait()
        shutil.rmtree(self.sockets, ignore_errors=True)
        for port in self.grpc if self.child else ():  # It also creates sockets in /tmp.
            for service in SERVICES:
                pathlib.Path(f"/tmp/seaweedfs-{service}-grpc-{port}.sock").unlink(missing_ok=True)
