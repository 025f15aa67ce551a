"""Shared volumes in a lab, their jobs, and a description of a directory tree that knows nothing of Cais."""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import signal
import stat
import time

import harness
from harness import wait_until

ALONE = {"minimumHealthyPercent": 0, "maximumPercent": 100}
# It continues the numbers in data/count, and prints each once it is written.
COUNTER = """trap exit TERM; touch data/count; n=$(wc -l <data/count)
             while :; do n=$((n + 1)); echo $n >>data/count; echo $n; sleep 0.05; done"""
# It appends lines that no other task writes to data/lines, and prints each once it is written.
APPENDER = """trap exit TERM; n=0
              while :; do n=$((n + 1)); echo busy:$CAIS_TASK_ID:$n >>data/lines || exit; echo busy:$CAIS_TASK_ID:$n; sleep 0.05; done"""


def contents(root):
    """Return path -> everything that a copy must preserve."""
    found, names, root = {}, {}, root.resolve()
    for path in [root, *sorted(harness.paths_below(root))]:
        info, name = path.lstat(), str(path.relative_to(root))
        found[name] = {"mode": oct(info.st_mode), "owner": (info.st_uid, info.st_gid), "same as": names.setdefault(info.st_ino, name)}
        if stat.S_ISLNK(info.st_mode):
            found[name]["target"] = os.readlink(path)
        else:
            found[name] |= {"time": info.st_mtime_ns, "attributes": {key: os.getxattr(path, key) for key in os.listxattr(path)}}
        if stat.S_ISREG(info.st_mode):
            found[name]["digest"] = hashlib.sha256(path.read_bytes()).hexdigest()
    return found


def pause(seconds):
    """Let a job run for this long before a fault. It is the fault's time, not a wait for something."""
    time.sleep(seconds)


class Volume:
    """A shared volume, and a task definition of the same name whose container mounts it at `data`.

    Without `standby` it has no standby copy, so it is moved with rsync, and a drain leaves it behind.
    """

    def __init__(self, lab, name, image=None, command=COUNTER, standby=False):
        self.lab, self.name, self.ecs = lab, name, lab.client()
        self.ecs.create_cluster()
        self.ecs.register_task_definition(
            family=name, **({"networkMode": "none"} if image else {}),
            volumes=[{"name": name, "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True,
                                                                  "labels": {"cais.standby": "on" if standby else "off"}}}],
            containerDefinitions=[{"name": "main", "image": image or "none", "memory": 64, "stopTimeout": 120, "command": ["sh", "-c", command],
                                   "mountPoints": [{"sourceVolume": name, "containerPath": "/data"}]}])

    def create(self):
        """Let a task create the directory and end. Return the directory."""
        task = self.ecs.run_task(taskDefinition=self.name, overrides={"containerOverrides": [{"name": "main", "command": ["true"]}]})["tasks"][0]
        wait_until("the task has ended", lambda: self.ecs.describe_tasks(tasks=[task["taskArn"]])["tasks"][0]["lastStatus"] == "STOPPED")
        return self.path()

    def serve(self):
        """Run the definition as a service, which the volume holds. Return the directory."""
        self.ecs.create_service(serviceName=self.name, taskDefinition=self.name, desiredCount=1, deploymentConfiguration=ALONE)
        self.task()
        return self.path()

    def task(self, other_than=None):
        """Return the id of the service's running task, once it has printed something."""
        def running():
            tasks = self.lab.tasks(self.ecs, service=self.name)
            return next((task.id for task in tasks if task.status == "RUNNING" and task.id != other_than and self.printed(task.id)), None)
        return wait_until(f"a task of {self.name} runs", running)

    def printed(self, task):
        return wait_until("the task's log", lambda: [log.read_text() for log in self.lab.directory.glob(f"w*/*/{task}/main.stdout.log")])[0].split()

    def printed_by_all(self):
        """Return the lines of all tasks that have run APPENDER."""
        def lines(log):
            with contextlib.suppress(FileNotFoundError):  # An ended task's log is moved.
                return re.findall(r"^(busy:\S+)\n", log.read_text(), re.M)
            return []
        return {line for log in self.lab.directory.glob("w*/*/*/main.stdout.log") for line in lines(log)}

    def stop_serving(self):
        self.ecs.delete_service(service=self.name, force=True)

    def run(self, command, *words, succeeds=True):
        """Run `cais volumes COMMAND NAME …`, and return its errors and its output."""
        done = self.lab.run_cais("volumes", command, self.name, *words, "--dir", self.lab.directory, timeout=harness.HANG_S)
        assert (done.returncode == 0) == succeeds, done.stderr + done.stdout
        return done.stderr + done.stdout

    def show(self):
        def described():
            done = self.lab.run_cais("volumes", "show", self.name, "--json", "--dir", self.lab.directory)
            return done.returncode == 0 and json.loads(done.stdout)["volume"]
        return wait_until(f"{self.name} is described", described)

    def copies(self):
        """Return worker -> state."""
        return {copy["worker"]: copy["state"] for copy in self.show().get("copies", [])}

    def worker(self):
        """Return the only worker whose copy is present."""
        present = wait_until("a copy is present", lambda: [worker for worker, state in self.copies().items() if state == "present"])
        assert len(present) == 1, present
        return present[0]

    def others(self):
        return sorted(set(self.lab.workers()) - {self.worker()})

    def path(self, worker=None):
        return self.lab.directory / (worker or self.worker()) / "volumes" / self.name

    def wait_for_step(self, step):
        return wait_until(f"the step {step}", lambda: (job := self.show().get("job", {})).get("step") == step and job)

    def wait_for_end(self):
        """Return the last job, once none is in progress."""
        return wait_until("the job has ended", lambda: "job" not in (shown := self.show()) and shown["lastJob"])

    def wait_until_tidy(self):
        """Wait until the volume's only directory is that of its present copy, and no job has left files."""
        worker = self.worker()
        wait_until("one copy is left", lambda: self.copies() == {worker: "present"})
        wait_until("one directory is left", lambda: list(self.lab.directory.glob(f"w*/volumes/{self.name}")) == [self.path(worker)])
        wait_until("the job's files are deleted", lambda: not list(self.lab.directory.glob("w*/volumes/.jobs/*")))


def kill_steps(lab, worker):
    """SIGKILL the processes that have a job's directory on this worker open, other than its agent."""
    jobs, agent = f"{lab.directory / worker}/volumes/.jobs/", lab.workers()[worker]["pid"]
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if int(process.name) != agent and os.readlink(process / "fd" / "3").startswith(jobs):
                os.kill(int(process.name), signal.SIGKILL)
