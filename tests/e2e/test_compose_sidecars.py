"""A compose service with `network_mode: service:OWNER` runs in its owner's task, and keeps what is its own."""
import shutil

import pytest

import compose
import container_images
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "2", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))
HEALTHY = {"test": "true", "interval": "200ms"}


@pytest.fixture
def project(lab, tmp_path):
    made = compose.Project(lab, tmp_path / "vpn", IMAGE=container_images.make_image(tmp_path / "image", {"Cmd": ["sleep", "600"]}),
                           WEB=f"oci:{tmp_path}/web:latest")
    move_tag(made, 1)
    yield made
    made.run("down", "--volumes")
    assert compose.inventory(lab) == [] and compose.volumes(lab) == []


def move_tag(project, version):
    new = project.path.parent / "new"
    container_images.make_image(new, {"Env": ["PATH=/bin", f"VERSION={version}"], "Volumes": {"/state": {}}})
    shutil.copytree(new, project.path.parent / "web", dirs_exist_ok=True)
    shutil.rmtree(new)


def box(**keys):
    return {"image": "$IMAGE", "healthcheck": HEALTHY, "stop_grace_period": "1s", **keys}


def services(**keys):
    """The sidecar serves its version and the number of its starts, from a VOLUME of its image."""
    command = "echo >>/state/starts; echo $$VERSION $$(wc -l </state/starts) $$(hostname) >/state/index.html; httpd -f -p 80 -h /state; exit 1"
    return {"tunnel": box(ports=["$PORT:80"], tmpfs=["/tmp:size=1m"]),
            "web": box(image="$WEB", command=["sh", "-c", command], network_mode="service:tunnel", **keys)}


def page(project):
    return project.run("exec", "tunnel", "sh", "-c", "wget -qO- http://localhost/; true").strip()


def test_a_sidecar_shares_the_network_and_restarts_alone(project):
    project.write(services())
    project.up()
    assert page(project) == "1 1 tunnel"
    wait_until("the published port", lambda: "tunnel" in str(project.get()))
    task = project.ids("tunnel")
    assert project.up()["changes"] == []
    project.run("exec", "--detach", "web", "sh", "-c", "killall httpd")
    wait_until("its restart", lambda: page(project) == "1 2 tunnel")
    assert project.ids("tunnel") == task


@pytest.mark.slow
def test_commands_accept_a_sidecar_and_keep_it_with_its_owner(project):
    project.write(services())
    project.up("tunnel")
    assert project.up("web")["changes"] == project.up()["changes"] == []
    project.run("restart", "web")
    wait_until("its restart", lambda: page(project) == "1 2 tunnel")
    assert project.run("run", "tunnel", "echo", "alone").strip() == "alone"
    project.run("run", "web", "true", status=1)
    project.run("stop", "web", status=1)
    assert "vpn-tunnel" in project.run("ps", "web")
    project.run("stop")
    assert project.ids("tunnel") == set()
    project.run("start", "web")
    wait_until("its start", lambda: page(project) == "1 3 tunnel")
    assert project.up()["changes"] == []


@pytest.mark.slow
def test_a_sidecar_keeps_its_data_and_image(project):
    for name in ("conf", "uploads"):
        (project.path / name).mkdir()
        (project.path / name / "file").write_text(f"{name}\n")
    mounts = ["./conf:/conf:ro", "./uploads:/uploads"]
    project.write(services(volumes=mounts))
    project.up()
    assert project.up()["changes"] == []
    project.run("exec", "web", "sh", "-c", "echo new >>/uploads/file")
    move_tag(project, 2)
    project.write(services(volumes=mounts, environment={"A": "b"}))
    project.up()
    assert page(project) == "1 2 tunnel"
    assert project.run("exec", "web", "cat", "/conf/file", "/uploads/file").split() == ["conf", "uploads", "new"]
    project.run("down")
    project.up()
    assert page(project) == "1 3 tunnel"
    project.up("--pull", "always")
    assert page(project) == "2 4 tunnel"
    project.up("--renew-anon-volumes")
    assert page(project) == "2 1 tunnel"


@pytest.mark.slow
def test_a_service_becomes_a_sidecar_which_waits_and_may_end(project):
    project.write({"tunnel": box(), "setup": box()})
    project.up()
    sidecar = {"image": "$IMAGE", "network_mode": "service:tunnel", "restart": "no", "volumes": ["data:/data"],
               "depends_on": {"tunnel": {"condition": "service_healthy"}, "db": {"condition": "service_healthy"}}}
    others = {"tunnel": box(), "db": box(command="httpd -f", volumes=["data:/data"])}
    project.write({**others, "setup": {**sidecar, "command": "sh -c 'nc db 80 </dev/null && echo done >/data/setup'"}}, volumes={"data": {}})
    project.up()
    wait_until("the sidecar's work", lambda: project.shell("db", "cat /data/setup") == "done")
    assert project.ids("setup") == set() and len(project.ids("tunnel")) == 1
    project.write({**others, "setup": {**sidecar, "command": "false"}}, volumes={"data": {}})
    assert "setup failed: exit code 1" in project.fails()
