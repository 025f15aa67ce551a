"""What becomes of the local files and directories that services mount."""
import os
import re

import pytest

import compose
import container_images
import harness

LAB = ("--managers", "1", "--workers", "2", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))
LONG_AGO = 1500000000


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image"), {"Cmd": ["httpd", "-f", "-p", "8080", "-h", "/srv"]})


@pytest.fixture
def project(lab, image, tmp_path):
    made = compose.Project(lab, tmp_path / "app", IMAGE=image)
    yield made
    made.run("down", "--volumes")
    assert (compose.inventory(lab), compose.volumes(lab)) == ([], [])


def box(*volumes, **keys):
    return {"image": "$IMAGE", "volumes": volumes, "stop_grace_period": "1s", "init": True,
            "healthcheck": {"test": ["CMD", "true"], "interval": "200ms"}, **keys}


def put(project, name, content=None, owner=(0, 0), mode=None):
    """Create a file, or a directory if there is no content."""
    path = project.path / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.mkdir(exist_ok=True) if content is None else path.write_bytes(content)
    os.chown(path, *owner)
    path.chmod(mode or (0o755 if content is None else 0o644))
    os.utime(path, (LONG_AGO, LONG_AGO))
    return path


def notes(result):
    return "\n".join(result["notes"])


def test_copies_keep_owners_modes_and_times_and_follow_changes(project):
    page = put(project, "site/index.html", b"price 10", (33, 34), 0o640)
    put(project, "site/.git/HEAD", b"main")
    os.mkfifo(project.path / "site/pipe")
    put(project, "site", None, (35, 36), 0o2750)
    put(project, "app.conf", b"one", (37, 38), 0o600)
    project.write({"web": box("./site:/srv:ro", "./app.conf:/etc/app.conf:ro", "/etc/localtime:/etc/localtime:ro")})
    project.up()
    assert project.shell("web", "stat -c '%u:%g %a %Y' /srv/index.html /srv /etc/app.conf; ls -A /srv").splitlines() == [
        f"33:34 640 {LONG_AGO}", f"35:36 2750 {LONG_AGO}", f"37:38 600 {LONG_AGO}", "index.html"]
    if os.path.isfile("/etc/localtime"):
        assert project.shell("web", "wc -c </etc/localtime") == str(os.path.getsize("/etc/localtime"))
    assert "sourcePath" not in str(project.lab.client().describe_task_definition(taskDefinition="app-web"))
    page.touch()
    assert project.up()["changes"] == []
    page.write_text("price 99")
    project.up()
    assert project.shell("web", "cat /srv/index.html; stat -c ' %Y' /srv/index.html") == f"price 99 {int(page.stat().st_mtime)}"


def test_a_writable_directory_is_filled_once_and_never_erased(project):
    put(project, "config/app.yml", b"port: 80", (1000, 1000))
    put(project, "config/old.yml", b"", (1000, 1000))
    put(project, "config", None, (1000, 1000))
    put(project, "data", None, (1000, 1001), 0o700)
    service = box("./config:/config", "./data:/data", user="1000:1000", environment={"TZ": "${ZONE:-UTC}"})
    project.write({"app": service})
    first = notes(project.up())
    assert "config is writable" in first and "add :ro" in first and "data is writable" not in first
    assert project.shell("app", "stat -c '%u:%g %a %Y' /data; echo row >/config/app.db; rm /config/old.yml; touch /data/x") == f"1000:1001 700 {LONG_AGO}"

    os.truncate(put(project, "data/my film", b""), 2 << 30)
    result = project.up()
    assert result["changes"] == [] and f"cais compose cp -a '{project.path}/data/my film' 'app:/data/my film'" in notes(result)
    assert "newer than the volume app_config" not in notes(result)

    put(project, "config/app.yml", b"port: 81")
    project.variables["ZONE"] = "CET"
    for step in (lambda: None, lambda: project.run("down")):
        step()
        assert "app:/config/app.yml" in notes(project.up())
        assert project.shell("app", "echo $TZ; cat /config/*; ls /data").split() == ["CET", "row", "port:", "80x"]


@pytest.mark.slow
def test_directories_inside_each_other_show_the_same_files(project):
    put(project, "code/main", b"code\n")
    put(project, "code/uploads/first", b"first\n")
    services = {"app": box("./code:/app:ro", "./code/uploads:/uploads", "./code/cache:/cache"), "web": box("./code/uploads:/srv:ro"),
                "backup": box("./missing:/all:ro"), "job": box("./missing/inner:/inner")}
    project.write(services)
    project.up()
    project.shell("app", "echo second >/uploads/second; echo cached >/cache/entry")
    project.shell("job", "echo inner >/inner/x")
    assert project.shell("app", "cat /app/main /app/uploads/* /app/cache/*").split() == ["code", "first", "second", "cached"]
    assert (project.shell("web", "cat /srv/second"), project.shell("backup", "cat /all/inner/x")) == ("second", "inner")
    project.write(services | {"job": box("./missing/inner:/inner", "./missing/inner/deep:/deep")})
    assert "hides what was written there" in notes(project.up("--dry-run"))


@pytest.mark.slow
def test_replicas_are_warned_of_a_writable_directory_and_freed_by_ro(project):
    put(project, "code/index.html", b"one")
    project.write({"web": box("./code:/srv", deploy={"replicas": 2})})
    assert "ALL REPLICAS run on the volume's worker" in notes(project.up())
    assert len({task.zone for task in project.tasks("web")}) == 1
    put(project, "code/index.html", b"two")
    project.write({"web": box("./code:/srv:ro", deploy={"replicas": 2})})
    project.up()
    assert len({task.zone for task in project.tasks("web")}) == 2
    assert project.shell("web", "cat /srv/index.html") == "two"


@pytest.mark.slow
@pytest.mark.parametrize("keys", [{"x-cais-pool": True}, {}])
def test_large_directories_do_not_go_through_secrets(lab, project, keys):
    size = (2 if keys else 100) << 20
    put(project, "site/film", os.urandom(size), (33, 34), 0o640)
    put(project, "data/dump", os.urandom(2 << 20), (35, 36))
    put(project, "data", None, (35, 36), 0o750)
    put(project, "model", os.urandom(2 << 20), (37, 38))
    project.write({"web": box("./site:/srv:ro", "./data:/srv/data", "./model:/model:ro")}, **keys)
    project.up()
    assert project.shell("web", "stat -c '%u:%g %a %Y %s' /srv/film /srv/data/dump /model; stat -c '%u %a' /srv/data").splitlines() == [
        f"33:34 640 {LONG_AGO} {size}", f"35:36 644 {LONG_AGO} {2 << 20}", f"37:38 644 {LONG_AGO} {2 << 20}", "35 750"]
    assert [secret["Name"] for secret in lab.client(service="secretsmanager").list_secrets()["SecretList"]] == ["compose/app/salt"]
    (project.path / "site/film").touch()
    assert project.up()["changes"] == []
    project.up("--force-recreate")
    assert project.shell("web", "wc -c </srv/film") == str(size)


def test_a_directory_beyond_the_limit_is_refused_before_anything_is_created(lab, project):
    os.truncate(put(project, "site/film", b""), (1 << 30) + 1)
    project.write({"web": box("./site:/srv:ro")})
    assert "site is too large to be copied: it may have 1024 MiB" in project.fails()
    assert compose.inventory(lab) == []


@pytest.mark.slow
def test_a_subpath_shows_only_a_part_of_the_volume(project):
    def part(subpath, target, **keys):
        return {"type": "volume", "source": "all", "target": target, "volume": {"subpath": subpath}, **keys}
    services = {"parts": box(part("a/b", "/etc/one"), part("c", "/two", read_only=True)), "whole": box("all:/all", depends_on=["parts"])}
    project.write(services, volumes={"all": None})
    project.up()
    assert project.shell("parts", "echo text >/etc/one/x; touch /two/y || ls /etc/one") == "x"
    assert project.shell("whole", "ls /all; cat /all/a/b/x; ln -s .. /all/up").split() == ["a", "c", "text"]
    project.write(services | {"file": box(part("a/b/x", "/x"))}, volumes={"all": None})
    project.up()
    assert project.shell("file", "cat /x") == "text"
    project.write(services | {"job": box(part("up", "/x"), command="true", deploy={"mode": "replicated-job"})}, volumes={"all": None})
    assert "leads out of the volume" in project.fails("--remove-orphans")


@pytest.mark.slow
def test_confined_workers_give_the_time_zone_and_a_line_for_other_paths(fresh_lab, image, tmp_path, monkeypatch):
    monkeypatch.setenv("CAIS_ALLOW_HOST_PATHS", "none")
    fresh_lab.up(*LAB)
    project = compose.Project(fresh_lab, tmp_path / "app", IMAGE=image)
    zone = ("/etc/localtime:/etc/localtime:ro", "/etc/timezone:/etc/timezone:ro")
    project.write({"web": box(*zone, "/srv/wiki:/data")})
    refusal = project.fails()
    assert "PATHS=/srv/wiki" in refusal and "/etc/" not in refusal
    project.write({"web": box(*zone, re.search('instead, write "(.*)"', refusal)[1])})
    project.up()
    assert project.shell("web", "touch /data/x && ls /data") == "x" and len(compose.volumes(fresh_lab)) == 1


@pytest.mark.slow
def test_a_path_that_loses_its_volume_is_warned_of(lab, project):
    def detached(*words):
        return [note for note in project.up(*words)["importantNotes"] if "no longer shows" in note]
    put(project, "data")
    put(project, "deploy")
    project.write({"a": box("./data:/d")})
    assert detached() == []
    project.shell("a", "touch /d/row")
    warning = f"a: /d no longer shows the data in the volume {compose.volumes(lab)[0]}. That keeps its data, and returns if you undo the change"
    project.write({"a": box("../data:/d")}, name="deploy/compose.yaml")
    project.write({"a": box()}, name="bare.yaml")
    for step in (lambda: None, lambda: project.run("down")):
        step()
        for name in ("deploy/compose.yaml", "bare.yaml"):
            assert detached("--dry-run", "-p", "app", "-f", name) == [warning]
    assert detached() == [] and project.shell("a", "ls /d") == "row"


def test_a_new_mount_inside_a_volume_is_warned_of(project):
    def covered(*volumes, **more):
        project.write({"a": box("outer:/d", *volumes) | more}, volumes={"outer": None, "inner": None})
        return [note.split()[1] for note in project.up("--dry-run")["importantNotes"] if "no longer shows" in note]
    assert covered("inner:/d/old") == []
    project.up()
    assert covered("inner:/d/old", "/dx", "/elsewhere") == []
    assert covered("inner:/d/old", "/d/new", tmpfs=["/d/deep/tmp"]) == ["/d/new", "/d/deep/tmp"]


@pytest.mark.slow
def test_mounts_that_share_files_only_in_docker_are_warned_of(project):
    def warnings(*volumes):
        project.write({"w": box("./real:/d", "./real/fixed:/d/fixed:ro"), "r": box(*volumes)})
        return "\n".join(note for note in project.up("--dry-run")["importantNotes"] if "is writable" not in note)
    for name in ("real/conf", "real/fixed", "other"):
        put(project, name, b"old")
    (project.path / "link").symlink_to("real")
    assert warnings("./real:/d:ro", "./real/inner:/inner", "./other:/other:ro") == ""
    for mount in ("./link:/d", "./link:/d:ro", "./link/missing:/d", "./link/conf:/conf:ro"):
        assert "share files through a symbolic link" in warnings(mount)
    assert "real/conf is copied from this machine, so this mount never shows" in warnings("./real/conf:/conf:ro")
