"""What `cais compose up` does with each key, and what it refuses. Every test ends with `down`, which must leave nothing."""
import contextlib
import http.client
import http.server
import os
import socket
import ssl
import subprocess
import threading

import pytest

import compose
import container_images
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "3", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image"), {"Cmd": ["httpd", "-f", "-h", "/srv"]})


@pytest.fixture
def project(lab, image, tmp_path):
    made = compose.Project(lab, tmp_path / "my_app", IMAGE=image)
    yield made
    made.run("-p", "my_app", "down")
    assert compose.inventory(lab) == []


def box(**keys):
    return {"image": "$IMAGE", **keys}


def page(text, port=80, **keys):
    return box(command=["sh", "-c", f"echo {text} >/srv/index.html; echo {text} >/srv/api; exec httpd -f -p {port} -h /srv"], **keys)


REFUSED = [
    ("cpuset: '0'", "cpuset: Cais has no counterpart"),
    ("imgae: x", "did you mean image"),
    ("ports: [70000]", "PUBLISHED"),
    ("ports: ['8001-8051:8001-8051']", "may publish 50 ports"),
    ("ports: ['8001:1', '8001:2']", "published twice"),
    ("ports: ['$PORT:80']", "Address already in use"),
    ("volumes: [/var/run/docker.sock:/s]", "Docker's API"),
    ("volumes: [undefined:/d]", "must be defined"),
    ("volumes: [./large:/d]", "too large"),
    ("volumes: ['/mnt:/d:rshared']", "propagation"),
    ("networks: {default: {ipv4_address: 10.64.0.2}}\n    command: ping 10.64.0.2", "use the service's name"),
    ("networks: {default: {mac_address: x}}", "mac_address: Cais has no"),
    ("networks: {default: {aliases: [good]}}", "no other service"),
    ("network_mode: container:good", "none or service:NAME"),
    ("ulimits: {nonsense: 1}", "ulimits: ECS does not accept"),
    ("cap_add: [NONSENSE]", "cap_add: ECS does not accept"),
    ("logging: {driver: gelf}", "logging: ECS does not accept"),
    ("extra_hosts: ['a:gateway']", "not an IP address"),
    ("external_links: [absent.rds.internal]", "DB instance absent does not exist"),
    ("security_opt: ['seccomp=strict.json']", "cannot be enforced"),
    ("hostname: '{{.Task.Slot}}'", "Swarm's"),
    ("deploy: {placement: {constraints: [engine.labels.a == b]}}", "must compare"),
    ("deploy: {resources: {reservations: {pids: 1}}}", "pids: Cais has no"),
    ("labels: [traefik.http.routers.a.middlewares=auth]", "no middlewares"),
    ("labels: ['traefik.http.routers.a.rule=Host(`a`) && Method(`GET`)']", "must be Host"),
    ("build: nowhere", "cannot read"),
    ("env_file: missing.env", "cannot read"),
    ("extends: absent", "has no service absent"),
]


def test_a_refusal_names_the_line_and_creates_nothing(lab, project):
    (project.path / "large").touch()
    os.truncate(project.path / "large", 2 << 30)
    with socket.create_server((project.host, project.variables["PORT"])):
        for line, reason in REFUSED:
            (project.path / "compose.yaml").write_text(f"services:\n  good: {{image: $IMAGE}}\n  bad:\n    image: $IMAGE\n    {line}\n")
            errors = project.fails()
            assert errors.startswith("compose.yaml:5: services.bad.") and reason in errors, f"{line}: {errors}"
    for section in ("volumes", "secrets"):
        project.write({"a": box(**{section: ["old:/d" if section == "volumes" else "old"]})}, **{section: {"old": {"external": True}}})
        assert "old does not exist" in project.fails()
    assert compose.inventory(lab) == []


def test_keys_act_in_the_container(lab, project, request):
    secrets = lab.client(service="secretsmanager")
    secrets.create_secret(Name="outside", SecretString="external")
    request.addfinalizer(lambda: secrets.delete_secret(SecretId="outside", ForceDeleteWithoutRecovery=True))
    (project.path / "site").mkdir()
    (project.path / "site/blob").write_bytes(os.urandom(200000))
    (project.path / "site/é link").symlink_to("blob")
    (project.path / "run").write_text("#!/bin/sh\nexec sleep 1000\n")
    (project.path / "run").chmod(0o755)
    (project.path / "empty").touch()
    project.write({
        "a": box(entrypoint="/run.sh", user="www", working_dir="/etc", hostname="box", read_only=True, init=True, tmpfs="/scratch:size=2m",
                 shm_size="3m", ulimits={"nofile": 77}, cap_drop=["all"], extra_hosts=["far:192.0.2.7"], mem_limit="64m", cpus=0.5,
                 security_opt=["no-new-privileges:true"], pids_limit=9, links=["B.b:linked"], environment={"A": "$$x {{.Service.Name}}"},
                 volumes=["./run:/run.sh:ro", "./site:/site:ro", "./empty:/empty", "./none:/srv:ro"],
                 secrets=[{"source": "outside", "uid": "1000", "mode": "0400"}]),
        "B.b": page("b", networks={"default": {"aliases": ["alias"]}}, deploy={"mode": "global"}),
        "c": box(network_mode="none", sysctls={"kernel.msgmax": 9999}, deploy={"placement": {"constraints": ["node.hostname==w2"]}}),
    }, secrets={"outside": {"external": True}})
    assert any("pids_limit: a container may have" in note for note in project.up()["notes"])
    for command, expected in {
        "whoami; pwd; hostname; ulimit -n; echo $A": "www /etc box 77 $x my_app_a",
        "touch /tmp/x || echo read-only; stat -f -c %b /scratch /dev/shm": "read-only 512 768",
        "grep -E 'CapBnd|NoNewPrivs' /proc/self/status; grep far hosts": "CapBnd: 0000000000000000 NoNewPrivs: 1 192.0.2.7 far",
        "cat /site/*link /empty | wc -c; stat -c '%u %a' /run/secrets/outside; cat /run/secrets/outside": "200000 1000 400 external",
        "for name in alias linked b.b.my_app.local; do wget -qO- $name; done": "b b b",
    }.items():
        assert project.shell("a", command).split() == expected.split(), command
    assert len(project.tasks("B_b")) == 3 and compose.volumes(lab) == []
    assert (project.shell("c", "cat /proc/sys/kernel/msgmax"), project.tasks("c")[0].zone) == ("9999", harness.ZONES[1])
    assert project.up()["changes"] == []


def test_services_that_share_data_share_a_worker(lab, project, tmp_path):
    project.write({"a": box(volumes=["one:/1:Z"]), "b": box(volumes=["./two:/2"]), "host": box(volumes=[f"{tmp_path}/host:/h"]),
                   "both": box(volumes=["one:/1:ro", "./two:/2:ro"], depends_on=["a", "b"]), "reader": box(volumes=[f"{tmp_path}/host/in:/h:ro"])},
                  volumes={"one": None})
    risks = project.up()["risks"]
    assert sum("is down until" in risk for risk in risks) == 5 and any(risk.startswith("host ") and "its data is only on" in risk for risk in risks), risks
    project.shell("a", "echo 1 >/1/x")
    project.shell("b", "echo 2 >/2/x")
    assert project.shell("both", "cat /1/x /2/x") == "1\n2"
    assert project.tasks("host")[0].zone == project.tasks("reader")[0].zone
    project.run("down", "--volumes")
    assert compose.volumes(lab) == []


def test_scale_profiles_orphans_and_a_new_container_port(project):
    extra = page("extra", profiles=["more"], ports=[80])
    project.write({"a": page("a", ports=["$PORT:80"]), "extra": extra})
    address = project.up("--profile", "more")["services"][1]["addresses"][0].split(":")
    assert project.get() == "a"
    first = project.ids("a")
    assert project.up("--scale", "a=2")["changes"] == ["a: scaling"]
    assert first < project.ids("a") and harness.fetch(address) == "extra"
    project.write({"a": page("moved", 81, ports=["$PORT:81"]), "extra": extra})
    assert {"my_app-extra: removed", f"port {address[1]}: removed"} <= set(project.up("--remove-orphans")["changes"])
    assert project.get() == "moved"
    assert "already used by the load balancer" in project.fails("-p", "other")


def test_a_project_touches_nothing_of_one_with_a_similar_name(project):
    project.write({"b-c": box(scale=0)})
    project.up()
    project.write({"c": box(scale=0)}, name="other.yaml")
    assert "exists outside this project" in project.fails("-p", "my_app-b", "-f", "other.yaml")
    assert "nothing to remove" in project.run("-p", "my_app-b", "down")
    assert project.up()["changes"] == []


def test_a_killed_up_or_down_is_finished_by_the_next(lab, project):
    """Each run is killed at a later call than the one before."""
    def kill_at_each_call(command):
        for count in range(1, 70):
            subprocess.run(["strace", "-qqo/dev/null", f"-einject=connect:signal=KILL:when={count}", "-etrace=connect", harness.CAIS.resolve(),
                            "compose", command], cwd=project.path, capture_output=True, check=False,
                           env={"ASAN_OPTIONS": "detect_leaks=0", **{name: str(value) for name, value in project.variables.items()}})
    project.write({"job": box(command="sh -c 'cat /text >>/srv/index.html'", volumes=["site:/srv"], configs=["text"]),
                   "a": box(ports=["$PORT:80"], volumes=["site:/srv"], depends_on={"job": {"condition": "service_completed_successfully"}})},
                  volumes={"site": None}, configs={"text": {"content": "once"}})
    kill_at_each_call("up")
    assert compose.inventory(lab)
    project.up()
    assert project.get() == "once"
    assert len(lab.client().list_task_definitions()["taskDefinitionArns"]) == 2
    kill_at_each_call("down")
    project.run("down", "-v")


@pytest.mark.parametrize(("service", "condition", "words", "reason"), [
    (box(command="false"), "completed_successfully", (), "bad failed: exit code 1"),
    (box(command="true", healthcheck={"test": "false"}), "healthy", (), "exits with code 0"),
    (box(healthcheck={"test": "false"}), "healthy", ("--wait-timeout", 2), "still waiting for bad"),
    (box(healthcheck={"test": "false", "interval": "100ms"}), "healthy", (), "bad is unhealthy"),
    (box(image="oci:/nonexistent:latest"), "started", ("--wait-timeout", 1), "still waiting for bad"),
])
def test_a_broken_service_fails_up_and_holds_back_its_dependents(project, service, condition, words, reason):
    project.write({"bad": service, "next": box(depends_on={"bad": {"condition": f"service_{condition}"}})})
    for _ in range(2):
        errors = project.fails(*words)
        assert reason in errors and "next was not deployed" in errors
    assert project.tasks("next") == []


def test_a_job_that_failed_when_it_was_repeated_no_longer_counts_as_completed(project):
    project.write({"job": box(command="mkdir /d/once", deploy={"mode": "replicated-job"}, volumes=["./d:/d"])})
    project.up()
    assert project.up()["changes"] == []
    assert "exit code 1" in project.fails("--force-recreate") and "exit code 1" in project.fails()
    project.run("down", "-v")


def routed(project, host, path="/", context=None):
    connection = http.client.HTTPConnection(host)
    connection.sock = socket.create_connection((project.host, 443 if context else 80), timeout=harness.HANG_S)
    if context:
        connection.sock = context.wrap_socket(connection.sock, server_hostname=host)
    connection.request("GET", path, headers={"Connection": "close"})
    response = connection.getresponse()
    return response.read().decode().strip() if response.status == 200 else response.status


def test_projects_share_the_ports_of_traefik_s_rules(lab, project):
    def site(text, rule, *more):
        return page(text, deploy={"labels": [f"traefik.http.routers.r.rule={rule}", "traefik.http.services.s.loadbalancer.server.port=80", *more]})
    project.write({"a": site("a", "Host(`a.test`) || Host(`www.a.test`)"), "api": site("api", "Host(`a.test`) && PathPrefix(`/api`)")})
    project.write({"b": site("b", "Host(`b.test`)", "traefik.http.routers.r.tls=true")}, name="b.yaml")
    project.up()
    project.up("-p", "b", "-f", "b.yaml")
    acm = lab.client(service="acm")
    chain = acm.get_certificate(CertificateArn=acm.list_certificates()["CertificateSummaryList"][0]["CertificateArn"])["CertificateChain"]
    wait_until("HTTPS", lambda: routed(project, "b.test", context=ssl.create_default_context(cadata=chain)) == "b")
    assert [routed(project, *url) for url in (["a.test"], ["www.a.test", "/api"], ["a.test", "/api"], ["b.test"])] == ["a", "a", "api", 404]
    assert "choose another host" in project.fails("-p", "third")
    project.run("-p", "b", "down")
    assert project.up()["changes"] == [] and routed(project, "a.test") == "a"


@pytest.mark.slow
def test_a_router_with_middlewares_is_closed_on_request(project):
    routers = "traefik.http.routers."
    labels = [f"{routers}all.rule=Host(`a.test`)", f"{routers}api[1].rule=Host(`a.test`) && PathPrefix(`/api`)"]
    project.write({"a": page("a", expose=[80], deploy={"labels": labels})})
    project.up()
    wait_until("the route is open", lambda: routed(project, "a.test", "/api") == "a")
    project.write({"a": page("a", expose=[80], deploy={"labels": labels},
                             labels=[f"{routers}api[1].Middlewares=auth", "traefik.http.middlewares.auth.basicauth.users=a:b"])})
    assert "with --close-middleware-routes" in project.fails()
    assert "responds with 503" in str(project.up("--close-middleware-routes")["importantNotes"])
    wait_until("the route is closed", lambda: routed(project, "a.test", "/api") == 503)
    assert routed(project, "a.test") == "a" and project.up("--close-middleware-routes")["changes"] == []


def test_a_built_image_reaches_the_workers_through_the_managers_or_the_registry(lab, project, tmp_path):
    (tmp_path / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{tmp_path}/run"\ngraphroot = "{tmp_path}/images"\n')
    project.variables.update(COMPOSE_BUILDER="buildah", CONTAINERS_STORAGE_CONF=tmp_path / "storage.conf", REGISTRY_AUTH_FILE=tmp_path / "auth",
                             AWS_ACCESS_KEY_ID="lab", AWS_SECRET_ACCESS_KEY="lab")
    (tmp_path / "auth").write_text("{}")
    (project.path / "root.tar").write_bytes(container_images.busybox_layer())
    (project.path / "Dockerfile").write_text('FROM scratch\nADD root.tar /\nARG PAGE\nCOPY $PAGE /srv/index.html\nCMD ["httpd", "-fh/srv"]\n')
    (project.path / "page").write_text("one")
    project.write({"a": {"build": {"args": ["PAGE=page"]}, "image": "mine", "ports": ["$PORT:80"]}, "b": {"image": "mine"}})
    assert "--no-build" in project.fails("--no-build")
    project.up()
    (project.path / "page").write_text("two")
    assert project.up("--no-build")["changes"] == [] and project.get() == "one"
    with container_images.Registry(tmp_path / "registry") as registry:
        assert lab.run_cais("settings", "set", "--dir", lab.directory, f"registry=http://{registry.address}").returncode == 0
        project.up("--build", "--endpoint", lab.endpoint)
    assert project.get() == project.shell("b", "cat /srv/index.html") == "two" and project.up()["changes"] == []


def test_up_continues_after_it_was_throttled(lab, project):
    throttles = ["CreateService", "ListTasks"]

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if throttles and self.headers["X-Amz-Target"].endswith(f".{throttles[0]}"):
                del throttles[0]
                status, body = 400, b'{"__type": "ThrottlingException", "message": "Rate exceeded"}'
            else:
                with contextlib.closing(http.client.HTTPConnection("127.0.0.1", lab.port, timeout=harness.HANG_S)) as connection:
                    connection.request("POST", self.path, body, dict(self.headers))
                    response = connection.getresponse()
                    status, body = response.status, response.read()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    project.variables |= {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "any"}
    project.write({"web": page("served")})
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        project.up("--endpoint", f"http://127.0.0.1:{proxy.server_port}")
        proxy.shutdown()
    assert not throttles and len(project.tasks("web")) == 1
