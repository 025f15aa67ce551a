"""Services of volume_writer.py in a lab, and the faults that they go through."""
import collections
import json
import os
import pathlib
import shutil
import signal

import container_images
import harness
import volume_writer
from harness import wait_until

LAB = ("--workers", "3", "--runtime", "runc")
Line = collections.namedtuple("Line", "kind number time")


def missing(engine="sqlite"):
    """Return why standby copies or the engine cannot be tried here, or None."""
    if os.geteuid() != 0 or "btrfs" not in pathlib.Path("/proc/filesystems").read_text():
        return "snapshots need root and btrfs"
    return container_images.missing() or harness.no_containers() or next((f"{program} is not installed" for program in ("btrfs", volume_writer.ENGINES[engine][1]) if not shutil.which(program)), None)


def image_of(lab):
    """Return an image for the programs in the machine's /usr."""
    path = lab.directory.parent / "writer-image"
    if not path.exists():
        container_images.make_image(path, {"Env": ["PATH=/bin:/usr/bin:/usr/sbin"]}, [container_images.layer(
            {"writer.py": pathlib.Path(volume_writer.__file__).read_text()}, {"lib": "usr/lib", "lib64": "usr/lib64"})])
    return f"oci:{path}:latest"


class Writer:
    """A service with default settings, whose task has the volumes NAME-data and NAME-log."""

    def __init__(self, lab, name, engine="sqlite", **tags):
        self.lab, self.name, self.ecs = lab, name, lab.client()
        self.journal = lab.directory.parent / "journals" / name
        self.volumes = [f"{name}-data", f"{name}-log"]
        self.journal.parent.mkdir(exist_ok=True)
        self.journal.touch()
        self.ecs.create_cluster()
        shared = {"scope": "shared", "autoprovision": True}
        self.ecs.register_task_definition(
            family=name, networkMode="none",
            volumes=[*({"name": each, "dockerVolumeConfiguration": shared} for each in self.volumes),
                     {"name": "usr", "host": {"sourcePath": "/usr"}}, {"name": "journal", "host": {"sourcePath": str(self.journal)}}],
            containerDefinitions=[{"name": "main", "image": image_of(lab), "memoryReservation": 32,
                                   "command": ["/usr/bin/python3", "/writer.py", engine, "/journal"],
                                   "mountPoints": [{"sourceVolume": each, "containerPath": "/" + each.split("-")[-1], "readOnly": each == "usr"}
                                                   for each in (*self.volumes, "usr", "journal")]}])
        self.ecs.create_service(serviceName=name, taskDefinition=name, desiredCount=1,
                                tags=[{"key": "cais:" + key.replace("_", "-"), "value": value} for key, value in tags.items()])

    def cais(self, *words):
        done = self.lab.run_cais(*words, "--dir", self.lab.directory)
        assert done.returncode == 0, done.stderr + done.stdout
        return done.stdout

    def show(self, index=0):
        done = self.lab.run_cais("volumes", "show", self.volumes[index], "--json", "--dir", self.lab.directory)
        return json.loads(done.stdout)["volume"] if done.returncode == 0 else {}

    def copies(self, index=0):
        return {copy["worker"]: copy["state"] for copy in self.show(index).get("copies", [])}

    def worker(self):
        return next(worker for worker, state in self.copies().items() if state == "present")

    def standby(self):
        return self.show()["standbyCopy"]["worker"]

    def lines(self):
        text = self.journal.read_text()
        assert "damaged" not in text, f"{self.name}: {text[text.index('damaged'):][:300]}"
        return [Line(kind, int(number), float(time)) for kind, number, time in map(str.split, text[:text.rfind("\n") + 1].splitlines())]

    def starts(self):
        """Return, for each start but the first: the commits that it lacks, their seconds, and the seconds without a commit."""
        lines, found = self.lines(), []
        for at, line in enumerate(lines):
            if line.kind == "opened" and at > 0:
                before = lines[at - 1]
                lost = before.number - line.number
                first_lost = next(each for each in reversed(lines[:at]) if each.number <= line.number + 1) if lost > 0 else before
                found.append((max(lost, 0), before.time - first_lost.time, line.time - before.time))
        return found

    def wait_writing(self):
        count = len(self.lines())
        wait_until(f"{self.name} commits", lambda: any(line.kind == "committed" for line in self.lines()[count + 1:]))

    def wait_copied(self):
        """Wait until the standby copy has a commit from after this call."""
        self.wait_writing()
        since = self.lines()[-1].time

        def is_copied(shown):
            return shown.get("standby") == "current" and shown["standbyCopy"]["currentAt"] > since and "job" not in shown
        wait_until(f"{self.name} has a current standby copy", lambda: all(is_copied(self.show(index)) for index in (0, 1)), every=0.25)

    def wait_moved(self, worker):
        wait_until(f"{self.name} has left {worker}", lambda: all(
            "job" not in self.show(index) and self.copies(index).get(worker) != "present" for index in (0, 1)))
        self.wait_writing()

    def drain(self):
        worker = self.worker()
        self.cais("workers", "drain", worker)
        self.wait_moved(worker)
        self.cais("workers", "activate", worker)

    def shut_down(self):
        """Shut its worker down as systemd would, and start it again."""
        worker = self.worker()
        os.kill(self.lab.workers()[worker]["pid"], signal.SIGPWR)
        wait_until(f"{worker} is started", lambda: not self.lab.workers()[worker].get("pid") and
                   self.lab.cais("start", worker, check=False).returncode == 0)
        self.wait_moved(worker)

    def cut_power(self):
        """Return the name of its worker, once the managers have lost it."""
        worker = self.worker()
        self.lab.cais("inject", "outage", worker)
        wait_until(f"{worker} is lost", lambda: any((copy["worker"], copy["workerState"]) == (worker, "lost") for copy in self.show()["copies"]))
        return worker

    def remove_old_copies(self):
        for index, volume in enumerate(self.volumes):
            for worker in [worker for worker, state in self.copies(index).items() if state == "superseded"]:
                # It fails while a worker that has just returned still stops its tasks. The order stands.
                self.lab.run_cais("volumes", "remove", volume, "--worker", worker, "--yes", "--dir", self.lab.directory)
                wait_until("the old copy is gone", lambda: worker not in self.copies(index))

    def stop(self):
        self.ecs.delete_service(service=self.name, force=True)
        wait_until("no task uses the volumes", lambda: not any(copy["userCount"] for copy in self.show()["copies"]))


def wait_all_back(lab):
    lab.cais("heal")
    wait_until("all workers take tasks", lambda: all(worker["connected"] and worker["status"] == "ACTIVE" for worker in json.loads(
        harness.Lab.run_cais("workers", "list", "--json", "--dir", lab.directory).stdout or '{"workers": [{"connected": false}]}')["workers"]))
