"""Three machines are set up as in docs/guides/first-cluster.md. Then `cais setup` is run again, and with invalid input.

The machines have no systemd, and apt-get only puts the program in place: tests/systemd has both for real.
"""
import json
import re
import signal
import stat
import time

import pytest

import advice
import guide
import harness
import machines
from guide import clean_environment, shell
from harness import wait_until

pytestmark = pytest.mark.skipif(machines.missing() is not None, reason=str(machines.missing()))


def refusal(machine, command, **how):
    done = shell(machine, command, check=False, **how)
    assert done.returncode != 0, done.stdout
    return done.stderr


def traces(machine):
    """All that setup may leave: files, and the processes of nodes."""
    files = shell(machine, "ls -d /etc/cais/* /var/lib/cais/* /run/cais-*.pid", check=False).stdout
    return files + shell(machine, "pgrep -af 'cais (manager|worker) [-]-config'", check=False).stdout


def token(site, role):
    return re.search(rf"CAIS1-{role}-\S+", shell(site.machines["a"], "cais setup manager").stdout).group()


def connected(site):
    workers = json.loads(shell(site.machines["a"], "cais workers list --json").stdout)["workers"]
    return sorted(each["name"] for each in workers if each.get("connected"))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with guide.site(tmp_path_factory.mktemp("site"), "abcd") as made:
        shell(made.machines["d"], "apt-get install")
        yield made


def test_the_guide_word_for_word(site, capsys):
    steps, printed, began = guide.steps(), "", time.monotonic()
    assert len([step for step in steps if step.machine]) == 10
    for step in steps:
        command = step.typed(printed)
        done = shell(site.machines[step.machine], command) if step.machine else machines.run("env", "-i", "sh", "-c", command)
        assert not step.lacks(done.stdout), f"{command}\n{done.stdout}{done.stderr}"
        printed += done.stdout
    site.first_join = re.search(r"cais setup manager --join .*", printed).group()
    with capsys.disabled():
        print(f"\nThe commands of {guide.PAGE.name} took {time.monotonic() - began:.1f} s, without installing packages.")
    assert "https://192.168.1.11:4510/console" in printed
    managers = json.loads(shell(site.machines["c"], "cais managers list --json").stdout)["managers"]
    assert [each["role"] for each in managers] == ["voter"] * 3
    assert connected(site) == ["a", "b", "c"]


def test_a_new_cluster_has_its_newest_backup_on_every_machine(site):
    def listed():
        backups = json.loads(shell(site.machines["a"], "cais backups --json").stdout).get("backups", [])
        return {each["manager"] for each in backups} == set("abc") and backups
    newest = wait_until("each manager has saved the state after it joined", listed)[0]

    def saved_since(machine):
        started = newest["name"].rpartition("-")[0]
        return [file for file in machine.file("/var/lib/cais/manager/backups").glob("*.backup") if file.name >= started]
    for name in "abc":
        file = wait_until(f"{name} has it", lambda: saved_since(site.machines[name]))[0]
        assert "encrypted" in shell(site.machines[name], f"cais backup verify /var/lib/cais/manager/backups/{file.name}").stdout


def test_no_token_is_left_and_no_second_cluster_can_begin(site):
    for machine in (site.machines["a"], site.machines["b"]):
        assert "CAIS1" not in traces(machine) and not list(machine.file("/var/lib/cais").glob("*/*.token"))
        keys, *files = sorted(machine.file("/etc/cais").iterdir())
        assert stat.S_IMODE(keys.stat().st_mode) == 0o700 and len(list(keys.glob("disk-*"))) == 2
        assert [(each.name, stat.S_IMODE(each.stat().st_mode)) for each in files] == [("manager.conf", 0o600), ("worker.conf", 0o600)]
        assert not any(re.search("token|bootstrap|join", each.read_text()) for each in files)


def test_the_printed_tokens_last_an_hour_and_the_managers_token_two_joins(site):
    tokens = json.loads(shell(site.machines["a"], "cais token list --json").stdout)["tokens"]
    assert all(round(each["expiresAt"] - each["createdAt"]) == 3600 for each in tokens if each["status"] != "REVOKED")
    assert sorted((each["role"], each["status"]) for each in tokens if each["status"] != "ACTIVE") == [
        ("manager", "REVOKED"), ("manager", "USED"), ("worker", "REVOKED")]
    assert "has reached its limit of joins" in refusal(site.machines["d"], site.first_join)


def test_a_new_worker_allows_nothing_of_its_machine(site):
    settings = site.machines["b"].file("/etc/cais/worker.conf").read_text()
    assert "runtime = runc" in settings and "allow-" not in settings
    assert "allow-" not in shell(site.machines["b"], "cais doctor --production", check=False).stdout


def test_a_machine_without_a_container_runtime_gets_no_worker(site):
    d = site.machines["d"]
    before = traces(d)
    hide = 'for each in $(which crun runc); do mount --bind /etc/passwd $each; done'
    said = refusal(d, f"unshare --mount sh -c '{hide}; cais setup worker --join 192.168.1.11 --token {token(site, 'worker')}'")
    assert "neither crun nor runc is installed" in said and "--runtime process" in said
    assert traces(d) == before


def test_a_manager_raises_its_limit_of_open_files(site):
    c = site.machines["c"]
    shell(c, "cais setup stop manager; ulimit -Sn 1024; cais setup manager")
    soft, hard = shell(c, "grep 'open files' /proc/$(head -1 /run/cais-manager.pid)/limits").stdout.split()[3:5]
    assert soft == hard


def test_the_same_again_changes_nothing(site):
    b = site.machines["b"]
    before = traces(b), shell(b, "cat /etc/cais/*.conf /etc/cais/keys/disk-*").stdout
    for command in ("cais setup manager", f"cais setup manager --join 192.168.1.11 --token {token(site, 'manager')}", "cais setup worker"):
        assert "is set up already" in shell(b, command).stdout
    assert (traces(b), shell(b, "cat /etc/cais/*.conf /etc/cais/keys/disk-*").stdout) == before


def test_edits_stay_and_a_bad_setting_is_reverted(site):
    c = site.machines["c"]
    file = c.file("/etc/cais/worker.conf")
    edited = file.read_text() + "# For the database.\r\nended-logs = 100 # MiB\r\n"
    file.write_bytes(edited.encode())
    assert "ended-logs = 100 (requested: 200)" in refusal(c, "cais setup worker --ended-logs 200")
    said = refusal(c, "cais setup worker --overlay sometimes")
    assert '"sometimes" is not auto, always or never' in said and "with its previous settings" in said
    assert file.read_bytes() == edited.encode()
    assert "is a member" in shell(c, "cais setup worker --force --ended-logs 200 --attribute 'rack=7 # left' --attribute ssd=yes").stdout
    assert file.read_bytes().decode() == edited.replace("100 # MiB\r", "200") + 'attribute = "rack=7 # left"\nattribute = ssd=yes\n'


def test_a_manager_whose_setting_was_reverted_responds_at_once(site):
    done = shell(site.machines["c"], "cais setup manager --backup-key /run/absent.key; cais status --json", check=False)
    assert "It was restarted with its previous settings." in done.stderr
    assert "term" in json.loads(done.stdout)["managers"][0]


def test_a_failed_join_reports_why_and_leaves_the_machine_unchanged(site):
    a, d = site.machines["a"], site.machines["d"]
    revoked = shell(a, "cais token create worker").stdout.strip()
    shell(a, f"cais token revoke {revoked.split('-')[3]}")
    manager, worker = token(site, "manager"), token(site, "worker")
    for words, why in (
            (f"worker --runtime process --join 192.168.1.11 --token {revoked}", "this token was revoked"),
            (f"worker --runtime process --join 192.168.1.11:9 --wait 3s --token {worker}", "connection refused"),
            (f"manager --join 192.168.1.11 --name b --token {manager}", "a manager called b already exists"),
            ("manager --address 192.168.1.99", "this machine has no such address"),
            (f"worker --join 192.168.1.11 --token {manager}", "not a worker token"),
            (f"worker --join 192.168.1.11 --token {worker[:-1]}", "the token is incomplete or invalid"),
            ("worker", "specify --join and --token")):
        assert why in refusal(d, f"cais setup {words}"), words
        assert traces(d) == "", words


def test_an_interrupted_setup_is_undone_and_a_killed_one_is_finished_by_the_next(site):
    d = site.machines["d"]
    command = f"cais setup worker --instance late --runtime process --token {token(site, 'worker')}"

    def end(name, how):
        setup = d.daemon(name, *clean_environment(), "PATH=/usr/local/bin:/usr/bin", *command.split(), "--join", "192.168.1.11:9", "--wait", "5m")
        wait_until("it waits", lambda: "worker.unanswered" in setup.log())
        assert stat.S_IMODE(d.file("/etc/cais/worker-late.joining").stat().st_mode) == 0o600
        setup.kill(how)
    end("interrupted", signal.SIGINT)
    assert traces(d) == ""
    end("killed", signal.SIGKILL)
    assert "d-late is a member" in shell(d, f"{command} --join 192.168.1.11 --force").stdout
    assert ".joining" not in traces(d) + d.file("/etc/cais/worker-late.conf").read_text()
    shell(d, "cais setup stop worker --instance late")
    shell(site.machines["a"], "cais workers remove d-late")


@pytest.mark.parametrize("folder", ["/var/lib/cais/manager", "/var/lib/cais/far/m1"])
def test_the_advice_beside_a_manager_of_the_old_layout_keeps_its_cluster(site, folder):
    d = site.machines["d"]
    shell(d, f"rm -rf /etc/cais/* /var/lib/cais/* && mkdir -p /etc/cais {folder}")
    d.file("/etc/cais/cais.conf").write_text(f"dir = {folder}\nname = m1\nzone = old\nbind = {d.address}\n")
    old = d.daemon("old", *clean_environment(), "/usr/local/bin/cais", "manager", "--bootstrap")
    wait_until("it serves", lambda: shell(d, "cais keys create ann", check=False).returncode == 0)
    before = traces(d)
    for_manager, for_worker = (refusal(d, f"cais setup {role}") for role in ("manager", "worker"))
    assert f"already has a manager in {folder}" in for_manager and traces(d) == before

    terminal = advice.Terminal(machine=d)
    terminal.show(for_manager + for_worker)
    created = terminal.follow("--token from `cais token create worker --dir").split()[0]
    shell(d, f"cais setup worker --runtime process --no-balancer --join {d.address} --token {created}")
    old.stop()
    assert "m1 is a member: zone old" in terminal.follow("and run `cais setup manager --dir", more="--config /etc/cais/cais.conf")
    assert "ann" in shell(d, "cais keys list").stdout
    shell(d, "cais setup stop worker && cais setup stop manager && rm -r /etc/cais/* /var/lib/cais/*")


def test_a_tpm_seals_the_key_without_regard_to_the_boot_chain(site):
    d = site.machines["d"]
    mock = d.file("/usr/local/bin/systemd-creds")
    mock.write_text('#!/bin/sh\necho "$@" >>/run/creds\ncase $1 in encrypt) base64 ;; decrypt) base64 -d ;; esac\n')
    mock.chmod(0o755)
    try:
        shell(d, "cais setup manager && cais setup stop manager && cais setup manager && cais setup stop manager")
        assert "CAIS1" not in shell(d, "cat /etc/cais/keys/disk-*").stdout
        assert "--with-key=tpm2 --tpm2-pcrs= " in d.file("/run/creds").read_text()
        mock.write_text("#!/bin/sh\nexit 1\n")
        assert "TPM does not unseal it" in refusal(d, "cais storage check /var/lib/cais/manager")
    finally:
        mock.unlink()
        shell(d, "rm -r /etc/cais/* /var/lib/cais/*")


def test_the_first_backup_has_the_state_and_is_encrypted(site):
    d = site.machines["d"]
    try:
        shell(d, "cais setup manager")
        backups = wait_until("it has a backup", lambda: json.loads(shell(d, "cais backups --json").stdout).get("backups"))
        assert all(each.get("enciphered") for each in backups), backups
    finally:
        shell(d, "cais setup stop manager; rm -r /etc/cais/* /var/lib/cais/*")


def test_another_cluster_is_not_overwritten(site):
    d = site.machines["d"]
    shell(d, "cais setup manager --dir /var/lib/cais/far/away && cais setup worker --runtime process")
    assert "leader d" in shell(d, "cais managers list").stdout
    before = traces(d)
    for role in ("manager", "worker"):
        said = refusal(d, f"cais setup {role} --force --join 192.168.1.11 --token-file -", input=f"\ufeff{token(site, role)}\r\n")
        assert "of a different cluster" in said
    moved = refusal(d, "cais setup manager --force --dir /var/lib/cais/manager")
    assert "has its state in /var/lib/cais/far/away" in moved
    assert traces(d) == before

    terminal = advice.Terminal(machine=d)
    terminal.show(said + moved)
    terminal.follow("stop the node (`cais setup stop")
    terminal.follow("stop it (`cais setup stop")
    shell(d, "rm -r /var/lib/cais/far")
    assert "--config" not in traces(d)
    assert "holds no manager" in refusal(d, "cais setup manager")
    assert "stays set up and keeps retrying" in refusal(d, "cais setup worker --wait 1s")
    assert "worker.conf" in shell(d, "pgrep -af 'cais worke[r]'").stdout


def test_a_worker_that_runs_without_its_cluster_is_not_called_set_up(site):
    d = site.machines["d"]
    before = traces(d)
    assert "the worker has not joined after 1 s" in refusal(d, "cais setup worker --wait 1s")
    assert traces(d) == before


def test_an_interrupted_setup_keeps_the_key_of_what_is_encrypted(site):
    d = site.machines["d"]
    file, log = d.file("/etc/cais/worker.conf"), d.file("/var/lib/cais/worker/log")
    before = file.read_text()
    d.file("/run/disk.key").write_text("a passphrase that is long enough\n")
    d.file("/run/disk.key").chmod(0o600)
    setup = d.daemon("encrypting", *clean_environment(), "PATH=/usr/local/bin:/usr/bin",
                     *"cais setup worker --disk-key /run/disk.key --ended-logs 200 --wait 5m".split())
    wait_until("it is encrypted, and waits", lambda: "worker.apart" in setup.log())
    rounds = log.read_text().count("worker.apart")
    setup.kill(signal.SIGINT)
    assert file.read_text() == before + "disk-key = /run/disk.key\n"
    assert "needs the disk key from now on" in setup.log()
    wait_until("it has started again", lambda: log.read_text().count("worker.apart") > rounds)


def test_a_further_worker_has_files_of_its_own_and_is_stopped_and_started(site):
    a = site.machines["a"]
    further = "cais setup worker --instance two --runtime process"
    assert "the worker a runs with --address" in refusal(a, further)
    shell(a, f"ip address add 192.168.1.21/24 dev eth0 && {further} --address 192.168.1.21")
    assert a.file("/var/lib/cais/worker-two/db").is_dir() and connected(site) == ["a", "a-two", "b", "c"]
    shell(a, "cais setup stop worker --instance two")
    assert "worker-two.conf" not in shell(a, "pgrep -af 'cais worke[r]'").stdout
    assert "a-two is a member" in shell(a, "cais setup worker --instance two").stdout
    wait_until("it is the same worker", lambda: connected(site) == ["a", "a-two", "b", "c"])


def test_every_command_accepts_a_settings_file(site):
    a = site.machines["a"]
    a.file("/run/elsewhere.conf").write_text("dir = /run/elsewhere\n")
    for command in ("managers list", "events", "top", "audit", "images list"):
        for words in (f"{command} --config /run/elsewhere.conf", f"--config=/run/elsewhere.conf {command}"):
            assert "/run/elsewhere" in refusal(a, f"cais {words}"), words
    for command in ("manager", "worker", "worker --check", "status", "storage check x", "lab serve x y", "setup worker"):
        assert "/run/absent.conf: No such file" in refusal(a, f"cais {command} --config /run/absent.conf"), command
    assert "nginx" in shell(a, "cais images list").stdout


def test_the_cluster_goes_on_from_a_backup(site):
    a, b, c = (site.machines[name] for name in "abc")
    terminal = advice.Terminal(machine=a)
    terminal.type("cais setup manager", succeeds=True)
    terminal.follow("are encrypted. `cais recovery-key FILE`", FILE="/run/recovery.key")
    shell(a, "cais backup /run/monday.backup")
    wait_until("the machine has the key too", lambda: list(a.file("/etc/cais/keys").glob("recovery-*")))
    for machine in (a, b, c):
        shell(machine, "cais setup stop manager && mv /var/lib/cais/manager /var/lib/cais/manager.old")
    terminal.type("cais restore /run/monday.backup /var/lib/cais/manager", succeeds=True)
    assert "--force to start the cluster from this state" in refusal(a, "cais setup manager")
    join = re.search(r"cais setup manager --join .*", terminal.follow("there with `cais setup manager --force")).group()
    assert a.file("/etc/cais/keys/" + a.file("/var/lib/cais/manager/key-name").read_text()).exists()
    assert not list(a.file("/var/lib/cais/.cais-keys").iterdir())
    assert "is a member" in shell(b, join).stdout
    wait_until("a worker tells of its tasks again", lambda: "service:nginx" in shell(b, "cais top", check=False).stdout)

    shell(c, "mv /var/lib/cais/manager.old /var/lib/cais/manager")
    said = refusal(c, f"{join} --wait 1s")
    assert "restored" in said and "`cais setup stop manager`, move /var/lib/cais/manager away" in said
    terminal.show(said)
    terminal.follow("case run `cais setup stop manager", on=advice.Terminal(machine=c))
    shell(c, "rm -r /var/lib/cais/manager")


def test_setup_reports_an_unusable_backup_directory_at_once(site):
    done = shell(site.machines["b"], "cais setup manager --backup-dir /etc/passwd/backups")
    assert "backup.no_directory" in done.stderr and "/etc/passwd/backups: Not a directory" in done.stderr


def test_the_cluster_goes_on_with_a_new_authority(site):
    a, b = site.machines["a"], site.machines["b"]
    shell(a, "cais backup /run/now.backup")
    for machine in (a, b):
        shell(machine, "cais setup stop manager && mv /var/lib/cais/manager /var/lib/cais/manager.leaked")
    shell(a, "cais restore /run/now.backup /var/lib/cais/manager --recovery-key /run/recovery.key")
    assert "docs/guides/recovery.md" in refusal(a, "cais setup manager --force --new-authority")
    by_hand = a.daemon("by-hand", *clean_environment(), "PATH=/usr/local/bin:/usr/bin",
                       *"cais manager --config /etc/cais/manager.conf --bootstrap --new-authority".split())
    wait_until("its tokens are there", a.file("/var/lib/cais/manager/manager.token").exists)
    by_hand.kill(signal.SIGINT)
    join = re.search(r"cais setup manager --join .*", shell(a, "cais setup manager").stdout).group()
    assert "is a member" in shell(b, join).stdout

    shell(b, "cais setup stop worker && rm /var/lib/cais/worker/authority")
    by_hand = b.daemon("worker-by-hand", *clean_environment(), "PATH=/usr/local/bin:/usr/bin:/usr/sbin",
                       *f"cais worker --config /etc/cais/worker.conf --token {token(site, 'worker')}".split())
    wait_until("it is taken in", lambda: "worker.registered" in by_hand.log())
    by_hand.kill(signal.SIGINT)
    assert "is a member" in shell(b, "cais setup worker").stdout
