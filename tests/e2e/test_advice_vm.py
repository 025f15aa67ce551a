"""The advice about systemd, the clock and settings of the whole kernel works when it is followed. It runs only in tests/vm/run."""
import contextlib
import pathlib
import re
import socket
import socketserver
import struct
import threading
import time

import pytest

import advice
import harness
import managers
import packages

pytestmark = pytest.mark.skipif(socket.gethostname() != "cais-test-vm", reason="it changes the machine that it runs on: tests/vm/run")

UNIT = "cais-manager.service"
CLOCK = harness.CAIS.parent / "tests" / "libcrash_clock.so"
TIME_SERVER = "127.0.0.123"
NTP_EPOCH_S = -2208988800

# The guest has this machine's programs, but an empty /var and no network. So declare the package's dependencies installed.
MAKE_APT_WORK = r"""set -e
mkdir -p upper work /var/lib/dpkg/info /var/lib/dpkg/updates /var/lib/ucf /var/cache/debconf /var/log/apt repository
mount -t overlay -o lowerdir=/usr,upperdir=$PWD/upper,workdir=$PWD/work overlay /usr
rm -f /usr/sbin/policy-rc.d /etc/apt/apt.conf.d/* /etc/apt/sources.list.d/*
for name in $(dpkg-deb --show --showformat '${Depends}, ${Pre-Depends}' "$PACKAGE" | sed 's/([^)]*)//g; s/,//g'); do
    printf 'Package: %s\nStatus: install ok installed\nVersion: 9:9\nArchitecture: all\nMaintainer: -\nDescription: -\n\n' $name
    : >/var/lib/dpkg/info/$name.list
done >/var/lib/dpkg/status
cp /srv/ucf.templates /var/lib/dpkg/info
echo "deb [trusted=yes] file:$PWD/repository ./" >/etc/apt/sources.list
cd repository
cp "$PACKAGE" it.deb
{ dpkg-deb --field it.deb; printf 'Filename: it.deb\nSize: %s\nSHA256: %.64s\n' $(stat -c %s it.deb) "$(sha256sum it.deb)"; } >Packages
apt-get update
"""


@pytest.fixture
def terminal():
    return advice.Terminal(PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")


def checked(terminal, subject, prefix=""):
    """Return the verdict of `cais worker --check`."""
    return re.search(rf"^(\w+) +{subject} ", terminal.type(f"{prefix} cais worker --check --dir /var/lib/cais", succeeds=None), re.M)[1]


def test_a_unit_is_masked_and_then_replaced(terminal):
    packaged, custom = (pathlib.Path(folder, "systemd/system", UNIT) for folder in ("/run", "/etc"))
    packaged.write_text((harness.ROOT / "deploy" / UNIT).read_text().replace("/usr/bin/cais", str(harness.CAIS)))
    setup = "cais setup manager --address 127.0.0.1"
    try:
        terminal.run(f"systemctl mask {UNIT}")
        terminal.type(setup)
        terminal.follow("is masked: run `systemctl unmask")

        custom.write_text("[Service]\nExecStart=/bin/true\n")
        terminal.run("systemctl daemon-reload")
        terminal.type(setup)
        assert terminal.follow("remove it (`systemctl cat").startswith(f"# {custom}\n")
        custom.unlink()

        terminal.type(setup, succeeds=True)
        assert "manager.started" in terminal.follow("`journalctl -u")
    finally:
        terminal.run(f"systemctl disable --now {UNIT}; rm -rf {packaged} {custom} /etc/cais /var/lib/cais", succeeds=None)


def test_user_namespaces_are_switched_off(terminal):
    before = terminal.run("sysctl --values user.max_user_namespaces").strip()
    terminal.run("sysctl user.max_user_namespaces=0")
    try:
        assert checked(terminal, "users") != "ok"
        assert terminal.follow("(sysctl user.max_user_namespaces") == "user.max_user_namespaces = 0\n"
    finally:
        terminal.run(f"sysctl user.max_user_namespaces={before}")
    assert checked(terminal, "users") == "ok", terminal.screen


def test_the_table_of_connections_is_nearly_full(terminal, tmp_path):
    with contextlib.closing(managers.Managers(tmp_path)) as cluster, socket.socket(type=socket.SOCK_DGRAM) as sender:
        cluster.bootstrap()
        cluster.leader()
        terminal.directory = tmp_path / "m1"
        terminal.run("nft 'table inet tracked { chain output { type filter hook output priority 0; ct state new accept; }; }'")
        before = terminal.run("sysctl --values net.netfilter.nf_conntrack_max").strip()
        try:
            terminal.run("sysctl net.netfilter.nf_conntrack_udp_timeout=600 net.netfilter.nf_conntrack_max=2100")
            for port in range(20000, 22000):
                sender.sendto(b"", ("127.0.0.1", port))
            terminal.cais("doctor", succeeds=None)
            name, _, limit = terminal.follow("Raise the sysctl net.netfilter.nf_conntrack_max").split()
            terminal.run(f"sysctl {name}={2 * int(limit)}")
            assert "the kernel tracks" not in terminal.cais("doctor", succeeds=None)
        finally:
            terminal.run(f"nft delete table inet tracked; sysctl net.netfilter.nf_conntrack_max={before}")


def test_a_kernel_has_neither_wireguard_nor_a_tun_device(terminal):
    terminal.run("modprobe -r wireguard tun && rm -f /dev/net/tun && echo install wireguard /bin/false >/etc/modprobe.d/test.conf")
    try:
        assert checked(terminal, "routes") != "ok"
        terminal.follow("(%s): modprobe tun")
        assert checked(terminal, "routes") == "ok", terminal.screen
    finally:
        terminal.run("rm /etc/modprobe.d/test.conf")


def test_a_user_namespace_needs_br_netfilter(terminal):
    inside = "unshare --map-root-user --mount --net"
    terminal.run("modprobe -r br_netfilter")
    if checked(terminal, "filter", inside) == "ok":
        pytest.skip("this kernel lets a user namespace rewrite frames, which Linux 7.2 does not: tests/vm/run --kernel")
    terminal.follow("also `modprobe br_netfilter")
    verdict = checked(terminal, "filter", inside)
    if "bridge" in terminal.run(f"{inside} ls /proc/sys/net").split():
        assert verdict == "ok", terminal.screen
    else:  # As in Linux 7.3.11.
        assert "needs real root here" in terminal.screen and "modprobe" not in terminal.screen


@pytest.fixture
def true_time():
    """A clock that is a minute ahead of the machine's, and that the name in chrony's default configuration serves."""
    start_s = time.time() + 60 - time.clock_gettime(time.CLOCK_MONOTONIC_RAW)

    def now():
        return start_s + time.clock_gettime(time.CLOCK_MONOTONIC_RAW)

    def respond(request, client, _):
        query, sender = request
        stamp = struct.pack("!Q", int((now() - NTP_EPOCH_S) * 2**32) % 2**64)
        header = struct.pack("!BBBbII4s", 0x24, 1, query[2], -10, 0, 0, b"TEST")  # A server of version 4, at stratum 1.
        sender.sendto(header + stamp + query[40:48] + stamp + stamp, client)

    with open("/etc/hosts", "a") as hosts:
        hosts.write(f"{TIME_SERVER} 2.debian.pool.ntp.org\n")
    with socketserver.UDPServer((TIME_SERVER, 123), respond) as server:
        threading.Thread(target=server.serve_forever).start()
        yield now
        server.shutdown()


@pytest.fixture
def chrony_is_available(terminal, tmp_path):
    package = next(packages.CACHE.glob("chrony_*.deb"), None)
    if not package:
        pytest.skip("no packages: tests/e2e/packages.py build/packages")
    terminal.variables["DEBIAN_FRONTEND"] = "noninteractive"
    terminal.run(f"cd {tmp_path}; {MAKE_APT_WORK}", PACKAGE=package)
    yield
    terminal.run("systemctl stop chrony; umount --lazy /usr")


def test_the_clock_is_wrong(terminal, tmp_path, true_time, chrony_is_available):
    def doctor():
        """The worker plays another machine, whose clock is always right."""
        with open(step, "r+b", buffering=0) as file:
            file.write(struct.pack("q", round(true_time() - time.time())))
        return terminal.cais("doctor", succeeds=None)

    step = pathlib.Path("/run/test-clock")
    step.write_bytes(bytes(8))
    with contextlib.closing(managers.Managers(tmp_path)) as cluster:
        terminal.directory = tmp_path / "m1"
        cluster.bootstrap()
        cluster.leader()
        cluster.environment["w1"] = {"LD_PRELOAD": str(CLOCK)}
        cluster.worker("w1", "--token-file", tmp_path / "m1" / "worker.token")
        assert checked(terminal, "clock") != "ok"
        check = terminal.screen
        harness.wait_until("the clocks differ", lambda: "its clock is at least" in doctor())
        terminal.follow("clocks: apt-get install chrony")
        terminal.show(check)
        terminal.follow("depend on it: apt-get install chrony")

        harness.wait_until("the clock is set", lambda: abs(true_time() - time.time()) < 0.5)
        harness.wait_until("it counts as synchronized", lambda: checked(terminal, "clock") == "ok")
        assert "[clock]" not in doctor() and "not checked" not in terminal.screen, terminal.screen
