"""What peers observe of a lab's faults is what they observe of a real machine: the table in docs/reference/faults.md."""
import contextlib
import http.client
import json
import os
import pathlib
import select
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import urllib.request

import container_images
import pytest

import harness
import peers
from harness import wait_until
from own_machine import on_a_machine_of_its_own
from test_fis_machines import LONG, ROLE, prepare

INJECTS_FAULTS = True
SIZE = ("--managers", "1", "--zones", "2", "--workers", "2")
LAB = (*SIZE, "--runtime", "process")
NOBODY = 65534
SERVE = 'exec busybox httpd -f -p "$HOST:$PORT" -h /usr/share'
STAYS = [{"key": "cais:lost-after", "value": "never"}]
IN_B = [{"type": "memberOf", "expression": "attribute:ecs.availability-zone == us-east-1b"}]
IN_A = [{"type": "memberOf", "expression": "attribute:ecs.availability-zone == us-east-1a"}]

RESET_AT_ONCE = {"waiting, afterwards": "reset"}
# The differences that the page lists below its table.
DIFFERENCES = {
    ("power cut", "shell"): RESET_AT_ONCE, ("power cut", "load balancer"): RESET_AT_ONCE,
    ("power cut", "awsvpc"): RESET_AT_ONCE, ("power cut", "bridge"): RESET_AT_ONCE,
    ("`isolate`", "process"): {"keepalive": "silence"},
}


def by_commands(begin, end=None):
    @contextlib.contextmanager
    def fault(lab):
        assert "was not silent" not in lab.cais(*begin.split()).stdout
        try:
            yield
        finally:
            if end:
                lab.cais(*end.split())
    return fault


@contextlib.contextmanager
def by_experiment(lab):
    def orders(state):
        return (lab.directory / "lab.log").read_text().count(f'=power a="w2" b="{state}" outcome="done"')

    fis = prepare(lab)
    template = fis.create_experiment_template(
        description="w2", roleArn=ROLE, stopConditions=[{"source": "none"}],
        targets={"t": {"resourceType": "aws:ec2:instance", "selectionMode": "ALL",
                       "filters": [{"path": "Placement.AvailabilityZone", "values": ["us-east-1b"]}]}},
        actions={"a": {"actionId": "aws:ec2:stop-instances", "targets": {"Instances": "t"}, "parameters": {"startInstancesAfterDuration": LONG}}})
    experiment = fis.start_experiment(experimentTemplateId=template["experimentTemplate"]["id"])["experiment"]["id"]
    wait_until("the power is off", lambda: orders("off"))
    yield
    fis.stop_experiment(id=experiment)
    wait_until("the power is on", lambda: orders("on"))


@contextlib.contextmanager
def by_console(lab):
    """Send what the console's buttons send. test_console.py presses them."""
    def order(command):
        request = urllib.request.Request(f"http://127.0.0.1:{lab.port + 1}/order", json.dumps({"verb": command, "args": ["us-east-1b"]}).encode(),
                                         {"Content-Type": "application/json", "Origin": lab.endpoint})
        with urllib.request.urlopen(request, timeout=harness.HANG_S) as response:
            return str(json.load(response)["said"])

    assert "was not silent" not in order("fail-zone")
    yield
    order("restore-zone")


def slow(*values, **more):
    return pytest.param(*values, marks=pytest.mark.slow, **more)


def observe(lab, row, fault, ways):
    """`ways` is {name: (probe, address of its server)}."""
    probes = {name: probe for name, (probe, _) in ways.items()}
    expected = {name: peers.table()[row] | DIFFERENCES.get((row, name), {}) for name in ways}
    for probe, address in ways.values():
        probe.call("open", *address)
    with fault(lab):
        peers.check(probes, "during", peers.DURING, expected, harness.FAILOVER_S)
    peers.check(probes, "after", peers.AFTER, expected, harness.FAILOVER_S)


def accepts(address):
    with socket.create_connection(address, 1):
        return True


def start(lab, name, command, zone, mode="host", image="none"):
    """Run a service with one task, and return that task's container."""
    ecs = lab.client()
    ecs.register_task_definition(family=name, networkMode=mode, containerDefinitions=[
        {"name": "app", "image": image, "memory": 64, "command": ["sh", "-c", command], "stopTimeout": 1,
         "portMappings": [{"containerPort": 80}] if mode == "awsvpc" else [{"containerPort": 80, "hostPort": 0}]}])
    network = {"networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-us-east-1a", "subnet-us-east-1b"]}}} if mode == "awsvpc" else {}
    ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1, placementConstraints=zone, tags=STAYS, **network)
    return container_of(lab, name)


def container_of(lab, service):
    """Wait until the service has a task that is alive."""
    def alive():
        arns = ecs.list_tasks(serviceName=service)["taskArns"]
        tasks = ecs.describe_tasks(tasks=arns)["tasks"] if arns else []
        return [task["containers"][0] for task in tasks if task["lastStatus"] == "RUNNING" and harness.Task(task).id in harness.processes_of_tasks()]
    ecs = lab.client()
    return wait_until(f"{service} runs", alive)[0]


def address_of(container):
    if container.get("networkInterfaces"):
        address = container["networkInterfaces"][0]["privateIpv4Address"], 80
    else:
        address = container["networkBindings"][0]["bindIP"], container["networkBindings"][0]["hostPort"]
    wait_until(f"{address} listens", lambda: accepts(address))
    return address


# ---- plain processes

@contextlib.contextmanager
def probe_in(lab, directory):
    """A probe that is a task in zone a. Its server is in zone b."""
    commands, responses = directory / "commands", directory / "responses"
    for pipe in (commands, responses):
        os.mkfifo(pipe)
        pipe.chmod(0o666)
    program = [*peers.PROBE[:-1], shutil.copy(peers.PROBE[-1], directory)]
    lab.client().create_cluster()
    start(lab, "server", SERVE, IN_B, "bridge")
    start(lab, "probe", f"exec {shlex.join(program)} <{commands} >{responses}", IN_A, "bridge")
    with commands.open("w") as to_it, responses.open() as from_it:
        yield peers.Probe(to_it, from_it)


@pytest.fixture(scope="module")
def task_probe(lab, tmp_path_factory):
    with probe_in(lab, tmp_path_factory.mktemp("probe")) as probe:
        yield probe


@pytest.mark.parametrize("row, fault", [
    pytest.param("`pause`", by_commands("inject pause server", "heal"), id="pause"),
    pytest.param("`isolate`", by_commands("inject isolate w2", "heal"), id="isolate"),
    pytest.param("`kill` of a task", by_commands("kill server"), id="kill"),
    pytest.param("power cut", by_commands("fail-zone b", "restore-zone b"), id="fail-zone"),
    pytest.param("power cut", by_experiment, id="experiment"),
    slow("power cut", by_commands("inject outage w2", "heal"), id="outage"),
    slow("power cut", by_commands("kill w2 --tasks", "start w2"), id="fail-power"),
    slow("power cut", by_console, id="console"),
])
def test_plain_processes(lab, task_probe, row, fault):
    address = address_of(container_of(lab, "server"))
    with peers.LocalProbe() as shell:
        observe(lab, row, fault, {"process": (task_probe, address), "shell": (shell, address)})


def listeners(port):
    lines = subprocess.run(["ss", "-Hltn", f"sport = {port}"], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    return sorted(line.split()[3].split(":")[0] for line in lines if " 127." in line)


def serve(lab, name, port):
    """Start a service behind both load balancer nodes. Return the address that they share, and their own."""
    lab.cais("serve", name, "--count", "2", "--port", port, "--", "sh", "-c", 'exec busybox httpd -f -p "$HOST:$PORT" -h "$0"', page(lab))
    return wait_until("both nodes listen", lambda: len(found := listeners(port)) == 4 and found[1:])


@pytest.fixture(scope="module")
def without_root():
    """An ordinary user's lab, and a probe in it. That user may be unable to read the project."""
    if os.geteuid() != 0:
        pytest.skip("only root can act as another user, and the other tests already run without root")
    with tempfile.TemporaryDirectory() as name:
        home = pathlib.Path(name)
        os.chown(home, NOBODY, NOBODY)
        lab = harness.Lab(home / "lab")
        lab.program = home / "as-nobody"
        lab.program.write_text(f'#!/bin/sh\ncd {home}\nHOME={home} PATH=/usr/bin:/bin exec setpriv --reuid={NOBODY} --regid={NOBODY} '
                               f'--clear-groups {shutil.copy(harness.CAIS, home / "cais")} "$@"\n')
        lab.program.chmod(0o755)
        lab.up(*LAB)
        try:
            assert {os.stat(f"/proc/{node['pid']}").st_uid for node in lab.workers().values()} == {NOBODY}
            with probe_in(lab, home) as probe:
                yield lab, probe
        finally:
            lab.down()


@pytest.mark.parametrize("fault", [
    pytest.param(by_commands("fail-zone b", "restore-zone b"), id="fail-zone"),
    slow(by_commands("inject outage w2", "heal"), id="outage"),
    slow(by_commands("kill w2 --tasks", "start w2"), id="fail-power"),
    slow(by_experiment, id="experiment"),
    slow(by_console, id="console"),
])
def test_a_power_cut_without_root(without_root, fault):
    lab, probe = without_root
    address = address_of(container_of(lab, "server"))
    with peers.LocalProbe() as shell:
        observe(lab, "power cut", fault, {"process": (probe, address), "shell": (shell, address)})


@pytest.mark.slow
def test_a_load_balancer_node_without_root(without_root):
    lab, port = without_root[0], harness.free_port()
    *_, of_b = serve(lab, "web", port)
    with peers.LocalProbe() as shell:
        observe(lab, "power cut", by_commands("fail-zone b", "restore-zone b"), {"load balancer": (shell, (of_b, port))})


HOLDS_POSTS = """
import http.server, os, signal
class Handler(http.server.SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        print("holding", flush=True)
        signal.pause()
http.server.ThreadingHTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
"""


@pytest.mark.slow
def test_a_request_that_had_reached_the_dead_target_gets_502(without_root):
    def reused_connection():
        client = stack.enter_context(contextlib.closing(http.client.HTTPConnection(of_a, port, timeout=harness.HANG_S)))
        client.request("HEAD", "/")
        client.getresponse().read()
        return client

    def holders():
        return [task for task in lab.tasks(service="holder") if "holding" in lab.run_cais("logs", task.id, "--dir", lab.directory).stdout]

    lab, port = without_root[0], harness.free_port()
    lab.cais("serve", "holder", "--count", "2", "--port", port, "--", "/usr/bin/python3", "-c", HOLDS_POSTS)
    *_, of_a, _ = wait_until("both nodes listen", lambda: len(found := listeners(port)) == 4 and found)
    with contextlib.ExitStack() as stack:
        clients = [reused_connection() for _ in range(4)]
        for client in clients:
            client.request("POST", "/")
        wait_until("both tasks hold a request", lambda: len(holders()) == 2)
        with by_commands("fail-zone b", "restore-zone b")(lab):
            (first, *_), _, _ = select.select([client.sock for client in clients], [], [], harness.FAILOVER_S)
            assert first.recv(12) == b"HTTP/1.1 502"


def test_a_dead_load_balancer_node_is_silent_and_its_shared_address_moves(fresh_lab):
    @contextlib.contextmanager
    def fault(lab):
        with by_commands("kill w2 --tasks", "start w2")(lab):
            assert [name for name, node in lab.workers().items() if node.get("off")] == ["w2"]
            assert listeners(port) == [shared, of_a, of_b]
            yield

    lab = fresh_lab
    lab.up(*LAB)
    port = harness.free_port()
    shared, of_a, of_b = serve(lab, "web", port)
    with peers.LocalProbe() as shell:
        observe(lab, "power cut", fault, {"load balancer": (shell, (of_b, port))})
    wait_until("the node listens again", lambda: listeners(port) == [shared, shared, of_a, of_b])


@pytest.mark.slow
def test_the_shared_address_moves_after_an_isolation_and_a_reload(fresh_lab):
    """After `isolate`, HAProxy's worker process calls listen(). A reload then ends that process, but keeps its sockets."""
    lab = fresh_lab
    lab.up(*LAB)
    port = harness.free_port()
    shared, of_a, of_b = serve(lab, "web", port)
    with by_commands("inject isolate w2", "heal")(lab):
        wait_until("w2 stops listening", lambda: listeners(port) == [shared, of_a])
    wait_until("w2 listens again", lambda: len(listeners(port)) == 4)
    serve(lab, "second", port + 1)
    wait_until("the old worker has exited", lambda: len(harness.processes_naming(f"-f {lab.directory}/w2/balancer")) == 2)
    lab.cais("kill", "w2", "--tasks")
    assert listeners(port) == [shared, of_a, of_b]


def page(lab):
    (lab.directory.parent / "index.html").write_text("hello")
    return lab.directory.parent


def test_a_replacement_gets_the_dead_task_s_address(lab, task_probe):
    """The dead task's listener is held open, but not against a task that listens at the same address on another machine."""
    port = harness.free_port()
    lab.client().register_task_definition(family="fixed", containerDefinitions=[{"name": "app", "image": "none", "memory": 64, "command": [
        sys.executable, "-c", f"import signal, socket; s = socket.create_server(('', {port})); signal.pause()"]}])
    for zone, after in ((IN_B, "fail-zone"), (IN_A, "restore-zone")):
        wait_until("it is placed", lambda: lab.client().run_task(taskDefinition="fixed", placementConstraints=zone)["tasks"])
        wait_until("it listens", lambda: accepts(("127.0.0.1", port)))
        lab.cais(after, "b")


def test_a_lab_without_a_relay_reports_that_a_failure_was_not_silent(fresh_lab):
    fresh_lab.up(*LAB, "--no-relay")
    fresh_lab.web(2)
    assert "w2 was not silent: without the lab's relay" in fresh_lab.cais("fail-zone", "b").stdout


@pytest.mark.parametrize("runtime", ["process", slow("runc")])
@pytest.mark.parametrize("fault", [
    pytest.param(by_experiment, id="experiment"),  # The agent lives on, and sees the supervisors die.
    slow(by_commands("inject outage *", "heal"), id="outage"),
    slow(by_commands("fail-zone b", "restore-zone b"), id="fail-zone"),
    slow(by_commands("kill w2 --tasks", "start w2"), id="fail-power"),
])
def test_a_power_cut_is_no_failure_of_a_task(fresh_lab, tmp_path, fault, runtime):
    """The worker itself reports the stop, because no manager has declared the task lost."""
    if runtime == "runc" and (missing := harness.no_containers() or container_images.missing()):
        pytest.skip(missing)
    lab = fresh_lab
    lab.up(*SIZE, "--runtime", runtime)
    lab.client().create_cluster()
    start(lab, "web", "exec sleep 1000", IN_B, "bridge", container_images.make_image(tmp_path / "busybox") if runtime == "runc" else "none")
    with fault(lab):
        lab.cais("kill", "m1", check=False)
        if fault is by_experiment:  # Only a manager can stop it.
            lab.cais("start", "m1")
            lab.leader()
    lab.cais("start", "m1", check=False)
    wait_until("the stop is reported", lambda: any(") stopped: " in event["message"] for event in lab.service()["events"]))
    container_of(lab, "web")
    (service,) = json.loads(lab.run_cais("services", "--json", "--dir", lab.directory).stdout)["services"]
    assert "lastError" not in service


# ---- containers

@pytest.mark.parametrize("faults", [
    pytest.param([("power cut", by_commands("inject outage w2", "heal"))], id="outage"),
    slow([("`pause`", by_commands("inject pause w2", "heal")), ("`isolate`", by_commands("inject isolate w2", "heal")),
          ("power cut", by_experiment)], id="others"),
    slow([("power cut", by_commands("fail-zone b", "restore-zone b")), ("power cut", by_commands("kill w2 --tasks", "start w2"))],
         id="fail-zone-and-power"),
])
def test_containers(tmp_path, faults):
    if missing := harness.no_containers() or container_images.missing():
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "busybox")

    def observe_all(lab):
        lab.client().create_cluster()
        client = start(lab, "client", "exec sleep 1000", IN_A, "awsvpc", image)
        for mode in ("awsvpc", "bridge"):
            start(lab, mode, "exec httpd -f -p 80 -h /tmp", IN_B, mode, image)
        for row, fault in faults:
            awsvpc, bridge = (address_of(container_of(lab, mode)) for mode in ("awsvpc", "bridge"))
            inside = ("nsenter", f"--net=/proc/{client['runtimeId']}/ns/net")
            with peers.LocalProbe(*inside) as first, peers.LocalProbe(*inside) as second, peers.LocalProbe() as shell:
                observe(lab, row, fault, {"awsvpc": (first, awsvpc), "bridge": (second, bridge), "shell": (shell, bridge)})

    def run_test():
        lab = harness.Lab(tmp_path / "lab")
        lab.up(*SIZE, "--runtime", "mixed")
        try:
            observe_all(lab)
        finally:
            lab.down()

    on_a_machine_of_its_own(run_test)
