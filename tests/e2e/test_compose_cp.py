"""`cais compose cp`. tests/unit/test_tar.c has the rules for the destination."""
import io
import os
import subprocess
import tarfile

import pytest

import compose
import harness
from test_compose_mounts import LAB, LONG_AGO, box, image, project, put, pytestmark

__all__ = ["LAB", "image", "project", "pytestmark"]


def piped(project, *words, data=b""):
    return subprocess.run([harness.CAIS.resolve(), "compose", "cp", *words], cwd=project.path, input=data, capture_output=True,
                          env={**os.environ, "CAIS_LAB_DIR": str(project.lab.directory)}, timeout=harness.HANG_S, check=False)


def test_files_go_in_and_out_with_their_metadata(project):
    content = os.urandom(3 << 20)
    put(project, "in/sub/é", content, (33, 34), 0o640)
    (project.path / "in/link").symlink_to("sub/é")
    put(project, "data", None, (1000, 1000), 0o700)
    project.write({"app": box("./data:/data", user="1000", cap_drop=["all"], read_only=True)})
    project.up()
    project.run("cp", "-a", "in/.", "app:/data")
    project.run("cp", "-L", "in/link", "app:data/plain")
    project.run("cp", "-a", "app:/data", "out")
    for name, owner in (("sub/é", 33), ("plain", 0)):
        status = (project.path / "out" / name).lstat()
        assert (status.st_uid, status.st_mode, status.st_mtime) == (owner, 0o100640, LONG_AGO)
    assert (project.path / "out/link").is_symlink() and (project.path / "out/link").read_bytes() == content
    assert project.shell("app", "stat -c '%u %a' /data") == "1000 700"

    archive = piped(project, "app:/data/plain", "-").stdout
    assert tarfile.open(fileobj=io.BytesIO(archive)).extractfile("plain").read() == content
    assert piped(project, "-", "app:/data/sub", data=archive).returncode == 0
    assert project.shell("app", "ls /data/sub").split()[0] == "plain"
    for words, reason in ((("app:/none", "x"), "No such file"), (("none", "app:/data"), "No such file"), (("in", "app:/etc"), "Read-only"),
                          (("app:/data", "none/x"), "No such file"), (("in", "app:/data/plain"), "not a directory"),
                          (("in", "out"), "SERVICE:PATH"), (("app:/a", "app:/b"), "SERVICE:PATH"), (("in", "other:/a"), "no running service"),
                          (("-", "app:/data/plain"), "Not a directory"), (("--index", "2", "in", "app:/data"), "at most 1")):
        done = piped(project, *words, data=archive)
        assert done.returncode != 0 and reason in done.stderr.decode(), (words, done.stderr)


@pytest.mark.slow
def test_all_replicas_get_the_file_unless_one_is_chosen(project):
    put(project, "file", b"text")
    project.write({"web": box(deploy={"replicas": 2})})
    project.up()
    project.run("cp", "file", "web:/tmp/all")
    project.run("cp", "--index", "2", "file", "web:/tmp/second")
    assert [project.run("exec", "--index", index, "web", "ls", "/tmp").split() for index in (1, 2)] == [["all"], ["all", "second"]]
    assert b"add --index" in piped(project, "-", "web:/tmp").stderr


@pytest.mark.slow
def test_the_volumes_of_a_stopped_service_and_of_a_job_are_reached(project):
    put(project, "file", b"text")
    project.write({"app": box("data:/data", "/anonymous"), "job": box("results:/results", command="touch /results/done", deploy={"mode": "replicated-job"})},
                  volumes={"data": None, "results": None})
    project.up()
    project.run("stop")
    project.run("cp", "file", "app:/data")
    project.run("cp", "file", "app:anonymous/copy")
    project.run("cp", "job:/results", "out")
    assert (project.path / "out/done").exists() and project.lab.client().list_tasks()["taskArns"] == []
    assert b"in none of its volumes" in piped(project, "file", "app:/database").stderr
    assert b"No such file" in piped(project, "app:/data/none", "x").stderr and project.lab.client().list_tasks()["taskArns"] == []
    project.run("start")
    assert project.shell("app", "cat /data/file /anonymous/copy") == "texttext"


@pytest.mark.slow
def test_a_copy_survives_a_power_cut(fresh_lab, image, tmp_path):
    fresh_lab.up("--managers", "3", "--workers", "1", "--runtime", "runc", "--disks")
    project = compose.Project(fresh_lab, tmp_path / "app", IMAGE=image)
    put(project, "file", b"copied")
    project.write({"app": box("data:/data")}, volumes={"data": None})
    project.up()
    (before,) = project.ids("app")
    project.run("cp", "file", "app:/data/file")
    fresh_lab.cais("fail-zone", "a")
    fresh_lab.cais("restore-zone", "a")
    harness.wait_until("another task runs", lambda: [task for task in project.tasks("app") if task.id != before and task.status == "RUNNING"])
    assert project.shell("app", "cat /data/file") == "copied"
