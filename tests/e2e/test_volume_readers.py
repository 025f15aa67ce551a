"""Services that only read a volume take nothing from it: not its standby copy, its moves, or its writer."""
import json

import pytest

import advice
import compose
import container_images
import standby_writers
from harness import wait_until

LAB = ("--managers", "1", "--workers", "3", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(standby_writers.missing()), reason=standby_writers.missing() or "")


@pytest.fixture
def project(lab, tmp_path):
    container_images.make_image(tmp_path / "image", {"Cmd": ["sh", "-c", "trap exit TERM; sleep 1000 & wait"], "Env": ["PATH=/bin"]})
    made = compose.Project(lab, tmp_path / "app", IMAGE=f"oci:{tmp_path}/image:latest")
    yield made
    made.run("down", "--volumes")


def box(*volumes, **keys):
    return {"image": "$IMAGE", "healthcheck": {"test": "true", "interval": "200ms", "retries": 100}, "volumes": volumes, **keys}


def cais(lab, *words):
    done = lab.run_cais(*words, "--dir", lab.directory)
    assert done.returncode == 0, done.stderr
    return done.stdout


def show(lab, volume):
    return json.loads(cais(lab, "volumes", "show", f"app_{volume}", "--json"))["volume"]


def home(lab, volume):
    return next(copy["worker"] for copy in show(lab, volume)["copies"] if copy["state"] == "present" and not copy["startedEmpty"])


def test_a_volume_that_a_global_reader_creates_has_a_standby_copy_and_moves_there(lab, project):
    project.write({"reader": box("data:/data:ro", deploy={"mode": "global"}), "writer": box("data:/data", depends_on=["reader"])},
                  volumes={"data": None})
    project.up()
    project.shell("writer", "echo kept >/data/file")
    wait_until("the standby copy is current", lambda: show(lab, "data").get("standby") == "current", every=0.25)
    target = show(lab, "data")["standbyCopy"]["worker"]
    cais(lab, "volumes", "move", "app_data")
    assert home(lab, "data") == target
    assert (lab.directory / target / "volumes/app_data/file").read_text() == "kept\n"
    project.up()
    assert project.shell("writer", "cat /data/file") == "kept" and len(project.tasks("reader")) == 3


def test_up_stops_nothing_for_a_reader_of_volumes_on_two_workers_and_names_the_move(lab, project):
    volumes = {"a": None, "b": None}
    services = {name: box(f"{name}:/data") for name in volumes}
    project.write({name: {**services[name], "deploy": {"placement": {"constraints": [f"node.hostname == {worker}"]}}}
                   for name, worker in zip(volumes, ("w1", "w2"))}, volumes=volumes)
    project.up()
    project.write(services, volumes=volumes)
    project.up()
    before = project.ids("a"), project.ids("b")

    project.write({**services, "backup": box("a:/a:ro", "b:/b:ro")}, volumes=volumes)
    terminal = advice.Terminal(lab.directory, cwd=project.path, IMAGE=project.variables["IMAGE"])
    terminal.cais("compose up --wait-timeout 20")
    assert (project.ids("a"), project.ids("b")) == before
    terminal.follow("first run `cais volumes move %s %s`")
    project.up()
    assert (lab.directory / home(lab, "a") / "volumes/app_cais-anchor").is_symlink()


def test_a_global_service_may_write_beside_another(lab, project):
    project.write({"app": box("data:/data"), "node": box("data:/data", deploy={"mode": "global"}, depends_on=["app"])}, volumes={"data": None})
    project.up()
    assert len(project.tasks("node")) == 3
