"""A write takes effect as soon as it is acknowledged, even if its table is committed a second later."""
import json

import boto3
import botocore.exceptions
import pytest

import harness

pytestmark = pytest.mark.gate
LAB = ("--workers", "1")
DEFINITIONS = f"arn:aws:ecs:{harness.REGION}:000000000000:task-definition"
CONTAINERS = [{"name": "main", "image": "main", "memory": 16, "command": ["sh", "-c", "echo started; exec sleep 600"]}]


@pytest.fixture(scope="module", autouse=True)
def longest_commit_delay():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(harness.COMMIT_DELAY, "1000")
        yield


@pytest.fixture(params=["leader", "follower"])
def api(request, lab):
    return lab.managers()[lab.leader() if request.param == "leader" else lab.followers()[0]]["api"]


def user_denied(lab, api, name, statement):
    """An ECS client of a new user who may do everything except what the statement names."""
    iam = lab.client(api, service="iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "*", "Resource": "*"}, {"Effect": "Deny", **statement}]}))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return boto3.client("ecs", endpoint_url=f"http://{api}", region_name=harness.REGION,
                        aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])


def denied():
    return pytest.raises(botocore.exceptions.ClientError, match="AccessDeniedException")


def test_a_deferred_table_lags_only_for_a_stale_read(lab, api):
    ecs, stale = lab.client(api), lab.client(api, stale=True)
    name = f"cluster-{api.split('.')[1]}"
    ecs.create_cluster(clusterName=name)
    assert stale.describe_clusters(clusters=[name])["clusters"]

    def stale_read_misses_a_new_revision():
        arn = ecs.register_task_definition(family="lag", containerDefinitions=CONTAINERS)["taskDefinition"]["taskDefinitionArn"]
        missed = arn not in stale.list_task_definitions(familyPrefix="lag", sort="DESC")["taskDefinitionArns"]
        assert arn in ecs.list_task_definitions(familyPrefix="lag", sort="DESC")["taskDefinitionArns"]
        return missed
    harness.wait_until("the commit delay shows", stale_read_misses_a_new_revision)


def test_policies_see_the_newest_revision_of_a_family(lab, api):
    ecs, family = lab.client(api), f"job-{api.split('.')[1]}"
    ecs.register_task_definition(family=family, containerDefinitions=CONTAINERS)
    user = user_denied(lab, api, family, {"Action": "ecs:RunTask", "Resource": f"{DEFINITIONS}/{family}:2"})
    ecs.register_task_definition(family=family, containerDefinitions=CONTAINERS)
    with denied():
        user.run_task(taskDefinition=family)
    assert user.run_task(taskDefinition=f"{family}:1")["tasks"]


def test_policies_see_the_newest_tags_of_a_task(lab, api):
    ecs, family = lab.client(api), f"tagged-{api.split('.')[1]}"
    ecs.register_task_definition(family=family, containerDefinitions=CONTAINERS)
    user = user_denied(lab, api, family, {"Action": "ecs:StopTask", "Resource": "*",
                                          "Condition": {"StringEquals": {"aws:ResourceTag/keep": "yes"}}})
    task = ecs.run_task(taskDefinition=family, tags=[{"key": "keep", "value": "yes"}])["tasks"][0]["taskArn"]
    with denied():
        user.stop_task(task=task)
    ecs.untag_resource(resourceArn=task, tagKeys=["keep"])
    assert user.stop_task(task=task)["task"]["desiredStatus"] == "STOPPED"


def test_an_operator_finds_a_task_as_soon_as_it_is_started(lab):
    leader = lab.leader()
    ecs = lab.client(lab.managers()[leader]["api"])
    ecs.register_task_definition(family="logged", containerDefinitions=CONTAINERS)
    task = ecs.run_task(taskDefinition="logged")["tasks"][0]["taskArn"].rsplit("/", 1)[1]
    done = lab.run_cais("logs", "--dir", lab.directory / leader, task)
    assert f"there is no task {task}" not in done.stderr  # Its worker may not have started it yet.
