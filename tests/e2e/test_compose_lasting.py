"""A compose service lasts as a Docker container does: restarts, its host name, anonymous volumes, and its image."""
import json
import shutil
import subprocess

import pytest

import advice
import compose
import container_images
import harness
import released
from harness import wait_until

LAB = ("--managers", "1", "--workers", "3", "--runtime", "runc")
INJECTS_FAULTS = True
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))
# Spares `up` the wait that proves a task without checks. Checks this frequent can fail several times while a container exits.
HEALTHY = {"test": "true", "interval": "200ms", "retries": 100}
CRASHES_ON_REQUEST = "sh -c 'trap exit TERM; echo >>/starts; until rm /crash 2>/dev/null; do sleep 0.1; done; exit 1'"


@pytest.fixture
def project(lab, tmp_path):
    made = compose.Project(lab, tmp_path / "app", IMAGE=f"oci:{tmp_path}/image:latest")
    move_tag(made, 1)
    yield made
    made.run("down", "--volumes")
    assert compose.inventory(lab) == [] and compose.volumes(lab) == []
    assert lab.client().list_task_definitions(status="INACTIVE")["taskDefinitionArns"] == []


def move_tag(project, version, volumes=()):
    """Give the tag another image. As in a registry, the earlier ones stay."""
    new = project.path.parent / "new"
    container_images.make_image(new, {"Cmd": ["sleep", "1000"], "Env": ["PATH=/bin", f"VERSION={version}"], "Volumes": dict.fromkeys(volumes, {})})
    shutil.copytree(new, project.path.parent / "image", dirs_exist_ok=True)
    shutil.rmtree(new)


def box(**keys):
    return {"image": "$IMAGE", "healthcheck": HEALTHY, **keys}


def counted(name, then, **keys):
    """A service that counts its starts in the file of its name."""
    return {"image": "$IMAGE", "command": f"sh -c 'echo >>/runs/{name}; {then}'", "volumes": ["runs:/runs"], **keys}


def runs(project, name):
    return int(project.shell("db", f"wc -l </runs/{name}") or 0)


def condition(project, service):
    return json.loads(project.run("ps", "--json", service))["services"][0]


def has_ended(project, service):
    found = condition(project, service)
    return found["desiredCount"] == 0 and found["settled"] and found


def test_a_crashed_program_is_restarted_in_place_and_its_image_s_volume_lasts(lab, project):
    move_tag(project, 1, ["/var/state"])
    project.write({"queue": box(command=CRASHES_ON_REQUEST, volumes=["/scratch"], environment=["LOG"])})
    assert not any("loses" in warning for warning in project.up()["warnings"])
    first = project.ids("queue")
    project.shell("queue", "hostname >/var/state/name; echo kept >/scratch/x; touch /crash")
    wait_until("the second start", lambda: project.shell("queue", "wc -l </starts") == "2")
    assert project.up()["changes"] == [] and project.ids("queue") == first
    project.variables["LOG"] = "debug"
    project.up()
    assert project.ids("queue") != first
    assert project.shell("queue", "hostname; cat /var/state/name /scratch/x").split() == ["queue", "queue", "kept"]


def test_a_program_that_exits_with_0_is_not_run_again(project):
    project.write({"db": box(volumes=["runs:/runs"], restart="no"), "seed": counted("seed", "true", depends_on=["db"]),
                   "late": counted("late", "test $$(wc -l </runs/late) = 3")}, volumes={"runs": None})
    project.up()
    assert project.up()["changes"] == []
    assert [runs(project, name) for name in ("seed", "late")] == [1, 3]
    assert "completed" in project.run("ps", "seed")


def versioned(project, **keys):
    project.write({"migrate": {"image": "$IMAGE", "command": "sh -c 'echo $$VERSION >>/data/schema'", "volumes": ["data:/data"]},
                   "app": box(environment=["LOG"], volumes=["data:/data"], depends_on={"migrate": {"condition": "service_completed_successfully"}},
                              **keys)}, volumes={"data": None})


def versions(project):
    """That of the code, and those of the migrations that have run."""
    return project.shell("app", "echo $VERSION; cat /data/schema").split()


@pytest.mark.slow
def test_an_image_stays_until_it_is_pulled_and_then_its_job_is_repeated(project):
    versioned(project)
    project.up()
    assert project.up("--pull", "always")["changes"] == []
    move_tag(project, 2)
    project.variables["LOG"] = "debug"
    project.up()
    assert versions(project) == ["1", "1"]
    versioned(project, pull_policy="always")
    project.up()
    assert versions(project) == ["2", "1", "2"]
    move_tag(project, 3)
    project.write({"new": box(volumes=["data:/data"])}, volumes={"data": None})  # The service app stays, as an orphan.
    project.up()
    assert project.shell("new", "echo $VERSION") == "2"


@pytest.mark.slow
def test_an_image_stays_through_new_deployments_and_down(lab, project):
    versioned(project)
    project.up()
    move_tag(project, 2)
    first = project.ids("app")
    lab.client().update_service(service="app-app", forceNewDeployment=True)
    wait_until("a new task", lambda: project.ids("app") - first and project.shell("app", "echo $VERSION"))
    assert versions(project) == ["1", "1"]
    project.up("--force-recreate")
    assert versions(project) == ["1", "1", "1"]
    project.run("down")
    assert compose.inventory(lab) == []
    versioned(project, pull_policy="daily")
    project.up()
    assert versions(project) == ["1"] * 4
    project.run("down")
    versioned(project, pull_policy="every_1s")
    project.up()
    assert versions(project) == ["2", "1", "1", "1", "2"] and project.up()["changes"] == []


@pytest.mark.slow
def test_a_service_that_waited_for_a_failed_job_gets_the_job_s_image(project):
    project.write({"migrate": {"image": "$IMAGE", "command": "test ${READY:-}"},
                   "app": box(depends_on={"migrate": {"condition": "service_completed_successfully"}})})
    assert "exit code 1" in project.fails()
    move_tag(project, 2)
    project.variables["READY"] = "yes"
    project.up()
    assert project.shell("app", "echo $VERSION") == "1"


@pytest.mark.slow
def test_restart_policies_count_as_in_docker(project):
    def fails_later(name, **keys):
        return counted(name, "until test -e /runs/go; do sleep 0.1; done; exit 3", **keys)
    project.write({"db": box(volumes=["runs:/runs"]), "never": fails_later("never", restart="no"),
                   "twice": fails_later("twice", restart="on-failure:2"),
                   "swarm": fails_later("swarm", deploy={"restart_policy": {"condition": "on-failure", "max_attempts": 1}}),
                   "again": counted("again", "sleep 1", restart="unless-stopped"),
                   "job": counted("job", "test $$(wc -l </runs/job) = 2", restart="on-failure", deploy={"mode": "replicated-job"})},
                  volumes={"runs": None})
    project.up()
    project.shell("db", "touch /runs/go")
    for name, count in {"never": 1, "twice": 3, "swarm": 2}.items():
        ended = wait_until(f"{name} has ended", lambda name=name: has_ended(project, name))
        assert runs(project, name) == count and ended["condition"] == "FAILING" and "exit code 3" in ended["problems"][0]["text"]
    assert runs(project, "again") > 2 and runs(project, "job") == 2
    assert "the restart policy allows no replacement" in project.fails()  # `up` starts what has failed.
    wait_until("the second start", lambda: runs(project, "never") == 2)


@pytest.mark.slow
def test_a_version_that_keeps_crashing_is_rolled_back(project):
    project.write({"a": {"image": "$IMAGE", "restart": "always"}})
    project.up()
    first = project.ids("a")
    project.write({"a": {"image": "$IMAGE", "restart": "always", "command": "sh -c 'sleep 1; echo broken >&2; exit 1'"}})
    errors = project.fails()
    assert "is rolled back" in errors and "exit code 1: broken" in errors
    wait_until("only the old task runs", lambda: project.ids("a") == first)


def test_only_the_file_can_ask_for_several_writers(lab, project):
    def tags(service):
        described = lab.client().describe_services(services=[f"app-{service}"], include=["TAGS"])["services"][0]
        return {tag["key"]: tag["value"] for tag in described["tags"]}

    def scale(service):
        return lab.run_cais("services", "scale", f"app-{service}", "2", "--dir", lab.directory).stderr

    services = {"db": box(volumes=["own:/own"]), "php": box(volumes=["site:/site", "/data"]), "web": box(volumes=["site:/site"], scale=2)}
    project.write(services, volumes={"own": None, "site": None})
    project.up()
    assert [tags(name)["cais:volumes"] for name in services] == ["hold", "share", "share"]
    assert "cais:volumes=share" in scale("db") and "the anonymous volume" in scale("php")

    project.write({**services, "web": box(volumes=["site:/site:ro"]), "db": {**services["db"], "x-cais-failover": "1m"}},
                  volumes={"own": None, "site": None})
    before = project.ids("db")
    project.up()
    assert [tags(name)["cais:volumes"] for name in services] == ["hold"] * 3
    assert tags("db")["cais:failover-after"] == "60" and project.ids("db") != before
    assert project.up()["changes"] == []


@pytest.mark.slow
def test_volumes_follow_the_image_and_pin_only_who_has_them(lab, project):
    move_tag(project, 1, ["/a", "/b"])
    services = {"one": box(), "named": box(volumes=["named:/a"], tmpfs="/b"), "free": box(volumes=["/c"], **{"x-cais-stateless": True}),
                "many": box(scale=2)}
    project.write(services, volumes={"named": None})
    assert [warning.split()[0] for warning in project.up()["warnings"] if "a VOLUME" in warning] == ["many", "many"]
    assert len(compose.volumes(lab)) == 3 and project.up()["changes"] == []
    project.shell("one", "echo old >/a/x; echo old >/b/x")
    project.run("down")
    project.up()
    assert project.shell("one", "cat /a/x /b/x").split() == ["old", "old"]
    move_tag(project, 2, ["/a", "/c"])
    assert "one: /b no longer shows the data" in str(project.up("--pull", "always")["importantNotes"])
    assert project.shell("one", "echo $VERSION; cat /a/x /b/x; ls -d /c").split() == ["2", "old", "/c"]
    assert project.up()["changes"] == []
    assert "each would get an empty /a" in project.fails("--scale", "one=2")
    project.write({**services, "one": box(**{"x-cais-stateless": True})}, volumes={"named": None})
    project.up("--scale", "one=2")
    project.write(services, volumes={"named": None})
    assert len({lab.run_cais("exec", "--dir", lab.directory, task.id, "--", "hostname").stdout for task in project.tasks("one")}) == 2
    project.up()
    assert project.shell("one", "hostname; cat /a/x").split() == ["one", "old"]
    project.shell("named", "echo old >/a/x")
    project.up("--renew-anon-volumes")
    assert (project.shell("one", "ls /a; echo end"), project.shell("named", "cat /a/x")) == ("end", "old")


@pytest.mark.slow
def test_replicas_are_refused_after_down_while_the_image_s_volume_exists(project):
    move_tag(project, 1, ["/db"])
    project.write({"db": box()})
    project.up()
    project.run("down")
    assert "each would get an empty /db" in project.fails("--scale", "db=2")
    project.run("down", "--volumes")
    project.up("--scale", "db=2", "--dry-run")


@pytest.mark.slow
def test_an_unchanged_up_warns_of_a_service_that_has_just_crashed(project):
    project.write({"a": box(command=CRASHES_ON_REQUEST)})
    assert project.up()["importantNotes"] == []
    project.shell("a", "touch /crash")
    wait_until("it runs again", lambda: (found := condition(project, "a")).get("lastError") and found["condition"] == "STEADY")
    assert "a: runs now, but has failed recently" in str(project.up()["importantNotes"])


@pytest.mark.slow
def test_renewing_a_service_s_volumes_spares_its_dependencies(project):
    project.write({"db": box(volumes=["/data"]), "web": box(volumes=["/data"], depends_on=["db"])})
    project.up()
    first = project.ids("db")
    for name in ("db", "web"):
        project.shell(name, "touch /data/old")
    project.up("-V", "web")
    assert [project.shell(name, "ls /data; echo end").split() for name in ("db", "web")] == [["old", "end"], ["end"]]
    assert project.ids("db") == first
    assert "each would get an empty /data" in project.fails("--scale", "db=2")


@pytest.mark.slow
def test_a_reader_keeps_the_volume_of_a_writer_in_a_disabled_profile(project):
    (project.path / "certs").mkdir()
    (project.path / "certs/cert").write_text("old\n")
    reader = {"web": box(volumes=["./certs:/certs:ro"])}
    project.write({**reader, "renew": {"image": "$IMAGE", "command": "sh -c 'echo new >/out/cert'", "volumes": ["./certs:/out"], "profiles": ["tools"]}})
    project.run("run", "renew")
    assert not any("no service writes" in note for note in project.up()["notes"])
    assert project.shell("web", "cat /certs/cert") == "new"
    project.write(reader)
    assert any("no service writes" in note for note in project.up()["importantNotes"])
    assert project.shell("web", "cat /certs/cert") == "old"


@pytest.mark.slow
def test_an_image_stays_through_a_rollback_and_down(project):
    project.write({"a": box()})
    project.up()
    other = project.path.parent / "other"
    container_images.make_image(other, {"Cmd": ["false"], "Env": ["PATH=/bin"]})
    project.write({"a": {"image": f"oci:{other}:latest", "restart": "always"}})
    assert "is rolled back" in project.fails()
    project.run("down")
    move_tag(project, 2)
    project.write({"a": box()})
    project.up()
    assert project.shell("a", "echo $VERSION") == "1"


@pytest.mark.slow
def test_a_task_writes_nothing_until_up_has_given_it_its_image_s_volumes(lab, project):
    move_tag(project, 1, ["/state"])
    project.write({"db": box(scale=0)})
    project.up()
    lab.client().update_service(service="app-db", desiredCount=1)
    wait_until("it waits", lambda: [task for task in project.tasks("db") if task.status == "PENDING" and "/state" in
                                    lab.client().describe_tasks(tasks=[task.arn])["tasks"][0]["containers"][0].get("reason", "")])
    project.write({"db": box()})
    project.up()
    assert len(compose.volumes(lab)) == 1 and [task.status for task in project.tasks("db")] == ["RUNNING"]


@pytest.mark.slow
def test_after_a_power_cut_only_what_may_restart_runs_again(lab, project):
    move_tag(project, 1, ["/state"])
    project.write({"db": box(volumes=["runs:/runs"]), "seed": counted("seed", "true"),
                   "never": box(restart="no", **{"x-cais-stateless": True})},
                  volumes={"runs": None})
    project.up()
    move_tag(project, 2)
    project.shell("db", "echo kept >/state/x; busybox sync")
    first = project.ids("db")
    for zone in {project.tasks(name)[0].zone for name in ("db", "never")}:
        worker = f"w{harness.ZONES.index(zone) + 1}"
        lab.cais("kill", "--tasks", worker)
        wait_until("it is lost", lambda: not all(each["agentConnected"] for each in lab.client().describe_container_instances(
            containerInstances=lab.client().list_container_instances()["containerInstanceArns"])["containerInstances"]))
        lab.cais("start", worker)
    wait_until("the data", lambda: project.ids("db") - first and project.shell("db", "hostname; echo $VERSION; cat /state/x").split() == ["db", "1", "kept"])
    wait_until("never has ended", lambda: has_ended(project, "never"))
    assert runs(project, "seed") == 1 and project.up()["changes"] == ["never: starting"]


def deploy_with(version, project):
    move_tag(project, 1, ["/state"])
    for name in ("site/index.html", "conf/app.conf", "app.env", "key"):
        (project.path / name).parent.mkdir(exist_ok=True)
        (project.path / name).write_text("A=1\n")
    project.write({
        "web": box(command="httpd -f -h /srv", ports=["$PORT:80"], volumes=["./site:/srv:ro", "./conf:/conf", "/anonymous"], restart="always",
                   env_file="app.env", secrets=["key"], stop_signal="SIGINT", pull_policy="missing", container_name="front", user="www",
                   healthcheck={**HEALTHY, "interval": "1s", "retries": 30}, networks=["default", "back"], extra_hosts=["far:192.0.2.7"],
                   depends_on={"migrate": {"condition": "service_completed_successfully"}}),
        "db": box(volumes=["data:/data:ro", "./missing:/more"], restart="on-failure:3", expose=[5432], networks={"back": {"aliases": ["sql"]}}),
        "agent": box(deploy={"mode": "global"}),
        "migrate": {"image": "$IMAGE", "command": "true"},
        "seed": {"image": "$IMAGE", "command": "sh -c 'echo row >>/data/rows'", "volumes": ["data:/data"], "restart": "no"},
    }, volumes={"data": None}, networks={"back": None}, secrets={"key": {"file": "key"}})
    subprocess.run([released.program(version), "compose", "up"], cwd=project.path, check=True, timeout=10 * harness.HANG_S,
                   env={name: str(value) for name, value in project.variables.items()})
    move_tag(project, 2)


def test_a_project_of_the_previous_release_is_not_restarted(lab, project):
    deploy_with(released.PREVIOUS.name, project)
    before = [project.ids(name) for name in ("web", "db", "agent")], compose.inventory(lab)
    assert project.up()["changes"] == project.up("--upgrade")["changes"] == []
    assert ([project.ids(name) for name in ("web", "db", "agent")], compose.inventory(lab)) == before
    assert project.shell("db", "cat /data/rows") == "row"


@pytest.mark.slow
def test_a_project_with_the_rules_of_0_3_0_keeps_its_images_and_data(lab, project):
    deploy_with("0.3.0", project)
    before = [project.ids(name) for name in ("web", "db", "agent")], compose.inventory(lab)
    project.shell("db", "echo kept >/more/x")
    errors = project.fails()
    assert "web: the upgrade would lose the data in /anonymous" in errors and "db: the upgrade would lose the data in /state" in errors, errors
    assert ([project.ids(name) for name in ("web", "db", "agent")], compose.inventory(lab)) == before
    lab.client().update_service(service="app-web", desiredCount=0)
    terminal = advice.Terminal(lab.directory, cwd=project.path, IMAGE=project.variables["IMAGE"], PORT=str(project.variables["PORT"]))
    terminal.cais("compose up")
    terminal.follow("the rest with `cais services scale")
    project.up()
    assert project.shell("db", "hostname; echo $VERSION; cat /more/x").split() == ["db", "1", "kept"]
    assert project.up()["changes"] == []
