"""A lab's tasks cannot reach AWS, and its `terraform` refuses a remote backend."""
import os
import subprocess
import sys

import pytest

import container_images
import harness
from harness import wait_until
from own_machine import on_a_machine_of_its_own

S3 = 'terraform {\n  required_version = ">= 1"\n  backend "s3" {\n    key = "a/*"\n  }\n}\n'
LOCAL = 'terraform {\n  backend "local" {}\n}\n'
STACKS = [  # Its files, and the backend that is refused.
    ({"main.tf": 'resource "a" "backend_api" {\n  backend_pool {}\n}\nterraform {}\n'}, None),
    ({"main.tf": S3}, "s3"),
    ({"main.tf": 'terraform {\n  cloud {\n  }\n}\n'}, "cloud"),
    ({"main.tf": 'terraform {\n  backend /* Shared. */ http {}\n}\n'}, "http"),
    ({"main.tf.json": '{"terraform": {"backend": {\n"gcs": {}}}}'}, "gcs"),
    ({"main.tf": 'terraform {\n  # backend "s3" {}\n  /*\n  backend "s3" {}\n  */\n}\n'}, None),
    ({"main.tf": S3, "lab_override.tf": LOCAL}, None),
    ({"main.tf": S3, "lab_override.tf": f"/*\n{LOCAL}*/\n"}, "s3"),
    ({"main.tf": S3, "lab_override.tf": LOCAL, "override.tf": S3}, "s3"),
    ({"lab_override.tf": LOCAL, ".terraform/terraform.tfstate": '{\n "version": 3,\n "backend": {\n  "type": "s3"}}'}, "s3"),
]


def test_terraform_refuses_a_remote_backend(fresh_lab, tmp_path, monkeypatch):
    (tmp_path / "terraform").write_text("#!/bin/sh\necho ran\n")
    (tmp_path / "terraform").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    fresh_lab.up("--managers", "1", "--workers", "0")

    def run(*words, cwd):
        return subprocess.run([fresh_lab.directory / "clients/bin/terraform", *words], cwd=cwd, capture_output=True, text=True, timeout=harness.HANG_S)

    for number, (files, refused) in enumerate(STACKS):
        stack = tmp_path / f"stack {number}"
        for name, text in files.items():
            (stack / name).parent.mkdir(parents=True, exist_ok=True)
            (stack / name).write_text(text)
        for done in run("init", cwd=stack), run(f"-chdir={stack}", "apply", cwd=tmp_path):
            assert (done.returncode, done.stdout) == ((1, "") if refused else (0, "ran\n")), (files, done.stderr)
            assert not refused or f'backend "{refused}"' in done.stderr
    assert run("fmt", cwd=stack).stdout == "ran\n"


def test_a_container_cannot_resolve_the_names_of_aws(tmp_path):
    missing = harness.no_containers() or container_images.missing()
    if missing:
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "image")

    def is_denied(ecs, names, **variables):
        """The machine has no route, so a name that the lab forwards fails in another way."""
        ecs.register_task_definition(family="job", networkMode="bridge", containerDefinitions=[
            {"name": f"c{number}", "image": image, "memory": 32, "essential": number == 0,
             "command": ["sh", "-c", f"nslookup -type=a {name}. 2>&1 | grep -q NXDOMAIN"],
             "dependsOn": [{"containerName": f"c{other}", "condition": "COMPLETE"} for other in range(1, len(names)) if number == 0],
             "environment": [{"name": key, "value": value} for key, value in variables.items()]} for number, name in enumerate(names)])
        arn = wait_until("a start", lambda: ecs.run_task(taskDefinition="job")["tasks"])[0]["taskArn"]
        task = wait_until("its end", lambda: next((t for t in ecs.describe_tasks(tasks=[arn])["tasks"] if t["lastStatus"] == "STOPPED"), None))
        return [each["exitCode"] == 0 for each in sorted(task["containers"], key=lambda each: each["name"])]

    def run_test():
        assert not subprocess.check_output(["ip", "route", "show", "default"])
        lab = harness.Lab(tmp_path / "lab")
        lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
        try:
            ecs = lab.client()
            ecs.create_cluster()
            names = ["sts.amazonaws.com", "Bucket.S3.eu-west-1.AMAZONAWS.com", "ecs.us-east-1.api.aws", "notamazonaws.com"]
            assert is_denied(ecs, names, AWS_ENDPOINT_URL="http://elsewhere") == [True, True, True, False]
            assert is_denied(ecs, names[:1], AWS_IGNORE_CONFIGURED_ENDPOINT_URLS="true") == [False]
        finally:
            lab.down()
    on_a_machine_of_its_own(run_test)


STAND_IN = """
import http.server, subprocess, sys
sys.stdin.readline()
for command in "link set far up", "address add 192.0.2.2/24 dev far":
    subprocess.run(["ip", *command.split()], check=True)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.headers["Host"], flush=True)
        self.send_response(200)
        self.end_headers()
http.server.socket.getfqdn = str
server = http.server.ThreadingHTTPServer(("", 80), Handler)
print("ready", flush=True)
server.serve_forever()
"""


@pytest.mark.parametrize("runtime", ["process", "runc"])
def test_a_task_without_the_labs_dns_cannot_call_aws(tmp_path, runtime):
    """A server in another network namespace stands in for AWS and for the rest of the Internet."""
    missing = harness.no_containers() or container_images.missing()
    if missing:
        pytest.skip(missing)
    image = container_images.make_image(tmp_path / "image")
    wget = "wget" if runtime == "runc" else "busybox wget"
    kinds = {"process": ("bridge", {})} if runtime == "process" else {
        "host": ("host", {}), "bridge": ("bridge", {"dnsServers": ["192.0.2.2"]})}

    def run_task(ecs, name, mode, **more):
        script = "; ".join(f"{wget} -q -O- --header 'Host: {name}.{domain}' http://192.0.2.2/" for domain in ("amazonaws.com", "example"))
        ecs.register_task_definition(family="job", networkMode=mode, containerDefinitions=[
            {"name": "main", "image": image, "memory": 32, "command": ["sh", "-c", script], **more}])
        arn = wait_until("a start", lambda: ecs.run_task(taskDefinition="job")["tasks"])[0]["taskArn"]
        task = wait_until("its end", lambda: next((t for t in ecs.describe_tasks(tasks=[arn])["tasks"] if t["lastStatus"] == "STOPPED"), None))
        assert task["containers"][0].get("exitCode") == 0, task

    def run_test():
        assert not subprocess.check_output(["ip", "route", "show", "default"])
        lab = harness.Lab(tmp_path / "lab")
        with subprocess.Popen(["unshare", "--net", sys.executable, "-c", f"print(flush=True){STAND_IN}"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as server:
            try:
                server.stdout.readline()
                for command in f"link add near type veth peer name far netns {server.pid}", "address add 192.0.2.1/24 dev near", "link set near up":
                    subprocess.run(["ip", *command.split()], check=True)
                print(file=server.stdin, flush=True)
                assert server.stdout.readline() == "ready\n"
                lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", runtime, relay=True)
                ecs = lab.client()
                ecs.create_cluster()
                for name, (mode, more) in kinds.items():
                    run_task(ecs, name, mode, **more)
                    assert server.stdout.readline() == f"{name}.example\n"
                run_task(ecs, "allowed", mode, environment=[{"name": "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "value": "true"}], **more)
                assert server.stdout.readline() == "allowed.amazonaws.com\n"
            finally:
                server.kill()
                lab.down()
    on_a_machine_of_its_own(run_test)
