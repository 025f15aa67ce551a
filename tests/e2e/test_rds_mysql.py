"""Snapshots of MySQL itself are exact, and of one instant. No image has it, so the DB instance's script runs without a container."""
import contextlib
import os
import pathlib
import subprocess

import pytest

import harness

MYSQL = pathlib.Path(os.environ.get("E2E_MYSQL", harness.ROOT / "build/mysql"))
SCRIPTS = harness.ROOT / "server/services/rds/manager"
CLONE = "--plugin-load-add=mysql_clone.so"
WRITER = """create procedure writer() loop update inno set n = n + 1; update `my.isam` set n = n + 1; do sleep(0.002); end loop"""

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not (MYSQL / "bin/mysqld").exists(),
                                                   reason="no MySQL: deploy/from-conda-forge build/mysql mysqld mysql-server mysql-client")]


class Instance:
    def __init__(self, path):
        self.path = path
        script = (SCRIPTS / "common.sh").read_text() + (SCRIPTS / "mysql.sh").read_text() + "chown() { :; }\n"
        self.script = script.replace("/tmp", str(path)).replace("/rds/volume", str(path)).replace("--user=mysql", "--user=root")
        self.script = self.script.replace("has mariadbd", "false")
        self.environment = {"PATH": f"{MYSQL}/bin:/usr/bin:/bin", "RDS_HOME": str(path), "RDS_USER": "admin", "RDS_PASSWORD": "password",
                            "RDS_PASSWORD_VERSION": "1", "RDS_DATABASE": "shop"}

    def start(self, command, *arguments):
        return subprocess.Popen(["sh", "-c", self.script + command, "sh", *arguments],
                                env=self.environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, command, *arguments, status=0):
        process = self.start(command, *arguments)
        output = process.communicate()[0]
        assert status in (None, process.returncode), output
        return output

    def sql(self, statements):
        return self.run('query "use shop; $1"', statements).split()

    @contextlib.contextmanager
    def serving(self, origin, *options):
        self.run(f"populate {origin}")
        with self.start(f'exec_server $live/db --skip-networking --mysqlx=OFF --socket={self.path}/mysql.sock "$@"', *options) as server:
            try:
                harness.wait_until("it answers", lambda: "is alive" in self.run("answers", status=None))
                yield
            finally:
                server.terminate()


@pytest.fixture
def instance(tmp_path_factory):
    return Instance(tmp_path_factory.mktemp("my"))


def test_tables_of_all_engines_are_copied_at_one_instant(instance):
    with instance.serving("new", CLONE):
        instance.sql("create table inno (n int, f float); create table `my.isam` (n int, f float, key (n)) engine=MyISAM;"
                     "insert into inno values (0, 38.722252); insert into `my.isam` values (0, 1234567);"
                     "create table csv engine=CSV as select 2; create table archive engine=ARCHIVE as select 3;"
                     "create table gone (n int); create view stale as select n from gone; drop table gone")
        writer = instance.start('query "$1"', f"use shop;\ndelimiter //\n{WRITER}//\ncall writer()//")
        harness.wait_until("it writes", lambda: instance.sql("select n > 1 from inno") == ["1"])
        instance.run("back_up")
    writer.communicate()
    with instance.serving("snapshot"):
        assert instance.sql("select i.n > 1, i.n - m.n in (0, 1), cast(i.f as decimal(10, 6)), cast(m.f as decimal(10))"
                            " from inno i join `my.isam` m") == ["1", "1", "38.722252", "1234567"]
        assert instance.sql("select * from csv join archive; check table `my.isam`") == ["2", "3", "shop.my.isam", "check", "status", "OK"]

        # Without the clone plugin, a snapshot is text, as in earlier releases.
        assert "would round the FLOAT column shop." in instance.run("back_up", status=1)
        instance.sql("drop view stale; alter table inno modify f double; alter table `my.isam` modify f double")
        instance.run("back_up")
    assert (instance.path / "backup/all.sql").exists()
    with instance.serving("snapshot"):
        assert instance.sql("select f from `my.isam`") == ["1234567"]
