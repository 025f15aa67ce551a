"""Compose applications of Debian's nginx, Python, PostgreSQL and Redis, through deployments and failures."""
import concurrent.futures
import json
import pathlib
import re
import shutil
import subprocess

import pytest

import compose
import container_images
import databases
import harness
from harness import wait_until

LAB = ("--workers", "3", "--runtime", "runc")
pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))]
DEBIAN = f"oci:{databases.IMAGE}:latest"
NGINX_CONF = "daemon off; master_process off; user root root; pid /tmp/pid; events {} http { access_log off; include conf.d/*; }"


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    """An image with nginx and Redis, whose programs are all one binary."""
    programs = {"bin/nginx": "/usr/sbin/nginx", "bin/redis-server": "/usr/bin/redis-check-rdb"}
    libraries = re.findall(r"(/\S+) \(", subprocess.check_output(["ldd", *programs.values()], text=True))
    files = {name: pathlib.Path(path).read_bytes() for name, path in {**programs, **{path[1:]: path for path in libraries}}.items()}
    layer = container_images.layer({**files, "etc/nginx/nginx.conf": NGINX_CONF}, folders=("var/lib/nginx", "data"))
    return container_images.make_image(tmp_path_factory.mktemp("servers"), {"Cmd": ["nginx"], "WorkingDir": "/data"}, [layer])


@pytest.fixture(scope="module")
def shop(lab, servers, tmp_path_factory):
    path = shutil.copytree(harness.ROOT / "tests/e2e/compose_shop", tmp_path_factory.mktemp("projects") / "shop")
    made = compose.Project(lab, path, DEBIAN=DEBIAN, NGINX=servers, VERSION=1, PASSWORD="open $esame")
    made.result = made.up()
    return made


def order(shop):
    return tuple(map(int, wait_until("an answer", lambda: shop.get(timeout=5)).split()))


def test_up_ends_with_the_address_and_the_risks(shop):
    assert order(shop)[0] == 1
    assert {each["name"]: each["addresses"] for each in shop.result["services"]} == {
        "web": [f"{shop.host}:{shop.variables['PORT']}"], "app": [], "db": []}
    (risk,) = shop.result["risks"]
    assert risk.startswith(f"db is down until {shop.tasks('db')[0].zone} returns")
    assert [each["name"] for each in json.loads(shop.run("ps", "--json"))["services"]] == ["shop-app", "shop-db", "shop-web"]
    assert "ready to accept connections" in shop.run("-f", "compose.yaml", "logs")
    assert "ready to accept connections" not in shop.run("logs", "app")


def test_networks_keep_services_apart_and_passwords_stay_out_of_definitions(lab, shop):
    assert shop.shell("web", "nc -w 60 app 8000 -e true; echo $?; nc -w 1 db 5432 -e true; echo $?").split() == ["0", "1"]
    assert shop.shell("app", "echo $PGPASSWORD") == "open $esame"
    names = {line.partition("=")[0] for line in shop.shell("web", "env").splitlines()}
    assert {name for name in names if not name.startswith(("CAIS_", "ECS_", "AWS_"))} <= {"PATH", "HOSTNAME", "HOME", "PWD", "SHLVL"}
    assert "esame" not in str(lab.client().describe_task_definition(taskDefinition="shop-app"))


def test_an_unchanged_project_changes_nothing(shop):
    (shop.path / "code/app.py").touch()
    assert shop.up()["changes"] == []


def test_no_request_fails_while_the_backend_is_replaced(shop):
    others, answers = shop.ids("web") | shop.ids("db"), []
    shop.variables["VERSION"] = 2
    with concurrent.futures.ThreadPoolExecutor() as pool:
        up = pool.submit(shop.up)
        wait_until("the deployment", lambda: answers.append(shop.get()) or up.done(), bound=600, every=0.01)
    print(f"{answers.count(None)} of {len(answers)} requests failed")
    assert up.result()["changes"] == ["app: updating"]
    assert {answer and answer[0] for answer in [*answers, shop.get()]} == {"1", "2"}
    assert shop.ids("web") | shop.ids("db") == others


def test_a_version_that_crashes_fails_and_is_rolled_back(shop):
    shop.variables["VERSION"] = "three"
    assert re.search("app (failed|keeps failing).*ValueError", shop.fails())
    assert order(shop)[0] == 2
    shop.variables["VERSION"] = 2
    shop.up()


def test_the_shop_responds_after_the_loss_of_a_zone(lab, shop):
    before = order(shop)[1]
    zone = min(set(harness.ZONES) - {shop.tasks("db")[0].zone})
    lab.cais("fail-zone", zone)
    wait_until("all requests are answered", lambda: all(shop.get(timeout=5) for _ in range(30)))
    assert order(shop)[1] > before + 30
    lab.cais("restore-zone", zone)
    lab.leader()


def test_the_data_outlasts_down_and_up_outlasts_the_leader(lab, shop):
    before = order(shop)[1]
    shop.run("down")
    assert (compose.inventory(lab), compose.volumes(lab)) == ([], ["shop_data"])
    up = shop.start("up")
    assert any("namespace" in line for line in up.stderr)
    lab.cais("kill", "leader")
    errors = up.communicate()[1]
    assert up.returncode == 0, errors
    assert order(shop)[1] > before
    shop.run("down", "-v")
    assert (compose.inventory(lab), compose.volumes(lab)) == ([], [])
