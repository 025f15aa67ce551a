"""The commands in people's instructions: `cais compose run`, `exec`, `restart`, `stop`, `start` and `up SERVICE`."""
import contextlib
import json
import os
import pty
import select
import signal
import subprocess

import pytest

import advice
import compose
import container_images
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))

HEALTHY = {"test": "true", "interval": "200ms"}
STUBBORN = ["sh", "-c", "trap 'echo term >>/data/signals' TERM; echo start >>/starts; while :; do sleep 0.1; done"]


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image"), {"Cmd": ["sleep", "600"]})


@pytest.fixture
def project(lab, image, tmp_path):
    made = compose.Project(lab, tmp_path / "tools", IMAGE=image)
    yield made
    made.run("down", "--volumes")
    assert compose.inventory(lab) == []


def box(**keys):
    return {"image": "$IMAGE", "healthcheck": HEALTHY, **keys}


@contextlib.contextmanager
def spawn(project, *words, **streams):
    variables = {**os.environ, **{name: str(value) for name, value in project.variables.items()}}
    with subprocess.Popen([harness.CAIS.resolve(), "compose", *words], cwd=project.path, env=variables, **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def pipe(project, *words, data=b""):
    """Return the exit status, the output and the errors."""
    with spawn(project, *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        output, errors = process.communicate(data, timeout=harness.HANG_S)
    return process.returncode, output, errors.decode()


def refusal(project, *words, status=1):
    code, _, errors = pipe(project, *words)
    assert code == status, errors
    return errors


def changes(project, *words):
    return json.loads(project.run(*words, "--json"))["changes"]


def running(project):
    ecs = project.lab.client()
    arns = ecs.list_tasks()["taskArns"]
    return sorted(task["containers"][0]["name"] for task in ecs.describe_tasks(tasks=arns)["tasks"]) if arns else []


# ---- run


def test_run_has_the_services_settings_and_starts_its_dependencies(project):
    project.write({"db": box(command=["sh", "-c", "echo rows >/srv/index.html; exec httpd -f -h /srv"]), "other": box(),
                   "web": box(environment={"WORD": "hello"}, volumes=["data:/data"], ports=["$PORT:80"], profiles=["rare"], restart="always",
                              depends_on={"db": {"condition": "service_healthy"}})}, volumes={"data": {}})
    assert project.run("run", "--rm", "web", "sh", "-c", "echo $WORD | tee /data/word; wget -qO- db") == "hello\nrows\n"
    assert running(project) == ["db"]
    assert project.lab.client(service="elbv2").describe_load_balancers()["LoadBalancers"] == []
    project.variables["INHERITED"] = "too"
    assert pipe(project, "run", "-T", "--no-deps", "-e", "WORD=a=$b", "-e", "INHERITED", "-u", "12:34", "-w", "/data", "--entrypoint", "sh -c", "web",
                "echo $WORD $INHERITED $$ `id -u` `id -g` `cat word`; echo bad >/dev/stderr; exit 7")[:2] == (7, b"a=$b too 1 12 34 hello\n")
    assert not any("__run" in arn for arn in project.lab.client().list_task_definitions()["taskDefinitionArns"])


def test_run_passes_any_bytes_and_leaves_the_running_service_alone(project):
    project.write({"web": box()})
    project.up()
    before, data = project.ids("web"), os.urandom(3 << 20)
    assert pipe(project, "run", "web", "cat", data=data)[:2] == (0, data)
    assert "nonsense" in refusal(project, "run", "web", "nonsense", "--help", status=127)
    assert project.ids("web") == before and project.up()["changes"] == []


def test_run_ends_with_its_client_unless_it_is_detached(project):
    project.write({"web": box()})
    ecs = project.lab.client()
    for number, status in (signal.SIGINT, 137), (signal.SIGKILL, -signal.SIGKILL):
        with spawn(project, "run", "web", "sh", "-c", "echo up; exec sleep 600", stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
            assert process.stdout.readline() == b"up\n"
            process.send_signal(number)
            assert process.wait(harness.HANG_S) == status
        wait_until("the task has stopped", lambda: not ecs.list_tasks()["taskArns"])
    task = project.run("run", "-d", "web", "sh", "-c", "echo logged; exec sleep 600").strip()
    wait_until("it has logged", lambda: "logged" in project.lab.run_cais("logs", "--dir", project.lab.directory, task).stdout)


@pytest.mark.parametrize("command", ["run", "exec"])
def test_a_shell_has_a_terminal_with_job_control(project, command):
    project.write({"web": box()})
    if command == "exec":
        project.up()
    keyboard, terminal = pty.openpty()
    screen = bytearray()

    def expect(text):
        while text not in screen:
            assert select.select([keyboard], [], [], harness.HANG_S)[0], screen
            screen.extend(os.read(keyboard, 4096))

    with spawn(project, command, "-it", "-e", "PS1=prompt>", "web", "sh", stdin=terminal, stdout=terminal) as process:
        expect(b"prompt>")
        os.write(keyboard, b"sh -c 'echo $((6 * 7)) >/dev/tty; exec sleep 600'\n")
        expect(b"\n42\r\n")
        screen.clear()
        os.write(keyboard, b"\x03")
        expect(b"prompt>")
        os.write(keyboard, b"exit 5\n")
        assert process.wait(harness.HANG_S) == 5
    os.close(keyboard)
    os.close(terminal)


def test_unsupported_flags_and_unknown_services_are_refused_by_name(project):
    project.write({"web": box()})
    for words, reason, status in [("run -p 80:x web", "--publish", 1), ("run -P -p 80 web", "exclude each other", 2),
                                  ("run --use-aliases web", "--use-aliases", 2), ("run -v .:/a web", "add :ro", 1),
                                  ("run -v a:/a -v b:/a/ web", "already has a mount", 1), ("run -v a:b:c:d web", "--volume", 1),
                                  ("run --name web web", "in use", 1), ("run --name a/b web", "--name", 2), ("run", "SERVICE", 2),
                                  ("run --env-from-file none web", "cannot read", 1), ("up --build --no-build", "exclude each other", 2),
                                  ("run wbe", "no service wbe", 1), ("run -w srv web", "--workdir", 1), ("run -e =x web", "--env", 1),
                                  ("exec --privileged web true", "--privileged", 2), ("exec web", "COMMAND", 2),
                                  ("exec web true", "no running service web", 1), ("up wbe", "no service wbe", 1),
                                  ("stop -t soon", "--timeout", 1), ("start web", "no service web", 1)]:
        assert reason in refusal(project, *words.split(), status=status)
    assert compose.inventory(project.lab) == []


@pytest.mark.slow
def test_run_adds_mounts_variables_and_capabilities_and_changes_no_dependency(project):
    (project.path / "scripts").mkdir()
    (project.path / "scripts/seed").write_text("rows")
    (project.path / "more.env").write_text("A=file\r\nB=file\r\n")
    project.write({"db": box(volumes=[".:/app"]), "web": box(depends_on=["db"])}, volumes={"spare": None})
    project.up()
    tasks = project.ids("db")
    assert project.run("run", "-v", "./scripts:/s:ro", "-v", "spare:/spare", "--env-from-file", "more.env", "-e", "B=flag", "--quiet-pull",
                       "web", "sh", "-c", "cp /s/seed /spare; echo $A $B") == "file flag\n"
    assert project.run("run", "-v", "spare:/x", "web", "cat", "/x/seed") == "rows" and "tools_spare" in compose.volumes(project.lab)
    assert project.run("run", "--cap-drop", "ALL", "--cap-add", "CHOWN", "web", "grep", "CapEff", "/proc/self/status").split()[1] == f"{1:016}"
    assert project.ids("db") == tasks and project.up()["changes"] == []
    project.write({"db": box(volumes=[".:/app", "spare:/spare"])}, volumes={"spare": None})  # For `down`.


@pytest.mark.slow
def test_run_refuses_volumes_on_two_workers(project):
    project.write({name: box(volumes=[f"{name}:/data"], deploy={"placement": {"constraints": [f"node.hostname == {name}"]}})
                   for name in project.lab.workers()}, volumes=dict.fromkeys(project.lab.workers()))
    project.up()
    first, second = project.lab.workers()
    wait_until("both volumes are reported", lambda: len(compose.volumes(project.lab)) == 2)
    assert "on different workers" in refusal(project, "run", "-v", f"{second}:/other", first, "true")


@pytest.mark.slow
def test_a_named_task_publishes_ports_until_it_is_stopped(project):
    def page(port):
        return wait_until("the port is served", lambda: harness.fetch(("127.0.0.1", port)))
    server = ["sh", "-c", "echo $${TEXT:-service} >/srv/index.html; exec httpd -fh /srv"]
    project.write({"web": box(command=server, init=True, ports=["$PORT:80"])})
    port = project.variables["PORT"]
    code, _, errors = pipe(project, "run", "-d", "--name", "debug", "--service-ports", "-e", "TEXT=first", "web")
    assert code == 0 and f":{port}" in errors and page(port) == "first"
    assert project.run("exec", "debug", "cat", "/srv/index.html") == "first\n"
    assert "in use" in refusal(project, "run", "--name", "debug", "web", "true")
    project.run("stop", "debug")
    assert "no running service" in refusal(project, "exec", "debug", "true")

    project.up()
    assert "already used by the load balancer" in refusal(project, "run", "--service-ports", "web")
    other = port + 1
    with spawn(project, "run", "-p", f"{other}:80", "-e", "TEXT=second", "web", stdin=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
        lines = []
        assert any(lines.append(line) or f":{other}" in line.decode() for line in process.stderr), lines
        assert page(other) == "second" and project.get() == "service"


# ---- exec


def test_exec_takes_dockers_flags(project):
    project.write({"web": box(user="12", scale=2, environment={"WORD": "hello"})})
    project.up()
    assert pipe(project, "-p", "tools", "exec", "-T", "web", "sh", "-c", "echo $WORD; cat; exit 3", data=b"input")[:2] == (3, b"hello\ninput")
    project.run("exec", "-u", "0", "web", "sh", "-c", "echo late:x:77:78::/home/late:/bin/sh >>/etc/passwd; touch /f; chown 1 /f")
    assert project.run("exec", "-u", "late", "-w", "/etc", "-e", "WORD=bye", "web", "sh", "-c",
                       "echo $WORD $HOME `pwd` `id -g` >/dev/stdout; grep CapEff /proc/self/status").split() == [
        "bye", "/home/late", "/etc", "78", "CapEff:", "0" * 16]
    assert "no such user" in refusal(project, "exec", "--index", "2", "-u", "late", "web", "true", status=126)
    assert "at most 2" in refusal(project, "exec", "--index", "3", "web", "true")
    assert project.run("exec", "-d", "web", "sleep", "601") == ""
    assert "sleep 601" in project.run("exec", "web", "ps")
    assert "nonsense" in pipe(project, "exec", "-d", "web", "nonsense")[2]


# ---- up SERVICE


@pytest.mark.slow
def test_up_changes_only_the_named_services_and_their_dependencies(project):
    def write(word, **more):
        environment = {"WORD": word}
        project.write({"seed": {"image": "$IMAGE", "command": "true"}, "db": box(environment=environment),
                       "web": box(environment=environment, depends_on=["db"]),
                       "admin": box(environment=environment, depends_on={"seed": {"condition": "service_completed_successfully"}}), **more})

    write("old", watcher=box(volumes=["/var/run/docker.sock:/s"], ports=["$PORT:80"]))
    project.up("web")
    assert running(project) == ["db", "web"]
    assert project.lab.client(service="elbv2").describe_load_balancers()["LoadBalancers"] == []
    write("old")
    project.up()
    write("new")
    result = project.up("--no-deps", "--remove-orphans", "web")
    assert result["changes"] == ["web: updating"] and not any("is not in the file" in note for note in result["notes"])
    write("old")
    assert project.up()["changes"] == ["web: updating"]


# ---- restart, stop and start


def test_restart_keeps_the_container_and_applies_no_change(project):
    services = {"db": box(command=STUBBORN, volumes=["data:/data"], stop_grace_period="100s"),
                "web": box(depends_on={"db": {"condition": "service_started", "restart": True}})}
    project.write(services, volumes={"data": {}})
    project.up()
    before = project.ids("db")
    project.write({**services, "db": box()})
    assert changes(project, "restart", "-t", "1", "db") == ["db: restarted", "web: restarted"]
    wait_until("it has started again", lambda: project.run("exec", "db", "cat", "/starts", "/data/signals") == "start\nstart\nterm\n")
    assert project.ids("db") == before
    assert changes(project, "restart", "--no-deps", "-t", "0", "db") == ["db: restarted"]
    assert changes(project, "stop", "-t", "0") == ["web: stopped", "db: stopped"]
    assert changes(project, "start", "db") == ["db: started"]
    assert changes(project, "stop", "-t", "0") == ["db: stopped"]
    project.write(services, volumes={"data": {}})


@pytest.mark.slow
def test_stop_and_start_keep_counts_and_repeat_no_job(project):
    project.write({"seed": {"image": "$IMAGE", "command": ["sh", "-c", "echo seeded >>/data/log"], "volumes": ["data:/data"]},
                   "db": box(volumes=["data:/data"], depends_on={"seed": {"condition": "service_completed_successfully"}}),
                   "web": box(depends_on={"db": {"condition": "service_healthy"}}), "agent": box(deploy={"mode": "global"})}, volumes={"data": {}})
    project.up("--scale", "web=2")
    assert changes(project, "stop") == ["web: stopped", "db: stopped", "agent: stopped"]
    assert running(project) == [] and changes(project, "stop") == []
    assert changes(project, "start", "web") == ["db: started", "web: started"]
    assert running(project) == ["db", "web", "web"]
    assert changes(project, "-f", "missing.yaml", "-p", "tools", "start") == ["agent: started"]
    assert running(project) == ["agent", "agent", "db", "web", "web"]
    assert project.up("--scale", "web=2")["changes"] == []
    terminal = advice.Terminal(project.lab.directory, cwd=project.path, IMAGE=project.variables["IMAGE"])
    terminal.cais("compose restart seed")
    assert project.shell("db", "cat /data/log") == "seeded"
    terminal.follow("is a job; `cais compose run")
    assert project.shell("db", "cat /data/log") == "seeded\nseeded"


@pytest.mark.slow
def test_up_starts_what_was_stopped(project):
    project.write({"web": box(), "agent": box(deploy={"mode": "global"})})
    project.up()
    project.run("stop")
    assert sorted(project.up()["changes"]) == ["agent: starting", "web: starting"]
    project.up("--scale", "web=0")
    assert changes(project, "start") == []
    assert changes(project, "restart", "web") == ["web: started"]


@pytest.mark.slow
def test_stop_refuses_to_lose_the_data_of_an_anonymous_volume(project):
    project.write({"db": box(volumes=["/data"], scale=2), "web": box()})
    project.up()
    terminal = advice.Terminal(project.lab.directory, cwd=project.path, IMAGE=project.variables["IMAGE"])
    terminal.cais("services scale tools-db 1", succeeds=True)
    assert "would lose the data in /data" in terminal.cais("compose stop")
    assert running(project) == ["db", "web"]
    terminal.follow("was stopped; `cais services scale %s 0`")
    assert running(project) == ["web"]


@pytest.mark.slow
def test_restart_refuses_a_supervisor_of_an_earlier_version(project):
    project.write({"web": box()})
    project.up()
    (before,) = project.ids("web")
    next(project.lab.directory.glob(f"w*/tasks/{before}/shim.sock")).unlink()
    terminal = advice.Terminal(project.lab.directory, cwd=project.path, IMAGE=project.variables["IMAGE"])
    assert "supervisor accepts no requests" in terminal.cais("compose restart")
    terminal.follow("not restarted; `cais services restart %s`")
    assert before not in project.ids("web")
