"""The pytest plugin: the fixture `lab`, and reports for tests that have any Lab as a fixture."""
# mypy: allow-untyped-decorators
from __future__ import annotations

import re
import shlex
import zlib
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from .lab import Lab, LabError, Report

REPORTED_PHASE = pytest.StashKey[str]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("cais").addoption(
        "--lab-reports", metavar="DIR", default="lab-reports",
        help="where to write the lab's report on each failed test (default: lab-reports)")
    parser.getgroup("cais").addoption(
        "--lab-dir", metavar="DIR", help="give all tests the lab that is running in DIR")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers",
                            "lab(layout, seed=1, terraform=None): the options of the fixture `lab`")


@pytest.fixture
def lab(request: pytest.FixtureRequest) -> Iterator[Lab]:
    """A Cais lab for this test alone. Files and commands are relative to the test's file."""
    marker = request.node.get_closest_marker("lab") or pytest.mark.lab.mark
    options: dict[str, Any] = {"cwd": request.path.parent, **marker.kwargs}
    if request.config.getoption("lab_dir"):
        options["dir"] = request.config.invocation_params.dir / request.config.getoption("lab_dir")
    with Lab(*marker.args, **options) as started:
        # pytest would record it too late for a failure of a fixture that builds on it.
        request.node.funcargs["cais_lab"] = started
        yield started


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Runs after the test, and only if that has passed."""
    reports = [_report(item, "call", index, one, None) for index, one in enumerate(_labs(item))]
    item.stash[REPORTED_PHASE] = "call"
    for report in reports:
        if report.verdict != "held":
            pytest.fail(f"the lab's verdict is {report.verdict}: {report.data['summary']}",
                        pytrace=False)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item,
                              call: pytest.CallInfo[None]) -> Generator[None, None, None]:
    error = call.excinfo
    if error and item.stash.get(REPORTED_PHASE, None) != call.when:
        is_skipped = error.errisinstance(pytest.skip.Exception)
        failure = None if is_skipped else error.exconly().partition("\n")[0]
        for index, one in enumerate(_labs(item)):
            try:
                _report(item, call.when, index, one, failure)
            except (LabError, OSError) as problem:
                item.add_report_section(call.when, "lab", f"no report: {problem}")
    yield


def _labs(item: pytest.Item) -> list[Lab]:
    values = (getattr(item, "funcargs", None) or {}).values()
    # isinstance() would evaluate other projects' lazy proxies.
    return list(dict.fromkeys(v for v in values if issubclass(type(v), Lab) and not v.closed))


def _report(item: pytest.Item, phase: str, index: int, one: Lab, failure: str | None) -> Report:
    """Take a lab's report, and attach it to the test unless everything held."""
    name = re.sub(r"[^A-Za-z0-9_]+", "-", item.name)[:100]
    digest = zlib.crc32(ascii((item.nodeid, phase, index)).encode())
    directory = item.config.invocation_params.dir / item.config.getoption("lab_reports")
    path = directory / f"{name}-{digest:08x}.html"
    report = one.report(item.nodeid, failure=failure, command=shlex.join(["pytest", item.nodeid]),
                        logs=directory / f"{path.stem}-logs")
    if report.verdict != "held":
        directory.mkdir(parents=True, exist_ok=True)
        path.write_text(report.html, encoding="utf-8")
        item.add_report_section(phase, "lab", f"{report.text}the report is {path}")
        item.user_properties.append(("lab_report", str(path)))
    return report
