"""Real containers: their restrictions, how they stop, and that nothing leaks whichever process is killed."""
import contextlib
import io
import json
import os
import pathlib
import random
import resource
import shutil
import signal
import struct
import subprocess
import tarfile

import pytest

import container_images
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc")
JOURNAL = "/run/systemd/journal/socket"


def why_not():
    if os.geteuid() != 0:
        return "containers need root"
    if not shutil.which("crun") and not shutil.which("runc"):
        return "neither crun nor runc is installed: deploy/install-deps"
    return container_images.missing()


pytestmark = [pytest.mark.gate, pytest.mark.skipif(why_not() is not None, reason=str(why_not()))]


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image") / "busybox")


class Tasks:
    """Standalone tasks of one container each."""

    def __init__(self, lab, image, mode="host", **shared):
        self.ecs = lab.client()
        self.ecs.create_cluster()
        self.image = image
        self.shared = {"networkMode": os.environ.get("CAIS_MODE", mode), **shared}

    def run(self, script, count=1, **more):
        definition = {"name": "main", "image": self.image, "memory": 64, "command": ["sh", "-c", script], **more}
        self.ecs.register_task_definition(family="one", containerDefinitions=[definition], **self.shared)
        return [self.place() for _ in range(count)]

    def place(self):
        """Run one more task, once the worker can accept it."""
        placed = wait_until("a place", lambda: self.ecs.run_task(taskDefinition="one")["tasks"])
        return placed[0]["taskArn"]

    def describe(self, arns):
        return [harness.Task(task) for task in self.ecs.describe_tasks(tasks=arns)["tasks"]]

    def wait(self, arns, status):
        def there():
            tasks = self.describe(arns)
            return tasks if all(task.status == status for task in tasks) else None
        return wait_until(f"{len(arns)} tasks {status}", there, every=0.05)

    def stop(self, arns):
        for arn in arns:
            self.ecs.stop_task(task=arn)
        return self.wait(arns, "STOPPED")


@pytest.fixture
def tasks(lab, image):
    return Tasks(lab, image)


def test_the_sample_service_serves_from_containers(lab, image):
    definition = json.loads(harness.SAMPLE.read_text())
    definition["containerDefinitions"][0]["image"] = image
    ecs = lab.client()
    ecs.create_cluster()
    ecs.register_task_definition(**definition)
    ecs.create_service(serviceName="web", taskDefinition="web", desiredCount=2)
    served = lab.wait_serving(2)
    ecs.update_service(service="web", desiredCount=0)
    wait_until("the service's tasks are gone", lambda: not lab.tasks())
    assert len({task.address for task in served}) == 2


def test_containers_get_the_settings_of_their_definition(lab, tmp_path):
    script = """id -u; cat /tmp/seed /from-host/file; touch /from-host/new || touch /new || echo kept
                ls /dev/fuse; cat /proc/sys/net/core/somaxconn; ulimit -n; hostname; ps | grep -c 'docker-ini[t]'
                stat -f -c %b /dev/shm; grep -E 'CapEff|NoNewPrivs|Seccomp:' /proc/self/status
                echo more >/tmp/more"""
    reader = "until test -s /tmp/more; do sleep 0.02; done; cat /tmp/more"
    image = container_images.make_image(tmp_path / "image", layers=[container_images.layer({"tmp/seed": "of the image\n"})])
    host = tmp_path / "host"
    host.mkdir()
    (host / "file").write_text("the machine's\n")
    container = {"name": "main", "image": image, "memory": 64, "command": ["sh", "-c", script], "user": "www", "hostname": "quay",
                 "ulimits": [{"name": "nofile", "softLimit": 77, "hardLimit": 88}], "readonlyRootFilesystem": True,
                 "systemControls": [{"namespace": "net.core.somaxconn", "value": "99"}], "essential": False,
                 "linuxParameters": {"initProcessEnabled": True, "sharedMemorySize": 9, "devices": [{"hostPath": "/dev/fuse"}]},
                 "mountPoints": [{"sourceVolume": "ours", "containerPath": "/tmp"},
                                 {"sourceVolume": "host", "containerPath": "/from-host", "readOnly": True}]}
    other = {"name": "other", "image": image, "memory": 64, "command": ["sh", "-c", reader], "volumesFrom": [{"sourceContainer": "main"}]}
    ecs = lab.client()
    ecs.create_cluster()
    made = ecs.register_task_definition(family="all", containerDefinitions=[container, other], volumes=[
        {"name": "ours"}, {"name": "host", "host": {"sourcePath": str(host)}}])
    assert {"name": "cais.runtime", "value": "runc"} in made["taskDefinition"]["requiresAttributes"]
    arns = [task["taskArn"] for task in ecs.run_task(taskDefinition="all")["tasks"]]
    task = Tasks(lab, image).wait(arns, "STOPPED")[0]
    assert task.raw["createdAt"] <= task.raw["pullStartedAt"] <= task.raw["pullStoppedAt"] <= task.raw["startedAt"]
    assert {c["imageDigest"] for c in task.raw["containers"]} == {container_images.digest_of(image)}
    assert lab.output(task.id, "other.stdout") == "more\n", task.raw
    assert lab.output(task.id).split("\n") == [
        "1000", "of the image", "the machine's", "kept", "/dev/fuse", "99", "77", "quay", "1", "2304",
        "CapEff:\t0000000000000000", "NoNewPrivs:\t0", "Seccomp:\t2", ""]


def test_the_layers_of_an_image_are_one_to_a_container(tasks, lab, tmp_path):
    """The user comes from the topmost passwd file, and files that an upper layer deletes are not copied to volumes."""
    layers = [container_images.layer({"etc/passwd": "app:x:7:8::/:/bin/sh\n", "srv/low": "", "srv/gone": ""}, {"volume": "srv"}, ["etc", "srv"]),
              container_images.layer({"srv/high": "", "srv/.wh.gone": ""}, folders=["srv"])]
    container = {"name": "main", "image": container_images.make_image(tmp_path / "image", layers=layers), "memory": 64, "user": "app",
                 "command": ["sh", "-c", "id -u; id -g; ls /srv; ls /volume"],
                 "mountPoints": [{"sourceVolume": "ours", "containerPath": "/volume"}]}
    tasks.ecs.register_task_definition(family="one", networkMode="none", containerDefinitions=[container], volumes=[{"name": "ours"}])
    task = tasks.wait([tasks.place()], "STOPPED")[0]
    assert lab.output(task.id).split() == ["7", "8", "high", "low", "high", "low"], task.raw


def test_volumes_of_an_image_are_the_tasks(tasks, lab, tmp_path):
    """They start with the image's files, are writable on a read-only root, and are shared by volumesFrom in any order."""
    layers = [container_images.layer({"data/seed": "of the image\n", "data/named/hidden": ""}, folders=["data", "data/named"])]
    image = container_images.make_image(tmp_path / "image", {"Volumes": {"/data/": {}, "/other": {}}}, layers)
    common = {"image": image, "memory": 32}
    reader = {"name": "reader", **common, "volumesFrom": [{"sourceContainer": "writer"}],
              "command": ["sh", "-c", "until test -e /data/named/last; do sleep 0.02; done; cat /data/seed /data/more; ls /data/named /other"]}
    writer = {"name": "writer", **common, "readonlyRootFilesystem": True, "essential": False, "mountPoints": [{"sourceVolume": "v", "containerPath": "/data/named"}],
              "command": ["sh", "-c", "touch /no; echo more >/data/more && touch /other/too /data/named/last"]}
    tasks.ecs.register_task_definition(family="one", containerDefinitions=[reader, writer], volumes=[{"name": "v"}])
    task = tasks.wait([tasks.place()], "STOPPED")[0]
    assert lab.output(task.id, "reader.stdout").split("\n") == [
        "of the image", "more", "/data/named:", "hidden", "last", "", "/other:", "too", ""], task.raw
    assert "Read-only file system" in lab.output(task.id, "writer.stderr")
    wait_until("they are gone with the task", lambda: not (lab.directory / "w1" / "tasks" / task.id / "volumes").exists())


def test_containers_of_a_task_share_a_volume_in_memory(tasks, lab, image):
    common = {"image": image, "memory": 32, "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}
    writer = {"name": "writer", **common, "essential": False, "command": ["sh", "-c", "echo there >/v/word && mv /v/word /v/done"]}
    reader = {"name": "reader", **common, "command": ["sh", "-c", "until test -e /v/done; do sleep 0.02; done; cat /v/done; df -P /v | tail -1"]}
    memory = {"scope": "task", "driverOpts": {"type": "tmpfs", "device": "tmpfs", "o": "size=1m"}}
    tasks.ecs.register_task_definition(family="one", containerDefinitions=[reader, writer], volumes=[{"name": "v", "dockerVolumeConfiguration": memory}])
    task = tasks.wait([tasks.place()], "STOPPED")[0]
    said = lab.output(task.id, "reader.stdout").split()
    assert said[0] == "there" and said[2] == "1024" and said[-1] == "/v", task.raw
    wait_until("it is gone with the task", lambda: not (lab.directory / "w1" / "tasks" / task.id / "volumes").exists())
    assert task.id not in pathlib.Path("/proc/self/mountinfo").read_text()


def test_variables_are_as_docker_has_them(tasks, lab, tmp_path):
    """The image's variables override Cais's defaults."""
    image = container_images.make_image(tmp_path / "image", {"Env": ["PATH=/bin", "PORT=3000", "MINE=image"]})
    arns = tasks.run("echo $HOST $PORT $PORT_9102 $MINE $HOSTNAME $HOME $TERM", image=image, user="1000", pseudoTerminal=True,
                     environment=[{"name": "MINE", "value": "definition"}], portMappings=[{"containerPort": 9102}, {"containerPort": 3000}])
    task = tasks.wait(arns, "STOPPED")[0]
    assert lab.output(task.id).split()[1:] == ["3000", "9102", "definition", os.uname().nodename, "/srv", "xterm"], task.raw


def test_a_cluster_switches_host_and_port_off(tasks, lab):
    cluster = tasks.ecs.describe_clusters()["clusters"][0]["clusterArn"]
    with pytest.raises(tasks.ecs.exceptions.InvalidParameterException, match="on or off"):
        tasks.ecs.tag_resource(resourceArn=cluster, tags=[{"key": "cais:listen-variables", "value": "no"}])
    tasks.ecs.tag_resource(resourceArn=cluster, tags=[{"key": "cais:listen-variables", "value": "off"}])
    try:
        task = tasks.wait(tasks.run("echo $HOST $PORT $AWS_EXECUTION_ENV; wget -qO- $ECS_CONTAINER_METADATA_URI/task",
                                    portMappings=[{"containerPort": 9102}]), "STOPPED")[0]
    finally:
        tasks.ecs.untag_resource(resourceArn=cluster, tagKeys=["cais:listen-variables"])
    variables, metadata = lab.output(task.id).split("\n", 1)
    assert (variables, json.loads(metadata)["Family"]) == ("AWS_ECS_EC2", "one")


def test_limits_and_file_capabilities_are_as_in_docker(lab, tmp_path):
    layer, net_raw = io.BytesIO(), struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)
    with tarfile.open(fileobj=layer, mode="w", format=tarfile.PAX_FORMAT) as tar, open(container_images.BUSYBOX, "rb") as program:
        entry = tar.gettarinfo(arcname="grep", fileobj=program)
        entry.pax_headers = {"SCHILY.xattr.security.capability": net_raw.decode()}
        tar.addfile(entry, program)
    tasks = Tasks(lab, container_images.make_image(tmp_path / "image", layers=[layer.getvalue()]), "none", memory="128", cpu="512")
    script = """ulimit -n; ulimit -s; /grep CapEff /proc/self/status; cd /sys/fs/cgroup
                cat memory.max || cat memory/memory.limit_in_bytes; cat cpu.max || cat cpu/cpu.cfs_quota_us"""
    tasks.ecs.register_task_definition(family="one", **tasks.shared, containerDefinitions=[{
        "name": "main", "image": tasks.image, "user": "1000", "command": ["sh", "-c", script],
        "ulimits": [{"name": "stack", "softLimit": -1, "hardLimit": -1}]}])
    task = tasks.wait([tasks.place()], "STOPPED")[0]
    open_files = min(65535, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    assert lab.output(task.id).split()[:6] == [str(open_files), "unlimited", "CapEff:", "0000000000002000", str(128 << 20), "50000"], task.raw


def test_a_limit_that_cannot_be_granted_is_named(tasks):
    task = tasks.wait(tasks.run("true", ulimits=[{"name": "nofile", "softLimit": 1, "hardLimit": 2**31 - 1}]), "STOPPED")[0]
    assert f"nofile is above the worker's own limit of {resource.getrlimit(resource.RLIMIT_NOFILE)[1]}" in task.raw["containers"][0]["reason"]


def test_a_volume_that_cannot_be_mounted_is_named(lab, image, tmp_path):
    tasks = Tasks(lab, image, "none", volumes=[{"name": "users", "host": {"sourcePath": f"{tmp_path}/missing"}}])
    task = tasks.wait(tasks.run("true", mountPoints=[{"sourceVolume": "users", "containerPath": "/etc/passwd"}]), "STOPPED")[0]
    assert f"volume users ({tmp_path}/missing on the host, which is created as a directory" in task.raw["containers"][0]["reason"]


@pytest.mark.parametrize("name", ["--help", "tasks"])
def test_a_containers_name_is_neither_an_option_nor_a_file_of_its_control_group(tasks, name):
    arns = tasks.run("exec sleep 600", name=name, stopTimeout=0, healthCheck={"command": ["CMD", "true"], "interval": 5})
    task = wait_until("a result", lambda: [task for task in tasks.describe(arns) if task.status == "STOPPED" or task.raw["healthStatus"] != "UNKNOWN"])[0]
    assert task.raw["healthStatus"] == "HEALTHY", task.raw
    tasks.stop(arns)


def test_a_tmpfs_does_not_remount_a_read_only_volume(lab, image, tmp_path):
    """The runtime would pass `remount` to the kernel, which applies it to the host's file system."""
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "test", tmp_path], check=True)
    try:
        tasks = Tasks(lab, image, volumes=[{"name": "v", "host": {"sourcePath": str(tmp_path)}}])
        tmpfs = {"containerPath": "/v/.", "size": 7, "mountOptions": ["remount", "rw"]}
        arns = tasks.run("touch /v/written", mountPoints=[{"sourceVolume": "v", "containerPath": "/v", "readOnly": True}], linuxParameters={"tmpfs": [tmpfs]})
        task = tasks.wait(arns, "STOPPED")[0]
        assert (os.listdir(tmp_path), shutil.disk_usage(tmp_path).total) == ([], 1 << 20)
        assert "mount option remount" in task.raw["containers"][0]["reason"]
    finally:
        subprocess.run(["umount", "--lazy", tmp_path], check=True)


def test_a_deployment_runs_one_image(tasks, lab, tmp_path):
    """The tag moves while the service runs. Later tasks use the first task's image; a new deployment resolves the tag again."""
    image = container_images.make_image(tmp_path / "live")
    before, ecs = container_images.digest_of(image), tasks.ecs
    ecs.register_task_definition(family="live", networkMode="host", containerDefinitions=[
        {"name": "main", "image": image, "memory": 16, "command": ["sleep", "600"]}])

    def call(operation, **request):  # These are newer than the client.
        return lab.post(json.dumps(request), "AmazonEC2ContainerServiceV20141113." + operation)[1]

    def run(digest, **more):
        ecs.update_service(service="live", **more)
        wait_until(f"both have {digest}", lambda: [
            task.raw["containers"][0].get("imageDigest") for task in lab.tasks(service="live") if task.status == "RUNNING"] == [digest] * 2)
        newest = call("ListServiceDeployments", service="live")["serviceDeployments"][0]["targetServiceRevisionArn"]
        revision = call("DescribeServiceRevisions", serviceRevisionArns=[newest])["serviceRevisions"][0]
        assert revision["containerImages"] == [{"containerName": "main", "image": image, "imageDigest": digest}]
    ecs.create_service(serviceName="live", taskDefinition="live", desiredCount=1)
    wait_until("it runs", lambda: [task.status for task in lab.tasks(service="live")] == ["RUNNING"])
    shutil.rmtree(tmp_path / "live")
    container_images.make_image(tmp_path / "live", {"Env": ["PATH=/bin", "NEXT=1"]})
    run(before, desiredCount=2)
    run(container_images.digest_of(image), forceNewDeployment=True)
    ecs.delete_service(service="live", force=True)


def test_a_task_with_a_missing_image_reports_a_pull_error(tasks):
    task = tasks.wait(tasks.run("exit 0", image="oci:/nothing"), "STOPPED")[0].raw
    assert task["stopCode"] == "TaskFailedToStart"
    assert task["stoppedReason"].startswith("CannotPullContainerError: manifest for oci:/nothing not found: ")


def test_a_health_check_leaves_the_images_files_writable(tasks):
    """The image's files are still writable after a health check has entered the container."""
    script = "until test -e /tmp/checked; do sleep 0.02; done; echo >>/etc/passwd && rm /etc/group && exit 7"
    checked = tasks.run(script, healthCheck={"command": ["CMD", "touch", "/tmp/checked"]})
    assert tasks.wait(checked, "STOPPED")[0].raw["containers"][0]["exitCode"] == 7


def test_a_health_check_is_the_containers_user(tasks):
    script = "until test -s /tmp/checked; do sleep 0.02; done; exit $(cat /tmp/checked)"
    checked = tasks.run(script, user="33", healthCheck={"command": ["CMD-SHELL", "id -u >/tmp/checked"]})
    assert tasks.wait(checked, "STOPPED")[0].raw["containers"][0]["exitCode"] == 33


@pytest.mark.parametrize("mode", ["host", "bridge"])
def test_no_container_becomes_the_owner_of_the_machines_null_device(lab, image, mode):
    """crun 1.8 gives its standard streams to the container's user. Other tests run released versions, so root need not be the owner."""
    tasks, script = Tasks(lab, image, mode), "until test -s /tmp/checked; do sleep 0.02; done; cat && echo >/dev/null"
    checked = tasks.run(script, user="4321", healthCheck={"command": ["CMD-SHELL", "id -u >/tmp/checked"]})
    assert tasks.wait(checked, "STOPPED")[0].raw["containers"][0]["exitCode"] == 0
    assert os.stat("/dev/null").st_uid % 65536 != 4321  # A user namespace starts at a multiple of that.


def test_a_task_over_its_memory_limit_is_killed_without_its_neighbour(tasks):
    neighbour = tasks.run("exec sleep 600")
    hog = tasks.run("exec busybox tail /dev/zero", memory=16)
    container = tasks.wait(hog, "STOPPED")[0].raw["containers"][0]
    assert container["exitCode"] == 137
    assert container["reason"] == "OutOfMemoryError: Container killed due to memory usage"
    assert tasks.wait(neighbour, "RUNNING")
    tasks.stop(neighbour)


def test_a_fork_bomb_is_contained(tasks, lab):
    """The loop is in a subshell, because a shell exits when it cannot fork."""
    bomb = tasks.run("(while sleep 600 & do :; done); exec sleep 600", memory=512, stopTimeout=2)
    task = tasks.wait(bomb, "RUNNING")[0]
    log = lab.directory / "w1" / "tasks" / task.id / "main.stderr.log"
    wait_until("it cannot fork any more", lambda: "can't fork" in log.read_text())
    assert tasks.wait(tasks.run("exit 0"), "STOPPED")[0].raw["containers"][0]["exitCode"] == 0
    assert tasks.describe(bomb)[0].status == "RUNNING"
    tasks.stop(bomb)


def test_a_task_that_ignores_sigterm_is_killed_after_its_stop_timeout(tasks, lab):
    deaf = tasks.run("trap '' TERM; echo; while :; do sleep 0.1; done", stopTimeout=2)
    task = tasks.wait(deaf, "RUNNING")[0]
    wait_until("it has set its trap", lambda: lab.output(task.id))
    task = tasks.stop(deaf)[0]
    assert task.raw["containers"][0]["exitCode"] == 137
    assert (task.raw["stoppedAt"] - task.stopping).total_seconds() >= 2


@pytest.mark.skipif(not os.access(JOURNAL, os.W_OK), reason="systemd's journal does not run here: tests/vm/run")
def test_lines_are_found_in_the_journal(tasks):
    arns = tasks.run("echo out; echo err >&2", logConfiguration={"logDriver": "journald"})
    task = tasks.wait(arns, "STOPPED")[0]

    def found(*fields):
        said = subprocess.run(["journalctl", "--output=json", f"CAIS_TASK_ID={task.id}", *fields], stdout=subprocess.PIPE, text=True, check=True)
        entries = [json.loads(line) for line in said.stdout.splitlines()]
        return {(entry["MESSAGE"], entry["PRIORITY"], entry["SYSLOG_IDENTIFIER"]) for entry in entries}
    wait_until("both lines are there", lambda: found("CONTAINER_NAME=main") == {("out", "6", "main"), ("err", "3", "main")})
    assert not found("CONTAINER_NAME=other")


@pytest.mark.skipif(os.path.exists(JOURNAL), reason="this machine has a journal")
def test_a_journald_log_notes_that_the_machine_has_no_journal(tasks, lab):
    task = tasks.wait(tasks.run("echo err >&2", logConfiguration={"logDriver": "journald"}), "STOPPED")[0]
    said = lab.run_cais("logs", task.id, "--stderr", "--dir", lab.directory)
    assert "this machine has no journal: the lines are only here]\nerr\n" in said.stdout + said.stderr


# ---- cleanup after processes are killed

def test_containers_outlive_their_agent(tasks, lab):
    arns = tasks.run("exec sleep 600")
    before = lab.identities(tasks.wait(arns, "RUNNING"))
    lab.cais("kill", "w1")
    lab.cais("start", "w1")
    wait_until("the agent is back", lambda: lab.workers()["w1"]["state"] == "running")
    assert lab.identities(tasks.wait(arns, "RUNNING")) == before
    assert tasks.stop(arns)[0].raw["stopCode"] == "UserInitiated"


def leftovers(lab, ids):
    """Return what stopped tasks have left behind: processes, control groups, networks, mounts, files."""
    live = harness.processes_of_tasks()
    found = [f"process {pid}" for task in ids for pid, _ in live.get(task, ())]
    found += [str(path) for path in harness.paths_below("/sys/fs/cgroup") if path.name.startswith("cais-") and path.name[5:] in ids]
    found += [str(path) for path in harness.paths_below("/run/cais") if path.name[:32] in ids]
    for path in harness.paths_below("/run/cais/users"):
        with contextlib.suppress(FileNotFoundError):  # The tasks of other test files come and go.
            found += [str(path)] if os.readlink(path)[-32:] in ids else []
    found += [line for line in pathlib.Path("/proc/self/mounts").read_text().splitlines() if str(lab.directory) in line]
    found += [str(path) for path in (lab.directory / "w1" / "tasks").glob("*/*")
              if path.parent.name in ids and path.name in ("containers", "runtime", "volumes")]
    return found


def supervisors(lab):
    """Return the processes that supervise, prepare or clean up tasks."""
    found = [line.split()[0] for line in harness.processes_naming(str(lab.directory / "w1" / "tasks"))]
    return [int(pid) for pid in found]


def print_supervisors(lab):
    """Show where the supervisors and their children wait. The next test may kill them."""
    for pid in map(str, supervisors(lab)):
        subprocess.run(["ps", "-ww", "-o", "pid,ppid,pgid,stat,pending,wchan:24,args", "--pid", pid, "--ppid", pid], check=False)
    for log in (lab.directory / "w1" / "tasks").glob("*/shim.log"):
        subprocess.run(["tail", "--verbose", log], check=False)


def kill_one(lab, rng):
    """The agent, or one of the processes below it."""
    pids = supervisors(lab)
    if not pids or rng.random() < 0.3:
        lab.cais("kill", "w1")
        lab.cais("start", "w1")
        return
    try:
        os.kill(rng.choice(pids), signal.SIGKILL)
    except ProcessLookupError:
        pass


@pytest.mark.parametrize("shared", [{"mode": "host"}, {"mode": "bridge"}, {"mode": "bridge", "pidMode": "task"}])
def test_random_process_kills_leave_no_container_resources_behind(lab, image, shared):
    """Covers tasks with and without a user namespace, and tasks with a process that holds their shared namespaces."""
    tasks = Tasks(lab, image, **shared)
    rng = random.Random(int(os.environ.get("CAIS_SEED", "7")))
    ids = set()

    def round_of_kills():
        arns = tasks.run(rng.choice(("exec sleep 600", "exit 0", "sleep 0.1")), count=3)
        ids.update(arn.rsplit("/", 1)[1] for arn in arns)
        for _ in range(2):
            wait_until("a moment", lambda: rng.random() < 0.2, every=0.01)
            kill_one(lab, rng)
        for arn in arns:
            tasks.ecs.stop_task(task=arn)
        kill_one(lab, rng)
        try:
            tasks.wait(arns, "STOPPED")
        except AssertionError:
            print_supervisors(lab)
            raise
        return False

    for _ in range(int(os.environ.get("CAIS_KILL_ROUNDS", "4"))):
        round_of_kills()
    try:
        wait_until("nothing is left", lambda: not leftovers(lab, ids))
    except AssertionError:
        print(*leftovers(lab, ids), sep="\n")
        print_supervisors(lab)
        raise


@pytest.mark.parametrize("restarts_agent", [False, True])
def test_nothing_is_left_of_a_task_whose_spec_is_damaged(lab, image, restarts_agent):
    tasks = Tasks(lab, image, "bridge", volumes=[{"name": "v", "dockerVolumeConfiguration": {"scope": "task", "driverOpts": {"type": "tmpfs"}}}])
    arns = tasks.run("exec env -i sleep 600", mountPoints=[{"sourceVolume": "v", "containerPath": "/v"}])
    task = tasks.wait(arns, "RUNNING")[0]
    directory = lab.directory / "w1" / "tasks" / task.id
    if restarts_agent:
        lab.cais("kill", "w1")
    (directory / "spec").write_bytes(b"")
    for line in harness.processes_naming(str(directory)):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(line.split()[0]), signal.SIGKILL)
    if restarts_agent:
        lab.cais("start", "w1")
    tasks.wait(arns, "STOPPED")
    assert not leftovers(lab, {task.id})


def test_the_leak_checker_is_not_among_the_processes_to_kill(tmp_path):
    if not harness.is_sanitized():
        pytest.skip("the build is not sanitized")

    def list_during_leak_check():
        """Return None if the check was over too soon."""
        with subprocess.Popen([harness.CAIS, "task", "down", tmp_path]) as program:
            children = pathlib.Path(f"/proc/{program.pid}/task/{program.pid}/children")
            while program.poll() is None:
                for checker in children.read_text().split():
                    with contextlib.suppress(ProcessLookupError, FileNotFoundError):
                        os.kill(int(checker), signal.SIGSTOP)
                        listed = [int(line.split()[0]) for line in harness.processes_naming(str(tmp_path))]
                        was_running = pathlib.Path(f"/proc/{checker}/cmdline").read_bytes()
                        os.kill(int(checker), signal.SIGCONT)
                        if was_running:
                            return program.pid, listed
        return None

    pid, listed = wait_until("a leak check is under way", list_during_leak_check)
    assert listed == [pid]
