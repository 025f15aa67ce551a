"""The advice about systemd and about settings of the whole kernel works when it is followed. It runs only in tests/vm/run."""
import contextlib
import pathlib
import re
import socket

import pytest

import advice
import harness
import managers

pytestmark = pytest.mark.skipif(socket.gethostname() != "cais-test-vm", reason="it changes the machine that it runs on: tests/vm/run")

UNIT = "cais-manager.service"


@pytest.fixture
def terminal():
    return advice.Terminal(PATH=f"{harness.CAIS.parent}:{advice.SYSTEM_PATH}")


def checked(terminal, subject):
    """Return the verdict of `cais worker --check`."""
    return re.search(rf"^(\w+) +{subject} ", terminal.type("cais worker --check --dir /var/lib/cais", succeeds=None), re.M)[1]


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
