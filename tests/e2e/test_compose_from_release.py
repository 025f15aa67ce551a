"""The first `up` of a project that version 0.3.0 deployed gives it today's rules, and loses no data."""
import json

import pytest

import container_images
import harness
import machines
import released

pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(machines.missing()), reason=str(machines.missing()))]


class Project:
    """A directory with the services `web` and `db`, and a job."""

    def __init__(self, site, name, image):
        self.site, self.path = site, site.path / name
        box = {"image": image, "init": True, "healthcheck": {"test": "true", "interval": "1s"}}
        (self.path / "site").mkdir(parents=True)
        (self.path / "site/index.html").write_text("page")
        (self.path / "compose.yaml").write_text(json.dumps({"volumes": {"data": None}, "services": {
            "web": {**box, "volumes": ["./site:/srv:ro"], "x-cais-stateless": True},
            "db": {**box, "volumes": ["data:/data", "./missing:/more"], "depends_on": {"job": {"condition": "service_completed_successfully"}}},
            "job": {"image": image, "command": "true"}}}))

    def command(self, *words, program=harness.CAIS, check=True):
        (manager,) = self.site.manager_daemons
        return manager.machine.run("env", "-i", "-C", self.path, program, "compose", "--dir", manager.directory, *words, check=check,
                                   timeout=10 * harness.HANG_S)

    def up(self, *words):
        return json.loads(self.command("up", "--json", *words).stdout)

    def read(self, service, *paths):
        return self.command("exec", "-T", service, "cat", *paths).stdout.split()

    def tasks(self):
        return [self.site.client().list_tasks(serviceName=f"{self.path.name}-{name}")["taskArns"] for name in ("web", "db")]


def test_up_upgrades_a_project_and_refuses_to_lose_data(tmp_path):
    old = released.program("0.3.0")
    with machines.Machines(tmp_path) as site:
        a = site.machine("a")
        (manager,) = site.managers(a, program=old)
        a.worker(program=old)
        site.instance("a")
        plain = Project(site, "plain", container_images.make_image(tmp_path / "plain-image", {"Cmd": ["sleep", "9999"]}))
        stateful = Project(site, "stateful", container_images.make_image(tmp_path / "image", {"Cmd": ["sleep", "9999"], "Volumes": {"/state": {}}}))
        for project, paths in ((plain, "data more"), (stateful, "data more state")):
            project.command("up", program=old)
            a.run(old, "exec", "--dir", manager.directory, project.tasks()[1][0], "--", "sh", "-c", f"for at in {paths}; do echo $at >/$at/x; done")
        before = plain.tasks(), stateful.tasks()

        site.upgrade_at_once()
        assert (plain.tasks(), stateful.tasks()) == before

        plain.up()
        assert all(now != then for now, then in zip(plain.tasks(), before[0]))
        assert plain.read("db", "/data/x", "/more/x", "/etc/hostname") == ["data", "more", "db"]
        assert plain.read("web", "/srv/index.html") == ["page"]
        assert plain.up("--upgrade")["changes"] == []

        refused = stateful.command("up", check=False)
        assert refused.returncode != 0 and "db: the upgrade would lose the data in /state" in refused.stderr, refused.stderr
        assert stateful.tasks() == before[1]

        # As the message says: copy out, discard the task, repeat, and copy back.
        stateful.command("cp", "db:/state", "saved")
        site.run_cais("services", "scale", "stateful-db", "0")
        stateful.up()
        stateful.command("cp", "saved/.", "db:/state")
        stateful.up("--force-recreate")
        assert stateful.read("db", "/data/x", "/more/x", "/state/x") == ["data", "more", "state"]
