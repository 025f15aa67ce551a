"""The policies of repositories and secrets are enforced. Key aliases and dashboards are stored."""
import hashlib
import json
import shutil
import urllib.error
import urllib.request

import pytest

import harness
from conftest import take_down
from container_images import Registry
from harness import wait_until
from test_policies import As, allow, new_key, trust
from test_web_identity import error_of

pytestmark = pytest.mark.skipif(not shutil.which("docker-registry"), reason="there is no docker-registry: deploy/install-deps")

IMAGE, INDEX = (f"application/vnd.oci.image.{kind}.v1+json" for kind in ("manifest", "index"))


@pytest.fixture(scope="module")
def lab(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("policies")
    made = harness.Lab(directory / "lab")
    with Registry(directory / "behind", user="cais", password="behind") as behind, pytest.MonkeyPatch.context() as patch:
        (directory / "login").touch(0o600)
        (directory / "login").write_text("cais:behind\n")
        patch.setenv("CAIS_REGISTRY", f"http://{behind.address}")
        patch.setenv("CAIS_REGISTRY_LOGIN", str(directory / "login"))
        try:
            made.up("--managers=1", "--workers=1", "--runtime=process")
            yield made
        finally:
            take_down(made, request.node)


def descriptor(kind, data):
    return {"mediaType": kind, "digest": f"sha256:{hashlib.sha256(data).hexdigest()}", "size": len(data)}


class Repository:
    """Pushes and pulls through Cais with the login of an ECR client."""

    def __init__(self, ecr, name):
        self.endpoint, self.path = ecr.meta.endpoint_url, f"/v2/{name}"
        self.login = ecr.get_authorization_token()["authorizationData"][0]["authorizationToken"]

    def send(self, method, path, data=None, kind="application/octet-stream"):
        headers = {"Authorization": f"Basic {self.login}", "Content-Type": kind, "Accept": f"{IMAGE}, {INDEX}"}
        try:
            response = urllib.request.urlopen(urllib.request.Request(self.endpoint + path, data, headers, method=method), timeout=harness.HANG_S)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers

    def put(self, tag, kind, **members):
        data = json.dumps({"schemaVersion": 2, "mediaType": kind, "annotations": {"tag": tag}, **members}).encode()
        assert self.send("PUT", f"{self.path}/manifests/{tag}", data, kind)[0] == 201
        return descriptor(kind, data)

    def push(self, tag):
        config = descriptor("application/vnd.oci.image.config.v1+json", b"{}")
        upload = self.send("POST", f"{self.path}/blobs/uploads/", b"")[1]["Location"]
        assert self.send("PUT", f"{upload}&digest={config['digest']}", b"{}")[0] == 201
        return self.put(tag, IMAGE, config=config, layers=[])

    def pull(self, reference):
        return self.send("GET", f"{self.path}/manifests/{reference}")[0]


def policy(effect, principal, action, **more):
    return json.dumps({"Version": "2008-10-17", "Statement": [{"Sid": "with spaces", "Effect": effect, "Principal": principal, "Action": action, **more}]})


def keep_newest(count):
    return json.dumps({"rules": [{"rulePriority": 1, "action": {"type": "expire"}, "selection": {
        "tagStatus": "tagged", "tagPrefixList": ["v"], "countType": "imageCountMoreThan", "countNumber": count}}]})


def new_user(lab, name, action):
    iam = lab.client(service="iam")
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=allow(action))
    return {"AWS": arn}, As(lab.endpoint, new_key(lab, name))


def test_expired_images_are_deleted_but_not_the_parts_of_an_index(lab):
    ecr, it = lab.client(service="ecr"), {"repositoryName": "pruned"}
    ecr.create_repository(**it)
    repository = Repository(ecr, "pruned")
    pushed = {tag: repository.push(tag) for tag in ("stable", "v0-amd64", "v1", "v2")}
    repository.put("v3", INDEX, manifests=[pushed["v0-amd64"]])
    ecr.put_lifecycle_policy(lifecyclePolicyText=keep_newest(2), **it)
    wait_until("v1 has expired", lambda: {each["imageTag"] for each in ecr.list_images(**it)["imageIds"]} == {"stable", "v0-amd64", "v2", "v3"})
    assert [repository.pull(each) for each in ("v1", pushed["v1"]["digest"], "stable", "v0-amd64", "v2", "v3")] == [404] * 2 + [200] * 4
    assert ecr.delete_lifecycle_policy(**it)["lifecyclePolicyText"] == keep_newest(2)
    assert "LifecyclePolicyNotFoundException" in error_of(ecr.get_lifecycle_policy, **it)


def test_a_repositorys_policy_allows_and_denies_pulls(lab):
    ecr, it = lab.client(service="ecr"), {"repositoryName": "guarded"}
    ecr.create_repository(**it)
    Repository(ecr, "guarded").push("v1")
    (ann, as_ann), (bob, as_bob) = new_user(lab, "ann", "ecr:GetAuthorizationToken"), new_user(lab, "bob", "ecr:*")
    logins = [Repository(each.client("ecr"), "guarded") for each in (as_ann, as_bob)]
    for document, statuses in ((policy("Allow", ann, "ecr:BatchGetImage"), [200, 200]), (policy("Deny", bob, "ecr:*"), [403, 403])):
        ecr.set_repository_policy(policyText=document, **it)
        assert ecr.get_repository_policy(**it)["policyText"] == document
        assert [each.pull("v1") for each in logins] == statuses
    ecr.delete_repository_policy(**it)
    assert [each.pull("v1") for each in logins] == [403, 200]
    assert "RepositoryPolicyNotFoundException" in error_of(ecr.delete_repository_policy, **it)


def test_no_scan_ever_passes(lab):
    ecr, it = lab.client(service="ecr"), {"repositoryName": "scanned"}
    assert ecr.create_repository(imageScanningConfiguration={"scanOnPush": True}, **it)["repository"]["imageScanningConfiguration"]["scanOnPush"]
    Repository(ecr, "scanned").push("v1")
    found = ecr.describe_image_scan_findings(imageId={"imageTag": "v1"}, **it)
    assert found["imageScanStatus"]["status"] == "FAILED" and "imageScanFindings" not in found
    assert "ImageNotFound" in error_of(ecr.describe_image_scan_findings, imageId={"imageTag": "v2"}, **it)
    ecr.put_image_scanning_configuration(imageScanningConfiguration={"scanOnPush": False}, **it)
    assert not ecr.describe_repositories(repositoryNames=["scanned"])["repositories"][0]["imageScanningConfiguration"]["scanOnPush"]


def test_a_secrets_policy_allows_and_denies_reads(lab):
    secrets = lab.client(service="secretsmanager")
    secrets.create_secret(Name="db", SecretString="word")
    (cy, as_cy), (di, as_di) = new_user(lab, "cy", "ecs:*"), new_user(lab, "di", "secretsmanager:*")
    assert "PublicPolicyException" in error_of(secrets.put_resource_policy, SecretId="db", BlockPublicPolicy=True,
                                               ResourcePolicy=policy("Allow", "*", "secretsmanager:*", Resource="*"))
    secrets.put_resource_policy(SecretId="db", BlockPublicPolicy=True, ResourcePolicy=policy("Allow", cy, "secretsmanager:Get*", Resource="*"))
    assert as_cy.client("secretsmanager").get_secret_value(SecretId="db")["SecretString"] == "word"
    secrets.put_resource_policy(SecretId="db", ResourcePolicy=policy("Deny", di, "secretsmanager:GetSecretValue", Resource="*"))
    denied = as_di.client("secretsmanager")
    assert "explicit deny" in error_of(denied.get_secret_value, SecretId="db")
    assert "managed by RDS" in error_of(secrets.put_resource_policy, SecretId="rds!db-1", ResourcePolicy=policy("Deny", "*", "*"))
    secrets.delete_resource_policy(SecretId="db")
    assert "ResourcePolicy" not in secrets.get_resource_policy(SecretId="db")
    assert denied.get_secret_value(SecretId="db")["SecretString"] == "word"


def test_a_secrets_policy_decides_whether_a_task_starts(lab):
    def outcome(effect, principal, condition=None, **more):
        rest = {"Condition": condition} if condition else {}
        secrets.put_resource_policy(SecretId=arn, ResourcePolicy=policy(effect, principal, "secretsmanager:GetSecretValue", Resource="*", **rest))
        ecs.register_task_definition(family="job", **more, containerDefinitions=[
            {"name": "job", "image": "busybox", "memory": 16, "command": ["sh", "-c", "exit $CODE"], "secrets": [{"name": "CODE", "valueFrom": arn}]}])
        [placed] = wait_until("a place", lambda: ecs.run_task(taskDefinition="job")["tasks"])
        [task] = wait_until("it stops", lambda: [each for each in ecs.describe_tasks(tasks=[placed["taskArn"]])["tasks"] if each["lastStatus"] == "STOPPED"])
        return task["containers"][0].get("exitCode") or task["stoppedReason"]

    ecs, secrets = lab.client(), lab.client(service="secretsmanager")
    ecs.create_cluster()
    arn = secrets.create_secret(Name="code", SecretString="7")["ARN"]
    role = lab.client(service="iam").create_role(RoleName="job", AssumeRolePolicyDocument=trust({"Service": "ecs-tasks.amazonaws.com"}))["Role"]["Arn"]
    assert outcome("Allow", {"AWS": role}, executionRoleArn=role) == 7
    assert "explicit deny" in outcome("Deny", {"AWS": role}, executionRoleArn=role)
    assert "explicit deny" in outcome("Deny", "*"), "omitting the role is no way around it"
    for condition in ({"Bool": {"aws:PrincipalIsAWSService": "false"}}, {"DateGreaterThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"}}):
        assert "explicit deny" in outcome("Deny", "*", condition, executionRoleArn=role)


def test_each_service_accepts_only_its_own_key(lab):
    kms, secrets, ssm, sns, sqs = (lab.client(service=each) for each in ("kms", "secretsmanager", "ssm", "sns", "sqs"))
    key = kms.describe_key(KeyId="alias/aws/secretsmanager")["KeyMetadata"]
    assert "encrypts nothing" in key["Description"]
    assert [each["AliasName"] for each in kms.list_aliases(KeyId=key["KeyId"])["Aliases"]] == ["alias/aws/secretsmanager"]
    assert "NotFoundException" in error_of(kms.describe_key, KeyId="alias/mine")
    secrets.create_secret(Name="sealed", KmsKeyId=key["Arn"])
    assert secrets.describe_secret(SecretId="sealed")["KmsKeyId"] == key["Arn"]
    assert "alias/aws/ssm" in error_of(ssm.put_parameter, Name="sealed", Type="SecureString", Value="x", KeyId=key["Arn"])
    ssm.put_parameter(Name="sealed", Type="SecureString", Value="x", KeyId="alias/aws/ssm")
    assert ssm.describe_parameters()["Parameters"][0]["KeyId"] == "alias/aws/ssm"
    topic = sns.create_topic(Name="sealed", Attributes={"KmsMasterKeyId": "alias/aws/sns"})["TopicArn"]
    assert sns.get_topic_attributes(TopicArn=topic)["Attributes"]["KmsMasterKeyId"] == "alias/aws/sns"
    queue = sqs.create_queue(QueueName="sealed", Attributes={"KmsMasterKeyId": "alias/aws/sqs"})["QueueUrl"]
    assert sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["All"])["Attributes"]["KmsMasterKeyId"] == "alias/aws/sqs"


def test_dashboards_are_stored_listed_and_deleted(lab):
    cloudwatch, body = lab.client(service="cloudwatch"), json.dumps({"widgets": [{"type": "log", "properties": {}}]})
    names = [f"shop-{number:03}" for number in range(101)]
    for name in ("other", *names):
        assert cloudwatch.put_dashboard(DashboardName=name, DashboardBody=body)["DashboardValidationMessages"][0]["DataPath"] == "/widgets/0"
    for bad in ("", "{", "{}", '{"widgets": [1]}', body + " " * 262144):
        assert "InvalidParameterInput" in error_of(cloudwatch.put_dashboard, DashboardName="other", DashboardBody=bad)
    assert cloudwatch.get_dashboard(DashboardName="other")["DashboardBody"] == body
    assert list(cloudwatch.get_paginator("list_dashboards").paginate(DashboardNamePrefix="shop").search("DashboardEntries[].DashboardName")) == names
    cloudwatch.delete_dashboards(DashboardNames=["other", "other"])
    assert "ResourceNotFound" in error_of(cloudwatch.get_dashboard, DashboardName="other")


def test_an_image_that_the_registry_does_not_delete_stays_listed(lab, tmp_path, monkeypatch):
    monkeypatch.setenv("REGISTRY_STORAGE_DELETE_ENABLED", "false")
    ecr, it = lab.client(service="ecr"), {"repositoryName": "kept"}
    ecr.create_repository(**it)
    repository = Repository(ecr, "kept")
    repository.push("probe")
    with Registry(tmp_path / "strict") as strict:
        assert lab.post(json.dumps({"set": [{"name": "registry", "value": f"http://{strict.address}"}]}), "Cais.UpdateSettings")[0] == 200
        wait_until("the other registry is used", lambda: repository.pull("probe") == 404)
        for tag in ("v1", "v2"):
            repository.push(tag)
        ecr.put_lifecycle_policy(lifecyclePolicyText=keep_newest(1), **it)
        wait_until("a warning", lambda: any(b"registry.expiry_failed" in log.read_bytes() for log in lab.directory.rglob("*log") if log.is_file()))
        assert repository.pull("v1") == 200 and len(ecr.list_images(**it)["imageIds"]) == 3
