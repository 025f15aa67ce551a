"""A new user's errors with `cais lab serve` and `cais run`: each is explained, and leaves nothing behind."""
import concurrent.futures
import json
import re
import socket

import pytest

import guide
import harness
from balanced import PROGRAM
from container_images import make_image
from harness import wait_until
from test_containers import why_not

LAB = ("--managers", "1", "--workers", "3", "--runtime", "process")


def server(address):
    return ("/usr/bin/python3", "-c", "import os, http.server as h; HOST, PORT = os.environ['HOST'], int(os.environ['PORT']); "
            f"print('starting'); h.ThreadingHTTPServer(({address}), h.SimpleHTTPRequestHandler).serve_forever()")


def resources(lab):
    ecs, elb = lab.client(), lab.client(service="elbv2")
    balancers = [one["LoadBalancerArn"] for one in elb.describe_load_balancers()["LoadBalancers"]]
    return (ecs.list_services()["serviceArns"], ecs.list_task_definitions()["taskDefinitionArns"], elb.describe_target_groups()["TargetGroups"],
            {arn: elb.describe_listeners(LoadBalancerArn=arn)["Listeners"] for arn in balancers})


def health_path(lab):
    return lab.client(service="elbv2").describe_target_groups(Names=["hello"])["TargetGroups"][0]["HealthCheckPath"]


@pytest.fixture(scope="module")
def hello(lab):
    done = lab.cais("serve", "hello", "--count", 1, "--port", 8080, "--", *server("HOST, PORT"))
    done.host = re.search(r"//(.*):", done.stdout)[1]
    return done


def test_progress_goes_to_standard_error_and_python_s_output_is_not_buffered(lab, hello):
    assert hello.stdout == f"hello runs 1 task: http://{hello.host}:8080\n"
    assert re.search(r"^hello: [01] of 1 task started", hello.stderr, re.M)
    wait_until("its output", lambda: "| starting\n" in lab.run_cais("logs", "hello", "--dir", lab.directory).stdout)


@pytest.mark.parametrize("line, error", [
    ("lab serve new true --port 8080", "port 8080 is already used by hello"),
    ("lab serve new true --port 8099", "port 8099 is already used by another program"),
    ("lab serve internal-new true", "CreateLoadBalancer: "),
    ("lab serve new true --count 999999999", "CreateService: "),
    ("lab serve hello true --count 999999999 --port 8098 --health /other", "UpdateService: "),
    ("lab open hello --port 99999", "a port must be"),
    ("lab open new", "service new does not exist"),
    ("run nginx", "this lab runs no images"),
])
def test_a_refused_command_changes_nothing(lab, hello, line, error):
    before = resources(lab)
    with socket.create_server((hello.host, 8099)):
        done = lab.run_cais(*line.split(), "--dir", lab.directory)
    assert done.returncode == 1 and error in done.stderr and done.stderr.count("\n") == 1, done.stderr
    assert resources(lab) == before


MISTAKES = {
    "lo": (server("'127.0.0.1', PORT"), r"lo listens at 127\.0\.0\.1:(\d+), but must listen at \$HOST:\$PORT \(127\.\d\.2\.1:\1\)"),
    "fixed": (server("'127.0.0.1', 8097"), r"fixed .* a fixed port, .*must listen at \$HOST:\$PORT"),
    "deaf": (("sleep", "1000"), r"deaf seems to listen on no port, but must serve HTTP at \$HOST:\$PORT"),
    "crash": (("/usr/bin/python3", "-c", "import flask_nope"), r"No module named 'flask_nope'.*\n`cais logs crash"),
}


@pytest.mark.slow
def test_a_first_deployment_that_fails_is_explained_and_removed(lab, hello):
    def serve(port, name):
        return lab.cais("serve", name, "--port", port, "--", *MISTAKES[name][0], check=False, timeout=3 * harness.HANG_S)
    lab.client(service="elbv2").create_load_balancer(Name="crash")  # The user's own, which stays.
    before = resources(lab)
    with concurrent.futures.ThreadPoolExecutor(len(MISTAKES)) as pool:
        for name, done in zip(MISTAKES, pool.map(serve, range(8090, 8097), MISTAKES)):
            assert done.returncode == 1 and re.search(MISTAKES[name][1], done.stderr), done.stderr
            assert done.stderr.endswith(f"{name} was removed again\n"), done.stderr
    assert resources(lab) == before
    assert "flask_nope" in lab.run_cais("logs", "crash", "--dir", lab.directory).stdout


@pytest.mark.slow
def test_a_new_version_that_fails_leaves_the_service_as_it_was(lab, hello):
    done = lab.cais("serve", "hello", "--health", "/new", "--", "false", check=False)
    assert done.returncode == 1 and "previous version keeps running" in done.stderr and "if you edited its files" in done.stderr
    assert health_path(lab) == "/" and harness.fetch((hello.host, 8080))


@pytest.mark.slow
def test_a_terminal_gets_the_line_that_the_pages_show(lab, hello):
    output = guide.on_terminal(harness.CAIS, "lab", "open", "hello", "--count", 3, "--dir", lab.directory)
    guide.assert_shown("cais lab serve hello", output, varying=r"127\.[\d.]+")


@pytest.mark.slow
def test_options_act_on_a_service_that_exists(lab, hello):
    assert json.loads(lab.cais("open", "hello", "--count", 2, "--health", "/up", "--json").stdout)["count"] == 2
    lab.cais("serve", "hello", "--no-wait", "--", *PROGRAM)
    assert health_path(lab) == "/up"


@pytest.mark.slow
@pytest.mark.skipif(why_not() is not None, reason=str(why_not()))
def test_an_image_that_listens_elsewhere_gets_advice(fresh_lab, tmp_path):
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
    image = make_image(tmp_path / "image", {"Cmd": ["httpd", "-f", "-p", "3000"]})
    done = fresh_lab.run_cais("run", image, "--name", "web", "--port", "8089:80", "--dir", fresh_lab.directory, timeout=3 * harness.HANG_S)
    assert done.returncode == 1 and ":3000, not on port 80: pass --port PORT:3000" in done.stderr, done.stderr
