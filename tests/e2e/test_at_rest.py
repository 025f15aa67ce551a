"""Directories and backups are encrypted with no option, or with the operator's keys. No file has a plaintext secret."""
import json
import os
import shutil
import signal
import subprocess
import threading

import pytest

import advice
import harness
import managers

SECRET = "correct-horse-battery-staple"
PARAMETER = "parameter-that-nobody-may-read"
VARIABLE = "variable-of-a-task-definition"
LATER = "put-while-it-was-encrypted"
THREE = ("m1", "m2", "m3")


@pytest.fixture
def cluster(tmp_path):
    made = managers.Managers(tmp_path / "cluster")
    made.path.mkdir()
    yield made
    made.end()


@pytest.fixture
def keys(tmp_path):
    made = [tmp_path / name for name in ("first.key", "second.key")]
    for each in made:
        each.write_text(f"a passphrase for {each.name}\n")
    return made


def fill(cluster, name):
    cluster.client(name, service="secretsmanager").create_secret(Name="db", SecretString=SECRET)
    cluster.client(name, service="ssm").put_parameter(Name="/db", Value=PARAMETER, Type="SecureString")
    container = {"name": "main", "image": "any", "memory": 32, "environment": [{"name": "A", "value": VARIABLE}]}
    cluster.client(name).register_task_definition(family="any", containerDefinitions=[container])


def private_keys(cluster, name):
    """Return a line of each private key of an unencrypted manager: its own and the CA's."""
    dump = subprocess.run([harness.CAIS, "storage", "check", cluster.path / name, "--dump"], check=True,
                          stdout=subprocess.PIPE).stdout
    assert b"caKey" in dump or b"ca_key" in dump
    return [(cluster.path / name / "identity" / "key.pem").read_text().splitlines()[1]]


def found_in(path, texts):
    """Search the files' raw bytes, and return which strings are in which files."""
    files = {path: path.read_bytes()} if path.is_file() else harness.read_below(path)
    return {(str(each.relative_to(path)), text) for each, data in files.items() for text in texts if text.encode() in data}


def restart(cluster, name, *more):
    """Restart the managers one at a time, so that the others keep serving."""
    cluster.stop(name)
    cluster.start(name, "--manager-lost-ms", 60000, *more)
    harness.wait_until(f"{name} is up again", lambda: cluster.quiet(name).get("serves"))


class Caller(threading.Thread):
    """Writes and reads continuously through any manager that responds. `longest` is the longest outage."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.clients = [cluster.client(name) for name in THREE]
        self.ended = threading.Event()
        self.calls = 0
        self.lost = []

    def run(self):
        while not self.ended.is_set():
            name = f"busy-{self.calls}"
            try:
                harness.wait_until("somebody answers", lambda name=name: self.ask(name), every=0.02)
            except AssertionError as error:
                self.lost.append(str(error))
            self.calls += 1

    def ask(self, name):
        for client in self.clients:
            try:
                client.create_cluster(clusterName=name)
                return client.describe_clusters(clusters=[name])["clusters"]
            except Exception:  # This manager is being restarted.
                continue
        return None

    def end(self):
        self.ended.set()
        self.join(harness.HANG_S)
        assert self.calls > 0 and not self.lost


def refused(cluster, name, *more):
    """Return the output of a manager that refuses to start, and check that it changed no file."""
    def files():
        return {each: each.stat().st_mtime_ns for each in (cluster.path / name).rglob("*") if each.name != "lock.mdb"}
    before = files()
    done = subprocess.run(cluster.words(name, *more), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=harness.HANG_S)
    assert done.returncode != 0 and files() == before
    return done.stdout


def test_on_changed_and_off_while_it_serves(cluster, keys, tmp_path):
    first, second = keys
    cluster.more = ["--decipher"]
    cluster.three()
    cluster.more = []
    fill(cluster, cluster.leader())
    texts = [SECRET, PARAMETER, VARIABLE, "PRIVATE KEY", *(line for name in THREE for line in private_keys(cluster, name))]
    assert {text for _, text in found_in(cluster.path, texts)} == set(texts)
    assert not cluster.status("m1")["enciphered"]

    caller = Caller(cluster)
    caller.start()
    for name in THREE:
        restart(cluster, name)  # With its own key.
        restart(cluster, name, "--disk-key", first)
        assert cluster.status(name)["enciphered"]
    cluster.client(cluster.leader(), service="secretsmanager").put_secret_value(SecretId="db", SecretString=LATER)
    assert not found_in(cluster.path, [*texts, LATER])
    assert not list(cluster.path.glob(".cais-keys/disk-*"))

    for name in THREE:
        restart(cluster, name, "--disk-key", second, "--old-disk-key", first)
    change_now(cluster, second, tmp_path / "backup")
    assert "does not open" in refused_after_stop(cluster, "m3", "--disk-key", first)
    cluster.start("m3", "--disk-key-command", f"cat {second}")
    harness.wait_until("m3 is up again", lambda: cluster.quiet("m3").get("serves"))
    assert not found_in(cluster.path, [*texts, LATER])

    restart(cluster, "m1", "--disk-key", second, "--decipher")
    assert not cluster.status("m1")["enciphered"] and not (cluster.path / "m1" / "disk.key").exists()
    restart(cluster, "m2", "--old-disk-key", second)
    restart(cluster, "m2")
    assert not found_in(cluster.path / "m2", [*texts, LATER])
    caller.end()
    value = cluster.client("m2", service="secretsmanager").get_secret_value(SecretId="db")["SecretString"]
    assert value == LATER
    assert "intact" in subprocess.run([harness.CAIS, "storage", "check", cluster.path / "m1"], check=True, text=True,
                                     stdout=subprocess.PIPE).stdout


def change_now(cluster, key, backup):
    """Change the passphrase in the same file, without a restart. Backups use the new one too."""
    key.write_text("a passphrase that comes later\n")
    for name in THREE:
        cluster.children[name].send_signal(signal.SIGHUP)
    for name in THREE:
        harness.wait_until("its key is changed", lambda name=name: "disk.key_changed" in cluster.log(name))
    cluster.run_cais("m1", "backup", backup)
    checks(0, "index", "backup", "verify", backup, "--disk-key", key)


def refused_after_stop(cluster, name, *more):
    cluster.stop(name)
    return refused(cluster, name, *more)


def test_it_is_encrypted_from_its_first_day(cluster, keys, tmp_path):
    key, other = keys
    cluster.more = ["--disk-key", key]
    cluster.three()
    leader = cluster.leader()
    fill(cluster, leader)
    texts = [SECRET, PARAMETER, VARIABLE, "PRIVATE KEY"]
    assert not found_in(cluster.path, texts)

    file = tmp_path / "backup"
    assert "encrypted" in cluster.run_cais(leader, "backup", file)
    assert not found_in(file, texts)
    own = tmp_path / "own.backup"
    cluster.run_cais(leader, "backup", own, "--disk-key", other)
    checks(0, "index", "backup", "verify", own, "--disk-key", other)
    checks(1, "this key does not decrypt it", "backup", "verify", own, "--disk-key", key)

    restored = cluster.path / "m4"
    checks(1, "it is encrypted", "restore", file, restored)
    checks(1, "this key does not decrypt it", "restore", file, restored, "--disk-key", other)
    assert not restored.exists()
    checks(0, "Restored", "restore", file, restored, "--disk-key", key)
    assert not found_in(restored, texts)
    checks(0, "intact", "storage", "check", restored)
    cluster.end()
    cluster.bootstrap("m4", "a")
    harness.wait_until("m4 leads", lambda: cluster.quiet("m4").get("ready"))
    value = cluster.client("m4", service="secretsmanager").get_secret_value(SecretId="db")["SecretString"]
    assert value == SECRET
    assert not found_in(restored, texts)
    checks(1, "it is encrypted", "storage", "check", restored)
    checks(0, "intact", "storage", "check", restored, "--disk-key", key)


def checks(status, says, *words):
    done = subprocess.run([str(word) for word in (harness.CAIS, *words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=harness.HANG_S)
    assert done.returncode == status and says in done.stdout, f"{words}: {done.stdout}"


def test_a_manager_that_cannot_unlock_its_disk_reports_why_and_changes_nothing(cluster, keys, tmp_path):
    key, other = keys
    cluster.bootstrap("m1", "a", "--disk-key", key)
    cluster.leader()
    cluster.stop("m1")
    assert "is encrypted: start this manager with its key" in refused(cluster, "m1")
    assert "this key does not open" in refused(cluster, "m1", "--disk-key", other)
    assert "No such file" in refused(cluster, "m1", "--disk-key", tmp_path / "missing")
    assert "exited with status 3" in refused(cluster, "m1", "--disk-key-command", "exit 3")
    assert "at least 8 characters" in refused(cluster, "m1", "--disk-key-command", "echo short")
    (cluster.path / "m1" / "disk.key").rename(tmp_path / "disk.key")
    assert "its disk.key is missing" in refused(cluster, "m1", "--disk-key", key)
    (tmp_path / "disk.key").rename(cluster.path / "m1" / "disk.key")
    cluster.start("m1", "--disk-key", key)
    cluster.leader()


def backups(cluster, name="m1"):
    return json.loads(cluster.run_cais(name, "backups", "--json"))


def test_the_doctor_reports_each_file_without_which_a_node_cannot_start(cluster):
    def unable():
        findings = json.loads(cluster.run_cais("m1", "doctor", "--json", check=False))["findings"]
        return [each["subject"] for each in findings if "so it cannot start again" in str(each)]

    cluster.bootstrap()
    cluster.leader()
    cluster.client("m1").create_cluster()
    cluster.worker("w1", "--token-file", cluster.path / "m1/worker.token")
    harness.wait_until("it has registered", lambda: "worker.registered" in cluster.log("w1"))
    assert unable() == []
    for node in ("m1", "w1"):
        name, sealed = cluster.path / node / "key-name", cluster.path / node / "disk.key"
        key = cluster.path / ".cais-keys" / name.read_text()
        for file, damaged in ((key, None), (key, b"CAIS1-key-" + b"0" * 64), (key, b""), (name, None), (sealed, None), (sealed, bytes(90))):
            whole = file.read_bytes()
            file.unlink() if damaged is None else file.write_bytes(damaged)
            (subject,) = unable()
            assert node in subject, (file, damaged)
            file.write_bytes(whole)
            file.chmod(0o600)
    assert unable() == []


def test_malformed_arguments_for_keys_are_refused_at_once(cluster, tmp_path):
    cluster.bootstrap()
    cluster.leader()
    os.mkfifo(tmp_path / "pipe")
    for words, error in ((("recovery-key", tmp_path / "pipe"), "already exists"), (("recovery-key", tmp_path), "already exists"),
                         (("recovery-key", tmp_path / ("a" * 5000)), "too long"), (("keys", "create", "a" * 100000), "1 to 255 letters"),
                         (("keys", "create", b"\xff"), "1 to 255 letters")):
        done = subprocess.run([harness.CAIS, *words, "--dir", cluster.path / "m1"], capture_output=True, text=True, timeout=harness.HANG_S)
        assert done.returncode == 1 and error in done.stderr, words


def test_no_option_is_needed_and_no_backup_leaves_before_its_key(cluster, tmp_path):
    far, texts = tmp_path / "far", [SECRET, PARAMETER, VARIABLE, "PRIVATE KEY"]
    far.mkdir()
    cluster.more = ["--backup-schedule", "1s", "--backup-copy", far]
    cluster.bootstrap()
    fill(cluster, cluster.leader())
    held_back = harness.wait_until("the copy is held back", lambda: backups(cluster).get("copyFailure"))
    terminal = advice.Terminal(cwd=tmp_path)
    for words in ("backup now.backup", f"settings set backup-copy={far}"):
        assert "has not been exported" in terminal.type(f"cais {words} --dir cluster/m1", succeeds=False)
    assert not list(far.iterdir()) and not (tmp_path / "now.backup").exists()

    terminal.follow("Run `cais recovery-key FILE` first.", FILE="key")
    terminal.show(held_back["reason"])
    terminal.follow("exported: run `cais recovery-key FILE`", FILE="key", more="--dir cluster/m1")  # The same file is accepted.
    copied = harness.wait_until("a backup is copied", lambda: next((each for each in backups(cluster)["backups"] if "copy" in each), None))
    cluster.stop("m1")
    assert copied["enciphered"] and not found_in(cluster.path, texts) and not found_in(far, texts)

    # Another machine opens neither the directory nor the backup without a key.
    other = tmp_path / "other"
    shutil.copytree(cluster.path / "m1", other / "m1", ignore=shutil.ignore_patterns("*.sock"))
    checks(1, "is encrypted, and its key disk-", "storage", "check", other / "m1")
    checks(1, "its key is needed", "restore", max(far.glob("*.backup")), other / "m2")
    (tmp_path / "pasted").write_text(f"  {(tmp_path / 'key').read_text().strip()} \r\n")
    checks(0, "Restored", "restore", max(far.glob("*.backup")), other / "m2", "--recovery-key", tmp_path / "pasted")
    checks(0, VARIABLE, "storage", "check", other / "m2", "--dump")
    assert not found_in(other, texts)


def test_a_removed_manager_erases_its_state_but_one_that_a_recovery_left_out_does_not(cluster):
    cluster.three()
    own_key = cluster.path / ".cais-keys" / (cluster.path / "m3/key-name").read_text()
    cluster.run_cais("m1", "managers", "remove", "m3")
    assert cluster.wait_end("m3") == 78  # Its unit's RestartPreventExitStatus.
    assert not any(each.exists() for each in (own_key, *(cluster.path / "m3" / name for name in ("state", "disk.key", "identity/key.pem"))))
    assert "was removed from the cluster" in refused(cluster, "m3", "--bootstrap")

    for name in ("m2", "m1"):
        cluster.stop(name)
    assert cluster.recover("m1")[0] == 0
    cluster.again("m1")
    cluster.leader()
    cluster.again("m2")
    assert cluster.wait_end("m2") != 0 and "manager.removed" in cluster.log("m2")
    checks(0, "intact", "storage", "check", cluster.path / "m2")


def test_nodes_encrypt_at_their_first_restart_after_the_level_has_risen(cluster):
    cluster.more = ["--backup-schedule", "1s"]
    cluster.bootstrap("m1", "a", "--max-level", 4)
    fill(cluster, cluster.leader())
    harness.wait_until("there is a token", cluster.token_file().exists)

    def start_worker(*more):
        count = cluster.log("w9").count("worker.registered") if (cluster.path / "w9.log").exists() else 0
        cluster.worker("w9", "--token-file", cluster.path / "m1/worker.token", *more)
        harness.wait_until("it has registered", lambda: cluster.log("w9").count("worker.registered") > count)

    def encrypted():
        return {each.parent.name for each in cluster.path.glob("*/disk.key")}

    start_worker("--decipher")  # As the previous release leaves it.
    harness.wait_until("there is a plain backup", lambda: found_in(cluster.path / "m1/backups", [SECRET]))
    restart(cluster, "m1", "--max-level", 4)
    cluster.kill_worker("w9")
    start_worker()
    assert not encrypted()

    restart(cluster, "m1")
    harness.wait_until("the plain backups are gone", lambda: all(each["enciphered"] for each in backups(cluster)["backups"]))
    harness.wait_until("the worker knows", lambda: found_in(cluster.path / "w9/db", ["encrypt"]))
    assert not encrypted()
    restart(cluster, "m1")
    cluster.kill_worker("w9")
    start_worker()
    assert encrypted() == {"m1", "w9"} and not found_in(cluster.path, [SECRET, "PRIVATE KEY"])
