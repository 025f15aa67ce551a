"""A worker's encryption at rest is enabled, rekeyed and disabled while its tasks run, and keeps secrets off its disk."""
import contextlib
import json
import signal
import subprocess

import container_images
import pytest

import harness
import managers

SECRET, VARIABLE, PASSWORD = "correct-horse-battery-staple", "variable-of-a-task-definition", "password-of-the-registry"
TEXTS = (SECRET, VARIABLE, PASSWORD, "PRIVATE KEY")
WITHOUT = container_images.missing() or harness.no_containers()


class Cluster(managers.Managers):
    """m1, and w1 with tasks."""

    def __init__(self, path, *flags):
        super().__init__(path)
        self.path.mkdir()
        self.flags = flags
        self.bootstrap("m1", "a", "--worker-lost-ms", 3600000)  # However long the agent is away, its tasks stay.
        self.leader()
        self.ecs = self.client("m1")
        self.ecs.create_cluster()
        self.client("m1", service="secretsmanager").create_secret(Name="db", SecretString=SECRET)

    def agent(self, *flags):
        """Start the worker's agent, or restart it gracefully. Its tasks keep running."""
        if "w1" in self.workers:
            self.workers["w1"].send_signal(signal.SIGTERM)
            self.workers.pop("w1").wait(harness.HANG_S)
        before = (self.path / "w1.log").read_text().count("worker.registered") if (self.path / "w1.log").exists() else 0
        self.worker("w1", "--token-file", self.path / "m1" / "worker.token", *self.flags, *flags)
        harness.wait_until("it is registered", lambda: self.log("w1").count("worker.registered") > before)

    def run(self, family, *before, **container):
        """Run a task of one container, and others that it waits for."""
        container = {"name": "main", "image": "any", "memory": 32, "command": ["sleep", "1000"],
                     "environment": [{"name": "A", "value": VARIABLE}], "secrets": [{"name": "DB", "valueFrom": "db"}], **container}
        self.ecs.register_task_definition(family=family, containerDefinitions=[*before, container])
        task = harness.Task(harness.wait_until("there is room", lambda: self.ecs.run_task(taskDefinition=family)["tasks"])[0])
        if not before:
            self.wait_running(task)
        return task

    def wait_running(self, task):
        harness.wait_until(f"{task} runs", lambda: self.described(task)["lastStatus"] == "RUNNING")

    def described(self, task):
        return self.ecs.describe_tasks(tasks=[task.arn])["tasks"][0]

    def main_process(self, task):
        """Return the process that has the variable in its environment, according to the kernel."""
        found = [pid for pid, _ in harness.processes_of_tasks().get(task.id, ())
                 if harness.environment_of(pid)[0].get("A") == VARIABLE]
        return max(found, default=None)

    def found(self):
        """Return which strings are in the raw bytes of the worker's files, outside its images directory."""
        directory = self.path / "w1"
        contents = []
        for each in harness.paths_below(directory):
            if each.is_file() and not each.is_symlink() and directory / "images" not in each.parents:
                with contextlib.suppress(FileNotFoundError):  # The files of the OCI runtime's test run are temporary.
                    contents.append(each.read_bytes())
        assert contents
        return {text for text in TEXTS if any(text.encode() in each for each in contents)}

    def stop_all(self):
        """ListTasks omits a task as soon as it is told to stop, which is before its worker receives the order."""
        tasks = [harness.Task(self.ecs.stop_task(task=arn)["task"]) for arn in self.ecs.list_tasks()["taskArns"]]
        harness.wait_until("all have ended", lambda: all(self.described(task)["lastStatus"] == "STOPPED" for task in tasks))

    def end(self):
        try:
            if "w1" in self.workers:
                self.stop_all()
        finally:
            super().end()

    close = end

    def enter(self, task, container, *words):
        """Return the output of a command that is executed in this container."""
        return subprocess.run([harness.CAIS, "exec", "--dir", self.path / "m1", "-c", container, task.id, "--", *words], check=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, timeout=harness.HANG_S).stdout


@pytest.fixture
def keys(tmp_path):
    made = [tmp_path / name for name in ("first.key", "second.key")]
    for each in made:
        each.write_text(f"a passphrase for {each.name}\n")
    return made


def refused(cluster, *flags):
    """Return the output of an agent that refuses to start."""
    cluster.workers["w1"].send_signal(signal.SIGTERM)
    cluster.workers.pop("w1").wait(harness.HANG_S)
    cluster.worker("w1", *cluster.flags, *flags)
    assert cluster.workers.pop("w1").wait(harness.HANG_S) != 0
    return cluster.log("w1").splitlines()[-1]


def go_through(cluster, task, task_options, keys, meanwhile=lambda: None):
    """Enable encryption, change the key and disable it while the task runs. It has no secrets, so its files start on the disk."""
    first, second = keys
    cluster.run("secret")
    assert cluster.found() == {VARIABLE, "PRIVATE KEY"}
    process = cluster.main_process(task)

    cluster.agent()  # With its own key.
    assert not cluster.found()
    cluster.agent("--disk-key", first)
    assert not cluster.found()
    assert process and cluster.main_process(task) == process
    meanwhile()
    assert not cluster.found()

    assert "this key does not open" in refused(cluster, "--disk-key", second)
    assert "is encrypted: start this worker with its key" in refused_again(cluster)
    cluster.agent("--disk-key", second, "--old-disk-key", first)
    new = cluster.run("new")
    assert cluster.main_process(new) and not cluster.found()
    second.write_text("a passphrase that comes later\n")
    cluster.workers["w1"].send_signal(signal.SIGHUP)
    harness.wait_until("its key is changed", lambda: "disk.key_changed" in cluster.log("w1"))
    cluster.agent("--disk-key-command", f"cat {second}")
    assert cluster.main_process(new) and not cluster.found()

    cluster.ecs.stop_task(task=new.arn)
    harness.wait_until("it has ended", lambda: cluster.described(new)["lastStatus"] == "STOPPED")
    assert not cluster.found()
    cluster.agent("--disk-key", second, "--decipher")
    assert not (cluster.path / "w1" / "disk.key").exists()
    assert cluster.main_process(task) == process
    assert cluster.main_process(cluster.run("plain-again", **task_options)) and VARIABLE in cluster.found()


def refused_again(cluster):
    cluster.worker("w1", *cluster.flags)
    assert cluster.workers.pop("w1").wait(harness.HANG_S) != 0
    return cluster.log("w1")


def test_processes(tmp_path, keys):
    with contextlib.closing(Cluster(tmp_path / "c", "--runtime", "process")) as cluster:
        cluster.agent("--decipher")
        go_through(cluster, cluster.run("sleeps", secrets=[]), {"secrets": []}, keys)


@pytest.mark.slow
@pytest.mark.skipif(WITHOUT is not None, reason=str(WITHOUT))
def test_containers_are_started_and_entered_later(tmp_path, keys):
    with container_images.Registry(tmp_path / "registry", user="u", password=PASSWORD) as registry, \
            contextlib.closing(Cluster(tmp_path / "c", "--runtime", "runc", "--insecure-registry", registry.address)) as cluster:
        public = {"image": container_images.make_image(tmp_path / "image"), "secrets": []}
        image = registry.push(public["image"], "busybox:v1")
        cluster.client("m1", service="secretsmanager").create_secret(
            Name="registry", SecretString=json.dumps({"username": "u", "password": PASSWORD}))
        cluster.agent("--decipher")
        login = {"image": image, "repositoryCredentials": {"credentialsParameter": "registry"}}
        run = cluster.run
        cluster.run = lambda family, *before, **more: run(family, *before, **more or login)
        task = cluster.run("sleeps", **public)
        gate = {"name": "gate", "memory": 32, "essential": False, "command": ["sh", "-c", "until test -e /go; do sleep 0.1; done"]}
        late = cluster.run("late", {**gate, **public}, **public, dependsOn=[{"containerName": "gate", "condition": "SUCCESS"}])
        harness.wait_until("the gate is closed", lambda: [each["lastStatus"] for each in cluster.described(late)["containers"]
                                                          if each["name"] == "gate"] == ["RUNNING"])

        def meanwhile():
            assert f"A={VARIABLE}" in cluster.enter(task, "main", "env")
            cluster.enter(late, "gate", "touch", "/go")
            cluster.wait_running(late)
            assert cluster.main_process(late)
        go_through(cluster, task, public, keys, meanwhile)


@pytest.mark.slow
def test_a_stopped_lab_leaves_no_private_files_in_memory(fresh_lab):
    for _ in range(2):  # The worker starts again without them, as after a reboot.
        fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1")
        memory = (fresh_lab.directory / "w1/memory").resolve()
        harness.wait_until("the load balancer node is configured", (memory / "certificates/configuration").exists)
        fresh_lab.cais("down")
        assert not memory.exists()
