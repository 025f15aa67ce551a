"""A lab for each file of stories: up before the first, down and gone after the last."""
import contextlib
import os
import pathlib
import re
import shutil

import pytest

import harness

KEPT = pathlib.Path(os.environ.get("CAIS_LOGS", harness.ROOT / "build" / "test-logs")) / "e2e"
KEPT_BYTES_MAX = 4 << 20
TROUBLE = re.compile(r'^\S+Z \S+ (?:warning|error|info task\.stopped .*reason="[^"]).*', re.M)
TROUBLES_TOLD = 10


def pytest_configure():
    if not harness.CAIS.is_file():
        pytest.exit(f"there is no {harness.CAIS}: build it first, or set CAIS", returncode=3)


def last_troubles(item):
    """The last warnings of a story's nodes, and why its tasks stopped. A service for CI may keep nothing but the output."""
    labs = [value for value in item.funcargs.values() if isinstance(value, harness.Lab)]
    logs = [log for lab in labs for log in lab.directory.glob("*/log")]
    lines = []
    for log in logs:
        with contextlib.suppress(OSError):
            lines += TROUBLE.findall(log.read_text(errors="replace"))
    return "\n".join(sorted(lines)[-TROUBLES_TOLD:])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    report = outcome.get_result()
    if report.failed:
        item.parent.has_failed = True
        if item.funcargs and (troubles := last_troubles(item)):
            report.sections.append(("the lab's last troubles", troubles))


def keep_logs(directory, name):
    """Keep what a failed story's processes said. Databases, sockets and the like stay behind, and so do links: those of images lead out."""
    def others(folder, names):
        paths = [pathlib.Path(folder, n) for n in names]
        return [p.name for p in paths if p.is_symlink() or not p.is_dir() and (
            not p.is_file() or p.suffix == ".mdb" or p.stat().st_size > KEPT_BYTES_MAX)]
    shutil.rmtree(KEPT / name, ignore_errors=True)
    with contextlib.suppress(shutil.Error):  # Of files that went meanwhile: the lab still runs. The others are there.
        shutil.copytree(directory, KEPT / name, ignore=others, copy_function=shutil.copyfile)


def take_down(lab, story):
    """Whatever happened, no process and no directory of the lab is left."""
    if not lab.directory.exists():
        return
    try:
        if getattr(story, "has_failed", False):
            keep_logs(lab.directory, story.path.stem)
    finally:
        lab.cais("heal", check=False)
        lab.cais("down", "--purge", check=False)


@pytest.fixture(scope="module")
def lab(request, tmp_path_factory):
    """A running lab. A file may say how large: LAB = ("--workers", "9")."""
    made = harness.Lab(tmp_path_factory.mktemp("lab") / "lab")
    try:
        made.up(*getattr(request.module, "LAB", ()))
        yield made
    finally:
        take_down(made, request.node)


@pytest.fixture
def fresh_lab(request, tmp_path):
    """A lab that is not up yet, and is down afterwards whatever happened."""
    made = harness.Lab(tmp_path / "lab")
    yield made
    take_down(made, request.node.parent)
