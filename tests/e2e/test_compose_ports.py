"""Published ports of compose projects: errors count, no protocol is delayed, and a failed update restores them."""
import json
import socket

import pytest

import compose
import container_images
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))
RESPOND = """while read -r line && [ ${#line} -gt 1 ]; do :; done; printf 'HTTP/1.1 %s X\\r\\nConnection: close\\r\\n\\r\\nok' $1"""


def server(*program: str, port: int, target: int = 80, **keys: str) -> dict:
    return {"image": "$IMAGE", "init": True, "command": ["nc", "-ll", "-p", "80", "-e", *program],
            "ports": [{"published": port, "target": target, **keys}]}


def http(status: int, **keys) -> dict:
    return server("sh", "/respond", str(status), **keys)


@pytest.fixture(scope="module")
def project(lab, tmp_path_factory):
    image = container_images.make_image(tmp_path_factory.mktemp("image"), {"Volumes": {"/data": {}}}, [container_images.layer({"respond": RESPOND})])
    made = compose.Project(lab, tmp_path_factory.mktemp("projects") / "p", IMAGE=image)
    ports = made.ports = {name: made.variables["PORT"] + index for index, name in enumerate(("bad", "good", "web", "echo", "added"))}
    made.write({"bad": http(500, port=ports["bad"]), "good": http(200, port=ports["good"]), "web": http(200, port=ports["web"], app_protocol="http"),
                "echo": {**server("cat", port=ports["echo"]), "volumes": ["data:/data/"]},
                "pair": {"image": "$IMAGE", "init": True, "command": "sleep 9999", "deploy": {"replicas": 2}}}, volumes={"data": None})
    made.output, made.progress = made.start("up").communicate()
    return made


def show(project: compose.Project, name: str) -> dict:
    return json.loads(project.lab.run_cais("services", "show", f"p-{name}", "--json", "--dir", project.lab.directory).stdout)


def get(project: compose.Project, name: str) -> str | None:
    return harness.fetch((project.host, project.ports[name]))


def test_up_reports_how_errors_are_counted(project):
    assert "web: running; without a healthcheck" in project.progress
    assert f"http://{project.host}:{project.ports['web']}" in project.output and get(project, "web") == "ok"
    assert "errors of bad, good, echo are counted only" in project.output
    assert "first response" in show(project, "bad")["errorCounting"] and "errorCounting" not in show(project, "web")


def test_up_names_the_volumes_of_images_that_are_not_kept(project):
    assert "pair loses the data in /data, a VOLUME of its image" in project.output and project.output.count("loses the data") == 1


def test_connections_to_a_former_task_are_closed(project):
    """test_replicated_pool.py has the clients that would otherwise wait for a task whose machine is off."""
    elb = project.lab.client(service="elbv2")
    closes = {each["Value"] for group in elb.describe_target_groups()["TargetGroups"] if group["Protocol"] == "TCP"
              for each in elb.describe_target_group_attributes(TargetGroupArn=group["TargetGroupArn"])["Attributes"]
              if each["Key"] == "deregistration_delay.connection_termination.enabled"}
    assert closes == {"true"}


def test_a_short_response_does_not_wait_for_more_bytes(project):
    """If each waited for the end of the inspection, the bound of wait_until() would pass."""
    messages = [b"HTTP/1.1 5"[:length] for length in range(1, 10)] * 2 + [b"\0", b"x" * 100]

    def exchange():
        with socket.create_connection((project.host, project.ports["echo"]), timeout=harness.HANG_S) as connection:
            connection.sendall(message := messages.pop())
            assert connection.makefile("rb").read(len(message)) == message
        return not messages
    wait_until("all are echoed", exchange, every=0)


def test_http_errors_behind_a_plain_port_degrade_the_service(project):
    def problems():
        assert (get(project, "good"), get(project, "bad")) == ("ok", None)
        return show(project, "bad").get("problems")
    assert "% of requests fail" in wait_until("the errors count", problems)[0]["text"]
    assert [show(project, name)["condition"] for name in ("bad", "good", "echo")] == ["DEGRADED", "STEADY", "STEADY"]


def test_a_failed_update_restores_the_ports(project):
    port, added = project.ports["good"], project.ports["added"]
    broken = {**http(200, port=port, target=81, app_protocol="http"), "command": "sh -c 'echo broken >&2; exit 1'"}
    broken["ports"].append(f"{added}:82")
    project.write({"good": broken}, name="broken.yaml")
    result = project.up("-f", "broken.yaml", status=1)
    assert "rolled back" in result["errors"][0] and "Volumes" not in result["errors"][0]
    assert {f"port {port}: rolled back", f"port {added}: rolled back"} <= set(result["changes"])
    wait_until("the previous version responds", lambda: get(project, "good") == "ok")
    project.run("down", "-v")
    assert compose.inventory(project.lab) == []
