"""One setting sends a site's data off site, and docs/guides/emergencies/all-machines-lost.md brings it back on new machines.

The tests share one site, and run in order.
"""
import json
import re
import shutil

import pytest

import advice
import databases
import guide
import machines
from guide import follow, shell
from harness import wait_until
from test_compose_database import DATA, postgres  # noqa: F401
from test_compose_images import write_source

MISSING = machines.missing() or databases.missing() or (not shutil.which("buildah") and "no buildah")
pytestmark = [pytest.mark.slow, pytest.mark.skipif(bool(MISSING), reason=str(MISSING))]

SECRET = "a-word-that-nobody-may-read"
LONG_S = 600


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with guide.site(tmp_path_factory.mktemp("site"), "abcefg") as made:
        for folder in ("nas/cais", "key", "shop"):
            (made.path / "mnt" / folder).mkdir(mode=0o700, parents=True)
        for machine in made.machines.values():
            machine.run("mount", "--bind", made.path / "mnt", "/mnt")
        follow(made, [step for step in guide.steps() if step.machine and "nginx" not in step.command])
        yield made


def compose(site, machine, words, **how):
    variables = " ".join(f"{name}={value}" for name, value in site.builder.items())
    return shell(site.machines[machine], f"cd /mnt/shop && {variables} XDG_RUNTIME_DIR=/run cais compose {words}", timeout=LONG_S, **how).stdout


def sql(site, machine, statement):
    return compose(site, machine, f"exec -T db psql -h /tmp -U postgres -Atc '{statement}'").split()


def data_findings(machine):
    report = json.loads(shell(machine, "cais doctor --production --json", check=False).stdout)
    return json.dumps([item["findings"] for item in report["checklist"] if item["name"] in ("data", "backups") and item["state"] != "ok"])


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
    shell(a, "cais recovery-key /mnt/key/recovery.key && cais settings set backup-copy=/mnt/nas/cais")
    wait_until("the doctor finds everything saved", lambda: data_findings(a) == "[]", bound=LONG_S, every=2)
    wait_until("the image is there", lambda: len(list(place.glob("images-*/*.sealed"))) == len(list(a.file("/var/lib/cais/manager/blobs").iterdir())))

    # This commit is newer than the snapshot and than the backup of the state.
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


def test_three_commands_bring_the_site_back_on_new_machines(site):
    for name in "abc":
        site.machines[name].power_off()
    install, manager, worker, data = guide.steps(guide.GUIDES / "emergencies/all-machines-lost.md")
    follow(site, [install])
    terminal = advice.Terminal(machine=site.machines["e"])
    assert not manager.lacks(terminal.type(manager.command, succeeds=True))
    follow(site, [worker])
    join = re.search(r"cais setup manager --join .*", shell(site.machines["e"], "cais setup manager").stdout).group()
    for name, zone in ("fb", "gc"):
        shell(site.machines[name], f"apt-get install && {join} --zone {zone} && cais setup worker")
    assert not data.lacks(terminal.follow("then run `cais restore data`."))

    assert sql(site, "e", "select n from numbers order by n") == ["1", "2"]
    assert wait_until("the built image runs on its volume", lambda: compose(site, "e", "exec -T web cat /srv/index.html /files/kept", check=False),
                      bound=LONG_S, every=1) == f"{SECRET}{SECRET}\n"
    assert "5432" in compose(site, "e", "exec -T web sh -c 'nc -w 5 db 5432 </dev/null && echo 5432'")
    assert json.loads(compose(site, "e", "up --json"))["changes"] == []
    wait_until("backups continue", lambda: data_findings(site.machines["e"]) == "[]", bound=LONG_S, every=2)
