"""Every command that prints a result has --json, and every command that calls a cluster has --endpoint."""
import json
import re
import shlex

import pytest

import harness
from harness import wait_until

WITHOUT_RESULT = {"lab proxy", "manager", "worker", "exec"}  # They print a log, or the remote command's output.
# These change the machine, or need an image or a responding service. Only their flags are checked here.
NOT_RUN = {"setup manager", "setup worker", "setup stop", "images pull", "lab open", "lab capacity"}
NOT_RUN |= {f"volumes {command}" for command in "show move backup restore cancel remove".split()}  # See test_volume_commands.py.
NOT_RUN |= {"lab explore"}  # See test_lab_explore.py.
NOT_RUN |= {"lab check-zones"}  # See test_check_zones.py.
NOT_RUN |= {"doctor"}  # It finds risks in any lab. See test_doctor.py.
NOT_RUN |= {"machines reboot", "machines replace"}  # See test_reboots.py.
NOT_RUN |= {f"compose {command}" for command in ("up", "ps", "logs")}  # See test_compose_applications.py.
NOT_RUN |= {f"compose {command}" for command in "run exec restart stop start cp pull build".split()}  # See test_compose_*.py.
LINES = {"logs", "events", "audit"}  # They print one object per line.

# Each command with its arguments, in an order in which all succeed. Add a line for each new command.
SCRIPT = """
lab up: --api 127.0.0.1:{port} --workers 3 --runtime process
lab status:
lab env:
status:
version:
version: --check
lab serve: talk --count 1 --no-wait -- sh -c 'echo hello; exec sleep 600'
run: nginx --count 0 --no-wait
logs: talk
services list:
services show: talk
services scale: nginx 0 --no-wait
services restart: nginx --no-wait
services rollback: nginx --to 1 --no-wait
services remove: nginx
compose config: -f {samples}/compose/compose.yaml
compose down: -p none
top:
events:
cost show:
cost advice:
cost prices set: --vcpu 0.04 --currency EUR
cost prices list:
cost prices remove: --all
workers list:
workers check: w1
workers drain: w1
workers activate: w1
workers reclaim: w2
volumes list:
volumes history:
addresses add: 192.0.2.100
addresses list:
addresses remove: 192.0.2.100
settings set: backup-keep=3
settings get: backup-keep
settings list:
settings unset: backup-keep
zone list:
zone evacuate: us-east-1c --no-wait
zone fence: us-east-1c --no-wait
zone return: us-east-1c
token create: worker
token rotate: worker
token revoke: {token}
token list:
keys create: ann
keys delete: {key}
keys list:
audit:
recovery-key: {tmp}/key
backup: {tmp}/backup
backups:
backup verify: {tmp}/backup
restore: {tmp}/backup {tmp}/restored --recovery-key {tmp}/key
storage check: {tmp}/restored
images list: --dir {lab}/w1
images remove: --dir {lab}/w1 --unused
lab run: {tmp}/short.lab
lab drive:
managers list:
managers transfer: m2
managers demote: m3
managers promote: m3
lab stop: w3
lab cont: w3
lab faults:
lab inject: pause w3 for 100ms
lab kill: w3
lab start: w3
lab delay: w3 m1 1
lab cut: w3 m1
lab reset: w3 m1
lab heal:
lab fail-zone: us-east-1c
lab restore-zone: us-east-1c
workers remove: w3
managers remove: m3
lab down:
"""
STEPS = [tuple(part.strip() for part in line.split(":", 1)) for line in SCRIPT.strip().splitlines()]


def walk(*command):
    """Return the help text of each command below this one, by its full name."""
    text = harness.Lab.run_cais(*command, "--help").stdout
    if " COMMAND [OPTION...]" not in text.splitlines()[0]:
        return {" ".join(command): text}
    return {words: page for name in re.findall(r"^  ([a-z][a-z-]*) ", text, re.M) for words, page in walk(*command, name).items()}


@pytest.fixture(scope="module")
def pages():
    return {**walk(), **walk("backup", "verify")}  # No command list includes that one.


def has(page, flag):
    return re.search(rf"^ +(-\w, )?{flag}[ =]", page, re.M) is not None


def test_the_tables_of_commands_have_the_flags(pages):
    assert {command for command, page in pages.items() if not has(page, "--json")} == WITHOUT_RESULT
    asking = {command for command, page in pages.items() if "local manager's directory" in " ".join(page.split()) and not command.startswith("lab ")}
    assert {"zone list", "logs", "exec"} < asking
    assert [command for command in asking if not all(has(pages[command], flag) for flag in ("--endpoint", "--profile", "--authority"))] == []
    assert set(pages) - WITHOUT_RESULT - NOT_RUN == {command for command, _ in STEPS}, "SCRIPT has a line for each command"


def test_each_command_prints_json_and_nothing_else(pages, fresh_lab, tmp_path):
    (tmp_path / "short.lab").write_text("heal\n")
    known = {"port": fresh_lab.port, "lab": fresh_lab.directory, "tmp": tmp_path, "samples": harness.ROOT / "docs/samples"}
    for command, template in STEPS:
        words = shlex.split(template.format(**known))
        place = ["--dir", fresh_lab.directory] if has(pages[command], "--dir") and "--dir" not in words else []

        def run():
            done = harness.Lab.run_cais(*command.split(), "--json", *place, *words)
            assert done.returncode == 0 or command in ("logs", "managers promote", "managers demote", "managers remove"), f"{command}: {done.stderr}"
            return done.returncode == 0 and done.stdout
        printed = wait_until(f"cais {command} prints a result", run)
        results = [json.loads(text) for text in (printed.splitlines() if command in LINES else [printed])]
        assert all(isinstance(result, dict) for result in results), f"{command}: {printed}"
        if command == "token rotate":
            known["token"] = results[0]["description"]["id"]
        elif command == "keys create":
            known["key"] = results[0]["key"]["id"]
