"""Fails the first, second, third, ... call of each kind in a process, and reports any that is handled wrongly.

A scenario has two methods. count(home, host, env) runs the process while calls are counted, and returns why it could
not. meet(home, host, env, kind) runs it with one failing call, then checks the recovery, and returns what was wrong, or
None. Its directory is home/dir, with a separate home for each run; env injects the failure. Its attribute `more` is how
many calls there may be beyond those counted, since no two runs are quite the same.
"""
import argparse
import concurrent.futures
import errno
import os
import pathlib
import shutil
import signal
import tempfile
import time

from life import Wrong

ROOT = pathlib.Path(__file__).resolve().parents[2]
KINDS = {"open": ("EIO", "ENOSPC", "EMFILE"), "write": ("EIO", "ENOSPC"), "sync": ("EIO", "ENOSPC"), "size": ("EIO", "ENOSPC"),
         "rename": ("EIO", "ENOSPC"), "map": ("ENOMEM",), "read": ("EIO",), "memory": ("ENOMEM",)}
NO_THREAD = os.strerror(errno.EAGAIN)  # How pthread_create() reports a lack of memory.


def options(program, doc):
    parser = argparse.ArgumentParser(prog=program, description=doc.splitlines()[0])
    parser.add_argument("--most", type=int, default=40, help="calls of one kind and error; default: %(default)s")
    parser.add_argument("--kind", choices=KINDS, action="append", help="default: all")
    parser.add_argument("--call", type=int, help="only this one")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build" / "release")
    return parser


def judge(status, said, served, kind, directory):
    """Check how a process with a failed call exited: successfully, or with a message that says what failed and where."""
    if status == 0:
        if not served:
            raise Wrong("it ended well without having served")
    elif kind == "memory":
        if status not in (1, -signal.SIGABRT) or not ("memory" in said or NO_THREAD in said):
            raise Wrong(f"exit status {status}, and nothing of memory")
    elif status != 1:
        raise Wrong(f"exit status {status}")
    elif str(directory) not in said:
        raise Wrong("it ended without naming its directory")


def environment(chosen, home, kind, error, k):
    return {"LD_PRELOAD": str(chosen.build.resolve() / "tests" / "libcrash_inject.so"),
            "CAIS_INJECT_TOLD": str(home / "told"), "CAIS_INJECT": f"{kind}:{getattr(errno, error)}:{k}",
            "CAIS_INJECT_UNDER": str(home / "dir")}


def spread(calls, most):
    """1, 2, 3, ..., or some of them."""
    if calls <= most:
        return range(1, calls + 1)
    return sorted({1 + i * calls // most for i in range(most)})


class Sweep:
    """Injects every failure, one after the other on each host."""

    def __init__(self, chosen, test, work, hosts):
        self.chosen, self.test, self.work, self.hosts = chosen, test, work, hosts

    def count(self, kind, error):
        """Count the calls of one kind in a run."""
        home = pathlib.Path(tempfile.mkdtemp(dir=self.work))
        why = self.test.count(home, self.hosts[0], environment(self.chosen, home, kind, error, 0))
        if why:
            raise SystemExit(f"it does not even live without failures: {why}")
        calls = int((home / "told").read_text())
        shutil.rmtree(home)
        return calls

    def meet(self, kind, error, k):
        """Return whether there was a k-th call, and what was wrong with the handling of its failure, or None."""
        home = pathlib.Path(tempfile.mkdtemp(dir=self.work))
        host = self.hosts.pop()
        try:
            wrong = self.test.meet(home, host, environment(self.chosen, home, kind, error, k), kind)
            return kind, error, k, (home / "told").exists(), wrong
        finally:
            self.hosts.append(host)
            shutil.rmtree(home)

    def run(self, pool):
        wanted = []
        for kind in self.chosen.kind or KINDS:
            for error in KINDS[kind]:
                calls = self.count(kind, error)
                print(f"{kind} {error}: {calls} calls", flush=True)
                chosen = [self.chosen.call] if self.chosen.call else spread(calls + self.test.more, self.chosen.most)
                wanted += [(kind, error, k) for k in chosen]
        for done in concurrent.futures.as_completed([pool.submit(self.meet, *each) for each in wanted]):
            yield done.result()


def sweep(chosen, open_test):
    """Sweep a scenario, which is opened as a context manager with its own directory and the hosts. Returns the exit status."""
    injected = wrong = 0
    began = time.monotonic()
    work = pathlib.Path(tempfile.mkdtemp(prefix="cais-inject-", dir="/dev/shm"))
    hosts = [f"127.{64 + os.getpid() % 64}.{os.getpid() // 64 % 256}.{1 + i}" for i in range(chosen.jobs)]
    try:
        with open_test(work, list(hosts)) as test, concurrent.futures.ThreadPoolExecutor(chosen.jobs) as pool:
            for kind, error, k, there, why in Sweep(chosen, test, work, hosts).run(pool):
                injected += there
                if why:
                    wrong += 1
                    print(f"{kind} {error} {k}: {why}", flush=True)
    finally:
        shutil.rmtree(work)
    print(f"injected: {injected}\nwrong: {wrong}\ntook {time.monotonic() - began:.1f} s")
    return 0 if injected > 0 and not wrong else 1
