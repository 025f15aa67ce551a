"""The advice to install a package, to open a firewall or to set a sysctl works when it is followed."""
import json
import os
import re
import shlex
import shutil

import pytest

import advice
import container_images
import harness
import machines
import object_store
import packages
from advice_cluster import refuse
from harness import wait_until
from test_advice_setup import terminal_on
from volume_cluster import WRITE

pytestmark = [pytest.mark.slow, pytest.mark.skipif(packages.missing() is not None, reason=str(packages.missing()))]

NOBODY = 65534
CONDA = object_store.INSTALLED.with_name("conda") / "pkgs"
FLOATING = "192.168.1.100"


@pytest.fixture
def site(tmp_path):
    """The manager is on a. The tests change b."""
    with machines.Machines(tmp_path) as made:
        made.managers(made.machine("a"))
        made.machine("b", kind=packages.Debian)
        yield made


@pytest.fixture
def b(site):
    return site.machines["b"]


@pytest.fixture
def on_b(b):
    return terminal_on(b, DEBIAN_FRONTEND="noninteractive")


@pytest.fixture
def operator(site):
    return terminal_on(site.machines["a"], directory=site.path / "m1")


def doctor(operator):
    return operator.cais("doctor", succeeds=None)


def add_listener(site):
    elb = site.client("elbv2")
    balancer = elb.create_load_balancer(Name="web")["LoadBalancers"][0]["LoadBalancerArn"]
    elb.create_listener(LoadBalancerArn=balancer, Protocol="HTTP", Port=80, DefaultActions=[
        {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "MessageBody": "hello"}}])


def wait_served(site, address):
    wait_until(f"{address} serves", lambda: site.fetch(site.machines["a"], address) == "hello")


# ---- packages

def checked(terminal):
    """Return the verdicts of `cais worker --check`, by subject."""
    return dict(line.split()[1::-1] for line in terminal.type("cais worker --check --runtime runc", succeeds=None).splitlines())


def test_a_bare_machine_becomes_a_worker(site, b, on_b):
    b.remove("crun", "runc", "skopeo", "haproxy", "wireguard-tools")
    checked(on_b)
    on_b.follow("runc is installed: apt-get install crun")
    on_b.follow("skopeo is needed to fetch images: apt-get install skopeo")
    on_b.follow("is not installed: apt-get install haproxy")
    on_b.follow("is not installed: apt-get install wireguard-tools")
    assert checked(on_b).items() >= dict.fromkeys(("containers", "images", "balancers"), "ok").items(), on_b.screen
    assert "wireguard-tools" not in on_b.screen


def test_a_kernel_without_wireguard(b, on_b):
    b.remove("wireguard-go")
    if checked(on_b)["routes"] == "ok":
        pytest.skip("this kernel has WireGuard")
    on_b.follow("no WireGuard: apt-get install wireguard-go")
    assert checked(on_b)["routes"] == "ok", on_b.screen


def test_a_running_worker_loses_skopeo(site, b, on_b, operator):
    image = container_images.make_image(site.path / "image")
    site.workers(b, more=("--allow-host-namespaces", "network"))
    b.remove("skopeo")
    operator.watch("doctor")
    operator.follow("and is needed to fetch images: apt-get install skopeo", on=on_b)
    wait_until("the worker has noticed", lambda: "skopeo" not in doctor(operator))
    site.client().register_task_definition(family="one", networkMode="host", containerDefinitions=[
        {"name": "main", "image": image, "memory": 32, "command": ["sleep", "1000"]}])
    site.start_tasks("b", taskDefinition="one")


def test_a_node_lacks_haproxy_and_keepalived(site, b, on_b, operator):
    site.workers(b, more=("--balancer", b.address))
    b.remove("haproxy", "keepalived")
    add_listener(site)
    on_b.read(b.agent.log)
    on_b.follow('help="apt-get install haproxy')
    wait_served(site, b.address)

    operator.cais(f"addresses add {FLOATING}", succeeds=None)
    operator.watch("addresses list")
    operator.follow("is not installed: apt-get install keepalived", on=on_b)
    wait_served(site, FLOATING)


def test_a_volume_needs_restic_and_rsync(site, b, on_b, operator):
    b.remove("restic", "rsync")
    b.worker("--runtime", "process")
    site.instance("b")
    ecs = site.client()
    ecs.register_task_definition(
        family="data", volumes=[{"name": "data", "dockerVolumeConfiguration": {"scope": "shared", "autoprovision": True}}],
        containerDefinitions=[{"name": "main", "image": "none", "memory": 32, "command": ["sh", "-c", WRITE],
                               "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"}]}])
    ecs.create_service(serviceName="data", taskDefinition="data", desiredCount=1, deploymentConfiguration={"minimumHealthyPercent": 0, "maximumPercent": 100})
    wait_until("the volume is there", lambda: "present" in operator.cais("volumes list", succeeds=True))
    site.client("secretsmanager").create_secret(Name="restic", SecretString="a password")
    site.machines["a"].worker("--runtime", "process")
    site.instance("a")
    for job in (f"volumes backup data --repository {site.path}/backups --secret restic --create-repository", "volumes move data a"):
        operator.cais(job)
        operator.follow("is not installed: apt-get install %s", on=on_b)
        operator.cais(job, succeeds=True)
    assert (site.path / "a/volumes/data/starts").exists()


def start_manager(site, b, terminal, *flags):
    """Show why a manager with these flags does not start. Return a function that starts it again, and waits until it leads."""
    words = [harness.CAIS, "manager", "--dir", site.path / "own", "--name", "own", "--zone", "b", "--bind", b.address, "--bootstrap", *flags]

    def again():
        manager = b.daemon("own", *words)
        wait_until("it leads", lambda: site.status(manager).get("ready"))
    terminal.type(shlex.join(map(str, words)))
    return again


def test_copies_of_backups_need_rclone(site, b, on_b):
    b.remove("rclone")
    (site.path / "rclone.conf").write_text("[far]\ntype = local\n")
    (site.path / "backup.key").touch(mode=0o600)
    (site.path / "backup.key").write_text("a passphrase for the backups\n")
    again = start_manager(site, b, on_b, "--backup-schedule", "1s", "--backup-key", site.path / "backup.key",
                          "--backup-copy", f"far:{site.path}/far",
                          "--backup-rclone-config", site.path / "rclone.conf")
    on_b.follow("rclone: apt install rclone")
    again()
    wait_until("a backup is copied", lambda: "backup.copied" in b.daemons["own"].log())


def test_a_login_file_is_accessible_to_others(site, b, on_b):
    login = site.path / "Ann's login"
    login.write_text("ann:secret\n")
    login.chmod(0o644)
    again = start_manager(site, b, on_b, "--smtp", "smtps://127.0.0.1:465", "--smtp-login", login)
    on_b.follow("others: run chmod 600")
    again()


@pytest.mark.skipif(not (shutil.which("micromamba") and any(CONDA.rglob("seaweedfs-*"))),
                    reason="no micromamba, or no SeaweedFS in its cache: tests/run --all")
def test_a_lab_needs_seaweedfs(fresh_lab, tmp_path, monkeypatch):
    """micromamba has not been set up, and finds the package in the cache that tests/run has filled."""
    monkeypatch.setenv("CAIS_LAB_WEED", "off")
    fresh_lab.up("--managers", "1", "--workers", "1", "--zones", "1", "--runtime", "hollow")
    terminal = advice.Terminal(CAIS_LAB_DIR=fresh_lab.directory, HOME=tmp_path, CONDA_PKGS_DIRS=CONDA, MAMBA_OFFLINE="true")
    again = refuse(terminal, fresh_lab.client(service="s3").list_buckets)
    terminal.follow("(micromamba install -c conda-forge seaweedfs")
    (weed,) = tmp_path.rglob("bin/weed")
    terminal.run(f"cais lab down && PATH=$PATH:{weed.parent} cais lab up")
    wait_until("the lab serves S3", again)


# ---- a worker without root

def start_without_root(site, b):
    """That user may be unable to read the project and the test's directory."""
    b.file("/run/home").mkdir()
    for path in (harness.CAIS, site.path / "m1/worker.token"):
        os.chown(shutil.copy(path, b.file("/run/home")), NOBODY, NOBODY)
    os.chown(b.file("/run/home"), NOBODY, NOBODY)
    b.daemon("b", "setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", f"/run/home/{harness.CAIS.name}", "worker",
             "--dir", "/run/home/b", "--name", "b", "--zone", "b", "--address", b.address, "--balancer", b.address, "--runtime", "process",
             "--token-file", "/run/home/worker.token", "--managers", f"{site.machines['a'].address}:{machines.RPC_PORT}")
    site.instance("b")


def test_a_worker_without_root_listens_at_port_80(site, b, on_b, operator):
    start_without_root(site, b)
    add_listener(site)
    operator.watch("doctor")
    operator.follow("or set sysctl net.ipv4.ip_unprivileged_port_start", on=on_b)
    wait_served(site, b.address)


def test_a_worker_without_root_pings(site, b, on_b, operator):
    start_without_root(site, b)
    operator.watch("doctor")
    name, _, *groups = operator.follow("group to the sysctl net.ipv4.ping_group_range", on=on_b).split()
    assert groups == ["1", "0"]
    on_b.run(f"sysctl {name}='{NOBODY} {NOBODY}'")
    assert "[mtu]" not in doctor(operator)


# ---- firewalls, each of which is as its package or its manual sets it up

def open_firewall(site, b, operator, open_port, open_vrrp):
    """Follow the advice until there is none. The ports must then be open, and both nodes must agree on who holds the address."""
    def blocked():
        return re.findall(r'\[firewall\] worker b: the chain "[^"]*" (?:blocks|has rules that may block) (\S+)', doctor(operator))

    def holders():
        return [each.name for each in site.machines.values() if FLOATING in each.run("ip", "address").stdout]

    ports = blocked()
    assert {"80/tcp", "4530-4561/tcp", "vrrp"} <= set(ports), operator.screen
    open_vrrp()
    for port in sorted(set(ports) - {"vrrp"}):
        open_port(port.partition("/")[0].partition("-")[0])
    assert blocked() == [] and "[port]" not in operator.screen, operator.screen
    wait_served(site, b.address)
    wait_until("one node holds the address", lambda: len(holders()) == 1 and states(operator) == ["holding", "standby"])


def states(operator):
    (address,) = json.loads(operator.run(f"cais addresses list --json --dir {operator.directory}"))["addresses"]
    return sorted(node.get("problem", node["state"]) for node in address["nodes"])


@pytest.fixture
def nodes(site, operator):
    for machine in site.machines.values():
        machine.worker("--balancer", machine.address)
        site.instance(machine.name)
    add_listener(site)
    operator.cais(f"addresses add {FLOATING}", succeeds=True)
    wait_until("both nodes have it", lambda: states(operator) == ["holding", "standby"])


def test_nftables(site, nodes, b, on_b, operator):
    b.run("nft", "-f", "-", input="""table inet filter { chain input {
        type filter hook input priority 0; policy drop; iif lo accept; ct state established accept; meta l4proto icmp accept; }; }\n""")
    open_firewall(site, b, operator, lambda port: operator.follow("nft insert rule %s %s dport %s accept", naming=f"dport {port}", on=on_b),
                  lambda: operator.follow("nft insert rule %s meta l4proto 112", on=on_b))


def test_iptables(site, nodes, b, on_b, operator):
    b.install("iptables")
    b.run("iptables-restore", input="*filter\n:INPUT DROP\n-A INPUT -i lo -j ACCEPT\n-A INPUT -p icmp -j ACCEPT\n"
                                    "-A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT\nCOMMIT\n")
    open_firewall(site, b, operator, lambda port: operator.follow("%.*stables -I INPUT -p %s --dport", naming=f"dport {port}", on=on_b),
                  lambda: operator.follow("iptables -I INPUT -p 112", on=on_b))


def test_ufw(site, nodes, b, on_b, operator):
    b.install("ufw")
    b.run("ufw", "--force", "enable")
    open_firewall(site, b, operator, lambda port: operator.follow("ufw allow %s/%s", naming=f"allow {port}", on=on_b),
                  lambda: operator.follow("ufw allow to 224.0.0.18", on=on_b))


def test_firewalld(site, nodes, b, on_b, operator):
    b.install("dbus", "firewalld")
    b.run("mkdir", "-p", "/run/dbus")
    b.daemon("dbus", "dbus-daemon", "--system", "--nofork")
    wait_until("the bus is there", b.file("/run/dbus/system_bus_socket").exists)
    b.daemon("firewalld", "firewalld", "--nofork")
    wait_until("it runs", lambda: b.run("firewall-cmd", "--state", check=False).returncode == 0)
    open_firewall(site, b, operator, lambda port: operator.follow("firewall-cmd --add-port=%s/%s", naming=f"={port}", on=on_b),
                  lambda: operator.follow("firewall-cmd --add-protocol=vrrp", on=on_b))
