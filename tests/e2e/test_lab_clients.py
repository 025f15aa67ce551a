"""After `cais lab env`, and in a lab's tasks, no client addresses AWS.

The shell of these tests has a proxy of its own, which records what it is asked for and connects to nothing.
"""
import json
import os
import pathlib
import socketserver
import subprocess
import threading

import pytest

import harness
import object_store
import terraform

# Version 1 of the aws CLI gives botocore this endpoint for us-east-1. Debian has no such CLI.
LIKE_VERSION_1 = """import boto3, sys
print(boto3.client("rds", endpoint_url=sys.argv[1]).describe_db_instances()["DBInstances"])"""

MODULE = """
provider "aws" {
  region = "us-east-1"
}
resource "aws_ecs_cluster" "this" {
  name = "from-module"
}
resource "aws_s3_bucket" "this" {
  bucket = "from-module"
}
"""


class Recorder(socketserver.StreamRequestHandler):
    def handle(self):
        self.server.asked.append(self.rfile.readline().decode().split()[1])
        while self.rfile.readline().strip():
            pass
        self.wfile.write(b"HTTP/1.1 403 Recorded\r\nContent-Length: 0\r\n\r\n")


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    made = harness.Lab(tmp_path_factory.mktemp("clients") / "it's a lab")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{object_store.INSTALLED.resolve()}/bin:{os.environ['PATH']}")
        made.up("--managers", "1", "--workers", "1", "--runtime", "process")
    yield made
    made.down()


@pytest.fixture
def shell(lab, tmp_path):
    """Run a command after `cais lab env`. `shell.asked` has what it has asked of the world outside."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Recorder) as recorder:
        proxy = f"http://127.0.0.1:{recorder.server_address[1]}"
        environment = {"PATH": f"{terraform.INSTALLED.resolve()}/bin:/usr/bin:/bin", "HOME": str(tmp_path), "CAIS_LAB_DIR": str(lab.directory),
                       "HTTPS_PROXY": proxy, "AWS_MAX_ATTEMPTS": "1", "AWS_PAGER": "", "CHECKPOINT_DISABLE": "1", **terraform.UNCOLLECTED}

        def run(command, *words, **variables):
            return subprocess.run(["sh", "-c", f'eval "$("$0" lab env)" && {command}', harness.CAIS, *words], env=environment | variables,
                                  cwd=tmp_path, capture_output=True, text=True, timeout=5 * harness.HANG_S)
        run.asked = recorder.asked = []
        threading.Thread(target=recorder.serve_forever, args=(0.02,)).start()
        yield run
        recorder.shutdown()


def test_an_endpoint_that_is_built_into_the_cli_is_replaced(shell):
    done = shell('/usr/bin/python3 -c "$1" https://rds.amazonaws.com', LIKE_VERSION_1)
    assert (done.stdout, shell.asked) == ("[]\n", []), done.stderr
    shell('/usr/bin/python3 -c "$1" https://cluster.example', LIKE_VERSION_1)
    assert shell.asked == ["cluster.example:443"]


def test_the_proxy_gives_aws_to_the_lab_and_the_rest_to_the_users_proxy(shell):
    curl = '"$0" lab proxy -- sh -c \'curl -sS --cacert "$AWS_CA_BUNDLE" "$0"\' "$1"'
    done = shell(curl, "https://ecs.us-east-1.amazonaws.com/cais/status")
    assert "m1" in done.stdout and shell.asked == [], done.stderr
    assert shell(curl, "https://registry.example/").returncode != 0
    assert shell.asked == ["registry.example:443"]
    assert shell('"$0" lab proxy sh -c "exit 7"').returncode == 7
    assert "cannot run no-such-program" in shell('"$0" lab proxy no-such-program').stderr


@pytest.mark.slow
def test_each_aws_cli_reaches_the_lab(shell):
    programs = {path for folder in os.get_exec_path() if (path := pathlib.Path(folder, "aws")).exists()}
    assert programs
    for program in programs:  # Debian's is too old for AWS_ENDPOINT_URL.
        for call in ("rds describe-db-instances", "sqs list-queues", "ecs list-clusters"):
            done = shell(f"aws {call}", PATH=f"{program.parent}:/usr/bin:/bin")
            assert (done.returncode, shell.asked) == (0, []), (program, done.stderr)


@pytest.mark.slow
@terraform.needed
@object_store.needed
def test_a_provider_inside_a_module_reaches_the_lab(lab, shell, tmp_path):
    (tmp_path / "inner").mkdir()
    (tmp_path / "inner/main.tf").write_text(MODULE)
    (tmp_path / "main.tf").write_text('module "inner" {\n  source = "./inner"\n}\n')
    done = shell('terraform init -plugin-dir="$1" && HTTP_PROXY=$AWS_ENDPOINT_URL terraform apply -auto-approve',
                 terraform.INSTALLED.resolve() / "plugins")
    assert (done.returncode, shell.asked) == (0, []), done.stderr
    assert lab.client().describe_clusters(clusters=["from-module"])["clusters"]
    assert [bucket["Name"] for bucket in lab.client(service="s3").list_buckets()["Buckets"]] == ["from-module"]


def test_the_tasks_of_a_scenario_find_the_lab(lab, tmp_path):
    (tmp_path / "client.py").write_text("""import boto3, os, signal
assert all(boto3.client(name).meta.endpoint_url == os.environ["AWS_ENDPOINT_URL"] for name in ("sqs", "sts"))
boto3.client("sqs").create_queue(QueueName="from-task")
open("created", "w").close()
signal.pause()""")
    (tmp_path / "task.json").write_text(json.dumps({"family": "plain", "containerDefinitions": [{
        "name": "plain", "image": "none", "memory": 32, "workingDirectory": str(tmp_path),
        "command": ["/bin/sh", "-c", "echo $AWS_ENDPOINT_URL >part; mv part endpoint; exec sleep 600"]}]}))
    (tmp_path / "test.lab").write_text("service worker count 1 watch off runs /usr/bin/python3 client.py\n"
                                       "service plain count 1 watch off from task.json\n"
                                       "wait until command test -e created -a -e endpoint within 1min\n"
                                       "wait until worker stable; wait until plain stable\n")
    lab.cais("run", tmp_path / "test.lab", timeout=3 * harness.HANG_S)
    assert lab.client(service="sqs").get_queue_url(QueueName="from-task")
    assert (tmp_path / "endpoint").read_text().startswith("http://127.")
