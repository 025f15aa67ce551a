"""The harness's own checks fire, and what it reads about processes is right. Other tests base their verdicts on both."""
import contextlib
import http.server
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import threading
import types

import botocore.exceptions
import pytest

import conftest
import faults
import harness
import managers

INJECTS_FAULTS = True
SMALL = ("--managers", "1", "--zones", "1", "--workers", "0", "--spare-workers", "0")
FAILED = "2027-01-01T00:00:00.000Z m1 error answer.failed action=ListClusters"
# What a stand-in for a manager does with its first request, and whether a fault explains that.
MISHAPS = {"broken connection": (None, True), "503": ((503, "No manager of the lab is able to serve."), True),
           "no leader": ((500, "No leader is known to this manager"), True), "500": ((500, "An internal error"), False)}


def test_the_environment_of_a_process_is_found_during_exec():
    again = 'exec /bin/sh -c "$0" "$0"'
    with subprocess.Popen(["/bin/sh", "-c", again, again], env={"MARK": "here"}) as child:
        try:
            assert {harness.environment_of(child.pid)[0].get("MARK") for _ in range(1000)} == {"here"}
        finally:
            child.kill()


@contextlib.contextmanager
def another_file(**declared):
    """Run the block as a test of another file. Gives its temporary directory, which this file's own check does not see."""
    with tempfile.TemporaryDirectory() as base:
        path = pathlib.Path(base, "test_other.py")
        path.touch()
        with conftest.checked_environment(types.SimpleNamespace(__file__=path, **declared), path.parent):
            faults.begin_test()
            (path.parent / "tmp").mkdir()
            yield path.parent / "tmp"


# ---- the logs of managers

@pytest.mark.parametrize("log", ["m1.log", "site/m1.log", "lab/m1/log"])
@pytest.mark.parametrize("event", conftest.FATAL_EVENTS)
def test_a_fatal_event_fails_its_file_unless_that_expects_it(log, event):
    def run_file(expected):
        with another_file(EXPECTED_EVENTS=expected) as directory:
            (directory / log).parent.mkdir(parents=True, exist_ok=True)
            (directory / log).write_text(f'm1 error {event} help="none"\n')

    with pytest.raises(pytest.fail.Exception, match=f"{log}: +error {event} help"):
        run_file(set(conftest.FATAL_EVENTS) - {event})
    run_file({event})


def test_a_manager_that_restarts_by_itself_fails_its_file():
    with pytest.raises(pytest.fail.Exception, match=r"m1\.log: +error manager\.begins_again"):
        with another_file() as directory, contextlib.closing(managers.Managers(directory)) as cluster:
            cluster.programs["m1"] = harness.CAIS.parent / "tests" / "cais_faulty"
            cluster.bootstrap()
            with pytest.raises(harness.NOT_YET):
                cluster.client(cluster.leader()).create_cluster(clusterName="ends-by-must")


def test_the_logs_of_a_purged_lab_are_checked():
    with pytest.raises(pytest.fail.Exception, match=r"/lab-\w+/m1\.log: +error answer\.failed"), another_file() as directory:
        lab = harness.Lab(directory / "lab")
        try:
            lab.up(*SMALL)
            with open(lab.directory / "m1" / "log", "a") as log:
                print(FAILED, file=log)
        finally:
            lab.down()


def test_the_logs_of_a_scenario_are_checked():
    with pytest.raises(pytest.fail.Exception, match=r"/cais-lab-[\w-]+/m1\.log: +error answer\.failed"), another_file() as directory:
        (directory / "a.lab").write_text(f"managers 1; zones 1; workers 1\nexpect command echo {FAILED} >>$CAIS_LAB_DIR/m1/log\n")
        done = harness.Lab.run_cais("lab", "run", directory / "a.lab")
        assert done.returncode == 0, done.stdout + done.stderr


def test_a_lab_is_purged_although_its_logs_cannot_be_kept(fresh_lab, monkeypatch):
    fresh_lab.up(*SMALL)
    monkeypatch.setenv(harness.KEEP_LOGS, "/dev/null/logs")
    assert "cannot copy the logs to /dev/null/logs: Not a directory" in fresh_lab.down().stderr
    assert not fresh_lab.directory.exists()


# ---- retries

@contextlib.contextmanager
def failing_once(mishap):
    """Gives the endpoint of a server whose later responses are right."""
    responses = iter([mishap])

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            if response := next(responses, (200, "")):
                self.send_response(response[0])
                self.end_headers()
                self.wfile.write(json.dumps({"__type": "ServerException", "message": response[1], "clusterArns": ["a"], "clusters": []}).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def lab_at(endpoint):
    return harness.Lab("/nonexistent", port=int(endpoint.rpartition(":")[2]))


def by_client(endpoint):
    return harness.client(endpoint).list_clusters()


def by_wait(endpoint):
    return harness.wait_until("it responds", harness.client(endpoint, attempts=1).list_clusters)


def by_sdk(endpoint):
    return harness.session().client("ecs", endpoint_url=endpoint).list_clusters()


def by_cli(endpoint):
    return lab_at(endpoint).aws("list-clusters")


@pytest.mark.parametrize("call", [by_client, by_wait, by_sdk, by_cli])
@pytest.mark.parametrize("mishap", MISHAPS)
@pytest.mark.parametrize("has_fault", [False, True])
def test_only_what_a_fault_explains_is_retried(call, mishap, has_fault):
    response, is_explained = MISHAPS[mishap]
    with faults.watched(file_injects=False), failing_once(response) as endpoint:
        if has_fault:
            os.kill(os.getpid(), signal.SIGCONT)
        if has_fault and is_explained:
            assert call(endpoint)["clusterArns"] == ["a"]
        else:
            with pytest.raises((AssertionError, *harness.NOT_YET), match="ServerException|Connection was closed"):
                call(endpoint)


@pytest.mark.parametrize("call", [by_client, by_cli])
def test_a_fault_explains_throttling(call):
    with faults.watched(file_injects=False), failing_once((400, "Rate exceeded")) as endpoint:
        faults.note()
        assert call(endpoint)["clusterArns"] == ["a"]


def test_a_fault_explains_nothing_in_the_next_test():
    faults.note()
    faults.begin_test()
    with failing_once(None) as endpoint, pytest.raises(botocore.exceptions.ConnectionClosedError):
        by_client(endpoint)


def test_a_wait_does_not_hide_a_broken_plain_connection_to_the_api():
    with failing_once(None) as endpoint, pytest.raises(AssertionError, match="no fault of this test explains RemoteDisconnected"):
        harness.wait_until("it responds", lambda: lab_at(endpoint).post("{}"))


def test_writers_do_not_hide_a_server_error():
    with failing_once(MISHAPS["500"][0]) as endpoint, pytest.raises(AssertionError, match="no fault of this test explains"):
        with harness.Writers(lab_at(endpoint), count=1) as writers:
            harness.wait_until("the error", lambda: writers.errors)


def test_a_stall_that_the_lab_has_seen_explains_a_broken_connection(fresh_lab):
    with faults.watched(file_injects=False):
        faults.begin_test()
        fresh_lab.up(*SMALL)
        pid = str(fresh_lab.managers()["m1"]["pid"])
        subprocess.run(["sh", "-c", 'kill -STOP "$0"', pid], check=True)  # As a busy machine does it, unseen by the hook.
        try:
            with pytest.raises(harness.NOT_YET):
                fresh_lab.client(attempts=1).list_clusters()
        finally:
            subprocess.run(["sh", "-c", 'kill -CONT "$0"', pid], check=True)
        assert faults.may_break_connections() and not faults.now.test_injected


# ---- the settings of files with faults

def test_a_file_with_faults_runs_what_users_run(fresh_lab):
    assert "go through the lab's relay" in fresh_lab.up("--managers", "1", "--zones", "1", "--workers", "1").stdout
    variables = harness.environment_of(fresh_lab.managers()["m1"]["pid"])[0]
    assert harness.OWNER in variables and not {"CAIS_ELECTION_TIMEOUT_MS", "CAIS_WORKER_LOST_MS"} & set(variables)
    assert harness.limit_s() == harness.HANG_S
    fresh_lab.cais("kill", "m1")
    assert harness.limit_s() == harness.FAILOVER_S


def test_a_fault_is_refused_in_a_file_that_has_other_settings():
    with pytest.raises(AssertionError, match="set INJECTS_FAULTS"), faults.watched(faults.are_injected_by('lab.cais(*"kill m1".split())')):
        harness.Lab("/nonexistent", port=1).cais("kill", "m1")
