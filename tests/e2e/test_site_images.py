"""On three machines as `cais setup` leaves them, a built image needs no registry, and survives the loss of any one."""
import os
import shutil

import pytest

import guide
import harness
import machines
import site_cluster
from site_cluster import wait_for
from site_machine import SiteMachine
from test_compose_images import write_source

pytestmark = [pytest.mark.slow, pytest.mark.skipif(site_cluster.missing() is not None, reason=str(site_cluster.missing()))]

INJECTS_FAULTS = True
COMPOSE = """services:
  web:
    build: .
    init: true
    ports: ["8080:80"]
    healthcheck: {test: "true", interval: 1s}
    deploy: {mode: global}
"""


class BareSite(site_cluster.Site):
    def deploy(self):
        pass


def test_a_built_image_survives_the_loss_of_a_machine(tmp_path):
    def build_on(machine, page):
        (source / "page").write_text(page)
        guide.shell(machine, f"cd {source} && {variables} cais compose build -q")

    def blobs(machine):
        return {file.name for file in machine.file("/var/lib/cais/manager/blobs").glob("*.sealed")}

    def wait_for_page(machine, page):
        def served():
            tasks = [machines.id_of(each) for each in site.describe() if each["availabilityZone"] == machine.name]
            return any(site.try_cais(f"exec {task} -- head -c 3 /srv/index.html").stdout == page for task in tasks)
        harness.wait_until(f"{machine} runs the image with {page}", served, bound=site_cluster.RECOVERY_S, every=0.5)

    source = tmp_path / "source"
    source.mkdir()
    variables = " ".join(f"{name}={value}" for name, value in write_source(source, tmp_path).items())
    (source / "compose.yaml").write_text(COMPOSE)
    with guide.site(tmp_path, "abc", SiteMachine) as made:
        site = BareSite(made, has_clocks=False)
        made.registry.stop()
        a, b, c = site.machines.values()

        # The machine that built the image is lost before any worker has pulled it.
        build_on(a, "one" + os.urandom(10 << 20).hex())
        a.cut_power()
        shutil.rmtree(tmp_path / "images")
        wait_for("the others have a leader", lambda: guide.shell(b, "cais workers list", check=False).returncode, 0)
        (source / "page").write_text("not built")
        guide.shell(b, f"cd {source} && {variables} cais compose up")
        wait_for_page(c, "one")

        # An image is built while it is away. It gets a copy when it returns, and then outlives the builder.
        build_on(b, "two")
        guide.shell(b, f"cd {source} && {variables} cais compose up")
        a.power_on()
        wait_for("the manager that has returned has all blobs", lambda: blobs(a), blobs(b))
        b.cut_power()
        wait_for_page(a, "two")
        site.assert_no_node_crashed()


def test_a_build_needs_space_on_only_most_managers(tmp_path):
    def up(page, check=True):
        (source / "page").write_text(page)
        return guide.shell(a, f"cd {source} && {variables} cais compose up --build", check=check)

    def pages():
        return [site.cais(f"exec {machines.id_of(task)} -- cat /srv/index.html") for task in site.describe()]

    source = tmp_path / "source"
    source.mkdir()
    variables = " ".join(f"{name}={value}" for name, value in write_source(source, tmp_path).items())
    (source / "compose.yaml").write_text(COMPOSE)
    with guide.site(tmp_path, "abc", SiteMachine) as made:
        site = BareSite(made, has_clocks=False)
        a, b, c = site.machines.values()
        for machine in (a, b, c):  # Its manager stores no image, and its worker still has space for one.
            with machine.full_disk(percent=92):
                up(machine.name)
                assert pages() == [machine.name] * 3
        with b.full_disk(percent=92), c.full_disk(percent=92):
            done = up("refused", check=False)
            assert done.returncode == 1 and all(f"{name}: its disk is too full" in done.stderr for name in "bc"), done.stderr
        assert pages() == ["c"] * 3
