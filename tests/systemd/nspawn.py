"""A machine of machines.py that boots Debian's systemd from its own ext4 disk, under systemd-nspawn. It shares only the kernel."""
import contextlib
import fcntl
import json
import os
import pathlib
import signal
import struct
import subprocess
import time

import faults
import harness
import machines
from site_machine import EXT4_IOC_SHUTDOWN, NOLOGFLUSH

REBOOTS = 133  # The exit status of systemd-nspawn.
CGROUPS = pathlib.Path("/sys/fs/cgroup")
NETWORK = "[Match]\nName=eth0\n[Network]\nAddress={}/24\nGateway=192.168.1.1\n"

# Arguments: the disk, its mount point, the machine's /mnt, its control groups. Without barriers the disk is like one whose
# cache has a battery. The loop devices are the real machine's.
POWER = """
mount -o loop,nobarrier,noinit_itable "$1" "$2"
mount -t tmpfs none /run
for group in "${@:4}"; do echo $$ >"$group/cgroup.procs"; done
SYSTEMD_NSPAWN_API_VFS_WRITABLE=network exec systemd-nspawn --boot --quiet --register=no --keep-unit --console=pipe \\
    --directory="$2" --bind="$3:/mnt" --private-network --resolv-conf=off --timezone=off --link-journal=no --capability=CAP_IPC_LOCK \\
    --system-call-filter='@keyring bpf' --rlimit="RLIMIT_NOFILE=1024:$(ulimit -Hn)" --bind-ro=/dev:/run/real-dev:norbind
"""

# What a real machine has, and systemd-nspawn withholds: writable control groups, a /proc and /sys as in machines.BOOT, and
# the loop devices that the kernel adds later. Unlike a link, a device file would create its device when it is opened.
UNCONFINE = """
for point in $(findmnt -rno TARGET -t cgroup,cgroup2); do mount -o remount,bind,rw "$point"; done
mount --mkdir -t proc proc /run/whole/proc
mount --mkdir -t sysfs sysfs /run/whole/sys
ln -s -t /dev /run/real-dev/loop-control $(seq -f /run/real-dev/loop%g 0 255)
"""


def wait_until(what, condition):
    """Return the condition's first true value. The limit is a number of polls, a second apart. Most polls run commands on the
    machines, so on a busy computer they slow down as much as what they wait for."""
    for _ in range(2 * harness.HANG_S):
        if last := condition():
            return last
        time.sleep(1)
    raise AssertionError(f"not within {2 * harness.HANG_S} polls: {what}; last: {last!r}")


def control_groups(name):
    """One for each hierarchy. With version 2 it is at the top, because a group that has processes hands on no controllers."""
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, own = line.split(":", 2)
        if controllers:
            yield CGROUPS / controllers.removeprefix("name=") / own.lstrip("/") / name
        else:
            yield (CGROUPS / "unified" if (CGROUPS / "unified").exists() else CGROUPS) / name


class Machine(machines.Machine):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.image, self.root = self.site.path / f"{self.name}.disk", self.site.path / self.name
        self.groups = list(control_groups(f"cais-site-{self.name}"))
        self.root.mkdir(exist_ok=True)
        if not self.image.exists():
            self.install()

    def install(self):
        """Give it a new disk, with what an installer asks for: a name, an address, and a mirror."""
        machines.run("cp", "--sparse=always", self.site.new_disk, self.image)
        files = {"hostname": f"{self.name}\n", "hosts": f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n",
                 "resolv.conf": "nameserver 192.168.1.1\n", "systemd/network/lan.network": NETWORK.format(self.address),
                 "containers/registries.conf.d/hub.conf": self.site.mirror}
        script = "".join(f"install -Dm 644 /dev/stdin $2/etc/{name} <<'END'\n{text}END\n" for name, text in files.items())
        machines.run("unshare", "--mount", "sh", "-euc", f'mount -o loop,nobarrier,noinit_itable "$1" "$2"\n{script}umount "$2"', "install",
                     self.image, self.root)

    def boot(self):
        for group in self.groups:
            group.mkdir(exist_ok=True)
            for name in ("cpuset.cpus", "cpuset.mems") if (group / "cpuset.mem_hardwall").exists() else ():
                (group / name).write_text((group.parent / name).read_text())
        console = self.site.path / f"{self.name}.console"
        with open(console, "ab") as log:
            self.holder = subprocess.Popen(["unshare", "--mount", "bash", "-euc", POWER, "power", self.image, self.root, self.site.path / "mnt",
                                            *self.groups], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        def init():
            assert self.holder.poll() is None, console.read_text()
            return machines.run("pgrep", "--parent", self.holder.pid, "--exact", "systemd", check=False).stdout
        self.first_pid = int(harness.wait_until(f"{self.name} runs systemd", init))
        self.device = self.file("/").stat().st_dev
        machines.run(*self.entry(), "sh", "-euc", UNCONFINE)  # No node starts before the machine has a network.
        self.add_cable()
        wait_until(f"{self.name} has booted", lambda: self.run("systemctl is-system-running").stdout.strip() in ("running", "degraded"))

    def run(self, command, input=""):
        """As guide.Terminal. systemd starts the shell, so that it has the machine's control groups and capabilities."""
        return machines.run(*self.entry(), *"systemd-run --quiet --pipe --wait --collect --property=KillMode=process".split(),
                            *"env -i -C /root HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin".split(),
                            "bash", "-o", "pipefail", "-c", command.replace("$", "$$"), check=False, timeout=5 * harness.HANG_S, input=input)

    def type(self, command):
        """Return the output of a command that must succeed."""
        done = self.run(command)
        assert done.returncode == 0, f"{self.name}# {command}\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def await_reboot(self):
        """Wait until it has shut down for a reboot. It stays off until boot()."""
        faults.note()
        assert self.holder.wait(3 * harness.HANG_S) == REBOOTS
        self.power_off()

    def power_off(self):
        """Cut its power: nothing leaves it any more, and what it has not synced is lost."""
        if not self.holder:
            return
        faults.note()
        machines.run("ip", "link", "delete", f"to{self.number}", check=False)
        if self.holder.poll() is None:
            disk = os.open(self.file("/"), os.O_RDONLY)
            assert os.fstat(disk).st_dev == self.device != self.root.stat().st_dev, "this is not the machine's disk"
            fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
            os.close(disk)
            os.kill(self.first_pid, signal.SIGKILL)
        self.holder.wait(harness.HANG_S)
        self.holder = None
        harness.wait_until(f"the kernel has nothing of {self.name}", self.is_released)

    def is_released(self):
        for group in self.groups:
            for folder, _, _ in os.walk(group, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)
        return not any(group.exists() for group in self.groups) and not machines.run("losetup", "--associated", self.image).stdout

    def wipe(self):
        self.power_off()
        self.image.unlink()

    def json(self, command):
        return json.loads(self.run(f"{command} --json").stdout or "{}")
