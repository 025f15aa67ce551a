"""What `cais compose up` prints about the differences from Docker, and the flags that its messages advise."""
import pytest

import compose
import container_images
import harness

LAB = ("--managers", "1", "--workers", "1", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))
FILE = """services:
  a: {image: $IMAGE, attach: false, pids_limit: 9}
  b: {image: $IMAGE, attach: false, pids_limit: 9, user: $UNSET}
"""


@pytest.fixture
def project(lab, tmp_path):
    made = compose.Project(lab, tmp_path / "notes", IMAGE=container_images.make_image(tmp_path / "image", {"Cmd": ["httpd", "-f"]}))
    (made.path / "compose.yaml").write_text(FILE)
    return made


def messages(project, *words):
    """Return each line of standard error up to its third colon."""
    process = project.start(*words)
    errors = process.communicate(timeout=harness.HANG_S)[1]
    assert process.returncode == 0, errors
    return [":".join(line.split(":")[:3]) for line in errors.splitlines()]


def test_warnings_come_first_and_notes_are_counted(project):
    warnings = ["warning: compose.yaml:3", "warning: compose.yaml:2", "   also: compose.yaml:3", ""]
    assert messages(project, "up", "--dry-run") == [*warnings, "note: 2 harmless notes are not shown; `up --notes` shows all"]
    assert messages(project, "up", "--dry-run", "--notes") == [*warnings, "note: compose.yaml:2", "note: compose.yaml:3"]
    assert messages(project, "config") == ["warning: compose.yaml:3", ""]
    result = project.up("--dry-run")
    assert len(result["notes"]) == 5
    assert result["importantNotes"] == [note for note in result["notes"] if "attach" not in note]


def test_an_external_volume_is_created_on_request_and_never_removed(lab, project):
    project.write({"a": {"image": "$IMAGE", "volumes": ["kept:/data"], "init": True, "healthcheck": {"test": "true", "interval": "1s"}}},
                  volumes={"kept": {"external": True}})
    assert "--create-volumes" in project.fails()
    project.up("--create-volumes")
    assert project.up()["changes"] == []
    project.run("down", "--volumes")
    assert compose.volumes(lab) == ["kept"]
