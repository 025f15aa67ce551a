"""The advice of `cais compose`, `cais run` and the other operator commands works when it is followed."""
import contextlib
import http.client
import http.server
import json
import re
import threading

import pytest

import advice
import container_images
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "2", "--zones", "2", "--runtime", "runc")
KEYS = {"AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab"}
pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))]


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image"), {"Cmd": ["sh", "-c", "echo hello | dd of=/srv/index.html; httpd -f -h /srv"]})


@pytest.fixture
def terminal(lab, tmp_path):
    (tmp_path / "shop").mkdir()
    return advice.Terminal(lab.directory, lab.endpoint, cwd=tmp_path / "shop", **KEYS)


@pytest.fixture
def write(terminal, image):
    """Write the compose file of the project `shop`. Its services have the image unless they are built or replicated."""
    def write_file(services, **sections):
        complete = {name: keys if {"build", "x-cais-replicated"} & set(keys) else {"image": image, "init": True, **keys} for name, keys in services.items()}
        (terminal.cwd / "compose.yaml").write_text(json.dumps({"services": complete, **sections}))
    yield write_file
    terminal.cais("compose down -p shop", succeeds=True)


# ---- compose

def test_a_project_is_started_inspected_and_removed(terminal, write):
    web = {"attach": True, "deploy": {"replicas": 2}, "command": ["sh", "-c", "echo ready; exec sleep 1000"]}
    write({"web": web, "other": web})
    terminal.cais("compose logs -p store")
    terminal.show(terminal.follow("no services; `cais compose up"))
    assert "store-web" in terminal.cais("services", succeeds=True)

    terminal.cais("compose logs -p store wbe")
    assert "web" in terminal.follow("service %s; `cais compose ps -p")
    terminal.cais("services remove store-web", succeeds=True)
    terminal.follow("compose project: `cais compose down -p")
    assert "store-other" not in terminal.cais("services", succeeds=True)

    write({"web": web})
    terminal.cais("compose up --notes", succeeds=True)
    wait_until("it prints the output", lambda: "ready" in terminal.follow("shows output; `cais compose logs"))
    assert "manager" in terminal.follow("another zone; `cais doctor", succeeds=None)

    write({"web": {**web, "deploy": {"mode": "global"}}})
    terminal.cais("compose up")
    terminal.follow("first run `cais services remove")
    terminal.cais("compose up", succeeds=True)


def test_a_missing_secret_and_a_failed_job(terminal, write):
    write({"job": {"secrets": ["word"], "command": ["sh", "-c", "cat /run/secrets/word; echo; exit 3"]},
           "web": {"depends_on": {"job": {"condition": "service_completed_successfully"}}}}, secrets={"word": {"external": True}})
    terminal.cais("compose up")
    terminal.follow("it with `aws secretsmanager create-secret", more="--name word --secret-string sesame")
    terminal.cais("compose up")
    assert "sesame" in terminal.follow("failed: %s. `cais logs --both")


def test_a_later_local_file_is_copied(terminal, write):
    write({"web": {"volumes": ["./data:/data"]}})
    terminal.cais("compose up", succeeds=True)
    (terminal.cwd / "data").mkdir()
    (terminal.cwd / "data/my notes").write_text("later")
    terminal.cais("compose up", succeeds=True)
    terminal.follow("over, run `cais compose cp -a %s %s`.")
    assert "later" in terminal.cais("compose cp 'web:/data/my notes' -", succeeds=True)
    terminal.cais("compose down --volumes", succeeds=True)


def test_a_volume_that_files_would_hide_is_removed(terminal, write):
    write({"web": {"volumes": ["./data:/data"]}})
    terminal.cais("compose up", succeeds=True)
    (terminal.cwd / "data").mkdir()
    (terminal.cwd / "data/notes").write_text("notes")
    database = {"image": "postgres:17", "environment": {"POSTGRES_PASSWORD": "secret"}, "x-cais-replicated": True,
                "volumes": ["./data:/data", "rows:/var/lib/postgresql/data"]}
    write({"db": database}, volumes={"rows": None})
    terminal.cais("compose up")
    terminal.run(f"cais compose down --dir {terminal.directory}")
    wait_until("it is removed", lambda: [terminal.follow("it with `cais volumes remove %s", succeeds=None)] and
               "shop" not in terminal.run(f"cais volumes list --dir {terminal.directory}"))
    assert "would hide" not in terminal.cais("compose up --dry-run", succeeds=None)


# ---- services

def test_a_service_admits_its_load_balancer(lab, terminal, image):
    ecs, ec2 = lab.client(), lab.client(service="ec2")
    group = ec2.create_security_group(GroupName="closed", Description="closed")["GroupId"]
    subnets = [each["SubnetId"] for each in ec2.describe_subnets()["Subnets"]]
    ecs.register_task_definition(family="closed", networkMode="awsvpc", containerDefinitions=[
        {"name": "main", "image": image, "memory": 32, "portMappings": [{"containerPort": 80}]}])
    ecs.create_service(serviceName="closed", taskDefinition="closed", desiredCount=1,
                       networkConfiguration={"awsvpcConfiguration": {"subnets": subnets, "securityGroups": [group]}})
    terminal.cais("lab open closed")
    terminal.follow("a rule:\n  aws ec2 authorize-security-group-ingress")
    assert "http://" in terminal.cais("lab open closed", succeeds=True)


@contextlib.contextmanager
def losing_the_response(lab, operation):
    """An endpoint that forwards everything to the lab, but closes the connection instead of responding to this operation."""
    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", lab.port, timeout=harness.HANG_S)) as connection:
                connection.request("POST", self.path, self.rfile.read(int(self.headers["Content-Length"])), dict(self.headers))
                response = connection.getresponse()
                body = response.read()
            if not self.headers.get("X-Amz-Target", "").endswith(operation):
                self.send_response_only(response.status)
                self.send_header("Content-Type", response.headers["Content-Type"])
                self.send_header("Content-Length", len(body))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(body)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def test_the_leftovers_of_an_interrupted_run_are_removed(lab, terminal, image):
    with losing_the_response(lab, "CreateService") as endpoint:
        terminal.type(f"cais run {image} --name half --count 1 --port 8123:80 --endpoint {endpoint}")
        terminal.follow("everything with `cais services remove")
    assert "half" not in terminal.cais("services", succeeds=True)
    assert "half" not in str(lab.client(service="elbv2").describe_target_groups()["TargetGroups"])


def test_the_output_of_a_failed_run_is_found(terminal, image):
    terminal.type(f"cais run {image} --name broken --count 1 --dir {terminal.directory} -- sh -c 'echo no luck; exit 1'")
    assert "no luck" in terminal.follow("`cais logs %s%s`")


def test_an_old_alarm_ends_after_a_change(lab, terminal, image):
    ecs, watch = lab.client(), lab.client(service="cloudwatch")
    ecs.register_task_definition(family="watched", containerDefinitions=[{"name": "main", "image": image, "memory": 32}])
    ecs.create_service(serviceName="watched", taskDefinition="watched", desiredCount=0)
    watch.put_metric_alarm(AlarmName="busy", Namespace="shop", MetricName="none", Statistic="Sum", Period=60, EvaluationPeriods=1, Threshold=1,
                           ComparisonOperator="GreaterThanThreshold", TreatMissingData="ignore",
                           Dimensions=[{"Name": "ClusterName", "Value": "default"}, {"Name": "ServiceName", "Value": "watched"}])
    watch.set_alarm_state(AlarmName="busy", StateValue="ALARM", StateReason="earlier")
    terminal.cais("services scale watched 1", succeeds=True)
    watch.set_alarm_state(AlarmName="busy", StateValue="OK", StateReason="it has passed")
    wait_until("it is well", lambda: re.search(r"(?m)^watched .* 1/1", listed := terminal.follow("change: check `cais services")) and "busy" not in listed)


def test_usage_without_a_price(lab, terminal, image):
    lab.client().register_task_definition(family="costly", containerDefinitions=[{"name": "main", "image": image, "memory": 32, "cpu": 64}])
    lab.client().run_task(taskDefinition="costly")
    terminal.cais("cost prices set --currency EUR --launch-type EXTERNAL --vcpu 0.25", succeeds=True)
    terminal.watch("cost")
    assert "EXTERNAL" in terminal.follow("included (see `cais cost prices")
