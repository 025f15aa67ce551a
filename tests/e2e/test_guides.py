"""The guides for HTTPS, production, CI and Terraform are run word for word, including the failure that each one demonstrates."""
import json
import os
import pathlib
import re
import shutil
import tempfile
import xml.etree.ElementTree

import pytest

import advice
import guide
import harness
import machines
import terraform

needs_machines = pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))
NOBODY = 65534


def test_all_output_that_a_page_shows_is_compared_by_a_test():
    """A test types the whole page, or passes the command's output to guide.assert_shown()."""
    tests = "".join(path.read_text() for path in pathlib.Path(__file__).parent.glob("*.py"))
    typed = {guide.GUIDES / name for name in re.findall(r'(?:Reader\(|GUIDES / )"(\S+\.md)"', tests)}
    cues = re.findall(r'guide\.assert_shown\("([^"]+)"', tests)
    assert [f"{page.name}: {step.command}" for page in guide.PAGES if page not in typed for step in guide.steps(page)
            if step.shown and not step.command.startswith("cat ") and not any(map(step.has, cues))] == []


def checklist(terminal):
    """Return the exit status of `cais doctor --production`, and the states of the items that are neither ok nor manual."""
    done = terminal.run("cais doctor --production --json")
    return done.returncode, {item["name"]: item["state"] for item in json.loads(done.stdout)["checklist"] if item["state"] not in ("ok", "manual")}


def await_checklist(terminal, status, **states):
    try:
        harness.wait_until("the items have their states", lambda: checklist(terminal) == (status, states), every=0.5)
    except AssertionError:
        raise AssertionError(f"not {status} and {states}:\n{terminal.run('cais doctor --production').stdout}") from None


def go_into_production(site, terminals):
    a, c = terminals["a"], advice.Terminal(machine=site.machines["c"])
    reader = guide.Reader("production.md", terminals, polled=("cais backups",))
    for folder in ("nas/cais", "key"):
        (site.path / "mnt" / folder).mkdir(mode=0o700, parents=True)
    for machine in site.machines.values():
        machine.run("mount", "--bind", site.path / "mnt", "/mnt")

    first = reader.steps.pop(0)  # It exits with 3.
    harness.wait_until("the output on the page", lambda: not first.lacks(a.run(first.command).stdout), every=0.5)
    assert {each["check"] for each in json.loads(a.run("cais doctor --json").stdout)["findings"]} == {"address", "backup"}
    assert re.findall(r"^\| `([a-z-]+)` \|", (guide.GUIDES / "production.md").read_text().partition("## The checklist")[2], re.M) == [
        item["name"] for item in json.loads(a.run("cais doctor --production --json").stdout)["checklist"]]
    reader.follow()

    # The advice for what `cais setup` does not leave behind.
    c.run("cais settings set backup-schedule=off https-only=off && cais settings unset backup-copy")
    c.run("cais setup manager --any-key --audit-mb 0 --fault-injection")
    screen = c.type("cais doctor --production")
    assert re.search(r"(?ms)^failed +access.*any-key.*^failed +audit.*audit-mb.*^optional +faults.*fault-injection", screen), screen
    c.follow("and then run `cais settings set https-only=on`")
    c.follow("Run `cais settings set backup-schedule=12h`")
    c.follow("Run `cais setup stop %s` on its machine, remove", naming="manager")
    c.run("sed -i -E '/^(any-key|audit-mb|fault-injection) /d' /etc/cais/manager.conf")
    c.follow("start it with `cais setup %s`.")
    c.type("cais doctor --production")
    c.follow("Run `cais settings set backup-copy=TARGET`, with", TARGET="/mnt/nas/cais")

    for machine in site.machines.values():  # As Prometheus does.
        done = terminals[""].run(f'curl --fail --cacert "$AWS_CA_BUNDLE" -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" '
                                 f"https://{machine.address}:{machines.API_PORT}/metrics")
        assert done.returncode == 0, done.stderr
    await_checklist(a, 0, data="empty")


@needs_machines
def test_a_service_behind_https_goes_into_production_and_survives_the_loss_of_a_machine(tmp_path):
    with guide.site(tmp_path / "site", "abc") as site:
        own = guide.Terminal(tmp_path / "own")
        terminals = {"": own, **{name: guide.Terminal(tmp_path / name, machine.entry()) for name, machine in site.machines.items()}}
        a = site.machines["a"]

        def serves_https(machine):
            return "Welcome" in own.run(f"curl --cacert cert.pem --resolve shop.example.org:443:{machine.address} https://shop.example.org").stdout

        guide.Reader("first-cluster.md", terminals).follow(until="4. Run a service")
        await_checklist(terminals["a"], 3, services="empty", address="failed", backups="failed", data="empty",
                        monitoring="failed")
        reader = guide.Reader("https-service.md", terminals, polled=("shop", "cais top", "aws ecs describe"))
        reader.follow(until="Lose a machine")
        harness.wait_until("each machine serves HTTPS", lambda: all(map(serves_https, site.machines.values())))
        go_into_production(site, terminals)
        harness.wait_until("a leads again", lambda: "leader a" in terminals["a"].run("cais managers transfer a; cais managers list").stdout, every=0.5)
        a.power_off()
        status, states = checklist(terminals["b"])  # With or without a new leader.
        assert status in (3, 4) and {"machines", "network", "zones", "services"} <= states.keys()
        assert {states[name] for name in ("clocks", "access", "https", "audit", "monitoring", "faults")} == {"unchecked"}
        reader.follow()
        harness.wait_until("b and c have the new certificate", lambda: all(serves_https(site.machines[name]) for name in "bc"))


@pytest.fixture
def without_root():
    """A terminal of an ordinary user, who cannot enter pytest's directories."""
    with tempfile.TemporaryDirectory(prefix="cais-guide-") as home:
        is_root = os.geteuid() == 0
        terminal = guide.Terminal(home, ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"] if is_root else [],
                                  PATH=f"{home}/bin:/usr/bin:/bin")
        shutil.copy(harness.CAIS, terminal.home / "bin/cais")
        for path in (home, terminal.home / ".session") if is_root else ():
            os.chown(path, NOBODY, NOBODY)
        yield terminal


def failed_checks(terminal):
    report = xml.etree.ElementTree.parse(terminal.home / "rehearsal.xml")
    return [case.get("name") for case in report.findall(".//testcase[failure]")]


@pytest.mark.skipif(not pathlib.Path("/usr/sbin/haproxy").exists(), reason="no HAProxy: deploy/install-deps")
def test_a_ci_job_passes_with_three_zones_and_fails_with_one(without_root):
    reader = guide.Reader("zone-failure-in-ci.md", {"": without_root})
    reader.steps = [step for step in reader.steps if "scenario" in step.heading]  # test_check_zones.py types the others.
    (job,) = (step.command for step in reader.steps if step.heading == "Run the scenario")
    for sample in ("github-actions.yml", "gitlab-ci.yml"):
        assert job in (harness.ROOT / "docs/samples" / sample).read_text()

    reader.follow(until="See the scenario fail")
    assert failed_checks(without_root) == []
    assert "fail-zone b" in (without_root.home / "rehearsal.html").read_text()
    reader.follow()
    assert failed_checks(without_root) == ["expect shop answers 95%"]


@needs_machines
@terraform.needed
def test_a_stack_for_aws_is_applied_unchanged_and_survives_a_zone(tmp_path, tmp_path_factory):
    """The machine has no route to AWS or to Terraform's registry, so the provider comes from a mirror."""
    settings = tmp_path / "terraformrc"
    settings.write_text(f'provider_installation {{\n  filesystem_mirror {{ path = "{terraform.INSTALLED.resolve()}/plugins" }}\n}}\n')
    with guide.site(tmp_path / "site", "a") as site:
        home = tmp_path_factory.mktemp("a")  # The path of a lab may have 92 bytes.
        terminal = guide.Terminal(home, site.machines["a"].entry(), TF_CLI_CONFIG_FILE=settings, CHECKPOINT_DISABLE=1,
                                  TF_CLI_ARGS="-no-color", **terraform.UNCOLLECTED)
        (terminal.home / "bin/cais").symlink_to(harness.CAIS.resolve())
        (terminal.home / "bin/terraform").symlink_to(terraform.INSTALLED.resolve() / "bin/terraform")
        shutil.copytree(terraform.SAMPLES / "terraform-aws", terminal.home / "shop")
        try:
            guide.Reader("terraform-in-a-lab.md", {"": terminal}, polled=("zones",)).follow()
            assert os.listdir(terminal.home / "shop") == ["main.tf"]
        finally:
            terminal.run("cais lab down --purge")
