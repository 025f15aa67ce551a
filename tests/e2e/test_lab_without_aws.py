"""A lab's containers cannot resolve AWS's names, and its `terraform` refuses a remote backend."""
import os
import subprocess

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
