"""`cais lab env`, and how a lab responds to requests for other regions."""
import json
import os
import subprocess

import boto3

import harness
from harness import wait_until

CLIENT = """import boto3
for name in (None, "production", "authors"):
    session = boto3.Session(profile_name=name)
    print(session.region_name, *session.get_credentials().get_frozen_credentials()[:3])"""


def test_a_lab_names_the_other_region_and_hides_real_keys(tmp_path, monkeypatch):
    config = tmp_path / "config"
    config.write_text("[profile production]\nregion = ap-south-1\naws_access_key_id = real\naws_secret_access_key = real\n")
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    lab = harness.Lab(tmp_path / "it's a lab")
    for name, value in {"AWS_CONFIG_FILE": config, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_PROFILE": "production",
                        "AWS_SESSION_TOKEN": "real", "AWS_EC2_METADATA_DISABLED": "true", "CAIS_LAB_DIR": lab.directory}.items():
        monkeypatch.setenv(name, str(value))

    def run_client():
        return subprocess.run(["sh", "-c", 'eval "$("$0" lab env --profile authors)" && /usr/bin/python3 -c "$1"', harness.CAIS, CLIENT],
                              capture_output=True, text=True).stdout

    assert run_client() == ""
    started = lab.up("--managers", "1", "--workers", "0", "--region", "eu-west-1")
    try:
        assert "--region ap-south-1" in started.stdout
        assert run_client() == "eu-west-1 cais cais None\n" * 3
        variables = json.loads(lab.cais("env", "--json").stdout)
        assert (variables["AWS_ENDPOINT_URL"], variables["AWS_PROFILE"]) == (lab.endpoint, None)
        assert lab.cais("env", "--terraform", "--alias", "dns").stdout.count('provider "aws"') == 2
        assert lab.cais("env", "--terraform", "--alias", 'a"b', check=False).returncode == 2

        assert "other_region" not in lab.status()
        boto3.Session().client("ecs", endpoint_url=lab.endpoint).list_clusters()
        wait_until("the status names the client's region", lambda: "--region ap-south-1" in lab.cais("status").stdout)
    finally:
        lab.down()


def test_a_lab_can_stand_in_for_another_architecture(fresh_lab, monkeypatch):
    other = "x86_64" if os.uname().machine == "aarch64" else "arm64"
    monkeypatch.setenv("CAIS_ATTRIBUTE", f"ecs.cpu-architecture={other}")
    fresh_lab.up("--managers", "1", "--workers", "1", "--runtime", "hollow")
    ecs = fresh_lab.client()
    ecs.register_task_definition(family="web", runtimePlatform={"cpuArchitecture": other.upper()},
                                 containerDefinitions=[{"name": "web", "image": "web", "memory": 16}])
    assert len(ecs.run_task(taskDefinition="web")["tasks"]) == 1
