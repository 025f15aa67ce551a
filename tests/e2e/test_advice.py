"""Advised commands and flags exist, and the advice about clusters, managers and labs works when it is followed."""
import contextlib
import functools
import json
import os
import re
import signal
import sys

import botocore
import pytest

import advice
import guide
import harness
import machines
import managers
from advice import advice_cues
from harness import wait_until

ONE_OF_EACH = ("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
NOT_IN_THE_MODELS = {"tail", "get-login-password", "update-safety-lever-state"}  # The CLI's own, and one that is newer than Debian's.
APP = "import os, http.server as h; h.HTTPServer((os.environ['HOST'], int(os.environ['PORT'])), h.SimpleHTTPRequestHandler).serve_forever()"


# ---- all advice, including that which no test follows

@functools.cache
def help_of(*words):
    return harness.Lab.run_cais(*words, "--help").stdout


def mistakes_in_cais(words):
    """Follow the subcommands as far as they are literal. Without backticks, ordinary words may come after a command."""
    path = []
    while words and " COMMAND " in (usage := help_of(*path)).splitlines()[0] and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        if not re.search(rf"^  {words[0]} ", usage, re.M):
            return [words[0]]
        path.append(words.pop(0))
    if " COMMAND " in help_of(*path).splitlines()[0]:
        return []
    usage = help_of(*path) + (help_of(path[1]) if path[0] == "setup" and path[1] != "stop" else "")
    flags = re.findall(r"(?<!\S)(--?[a-z][a-z0-9-]*)", " ".join(words).split(" -- ")[0])
    return [flag for flag in flags if not re.search(rf"[ \[]{flag}\b(?!-)", usage)]


def mistakes_in_aws(service, operation, *words):
    model = harness.MODELS.load_service_model(service, "service-2")
    operations = {botocore.xform_name(name, "-"): shape for name, shape in model["operations"].items()}
    if operation not in operations:
        return [] if operation in NOT_IN_THE_MODELS else [operation]
    members = {f"--{botocore.xform_name(name, '-')}" for name in model["shapes"][operations[operation]["input"]["shape"]]["members"]}
    shortcuts = {"--protocol", "--port", "--cidr", "--source-group"} if service == "ec2" else set()  # The CLI's own.
    return [word for word in words if word.startswith("--") and word not in members | shortcuts]


def test_every_advised_command_and_flag_exists():
    texts = advice_cues.read_sources(harness.ROOT)
    headings, _ = advice_cues.review(texts)
    commands = {one.command() for one in advice_cues.find_advice(texts)
                if not one.is_of_the_system() and not headings.get(one, "").startswith("Not a command")}
    assert len(commands) > 100
    mistakes = {}
    for command in commands:
        program, *words = re.sub(r" --endpoint-url \S+", "", command).split()
        mistakes[command] = mistakes_in_aws(*words) if program == "aws" else mistakes_in_cais(words)
    assert {command: wrong for command, wrong in mistakes.items() if wrong} == {}
    assert mistakes_in_cais(["workers", "remove", "w1", "--yes"]) == ["--yes"] and mistakes_in_cais(["workers", "delete"]) == ["delete"]


# ---- a cluster

@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with contextlib.closing(managers.Managers(tmp_path_factory.mktemp("cluster"))) as made:
        made.more = ["--election-timeout-ms", harness.ELECTION_TIMEOUT_MS]
        made.bootstrap()
        made.leader()
        made.client("m1").create_cluster()
        yield made


@pytest.fixture
def terminal(cluster):
    return advice.Terminal(cluster.path / "m1", f"http://{cluster.api('m1')}")


def test_wrong_names_lead_to_the_lists(terminal):
    terminal.cais("settings get backups")
    assert "backup-schedule" in terminal.follow('"%s" is not a setting of the cluster: see `cais settings list`')
    terminal.cais("settings set backups=on")
    assert "backup-schedule" in terminal.follow("`cais settings list`. What belongs to one machine")
    token_id = terminal.cais("token create worker", succeeds=True).split("-")[3]
    terminal.cais("token revoke mine")
    assert token_id in terminal.follow("shown by `cais token list")
    terminal.cais("keys create ann", succeeds=True)
    terminal.cais("keys delete ann")
    assert "ann" in terminal.follow("shown by `cais keys list")
    terminal.cais("services show web")
    assert "CONDITION" in terminal.follow("no service %s; `cais services` lists")
    terminal.read(lambda: terminal.run("cais manager list", succeeds=False))
    assert "leader m1" in terminal.follow("Did you mean `cais managers")
    terminal.read(lambda: terminal.run("cais worker list", succeeds=False))
    assert "WORKER" in terminal.follow("Did you mean `cais workers")


def test_advice_keeps_the_endpoint_and_the_settings_file(cluster, tmp_path):
    terminal = advice.Terminal(AWS_ACCESS_KEY_ID="lab", AWS_SECRET_ACCESS_KEY="lab")
    (tmp_path / "far.conf").write_text(f"dir = {cluster.path / 'm1'}\n")
    del terminal.variables["CAIS_DIR"]  # It would take precedence over the file.
    for flags in (f"--endpoint http://{cluster.api('m1')}", f"--config {tmp_path}/far.conf"):
        assert f"{flags}`" in terminal.type(f"cais volumes show data {flags}")
        assert "VOLUME" in terminal.follow('no volume "%.64s"%s: see `cais volumes list')


def test_prices(terminal):
    terminal.cais("cost prices", succeeds=True)
    terminal.follow("To set yours: `cais cost prices set", CODE="EUR", PRICE="0.25")
    terminal.cais("cost prices set --zone nowhere --vcpu 1", succeeds=True)
    assert "ZONE" in terminal.follow("`cais zone list` shows the zones")
    terminal.cais("cost prices remove --zone elsewhere")
    assert "0.25" in terminal.follow("these conditions; `cais cost prices")


def test_a_caller_without_a_key_gets_one(cluster, terminal):
    terminal.read(lambda: terminal.run(f"cais services --endpoint {terminal.endpoint}", succeeds=False))
    terminal.follow("--profile. Run `cais keys create", more="bob")
    assert "bob" in terminal.cais("keys list", succeeds=True)


def test_an_address_that_no_node_holds(terminal):
    terminal.cais("addresses add 192.0.2.9", succeeds=True)
    assert "192.0.2.9" in terminal.follow("is added: `cais addresses list")
    terminal.watch("doctor")
    assert "192.0.2.9" in terminal.follow("`cais addresses list` shows why")
    terminal.cais("addresses remove 192.0.2.9", succeeds=True)


def test_a_backup_that_is_due(terminal, tmp_path):
    terminal.cais("settings set 'backup-schedule=cron(0 0 29 2 ? *)'", succeeds=True)
    terminal.watch("doctor")
    terminal.follow("See `cais backups`")
    terminal.follow("Run `cais recovery-key FILE`, and keep", FILE=tmp_path / "recovery.key")
    terminal.watch("doctor")
    terminal.follow("`cais backup FILE` saves", FILE=tmp_path / "now.backup")
    terminal.run(f"cais backup verify {tmp_path}/now.backup")


def test_a_node_with_a_revoked_token_joins_with_a_new_one(cluster, terminal):
    def revoked(role):
        token = terminal.cais(f"token create {role}", succeeds=True).split()[0]
        terminal.cais(f"token revoke {token.split('-')[3]}", succeeds=True)
        return token

    cluster.worker("w9", "--token", revoked("worker"))
    terminal.read(lambda: cluster.log("w9"))
    token = terminal.follow("one with `cais token create worker` on a manager").split()[0]
    cluster.kill_worker("w9")
    cluster.worker("w9", "--token", token)
    wait_until("it is connected", lambda: "connected" in terminal.cais("workers list", succeeds=True))

    cluster.join("m2", "b", token=["--token", revoked("manager")])
    terminal.read(lambda: cluster.log("m2"))
    token = terminal.follow("run `cais token create manager` on a manager").split()[0]
    cluster.kill("m2")
    cluster.join("m2", "b", token=["--token", token])
    wait_until("it is a member", lambda: "m2" in terminal.cais("managers list", succeeds=True))


def test_the_doctor_removes_a_dead_manager(cluster, terminal):
    def roles():
        return {each["name"]: each["role"] for each in json.loads(terminal.cais("managers list --json", succeeds=True))["managers"]}
    for name in ("m3", "m4"):  # One after the other, so that no standby is promoted while m4 is removed.
        cluster.join(name, name)
        wait_until("the roles have settled", lambda: name in (now := roles()) and (len(now) < 3 or [*now.values()].count("voter") == 3))
    cluster.kill("m4")
    terminal.watch("doctor")
    terminal.follow("good, run `cais managers remove", naming="m4")
    assert "m4" not in roles()


@pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))
def test_the_replacement_of_a_machine_after_a_recovery_gets_a_manager(tmp_path):
    with guide.site(tmp_path, "acd") as site:
        a, c, d = (advice.Terminal(machine=site.machines[name]) for name in "acd")
        for terminal in (a, c, d):
            terminal.run("apt-get install")
        a.type("cais setup manager", succeeds=True)
        a.follow("/console; `cais keys create NAME", NAME="ann")
        c.type("cais setup manager --join 192.168.1.11")
        assert "--token CAIS1-manager" in c.follow("--join needs a --token: `cais setup manager", on=a)
        c.type("cais setup worker --runtime process --join 192.168.1.11")
        assert "--token CAIS1-worker" in c.follow("worker needs a --token: `cais setup manager", on=a)
        c.type(f"cais setup manager --join 192.168.1.11 --token {a.run('cais token create worker').split()[0]}")
        assert "CAIS1-manager" in c.follow("one with `cais token create %s", on=a)
        a.follow("cais setup %s --join %s --token %s", naming="manager", on=c)
        c.type("cais setup manager", succeeds=True)
        c.follow("this machine:\n\n    cais setup worker", more="--runtime process")
        site.machines["c"].power_off()

        a.show(a.follow("restarts it; `cais setup stop"))
        a.run("cais manager --config /etc/cais/manager.conf --recover")
        a.follow("is stopped%s. `cais setup %s%s%s` starts")
        assert "only 1 of the 3 managers" in a.type("cais machines replace c --gone", succeeds=True)
        token = a.follow("TOKEN with `cais token create manager").split()[0]
        a.follow("new machine:\n    cais setup manager", TOKEN=token, on=d)
        d.show(a.follow("cais setup %s", naming="worker", more="--runtime process", on=d))
        assert re.search(r"(?m)^d +c ", a.run("cais managers list"))
        assert re.search(r"(?m)^d .* connected", d.follow("`cais workers list` shows it"))


# ---- a lab that is not the default one

def test_a_lab_is_started_used_and_removed(fresh_lab, tmp_path):
    (tmp_path / "app.py").write_text(APP)
    terminal = advice.Terminal(fresh_lab.directory, fresh_lab.endpoint, cwd=tmp_path)
    terminal.cais("lab status")
    terminal.show(terminal.follow("in %s; `cais lab up --dir", more=f"--api 127.0.0.1:{fresh_lab.port} --no-relay {' '.join(ONE_OF_EACH)}"))
    assert fresh_lab.endpoint in terminal.follow("`cais lab env` prints the settings")
    assert "clusterArns" in terminal.follow("aws --endpoint-url http://%s:%u ecs list-clusters")
    terminal.follow("cais lab serve hello")
    wait_until("it serves", lambda: re.search(r"(?m)^hello .* 3/3", terminal.cais("services", succeeds=True)))

    terminal.cais("lab inject flood w1")
    assert "outage" in terminal.follow("kind of fault; `cais lab faults")
    terminal.cais("lab inject kill m1")
    terminal.follow("for nodes, use `cais lab %s")
    terminal.watch("services")
    assert "m1" in terminal.follow("is running; see `cais lab status")

    fresh_lab.cais("down")
    terminal.cais("lab up --workers 2")
    harness.keep_logs_of(fresh_lab)
    terminal.follow("remove that lab with `cais lab down --purge")
    assert not fresh_lab.directory.exists()


@pytest.mark.slow
def test_a_lab_without_what_a_command_needs_is_started_again(fresh_lab):
    terminal = advice.Terminal(fresh_lab.directory)
    fresh_lab.up("--no-relay", *ONE_OF_EACH)
    fresh_lab.web(1)
    terminal.cais("lab inject delay web balancer 10ms")
    terminal.follow("relay: run `cais lab down")
    terminal.follow("then `cais lab up --relay")
    fresh_lab.wait_serving(1)
    terminal.cais("lab inject delay web balancer 10ms", succeeds=True)

    terminal.cais("run nginx")
    harness.keep_logs_of(fresh_lab)
    terminal.follow("the lab (`cais lab down --purge")
    assert not fresh_lab.directory.exists()


def test_a_lab_whose_daemon_was_killed_is_cleaned_up(fresh_lab):
    terminal = advice.Terminal(fresh_lab.directory)

    def kill_daemon():
        fresh_lab.up(*ONE_OF_EACH)
        os.kill(json.loads((fresh_lab.directory / "lab.json").read_text())["daemon"]["pid"], signal.SIGKILL)
        wait_until("its lock is free", lambda: "was killed" in terminal.show(fresh_lab.cais("status", check=False).stderr))

    kill_daemon()
    terminal.follow("its processes with `cais lab down")
    assert harness.processes_naming(str(fresh_lab.directory)) == []
    kill_daemon()
    terminal.cais("lab up")
    terminal.follow("stop them with `cais lab down")
    assert harness.processes_naming(str(fresh_lab.directory)) == []


def test_the_output_of_a_failing_service_is_found(fresh_lab):
    fresh_lab.up(*ONE_OF_EACH)
    ecs, terminal = fresh_lab.client(), advice.Terminal(fresh_lab.directory)
    ecs.register_task_definition(family="job", containerDefinitions=[
        {"name": "main", "image": "none", "memory": 32, "command": [sys.executable, "-c", "print('no luck'); exit(1)"]}])
    ecs.create_service(serviceName="job", taskDefinition="job", desiredCount=1)

    terminal.watch("doctor")
    assert "job is " in terminal.follow("See `cais services show")
    wait_until("it prints the output", lambda: "no luck" in terminal.follow("and `cais logs %1$s", succeeds=None))
    terminal.watch("logs job")
    wait_until("it prints the output", lambda: "no luck" in terminal.follow("Its logs: cais logs --both", succeeds=None))
    terminal.watch("services show job")
    wait_until("it prints the output", lambda: "no luck" in terminal.follow("`cais logs %s` shows its output", succeeds=None))
