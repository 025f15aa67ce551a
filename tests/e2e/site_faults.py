"""The faults of the site test, and series of them.

A new kind of fault is a function (site, machine, amount) that injects it, checks what must hold meanwhile and ends it, and a
row in KINDS. The faults last for a fixed time, since their length is part of them; nothing here waits for a result by sleeping.
"""
import collections
import random
import time

from site_cluster import COUNTS

LASTS_S = 8  # Of packet loss, a full disk and a wrong clock.
FLAP_DOWN_S = 2
ROLES = ("leader", "address", "store", "follower")


def power_cut(site, machine, seconds):
    """The power returns after this time, but not before the others have taken over."""
    machine.cut_power()
    time.sleep(seconds)
    site.wait_for_page()
    site.wait_for_counts(["web"])
    machine.power_on()


def blackout(site, machine, seconds):
    """All machines lose their power, and this one gets it back first."""
    for each in site.live():
        each.cut_power()
    machine.power_on()
    time.sleep(seconds)
    for each in site.machines.values():
        if each is not machine:
            each.power_on()


def reboot(site, machine, seconds):
    machine.shut_down()
    time.sleep(seconds)
    site.wait_for_page()
    machine.power_on()


def blip(site, machine, seconds):
    """The switch drops all its frames, and it does not notice."""
    machine.plug(False)
    time.sleep(seconds)
    machine.plug(True)


def unplug(site, machine, seconds):
    machine.set_carrier(False)
    time.sleep(seconds)
    machine.set_carrier(True)


def flap(site, machine, times, up_s=2):
    for _ in range(times):
        unplug(site, machine, FLAP_DOWN_S)
        time.sleep(up_s)


def packet_loss(site, machine, percent):
    with machine.packet_loss(percent):
        time.sleep(LASTS_S)


def full_disk(site, machine, seconds):
    with machine.full_disk():
        time.sleep(seconds)
        site.wait_for_page()


def clock_step(site, machine, seconds):
    with machine.clock_step(seconds):
        time.sleep(LASTS_S)
        site.wait_for_page()


def activate_workers(site, *_):
    """Not a fault: the operator clears the workers' history of losses. Without that, all would soon count as flapping for good."""
    for machine in site.live():
        site.cais(f"workers activate {machine}")


# A kind -> the amounts that a seeded series chooses from.
KINDS = {power_cut: (0, 5, 40), blackout: (0, 5), reboot: (0, 5), blip: (0.5, 2, 10), unplug: (0.5, 2, 10), flap: (3, 8),
         packet_loss: (5, 20, 50), full_disk: (5, 20), clock_step: (-3600, -30, 30, 3600), activate_workers: (0,)}
BLIPS = (blip, unplug, flap)


class Fault(collections.namedtuple("Fault", "kind role amount")):
    """`role` names the machine by what it has when the fault begins: see Site.having()."""

    def __str__(self):
        return f"Fault({self.kind.__name__}, {self.role!r}, {self.amount})"


def seeded(seed, count, amounts=KINDS, roles=ROLES):
    """A series in which every kind occurs before any occurs again."""
    rng = random.Random(seed)
    kinds = [kind for _ in range(count) for kind in rng.sample(list(amounts), len(amounts))][:count]
    return [Fault(kind, rng.choice(roles), rng.choice(amounts[kind])) for kind in kinds]


def originals(tasks, machine):
    """The tasks of a machine that its blip must not stop. Where a service has extra tasks, or several there, Cais may stop one anyway."""
    def is_safe(task):
        where = [each.machine for each in tasks if each.service == task.service]
        return len(where) == COUNTS[task.service] and where.count(machine) == 1
    return [task for task in tasks if task.machine is machine and is_safe(task)]


def play_one(site, writer, fault):
    began, machine, before = time.monotonic(), site.having(fault.role), site.tasks()
    print(f"{time.strftime('%H:%M:%S', time.gmtime())} {fault} on {machine}", end="", flush=True)
    fault.kind(site, machine, fault.amount)
    site.wait_until_recovered(writer)
    if fault.kind in BLIPS:
        stopped = site.stopped(originals(before, machine))
        assert not stopped, f"a blip has stopped {stopped}"
    print(f": recovered {time.monotonic() - began:.0f} s after it began; {len(writer.acknowledged)} writes so far", flush=True)


def play(site, series, name):
    """Inject each fault while a client writes, and check all invariants after it. A failure shows `name` and the series.

    At the end no worker is flapping, so each service must have exactly its count.
    """
    series = [*series, Fault(activate_workers, "leader", 0)]
    with site.writer() as writer:
        site.wait_until_recovered(writer)
        for index, fault in enumerate(series):
            try:
                play_one(site, writer, fault)
            except Exception as error:
                lines = (f"{'>' if number == index else ' '} {each}," for number, each in enumerate(series))
                raise AssertionError("\n".join([str(error), f"at the marked fault of {name}:", *lines])) from error
