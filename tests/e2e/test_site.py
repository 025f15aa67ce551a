"""A site of three machines with default settings serves a shop through real faults, and loses no acknowledged write.

The long series has today's date as its seed. CAIS_SEED chooses another, and E2E_FAULTS its length. Use pytest -s to see the progress.
"""
import os
import socket
import time

import pytest

import applications
import guide
import harness
import machines
import second_day
import site_cluster
import site_faults
from site_faults import Fault
from site_machine import SiteMachine

pytestmark = pytest.mark.skipif(site_cluster.missing() is not None, reason=str(site_cluster.missing()))

INJECTS_FAULTS = True
SHORT = [
    Fault(site_faults.blip, "store", 2),
    Fault(site_faults.power_cut, "store", 0),
    Fault(site_faults.clock_step, "leader", 3600),
    Fault(site_faults.full_disk, "store", 5),
    Fault(site_faults.packet_loss, "leader", 20),
    Fault(site_faults.flap, "address", 3),
    Fault(site_faults.reboot, "address", 0),
    Fault(site_faults.blackout, "store", 0),
]


@pytest.fixture
def site(tmp_path):
    with site_cluster.running(tmp_path, has_clocks=True) as made:
        yield made


def test_the_short_series(site):
    site_faults.play(site, SHORT, "the short series")


@pytest.mark.slow
def test_a_seeded_series(site):
    seed = int(os.environ.get("CAIS_SEED", time.strftime("%Y%m%d", time.gmtime())))
    site_faults.play(site, site_faults.seeded(seed, int(os.environ.get("E2E_FAULTS", "30"))), f"the series of CAIS_SEED={seed}")


class SecondDaySite(site_cluster.Site):
    """The site without its shop, as a cluster for second_day.play()."""
    host, port, images = site_cluster.ADDRESS, 8080, f"docker.io/{applications.REPOSITORY}"

    def __init__(self, made):
        super().__init__(made, has_clocks=False)
        self.registry = made.registry

    def deploy(self):
        self.cais(f"addresses add {self.host}")

    def try_cais(self, command):
        return guide.shell(self.live()[0], f"cais {command}", check=False, timeout=3 * second_day.START_S)

    def cut_power(self, zone):
        self.machines[zone].cut_power()

    def restore_power(self, zone):
        self.machines[zone].power_on()


@pytest.mark.slow
@pytest.mark.skipif(bool(applications.missing()), reason=str(applications.missing()))
def test_the_second_day_of_popular_applications(tmp_path):
    with guide.site(tmp_path, "abc", SiteMachine) as made:
        second_day.play(SecondDaySite(made), tmp_path)


class TestTheFaultsAreReal:
    @pytest.fixture
    def machine(self, tmp_path):
        with machines.Machines(tmp_path) as made:
            made.machine("a", kind=SiteMachine).make_private()
            yield made.machines["a"]

    def test_a_power_cut_is_silent_until_the_machine_returns(self, machine):
        machine.daemon("server", "busybox", "httpd", "-f")
        with harness.wait_until("it listens", lambda: socket.create_connection((machine.address, 80), harness.HANG_S)) as connection:
            machine.cut_power()
            connection.settimeout(0.5)
            with pytest.raises(TimeoutError):
                connection.recv(1)
            with pytest.raises(OSError, match="timed out|No route to host"):
                socket.create_connection((machine.address, 80), 0.5)
            machine.boot()
            connection.settimeout(harness.HANG_S)
            connection.send(b"GET")
            with pytest.raises(ConnectionResetError):
                connection.recv(1)

    def test_a_power_cut_drops_unsynced_writes(self, machine):
        def survivors():
            machine.run("sh", "-ec", "mkdir -p /var/lib/own; cd /var/lib/own; sync /var/lib; rm -f *; echo synced >one; sync one .; echo unsynced >other")
            machine.cut_power()
            machine.boot()
            machine.make_private()
            return [word for file in machine.file("/var/lib/own").iterdir() for word in file.read_text().split()]
        site_cluster.wait_for("a cut comes before the kernel's writeback", survivors, ["synced"])

    def test_a_full_disk_refuses_writes(self, machine):
        write = ("dd", "if=/dev/zero", "of=/var/lib/file", "bs=1M", "count=1")
        with machine.full_disk():
            assert "No space left" in machine.run(*write, check=False).stderr
        machine.run(*write)

    def test_a_clock_step_reaches_a_running_program(self, machine):
        machine.install_clock()
        clock = machine.daemon("clock", "bash", "-c", "while sleep 0.05; do echo $EPOCHSECONDS; done")
        harness.wait_until("it runs", clock.log)
        with machine.clock_step(86400):
            harness.wait_until("its clock is ahead", lambda: int(clock.log().split()[-1]) > time.time() + 80000)
        harness.wait_until("its clock is right", lambda: int(clock.log().split()[-1]) <= time.time())
