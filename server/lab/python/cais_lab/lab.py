"""A client of `cais lab drive --json`."""
from __future__ import annotations

import contextlib
import importlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

CLOSE_TIMEOUT_S = 120


class LabError(Exception):
    """The lab did not start, has ended, or refused a request."""


class StatementFailed(AssertionError):
    """A condition did not hold, or an action failed."""


class Address(NamedTuple):
    """Where a service or a task listens, in the form that `socket` accepts."""

    host: str
    port: int

    @classmethod
    def parse(cls, text: str) -> Address:
        host, _, port = text.rpartition(":")
        return cls(host, int(port))

    @property
    def url(self) -> str:
        return f"http://{self}"

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


@dataclass(frozen=True)
class Report:
    """`data` is a scenario's JSON, as in docs/reference/reports.md."""

    text: str
    html: str = field(repr=False)
    data: dict[str, Any] = field(repr=False)

    @property
    def verdict(self) -> str:
        return str(self.data["verdict"])


class Lab:
    """A running lab, which is removed when it is closed or this process exits.

    `layout` is as in a scenario: "managers 1; workers 3". Files and commands are relative to `cwd`.
    `terraform` is the directory of a stack to apply first. With `dir`, the lab that runs in that
    directory is used instead of a new one, and closing only heals it.
    Calls from several threads run one after another.
    """

    def __init__(self, layout: str = "", *, cwd: str | Path = ".", seed: int = 1,
                 terraform: str | Path | None = None, dir: str | Path | None = None) -> None:
        name = os.environ.get("CAIS") or "cais"
        program = shutil.which(name)
        if not program:
            raise LabError(f"{name} was not found: add it to PATH, or set CAIS to its path")
        self._program = os.path.abspath(program)
        self._lock = threading.Lock()
        self._clients = contextlib.ExitStack()
        self._unread = 1  # Responses; the first one describes the lab.
        self._errors = tempfile.TemporaryFile("a+", errors="replace")
        self._is_temporary = dir is None
        flags = [f"--seed={seed}"] + ([] if dir is None else [f"--dir={os.path.abspath(dir)}"])
        flags += [] if terraform is None else ["--terraform"]
        # In its own session it outlives a killed process group, and so can remove the lab.
        self._process = subprocess.Popen(
            [self._program, "lab", "drive", "--json", *flags, "--", layout], cwd=cwd,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._errors,
            start_new_session=True)
        try:
            started = self._receive()
        except BaseException:
            self._stop_process()
            raise
        self.dir = Path(started["dir"])
        self.endpoint: str = started["endpoint"]
        self.region: str = started["region"]
        try:
            if terraform is not None:
                self.terraform(terraform)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Lab:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def closed(self) -> bool:
        return self._errors.closed

    def close(self) -> None:
        """Stop a temporary lab and delete its files."""
        self._clients.close()
        self._stop_process()
        if self._is_temporary and self.dir.exists():
            subprocess.run([self._program, "lab", "down", "--json", "--force", "--purge",
                            f"--dir={self.dir}"], stdout=subprocess.DEVNULL, check=True)

    # ---- statements

    def run(self, statements: str) -> list[str]:
        """Run statements of a scenario, and return the lines that they print."""
        __tracebackhide__ = True
        response = self._request(run=statements)
        if response["failures"]:
            raise StatementFailed("\n".join(response["failures"] + response["output"]))
        return list(response["output"])

    def service(self, name: str, options: str = "count 3", *, within: float = 60) -> None:
        """Create or update a service, and wait until it is stable."""
        __tracebackhide__ = True
        self.run(f"service {name} {options}")
        self.expect(f"{name} stable", within=within)

    def compose(self, file: str | Path, *flags: str) -> None:
        """Run `cais compose up`. The lab needs "runtime mixed"."""
        __tracebackhide__ = True
        self.run(shlex.join(["compose", str(file), *flags]))

    def terraform(self, directory: str | Path, *arguments: str) -> None:
        """Run `terraform apply` on a copy of a stack. The lab needs `terraform=` or `dir=`."""
        __tracebackhide__ = True
        self.run(shlex.join(["terraform", str(directory), *arguments]))

    def inject(self, fault: str) -> None:
        """Start a fault, such as "outage zone:a" or "pause one of web for 5s"."""
        __tracebackhide__ = True
        self.run(fault)

    def heal(self, fault: str = "") -> None:
        """End all faults, or those that start with these words."""
        __tracebackhide__ = True
        self.run(f"heal {fault}")

    def expect(self, condition: str, *, within: float = 0) -> None:
        """Check a condition, such as "web running 3", now or within this many seconds."""
        __tracebackhide__ = True
        self.run(f"expect {condition}" + (f" within {round(within * 1000)}ms" if within else ""))

    # ---- addresses and clients

    def variables(self) -> dict[str, str]:
        """Return the variables that a scenario's commands get, such as WEB_URL."""
        return dict(self._request(get="variables")["variables"])

    def address(self, service: str, member: int | None = None) -> Address:
        """Return the address of the member, else of the load balancer, else of a running task."""
        name = service if member is None else f"{service}-{member}"
        address = self._variable(name, "ADDRESS")
        if not address:
            raise LabError(f"{name} has no load balancer, and no running task with a port")
        return Address.parse(address)

    def url(self, service: str) -> str:
        """Like `address(service).url`, but with https:// if the service's listener needs that."""
        address = self.address(service)
        return self._variable(service, "URL").partition("//")[0] + f"//{address}"

    def tasks(self, service: str) -> list[Address]:
        """Return the addresses of a service's running tasks."""
        return [Address.parse(text) for text in self._variable(service, "TASKS").split()]

    def client(self, api: str, **options: Any) -> Any:
        """Return a boto3 client for one of the lab's APIs, such as "ecs" or "sqs"."""
        session = importlib.import_module("boto3").Session("lab", "lab", region_name=self.region)
        client = session.client(api, endpoint_url=self.endpoint, **options)
        return self._clients.enter_context(contextlib.closing(client))

    # ---- reports

    def report(self, name: str = "test", *, failure: str | None = None,
               command: str | None = None, logs: str | Path | None = None) -> Report:
        """Stop the loads, and report on the time since the last report. Faults stay active.

        `failure` is the caller's own error, and `command` says how to repeat the test. Unless
        everything held, the tasks' logs are copied to the directory `logs`.
        """
        request = {"report": name, "command": command or shlex.join(sys.argv), "failure": failure,
                   "logs": os.path.abspath(logs) if logs else None}
        response = self._request(**{key: _printable(text) for key, text in request.items()
                                    if text is not None})
        return Report(response["text"], response["html"], response["report"]["scenarios"][0])

    # ---- the process

    def _variable(self, name: str, suffix: str) -> str:
        value = self.variables().get(re.sub("[-/]", "_", f"{name.upper()}_{suffix}"))
        if value is None:
            raise LabError(f"{name}: no such service or running member")
        return value

    def _request(self, **request: str) -> Any:
        __tracebackhide__ = True
        assert self._process.stdin
        with self._lock:
            if self.closed:
                raise LabError("the lab is closed")
            while self._unread:  # An exception, such as a test's timeout, interrupted a request.
                self._receive()
            with contextlib.suppress(BrokenPipeError):  # _receive() reports why.
                self._process.stdin.write(json.dumps(request).encode() + b"\n")
                self._process.stdin.flush()
            self._unread += 1
            response = self._receive()
        if "error" in response:
            raise LabError(response["error"])
        return response

    def _receive(self) -> Any:
        __tracebackhide__ = True
        assert self._process.stdout
        line = self._process.stdout.readline()
        if not line.endswith(b"\n"):
            status = self._process.wait()
            self._errors.seek(0)
            raise LabError(self._errors.read().strip() or f"the lab ended with status {status}")
        self._unread -= 1
        return json.loads(line)

    def _stop_process(self) -> None:
        if self.closed:
            return
        with self._errors, contextlib.suppress(BrokenPipeError), self._process:
            self._process.terminate()
            try:
                self._process.communicate(timeout=CLOSE_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                self._process.kill()


def _printable(text: str, max_length: int = 2000) -> str:
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text[:max_length])
