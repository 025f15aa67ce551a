"""One setting sends a site's data off site, and docs/guides/emergencies/all-machines-lost.md brings it back on new machines.

The tests share one site, and run in order. Its place is an SFTP server; tests/systemd has one that is a directory.
"""
import json
import re
import shutil
import time

import pytest

import advice
import databases
import guide
import machines
import sftp
from guide import follow, shell
from harness import wait_until
from test_compose_database import DATA, postgres  # noqa: F401
from test_compose_images import write_source

MISSING = machines.missing() or databases.missing() or (not shutil.which("buildah") and "no buildah") or (not shutil.which("rclone") and "no rclone")
pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(MISSING), reason=str(MISSING))]

SECRET = "a-word-that-nobody-may-read"
LONG_S = 600
RCLONE_CONFIG = "/etc/cais/rclone.conf"
POOL = "--file-system-pool /mnt/pool"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with guide.site(tmp_path_factory.mktemp("site"), "abcefg") as made:
        for folder in ("nas/cais", "key", "shop", "pool", "old-pool", "new-pool"):
            (made.path / "mnt" / folder).mkdir(mode=0o700, parents=True)
        for machine in made.machines.values():
            machine.run("mount", "--bind", made.path / "mnt", "/mnt")
            machine.run("mount", "--bind", "/mnt/old-pool" if machine.name in "abc" else "/mnt/new-pool", "/mnt/pool")
        follow(made, [step for step in guide.steps() if step.machine and "nginx" not in step.command])
        shell(made.machines["a"], f"cais setup worker {POOL}")
        with sftp.server(made.path / "mnt/nas", made.path / "mnt/key", "nas", "192.168.1.1", 2022):
            for machine in made.machines.values():
                shell(machine, f"install -Dm 600 /mnt/key/rclone.conf {RCLONE_CONFIG}")
            yield made


def compose(site, machine, words, **how):
    variables = " ".join(f"{name}={value}" for name, value in site.builder.items())
    return shell(site.machines[machine], f"cd /mnt/shop && {variables} XDG_RUNTIME_DIR=/run cais compose {words}", timeout=LONG_S, **how).stdout


def sql(site, machine, statement):
    return compose(site, machine, f"exec -T db psql -h /tmp -U postgres -Atc '{statement}'").split()


def data_findings(machine):
    report = json.loads(shell(machine, "cais doctor --production --json", check=False).stdout)
    return json.dumps([item["findings"] for item in report["checklist"] if item["name"] in ("data", "backups") and item["state"] != "ok"])


def await_state_off_site(run, place):
    """Wait until the place has all changes so far. Only a further change makes sure that a copy with a later name follows."""
    second = int(time.time()) + 1
    wait_until("the next second has started", lambda: time.time() >= second)
    run("cais keys create marker")
    since = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(second))
    wait_until("a later state is there", lambda: any(file.name.split("-")[2] >= since for file in place.glob("*Z.backup")), bound=LONG_S)


def test_a_database_has_backups_without_a_setting(site, postgres, tmp_path):  # noqa: F811
    project = site.path / "mnt/shop"
    site.builder = write_source(project, tmp_path)
    (project / "page").write_text(SECRET)
    (project / "compose.yaml").write_text(json.dumps({"name": "shop", "volumes": {"files": {}, "data": {}}, "services": {
        "web": {"build": ".", "init": True, "volumes": ["files:/files"]},
        "db": {"image": postgres, "environment": {"POSTGRES_PASSWORD": "long password"}, "volumes": [f"data:{DATA}"], "x-cais-replicated": True}}}))
    compose(site, "a", f"up -d --wait --wait-timeout {LONG_S}")
    compose(site, "a", f"exec -T web sh -c 'echo {SECRET} >/files/kept'")
    sql(site, "a", "create table numbers as select 1 as n")
    wait_until("it has a snapshot", lambda: "only on the managers' machines" in data_findings(site.machines["a"]), bound=LONG_S, every=2)
    assert all(list(site.machines[name].file("/var/lib/cais/manager/vault").glob("*+snapshots/*")) for name in "abc")


def test_one_setting_sends_everything_off_site_encrypted(site):
    a, place = site.machines["a"], site.path / "mnt/nas/cais"
    shell(a, f"cais recovery-key /mnt/key/recovery.key && cais settings set backup-copy=nas:cais backup-rclone-config={RCLONE_CONFIG}")
    wait_until("the doctor finds everything saved", lambda: data_findings(a) == "[]", bound=LONG_S, every=2)
    wait_until("the image is there", lambda: len(list(place.glob("images-*/*.sealed"))) == len(list(a.file("/var/lib/cais/manager/blobs").iterdir())))

    # This commit is newer than the snapshot.
    sql(site, "a", "insert into numbers values (2)")
    uploads = len(list(place.glob("databases-*/*/db-*/snapshots/*")))
    wait_until("an upload has started and ended since", lambda: (sql(site, "a", "create temporary table busy ()"), len(
        list(place.glob("databases-*/*/db-*/snapshots/*"))) >= uploads + 2)[1], bound=LONG_S, every=5)
    assert [file for file in place.rglob("*") if file.is_file() and SECRET.encode() in file.read_bytes()] == []
    assert "left to restore" in shell(a, "cais restore data").stdout, "it leaves a healthy cluster alone"

    page = (guide.GUIDES / "recovery.md").read_text()
    password = re.search(r"    \$ (export RESTIC_PASSWORD=.*)", page)[1]
    assert SECRET in shell(a, f"cd /mnt/key && {password} && restic --no-cache -r /mnt/nas/cais/volumes-*/default/shop_files "
                              "dump latest /shop_files/kept").stdout


def test_a_worker_sends_nothing_to_a_server_whose_key_it_would_not_check(site):
    shown = json.loads(shell(site.machines["a"], "cais volumes show shop_files --json").stdout)["volume"]
    machine = site.machines[shown["copies"][0]["worker"]]
    checked = machine.file(RCLONE_CONFIG).read_text()
    machine.file(RCLONE_CONFIG).write_text(sftp.without_known_hosts(checked))
    assert "rclone would trust any server" in shell(machine, "cais volumes backup shop_files", check=False).stderr
    machine.file(RCLONE_CONFIG).write_text(checked)
    shell(machine, "cais volumes backup shop_files")


def blog(site, machine, words, **how):
    return shell(site.machines[machine], f"cais compose -f /mnt/blog.yaml {words}", timeout=LONG_S, **how).stdout


def test_a_later_project_goes_off_site_with_its_volume_in_the_pool(site):
    a = site.machines["a"]
    (site.path / "mnt/blog.yaml").write_text(json.dumps({"name": "blog", "volumes": {"uploads": {"x-cais-pool": True}}, "services": {
        "web": {"image": "nginx", "init": True, "volumes": ["uploads:/uploads"]}}}))
    blog(site, "a", "up -d --wait")
    blog(site, "a", f"exec -T web sh -c 'echo {SECRET} >/uploads/kept'")
    wait_until("it has a first backup", lambda: "backedUpAt" in json.loads(shell(a, "cais volumes show blog_uploads --json").stdout)["volume"])
    shell(a, "cais volumes backup blog_uploads")
    assert "blog_uploads is still in the pool" in shell(a, "cais restore data").stdout

    await_state_off_site(lambda command: shell(a, command), site.path / "mnt/nas/cais")


def test_three_commands_bring_the_site_back_on_new_machines(site):
    for name in "abc":
        site.machines[name].power_off()
    install, manager, worker, data = guide.steps(guide.GUIDES / "emergencies/all-machines-lost.md")
    follow(site, [install])
    terminal = advice.Terminal(machine=site.machines["e"])
    assert not manager.lacks(terminal.type(manager.command.replace("/mnt/nas/cais", "nas:cais"), succeeds=True))
    follow(site, [worker])
    join = re.search(r"cais setup manager --join .*", shell(site.machines["e"], "cais setup manager").stdout).group()
    for name, zone in ("fb", "gc"):
        shell(site.machines[name], f"apt-get install && {join} --zone {zone} && cais setup worker")
    assert "blog_uploads is in the pool, which no connected worker has" in terminal.follow("then run `cais restore data`.", succeeds=False)
    shell(site.machines["e"], f"cais setup worker {POOL}")
    assert not data.lacks(terminal.type(data.command, succeeds=True))
    assert wait_until("the later project runs on its volume", lambda: blog(site, "e", "exec -T web cat /uploads/kept", check=False),
                      bound=LONG_S, every=1) == f"{SECRET}\n"

    assert sql(site, "e", "select n from numbers order by n") == ["1", "2"]
    assert wait_until("the built image runs on its volume", lambda: compose(site, "e", "exec -T web cat /srv/index.html /files/kept", check=False),
                      bound=LONG_S, every=1) == f"{SECRET}{SECRET}\n"
    assert "5432" in compose(site, "e", "exec -T web sh -c 'nc -w 5 db 5432 </dev/null && echo 5432'")
    assert json.loads(compose(site, "e", "up --json"))["changes"] == []
    wait_until("backups continue", lambda: data_findings(site.machines["e"]) == "[]", bound=LONG_S, every=2)
