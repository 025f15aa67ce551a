#!/usr/bin/python3
"""Usage: tests/e2e/packages.py DIR

Download the Debian packages that tests install on their machines, which have no internet. Nothing is installed here.
"""
import os
import pathlib
import shlex
import subprocess
import sys

import harness
import machines

NAMES = ("chrony", "crun", "dbus", "firewalld", "haproxy", "iptables", "keepalived", "rclone", "restic", "rsync", "skopeo", "ufw",
         "wireguard-go", "wireguard-tools")
CACHE = pathlib.Path(os.environ.get("E2E_PACKAGES", harness.ROOT / "build/packages")).absolute()

# Installing starts no daemon, as on a machine whose init does not know them.
PRIVATE = machines.PRIVATE_LIB + """
for folder in etc usr var/cache var/log; do
    mkdir -p "$1/$folder/upper" "$1/$folder/work"
    mount -t overlay -o "lowerdir=/$folder,upperdir=$1/$folder/upper,workdir=$1/$folder/work" overlay "/$folder"
done
private_lib "$1"
mkdir -p /run/lock /var/cache/apt/archives
ln -sf "$2"/*.deb /var/cache/apt/archives
printf 'APT::Install-Recommends "false";\\nAPT::Get::Download "false";\\n' >/etc/apt/apt.conf.d/offline
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
"""


def missing():
    """Return why machines cannot install packages here, or None."""
    if not all(os.path.islink(folder) for folder in ("/bin", "/lib", "/sbin")):
        return "packages would change folders outside /usr"
    return machines.missing() or (None if any(CACHE.glob("*.deb")) else "no packages: tests/e2e/packages.py build/packages")


class Debian(machines.Machine):
    """A machine with the real apt-get. It starts with the host's packages, and its changes go to overlays."""

    def boot(self):
        super().boot()
        self.run("sh", "-euc", PRIVATE, "private", self.site.path / f"{self.name}.root", CACHE)

    def install(self, *names):
        self.run("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "--yes", *names)

    def remove(self, *names):
        self.run("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "remove", "--yes", *names)


def download(directory):
    (directory / "partial").mkdir(parents=True, exist_ok=True)
    words = ["apt-get", "install", "--quiet=2", "--download-only", "--reinstall", "--no-install-recommends",
             "-o", f"Dir::Cache::Archives={directory}", "-o", "Debug::NoLocking=true", "-o", "APT::Sandbox::User=root", *NAMES]
    if subprocess.run(words, stdin=subprocess.DEVNULL, check=False).returncode != 0:
        print(f"skipped: {shlex.join(words)} failed")
        sys.exit(77)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    download(pathlib.Path(sys.argv[1]).absolute())
