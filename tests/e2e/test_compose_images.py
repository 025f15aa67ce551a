"""Built images reach the workers through the managers, and private ones are pulled with the user's login."""
import base64
import contextlib
import hashlib
import json
import os
import shutil
import subprocess
import urllib.request

import pytest

import compose
import container_images
import harness
from harness import wait_until

LAB = ("--managers", "3", "--workers", "2", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))

DOCKERFILE = 'FROM scratch\nADD root.tar /\nARG PAGE=page\nCOPY $PAGE /srv/index.html\nCMD ["httpd", "-fh/srv"]\n'
FAST = {"init": True, "healthcheck": {"test": "true", "interval": "200ms"}}


def write_source(path, storage):
    """Write a Dockerfile with its files, and return the variables with which buildah keeps its images in `storage`."""
    (storage / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{storage}/run"\ngraphroot = "{storage}/images"\n')
    (path / "root.tar").write_bytes(container_images.busybox_layer())
    (path / "Dockerfile").write_text(DOCKERFILE)
    (path / "page").write_text("one")
    return {"COMPOSE_BUILDER": "buildah", "CONTAINERS_STORAGE_CONF": storage / "storage.conf"}


@pytest.fixture
def project(lab, tmp_path):
    made = compose.Project(lab, tmp_path / "app", HOME=tmp_path, XDG_RUNTIME_DIR=tmp_path, DOCKER_CONFIG="", REGISTRY_AUTH_FILE="")
    made.variables.update(write_source(made.path, tmp_path))
    yield made
    made.run("-p", "app", "down", "--rmi", "local")
    assert compose.inventory(lab) == [] and lab.client(service="ecr").describe_repositories()["repositories"] == []


def blobs(lab):
    """The files of each manager."""
    return [{file.name for file in (lab.directory / name).glob("blobs/*")} for name in lab.managers()]


def images(lab):
    ecr = lab.client(service="ecr")
    return ecr.describe_images(repositoryName=ecr.describe_repositories()["repositories"][0]["repositoryName"])["imageDetails"]


def test_up_deploys_the_latest_build_and_a_manager_regains_its_copies(lab, project):
    project.write({"a": {"build": ".", "ports": ["$PORT:80"], **FAST}, "b": {"image": "app-b", "profiles": ["other"]}})
    (project.path / "other").write_text("two")
    assert "no service c" in project.start("build", "c").communicate()[1]
    assert project.run("build", "-q", "--build-arg", "PAGE=other", "a") == "app is built.\n"
    first, *others = blobs(lab)
    assert len(first) == 4 and others == [first, first]
    shutil.rmtree(lab.directory / lab.leader() / "blobs")
    wait_until("the manager has its copies again", lambda: blobs(lab) == [first] * 3)
    project.up()
    assert project.get() == "two" and project.up()["changes"] == []


@pytest.mark.slow
def test_an_image_outlives_down_and_old_ones_are_deleted(lab, project):
    project.write({"a": {"build": ".", "image": "mine", "ports": ["$PORT:80"], **FAST}, "b": {"image": "mine", **FAST}})
    for page in "12345":
        (project.path / "page").write_text(page)
        project.up("--build")
        assert project.get() == project.shell("b", "cat /srv/index.html") == page
    assert len(images(lab)) == 3 and project.up("--build")["changes"] == []
    project.run("down")
    assert len(images(lab)) == 1
    (project.path / "page").write_text("not built")
    project.up()
    assert project.get() == "5"
    project.write({"a": {"build": ".", "image": "mine", "pull_policy": "build", "ports": ["$PORT:80"], **FAST}})
    project.up()
    assert project.get() == "not built"


def test_bad_uploads_are_refused(lab):
    def refusal(**members):
        part = {"repositoryName": "compose/x", "blob": "sha256:" + hashlib.sha256(b"abc").hexdigest(), "size": 3, "data": "YWJk"}
        status, body = lab.post(json.dumps({**part, **members}), "Cais.UploadBlobPart")
        assert status == 400
        return str(body)
    assert "does not match the digest" in refusal()
    assert "within the blob's size" in refusal(offset=1)
    assert "missed an earlier part" in refusal(offset=5, size=9)
    assert "64 hex digits" in refusal(blob="sha256:../x")
    assert "below compose/" in refusal(repositoryName="web")
    assert "size" in refusal(size=1 << 40)


class TestLogins:
    @pytest.fixture
    def registry(self, tmp_path):
        with container_images.Registry(tmp_path / "registry", user="ann", password="pass:word") as made:
            yield made

    @pytest.fixture
    def lab(self, fresh_lab, registry, monkeypatch):
        monkeypatch.setenv("CAIS_INSECURE_REGISTRY", registry.address)
        fresh_lab.up("--managers", "1", "--workers", "1", "--runtime", "runc")
        return fresh_lab

    def test_the_login_is_a_secret_that_changes_in_place(self, lab, project, registry, tmp_path):
        def log_in(config):
            (tmp_path / ".docker/config.json").write_text(json.dumps(config), encoding="utf-8-sig")  # As Windows editors save it.

        def helper(script):
            (tmp_path / "docker-credential-test").write_text(f'#!/bin/sh\n[ "$1 $(cat)" = "get {registry.address}" ] && {script}\n')
            (tmp_path / "docker-credential-test").chmod(0o755)

        def stored():
            (secret,) = secrets.list_secrets()["SecretList"]
            return json.loads(secrets.get_secret_value(SecretId=secret["ARN"])["SecretString"])["password"]
        secrets = lab.client(service="secretsmanager")
        (tmp_path / ".docker").mkdir()
        project.variables["PATH"] = f"{tmp_path}:{os.environ['PATH']}"
        project.write({"a": {"image": registry.push(container_images.make_image(tmp_path / "image"), "team/a:1"), "command": "sleep 1000", **FAST}})
        log_in({"auths": {f"https://{registry.address}/v1/": {"auth": base64.b64encode(b"ann:pass:word").decode()}}})
        assert "pass:word" not in json.dumps(project.up())
        tasks = project.ids("a")
        assert stored() == "pass:word" and "pass:word" not in str(lab.client().describe_task_definition(taskDefinition="app-a"))

        for number, config in enumerate([{"credsStore": "test"}, {"credsStore": "absent", "credHelpers": {registry.address: "test"}}]):
            log_in(config)
            helper(f"""echo '{{"Username": "ann", "Secret": "token {number}"}}'""")
            assert len(project.up()["changes"]) == 1 and stored() == f"token {number}"
        for script, warning in [("echo credentials not found in native keychain; exit 1", None), ("echo locked >&2; exit 1", "locked"),
                                ("""echo '{"Username": "<token>", "Secret": "x"}'""", "identity token")]:
            helper(script)
            result = project.up()
            found = [each for each in result["notes"] if "login is not used" in each]
            assert result["changes"] == [] and (warning in found[0] if warning else not found)
        assert stored() == "token 1" and project.ids("a") == tasks

    @pytest.mark.slow
    def test_pull_uses_the_login_and_only_up_deploys_its_result(self, lab, project, registry, tmp_path):
        def push(page):
            layer = container_images.layer({"srv/index.html": page})
            return registry.push(container_images.make_image(tmp_path / page, {"Cmd": ["httpd", "-fh/srv"]}, [layer]), "team/a:1")
        project.write({"a": {"image": push("one"), "ports": ["$PORT:80"], **FAST}, "b": {"build": ".", "depends_on": ["a"], **FAST},
                       "c": {"image": f"{registry.address}/absent", "profiles": ["other"]}})
        assert "cannot pull" in project.start("pull").communicate()[1]
        project.variables["REGISTRY_AUTH_FILE"] = tmp_path / "auth.json"
        (tmp_path / "auth.json").write_text(json.dumps({"auths": {registry.address: {"auth": base64.b64encode(b"ann:pass:word").decode()}}}))
        project.up()
        push("two")
        assert project.run("pull", "b") == project.run("pull", "--policy", "missing") == "app has nothing to pull.\n"
        assert project.up()["changes"] == []
        project.run("pull", "--include-deps", "b")
        assert project.get() == "one"
        project.up()
        assert project.get() == "two"
        project.run("--profile", "other", "pull", status=1)
        project.run("--profile", "other", "pull", "--ignore-pull-failures")


class TestFullDisks:
    """The managers' stores are small file systems."""

    @pytest.fixture
    def lab(self, fresh_lab):
        fresh_lab.up("--managers", "3", "--workers", "1", "--runtime", "runc")
        with contextlib.ExitStack() as mounts:
            for name in fresh_lab.managers():
                (fresh_lab.directory / name / "blobs").mkdir()
                subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "blobs", fresh_lab.directory / name / "blobs"], check=True)
                mounts.callback(subprocess.run, ["umount", "--lazy", fresh_lab.directory / name / "blobs"], check=True)
            yield fresh_lab

    @pytest.mark.slow
    def test_a_manager_without_copies_serves_those_of_the_others(self, lab, project):
        def fill(name):
            subprocess.run(["mount", "-o", "remount,size=4k", lab.directory / name / "blobs"], check=True)
            (lab.directory / name / "blobs/filler").write_bytes(bytes(4096))

        def get(manager, path, method="GET", size=None):
            request = urllib.request.Request(f"http://{lab.managers()[manager]['api']}/v2/{repository}/{path}", method=method,
                                             headers={"Authorization": f"Basic {token}"})
            with urllib.request.urlopen(request, timeout=harness.HANG_S) as response:
                return response.read(size)
        full, second, _ = lab.managers()
        fill(full)
        (project.path / "files").mkdir()
        (project.path / "files/large").write_bytes(content := os.urandom(5 << 20))
        project.write({"a": {"build": ".", "volumes": ["./files:/files:ro"], **FAST}})
        project.up()
        assert project.shell("a", "sha256sum /files/large").startswith(hashlib.sha256(content).hexdigest())
        ecr = lab.client(service="ecr")
        token = ecr.get_authorization_token()["authorizationData"][0]["authorizationToken"]
        repository = ecr.describe_repositories()["repositories"][0]["repositoryName"]
        digests = [image["imageDigest"] for image in images(lab)]
        for lost in (None, second):
            if lost:
                lab.cais("kill", lost)
            for digest in digests:
                assert get(full, f"manifests/{digest}", "HEAD") == b""
                for blob in json.loads(get(full, f"manifests/{digest}"))["layers"]:
                    assert get(full, f"blobs/{blob['digest']}", size=1), "a client may leave early"
                    assert "sha256:" + hashlib.sha256(get(full, f"blobs/{blob['digest']}")).hexdigest() == blob["digest"]

        (project.path / "files/large").write_bytes(os.urandom(5 << 20))
        wait_until("a leader", lab.leader)
        assert f"{full}: its disk is too full" in project.fails()

    @pytest.mark.slow
    def test_an_upload_past_the_limit_is_refused_and_unused_images_go(self, lab, project):
        (project.path / "files").mkdir()
        (project.path / "files/large").write_bytes(os.urandom(60 << 20))
        box = {"image": container_images.make_image(project.path.parent / "image"), "command": "sleep 1000", **FAST}
        project.write({"a": {**box, "volumes": ["./files:/files:ro"]}})
        assert "can store the blob of 61 MiB. m1: its disk is too full" in project.fails()
        assert sum(file.stat().st_size for file in lab.directory.glob("m*/blobs/*")) < 1 << 20
        (project.path / "files/large").write_bytes(os.urandom(2 << 20))
        project.up()
        assert len(images(lab)) == 1
        for revision in "123":
            project.write({"a": {**box, "environment": {"REVISION": revision}}})
            project.up()
        assert images(lab) == []
