"""A compose service with x-cais-replicated. The tests share one lab, and run in order."""
import concurrent.futures
import json
import re
import shutil
import textwrap

import pytest

import compose
import container_images
import databases
import guide
import harness
from harness import wait_until
from test_compose_applications import DEBIAN, servers  # noqa: F401

LAB = ("--workers", "3", "--runtime", "runc")
INJECTS_FAULTS = True
pytestmark = pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))
SAMPLE = harness.ROOT / "docs/samples/compose"
KEY = "x-cais-replicated"
DATA = "/var/lib/postgresql/data"
PASSWORD = "it's @/\"x"  # RDS's API would refuse it.
OFFICIAL = {"Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "StopSignal": "SIGINT", "Volumes": {DATA: {}},
            "Env": ["PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", f"PGDATA={DATA}"]}
APPLICATION = """
import contextlib, http.server, os, psycopg2
class Visits(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with contextlib.closing(psycopg2.connect("host=database user=shop-owner dbname=orders sslmode=disable connect_timeout=2")) as db:
            cursor = db.cursor()
            cursor.execute("UPDATE visits SET count = count + 1 RETURNING count")
            db.commit()
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"visit %d," % cursor.fetchone())
http.server.ThreadingHTTPServer(("", 8000), Visits).serve_forever()
"""


@pytest.fixture(scope="module")
def postgres(tmp_path_factory):
    entry = container_images.layer({"usr/local/bin/docker-entrypoint.sh": (harness.ROOT / "tests/e2e/postgres_entry.sh").read_text()})
    return container_images.extend_image(databases.IMAGE, tmp_path_factory.mktemp("postgres"), OFFICIAL, entry)


class Visitor:
    """Checks that each acknowledged visit has a higher number than the last, so that none was lost."""

    def __init__(self, project):
        self.project, self.count = project, 0

    def visit(self):
        found = re.match(r"visit (\d+),", self.project.get(timeout=3) or "")
        if found:
            assert int(found[1]) > self.count
            self.count = int(found[1])
        return found

    def wait_served(self):
        wait_until("all visits are answered", lambda: all(self.visit() for _ in range(10)), bound=120)

    def during(self, action, *arguments):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(action, *arguments)
            wait_until("its end", lambda: (self.visit(), running.done())[1], bound=600, every=0.02)
        self.wait_served()
        return running.result()


class Shop(compose.Project):
    def __init__(self, lab, path, image):
        super().__init__(lab, path, PASSWORD=PASSWORD)
        self.rds, self.visitor = lab.client(service="rds"), Visitor(self)
        (path / "scripts").mkdir()
        shutil.copy(SAMPLE / "schema.sql", path / "scripts")
        self.db = {"image": image, "command": "postgres -c max_connections=42", "restart": "always", "secrets": ["password"],
                   "environment": {"POSTGRES_USER": "shop-owner", "POSTGRES_DB": "orders", "POSTGRES_PASSWORD_FILE": "/run/secrets/password",
                                   "POSTGRES_INITDB_ARGS": "--encoding=LATIN1 --locale=C"},
                   "volumes": [f"data:{DATA}", "./scripts:/docker-entrypoint-initdb.d:ro"], "networks": {"back": {"aliases": ["database"]}},
                   "healthcheck": {"test": "pg_isready -h 127.0.0.1", "interval": "5s", "start_period": "2m"}}

    def define(self, **changes):
        app = {"image": DEBIAN, "command": ["python3", "-c", APPLICATION], "environment": {"PGPASSWORD": "$PASSWORD"}, "ports": ["$PORT:8000"],
               "depends_on": {"db": {"condition": "service_healthy"}}, "networks": ["back"], "deploy": {"replicas": 2}}
        self.write({"app": app, "db": self.db | changes}, volumes={"data": {}}, networks={"back": {"internal": True}},
                   secrets={"password": {"environment": "PASSWORD"}})
        return self

    def sql(self, statement):
        return self.shell("app", f"psql -h db -U shop-owner orders -Atc '{statement}'")

    def instances(self):
        return self.rds.describe_db_instances()["DBInstances"]


@pytest.fixture(scope="module")
def shop(lab, postgres, tmp_path_factory):
    return Shop(lab, tmp_path_factory.mktemp("projects") / "shop", postgres)


def is_protected(lab):
    (instance,) = lab.client(service="rds").describe_db_instances()["DBInstances"]
    return all(info["Normal"] for info in instance["StatusInfos"] if info["StatusType"] in ("replication", "member"))


def cut_zone(lab, visitor, zone):
    visitor.during(lab.cais, "fail-zone", zone)
    lab.cais("restore-zone", zone)
    lab.leader()


def test_the_line_carries_a_running_database_over(lab, shop):
    single = shop.define().up()
    assert f"`{KEY}: true` under the service db" in single["advice"][0] and single["risks"][0].startswith("db is down until")
    shop.visitor.wait_served()
    # The worker that the scheduler chose first must not have the data by chance.
    moved = lab.run_cais("volumes", "move", "shop_data", "--dir", lab.directory)
    assert moved.returncode == 0, moved.stderr
    shop.visitor.wait_served()
    assert "keep that in `volumes`" in shop.define(**{KEY: True}, volumes=[]).fails()
    result = shop.visitor.during(shop.define(**{KEY: True}).up)
    assert result["risks"] == ["db loses no commit, and clients reconnect, if most managers survive"] and not result["advice"]
    assert {each["name"]: each["tasks"] for each in result["services"]} == {"app": 2, "db": 3}
    assert shop.sql("show max_connections") == "42" and "shop_data" in compose.volumes(lab)
    assert "password authentication failed" in shop.shell("app", "PGPASSWORD=other psql -h db -U shop-owner orders 2>&1")


def test_an_unchanged_project_changes_nothing_and_is_shown(shop):
    started = shop.sql("select pg_postmaster_start_time()")
    assert shop.up()["changes"] == [] and shop.sql("select pg_postmaster_start_time()") == started != ""
    assert [each["runningCount"] for each in json.loads(shop.run("ps", "db", "--json"))["services"]] == [3]
    assert "state=primary" in shop.run("logs")


@pytest.mark.slow
def test_exec_enters_the_primary_and_restart_restarts_the_members(shop):
    query = ("exec", "db", "sh", "-c", "cat /proc/[0-9]*/cmdline; true")  # Only a primary has a WAL writer.
    assert "walwriter" in shop.run(*query)
    assert "visits" in shop.run("exec", "db", "pg_dump", "-U", "shop-owner", "orders")
    started = shop.sql("SELECT pg_postmaster_start_time()")
    shop.run("restart", "db")
    shop.visitor.wait_served()
    assert shop.sql("SELECT pg_postmaster_start_time()") != started
    assert "walwriter" in shop.run(*query)
    assert "RDS cannot stop" in shop.run("stop", "--json", "db", status=1)
    shop.run("run", "db", "true", status=1)
    assert shop.run("run", "--no-deps", "app", "psql", "-h", "db", "-U", "shop-owner", "orders", "-Atc", "SELECT 1") == "1\n"
    assert shop.up("--no-deps", "app")["changes"] == []


def test_the_old_volume_is_never_used_silently(shop):
    assert "the current data is in the DB instance shop-db" in shop.define().fails()
    shop.write({"renamed": shop.db | {KEY: True}}, volumes={"data": {}}, networks={"back": {}}, secrets={"password": {"environment": "PASSWORD"}})
    assert "the current data is in the DB instance shop-db" in shop.fails()
    shop.define(**{KEY: True})


def test_no_commit_is_lost_with_the_primary_s_zone(lab, shop):
    cut_zone(lab, shop.visitor, shop.instances()[0]["AvailabilityZone"])


@pytest.mark.slow
def test_a_new_command_and_image_reach_the_members(lab, shop, postgres, tmp_path):
    wait_until("it is protected", lambda: is_protected(lab), bound=120, every=0.3)
    newer = container_images.extend_image(postgres.split(":")[1], tmp_path, OFFICIAL, container_images.layer({"newer": "yes"}))
    shop.db |= {"command": "postgres --work-mem=7MB", "image": newer}
    assert shop.visitor.during(shop.define(**{KEY: True}).up)["changes"] == ["db: updating"]
    assert [shop.sql(each) for each in ("show max_connections", "show work_mem", "select pg_read_file($$/newer$$)")] == ["100", "7MB", "yes"]


@pytest.mark.slow
def test_down_keeps_the_data(shop):
    assert "keeps running as the DB instance shop-db" in json.loads(shop.run("down", "--json"))["notes"][0]
    shop.up()
    shop.visitor.wait_served()


def test_down_with_volumes_deletes_everything(lab, shop):
    shop.run("down", "-v")
    wait_until("nothing is left", lambda: (compose.inventory(lab), compose.volumes(lab), shop.instances()) == ([], [], []), bound=120, every=0.3)


@pytest.mark.slow
def test_a_failed_change_returns_to_the_single_database(lab, postgres, tmp_path):
    shop = Shop(lab, tmp_path / "failing", postgres)
    shop.define().up()
    shop.visitor.wait_served()
    for changes, error in (({"command": "postgres -c synchronous_commit=off"}, "manages its own replication"),
                           ({"image": container_images.make_image(tmp_path / "busybox")}, "the image has no postgres"),
                           ({"environment": {"PGDATA": f"{DATA}/other"}}, "correct PGDATA")):
        assert error in shop.define(**{KEY: True}, **changes).fails()
        assert not shop.instances()
        shop.visitor.wait_served()
    shop.run("down", "-v")


@pytest.mark.slow
def test_unlogged_tables_are_emptied_only_if_that_is_asked_for(lab, postgres, tmp_path):
    shop = Shop(lab, tmp_path / "unlogged", postgres)
    shop.define().up()
    shop.sql("create unlogged table blank (n serial primary key); create unlogged table carts as select 7")
    assert "would empty the unlogged table orders.carts" in shop.define(**{KEY: True}).fails()
    shop.visitor.wait_served()
    assert shop.sql("table carts") == "7"
    shop.define(**{KEY: True}, environment=shop.db["environment"] | {"POSTGRES_EMPTY_UNLOGGED_TABLES": "yes"}).up()
    assert shop.instances()
    shop.run("down", "-v")


@pytest.mark.slow
def test_a_new_database_runs_its_scripts_once_and_only_completely(lab, postgres, tmp_path):
    shop = Shop(lab, tmp_path / "new_shop", postgres).define(**{KEY: True})
    script = shop.path / "scripts/then.sql"
    script.write_text("UPDATE visits SET count = count + 100; SELECT misspelled;")
    assert "misspelled" in shop.fails()
    script.write_text("UPDATE visits SET count = count + 100;")
    shop.up()
    script.write_text("UPDATE visits SET count = 0;")
    shop.up()
    assert [shop.sql("select count from visits"), shop.sql("show server_encoding")] == ["100", "LATIN1"]
    shop.run("down", "-v")


@pytest.mark.slow
def test_the_readme_s_sample_survives_the_loss_of_each_zone(lab, postgres, servers, tmp_path):  # noqa: F811
    sample = compose.Project(lab, shutil.copytree(SAMPLE, tmp_path / "visits"))
    (sample.path / "compose.override.yaml").write_text(
        f"services: {{web: {{image: '{servers}', ports: !override ['$PORT:80']}}, app: {{image: '{DEBIAN}'}}, db: {{image: '{postgres}'}}}}")
    summary = sample.run("up", "--wait-timeout", int(2 * harness.HANG_S))
    guide.assert_shown("If a zone is lost:", summary, varying=r"[\d.]+:\d+")
    guide.assert_shown("visit 1, ", wait_until("the sample responds", sample.get), varying="us-east-1.")
    visitor = Visitor(sample)
    for zone in harness.ZONES:
        wait_until("it is protected", lambda: is_protected(lab), bound=120, every=0.3)
        cut_zone(lab, visitor, zone)
    guide.assert_shown("visit 2, ", wait_until("the sample responds", sample.get), varying=r"us-east-1.|\d+")
    sample.run("down", "--volumes")


def test_the_readme_shows_its_sample():
    assert textwrap.indent((SAMPLE / "compose.yaml").read_text(), "    ") in (harness.ROOT / "README.md").read_text()


@pytest.mark.slow
def test_two_zones_are_refused(lab, shop):
    lab.cais("kill", "--tasks", "w3")
    wait_until("it is removed", lambda: lab.run_cais("workers", "remove", "w3", "--abandon-volumes", "--dir", lab.directory).returncode == 0, every=0.3)
    assert "in three zones, and 2 have one" in shop.define(**{KEY: True}).fails()
    assert not shop.instances() and not lab.client().list_services()["serviceArns"]
