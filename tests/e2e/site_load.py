"""Steady clients of a site, for tests in which no request may fail outside of a fault.

    with Load(site) as load:
        ...
        load.check()
        with load.fault():
            ...
"""
import contextlib
import itertools
import threading
import time

import acknowledged
import harness
import site_cluster
from site_cluster import ADDRESS, RECOVERY_S

TIMEOUT_S = 20  # Only detects hangs: a handover of the address delays a request, and so does a busy machine.


class Client:
    """Calls request() again and again in a thread. No request is repeated."""

    def __init__(self, request, pause_s):
        self.request, self.pause_s = request, pause_s
        self.count = 0  # Of successes.
        self.failures = []  # When the request was sent, when it failed, and the error.
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.work, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join(harness.HANG_S)

    def work(self):
        while not self.ended.wait(self.pause_s):
            sent = time.time()
            try:
                self.request()
                self.count += 1
            except acknowledged.UNAVAILABLE as error:
                self.failures.append((sent, time.time(), repr(error)))


class KeptConnection:
    """Calls use(connection) with one connection, until that fails."""

    def __init__(self, connect, use):
        self.connect, self.use, self.connection = connect, use, None

    def __call__(self):
        self.connection = self.connection or self.connect()
        try:
            self.use(self.connection)
        except acknowledged.UNAVAILABLE:
            self.close()
            raise

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


class Numbers:
    """The acknowledged writes to one store. connect() returns a database, as for acknowledged.Writer."""

    def __init__(self, connect):
        self.connect, self.acknowledged, self.next = connect, set(), itertools.count()

    def write_to(self, database):
        number = next(self.next)
        database.write(number)
        self.acknowledged.add(number)

    def write(self, connect=None):
        with contextlib.closing((connect or self.connect)()) as database:
            self.write_to(database)

    def lost(self):
        expected = self.acknowledged.copy()
        with contextlib.closing(self.connect()) as database:
            return expected - database.read()


class Parameter:
    """Writes to the managers. Each must get a higher version than the last that was acknowledged, so the state does not grow."""

    def __init__(self, site):
        self.site, self.acknowledged, self.reused = site, [0], set()

    def write(self):
        """As an SDK with several endpoints does, it tries another manager if one is down or has no leader."""
        def put():
            return self.site.client("ssm").put_parameter(Name="load", Value="written", Type="String", Overwrite=True)["Version"]
        version = harness.wait_until("the managers acknowledge a write", put, bound=RECOVERY_S)
        if version <= self.acknowledged[-1]:
            self.reused.add(version)
        self.acknowledged.append(version)

    def lost(self):
        """The next write shows a loss."""
        return self.reused


class Load(contextlib.ExitStack):
    """Clients of the shop and of the API. Those at the floating address use a new connection for each request, because a
    handover closes the open ones. Those at the machines' own addresses keep theirs."""

    def __init__(self, site, pause_s=0.1):
        super().__init__()
        self.pause_s, self.clients, self.faults = pause_s, {}, []
        self.stores = {"the shop": Numbers(lambda: site_cluster.Connection(ADDRESS, site.context, TIMEOUT_S)), "the managers": Parameter(site)}
        for name, store in self.stores.items():
            self.add(f"writes to {name}", store.write)
        for machine in site.machines.values():
            self.add_kept(f"pages at {machine}", lambda machine=machine: site_cluster.Connection(machine.address, site.context, TIMEOUT_S),
                          lambda connection: connection.get("/", r"zone \w+\n"))

    def add(self, name, request, pause_s=None):
        self.clients[name] = self.enter_context(Client(request, pause_s or self.pause_s))

    def add_kept(self, name, connect, use):
        self.add(name, self.enter_context(contextlib.closing(KeptConnection(connect, use))))

    def wait_for_successes(self):
        """The second success from now is that of a request which was sent from now on."""
        goals = {name: client.count + 2 for name, client in self.clients.items()}
        site_cluster.wait_for("all clients succeed", lambda: {
            name: client.failures[-1:] for name, client in self.clients.items() if client.count < goals[name]}, {})

    @contextlib.contextmanager
    def fault(self):
        """Requests may fail in this block, and until every client has succeeded after it."""
        self.wait_for_successes()
        began = time.time()
        yield
        self.wait_for_successes()
        self.faults.append((began, time.time()))

    def check(self):
        """Every client succeeds, no request has failed outside of a fault, and no acknowledged write is lost."""
        self.wait_for_successes()
        failed = sorted(f"{time.strftime('%H:%M:%S', time.gmtime(sent))} {name}: {error} after {ended - sent:.1f} s"
                        for name, client in self.clients.items() for sent, ended, error in list(client.failures)
                        if not any(sent < end and ended > began for began, end in self.faults))
        problems = [f"{name}: {len(lost)} of {len(store.acknowledged)} acknowledged writes are lost"
                    for name, store in self.stores.items() if (lost := store.lost())]
        if failed:
            problems += [f"{len(failed)} requests have failed outside of faults:", *failed[:20]]
        assert not problems, "\n".join(problems)

    def __str__(self):
        return (f"{sum(client.count for client in self.clients.values())} requests have succeeded, of which "
                f"{sum(len(store.acknowledged) for store in self.stores.values())} were writes; "
                f"{sum(len(client.failures) for client in self.clients.values())} have failed")
