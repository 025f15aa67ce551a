"""Faults for the replicated DB instance of site_database.py, in the form of site_faults.py.

Where two members can still reach each other and a majority of managers, commits must resume while the fault lasts.
"""
import contextlib
import os
import pathlib
import re
import signal
import time

import faults
import harness
import machines
import site_database
import site_faults
from site_cluster import wait_for
from site_database import INSTANCE, POSTMASTER, PRIMARY, SERVER, processes

ROLES = ("primary", "primary", "standby", "leader")


def tree(pid):
    """Return a process and its descendants."""
    found = [pid]
    for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += [each for child in children.read_text().split() for each in tree(int(child))]
    return found


def all_processes(machine):
    return [pid for first in (machine.first_pid, *(each.pid() for each in machine.daemons.values() if each.runs())) for pid in tree(first)]


def send(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def send_by_title(machine, title, number):
    faults.note()
    machine.run("kill", f"-{number}", *(directory.name for directory in processes(machine, title)), check=False)


@contextlib.contextmanager
def dropping(*directions):
    """The switch drops the packets from the first machine of each pair to the second."""
    faults.note()
    rules = "".join(f'iifname "to{source.number}" oifname "to{target.number}" ether type != arp drop; ' for source, target in directions)
    machines.run("nft", "-f", "-", input=f"table bridge cut {{ chain forward {{ type filter hook forward priority 0; {rules}}}; }}\n")
    yield
    machines.run("nft", "delete table bridge cut")


def power_cut(site, machine, seconds):
    machine.cut_power()
    site.writers.wait_writing()
    time.sleep(seconds)
    machine.power_on()


def second_power_cut(site, machine, seconds):
    """Another machine fails this long after it: at once, or during the failover. The first returns alone, with the older data."""
    other = site.others(machine)[round(10 * seconds) % 2]
    machine.set_carrier(False)
    time.sleep(seconds)
    other.cut_power()
    machine.cut_power()
    machine.power_on()
    site.writers.wait_writing()
    other.power_on()


def lagging_successor(site, machine, seconds):
    """One standby misses commits, and returns when the primary fails."""
    primary = site.having("primary")
    lagging = site.others(primary)[0] if machine is primary else machine
    lagging.plug(False)
    time.sleep(seconds)
    site.writers.wait_writing(site.others(lagging))
    primary.cut_power()
    lagging.plug(True)
    site.writers.wait_writing()
    primary.power_on()


def isolate(site, machine, seconds):
    machine.plug(False)
    site.writers.wait_writing(site.others(machine))
    time.sleep(seconds)
    machine.plug(True)


def pause(site, machine, seconds):
    """As a hypervisor does. A paused primary continues as if nothing had happened."""
    pids = all_processes(machine)
    machine.plug(False)
    send(pids, signal.SIGSTOP)
    site.writers.wait_writing(site.others(machine))
    time.sleep(seconds)
    send([*all_processes(machine), *(each.process.pid for each in machine.daemons.values())], signal.SIGCONT)
    machine.plug(True)


def one_way_cut(site, machine, kind):
    """It cannot send, cannot receive, or cannot send to one other machine."""
    others = site.others(machine)
    with dropping(*{"out": [(machine, each) for each in others], "in": [(each, machine) for each in others], "one": [(machine, others[0])]}[kind]):
        time.sleep(site_faults.LASTS_S)
        site.writers.wait_writing(others[1:] if kind == "one" else others)


def frozen_engine(site, machine, seconds):
    """PostgreSQL hangs, and its machine works."""
    was_primary = processes(machine, PRIMARY)
    send_by_title(machine, SERVER, "STOP")
    harness.wait_until("the hanging primary is gone", lambda: not (was_primary and was_primary[0].exists()), bound=site_database.RECOVERY_S)
    site.writers.wait_writing()
    time.sleep(seconds)
    send_by_title(machine, SERVER, "CONT")


def crashed_engine(site, machine, _):
    send_by_title(machine, POSTMASTER, "KILL")
    site.writers.wait_writing()


def dead_agent(site, machine, seconds):
    """Nothing is wrong with the database, so its primary stays."""
    primary = processes(site.having("primary"), PRIMARY)
    machine.unit("worker").kill()
    time.sleep(seconds)
    site.writers.wait_writing()
    machine.unit("worker").start()
    site.wait_for_nodes()
    assert primary[0].exists(), "the primary was stopped"


def lost_majority(site, machine, seconds):
    """Without managers the database serves, also after a crash of its primary."""
    primary, down = site.having("primary"), site.others(machine)
    for each in down:
        each.unit("manager").kill()
    time.sleep(seconds)
    site.writers.wait_writing()
    crashed_engine(site, primary, 0)
    for each in down:
        each.unit("manager").start()


def full_disk(site, machine, seconds):
    """It fills up at once, so there is no time for a switchover. The machine's manager and worker have that disk too."""
    with machine.full_disk():
        time.sleep(seconds)
        site.writers.wait_writing(site.others(machine))


def reboot(site, machine, seconds):
    machine.shut_down()
    site.writers.wait_writing()
    time.sleep(seconds)
    machine.power_on()


# ---- events that are announced, so that the primary hands over first


def elections(site):
    """Return the orders with which the managers have begun a term."""
    return {order for machine in site.machines.values()
            for order in re.findall(r'databases.decided .*order="(term=\d+ primary=none[^"]*)"', machine.unit("manager").log())}


@contextlib.contextmanager
def switching_over(site):
    """Yield the primary's machine. Another must then become the primary, and by a switchover, whose order names the old one."""
    old, earlier = site.having("primary"), elections(site)
    yield old
    harness.wait_until("another member is the primary", lambda: site.having("primary") is not old, bound=site_database.RECOVERY_S)
    orders = elections(site) - earlier
    assert orders and all(" from=" in order for order in orders), orders


def switchover(site, *_):
    with switching_over(site):
        site.client("rds").reboot_db_instance(DBInstanceIdentifier=INSTANCE, ForceFailover=True)


def planned_reboot(site, *_):
    with switching_over(site) as primary:
        primary.shut_down()
    primary.power_on()


def drain(site, *_):
    with switching_over(site) as primary:
        site.cais(f"workers drain {primary}")
    site.cais(f"workers activate {primary}")


def nearly_full_disk(site, _, percent):
    with contextlib.ExitStack() as stack, switching_over(site) as primary:
        stack.enter_context(primary.full_disk(percent))


def minor_upgrade(site, _, version):
    with switching_over(site):
        site.client("rds").modify_db_instance(DBInstanceIdentifier=INSTANCE, EngineVersion=version, ApplyImmediately=True)


def new_parameter_group(site, _, name):
    rds = site.client("rds")
    rds.create_db_parameter_group(DBParameterGroupName=name, DBParameterGroupFamily="postgres15", Description=name)
    rds.modify_db_parameter_group(DBParameterGroupName=name, Parameters=[
        {"ParameterName": "max_connections", "ParameterValue": "42", "ApplyMethod": "pending-reboot"}])
    with switching_over(site):
        rds.modify_db_instance(DBInstanceIdentifier=INSTANCE, DBParameterGroupName=name, ApplyImmediately=True)
        wait_for("it is available", lambda: site.instance()["DBInstanceStatus"], "available")
        rds.reboot_db_instance(DBInstanceIdentifier=INSTANCE)


# ---- a machine that is lost for good


def replace(site, machine, _):
    """The machine never returns. Then the new one has to vote."""
    machine.cut_power()
    site.writers.wait_writing()
    new = site.replace(machine)
    site.wait_until_recovered(site.writers)
    power_cut(site, site.others(new)[0] if site.having("primary") is new else site.having("primary"), 0)


KINDS = {power_cut: (0, 5), second_power_cut: (0, 0.3, 0.6, 0.9, 1.2, 1.5, 2.1, 3), lagging_successor: (0, 3), site_faults.blackout: (0, 3),
         isolate: (0, 5), pause: (0, 5), one_way_cut: ("out", "in", "one"), frozen_engine: (0, 5), crashed_engine: (0,), dead_agent: (1, 8),
         lost_majority: (1, 5), switchover: (0,), reboot: (0,), full_disk: (5, 15),
         site_faults.packet_loss: (5, 20), site_faults.activate_workers: (0,)}
