"""The Python package and its pytest fixture, as installed: docs/guides/pytest.md."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import xml.etree.ElementTree as ET

import pytest

import container_images
from harness import CAIS, HANG_S, ROOT, no_containers, processes_naming, wait_until

NOBODY = 65534
SMALL = "managers 1; zones 1; workers 1"
HEADER = f"""import os, pathlib, signal, subprocess, time, pytest
from urllib.request import urlopen
from cais_lab import Lab, LabError, StatementFailed
SMALL, HANG_S = {SMALL!r}, {HANG_S}
pytestmark = pytest.mark.lab(SMALL)

def meet(name, count):
    pathlib.Path(f"{{name}}.{{os.getpid()}}").touch()
    return f"command test $(ls {{name}}.* | wc -l) = {{count}}"
"""

needs_haproxy = pytest.mark.skipif(not shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin"), reason="needs HAProxy")


class Project:
    """A user's directory of tests, with the package installed in it."""

    def __init__(self, home):
        self.home, self.labs = home, home / "labs"
        self.labs.mkdir()
        subprocess.run([sys.executable, ROOT / "deploy/cmake/python_package.py", "cais 1.2.3~4+g5", "/usr", home, home], check=True)
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")} | {
            "CAIS": str(CAIS), "TMPDIR": str(self.labs), "HOME": str(home), "PYTHONPATH": f"{home}/lib/python3/dist-packages"}

    def start(self, source, *flags, python=sys.executable, **options):
        (self.home / "test_it.py").write_text(HEADER + textwrap.dedent(source))
        return subprocess.Popen([python, "-m", "pytest", "-Werror", "--junitxml=junit.xml", "--basetemp=temp", *flags], cwd=self.home, errors="replace",
                                env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True, **options)

    def run(self, summary, *arguments, **options):
        output = self.start(*arguments, **options).communicate(timeout=4 * HANG_S)[0]
        assert f"= {summary} in " in output, output
        assert list(self.labs.iterdir()) == []
        return output

    def report_of(self, test):
        path = ET.parse(self.home / "junit.xml").find(f".//testcase[@name='{test}']//property[@name='lab_report']").get("value")
        return ET.parse(path).getroot()


@pytest.fixture
def project():
    with tempfile.TemporaryDirectory(prefix="cais-pytest-") as home:  # Another user cannot enter tmp_path.
        os.chmod(home, 0o755)
        made = Project(pathlib.Path(home))
        yield made
        wait_until("nothing is left", lambda: not processes_naming(home) and not list(made.labs.iterdir()))
        assert home not in pathlib.Path("/proc/mounts").read_text()


@needs_haproxy
def test_the_sample_of_the_guide_passes_in_a_virtualenv(project):
    pytest.importorskip("pip")
    sample, python = ROOT / "docs/samples/pytest", project.home / "venv/bin/python"
    assert textwrap.indent((sample / "test_web.py").read_text(), "    ") in (ROOT / "docs/guides/pytest.md").read_text()
    shutil.copytree(sample, project.home / "sample")
    del project.environment["PYTHONPATH"]
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", "--system-site-packages", project.home / "venv"], check=True)
    subprocess.run([python, "-m", "pip", "install", "--ignore-installed", "--no-index", "--find-links", project.home, "cais-lab"], check=True)
    assert list(project.home.glob("venv/lib/*/site-packages/cais_lab/py.typed"))
    project.run("1 passed", "", "sample", python=python)
    assert not (project.home / "lab-reports").exists()


def test_a_failed_test_gets_its_own_report(project):
    output = project.run("4 failed, 1 passed, 1 error", r"""
        @pytest.fixture(scope="module")
        def shared():
            with Lab(SMALL) as lab:
                yield lab

        def test_assertion(shared):
            shared.service("web", "count 1", within=HANG_S)
            shared.inject("pause web")
            shared.heal("pause")
            raise ValueError("<script>\0\udc80")

        def test_condition(shared):
            shared.expect("web running 7")

        def test_inconclusive(shared):
            shared.service("mute", "count 1 watch /missing runs busybox httpd -fvv -p $HOST:$PORT", within=HANG_S)

        def test_unaffected(shared):
            shared.expect("every task of web answers", within=HANG_S)

        def test_killed_lab(lab):
            lab._process.kill()
            lab.heal()

        @pytest.fixture
        def broken(lab):
            lab.inject("kill w1")
            raise ValueError("in a fixture")

        def test_setup(broken):
            pass
        """)
    for text in ("pause web (line 3): the lab ", "StatementFailed: expect web running 7: ", "mute never gave a good answer",
                 "no report: the lab ended with status -9", "to repeat it: pytest test_it.py::test_condition"):
        assert text in output, output
    page = project.report_of("test_assertion")
    assert r"ValueError: <script>\x00\udc80" in "".join(page.itertext()) and not list(page.iter("script"))
    assert any("pause web" in "".join(chart.itertext()) for chart in page.iterfind(".//{*}svg"))
    assert "pause web" not in "".join(project.report_of("test_condition").itertext())
    assert "kill w1" in "".join(project.report_of("test_setup").itertext())
    assert "url:/missing" in "".join(path.read_text() for path in project.home.glob("lab-reports/test_inconclusive-*-logs/mute.*.log"))


def test_statements_build_on_each_other_and_bad_ones_change_nothing(project):
    project.run("4 passed", r"""
        def test_statements(lab):
            lab.run("watch web command true")
            lab.service("web", "count 2", within=HANG_S)
            for text, error in [("kill web; nonsense", "unknown statement"), ("\0", "expected"), ("#" * 300_000, "at most"),
                                ("service db from missing.json", "No such file"), ("expect history linearizable", "scenario file"),
                                ("zones 2", "the running lab has 1")]:
                with pytest.raises(LabError, match=error):
                    lab.run(text)
            with pytest.raises(LabError, match="no such service"):
                lab.address("db")
            assert lab.run("") == []
            lab.expect("no task of web restarted")
            assert len(lab.tasks("web")) == len(lab.client("ecs").list_tasks()["taskArns"]) == 2
            assert lab.address("web") in lab.tasks("web")

            lab.run("load web 20/s tcp timeout 60s")
            signal.signal(signal.SIGUSR1, lambda *_: 1 / 0)  # As pytest-timeout interrupts a test.
            with pytest.raises(ZeroDivisionError):
                lab.expect(f"command sleep 1 && kill -USR1 {os.getpid()} && sh -c 'until test -e go; do sleep 0.1; done'")
            pathlib.Path("go").touch()
            assert lab.run("expect command echo next")[0] == "| next"
            lab.expect("web answers 100%")
            with pytest.raises(StatementFailed):
                lab.expect("other stable")
            with pytest.raises(LabError, match="first statement about other"):
                lab.run("watch other tcp")
            assert lab.report(failure="x" * 2_000_000).data["failed"] == 2

        def test_rollback(lab):
            lab.service("web", "count 1", within=HANG_S)
            lab.run("deploy web runs ./missing")
            lab.expect("web rolled back", within=HANG_S)
            lab.expect("web stable", within=HANG_S)

        def test_members(lab):
            lab.service("db", "count 1 members volume watch tcp runs busybox httpd -f -p $HOST:$PORT", within=HANG_S)
            lab.expect("every task of db answers", within=HANG_S)
            assert lab.address("db", member=0) == (lab.variables()["DB_HOSTS"], 7400)

        def test_layouts():
            for layout, error in [("zones 99", "zones"), ("kill leader", "expected managers")]:
                with pytest.raises(LabError, match=error):
                    Lab(layout)
        """)


@needs_haproxy
def test_labs_of_an_ordinary_user_serve_the_same_port_side_by_side(project):
    user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
    project.environment["CAIS"] = shutil.copy(CAIS, project.home)
    for directory in (project.home, project.labs):
        os.chown(directory, user.get("user", -1), -1)
    project.run("3 passed", """
        def test_own_page(lab, tmp_path, worker_id):
            (tmp_path / "index.html").write_text(worker_id)
            subprocess.run([os.environ["CAIS"], "lab", "serve", "--dir", lab.dir, "web", "--count", "1", "--port", "18080", "--",
                            "sh", "-c", "exec busybox httpd -f -p $HOST:$PORT"], cwd=tmp_path, check=True)
            lab.expect(meet("started", 3), within=HANG_S)
            address = lab.address("web")
            assert address.port == 18080
            assert {urlopen(address.url).read().decode() for _ in range(20)} == {worker_id}
            lab.expect(meet("checked", 3), within=HANG_S)
        """, "-n3", "--dist=each", **user)


@needs_haproxy
@pytest.mark.skipif(bool(no_containers()), reason=str(no_containers()))
def test_a_compose_file_runs_in_two_labs_at_once(project, tmp_path):
    image = container_images.make_image(tmp_path, {"Cmd": ["true"]})
    (project.home / "my shop.yaml").write_text(json.dumps({"services": {"web": {
        "image": str(image), "ports": ["18080:80"], "stop_grace_period": "2s",
        "command": ["sh", "-c", "echo -n $PYTEST_XDIST_WORKER >/srv/index.html; exec httpd -f -h /srv"]}}}))
    project.run("2 passed", """
        @pytest.mark.lab(SMALL + "; runtime mixed")
        def test_own_page(lab, worker_id):
            lab.compose("my shop.yaml", "-p", "shop")
            lab.expect(meet("started", 2), within=HANG_S)
            url = lab.address("shop-web").url
            assert {urlopen(url).read().decode() for _ in range(20)} == {worker_id}
            lab.expect(meet("checked", 2), within=HANG_S)
        """, "-n2", "--dist=each")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupted_test_leaves_nothing(project, number):
    """The fixture `project` checks that."""
    running = project.start("""
        def test_waits(lab):
            signal.signal(signal.SIGINT, signal.default_int_handler)
            lab.service("web", f"count 1 runs busybox httpd -f -p $HOST:$PORT -h {os.getcwd()}", within=HANG_S)
            lab.inject("pause web")
            lab.expect(f"command timeout 60min touch waiting && tail -f {os.getcwd()}/waiting")
        """)
    wait_until("the test waits", (project.home / "waiting").exists)
    assert processes_naming(f"-h {project.home}") and list(project.labs.iterdir())
    os.killpg(running.pid, number)
    running.communicate(timeout=HANG_S)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root, for namespaces")
def test_labs_that_start_their_search_at_the_same_port_get_different_ones(project):
    """The search starts from the pid, which is the same in each."""
    labs = [subprocess.Popen(["unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", '"$@"; exit', "sh", CAIS, "lab", "drive", SMALL],
                             env=project.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE) for _ in range(3)]
    lines = [lab.stdout.readline() for lab in labs]
    for lab in labs:
        lab.communicate(timeout=HANG_S)
    assert len({json.loads(line)["endpoint"] for line in lines}) == 3
