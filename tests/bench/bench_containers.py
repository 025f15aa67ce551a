"""Containers: how much longer one takes to start than with the bare OCI runtime, and how many start per second."""
import concurrent.futures
import contextlib
import ctypes
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import time

import common
import container_images
import harness

ROUNDS = common.size(31, 1)
BURST = common.size(100, 2)
CLONE_NEWNS, MS_REC, MS_PRIVATE, MNT_DETACH = 0x20000, 0x4000, 0x40000, 2
SCRIPT = ["sleep", "600"]


def run(rounds):
    common.need_containers()
    result = {}
    for name in ("crun", "runc"):
        program = shutil.which(name)
        if program:
            result |= {f"{name}_{what}": value for what, value in with_runtime(program, rounds or ROUNDS).items()}
        else:
            common.leave_out(f"not run with {name}, which is not installed")
    return result


def with_runtime(program, rounds):
    os.environ["CAIS_OCI_RUNTIME"] = program
    os.environ["CAIS_IMAGE_PULL"] = "once"
    with common.running_lab("containers", "--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "runc") as lab:
        tasks = Tasks(lab, container_images.make_image(lab.directory / "image"))
        first = tasks.run()[0]
        with contextlib.closing(Bare(program, lab, first)) as bare:
            alone, ours = [], []
            for number in range(rounds):  # Alternate, because the machine's other load changes.
                alone.append(bare.start(number))
                ours.append(tasks.start_ms(tasks.run()[0]))
            return {
                "alone_p50_ms": round(statistics.median(alone), 1),
                "task_p50_ms": round(statistics.median(ours), 1),
                "alone_per_s": round(bare.burst(rounds), 1),
                "tasks_per_s": round(tasks.burst(), 1),
            }


class Tasks:
    def __init__(self, lab, image):
        self.ecs = lab.client()
        self.log = lab.directory / "w1" / "log"
        self.ecs.create_cluster()
        self.ecs.register_task_definition(family="sleep", networkMode="host", containerDefinitions=[
            {"name": "main", "image": image, "memory": 16, "command": SCRIPT}])

    def states(self, arns):
        found = []
        for at in range(0, len(arns), 100):
            found += self.ecs.describe_tasks(tasks=arns[at:at + 100])["tasks"]
        return {task["lastStatus"] for task in found}

    def run(self, count=1):
        arns = []
        while len(arns) < count:
            started = self.ecs.run_task(taskDefinition="sleep", count=min(10, count - len(arns)))
            arns += [task["taskArn"] for task in started["tasks"]]
        harness.wait_until("they run", lambda: self.states(arns) == {"RUNNING"}, 60, every=0.01)
        return arns

    def start_ms(self, arn):
        """From the worker's order to its task's RUNNING, by the worker's own log."""
        task = arn.rsplit("/", 1)[1]
        found = re.findall(rf"T(\d+):(\d+):([\d.]+)Z \S+ info task\.(?:start|running) task={task}", self.log.read_text())
        begun, runs = [(int(h) * 60 + int(m)) * 60 + float(s) for h, m, s in found]
        return 1000 * (runs - begun)

    def burst(self):
        began = time.monotonic()
        self.run(BURST)
        return BURST / (time.monotonic() - began)


class Bare:
    """The same container with the bare runtime: its config.json, on its image's files."""

    def __init__(self, program, lab, arn):
        task = arn.rsplit("/", 1)[1]
        config = json.loads((lab.directory / "w1" / "tasks" / task / "containers" / "main" / "config.json").read_text())
        root = next((lab.directory / "w1" / "images" / "layers").glob("*/root"))
        self.bundle = lab.directory / "bare"
        config["linux"]["resources"]["cpu"]["shares"] = 1024  # As for a task, since it has no task cgroup above it here.
        config["root"]["path"] = str(self.bundle / "rootfs")
        shutil.copytree(root, self.bundle / "rootfs", symlinks=True)
        self.config = config
        self.words = [program, "--root", self.bundle / "state"]
        self.names = []
        hide_version_2()

    def start(self, number):
        """Milliseconds until it runs."""
        name = f"cais-bare-{os.getpid()}-{number}"
        config = self.config | {"linux": self.config["linux"] | {"cgroupsPath": f"/{name}"}}  # Threads share self.config.
        bundle = self.bundle / name
        bundle.mkdir()
        (bundle / "config.json").write_text(json.dumps(config))
        self.names.append(name)
        began = time.monotonic()
        subprocess.run([*self.words, "run", "--detach", "--bundle", bundle, name], check=True, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, timeout=60)
        return 1000 * (time.monotonic() - began)

    def close(self):
        for name in self.names:
            subprocess.run([*self.words, "delete", "--force", name], check=False, stderr=subprocess.DEVNULL, timeout=60)

    def burst(self, first):
        """Start containers as fast as possible, one after the other on each CPU."""
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            began = time.monotonic()
            started = list(pool.map(self.start, range(first, first + BURST)))
            rate = len(started) / (time.monotonic() - began)
        for name in self.names:
            self.check_cgroup(name)
        return rate

    def check_cgroup(self, name):
        """Containers that share a cgroup skip the work of creating one, and overwrite each other's limits."""
        pid = json.loads(subprocess.check_output([*self.words, "state", name], timeout=60))["pid"]
        cgroups = pathlib.Path(f"/proc/{pid}/cgroup").read_text()
        assert f"/{name}\n" in cgroups, f"{name} does not run in its own cgroup:\n{cgroups}"


def hide_version_2():
    """Unmount cgroup version 2 for this process only, because crun does not start if both versions are mounted."""
    libc = ctypes.CDLL(None, use_errno=True)
    if pathlib.Path("/sys/fs/cgroup/unified").is_dir() and libc.unshare(CLONE_NEWNS) == 0:
        libc.mount(None, b"/", None, MS_REC | MS_PRIVATE, None)
        libc.umount2(b"/sys/fs/cgroup/unified", MNT_DETACH)
