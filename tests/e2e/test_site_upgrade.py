"""A site of the previous release is upgraded under load as the manual says, downgraded, and upgraded for good. No request fails.

Use pytest -s to see the progress.
"""
import filecmp
import json
import shutil
import time

import pytest

import guide
import harness
import released
import site_cluster
import site_database
import site_faults
import site_load
from site_cluster import wait_for
from site_database import CLIENT, PRIMARY, processes
from site_machine import ROLES, SiteMachine

pytestmark = [pytest.mark.slow, pytest.mark.skipif(site_database.missing() is not None, reason=str(site_database.missing()))]

INJECTS_FAULTS = True
OLD_VERSION, OLD_LEVEL = released.PREVIOUS.name, json.loads((released.PREVIOUS / "cluster.json").read_text())["level"]
HOLD = f"max-level = {OLD_LEVEL}\n"


def install(machine, program):
    """As dpkg does: the file is replaced, and running programs keep the deleted one."""
    shutil.copy(program, machine.file("/usr/local/bin/cais.dpkg-new")).rename(machine.file("/usr/local/bin/cais"))
    machine.run("sync", "-f", machine.root)


class Site(site_database.Site):
    """The shop's compose project and a replicated DB instance with backups, both created by the old version."""
    having, tasks = site_cluster.Site.having, site_cluster.Site.tasks

    def __init__(self, made):
        self.old = released.program()
        super().__init__(made, has_clocks=False)

    def follow_guides(self, made):
        for machine in self.machines.values():
            install(machine, self.old)
        guide.follow(made, [step for step in guide.steps() if step.heading.startswith(("2.", "3."))])
        self.cais(f"settings set rds-backups={made.path / 'rds-backups'}")

    def deploy(self):
        site_cluster.Site.deploy(self)
        super().deploy(BackupRetentionPeriod=1)
        self.wait_until_protected()

    def wait_until_protected(self):
        wait_for("the database would survive a failure", self.troubles, [])

    def managers(self, machine):
        return json.loads(guide.shell(machine, "cais managers list --json", check=False).stdout or '{"managers": []}')

    def restart(self, machine, role):
        """Steps 1, 2 and 4 of upgrades.md#from-the-previous-release."""
        def is_led_by_another():
            leader = self.managers(machine).get("leader")
            if leader == machine.name:
                guide.shell(machine, "cais managers transfer", check=False)
            return leader and leader != machine.name
        if role == "manager":
            harness.wait_until(f"{machine} does not lead", is_led_by_another)
        machine.unit(role).stop()
        assert machine.unit(role).process.returncode == 0, f"the {role} of {machine} failed as it stopped"
        logged = len(machine.unit(role).log())
        machine.unit(role).start()
        if role == "manager":
            wait_for(f"{machine} has caught up", lambda: [each["lag"] for each in self.managers(machine)["managers"]], [0] * 3)
        else:
            harness.wait_until(f"{machine} has registered", lambda: " worker.registered" in machine.unit(role).log()[logged:])
        self.wait_for_nodes()

    def runs(self, machine, role, program):
        return filecmp.cmp(f"/proc/{machine.unit(role).pid()}/exe", program, shallow=False)


class Load(site_load.Load):
    """Each machine also has a client of the database that resolves its name for each commit, and one that stays connected."""

    def __init__(self, site):
        super().__init__(site)

        def connect(machine):
            for process in processes(machine, "\0".join(CLIENT)):
                return site_database.Connection(process, True, {}, site_load.TIMEOUT_S)
            raise ConnectionError(f"{machine} has no client")
        database = self.stores["the database"] = site_load.Numbers(lambda: connect(site.machines["a"]))
        harness.wait_until("the table is created", lambda: not database.lost())
        for machine in site.machines.values():
            self.add_kept(f"a session on {machine}", lambda machine=machine: connect(machine), database.write_to)
            self.add(f"new sessions on {machine}", lambda machine=machine: database.write(lambda: connect(machine)), pause_s=0.5)


def test_up_and_down_and_up_under_load(tmp_path):
    def passed(what):
        load.check()
        site.assert_no_node_crashed()
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {what}: {load}", flush=True)

    def restart(machine, program, roles):
        site.wait_until_spread()
        before = set(site.tasks())
        install(machine, program)
        for role in roles:
            site.restart(machine, role)
            assert site.runs(machine, role, program)
            passed(f"the {role} of {machine} runs {OLD_VERSION if program == site.old else 'the new version'}")
        assert set(site.tasks()) == before

    def deploy():
        site.redeploy("shop-web")
        passed("a deployment")

    def power_cut(machine):
        with load.fault():
            site_faults.power_cut(site, machine, 0)
            site.wait_for_nodes()
            site_faults.activate_workers(site)
            site.wait_until_serving()
            site.wait_until_protected()
        passed(f"a power cut of {machine}")

    with guide.site(tmp_path, "abc", SiteMachine) as made, Load(site := Site(made)) as load:
        a, b, c = site.machines.values()
        settings = a.file("/etc/cais/manager.conf")
        site.cais(f"backup {tmp_path / 'before.backup'}")
        passed(f"all run {OLD_VERSION}")

        # Up, in the manual's order: all managers, and then the workers.
        settings.write_text(settings.read_text() + HOLD)
        restart(a, harness.CAIS, ["manager"])
        doctor = guide.shell(a, "cais doctor", check=False).stdout
        assert "Upgrade the managers one at a time" in doctor and "Problems: 0." in doctor, doctor
        for machine in (b, c):
            restart(machine, harness.CAIS, ["manager"])
        deploy()
        for machine in (a, b, c):
            restart(machine, harness.CAIS, ["worker"])
        deploy()
        assert "a downgrade is still possible" in site.try_cais("version --check").stdout

        # Down, a whole machine at a time. On the first, the old version finds the new one's files as a crash leaves them.
        install(c, site.old)
        power_cut(c)
        for machine in (b, a):
            restart(machine, site.old, ROLES)
        assert all(site.runs(machine, role, site.old) for machine in (a, b, c) for role in ROLES)
        assert site.managers(a)["level"] == OLD_LEVEL
        deploy()

        # Up for good, a whole machine at a time. No task restarts, not even when the level rises or the project is deployed again.
        site.wait_until_spread()
        before = set(site.tasks())
        for machine in (a, b, c):
            restart(machine, harness.CAIS, ROLES)
        settings.write_text(settings.read_text().replace(HOLD, ""))
        restart(a, harness.CAIS, ["manager"])
        wait_for("the upgrade is complete", lambda: site.try_cais("version --check").returncode, 0)
        harness.wait_until("the database archives its log", lambda: site.instance().get("LatestRestorableTime"), bound=site_cluster.RECOVERY_S)
        site.cais(f"compose -p shop -f {site_cluster.COMPOSE_FILE} up")
        assert set(site.tasks()) == before
        passed(f"the level has risen, and all {len(before)} tasks have kept running")
        deploy()

        # The new version starts the tasks that have the old one's data.
        for machine in {site.having("store"), *(each for each in (a, b, c) if processes(each, PRIMARY))}:
            power_cut(machine)
