"""Volumes are moved with rsync, and backed up and restored with restic, and no failure loses them.

E2E_FAULTS=200 runs a longer campaign, and CAIS_SEED another one. Use pytest -s to see its progress.
"""
import contextlib
import json
import mmap
import os
import pathlib
import random
import re
import shutil
import subprocess
import time

import pytest

import container_images
import harness
import volume_jobs
from harness import wait_until
from test_remote import Laptop, key_of_user, rights_in_the_manual
from volume_jobs import Volume, contents

HAS_CONTAINERS = container_images.missing() is None and harness.no_containers() is None
LAB = ("--workers", "3", "--runtime", "runc" if HAS_CONTAINERS else "process")
PASSWORD = "{correct horse"
SETTLED_S = 1.2  # A file that has changed more recently is sent again in any case.
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="it mounts a small disk")


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image") / "busybox") if HAS_CONTAINERS else None


def restic(repository, *words):
    return subprocess.run(["restic", "--no-cache", "--repo", repository, *words], env={**os.environ, "RESTIC_PASSWORD": PASSWORD},
                          check=True, stdout=subprocess.PIPE, text=True, timeout=harness.HANG_S).stdout


def snapshots(repository, volume):
    return [each["short_id"] for each in json.loads(restic(repository, "snapshots", "--no-lock", "--json", "--host", f"cais:default:{volume.name}"))]


def secret(lab, name, value):
    lab.client(service="secretsmanager").create_secret(Name=name, SecretString=value if isinstance(value, str) else json.dumps(value))
    return name


@pytest.fixture(scope="module")
def saved(lab, image, tmp_path_factory):
    """A volume without tasks, its contents, and the flags of the repository that has its backup."""
    volume = Volume(lab, "saved", image)
    fill(volume.create())
    flags = ("--repository", tmp_path_factory.mktemp("restic") / "repository", "--secret", secret(lab, "restic", PASSWORD))
    assert "the repository is missing" in volume.run("backup", *flags, succeeds=False)
    assert not flags[1].exists() and "backupPlan" not in volume.show()
    volume.run("backup", *flags, "--create-repository")
    return volume, contents(volume.path()), flags


def fill(root):
    """Create files of all kinds."""
    for name in ("tree/deep", "empty", "left", "right", "becomes a file"):
        (root / name).mkdir(parents=True)
    for name in ("tree/deep/file", "same time", "mapped", "linked", "parted", "#odd\n*name", "deleted", "becomes a directory", "becomes a file/x",
                 "left/twin", "right/twin"):
        (root / name).write_bytes(os.urandom(8192))
    os.utime(root / "left/twin", ns=(1, 1))
    os.utime(root / "right/twin", ns=(1, 1))
    (root / "large").write_bytes(os.urandom(4 << 20))
    with open(root / "sparse", "wb") as file:
        file.seek(16 << 20)
        file.write(b"end")
    os.link(root / "linked", root / "tree/linked")
    os.link(root / "parted", root / "tree/parted")
    (root / "absolute").symlink_to("/no/such/file")
    (root / "upward").symlink_to("../../outside")
    os.mkfifo(root / "fifo")
    with contextlib.suppress(OSError):  # Not every file system has them.
        os.setxattr(root / "large", "user.colour", b"green")
    if os.geteuid() == 0:
        for name in ("", "tree", "tree/deep/file", "absolute"):
            os.chown(root / name, 999, 998, follow_symlinks=False)
    (root / "tree/deep/file").chmod(0o4750)
    (root / "tree/deep").chmod(0o2750)
    root.chmod(0o750)


def rewrite(path):
    """Change a file's content, but not its size or time."""
    before = path.stat()
    with open(path, "r+b") as file:
        file.write(os.urandom(16))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def change_subtly(root):
    for name in ("same time", "linked", "large", "#odd\n*name"):
        rewrite(root / name)
    (root / "tree/parted").unlink()
    shutil.copy2(root / "parted", root / "tree/parted")
    rewrite(root / "tree/parted")
    (root / "left").rename(root / "aside")
    (root / "right").rename(root / "left")
    (root / "aside").rename(root / "right")
    (root / "deleted").unlink()
    (root / "becomes a directory").unlink()
    (root / "becomes a directory").mkdir()
    (root / "becomes a directory/x").write_text("x")
    shutil.rmtree(root / "becomes a file")
    (root / "becomes a file").write_text("x")


def restart(lab, node):
    wait_until(f"{node} is started", lambda: lab.cais("start", node, check=False).returncode == 0)


def operate(lab, *words):
    done = lab.run_cais(*words, "--dir", lab.directory)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


# ---- moves

def test_a_move_keeps_everything_and_misses_no_late_change(lab, image):
    volume = Volume(lab, "late", image, "trap 'while [ ! -e data/go ]; do sleep 0.05; done; exit' TERM; echo up; while :; do sleep 0.05; done")
    root = volume.serve()
    source, target = volume.worker(), volume.others()[0]
    fill(root)
    volume.ecs.update_service(service=volume.name, desiredCount=0)  # Its task takes until `go` to stop.
    with open(root / "mapped", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        mapped[:5] = b"early"
        wait_until("the files are old enough", lambda: time.time() > (root / "mapped").stat().st_ctime + SETTLED_S)
        volume.run("move", target, "--no-wait")
        job = volume.wait_for_step("stop")
        mapped[:5] = b"later"
    change_subtly(root)

    lab.cais("kill", target)  # Its next agent listens again.
    restart(lab, target)
    expected = contents(root)
    (root / "go").touch()
    ended = volume.wait_for_end()
    assert ended["id"] == job["id"] and "problem" not in ended, ended
    found = contents(volume.path(target))
    del found["go"], found["."]["time"], expected["."]["time"]
    assert found == expected
    assert (volume.path(target) / "sparse").stat().st_blocks * 512 < 1 << 20
    volume.wait_until_tidy()
    assert not volume.path(source).exists()
    volume.stop_serving()


def assert_continues(volume, old_task):
    """Check that the service's next task has every number that the old one printed, and continues counting."""
    task = volume.task(other_than=old_task)
    assert int(volume.printed(task)[0]) > int(volume.printed(old_task)[-1])
    numbers = (volume.path() / "count").read_text().split()
    assert numbers == [str(n + 1) for n in range(len(numbers))]
    assert (volume.lab.directory / volume.worker() / "tasks" / task).exists()
    return task


def test_a_task_follows_its_volume_in_a_move_and_in_a_drain(lab, image):
    volume = Volume(lab, "counter", image)
    volume.serve()
    task, target = volume.task(), volume.others()[0]
    assert volume.run("move", target).endswith(f"The whole copy is on {target}.\n")
    task = assert_continues(volume, task)

    volume.wait_until_tidy()
    try:
        operate(lab, "workers", "drain", target, "--move-volumes")
        assert volume.worker() != target
        assert_continues(volume, task)
    finally:
        operate(lab, "workers", "activate", target)
        volume.stop_serving()


@needs_root
def test_a_full_target_loses_nothing(lab, saved):
    volume, expected, _ = saved
    source, target = volume.worker(), volume.others()[0]
    jobs = lab.directory / target / "volumes" / ".jobs"
    jobs.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "small", jobs], check=True)
    try:
        output = volume.run("move", target, succeeds=False)
        assert f'"{target}": its disk is full' in output and f"The whole copy is on {source}." in output
        output = volume.run("restore", target, "--replace", succeeds=False)
        assert "a disk is full" in output and f"The whole copy is on {source}." in output
        volume.wait_until_tidy()
    finally:
        subprocess.run(["umount", "--lazy", jobs], check=True)
    assert contents(volume.path(source)) == expected


def test_missing_programs_are_named(fresh_lab, tmp_path, monkeypatch):
    programs = tmp_path / "bin"
    programs.mkdir()
    for program in pathlib.Path("/usr/bin").iterdir():
        if program.name not in ("rsync", "restic"):
            (programs / program.name).symlink_to(program)
    monkeypatch.setenv("PATH", str(programs))
    fresh_lab.up("--managers", "1", "--workers", "2", "--zones", "1", "--runtime", "process")
    volume = Volume(fresh_lab, "bare")
    volume.create()
    assert "rsync is not installed: apt-get install rsync" in volume.run("move", succeeds=False)
    assert "restic is not installed: apt-get install restic" in volume.run(
        "backup", "--repository", tmp_path / "repository", "--secret", secret(fresh_lab, "restic", PASSWORD), succeeds=False)
    volume.wait_until_tidy()


# ---- backups

def test_a_restore_replaces_the_volume_in_place_or_elsewhere(saved):
    volume, expected, _ = saved
    first = volume.worker()
    (volume.path() / "large").unlink()
    (volume.path() / "newer").touch()
    assert "--replace" in volume.run("restore", first, succeeds=False)
    assert "has no snapshot 0123abcd" in volume.run("restore", first, "--replace", "--snapshot", "0123abcd", succeeds=False)
    assert (volume.path() / "newer").exists()
    volume.run("restore", first, "--replace")
    assert contents(volume.path(first)) == expected
    volume.wait_until_tidy()

    second = volume.others()[0]
    volume.run("restore", second, "--replace", "--snapshot", volume.show()["backupSnapshot"])
    assert contents(volume.path(second)) == expected
    assert volume.copies() == {first: "superseded", second: "present"}
    volume.run("remove", "--worker", first, "--yes")


def test_a_restore_shows_the_age_of_any_snapshot(lab, image, saved, tmp_path):
    _, _, flags = saved
    (tmp_path / "old").mkdir()
    taken = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(time.time() - 3.5 * 24 * 3600))
    with contextlib.chdir(tmp_path):
        restic(flags[1], "backup", "--host", "cais:default:old", "--time", taken, "old")
    old = Volume(lab, "old", image)
    assert "That backup started 3d ago" in old.run("restore", "w1", *flags)
    old.run("remove", "--yes")


def test_jobs_with_the_stored_settings_need_no_administrator(lab, saved, tmp_path):
    volume, expected, _ = saved
    job = Laptop(tmp_path, lab.endpoint).having(key_of_user(lab, "job", *rights_in_the_manual()["volumes"]))
    job.out("volumes", "backup", volume.name)
    (volume.path() / "newer").touch()
    job.out("volumes", "restore", volume.name, volume.worker(), "--replace")
    assert contents(volume.path()) == expected
    volume.wait_until_tidy()


def test_wrong_secrets_are_explained(lab, saved, tmp_path):
    volume, expected, _ = saved
    command = {"RESTIC_PASSWORD": PASSWORD, "RESTIC_PASSWORD_COMMAND": f"touch {tmp_path}/ran"}
    assert "does not have the repository's password" in volume.run("backup", "--secret", secret(lab, "wrong", "wrong horse"), succeeds=False)
    assert "does not have the repository's password" in volume.run("restore", "--replace", "--secret", "wrong", succeeds=False)
    assert "must not set RESTIC_PASSWORD_COMMAND" in volume.run("backup", "--secret", secret(lab, "command", command), succeeds=False)
    assert not (tmp_path / "ran").exists() and contents(volume.path()) == expected
    assert volume.show()["backupPlan"]["secret"] == "restic"


def test_commands_run_around_a_backup_whatever_happens(lab, image, saved):
    volume, repository = Volume(lab, "hooked", image), saved[2][1]
    root = volume.serve()
    (root / "live").mkdir()
    (root / "live/.cais-no-backup").touch()
    (root / "live/torn").touch()
    variables = secret(lab, "variables", {"RESTIC_PASSWORD": PASSWORD, "RESTIC_COMPRESSION": "off"})
    volume.run("backup", "--repository", repository, "--secret", variables,
               "--before", "echo $CAIS_TASK_ID >data/frozen", "--after", "rm data/frozen; echo >>data/thawed")
    snapshot = volume.show()["backupSnapshot"]
    assert re.findall(r"^/hooked/(.*)", restic(repository, "ls", "--no-lock", snapshot), re.M) == ["count", "frozen", "live", "live/.cais-no-backup"]
    assert (root / "thawed").read_text() == "\n"

    assert "--before command exited with status 7" in volume.run("backup", "--before", "exit 7", succeeds=False)
    assert (root / "thawed").read_text() == "\n" * 2

    volume.run("backup", "--before", "touch data/started; while :; do sleep 0.05; done", "--no-wait")
    wait_until("the command runs", (root / "started").exists)
    volume.run("cancel")
    wait_until("--after has run", lambda: (root / "thawed").read_text() == "\n" * 3)
    assert snapshots(repository, volume) == [snapshot]
    volume.stop_serving()


def test_credentials_are_shown_nowhere(fresh_lab):
    lab = fresh_lab
    lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "process")
    volume = Volume(lab, "private")
    volume.create()
    plan = ("--repository", f"rest:http://user:hush1@127.0.0.1:{lab.port}/absent/", "--secret", secret(lab, "restic", {"RESTIC_PASSWORD": "hush2"}),
            "--before", "echo hush3", "--after", "echo hush4")
    said = volume.run("backup", *plan, succeeds=False) + volume.run("backup", "--repository", "sftp:-hush5:/x", succeeds=False)
    volume.run("backup", *plan, "--plan-only")
    shown = volume.show()
    assert shown["backupPlan"].pop("before") == "echo hush3" and shown["backupPlan"].pop("after") == "echo hush4"
    said += json.dumps(shown) + wait_until("the audit trail", lambda: (trail := operate(lab, "audit", "--json")).count("BackupVolume") >= 3 and trail)
    said += "".join(harness.logs_below(lab.directory).values())
    lab.cais("down")
    dump = lab.run_cais("storage", "check", lab.directory / "m1", "--dump").stdout
    assert "backup_plan" in dump and b"hush".hex() not in dump
    assert re.findall(".{0,80}hush.", said + dump) == []


# ---- faults at any moment

def are_workers_connected(lab):
    ecs = lab.client()
    arns = ecs.list_container_instances()["containerInstanceArns"]
    return all(each["agentConnected"] for each in ecs.describe_container_instances(containerInstances=arns)["containerInstances"])


def kill_agent(lab, worker):
    lab.cais("kill", worker)
    restart(lab, worker)


def cut_power(lab, worker):
    lab.cais("inject", "outage", worker)
    lab.cais("heal")


def lose_worker(lab, worker):
    lab.cais("inject", "outage", worker)
    wait_until(f"{worker} is lost", lambda: not are_workers_connected(lab))
    lab.cais("heal")


def kill_leader(lab, _):
    kill_agent(lab, lab.leader())


FAULTS = [(kill_agent, "target"), (volume_jobs.kill_steps, "target"), (kill_agent, "source"), (kill_leader, "cluster"), (lose_worker, "source"),
          (cut_power, "target"), (volume_jobs.kill_steps, "source"), (lose_worker, "target"), (cut_power, "source")]


class Campaign:
    """Moves and restores in turn. The first two run without a fault, to learn how long each kind takes."""

    def __init__(self, volume, rounds, first_fault=0):
        self.volume, self.first_fault = volume, first_fault
        self.seed = int(os.environ.get("CAIS_SEED", "1"))
        self.rng = random.Random(self.seed)
        self.numbers = range(-2, int(os.environ.get("E2E_FAULTS", rounds)))
        self.seconds = {}

    def run(self, number):
        """Return how the round ended, "move", "restore" or "failure", once the volume is where the job says."""
        volume, lab, kind = self.volume, self.volume.lab, ("move", "restore")[number % 2]
        source = volume.worker()
        target = self.rng.choice(volume.others() + [source] * (kind == "restore"))
        what = f"seed {self.seed}, round {number}"
        started = json.loads(volume.run(kind, target, *["--replace"] * (kind == "restore"), "--no-wait", "--json"))["job"]
        if number >= 0:
            fault, victim = FAULTS[(self.first_fault + number) % len(FAULTS)]
            what += f", {fault.__name__} of the {victim}"
            volume_jobs.pause(self.rng.uniform(0, self.seconds[kind]))
            fault(lab, source if victim == "source" else target)
            wait_until("all workers are connected", lambda: are_workers_connected(lab))
        job = volume.wait_for_end()
        self.seconds.setdefault(kind, job["endedAt"] - job["startedAt"])
        print(f"{what}: the {kind} ended in {job['step']}: {job.get('problem', 'done')}")

        assert job["id"] == started["id"] and (number >= 0 or "problem" not in job)
        assert volume.worker() == (source if "problem" in job else target)
        for other, state in volume.copies().items():
            if state == "superseded":
                volume.run("remove", "--worker", other, "--yes")
        volume.wait_until_tidy()
        return "failure" if "problem" in job else kind


@pytest.mark.slow
def test_a_job_that_is_killed_at_any_moment_leaves_one_whole_copy(saved):
    volume, backed_up, _ = saved
    campaign = Campaign(volume, rounds=3)
    for number in campaign.numbers:
        (volume.path() / "round").write_text(str(number))
        before = contents(volume.path())
        whole = backed_up if campaign.run(number) == "restore" else before
        assert contents(volume.path()) == whole


@pytest.mark.slow
def test_a_job_that_is_killed_beside_a_task_loses_no_write(lab, image, saved):
    volume = Volume(lab, "busy", image, volume_jobs.APPENDER)
    volume.serve()
    volume.run("backup", *saved[2])
    backed_up = set(restic(saved[2][1], "dump", "--no-lock", volume.show()["backupSnapshot"], "/busy/lines").split())
    campaign, given_up = Campaign(volume, rounds=2, first_fault=3), set()
    for number in campaign.numbers:
        before = volume.printed_by_all()
        outcome = campaign.run(number)
        task = volume.task()
        count = len(volume.printed(task))
        wait_until("a task writes again", lambda: (now := volume.task()) != task or len(volume.printed(now)) > count)
        acknowledged = volume.printed_by_all()
        stored = set((volume.path() / "lines").read_text().split())
        if outcome == "restore":
            assert backed_up <= stored and stored & before <= backed_up
            given_up = acknowledged - stored
        assert acknowledged - given_up <= stored
    volume.stop_serving()


# ---- last, because it removes a worker

@pytest.mark.slow
def test_a_scheduled_backup_brings_a_volume_back_after_its_worker_is_gone(lab, image, saved):
    volume, flags = Volume(lab, "scheduled", image), saved[2]
    volume.serve()
    task, worker = volume.task(), volume.worker()
    volume.run("backup", *flags, "--keep", "1")
    first, counted = volume.show(), int(volume.printed(task)[-1])
    volume.run("backup", "--every", "1s", "--plan-only")
    wait_until("a scheduled backup", lambda: volume.show().get("job"))
    volume.run("backup", "--every", "off")
    assert "problem" not in volume.wait_for_end()
    last = volume.show()
    assert snapshots(flags[1], volume) == [last["backupSnapshot"]] != [first["backupSnapshot"]]
    metric = 'cais_volume_backup_last_success_timestamp_seconds{cluster="default",volume="scheduled"}'
    wait_until("the metric", lambda: abs(harness.exposed(lab.managers()[lab.leader()]["api"]).get(metric, 0) - last["backedUpAt"]) < 1)

    lab.cais("inject", "outage", worker)
    operate(lab, "workers", "remove", worker, "--abandon-volumes")
    assert re.search(rf"restored from snapshot {last['backupSnapshot']}\.\nThat backup started \d+[sm] ago", volume.run("restore"))
    assert volume.worker() != worker
    assert int(volume.printed(volume.task(other_than=task))[0]) > counted
    volume.stop_serving()
