"""Secrets and parameters that containers mount as files."""
import gzip
import hashlib
import io
import os
import pathlib
import tarfile
import uuid

import botocore.exceptions
import pytest

import container_images
import harness
from container_images import layer
from harness import wait_until

LAB = ("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
PART = 64 << 10

pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))


class Files:
    def __init__(self, lab, image):
        self.lab, self.image = lab, image
        self.ecs, self.secrets = lab.client(), lab.client(service="secretsmanager")
        self.ecs.create_cluster()

    def store(self, value):
        made = self.secrets.create_secret(Name=uuid.uuid4().hex, **{"SecretString" if isinstance(value, str) else "SecretBinary": value})
        return f"{made['ARN']}:::{made['VersionId']}"

    def entries(self, name, value):
        """Parts are listed last first."""
        if len(value) <= PART:
            return [{"name": name, "valueFrom": self.store(value)}]
        return [{"name": f"{name},part:{at // PART}", "valueFrom": self.store(value[at:at + PART])}
                for at in reversed(range(0, len(value), PART))]

    def register(self, script, values, task=None, secrets=(), **more):
        secrets = [*secrets, *(entry for name, value in values.items() for entry in self.entries(name, value))]
        container = {"name": "main", "image": self.image, "memory": 32, "command": ["sh", "-c", script], "secrets": secrets, **more}
        made = self.ecs.register_task_definition(family="f", containerDefinitions=[container], **task or {})
        return made["taskDefinition"]["taskDefinitionArn"]

    def start(self, definition):
        return wait_until("a place", lambda: self.ecs.run_task(taskDefinition=definition)["tasks"])[0]["taskArn"]

    def wait(self, arn, status="STOPPED"):
        return wait_until(status, lambda: [harness.Task(task) for task in self.ecs.describe_tasks(tasks=[arn])["tasks"]
                                           if task["lastStatus"] == status])[0]

    def output(self, arn):
        task = self.wait(arn)
        assert task.raw["stopCode"] == "EssentialContainerExited", task.raw["stoppedReason"]
        return self.lab.output(task.id).splitlines()


@pytest.fixture(scope="module")
def files(lab, tmp_path_factory):
    own = layer({"etc/app/default.conf": "of the image\n", "etc/app/other.conf": "other\n"}, folders=["etc", "etc/app"])
    return Files(lab, container_images.make_image(tmp_path_factory.mktemp("image") / "i", {"Volumes": {"/site": {}}}, [own]))


def tasks_in_memory(worker):
    return set(os.listdir(worker / "memory")) - {"certificates"}  # Those are the load balancer's.


def tar_of(*entries):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, kind, target in entries:
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = kind, target
            tar.addfile(entry)
    return out.getvalue()


@pytest.mark.parametrize("mode", ["bridge", "host"], ids=["own users", "the host's users"])
def test_injected_files_have_the_specified_content_mode_and_owner(files, lab, mode):
    lab.client(service="ssm").put_parameter(Name=f"/{mode}", Value="parameter\n", Type="String")
    site = layer({"deep/é": "page\n", "run": "#!/bin/sh\necho ran\n"}, {"link": "deep/é"})
    checks = {
        "cat /etc/app/default.conf": "ours", "cat /etc/app/other.conf": "other", "cat /p": "parameter", "/bin/tool": "tool",
        "stat -c %a:%u:%g /etc/app/default.conf": "444:0:0", "stat -c %a:%u:%g:%s /run/secrets/key": "640:1000:7:3",
        "echo >/run/secrets/key || echo refused": "refused", "echo b >>/mine; cat /mine": "ab", "wc -c </empty": "0",
        "cat /site/link": "page", "/site/run": "ran", "stat -c %a:%u /site/deep": "755:1000", "touch /site/new || echo no": "no",
        "cat /site/more/file": "in a directory", "cat /site/data/file": "in a volume", "touch /site/tmp/x && echo tmpfs": "tmpfs",
        "touch /work/new && ls /work": "new", "cat '/a=b?'": "odd", "busybox xargs -0 </proc/1/environ | grep -c file:": "0",
        "touch /dev/shm/x && ls /dev/shm": "x",
    }
    definition = files.register("\n".join(checks), {
        "file:/etc/app/default.conf": "ours\n", "file:/bin/tool?mode:0555": "#!/bin/sh\necho tool\n",
        "file:/run/secrets/key?mode:0640,uid:1000,gid:7": b"\0\xff\n", "file:/mine?writable,uid:1000,mode:600": "a",
        "file:/empty?format:gzip": gzip.compress(b""), "file:/site/more/file": "in a directory\n", "file:/site/data/file": "in a volume\n",
        "file:/site?format:tar,uid:1000": gzip.compress(site), "file:/work?format:tar,writable,uid:1000": layer(), "file:/a=b??": "odd\n",
    }, {"networkMode": mode, "ipcMode": "task", "volumes": [{"name": "data"}]}, [{"name": "file:/p", "valueFrom": f"/{mode}"}],
        user="www", readonlyRootFilesystem=True, mountPoints=[{"sourceVolume": "data", "containerPath": "/site/data"}],
        linuxParameters={"tmpfs": [{"containerPath": "/site/tmp", "size": 1, "mountOptions": ["mode=1777"]}]})
    assert files.output(files.start(definition)) == list(checks.values())


def test_an_owner_above_65535(files):
    assert files.output(files.start(files.register("stat -c %u /f", {"file:/f?uid:100000": "x"}))) == ["100000"]


def test_many_large_tasks_start_at_once(files, lab):
    """The agent is paused, so that all but the first are in one response."""
    contents = [os.urandom(1 << 20) + bytes(32 << 20 if i == 0 else 0) for i in range(6)]
    definitions = [files.register("busybox md5sum </big", {"file:/big?format:gzip": gzip.compress(content)}) for content in contents]
    definitions.append(files.register("echo $V", {"V": "variable"}))
    lab.cais("stop", "w1")
    try:
        arns = [files.start(definition) for definition in definitions]
    finally:
        lab.cais("cont", "w1")
    assert [files.output(arn) for arn in arns] == [[f"{hashlib.md5(content).hexdigest()}  -"] for content in contents] + [["variable"]]


def test_secrets_stay_off_the_disk_outlive_the_agent_and_go_with_the_task(files, lab):
    secret, worker = uuid.uuid4().hex, lab.directory / "w1"
    arns = [files.start(files.register("exec sleep 1000", {name: secret}, stopTimeout=0)) for name in ("V", "file:/f")]
    tasks = [files.wait(arn, "RUNNING") for arn in arns]
    lab.cais("kill", "w1")
    lab.cais("start", "w1")
    for task in tasks:
        wait_until("the secret is there", lambda task=task: secret in lab.run_cais(
            "exec", "--dir", lab.directory, task.id, "--", "sh", "-c", "echo $V; cat /f").stdout)
    on_disk = harness.read_below(worker, lambda path: not path.is_symlink() and path.stat().st_dev == worker.stat().st_dev)
    assert [path for path, content in on_disk.items() if secret.encode() in content] == []
    for arn in arns:
        files.ecs.stop_task(task=arn)
    wait_until("nothing is in memory", lambda: not tasks_in_memory(worker))
    assert f"{worker}/tasks" not in pathlib.Path("/proc/mounts").read_text()


@pytest.mark.parametrize("option, value, reason", [
    ("gzip", lambda: gzip.compress(bytes(65 << 20)), "at most 64 MiB"),
    ("gzip", lambda: gzip.compress(b"text")[:-1], "invalid or incomplete"),
    ("tar", lambda: b"text", "Unrecognized archive format"),
    ("tar", lambda: layer({"cut": bytes(5000)})[:2000], 'entry "cut"'),
    ("tar", lambda: gzip.compress(layer({f"{i}/{'d/' * 50}f": "" for i in range(400)})), "20000 entries"),
    ("tar", lambda: layer({f"{'d/' * 65}f": ""}), "at most 64 directories deep"),
    ("tar", lambda: layer({"../out": ""}), 'entry "../out"'),
    ("tar", lambda: layer({"/out": ""}), 'entry "/out"'),
    ("tar", lambda: tar_of(("up", tarfile.SYMTYPE, ".."), ("up/out", tarfile.REGTYPE, "")), 'entry "up/out"'),
    ("tar", lambda: tar_of(("hard", tarfile.LNKTYPE, "../../../spec")), 'entry "hard"'),
    ("tar", lambda: tar_of(("device", tarfile.CHRTYPE, "")), "must be a file, a directory or a link"),
    ("archive", lambda: layer({"other": ""}), "a file or directory named data"),
    ("archive", lambda: tar_of(("data", tarfile.SYMTYPE, "other"), ("other", tarfile.REGTYPE, "")), "a file or directory named data"),
])
def test_bad_content_stops_the_start(files, option, value, reason):
    task = files.wait(files.start(files.register("true", {f"file:/x?format:{option}": value()})))
    assert "file /x: " in task.raw["stoppedReason"] and reason in task.raw["stoppedReason"]


def test_a_value_that_is_missing_forbidden_or_too_large_stops_the_start(files, lab):
    role = lab.client(service="iam").create_role(RoleName="nothing", AssumeRolePolicyDocument="""{"Version": "2012-10-17", "Statement":
        {"Effect": "Allow", "Principal": {"Service": "ecs-tasks.amazonaws.com"}, "Action": "sts:AssumeRole"}}""")["Role"]["Arn"]
    for definition, reason in ((files.register("true", {}, secrets=[{"name": "file:/x", "valueFrom": "gone"}]), "file /x: secret gone"),
                               (files.register("true", {"file:/x": b"\0"}, {"executionRoleArn": role}), "not authorized"),
                               (files.register("true", {"file:/x?mode:0": bytes(35 * PART)}), "at most 2 MiB"),
                               (files.register("true", {"V": b"\0"}), "a variable must be text")):
        assert reason in files.wait(files.start(definition)).raw["stoppedReason"]
    wait_until("nothing is in memory", lambda: not tasks_in_memory(lab.directory / "w1"))


@pytest.mark.parametrize("names, reason", [
    *((path, "must be absolute") for path in ("/", "/a/../b", "/a//b", "/a/")),
    *((f"/x?{option}", f"option '{option}'") for option in ("mode:8", "mode:4755", "mode:", "uid:-1", "format:zip", "writable:1", "ro", "a:tar")),
    ("/x?uid:1,uid:2", "twice"), ("/x /x", "same path"), ("/x?part:1", "part:0 is missing"), ("/x /x?part:1,uid:1", "same options"),
    ("/x /x/y", "collides"), ("/data?format:tar", "collides"),
    ("/x?seed", "need format:archive"), ("/x?format:archive,seed", "needs a mount point"), ("/x?format:archive,uid:0", "their own modes"),
    ("/x?format:image,part:0", "no parts"), ("/x?format:image,seed,writable", "excludes"),
])
def test_a_bad_name_is_refused(files, names, reason):
    with pytest.raises(botocore.exceptions.ClientError, match=reason):
        files.register("true", {}, {"volumes": [{"name": "v"}]}, [{"name": f"file:{name}", "valueFrom": "s"} for name in names.split()],
                       mountPoints=[{"sourceVolume": "v", "containerPath": "/data/"}])


def test_a_name_without_a_path_sets_a_variable(files):
    names = ["file:", "file:password", "file:a/b?mode:0400"]
    definition = files.register("busybox xargs -0 -n 1 </proc/1/environ | grep ^file:", {name: "value" for name in names})
    assert sorted(files.output(files.start(definition))) == sorted(f"{name}=value" for name in names)


def test_a_worker_without_containers_gets_no_such_task(fresh_lab):
    fresh_lab.up(*LAB[:-1], "process")
    plain = Files(fresh_lab, "any")
    definition = plain.register("true", {"file:/x": "x"})
    workers = plain.ecs.list_container_instances()["containerInstanceArns"]
    for response in (plain.ecs.run_task(taskDefinition=definition), plain.ecs.start_task(taskDefinition=definition, containerInstances=workers)):
        assert [failure["reason"] for failure in response["failures"]] == ["ATTRIBUTE"]
