"""A worker that is started by hand gives its tasks nothing of its machine, and an upgrade keeps what they use."""
import json
import os
import pathlib
import tempfile

import pytest

import container_images
import harness
import managers
from harness import wait_until
from own_machine import on_a_machine_of_its_own

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


class Cluster(managers.Managers):
    def restart(self, *flags):
        """Start the worker w9 with only these flags. Its tasks keep running."""
        known = self.log("w9").count("worker.registered") if "w9" in self.workers else 0
        if known:
            self.kill_worker("w9")
        self.worker("w9", "--token-file", self.path / "m1" / "worker.token", *flags, runtime=())
        wait_until("it has registered", lambda: self.log("w9").count("worker.registered") > known)

    def upgrade(self):
        """Restart it without flags, on a directory as 0.4.0 leaves it."""
        (self.path / "w9" / "confined").unlink()
        self.restart()

    def start_task(self, script, image="none", volumes=(), **container):
        ecs = self.client("m1")
        ecs.register_task_definition(family="job", networkMode="bridge" if image == "none" else "none", volumes=list(volumes), containerDefinitions=[
            {"name": "main", "image": image, "memory": 64, "command": ["sh", "-ec", script], **container}])
        instances = ecs.list_container_instances()["containerInstanceArns"]
        self.arns.append(wait_until("a start", lambda: ecs.start_task(taskDefinition="job", containerInstances=instances)["tasks"])[0]["taskArn"])
        return self.arns[-1]

    def await_status(self, arn, status):
        return wait_until(status, lambda: next((t for t in self.client("m1").describe_tasks(tasks=[arn])["tasks"] if t["lastStatus"] == status), None))

    def run(self, *script, **how):
        """Return the exit code, or why there is none."""
        task = self.await_status(self.start_task(*script, **how), "STOPPED")
        return task["containers"][0].get("exitCode", task["stoppedReason"])

    def findings(self, *flags):
        """Return what the doctor reports about access to the worker's machine."""
        report = json.loads(self.run_cais("m1", "doctor", "--json", *flags, check=False))
        found = report.get("findings", []) + [each for item in report.get("checklist", []) for each in item.get("findings", [])]
        return str({json.dumps(each) for each in found if each["check"] == "access" and "w9" in each["subject"]} or "")


def in_a_cluster(test):
    def run_test():
        with tempfile.TemporaryDirectory(dir="/tmp") as path:
            os.chmod(path, 0o755)  # The user nobody must reach its working directory.
            cluster = Cluster(pathlib.Path(path))
            cluster.arns = []
            try:
                cluster.bootstrap("m1", "a", "--worker-lost-ms", harness.NEVER_LOST_MS)
                cluster.leader()
                cluster.client("m1").create_cluster()
                test(cluster)
            finally:
                cluster.end()
                harness.kill_tasks(arn.rsplit("/", 1)[1] for arn in cluster.arns)
    on_a_machine_of_its_own(run_test)


def test_plain_processes_are_unprivileged_unless_the_worker_was_upgraded():
    def check(cluster):
        as_nobody = 'test "$(id -u) $(id -G)" = "65534 65534"; touch file'
        cluster.restart("--runtime", "process", "--process-user", "root")
        assert "plain processes as root" in cluster.findings("--production")

        cluster.upgrade()  # It has no task, but those of other workers may move to it.
        cluster.await_status(cluster.start_task("exec sleep 600"), "RUNNING")
        assert (cluster.path / "w9/upgrade.conf").read_text() == "runtime = process\nprocess-user = root\n"
        assert cluster.run("test $(id -u) = 0") == 0
        assert "kept the setting process-user = root" in cluster.findings()

        (cluster.path / "w9/upgrade.conf").unlink()
        cluster.restart("--runtime", "process")
        assert cluster.run(as_nobody) == cluster.run(as_nobody, user="nobody") == 0
        for user in ("root", "1", "nobody:0"):
            assert "process-user is nobody" in cluster.run("true", user=user)
        assert cluster.findings("--production") == ""
        cluster.await_status(cluster.arns[0], "RUNNING")
    in_a_cluster(check)


def test_containers_get_nothing_of_the_machine_except_what_an_upgrade_finds_in_use():
    missing = harness.no_containers() or container_images.missing()
    if missing:
        pytest.skip(missing)

    def check(cluster):
        image, private = (container_images.make_image(cluster.path / name) for name in ("image", "private"))
        (cluster.path / "private").chmod(0o700)

        def mounting(name):
            return {"image": image, "volumes": [{"name": "v", "host": {"sourcePath": f"{cluster.path}/{name}"}}],
                    "mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}]}

        cluster.restart("--allow-host-paths", "all", "--allow-image-paths", "all")
        assert "allow-host-paths includes all" in cluster.findings("--production")
        service = cluster.start_task("exec sleep 600", stopTimeout=2, **mounting("data") | {"image": private})
        cluster.await_status(service, "RUNNING")

        (cluster.path / "w9/confined").unlink()
        for _ in range(2):  # The second start reads what the first has kept.
            cluster.restart("--runtime", "runc")
            assert cluster.run("touch /v/file", **mounting("data") | {"image": private}) == 0
        assert "does not allow" in cluster.run("true", **mounting("m1"))
        for kept in (f"allow-host-paths = {cluster.path}/data", f"allow-image-paths = {cluster.path}/private"):
            assert f"kept the setting {kept}" in cluster.findings()

        (cluster.path / "w9/upgrade.conf").unlink()
        cluster.restart()
        assert "does not allow" in cluster.run("true", **mounting("data"))
        assert "allow-image-paths" in cluster.run("true", image=private) and cluster.run("true", image=image) == 0
        assert "does not allow" in cluster.run("true", image=image, linuxParameters={"capabilities": {"add": ["SYS_ADMIN"]}})
        assert cluster.findings("--production") == ""
        cluster.await_status(service, "RUNNING")
        cluster.client("m1").stop_task(task=service)
        cluster.await_status(service, "STOPPED")
    in_a_cluster(check)
