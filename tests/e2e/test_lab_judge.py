"""Scenarios with load, stores, the user's own services and chaos: what they count, and that each check can fail."""
import json
import os
import re
import shutil
import subprocess

import pytest

from harness import CAIS, HANG_S, processes_naming, wait_until, without_deadlines

pytestmark = pytest.mark.slow

LAB = ("--managers", "1", "--workers", "1", "--runtime", "hollow")

needs_haproxy = pytest.mark.skipif(not shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin"), reason="needs HAProxy")

# Sends chunked responses, as Node's and Go's servers do.
APP = """import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        self.send_response(500 if self.path == "/broken" else 200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self.wfile.write(b"2\\r\\nhi\\r\\n0\\r\\n\\r\\n")
class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128
Server((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
"""


def run(directory, text, *words):
    (directory / "scenario.lab").write_text(without_deadlines(text))
    done = subprocess.run([str(word) for word in (CAIS, "lab", "run", directory / "scenario.lab", *words)], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=2 * HANG_S, env={**os.environ, "TMPDIR": str(directory)})
    assert processes_naming(str(directory)) == []
    return done


def play(directory, text, *words):
    """Exactly the statements that end with `# no` must fail. Returns what was printed."""
    done = run(directory, text, *words)
    failed, statement = [], None
    for line in re.findall(r"^\[ *[\d.]+\] (.*)$", done.stdout, re.M):
        statement = statement if line.startswith(" ") else line
        failed += [statement] if line.startswith("  NO: ") else []
    wanted = re.findall(r"^ *(.*?) +# no$", text, re.M)
    assert (failed, done.returncode) == (wanted, 1 if wanted else 0), done.stdout + done.stderr
    return done.stdout


@needs_haproxy
def test_requests_are_counted_as_users_count_them(tmp_path):
    said = play(tmp_path, """
        managers 1; zones 2; workers 4
        service web count 2 stays
        service back count 2 stays
        wait until every service stable
        load web 40/s timeout 20s
        wait 300ms
        expect web answers 50%
        expect web p50 over 20s                  # no
        expect no task restarted
        expect some task of web restarted        # no
        load web 40/s timeout 300ms
        pause one of web
        wait 500ms
        load web off
        expect web lost at least 1
        expect web answers 99.9% under 20s       # no
        heal
        load web anew
        expect web lost at most 0                # no
        service front count 1 calls back 3 stays
        wait until every task of front answers
        load front 20/s timeout 20s
        wait 300ms
        expect front lost at most 50%
        pause back
        load front 20/s timeout 300ms
        wait 300ms
        expect front answers 99%                 # no
        heal
        wait until every service stable
        kill one of back
        expect some task restarted within 30s
        """)
    assert re.search(r"to its load balancer, http://127\.", said), said
    assert re.search(r"NO: [\d.]+% answered in time: \d+ requests, .* not \(.*\d+ hung\)", said), said
    assert "NO: no request was sent in that time" in said
    assert not re.search(r"^(web|front):? answered whenever", said, re.M), said


@needs_haproxy
def test_a_lost_zone_s_requests_go_to_other_tasks_and_a_store_keeps_its_writes(tmp_path):
    said = play(tmp_path, """
        workers 3
        service web count 3
        service waits count 3 stays
        store db
        store sieve forgets local on w1 stays
        load db 20/s timeout 20s; load sieve 20/s timeout 20s
        wait until every service stable
        load web 40/s timeout 20s
        wait 200ms
        expect sieve kept its writes
        fail-zone of leader
        expect waits stable                      # no
        wait until web stable within 60s
        restore-zone old
        deploy db; deploy sieve
        wait until every service stable within 60s
        load web off
        expect db kept its writes
        expect sieve kept its writes             # no
        """)
    assert re.search(r"answered at once, [1-9]\d* by another task", said), said
    assert re.search(r"NO: \d+ of \d+ acknowledged writes were lost", said), said


def test_one_s_own_service_is_deployed_and_rolled_back(tmp_path):
    def save(name, program):
        container = {"name": "app", "image": "example.com/app:1", "memory": 64, "command": ["python3", program],
                     "portMappings": [{"containerPort": 8000}]}
        described = {"taskDefinition": {"taskDefinitionArn": "arn", "revision": 7, "status": "ACTIVE", "family": "hello",
                                        "networkMode": "awsvpc", "containerDefinitions": [container]}, "tags": []}
        (tmp_path / "app" / name).write_text(json.dumps(described, indent=2), encoding="utf-8-sig", newline="\r\n")

    (tmp_path / "app").mkdir()
    (tmp_path / "app" / "app.py").write_text(APP)
    save("hello.json", "app.py")
    save("hello-v2.json", "missing.py")
    said = play(tmp_path, """
        managers 1; zones 1; workers 2
        service hello from app/hello.json count 1
        service no_balancer count 1 runs python3 app/app.py
        wait until every service stable
        wait until every task answers
        load no_balancer 20/s path /broken timeout 20s
        expect hello rolled back                 # no
        deploy hello from app/hello-v2.json
        wait until hello rolled back within 90s
        wait until every task of hello answers
        expect no_balancer answers 1%            # no
        """)
    assert "to its tasks in turn, without a load balancer: " in said
    assert "with an error status" in said


@pytest.mark.parametrize("content, problem", [
    (None, "No such file"),
    (b'{"family": "x",\n}', "line 2 is not JSON"),
    ("{}".encode("utf-16"), "the file is UTF-16"),
    (b"[]", "expected a task definition"),
    (b'{"containerDefinitions": [{"image": "nginx"}]}', "`runtime mixed`"),
])
def test_a_definition_that_cannot_work_starts_nothing(tmp_path, content, problem):
    if content:
        (tmp_path / "x.json").write_bytes(content)
    done = run(tmp_path, "runtime process\nservice x from x.json\n")
    assert (done.returncode, done.stdout) == (2, "")
    assert f"line 2: {tmp_path.resolve()}/x.json: " in done.stderr and problem in done.stderr


def test_chaos_undoes_its_faults_and_the_history_is_linearizable(tmp_path):
    said = play(tmp_path, """
        workers 3; runtime hollow
        service web count 3
        wait until web stable
        chaos 6 faults in 2s of control-plane kill stop cut
        wait until leader
        stop every worker; cont every worker
        wait until every worker connected
        expect every service stable within 60s
        wait 1s
        expect history linearizable
        expect history gap over 10min            # no
        """)
    assert set(re.findall(r"fault \d of 6: (\S+) m\d", said)) == {"kill", "stop", "cut"}, said
    assert "6 faults of 3 kinds are over" in said


def test_a_value_that_no_client_wrote_is_not_linearizable(lab, tmp_path):
    (tmp_path / "scenario.lab").write_text("wait until poisoned running 0 within 3min\nexpect history linearizable\n")
    cluster = "arn:aws:ecs:us-east-1:000000000000:cluster/default"
    ecs = lab.client()
    ecs.list_tags_for_resource(resourceArn=cluster)
    with subprocess.Popen([CAIS, "lab", "run", tmp_path / "scenario.lab", "--dir", lab.directory], stdout=subprocess.PIPE, text=True) as running:
        for _ in range(30):  # Each time a read is as likely to come next as a write.
            [key] = wait_until("a client has written", lambda: [
                tag["key"] for tag in ecs.list_tags_for_resource(resourceArn=cluster)["tags"] if tag["value"] != "999999999"], every=0.01)
            ecs.tag_resource(resourceArn=cluster, tags=[{"key": key, "value": "999999999"}])
        ecs.register_task_definition(family="any", containerDefinitions=[{"name": "any", "image": "any", "memory": 32}])
        ecs.create_service(serviceName="poisoned", taskDefinition="any", desiredCount=0)
        assert "no order explains the read of 999999999" in running.stdout.read()


def test_an_outage_before_the_first_write_is_a_gap(tmp_path):
    play(tmp_path, """
        managers 1; workers 0
        stop m1; wait 1500ms; cont m1
        wait until leader
        expect new leader                        # no
        service web count 0; scale web 0
        wait 500ms
        expect history gap under 1s              # no
        """)


def test_a_leader_that_is_stopped_does_not_lead(tmp_path):
    assert "did not recover in" in play(tmp_path, """
        managers 1; workers 0
        expect new leader                        # no
        stop m1
        expect leader                            # no
        """)


def test_a_worker_is_not_connected_until_it_has_contacted_the_new_leader(tmp_path):
    play(tmp_path, """
        managers 1; workers 2; runtime hollow
        cut w1 m1; kill m1; start m1
        wait until new leader
        expect every worker connected            # no
        heal
        wait until every worker connected
        """)


def test_the_seed_chooses_the_chaos(tmp_path):
    text = "managers 1; runtime hollow\nchaos 4 faults in 400ms of stop\n"
    drawn = [re.findall(r"fault \d of 4: (.*)", play(tmp_path, text, "--seed", seed)) for seed in (1, 1, 2)]
    assert drawn[0] == drawn[1] != drawn[2]
