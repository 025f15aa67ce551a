"""The advice about lost workers, volumes and members works when it is followed.

The volumes have no standby copies. test_volume_standby.py follows the advice about those.
"""
import contextlib
import itertools
import json
import shutil

import pytest

import advice
import harness
from harness import wait_until
from volume_cluster import ALONE, WITHOUT_STANDBY, WRITE, VolumeCluster

pytestmark = pytest.mark.skipif(not (shutil.which("restic") and shutil.which("rsync")), reason="restic or rsync is not installed")

SPARE = "w10"
NUMBERS = itertools.count(11)


class Site(VolumeCluster):
    """Its services are in the ECS cluster `shop`, and its manager's directory is named by a path that needs quotes."""

    def open(self):
        self.environment["m1"] = {"CAIS_WORKER_LOST_MS": str(harness.WORKER_LOST_MS)}
        self.begin()
        self.ecs.create_cluster(clusterName="shop")
        self.client("m1", service="secretsmanager").create_secret(Name="restic", SecretString="a password")
        (self.path / "Ann's cluster").symlink_to("m1")
        self.terminal = advice.Terminal(self.path / "Ann's cluster")
        self.start_worker(SPARE)
        self.run_cais("m1", "workers", "drain", SPARE)

    def start_worker(self, name):
        self.worker(name, "--runtime", "process", "--token-file", self.path / "m1" / "worker.token", "--cluster", "shop", "--attribute", f"name={name}")
        wait_until(f"{name} is connected", lambda: self.listed(name).get("connected"))
        return name

    def listed(self, worker):
        return next((each for each in self.listed_workers() if each["name"] == worker), {})

    def new_worker(self):
        return self.start_worker(f"w{next(NUMBERS)}")

    def serve(self, name, *workers, **tags):
        """Run a task on each of these workers. Only the spare can take their place, once it is active."""
        self.ecs.register_task_definition(
            family=name, volumes=[{"name": name, "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True, **WITHOUT_STANDBY}}],
            containerDefinitions=[{"name": "main", "image": "none", "memory": 16, "command": ["sh", "-c", WRITE],
                                   "mountPoints": [{"sourceVolume": name, "containerPath": "/data"}]}])
        self.ecs.create_service(cluster="shop", serviceName=name, taskDefinition=name, desiredCount=len(workers), deploymentConfiguration=ALONE,
                                placementConstraints=[{"type": "memberOf", "expression": f"attribute:name in [{','.join((SPARE, *workers))}]"}],
                                tags=[{"key": f"cais:{key}", "value": value} for key, value in tags.items()])
        for worker in workers:
            self.starts_on(worker, name)
        wait_until("its volumes are reported", lambda: "claimed" not in self.volumes("list").stdout)

    def starts_on(self, worker, volume, count=1):
        """Wait until the worker's copy has the ids of that many tasks, and return them."""
        def written():
            ids = [task for path in self.path.glob(f"{worker}/volumes/{volume}*/starts") for task in path.read_text().split()]
            return ids if len(ids) >= count else None
        return wait_until(f"{count} tasks have used {volume} on {worker}", written)

    def scale(self, name, count):
        self.ecs.update_service(cluster="shop", service=name, desiredCount=count)
        if count == 0:
            wait_until("no task uses its volume", lambda: not any(copy.get("users") for copy in self.copies(name).values()))

    def lose(self, *workers):
        for worker in workers:
            self.kill_worker(worker)
        wait_until(f"{workers} are lost", lambda: not any(self.listed(worker).get("connected") for worker in workers))

    def member_of_exec(self, service):
        return self.terminal.run(f"cais exec --dir {self.path}/m1 --cluster shop {service} printenv CAIS_MEMBER </dev/null").strip()

    @contextlib.contextmanager
    def with_spare(self):
        """Its volumes hold the tasks that it gets meanwhile."""
        self.run_cais("m1", "workers", "activate", SPARE)
        yield
        self.run_cais("m1", "workers", "drain", SPARE)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with contextlib.closing(Site(tmp_path_factory.mktemp("site"))) as made:
        made.open()
        yield made


# ---- lost workers

@pytest.fixture(scope="module")
def lost(site):
    """Return service -> its worker, which is lost. All are lost together, because that takes a while."""
    homes = {name: site.new_worker() for name in ("plain", "saved", "shown", "refused", "deleted", "idle")}
    for name in ("plain", "saved", "shown", "refused"):
        site.serve(name, homes[name])
    site.serve("deleted", homes["deleted"], members="on")
    site.serve("ring", site.new_worker(), site.new_worker(), members="on")
    newest = site.member_of_exec("ring")
    (homes["ring"],) = site.copies(f"ring.ring-{newest}")

    site.terminal.cais("volumes show saved", succeeds=True)
    site.terminal.follow("one with `cais volumes backup %s --repository REPOSITORY", REPOSITORY=site.path / "backups", SECRET="restic")
    site.lose(*homes.values())
    return homes


def test_without_a_backup_the_worker_and_then_the_volume_are_removed(site, lost):
    site.terminal.watch("services show plain --cluster shop")
    cue = "no backup. If it is gone for good, run `cais workers remove"
    assert "use --abandon-volumes" in site.terminal.follow(cue, succeeds=False)
    site.terminal.follow(cue, more="--abandon-volumes")
    assert "restore" not in site.terminal.screen
    site.terminal.follow("Then give up the data with `cais volumes remove")
    with site.with_spare():
        assert len(site.starts_on(SPARE, "plain")) == 1


def test_with_a_backup_the_volume_is_restored(site, lost):
    site.terminal.watch("doctor")
    with site.with_spare():
        site.terminal.follow("Start it again. If it is gone for good, run `cais volumes restore", more="--gone")
        assert site.starts_on(SPARE, "saved", 2)[0] == site.starts_on(lost["saved"], "saved")[0]


def test_the_list_and_the_doctor_lead_to_a_volumes_own_advice(site, lost):
    terminal = site.terminal
    terminal.cais("volumes list", succeeds=True)
    shown = terminal.follow("needs attention: `cais volumes show", naming="show shown")
    terminal.watch("doctor")
    assert "is lost" in terminal.follow("See `cais volumes show %s`.", naming="show shown")

    terminal.show(shown)
    terminal.follow("run `cais workers remove %s`, and give up", more="--abandon-volumes")
    terminal.follow("`cais volumes remove %s%s%s`")
    assert lost["shown"] not in site.copies("shown")


def test_a_refused_removal_names_the_worker_to_remove_first(site, lost):
    terminal = site.terminal
    terminal.cais("volumes remove refused")
    terminal.show(terminal.follow("for good, run `cais workers remove %s` first", more="--abandon-volumes"))
    assert "has left the cluster" in terminal.cais("volumes show refused", succeeds=True)

    terminal.watch("services show refused --cluster shop")
    terminal.follow("To start empty, run `cais volumes remove")
    with site.with_spare():
        site.starts_on(SPARE, "refused")


def test_exec_chooses_the_member_that_runs_and_the_other_is_replaced(site, lost):
    terminal = site.terminal
    survivor = site.member_of_exec("ring")
    assert lost["ring"] not in site.copies(f"ring.ring-{survivor}")

    terminal.watch("services")
    terminal.follow("no backup. If it is gone for good, run `cais workers remove", naming=f"remove {lost['ring']} ", more="--abandon-volumes")
    assert "only while the other members are healthy" in terminal.screen
    with site.with_spare():
        terminal.follow("Then give up the data with `cais volumes remove", naming="remove ring.")
        site.starts_on(SPARE, "ring")


def test_a_deleted_service_ends_when_its_lost_worker_is_removed(site, lost):
    def described():
        return site.ecs.describe_services(cluster="shop", services=["deleted"])["services"][0]
    site.ecs.delete_service(cluster="shop", service="deleted", force=True)
    site.terminal.watch("doctor")
    site.terminal.follow("Start it again. If it is gone for good, run `cais workers remove", naming=f"remove {lost['deleted']} ", more="--abandon-volumes")
    wait_until("the service has ended", lambda: described()["status"] == "INACTIVE")


def test_the_doctor_removes_a_lost_worker(site, lost):
    worker_id = site.listed(lost["idle"])["id"]
    site.terminal.watch("doctor")
    site.terminal.follow("Start it. If it is gone for good, run `cais workers remove", naming=worker_id)
    assert worker_id not in site.terminal.cais("doctor")


# ---- held tasks

def test_a_held_task_moves_with_its_volume(site):
    terminal = site.terminal
    for name in ("drained", "waiting"):
        site.serve(name, site.new_worker())
    with site.with_spare():
        terminal.cais(f"workers drain {[*site.copies('drained')][0]}", succeeds=True)
        terminal.follow("its volumes:\n  cais workers drain")
        site.starts_on(SPARE, "drained", 2)

        terminal.cais(f"workers drain {[*site.copies('waiting')][0]}", succeeds=True)
        terminal.watch("services")
        terminal.follow("by the volume %s. Run `cais volumes move", naming="move waiting")
        site.starts_on(SPARE, "waiting", 2)


def test_a_draining_worker_is_activated(site):
    terminal, home, other = site.terminal, site.new_worker(), site.new_worker()
    site.serve("stays", home)
    terminal.cais(f"workers drain {other}", succeeds=True)
    terminal.cais(f"volumes move stays {other}")
    terminal.follow("choose another, or run `cais workers activate", more=other)
    assert site.listed(other)["status"] == "ACTIVE"

    terminal.cais(f"workers drain {other}", succeeds=True)
    terminal.watch("doctor")
    terminal.follow("is over, run `cais workers activate", naming=f"activate {other} ")
    assert site.listed(other)["status"] == "ACTIVE"


# ---- copies

def test_of_two_copies_one_is_removed(site):
    terminal, home, other = site.terminal, site.new_worker(), site.new_worker()
    site.serve("twice", home)
    site.scale("twice", 0)
    site.kill_worker(other)  # It scans its volumes when it starts.
    (site.path / other / "volumes/twice").mkdir(parents=True)
    site.start_worker(other)
    site.wait_copies("twice", **{home: "present", other: "present"})

    terminal.cais(f"volumes move twice {other}")
    assert other in terminal.follow("check them with `cais volumes show", more="twice")
    terminal.follow("an unwanted one with `cais volumes remove", more=f"twice --worker {other}")
    site.wait_copies("twice", **{home: "present"})


def test_a_task_starts_empty_when_its_missing_volume_is_given_up(site):
    terminal, home = site.terminal, site.new_worker()
    site.serve("gone", home)
    site.scale("gone", 0)
    harness.remove_volume(site.path / home / "volumes/gone")
    site.wait_copies("gone", **{home: "missing"})
    terminal.cais("volumes move gone")
    assert "no longer has the volume's directory" in terminal.follow("has its data: see `cais volumes show", more="gone")

    site.scale("gone", 1)
    terminal.watch("services")
    terminal.follow("To start empty, run `cais volumes remove", naming="remove gone")
    site.starts_on(home, "gone")


def test_wrong_names_lead_to_the_lists(site):
    terminal, home = site.terminal, site.new_worker()
    site.serve("named", home)
    terminal.cais("volumes show nameless")
    assert "named" in terminal.follow('no volume "%.64s"%s: see `cais volumes list')
    terminal.cais("volumes move 'no name'")
    assert "named" in terminal.follow("invalid: see `cais volumes list")
    terminal.cais("volumes remove named --worker nobody")
    assert home in terminal.follow('volume "%.128s": see `cais volumes list')
    terminal.cais("volumes move named nobody")
    assert home in terminal.follow('no worker "%.64s": see `cais workers list')


# ---- backups, which take restic a second or two each

@pytest.mark.slow
def test_a_missing_volume_with_a_backup_is_restored_or_given_up(site):
    terminal, home = site.terminal, site.new_worker()
    site.serve("kept", home)
    terminal.watch("doctor")
    terminal.follow("Schedule backups with `cais volumes backup", naming="backup kept", REPOSITORY=site.path / "scheduled", SECRET="restic")
    assert "every 1d" in terminal.cais("volumes show kept", succeeds=True)

    def delete_directory():
        site.scale("kept", 0)
        harness.remove_volume(site.path / home / "volumes/kept")
        site.wait_copies("kept", **{home: "missing"})
        site.scale("kept", 1)

    delete_directory()
    terminal.watch("volumes show kept")
    terminal.follow("newest backup with `cais volumes restore")
    site.starts_on(home, "kept", 2)
    delete_directory()
    terminal.watch("services show kept --cluster shop")
    terminal.follow("on worker %s. Run `cais volumes restore")
    site.starts_on(home, "kept", 2)
    delete_directory()
    terminal.watch("services show kept --cluster shop")
    terminal.follow("or give up its data with `cais volumes remove")
    assert len(site.starts_on(home, "kept")) == 1


@pytest.mark.slow
def test_a_superseded_copy_is_removed_before_the_volume_returns(site):
    terminal, home, other = site.terminal, site.new_worker(), site.new_worker()
    site.serve("back", home)
    site.ecs.update_service(cluster="shop", service="back", placementConstraints=[])
    terminal.cais(f"volumes backup back --repository {site.path}/backups --secret restic --create-repository", succeeds=True)
    terminal.cais(f"volumes restore back {other} --replace", succeeds=True)
    terminal.cais(f"volumes move back {home}")
    terminal.follow("first with `cais volumes remove %s --worker")
    terminal.cais(f"volumes move back {home}", succeeds=True)


@pytest.mark.slow
def test_a_backup_whose_command_fails_or_hangs(site):
    terminal = site.terminal
    site.serve("busy", site.new_worker())
    backup = f"volumes backup busy --repository {site.path}/backups --secret restic --create-repository --before"
    terminal.cais(f"{backup} 'ls /no/dump'")
    assert "/no/dump" in terminal.follow("To see them here, run `cais exec", succeeds=False, COMMAND="ls /no/dump")

    def start():
        wait_until("no job runs", lambda: "job" not in json.loads(site.volumes("show", "busy", "--json").stdout)["volume"])
        terminal.cais(f"{backup} 'sleep 600' --no-wait", succeeds=True)

    start()
    assert "is cancelled" in terminal.follow("cais volumes %s %s%s%s%s", naming="cancel")
    start()
    terminal.cais("volumes show busy", succeeds=True)
    assert "is cancelled" in terminal.follow("Stop it with `cais volumes cancel")
    start()
    terminal.cais("volumes move busy")
    assert "is cancelled" in terminal.follow("wait for it, or run `cais volumes cancel", more="busy")
