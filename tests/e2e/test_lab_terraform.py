"""The statement `terraform`, in a search and in the pytest fixture's class; and that class in a running lab."""
import json
import os
import shutil
import subprocess
import sys

import pytest

import terraform
from harness import CAIS, HANG_S, ROOT, paths_below

sys.path.append(str(ROOT / "server/lab/python"))
from cais_lab import Lab, StatementFailed  # noqa: E402

pytestmark = pytest.mark.slow

LAYOUT = "managers 1; zones 2; workers 2; runtime process"


@pytest.fixture(autouse=True)
def tools(monkeypatch):
    monkeypatch.setenv("CAIS", str(CAIS))
    monkeypatch.setenv("PATH", f"{terraform.INSTALLED}/bin:{os.environ['PATH']}")
    monkeypatch.setenv("TF_CLI_ARGS_init", f"-plugin-dir={terraform.INSTALLED}/plugins")
    monkeypatch.setenv("CHECKPOINT_DISABLE", "1")


@pytest.fixture
def stack(tmp_path):
    """The sample that has a production backend and profile, with a module beside it."""
    made = tmp_path / "my infra" / "shop"
    shutil.copytree(terraform.SAMPLES / "terraform-aws", made)
    text = (made / "main.tf").read_text().replace('"nginx"', '"none"\n    command = module.web.command')
    (made / "main.tf").write_text(text + 'module "web" { source = "../web" }\n')
    (made / "terraform.tfstate").write_text("the state of production")
    (made.parent / "web").mkdir()
    (made.parent / "web" / "main.tf").write_text('output "command" { value = ["sh", "-c", "exec busybox httpd -f -p $HOST:$PORT"] }\n')
    return made


@terraform.needed
def test_a_search_applies_a_stack_once_and_leaves_its_directory_alone(stack, tmp_path):
    before = sorted(paths_below(stack.parent))
    (tmp_path / "a.lab").write_text(f"""{LAYOUT}
        terraform 'my infra/shop' -parallelism=4
        wait until shop stable within 2min
        expect command echo $CAIS_LAB_DIR >>labs
        """)
    done = subprocess.run([CAIS, "lab", "explore", tmp_path / "a.lab", "--only=deploy", "--for=1s", "--json"], capture_output=True, text=True, timeout=8 * HANG_S)
    assert json.loads(done.stdout)["verdict"] == "held", done.stderr
    first, second = (tmp_path / "labs").read_text().split()
    assert first == second and not os.path.exists(first)
    assert sorted(paths_below(stack.parent)) == before


@terraform.needed
def test_a_test_starts_from_a_stack(stack):
    with Lab(LAYOUT, terraform=stack) as lab:
        lab.expect("shop running 2", within=HANG_S)
        assert len(lab.tasks("shop")) == 2


def test_a_provider_that_would_act_outside_the_lab_is_refused(stack, tmp_path, monkeypatch):
    (tmp_path / "terraform").write_text(f'#!/bin/sh\necho $1 >>{tmp_path}/commands\necho "- provider[registry.terraform.io/cloudflare/cloudflare] 4"\n')
    (tmp_path / "terraform").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    with pytest.raises(StatementFailed, match="would act outside the lab, so remove them: registry.terraform.io/cloudflare/cloudflare"):
        Lab(LAYOUT, terraform=stack)
    assert (tmp_path / "commands").read_text().split() == ["init", "providers"]


def test_a_running_lab_is_healed_and_kept(fresh_lab):
    fresh_lab.up("--managers", "1", "--zones", "1", "--workers", "1", "--runtime", "process")
    with Lab(dir=fresh_lab.directory) as lab:
        lab.service("web", "count 1")
        assert lab.url("web") == lab.address("web").url
        lab.inject("pause web")
    with Lab("managers 1", dir=fresh_lab.directory) as lab:
        lab.expect("every task of web answers")
