"""An exclusive service whose task appends to a file that all workers share, and a checker of that file.

The checker knows nothing of Cais. Each line is the id of the task that wrote it, and O_APPEND puts the lines in the order of
their writes. So two tasks have overlapped if an id appears again after another one has.
"""
import contextlib
import itertools
import os
import pathlib
import signal

import harness
from harness import wait_until

# The writer is a child of the main process, and ignores SIGTERM. It pauses without starting a process.
WRITE = 'while :; do echo "$CAIS_TASK_ID" >> {0}/lines; read -t 0.02 <> {0}/pause; done'
MAIN = "(trap '' TERM; {}) & wait"


def overlaps(lines):
    """Return the ids that wrote again after another task had written."""
    turns = [writer for writer, _ in itertools.groupby(lines)]
    return sorted({writer for writer in turns if turns.count(writer) > 1})


class Writer:
    """The service `name`, in containers if the lab runs them and `image` is given."""

    def __init__(self, lab, name, lease=None, image=None):
        self.lab, self.name, self.ecs = lab, name, lab.client()
        self.shared = lab.directory / "file-systems" / f"fs-{name}"
        self.shared.mkdir(parents=True)
        self.shared.chmod(0o777)
        os.mkfifo(self.shared / "pause")
        (self.shared / "lines").touch()
        for path in self.shared.iterdir():
            path.chmod(0o666)
        container = {"name": "main", "memory": 32, "stopTimeout": 2}
        if image:
            container |= {"image": image, "command": ["sh", "-c", MAIN.format(WRITE.format("/shared"))],
                          "mountPoints": [{"sourceVolume": "shared", "containerPath": "/shared"}]}
            more = {"volumes": [{"name": "shared", "efsVolumeConfiguration": {"fileSystemId": f"fs-{name}"}}], "networkMode": "none"}
        else:
            container |= {"image": "none", "command": ["bash", "-c", MAIN.format(WRITE.format(self.shared))]}
            more = {}
        self.ecs.create_cluster()
        self.ecs.register_task_definition(family=name, containerDefinitions=[container], **more)
        tags = {"cais:exclusive": "on"} | ({"cais:lease": str(lease)} if lease else {})
        self.ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1,
                                tags=[{"key": key, "value": value} for key, value in tags.items()])

    def lines(self):
        return (self.shared / "lines").read_text().split()

    def last(self):
        """The id in the last line, and the size of the file."""
        with open(self.shared / "lines", "rb") as file:
            size = file.seek(0, os.SEEK_END)
            file.seek(max(0, size - 33))
            return file.read(32).decode(), size

    def wait_writing(self, other_than=None, every=0.1):
        """Wait until a task writes, and return its id."""
        _, before = self.last()

        def writer():
            task, size = self.last()
            return size > before and task != other_than and task
        return wait_until(f"a task other than {other_than} writes", writer, every=every)

    def wait_running(self):
        """Wait until the managers know that the writing task runs, and return its id and its worker's name."""
        def running():
            task = self.wait_writing()
            return self.describe(task)["lastStatus"] == "RUNNING" and (task, self.directory(task).parts[-3])
        return wait_until("the writer is RUNNING", running)

    def wait_for_workers(self):
        arns = self.ecs.list_container_instances()["containerInstanceArns"]
        wait_until("all workers are connected", lambda: all(
            each["agentConnected"] for each in self.ecs.describe_container_instances(containerInstances=arns)["containerInstances"]))

    def describe(self, task):
        return self.ecs.describe_tasks(tasks=[task])["tasks"][0]

    def directory(self, task):
        return wait_until(f"the directory of {task}", lambda: list(self.lab.directory.glob(f"w*/*/{task}")))[0]

    def kill(self, task, name, number=signal.SIGKILL):
        """Signal the task's supervisor ("cais-shim") or guard ("lease-guard"), if it still has one."""
        for line in harness.processes_naming(f"cais shim {self.directory(task)}"):
            with contextlib.suppress(OSError):
                if pathlib.Path(f"/proc/{line.split()[0]}/comm").read_text().strip() == name:
                    os.kill(int(line.split()[0]), number)

    def delete(self):
        self.ecs.delete_service(service=self.name, force=True)
        wait_until("the service is gone", lambda: self.lab.service(self.name, self.ecs)["status"] == "INACTIVE")
