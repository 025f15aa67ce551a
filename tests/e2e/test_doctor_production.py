"""An item of `cais doctor --production` that was ok fails when what it is about breaks. test_guides.py follows the whole guide."""
import contextlib
import json
import os
import subprocess
import time

import pytest

import harness
import managers


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path)
    yield made
    made.end()


def await_item(doctor, name, state, text=""):
    """`doctor` runs the command with the given arguments, and returns its output."""
    def item():
        (found,) = (each for each in json.loads(doctor("doctor", "--production", "--json"))["checklist"] if each["name"] == name)
        return found["state"], " ".join(finding["text"] for finding in found["findings"])
    seen = []
    try:
        harness.wait_until(f"{name} is {state}", lambda: seen.append(item()) or (seen[-1][0] == state and text in seen[-1][1]), every=0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}; saw {seen[-1]}") from None


def start(cluster, *flags):
    cluster.bootstrap("m1", "a", *flags)
    cluster.leader()
    return lambda *words: cluster.run_cais("m1", *words, check=False)


def openssl(*words):
    subprocess.run(["openssl", *map(str, words)], check=True, stderr=subprocess.DEVNULL, timeout=harness.HANG_S)


def test_the_operators_api_certificate(cluster, tmp_path):
    certificate, key = tmp_path / "api.pem", tmp_path / "api.key"
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 2, "-subj", "/CN=api", "-keyout", key,
            "-out", certificate)
    cais = start(cluster, "--api-certificate", certificate, "--api-key", key)
    await_item(cais, "certificates", "ok")  # It is short-lived, and new.
    openssl("x509", "-in", certificate, "-signkey", key, "-days", 0, "-out", tmp_path / "expired.pem")
    (tmp_path / "expired.pem").replace(certificate)
    await_item(cais, "certificates", "failed", "its API certificate has expired")
    assert "its API certificate has expired" in cais("doctor")
    key.unlink()
    await_item(cais, "certificates", "failed", "it cannot read its API certificate and key")


def test_backups_that_are_gone_or_will_not_be_taken(cluster, tmp_path):
    key, copies = tmp_path / "backup.key", tmp_path / "copies"
    key.touch(mode=0o600)
    key.write_text("a passphrase that is long enough for the backups\n")
    copies.mkdir()
    cais = start(cluster)
    cluster.run_cais("m1", "settings", "set", "backup-schedule=2s", f"backup-copy={copies}", f"backup-key={key}")
    await_item(cais, "backups", "ok")
    cluster.run_cais("m1", "settings", "set", "backup-schedule=cron(0 0 1 1 ? 2020)")
    await_item(cais, "backups", "failed", "no backups are scheduled")
    cluster.run_cais("m1", "settings", "set", "backup-schedule=cron(0 0 1 1 ? 2100)")
    await_item(cais, "backups", "ok")
    (cluster.path / "m1/backups").rename(tmp_path / "moved")
    await_item(cais, "backups", "failed", "manager m1 cannot read the newest backup")
    key.unlink()
    await_item(cais, "backups", "failed", "manager m1 cannot take backups: --backup-key")


def test_an_audit_trail_that_loses_records(cluster):
    cais = start(cluster)
    await_item(cais, "audit", "ok")
    (cluster.path / "m1/audit").rename(cluster.path / "audit")
    for file in (cluster.path / "audit").iterdir():
        file.unlink()
    cluster.client("m1").create_cluster(clusterName="unrecorded")
    await_item(cais, "audit", "failed", "of its audit records")


def test_a_service_whose_tasks_all_run_but_keep_crashing(fresh_lab):
    fresh_lab.up("--workers", "1")
    ecs, starts = fresh_lab.client(), fresh_lab.directory / "starts"
    script = f"echo >>{starts}; [ $(wc -l <{starts}) -gt 3 ] && exec sleep 3600"
    ecs.register_task_definition(family="crash", containerDefinitions=[{"name": "main", "image": "host", "memory": 16, "command": ["sh", "-c", script]}])
    ecs.create_service(serviceName="crash", taskDefinition="crash", desiredCount=1)
    await_item(lambda *words: fresh_lab.run_cais(*words, "--dir", fresh_lab.directory).stdout, "services", "failed", "3 task failures in the last 10 minutes")


def test_a_log_group_that_lost_lines_within_its_retention(tmp_path):
    with contextlib.closing(managers.Managers(tmp_path)) as one:
        one.bootstrap("m1", "a", "--logs-mb", 1)
        one.leader()
        logs, now_ms = one.client("m1", service="logs"), int(time.time() * 1000)

        def put(group, messages):
            logs.put_log_events(logGroupName=group, logStreamName="s", logEvents=[{"timestamp": now_ms - 2 * 86_400_000, "message": each} for each in messages])

        def findings():
            return [each for each in json.loads(one.run_cais("m1", "doctor", "--json", check=False))["findings"] if each["check"] == "logs"]
        for group in ("quiet", "loud"):
            logs.create_log_group(logGroupName=group)
            logs.create_log_stream(logGroupName=group, logStreamName="s")
        put("quiet", ["the oldest line"])
        found, = harness.wait_until("lines are dropped", lambda: put("loud", [os.urandom(2000).hex() for _ in range(100)]) or findings())
        assert found["severity"] == "problem" and "log group loud" in json.dumps(found)
        assert len(logs.get_log_events(logGroupName="quiet", logStreamName="s")["events"]) == 1
        logs.put_retention_policy(logGroupName="loud", retentionInDays=1)
        assert not findings()
