"""Helpers that run Terraform with its AWS provider on a sample from docs/samples."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import threading

import pytest

import harness

INSTALLED = pathlib.Path(os.environ.get("CAIS_TERRAFORM", harness.ROOT / "build" / "terraform"))
SAMPLES = harness.ROOT / "docs" / "samples"

# Both read the schemas of all of AWS for each command, and half of their time went into collecting garbage.
UNCOLLECTED = {"GOGC": "off", "GOMEMLIMIT": "2GiB"}

needed = pytest.mark.skipif(not (INSTALLED / "bin" / "terraform").exists(), reason="no Terraform: deploy/install-terraform")


def provider_version():
    """Return the major version of the installed provider."""
    (directory,) = INSTALLED.glob("plugins/registry.terraform.io/hashicorp/aws/*")
    return int(directory.name.partition(".")[0])


@contextlib.contextmanager
def provider(environment, wrapper):
    """Run one provider for all of a test's commands, as its developers do. Terraform would start several per command, at
    seconds of CPU time each. Yields the settings that point Terraform to it."""
    if provider_version() < 5:  # It does not survive being reused for a large stack.
        yield {}
        return
    (program,) = INSTALLED.glob("plugins/registry.terraform.io/hashicorp/aws/*/*/terraform-provider-aws*")
    child = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *wrapper, program, "-debug"], stdin=subprocess.DEVNULL,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment)
    drain = threading.Thread(target=lambda: all(True for _ in child.stdout), daemon=True)
    try:
        told = next((line for line in child.stdout if "TF_REATTACH_PROVIDERS='" in line), None)
        assert told, "the provider did not start"
        drain.start()
        yield {"TF_REATTACH_PROVIDERS": told.split("'")[1]}
    finally:
        child.terminate()
        child.wait(harness.HANG_S)


@contextlib.contextmanager
def terraform_in(work, lab, wrapper=()):
    """Run Terraform on the files in this directory, and return its output. `wrapper` precedes the provider's command line."""
    (work / "rc").touch()  # Ignore the user's own settings.
    environment = {**os.environ, **UNCOLLECTED, "TF_CLI_CONFIG_FILE": str(work / "rc"), "CHECKPOINT_DISABLE": "1", "TF_IN_AUTOMATION": "1",
                   "TF_VAR_endpoint": lab.endpoint}
    environment.pop("AWS_CA_BUNDLE", None)  # With one, provider 5 cannot be configured a second time.

    def run(command, *words):
        done = subprocess.run([INSTALLED / "bin" / "terraform", command, "-no-color", *words], cwd=work, env=environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                              timeout=5 * harness.HANG_S)  # An aws_lb alone waits for a minute.
        assert done.returncode == 0, done.stdout[-6000:]
        return done.stdout
    with provider(environment, wrapper) as told:
        environment |= told
        run("init", f"-plugin-dir={INSTALLED / 'plugins'}")
        yield run


@pytest.fixture
def terraform(request, lab, tmp_path):
    """The same on a sample."""
    shutil.copytree(SAMPLES / getattr(request, "param", "terraform"), tmp_path / "sample")
    with terraform_in(tmp_path / "sample", lab) as run:
        yield run
