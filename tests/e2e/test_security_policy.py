"""Each row of the table in SECURITY.md has tests. Those on tasks' rights that need real tasks are here."""
import json
import os
import pathlib
import re
import subprocess

import pytest

import harness
from harness import CAIS, HANG_S, REGION, wait_until
from test_policies import ACCOUNT, As, allow, refused, trust, user

pytestmark = pytest.mark.gate

TESTS = pathlib.Path(__file__).resolve().parents[1]
HERE = "e2e/test_security_policy.py::"
RIGHTS = "unit/test_task_rights.c::"
# The start of each row's first cell, and the tests that try what it cannot do.
ROWS = {
    "someone who reaches": ["e2e/test_access_keys.py::test_nobody_is_let_in_without_a_key_of_the_cluster",
                            "e2e/test_peer_port.py::test_strangers_are_refused_at_the_handshake",
                            "e2e/test_s3_buckets.py::test_unsigned_reads_need_a_public_policy_and_no_block"],
    "someone who reads or alters traffic": ["e2e/test_peer_port.py::test_plain_tcp_is_hung_up_on",
                                            "e2e/test_access_keys.py::test_a_request_whose_body_changed_after_signing_is_refused",
                                            "e2e/test_https.py::test_the_aws_cli_comes_by_https"],
    "an IAM user": ["unit/test_access_delegation.c::a_call_that_takes_over_a_resource_of_another_api_needs_a_right_there",
                    "e2e/test_access_keys.py::test_a_read_only_key_changes_nothing_and_reads_no_secret",
                    RIGHTS + "the_role_of_a_service_needs_its_managed_policy",
                    RIGHTS + "a_caller_needs_the_rights_of_a_role_that_does_not_exist",
                    HERE + "test_events_show_output_only_with_the_right_to_read_logs"],
    "whoever supplies a task's code": [RIGHTS + "no_operation_gives_a_task_what_its_caller_may_not_have",
                                       RIGHTS + "every_change_that_names_a_task_definition_is_tried",
                                       "unit/test_access_delegation.c::starting_tasks_needs_permission_to_pass_their_roles",
                                       HERE + "test_a_worker_s_own_secrets_need_the_same_rights"],
    "a task in a container": ["e2e/test_task_roles.py::test_containers_have_their_roles",
                              "e2e/test_host_access.py::test_a_symbolic_link_does_not_lead_out",
                              "e2e/test_security_groups.py::test_security_groups_filter"],
    "another user of a lab's machine": ["e2e/test_lab_owner.py::test_another_user_cannot_use_the_api_or_the_console",
                                        "e2e/test_lab_owner.py::test_a_web_site_cannot_read_the_lab_under_its_own_name",
                                        "e2e/test_lab_owner.py::test_the_directory_is_the_owners_alone"],
    "a worker whose key was stolen": ["e2e/test_worker_rpc.py::test_a_worker_is_refused_calls_that_it_may_not_make",
                                      "e2e/test_peer_port.py::test_the_authoritys_certificate_is_not_enough"],
    "someone who has": ["e2e/test_at_rest.py::test_it_is_encrypted_from_its_first_day"],
    "a client whose request hits a bug": ["e2e/test_memory_fault.py::test_the_leader_restarts_and_then_refuses_only_that_request",
                                          "e2e/test_memory_fault.py::test_a_client_that_repeats_it_at_all_managers_is_stopped"],
}


def test_each_row_names_tests_that_exist():
    table = (TESTS.parent / "SECURITY.md").read_text().split("| who | cannot |\n|---|---|\n")[1].split("\n\n")[0]
    starts = [next((start for start in ROWS if row.startswith(f"| {start}")), row) for row in table.splitlines()]
    assert sorted(starts) == sorted(ROWS), "each row of SECURITY.md needs an entry in ROWS"
    for path, name in (test.split("::") for tests in ROWS.values() for test in tests):
        assert re.search(rf"^(def |TEST\(){name}\b", (TESTS / path).read_text(), re.MULTILINE), f"{path} has no {name}"


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """A lab whose worker has a secret of its own."""
    secrets = tmp_path_factory.mktemp("secrets")
    (secrets / "token").write_text("of-the-worker")
    made = harness.Lab(tmp_path_factory.mktemp("lab") / "lab")
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("CAIS_SECRETS", str(secrets))
            made.up("--managers", "1", "--workers", "1")
        made.client().create_cluster()
        yield made
    finally:
        made.down()


def run_as(lab, key, *words):
    variables = {"PATH": os.environ["PATH"], "CAIS_CONFIG": os.devnull, "AWS_REGION": REGION, **harness.passed_on(),
                 "AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    return subprocess.run([CAIS, "--endpoint", lab.endpoint, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=HANG_S, env=variables)


def test_a_worker_s_own_secrets_need_the_same_rights(lab):
    def started(**overrides):
        arn = operator.run_task(taskDefinition="token", enableExecuteCommand=True, overrides=overrides)["tasks"][0]["taskArn"]
        return wait_until("it runs or has stopped", lambda: [
            task for task in operator.describe_tasks(tasks=[arn])["tasks"] if task["lastStatus"] in ("RUNNING", "STOPPED")])[0]

    operator, iam = lab.client(), lab.client(service="iam")
    operator.register_task_definition(family="token", containerDefinitions=[
        {"name": "main", "image": "any", "memory": 32, "command": ["sleep", "600"], "secrets": [{"name": "TOKEN", "valueFrom": "token"}]}])
    key = user(lab, "ci", allow("ecs:*"))
    assert "GetSecretValue" in refused(As(lab.endpoint, key).client("ecs").run_task, taskDefinition="token")[1]
    command = ("exec", started()["taskArn"], "--", "printenv", "TOKEN")
    assert "GetSecretValue" in run_as(lab, key, *command).stderr
    iam.put_user_policy(UserName="ci", PolicyName="secret", PolicyDocument=allow("secretsmanager:GetSecretValue"))
    assert "ssm:GetParameters" in run_as(lab, key, *command).stderr  # A plain name can be a parameter's too.
    iam.put_user_policy(UserName="ci", PolicyName="parameter", PolicyDocument=allow("ssm:GetParameters"))
    assert run_as(lab, key, *command).stdout == "of-the-worker\n"

    role = f"arn:aws:iam::{ACCOUNT}:role/execution"
    iam.create_role(RoleName="execution", AssumeRolePolicyDocument=trust({"Service": "ecs-tasks.amazonaws.com"}))
    assert "secretsmanager:GetSecretValue" in started(executionRoleArn=role)["stoppedReason"]
    iam.put_role_policy(RoleName="execution", PolicyName="secret", PolicyDocument=allow("secretsmanager:GetSecretValue"))
    assert started(executionRoleArn=role)["lastStatus"] == "RUNNING"


def test_events_show_output_only_with_the_right_to_read_logs(lab):
    def seen_by(key):
        """Return where the output appears."""
        ecs = As(lab.endpoint, key).client("ecs")
        views = {"describe": json.dumps(ecs.describe_services(services=["failing"]), default=str),
                 "update": json.dumps(ecs.update_service(service="failing", desiredCount=1), default=str),
                 "show": run_as(lab, key, "services", "show", "failing").stdout,
                 "list": run_as(lab, key, "--json", "services", "list").stdout}
        assert all("exit code 3" in text for text in views.values()), views
        views["logs"] = run_as(lab, key, "logs", "failing").stderr
        return {name for name, text in views.items() if "hunter2" in text}

    operator = lab.client()
    operator.register_task_definition(family="failing", containerDefinitions=[
        {"name": "main", "image": "any", "memory": 32, "command": ["sh", "-c", "echo error: hunter$((1 + 1)) >&2; exit 3"]}])
    operator.create_service(serviceName="failing", taskDefinition="failing", desiredCount=1)
    wait_until("an event has the output", lambda: "hunter2" in str(operator.describe_services(services=["failing"])))
    key = user(lab, "viewer", allow(["ecs:*", "cais:List*", "elasticloadbalancing:Describe*"]))
    for service, views in (("other", set()), ("failing", {"describe", "update", "show", "list", "logs"})):
        lab.client(service="iam").put_user_policy(UserName="viewer", PolicyName="logs", PolicyDocument=allow(
            "logs:GetLogEvents", f"arn:aws:ecs:{REGION}:{ACCOUNT}:service/default/{service}"))
        assert seen_by(key) == views
