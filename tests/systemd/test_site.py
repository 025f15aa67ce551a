"""The first cluster and each emergency page, word for word, with the installed package under systemd. tests/systemd/run runs this.

Each test continues where the last one stopped, and leaves a healthy cluster. From the first test of the volume on, that includes its data.
"""
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import time

import pytest

import container_images
import databases
import guide
import harness
import machines
import nspawn
from nspawn import wait_until
from test_compose_database import DATA, postgres  # noqa: F401
from test_compose_images import write_source
from test_off_site import await_state_off_site

FILES = pathlib.Path(os.environ["SYSTEMD_FILES"])
NAMES = "abcdefg"  # At 192.168.1.11 and up, as on the pages.
ROUTER, REGISTRY_PORT = "192.168.1.1", 5000
MANAGER, WORKER, KEYS = "/var/lib/cais/manager", "/var/lib/cais/worker", "/etc/cais/keys"
STORE = f"{WORKER}/store"
UNCLEAN = re.compile(r".*(?:shutdown\.incomplete|cais.*Failed with result|Failed unmounting.*cais).*")

# The journal shows each start of the service, and each stop in good order. Only the tests' own lines are synced.
PROJECT = """
name: shop
services:
  db:
    image: nginx
    command: [sh, -c, 'trap "echo stopped >>/data/journal; exit" TERM; echo started >>/data/journal; sleep 86400 & wait']
    volumes: [pg:/data]
volumes:
  pg: {name: pg}
"""


def at_once(action, items):
    with concurrent.futures.ThreadPoolExecutor() as terminals:
        list(terminals.map(action, items))


class Site(machines.Machines):
    new_disk, mirror = FILES / "new.disk", guide.MIRROR.format(f"{ROUTER}:{REGISTRY_PORT}")
    written, written_at = None, 0  # The last line that a test has written to the volume.

    def __getitem__(self, name):
        """Return a machine, which is new if it has no disk."""
        return self.machines.get(name) or self.machine(name, number=11 + NAMES.index(name), kind=nspawn.Machine)

    def __iter__(self):
        return (machine for machine in self.machines.values() if machine.holder)

    def wipe(self, names):
        for name in names:
            self.machines.pop(name).wipe()

    def await_health(self):
        """Each machine that is on has a voting manager, a worker and a task of nginx, and reaches all three."""
        first, names = next(iter(self)), sorted(machine.name for machine in self)
        wait_until("each manager votes, and is heard", lambda: names == sorted(
            each["name"] for each in first.json("cais managers list").get("managers", []) if each["role"] == "voter" and each["silentMs"] < 2000))
        wait_until("each worker is connected", lambda: names == sorted(
            each["name"] for each in first.json("cais workers list").get("workers", []) if each["connected"] and each["status"] == "ACTIVE"))
        for machine in self:
            wait_until(f"{machine.name} runs one task", lambda: machine.run("pgrep -cf ^httpd").stdout == "1\n")
        for machine in self:
            wait_until(f"{machine.name} reaches each task", lambda: len(answering_tasks(machine)) == 3)
            assert machine.type("systemctl is-enabled cais-manager cais-worker").split() == ["enabled"] * 2
        if self.written:
            wait_until(f"the volume has the line {self.written}", lambda: self.written in self.journal())
            self.await_copy()

    def compose(self, words):
        machine = next(iter(self))
        machine.file("/root/compose.yaml").write_text(PROJECT)
        return machine.run(f"cais compose {words}")

    def journal(self):
        return self.compose("exec -T db cat /data/journal").stdout.split()

    def write(self, word):
        """Append a line to the volume, durably."""
        self.written = f"{word}-{time.time_ns()}"
        done = self.compose(f"exec -T db sh -c 'echo {self.written} >>/data/journal && sync /data/journal /data'")
        assert done.returncode == 0, done.stderr
        self.written_at = time.time()

    def volume(self):
        return next(iter(self)).json("cais volumes show pg").get("volume", {})

    def await_copy(self):
        """Return the machines of the volume and of its standby copy, once that has all that was written."""
        shown = wait_until("the standby copy is current", lambda: (
            (now := self.volume()).get("standby") == "current" and now["standbyCopy"]["currentAt"] > self.written_at and "job" not in now and now))
        (own,) = (copy["worker"] for copy in shown["copies"] if copy["state"] == "present")
        return self[own], self[shown["standbyCopy"]["worker"]]

    def place_volume(self, name):
        if self.await_copy()[0].name != name:
            self[name].type(f"cais volumes move pg {name}")
        wait_until("the service runs", self.journal)
        self.write(f"on-{name}")
        assert self.await_copy()[0].name == name


def answering_tasks(machine):
    """The host names of the tasks that answer through a machine's load balancer, or none if a request fails."""
    pages = {harness.fetch((machine.address, 80), 5) for _ in range(9)}
    return pages if all("Welcome to nginx" in (page or "") for page in pages) else set()


def await_log(machine, role, event):
    wait_until(f"the {role} of {machine.name} logs {event}", lambda: machine.run(f"journalctl -b -u cais-{role} --grep '{event}'").returncode == 0)


class Page(guide.Reader):
    """`failing` has the commands, with their prompts, that report the emergency. `interrupted` has those that the page ends with
    Ctrl-C, and for each the shell's condition for that."""

    def __init__(self, name, site, each="abc", failing=(), interrupted=(), **more):
        super().__init__(f"emergencies/{name}", site, each=each, **more)
        self.all, self.failing, self.interrupted = list(self.steps), failing, dict(interrupted)

    def type(self, step):
        condition = next((value for start, value in self.interrupted.items() if step.command.startswith(start)), None)
        if f"{step.machine}# {step.command}".startswith(self.failing):
            done = self.terminals[step.machine].run(step.command)
            assert done.returncode != 0, f"{step.command}\n{done.stdout}"
            self.printed += done.stdout
        elif condition:
            self.terminals[step.machine].type(f"""set -m; {step.typed(self.printed)} &>screen &
                until {condition}; do kill -0 $! || {{ cat screen; exit 1; }}; sleep 0.1; done
                kill -INT $!; wait $! || {{ cat screen; exit 1; }}""")
        else:
            super().type(step)

    def repeat(self, heading, on):
        """Type a section's commands for `any other machine` on these too."""
        for name in on:
            for step in (step for step in self.all if step.heading == heading):
                self.type(dataclasses.replace(step, machine=name))


@pytest.fixture(scope="module")
def site():
    with Site(FILES / "site") as made:
        for folder in ("nas/cais", "key"):
            (made.path / "mnt" / folder).mkdir(mode=0o700, parents=True, exist_ok=True)
        for name in [disk.stem for disk in sorted(made.path.glob("*.disk"))] or "abc":
            made[name]
        with container_images.Registry(made.path / "registry", host=ROUTER, port=REGISTRY_PORT) as registry:
            page = container_images.layer({"srv/index.html": "<title>Welcome to nginx!</title>\n"})
            serve = {"Cmd": ["sh", "-c", "hostname >>/srv/index.html; trap exit TERM; httpd -f -h /srv & wait"]}
            shutil.rmtree(made.path / "nginx", ignore_errors=True)
            registry.push(container_images.make_image(made.path / "nginx", serve, [page]), "library/nginx:latest")
            made.registry = registry
            yield made
        for machine in made:
            (made.path / f"{machine.name}.journal").write_text(machine.run("journalctl --merge; sync").stdout)


def test_the_first_cluster(site, tmp_path):
    for machine in site:
        assert machine.run("ls -d /etc/cais /var/lib/cais; command -v cais crun haproxy nft skopeo wg").stdout == ""
    page = guide.Reader("first-cluster.md", {"": guide.Terminal(tmp_path), **site.machines})
    at_once(page.type, [page.steps.pop(0) for _ in site])  # The installations.
    page.follow()
    site.await_health()


def test_every_emergency_page_has_a_test():
    typed = re.findall(r'Page\("(\S+)"', pathlib.Path(__file__).read_text())
    assert set(typed) == {page.name for page in (guide.GUIDES / "emergencies").iterdir()}


# ---- the defaults


def key_of(machine, directory):
    return machine.file(KEYS) / machine.file(f"{directory}/key-name").read_text()


def test_each_node_has_its_own_key(site):
    keys = [key_of(machine, directory) for machine in site for directory in (MANAGER, WORKER)]
    assert len({key.read_bytes() for key in keys}) == 6
    assert {path.stat().st_mode & 0o077 for key in keys for path in (key, key.parent)} == {0}


def test_other_machines_need_https_and_a_key(site, tmp_path):
    own, a = guide.Terminal(tmp_path), site["a"]
    (tmp_path / "ann.env").write_text(a.type("cais keys create ann"))
    call = ("curl -s -o /dev/null -w '%{http_code}' -H 'X-Amz-Target: AmazonEC2ContainerServiceV20141113.ListClusters' "
            "-H 'Content-Type: application/x-amz-json-1.1' -d {}")
    signed = f'. ./ann.env; {call} --aws-sigv4 aws:amz:us-east-1:ecs -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"'
    secure = f'--cacert "$AWS_CA_BUNDLE" https://{a.address}:{machines.API_PORT}'
    assert own.run(f"{signed} {secure}").stdout == "200"
    assert own.run(f"{call} {secure}").stdout.startswith("4")
    assert own.run(f"{signed} http://{a.address}:{machines.API_PORT}").stdout.startswith("4")


def test_traffic_between_machines_is_encrypted(site):
    with site["b"].capture() as frames:
        assert len(answering_tasks(site["a"])) == 3
    assert frames and not any(b"Welcome" in frame for frame in frames)


def scores(machine, pattern):
    return set(machine.type(f"for pid in $(pgrep -f '^({pattern})'); do cat /proc/$pid/oom_score_adj; done").split())


def test_tasks_come_last_when_memory_or_cpu_is_short(site):
    a = site["a"]
    assert scores(a, "httpd") == {"500"}
    assert re.search(r"^(0:|\d+:cpu(,.*)?):/cais/", a.type("cat /proc/$(pgrep -o httpd)/cgroup"), re.M)


def test_routes_return_after_networkd_has_removed_them(site):
    b, routes = site["b"], "ip route show table all proto 202; ip rule"
    before = sorted(b.type(routes).splitlines())
    for command in ("systemctl restart systemd-networkd", "networkctl reconfigure eth0",
                    "networkctl down eth0 && while ip address show eth0 | grep -q 'inet '; do :; done && networkctl up eth0"):
        b.type(f"{command} && /lib/systemd/systemd-networkd-wait-online")
        wait_until(f"the routes are back after {command}", lambda: sorted(b.type(routes).splitlines()) == before)
        site.await_health()


def test_a_second_worker_on_a_machine(site):
    a = site["a"]
    join = re.search("cais setup worker --join .*", a.type("cais setup manager")).group() + " --instance two --runtime process --no-balancer"
    assert "the worker a runs with --address" in a.run(join).stderr
    assert a.run("ls -d /etc/cais/worker-two* /var/lib/cais/worker-two; systemctl is-enabled cais-worker@two").stdout == "disabled\n"
    a.type(f"ip address add 192.168.1.21/24 dev eth0 && {join} --address 192.168.1.21")
    assert a.run("systemctl is-enabled cais-worker@two; grep -r CAIS1-worker /etc/cais /etc/systemd").stdout == "enabled\n"
    a.type("cais setup stop worker --instance two && cais workers remove a-two && ip address del 192.168.1.21/24 dev eth0")
    site.await_health()


def test_an_upgrade_stops_no_task(site):
    a, tasks = site["a"], answering_tasks(site["a"])
    programs = "for unit in cais-manager cais-worker; do readlink /proc/$(systemctl show --value -p MainPID $unit)/exe; done"
    a.type("systemd-analyze verify --man=no cais-manager.service cais-worker.service cais-worker@two.service")
    assert a.type("apt-get install -y --reinstall ./cais_*.deb").count("runs the old version until you restart it") == 2
    assert a.type(programs).count("(deleted)") == 2
    a.type("systemctl restart cais-manager cais-worker")
    assert a.type(programs).split() == ["/usr/bin/cais"] * 2
    site.await_health()
    assert answering_tasks(a) == tasks


def await_loss(site, machine):
    wait_until(f"{machine.name} is lost", lambda: [False] == [
        each["connected"] for each in next(iter(site)).json("cais workers list").get("workers", [])
        if each["name"] == machine.name and each["status"] == "ACTIVE"])


def test_a_volume_gets_a_standby_copy(site):
    done = site.compose("up -d --wait")
    assert done.returncode == 0, done.stderr
    site.write("first")
    own, standby = site.await_copy()
    assert own is not standby and site.journal() == ["started", site.written]


@contextlib.contextmanager
def moving_the_volume(site):
    """Yield the machines of the volume and of its copy. The first must then reboot cleanly, and they must swap roles without a loss."""
    own, standby = site.await_copy()
    site.write("moved")
    before = site.journal()
    assert own.type(f"findmnt -no FSTYPE {STORE}") == "btrfs"
    yield own, standby
    site.await_health()
    assert site.await_copy() == (standby, own) and site.journal() == [*before, "stopped", "started"]
    log = own.type("journalctl --boot=-1")
    assert re.search(r"Stopped cais-worker.*Unmounted var-lib-cais-worker-store", log, re.S) and not UNCLEAN.findall(log)


def test_reboot_moves_the_volume(site):
    with moving_the_volume(site) as (own, standby):
        own.run("reboot")
        own.await_reboot()
        wait_until("it runs while its old machine is down", lambda: standby.run("pgrep -f '^sleep 86400'").stdout)
        own.boot()


def test_the_command_that_reboots_machines_moves_the_volume(site):
    with moving_the_volume(site) as (own, standby), concurrent.futures.ThreadPoolExecutor() as terminal:
        command = terminal.submit(standby.type, f"cais machines reboot {own.name}")
        wait_until("the machine is down", lambda: own.holder.poll() is not None or command.done() and command.result())
        own.await_reboot()
        own.boot()
        assert f"{own.name}: is back, and the cluster is healthy" in command.result()


def test_after_a_power_cut_the_service_waits_and_loses_nothing(site):
    own, standby = site.await_copy()
    site.write("cut")
    own.power_off()
    await_loss(site, own)
    wait_until("its task of nginx is replaced", lambda: len(answering_tasks(standby)) == 3)
    assert not any(machine.run("pgrep -f '^sleep 86400'").stdout for machine in site)
    own.boot()
    site.await_health()
    assert site.await_copy()[0] is own and site.journal()[-2:] == [site.written, "started"]


def test_a_power_cut_of_all(site):
    site["a"].type("cais settings set backup-keep=11")
    site.write("all-cut")
    for name in "abc":
        site[name].power_off()
    for name in "abc":
        site[name].boot()
    site.await_health()
    assert site["c"].type("cais settings get backup-keep") == "11"


# ---- the emergencies


def test_a_leaked_key_of_a_manager(site):
    c = site["c"]
    key, page = key_of(c, MANAGER), Page("leaked-manager-key.md", site)
    page.follow(until="2. Join it again with an empty directory")
    wait_until("the removed manager has erased its state and its key", lambda: not key.exists() and not c.file(f"{MANAGER}/state/data.mdb").exists())
    wait_until("systemd leaves it stopped", lambda: c.run("systemctl is-active cais-manager").stdout.strip() in ("failed", "inactive"))
    page.follow()
    site.await_health()


def test_a_leaked_directory_of_a_worker(site):
    a, c = site["a"], site["c"]
    site.place_volume("c")
    key, page = key_of(c, WORKER), Page("leaked-worker.md", site, failing="a# cais workers remove")
    page.follow(until="2. Clean the machine")
    a.type("cais workers remove c --abandon-volumes")
    wait_until("systemd leaves it stopped", lambda: c.run("systemctl is-active cais-worker").stdout.strip() in ("failed", "inactive"))
    assert not key.exists() and c.run("pgrep -af '^(httpd|sleep 86400|[^ ]*haproxy .*/cais/)'").stdout == ""
    assert site.written in c.type(f"cat {WORKER}/volumes/pg/journal")
    page.follow()
    site.await_health()


def test_a_lost_volume(site):
    site.write("lost")
    lost, standby = site.await_copy()
    lost.power_off()
    await_loss(site, lost)
    Page("lost-volume.md", site, each=standby.name).follow()
    wait_until("it has started on the copy", lambda: site.journal()[-2:] == [site.written, "started"])
    site.write("continued")
    lost.boot()
    site.await_health()
    assert {copy["worker"]: copy["state"] for copy in site.volume()["copies"]} == {lost.name: "superseded", standby.name: "present"}
    standby.type(f"cais volumes remove pg --worker {lost.name} --yes")


def test_a_manager_is_down(site):
    site["c"].type("cais setup stop manager")
    wait_until("a or b leads", lambda: re.search("leader [ab]", site["a"].run("cais status").stdout))
    Page("lost-manager.md", site).follow()
    site["c"].type("cais setup manager")
    site.await_health()


def test_a_failed_disk(site):
    """ext4 refuses writes to an immutable file, also if it is open."""
    a, c = site["a"], site["c"]
    a.type("cais managers transfer a")
    files = [c.file(f"{MANAGER}/state/{name}") for name in ("journal", "data.mdb")]
    machines.run("chattr", "+i", *files)
    assert "not every manager has confirmed" in a.run("cais settings set backup-keep=15").stderr
    await_log(c, "manager", "core.failed")
    page = Page("failed-disk.md", site, failing="c# cais storage check")
    page.follow(until="2. Check whether the disk works again")
    machines.run("chattr", "-i", *files)
    c.type(f"truncate --size 10000 {MANAGER}/state/data.mdb")
    page.follow()
    site.await_health()


def test_damaged_data(site):
    c = site["c"]
    c.type("systemctl stop cais-manager")
    with open(c.file(f"{MANAGER}/state/data.mdb"), "r+b") as file:
        data = file.read()
        file.seek(0)
        file.write(data.replace(b"nginx", b"ngimx"))
    c.type("systemctl start cais-manager")
    await_log(c, "manager", "storage.damaged|storage.unreadable|its content is damaged")
    Page("damaged-data.md", site, failing="c# cais storage check").follow()
    site.await_health()


def test_a_full_disk(site):
    c = site["c"]
    tasks = answering_tasks(c)
    assert "No space left" in c.run("fallocate --length 1T ballast; cat /dev/zero >rest").stderr
    wait_until("the doctor notices", lambda: re.search(r"\[disk\] \w+ c:", site["a"].run("cais doctor").stdout))
    page = Page("full-disk.md", site, failing=tuple(f"{name}# cais doctor" for name in "abc"))
    page.follow()
    assert len(re.findall(r"\[disk\] manager c:", page.printed)) >= 3
    c.type("rm ballast rest")
    wait_until("the doctor finds space", lambda: "[disk]" not in c.run("cais doctor").stdout)
    assert answering_tasks(c) == tasks
    site.await_health()


def test_raising_the_limit_of_the_state(site):
    """test_map_limit.py reaches the limit."""
    for machine in site:
        machine.type("cais setup manager --map-mb 256")
    for machine in site:
        machine.type("sed -i '/^map-mb /d' /etc/cais/manager.conf")
        Page("state-limit.md", site, each=machine.name).follow()
        site.await_health()


def test_a_leaked_token(site):
    leaked = re.search("cais setup worker --join .*", site["a"].type("cais setup manager")).group()
    Page("leaked-token.md", site).follow()
    done = site["c"].run(f"ip address add 192.168.1.23/24 dev eth0 && {leaked} --instance two --address 192.168.1.23 --runtime process --no-balancer")
    site["c"].type("ip address del 192.168.1.23/24 dev eth0")
    assert done.returncode != 0 and "revoked" in done.stderr, done.stderr
    assert site["c"].run("systemctl is-enabled cais-worker@two").stdout == "disabled\n"
    site.await_health()


def test_a_lost_majority(site):
    for name in "bc":
        site[name].type("cais setup stop manager")
    wait_until("there is no leader", lambda: "No leader is known" in site["a"].run("cais services").stderr)
    page = Page("lost-majority.md", site, each="a")
    page.steps[0].shown[:] = [re.sub(r"\d+", "…", line) for line in page.steps[0].shown]
    page.follow()
    page.repeat("5. Add managers until there are three", on="c")
    site.await_health()


def test_a_restore(site):
    a = site["a"]
    a.type("cais recovery-key monday.key && cais backup monday.backup && cais settings set backup-keep=13")
    page = Page("restore.md", site)
    page.follow()
    page.repeat("5. Join the other managers", on="c")
    assert a.type("cais settings get backup-keep") != "13"
    site.await_health()


def test_a_leaked_backup(site):
    authority, tasks = site["a"].file(f"{MANAGER}/identity/ca.pem").read_text(), answering_tasks(site["a"])
    page = Page("leaked-backup.md", site,
                interrupted={"cais manager": f"[ -e {MANAGER}/manager.token ]", "cais worker": "grep -q worker.registered screen"})
    page.follow(until="6. Give each worker the new CA")
    page.repeat("5. Join the other managers", on="c")
    page.follow()
    page.repeat("6. Give each worker the new CA", on="ac")
    site.await_health()
    assert site["c"].file(f"{MANAGER}/identity/ca.pem").read_text() != authority and answering_tasks(site["a"]) == tasks


def test_a_lost_machine(site):
    c = site["c"]
    site.place_volume("c")
    site.wipe("c")
    await_loss(site, c)
    wait_until("its manager is silent", lambda: any(each["silentMs"] > 2000 for each in site["a"].json("cais managers list").get("managers", [])))
    Page("lost-machine.md", site).follow()
    site.await_health()


def books(machine, words):
    return machine.run(f"cd /mnt/books && cais compose {words}")


def test_a_built_image_and_a_database(site, postgres, tmp_path):  # noqa: F811
    """The machines have no builder, so the project is deployed from the operator's computer."""
    a, project = site["a"], site.path / "mnt/books"
    project.mkdir(exist_ok=True)
    own = guide.Terminal(tmp_path, XDG_RUNTIME_DIR=tmp_path, **write_source(project, tmp_path))
    shutil.copy(a.file("/usr/bin/cais"), tmp_path / "bin")
    (tmp_path / "bob.env").write_text(a.type("cais keys create bob"))
    site.registry.push(postgres, "library/postgres:15")
    (project / "compose.yaml").write_text(json.dumps({"volumes": {"data": {}}, "services": {
        "web": {"build": ".", "init": True, "command": ["sleep", "7d"]},
        "db": {"image": "postgres:15", "environment": {"POSTGRES_PASSWORD": databases.PASSWORD}, "volumes": [f"data:{DATA}"],
               "x-cais-replicated": True}}}))
    done = own.run(f". ./bob.env && cd {project} && cais compose up -d")
    assert done.returncode == 0, done.stdout + done.stderr
    wait_until("the database is written", lambda: books(
        a, "exec -T db psql -U postgres -c 'create table if not exists books as select 1 as n'").returncode == 0)


def test_all_machines_are_lost(site):
    a, place = site["a"], site.path / "mnt/nas/cais"
    site.write("off-site")
    a.type("cais recovery-key /mnt/key/recovery.key && cais settings set backup-copy=/mnt/nas/cais")
    wait_until("all is saved", lambda: ["ok", "ok"] == [
        item["state"] for item in a.json("cais doctor --production").get("checklist", []) if item["name"] in ("data", "backups")])
    wait_until("the image is there", lambda: len(list(place.glob("images-*/*.sealed"))) == len(list(a.file(f"{MANAGER}/blobs").iterdir())))
    await_state_off_site(a.type, place)
    site.wipe([machine.name for machine in site])
    page = Page("all-machines-lost.md", site)
    page.follow(until="4. Restore the data")
    join = re.search("cais setup manager --join .*", page.printed).group()
    at_once(lambda machine: machine.type("apt-get install -y ./cais_*.deb"), [site["f"], site["g"]])
    for name, zone in ("fb", "gc"):
        site[name].type(f"{join} --zone {zone} && cais setup worker")
    page.follow()
    site.await_health()
    assert books(site["e"], "exec -T db psql -U postgres -Atc 'select n from books'").stdout == "1\n"
    wait_until("the built image runs", lambda: books(site["e"], "exec -T web cat /srv/index.html").stdout == "one")
    site["e"].type("cd /mnt/books && cais compose down --volumes")


def test_a_leaked_backup_without_setup(site):
    """A second cluster, of one manager on a loopback address."""
    machine = next(iter(site))
    machine.type("systemctl stop cais-manager && systemd-run --unit m1 --same-dir cais manager --dir m1 --name m1 --zone rack-a "
                 "--bind 127.233.0.1 --bootstrap")
    wait_until("m1 leads", lambda: "leader m1" in machine.run("cais status --dir m1").stdout)
    page = Page("leaked-backup-without-setup.md", {"": machine}, interrupted={"cais manager": "[ -e m4/worker.token ]"})
    page.follow(until="3. Restore the backup with a new CA")
    machine.type("systemctl stop m1")
    page.follow()
    assert machine.type("cat m4/identity/ca.pem") != machine.type("cat m1/identity/ca.pem")
    machine.type("systemctl start cais-manager")
    site.await_health()


# ---- on the new machines


def test_a_reboot_of_the_leader(site):
    leader = site[re.search(r"leader (\w)", next(iter(site)).type("cais status"))[1]]
    leader.run("reboot")
    leader.await_reboot()
    leader.boot()
    assert not UNCLEAN.findall(leader.type("journalctl --boot=-1"))
    site.await_health()


def test_purging_the_package_leaves_the_tasks_and_the_state(site):
    machine = next(iter(site))
    tasks = answering_tasks(machine)
    machine.type("apt-get remove -y cais")
    assert machine.run("systemctl is-active cais-manager cais-worker").stdout.split() == ["inactive"] * 2
    assert tasks and answering_tasks(machine) == tasks
    machine.type("apt-get purge -y cais")
    assert machine.type("find /etc /usr /var -iname '*cais*' -prune; ls /etc/cais").split() == ["/etc/cais", "/var/lib/cais", "keys"]
