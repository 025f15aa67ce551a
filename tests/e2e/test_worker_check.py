"""What `cais worker --check` reports about this machine."""
import pytest

import harness


def verdicts(tmp_path, *flags):
    """Return the verdict and message of each check, and the exit status."""
    done = harness.Lab.run_cais("worker", "--check", "--dir", tmp_path / "w", *flags)
    return {words[1]: (words[0], words[2]) for words in (line.split(maxsplit=2) for line in done.stdout.splitlines())}, done.returncode


def test_a_settings_file_need_not_be_complete(tmp_path):
    (tmp_path / "worker.conf").write_text("zone = a\nmemory = 4096\nallow-host-paths = /srv:ro\nmanagers = 127.0.0.1:1\nattribute = a=b\n")
    said, status = verdicts(tmp_path, "--config", tmp_path / "worker.conf")
    assert said and status == 0


@pytest.mark.parametrize("program,why", [("crun", "is not the absolute path"), ("/no/such/runtime", "is not the absolute path")])
def test_a_runtime_that_is_not_there_is_named(tmp_path, program, why):
    said, status = verdicts(tmp_path, "--oci-runtime", program)
    assert said["containers"][0] == "BAD" and said["containers"][1].startswith(f"{program} {why}"), said
    assert status == 1


@pytest.mark.skipif(harness.no_containers() is not None, reason=str(harness.no_containers()))
def test_the_runtime_that_one_wants_is_tried_and_no_other(tmp_path):
    broken = tmp_path / "broken"
    broken.write_text("#!/bin/sh\necho I start nothing >&2\nexit 1\n")
    broken.chmod(0o755)
    said, status = verdicts(tmp_path, "--oci-runtime", broken)
    assert said["containers"][0] == "less" and said["containers"][1].startswith(f"{broken} cannot start containers here: "), said
    assert status == 0
    assert verdicts(tmp_path)[0]["containers"][0] == "ok"
