"""Measures what a site's machines and their processes hold, as a sample for growth.py."""
import collections
import contextlib
import json
import os
import pathlib
import re
import time

import guide
from site_cluster import ADDRESS

PROGRAMS = ("cais", "haproxy", "keepalived")
STATE = "/var/lib/cais"


def program_of(process):
    """Return a name such as "cais manager", or None for a task's process."""
    name = os.path.basename(os.readlink(process / "exe"))
    words = (process / "cmdline").read_text(errors="replace").split("\0")
    return None if name not in PROGRAMS else f"cais {words[1]}" if name == "cais" else name


def count_descriptors(process):
    """A manager keeps each file of its metrics and costs open, and writes the first after an hour. Those count as files instead."""
    targets = []
    for link in (process / "fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # It was closed meanwhile.
            targets.append(os.readlink(link))
    return len(targets) - len({target for target in targets if target.endswith(".sets")})


def measure_processes(machine, figures, lives):
    """Processes of one program are added up, and the life of the oldest counts as theirs. Memory is their own: HAProxy's shared cache
    of TLS sessions has a fixed size, but becomes resident as it is used."""
    for process in machine.file("/proc").glob("[0-9]*"):
        figures["processes"] += 1
        with contextlib.suppress(OSError, TypeError):  # It has exited.
            if program := program_of(process):
                status = (process / "status").read_text()
                found = {"memory, KiB": sum(int(re.search(rf"{name}:\s*(\d+)", status)[1]) for name in ("RssAnon", "VmSwap")),
                         "mappings": len((process / "maps").read_text().splitlines()), "descriptors": count_descriptors(process),
                         "threads": len(os.listdir(process / "task"))}
                started = int((process / "stat").read_text().rpartition(")")[2].split()[22 - 3])
                for what, value in found.items():
                    figures[name := f"{program}: {what}"] += value
                    lives[name] = min(lives.get(name, started), started)


def measure_files(machine, figures):
    """Each entry of the manager's and the worker's directory is a figure, and so is what other programs write to /var/lib. Deleted
    files that are still open show in the rest."""
    listed, others = 0, f"{machine.root}/var/lib/upper"
    for option, unit in (("--block-size=1K", "KiB"), ("--inodes", "files")):
        for line in guide.shell(machine, f"du -sx {option} {STATE}/*/* {others}/* /run", check=False).stdout.splitlines():
            size, path = line.split("\t")
            figures[f"{path.removeprefix(f'{STATE}/').replace(others, '/var/lib')}, {unit}"] = int(size)
            listed += int(size) if unit == "KiB" and path != "/run" else 0
    space = os.statvfs(machine.disk())
    figures["the rest of the disk, KiB"] = (space.f_blocks - space.f_bfree) * space.f_frsize // 1024 - listed


def measure_kernel(machine, figures):
    for item in json.loads(machine.run("nft", "-j", "list", "ruleset").stdout)["nftables"]:
        ((kind, body),) = item.items()
        figures[f"firewall: {kind}s"] += 1
        figures["firewall: elements"] += len(body.get("elem", ()))
    for what, words in {"links": ("link",), "addresses": ("address",), "routes": ("route", "show", "table", "all"), "routing rules": ("rule",)}.items():
        figures[what] = sum(ADDRESS not in line for line in machine.run("ip", "-oneline", *words).stdout.splitlines())  # That one moves.
    figures["mounts"] = len(machine.mounts())


def measure_tables(machine, figures):
    """The length of a record's dump stands for its size."""
    for line in guide.shell(machine, f"cais storage check --dump {STATE}/manager").stdout.splitlines():
        table = line.split('"', 4)[3] if line.startswith('{"table"') else "log"
        figures[f"table {table}, records"] += 1
        figures[f"table {table}, bytes"] += len(line)


class Sampler:
    def __init__(self, site):
        self.site = site
        self.tasks = collections.defaultdict(set)  # Machine -> the ids of all tasks that it has had.

    def control_groups(self, machine):
        """The machines share the cgroups with each other and with other tests."""
        self.tasks[machine] |= {task.name for task in machine.file(f"{STATE}/worker").glob("[te]*/*")}
        return sum(group.name in self.tasks[machine] for pattern in ("cais/*", "*/cais/*") for group in pathlib.Path("/sys/fs/cgroup").glob(pattern))

    def sample(self):
        sample = {"time": round(time.time()), "figures": {}, "lives": {}}
        for machine in self.site.machines.values():
            figures, lives = collections.Counter(cgroups=self.control_groups(machine)), {}
            measure_processes(machine, figures, lives)
            assert {"cais manager: threads", "cais worker: threads"} <= figures.keys(), f"no program named cais runs on {machine}"
            for measure in (measure_files, measure_kernel, measure_tables):
                measure(machine, figures)
            sample["figures"] |= {f"{machine}: {name}": value for name, value in figures.items() if value}
            sample["lives"] |= {f"{machine}: {name}": life for name, life in lives.items()}
        return sample
