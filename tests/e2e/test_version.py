"""The version increases with each commit, in a clone and in an export, so dpkg treats a later build as an upgrade."""
import os
import re
import shutil
import subprocess

import pytest

import harness

NOON = 1798286400  # 2026-12-26 12:00:00 UTC


def output(*words, **how):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, **how).stdout.strip()


def version(tree):
    return output(tree / "deploy" / "version")


def commit(tree, seconds, release="0.2.0", heading="Unreleased"):
    (tree / "CMakeLists.txt").write_text(f"project(cais VERSION {release} LANGUAGES C)\n")
    (tree / "CHANGELOG.md").write_text(f"# Changes\n\n## {heading}\n\n## 0.1.0\n")
    output("git", "add", ".", cwd=tree)
    output("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--allow-empty", "-m", "one more", cwd=tree,
           env={**os.environ, "GIT_COMMITTER_DATE": f"{seconds} +0200", "GIT_CONFIG_GLOBAL": os.devnull})
    return version(tree)


@pytest.fixture
def tree(tmp_path):
    made = tmp_path / "source tree"
    (made / "deploy").mkdir(parents=True)
    shutil.copy(harness.ROOT / "deploy" / "version", made / "deploy")
    shutil.copy(harness.ROOT / ".gitattributes", made)
    output("git", "init", "--quiet", cwd=made)
    return made


def test_a_later_commit_is_an_upgrade(tree):
    versions = ["0.1.0", commit(tree, NOON), *(commit(tree, NOON + 1) for _ in range(11)), commit(tree, NOON + 2),
                commit(tree, NOON + 3, heading="0.2.0"), commit(tree, NOON + 4, release="0.3.0")]
    assert re.fullmatch(r"0\.2\.0~20261226120000\+g[0-9a-f]{7}", versions[1]) and versions[-2] == "0.2.0"
    for old, new in zip(versions, versions[1:]):
        assert subprocess.run(["dpkg", "--compare-versions", f"{old}-1", "lt", f"{new}-1"]).returncode == 0, (old, new)


def test_a_shallow_clone_and_an_export_have_the_version_of_their_commit(tree, tmp_path):
    commit(tree, NOON)
    wanted = commit(tree, NOON + 1)
    output("git", "clone", "--quiet", "--depth=1", tree.as_uri(), tmp_path / "clone")
    output("sh", "-c", "git archive --prefix=export/ HEAD | tar -x", cwd=tree)
    commit(tree, NOON + 2)  # The repository that contains the export gets a new commit.
    assert version(tmp_path / "clone") == version(tree / "export") == wanted


def test_a_plain_copy_has_the_time_of_its_newest_file(tree):
    commit(tree, NOON)
    shutil.rmtree(tree / ".git")
    for file in tree.rglob("*"):
        os.utime(file, (NOON, NOON + 60 * (file.name == "CHANGELOG.md")))
    (tree / "build").mkdir()
    (tree / "build" / "cais").touch()
    assert version(tree) == "0.2.0~20261226120100"


def test_the_program_names_its_commit_and_the_changelog_begins_with_its_version():
    release = re.fullmatch(r"(\d+\.\d+\.\d+)(~\d{14}.*)?", harness.version())
    headings = re.findall(r"^##+ (.*)", (harness.ROOT / "CHANGELOG.md").read_text(), re.M)
    assert headings[:3] == ["Unreleased" if release[2] else release[1], "Security fixes", "Upgrade steps"]


def test_the_build_touches_its_one_file_only_when_the_version_has_moved(tree, tmp_path):
    shutil.copytree(harness.ROOT / "deploy" / "cmake", tree / "deploy" / "cmake")
    made = tmp_path / "version.c"

    def build():
        output("cmake", f"-DOUTPUT={made}", "-P", tree / "deploy" / "cmake" / "version.cmake")
    commit(tree, NOON)
    build()
    os.utime(made, (0, 0))
    build()
    assert made.stat().st_mtime == 0
    moved = commit(tree, NOON + 1)
    build()
    assert f'"{moved}"' in made.read_text()
