"""docker login, push and pull go through Cais, as policies allow, and workers run what was pushed."""
import base64
import contextlib
import functools
import hashlib
import http.client
import json
import os
import shutil
import subprocess

import pytest
from conftest import take_down
from container_images import Registry, digest_of, make_image, missing
from test_policies import As, allow, allowed, denied, new_key, trust

import harness
from harness import wait_until

if os.geteuid() != 0:
    pytest.skip("unpacking images takes root", allow_module_level=True)
if missing():
    pytest.skip(missing(), allow_module_level=True)
if not (shutil.which("crun") or shutil.which("runc")):
    pytest.skip("there is no crun or runc: deploy/install-deps", allow_module_level=True)

PULL = ["ecr:BatchGetImage", "ecr:GetDownloadUrlForLayer", "ecr:BatchCheckLayerAvailability"]
OWN_NAME = "000000000000.dkr.ecr.us-east-1.amazonaws.com"


class Hub:
    """A lab in front of Debian's docker-registry, with ordinary registry clients."""

    def __init__(self, lab, directory):
        self.lab, self.directory = lab, directory
        self.host = f"127.0.0.1:{lab.port}"
        self.layout = make_image(directory / "busybox")

    @functools.cached_property
    def own(self):
        """Log in through the aws CLI, with the lab's default key."""
        done = subprocess.run(
            [harness.AWS, "--endpoint-url", self.lab.endpoint, "ecr", "get-login-password"], stdout=subprocess.PIPE, text=True,
            timeout=harness.HANG_S, check=True, env={"PATH": os.environ["PATH"], "AWS_ACCESS_KEY_ID": "lab", "AWS_SECRET_ACCESS_KEY": "lab",
                                         "AWS_DEFAULT_REGION": harness.REGION, "AWS_CONFIG_FILE": "/dev/null"})
        return self.login("lab", done.stdout)

    def skopeo(self, *words, **more):
        done = subprocess.run(["/usr/bin/skopeo", "--insecure-policy", *map(str, words)], capture_output=True, text=True, timeout=harness.HANG_S, **more)
        return done.stderr if done.returncode else ""

    def login(self, name, password):
        """Return the file that stores the login."""
        file = self.directory / f"{name}.json"
        assert self.skopeo("login", "--tls-verify=false", "--authfile", file, "--username", "AWS", "--password-stdin", self.host,
                           input=password) == ""
        return file

    def push(self, login, name, layout=None):
        """Return the error message, or "" on success."""
        return self.skopeo("copy", "--dest-tls-verify=false", "--dest-authfile", login, layout or self.layout,
                           f"docker://{self.host}/{name}")

    def pull(self, login, name):
        return self.skopeo("copy", "--src-tls-verify=false", "--src-authfile", login, f"docker://{self.host}/{name}",
                           f"oci:{self.directory}/pulled-{os.urandom(4).hex()}:x")

    def request(self, method, path, body=None, content_type="application/octet-stream"):
        """Send the path as it is, with the lab's default key. Return the status and the Location header."""
        login = json.loads(self.own.read_text())["auths"][self.host]["auth"]
        with contextlib.closing(http.client.HTTPConnection(self.host, timeout=harness.HANG_S)) as connection:
            connection.request(method, path, body, {"Authorization": f"Basic {login}", "Content-Type": content_type,
                                                    "Accept": "application/vnd.oci.image.manifest.v1+json"})
            response = connection.getresponse()
            return response.status, response.getheader("Location")


@pytest.fixture(scope="module")
def hub(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("registry")
    lab = harness.Lab(directory / "lab")
    with Registry(directory / "behind", user="cais", password="behind") as behind, pytest.MonkeyPatch.context() as patch:
        login = directory / "login"
        login.write_text("cais:behind\n")
        login.chmod(0o600)
        patch.setenv("CAIS_REGISTRY", f"http://{behind.address}")
        patch.setenv("CAIS_REGISTRY_LOGIN", str(login))
        try:
            lab.up("--workers", "3", "--runtime", "runc")
            yield Hub(lab, directory)
        finally:
            take_down(lab, request.node)


def define(hub, image, **more):
    ecs = hub.lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(family="web", networkMode="host", containerDefinitions=[
        {"name": "web", "image": image, "memory": 32, "command": ["sleep", "1000"]}], **more)
    return ecs


def test_a_pushed_image_runs_on_all_workers(hub):
    ecr = hub.lab.client(service="ecr")
    made = ecr.create_repository(repositoryName="web", imageTagMutability="IMMUTABLE")["repository"]
    assert made["repositoryUri"] == f"{hub.host}/web"
    assert "name unknown" in hub.push(hub.own, "none:v1")
    assert hub.push(hub.own, "web:v7") == ""
    [image] = ecr.describe_images(repositoryName="web")["imageDetails"]
    assert (image["imageTags"], image["imageDigest"]) == (["v7"], digest_of(hub.layout))
    other = make_image(hub.directory / "other", config={"Env": ["A=B"]})
    assert "cannot be overwritten" in hub.push(hub.own, "web:v7", other)
    assert hub.pull(hub.own, "web:v7") == ""

    ecs = define(hub, f"{made['repositoryUri']}:v7")
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=3)
    tasks = wait_until("it runs", lambda: (found := hub.lab.tasks()) and len(found) == 3 and
                       all(task.status == "RUNNING" for task in found) and found)
    assert len({task.worker for task in tasks}) == 3
    assert {task.raw["containers"][0]["imageDigest"] for task in tasks} == {digest_of(hub.layout)}


def test_an_encrypted_repository_gets_images_only_while_the_registry_is_declared_encrypted(hub):
    def declare(mode):
        assert hub.lab.run_cais("settings", "set", "--dir", hub.lab.directory, f"registry-encryption={mode}").returncode == 0

    ecr, request = hub.lab.client(service="ecr"), {"repositoryName": "safe", "encryptionConfiguration": {"encryptionType": "AES256"}}
    with pytest.raises(ecr.exceptions.InvalidParameterException, match="registry-encryption=disks"):
        ecr.create_repository(**request)
    declare("disks")
    ecr.create_repository(**request)
    wait_until("it accepts a push", lambda: hub.push(hub.own, "safe:v1") == "")
    declare("none")
    wait_until("it refuses uploads", lambda: hub.request("POST", "/v2/safe/blobs/uploads/")[0] == 403)
    assert "registry-encryption=disks" in hub.push(hub.own, "safe:v2") and hub.pull(hub.own, "safe:v1") == ""
    assert "encryptionConfiguration" in ecr.describe_repositories(repositoryNames=["safe"])["repositories"][0]


def test_iam_policies_control_pushes_and_pulls(hub):
    iam = hub.lab.client(service="iam")
    hub.lab.client(service="ecr").create_repository(repositoryName="team/api")
    iam.create_user(UserName="ann")
    key = new_key(hub.lab, "ann")
    ecr = As(hub.lab.endpoint, key).client("ecr")
    denied(ecr.get_authorization_token)
    put = dict(UserName="ann", PolicyName="p")
    iam.put_user_policy(PolicyDocument=allow("ecr:GetAuthorizationToken"), **put)
    [token] = allowed(ecr.get_authorization_token)["authorizationData"]
    login = hub.login("ann", base64.b64decode(token["authorizationToken"]).decode().removeprefix("AWS:"))
    assert "403" in hub.push(login, "team/api:v1")
    arn = "arn:aws:ecr:us-east-1:000000000000:repository/team/*"
    iam.put_user_policy(PolicyDocument=allow("ecr:*", arn), **put)
    assert hub.push(login, "team/api:v1") == "", "the same login may push"
    iam.put_user_policy(PolicyDocument=allow(PULL, arn), **put)
    assert "ecr:PutImage" in hub.push(login, "team/api:v2")
    assert hub.pull(login, "team/api:v1") == ""
    trail = hub.lab.client(service="cloudtrail")
    pushes = trail.lookup_events(LookupAttributes=[{"AttributeKey": "EventName", "AttributeValue": "PutImage"}])["Events"]
    assert {"ann"} <= {event.get("Username") for event in pushes}
    assert any('"imageTag":"v2"' in event["CloudTrailEvent"] for event in pushes)
    iam.delete_access_key(UserName="ann", AccessKeyId=key["AccessKeyId"])
    assert "unauthorized" in hub.pull(login, "team/api:v1"), "the login ends with its key"


def test_images_are_pulled_as_the_execution_role(hub):
    """This also holds for ECR's own host name, and for that of a manager that is down."""
    iam, ecr = hub.lab.client(service="iam"), hub.lab.client(service="ecr")
    ecr.create_repository(repositoryName="job")
    assert hub.push(hub.own, "job:v1") == ""
    role = iam.create_role(RoleName="pulls", AssumeRolePolicyDocument=trust({"Service": "ecs-tasks.amazonaws.com"}))["Role"]
    ecs = define(hub, f"{OWN_NAME}/job:v1", executionRoleArn=role["Arn"])

    def outcome():
        [placed] = wait_until("a place", lambda: ecs.run_task(taskDefinition="web")["tasks"])
        [task] = wait_until("it has begun or ended", lambda: [
            task for task in ecs.describe_tasks(tasks=[placed["taskArn"]])["tasks"] if task["lastStatus"] in ("RUNNING", "STOPPED")])
        return task["lastStatus"], json.dumps(task, default=str)

    status, said = outcome()
    assert status == "STOPPED" and "CannotPullContainerError" in said and "ecr:BatchGetImage" in said
    assert "--registry-auth" not in said  # It had a login.
    iam.attach_role_policy(RoleName="pulls", PolicyArn="arn:aws:iam::aws:policy/service-role/AmazonECSTaskExecutionRolePolicy")
    down = hub.lab.followers()[0]
    address = hub.lab.managers()[down]["api"].replace(".1.1:", ".101.1:")  # Its advertised address.
    hub.lab.cais("kill", down)
    define(hub, f"{address}/job:v1", executionRoleArn=role["Arn"])
    status, said = outcome()
    assert status == "RUNNING", said


def test_a_repositorys_policy_also_denies_a_task_without_a_role(hub):
    ecr = hub.lab.client(service="ecr")
    ecr.create_repository(repositoryName="closed")
    assert hub.push(hub.own, "closed:v1") == ""
    ecr.set_repository_policy(repositoryName="closed", policyText=json.dumps({"Statement": {"Effect": "Deny", "Principal": "*", "Action": "ecr:*"}}))
    ecs = define(hub, f"{OWN_NAME}/closed:v1")
    [placed] = wait_until("a place", lambda: ecs.run_task(taskDefinition="web")["tasks"])
    assert "CannotPull" in wait_until("it stops", lambda: ecs.describe_tasks(tasks=[placed["taskArn"]])["tasks"][0].get("stoppedReason"))


@pytest.mark.slow
def test_a_cached_image_is_not_given_to_a_role_that_may_not_pull_it(hub):
    iam = hub.lab.client(service="iam")
    hub.lab.client(service="ecr").create_repository(repositoryName="cached")
    assert hub.push(hub.own, "cached:v1") == ""
    roles = {name: iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust({"Service": "ecs-tasks.amazonaws.com"}))["Role"]["Arn"]
             for name in ("owner", "stranger")}
    iam.attach_role_policy(RoleName="owner", PolicyArn="arn:aws:iam::aws:policy/service-role/AmazonECSTaskExecutionRolePolicy")
    worker = wait_until("a worker", lambda: hub.lab.client().list_container_instances()["containerInstanceArns"])[0]

    def status(image, role):
        ecs = define(hub, image, executionRoleArn=roles[role])
        [placed] = ecs.start_task(taskDefinition="web", containerInstances=[worker])["tasks"]
        return wait_until("it has begun or ended", lambda: [
            task for task in ecs.describe_tasks(tasks=[placed["taskArn"]])["tasks"] if task["lastStatus"] in ("RUNNING", "STOPPED")])[0]

    assert status(f"{OWN_NAME}/cached:v1", "owner")["lastStatus"] == "RUNNING"
    for image in (f"{OWN_NAME}/cached:v1", f"{OWN_NAME}/cached@{digest_of(hub.layout)}"):
        assert "ecr:BatchGetImage" in status(image, "stranger").get("stoppedReason", "")


def test_a_form_mounts_no_layer_from_another_repository(hub):
    """docker-registry also reads a request's parameters from its body."""
    for name in ("source", "target"):
        hub.lab.client(service="ecr").create_repository(repositoryName=name)
    digest = "sha256:" + hashlib.sha256(b"layer").hexdigest()
    _, upload = hub.request("POST", "/v2/source/blobs/uploads/")
    assert hub.request("PUT", f"{upload}&digest={digest}", b"layer")[0] == 201
    fields = {"from": "source", "mount": digest}
    parts = "".join(f'--b\r\nContent-Disposition: form-data; name="{key}"\r\n\r\n{value}\r\n' for key, value in fields.items())
    forms = {"application/x-www-form-urlencoded": f"from=source&mount={digest}", "multipart/form-data; boundary=b": parts + "--b--\r\n"}
    for query in ("", f"?digest={digest}"):
        for content_type, body in forms.items():
            assert hub.request("POST", f"/v2/target/blobs/uploads/{query}", body, content_type)[0] == 202
    assert hub.request("HEAD", f"/v2/target/blobs/{digest}")[0] == 404


def test_a_path_that_the_registry_would_redirect_reaches_no_other_repository(hub):
    """Without its last segment, a path of the repository outer/manifests names a tag of the repository outer."""
    for name in ("outer", "outer/manifests"):
        hub.lab.client(service="ecr").create_repository(repositoryName=name)
    assert hub.push(hub.own, "outer:tags") == ""
    assert hub.request("GET", "/v2/outer/manifests/tags")[0] == 200
    assert [hub.request("GET", f"/v2/outer/manifests/tags/{last}")[0] for last in ("", ".", "#")] == [404] * 3
