"""Popular applications keep their data and their images in a lab; see second_day.py. Use pytest -s to see the progress."""
import os
import shlex
import subprocess

import pytest

import applications
import compose
import container_images
import harness
import second_day

INJECTS_FAULTS = True
pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(applications.missing()), reason=str(applications.missing()))]


class Cluster:
    def __init__(self, lab, registry, path):
        self.lab, self.registry, self.images = lab, registry, f"{registry.address}/{applications.REPOSITORY}"
        self.host, self.port = compose.Project(lab, path).host, harness.free_port()

    def try_cais(self, command):
        return subprocess.run([harness.CAIS, *shlex.split(command)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=3 * second_day.START_S, env={**os.environ, "CAIS_LAB_DIR": str(self.lab.directory)})

    def cut_power(self, zone):
        self.lab.cais("fail-zone", zone)

    def restore_power(self, zone):
        self.lab.cais("restore-zone", zone)


def test_applications_keep_their_data_and_images(fresh_lab, tmp_path, monkeypatch):
    with container_images.Registry(tmp_path / "registry") as registry:
        monkeypatch.setenv("CAIS_INSECURE_REGISTRY", registry.address)
        fresh_lab.up("--workers", "3", "--runtime", "runc", "--disks")
        second_day.play(Cluster(fresh_lab, registry, tmp_path), tmp_path)
