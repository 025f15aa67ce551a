"""A lab for each test file: started before the first test, and stopped and removed after the last."""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import tempfile

import pytest

import faults
import harness

KEPT = pathlib.Path(os.environ.get("CAIS_LOGS", harness.ROOT / "build" / "test-logs")) / "e2e"
KEPT_BYTES_MAX = 4 << 20
TROUBLE = re.compile(r'^\S+Z \S+ (?:warning|error|info task\.stopped .*reason="[^"]).*', re.M)
TROUBLES_TOLD = 10
# With these a manager says that a bug failed a request, or that it exits or restarts unasked. A file that provokes some of them
# names those at its top level: EXPECTED_EVENTS = {"answer.failed", "manager.crashed"}.
FATAL_EVENTS = ("answer.failed", "manager.crashed", "manager.begins_again", "manager.worn", "core.failed", "storage.unreadable",
                "storage.damaged")
FATAL_EVENT = re.compile(rf" error ({'|'.join(map(re.escape, FATAL_EVENTS))})\b.*")
SANITIZER_REPORT = re.compile(r"ERROR: \w+Sanitizer|: runtime error: ")
WITHOUT_NODES = {"images", "tasks", "ended", "volumes", "store"}  # Large directories of workers.
# ASan's usual quarantine is 256 MB for each process, and a lab has twenty.
ASAN_OPTIONS = "quarantine_size_mb=16"
# Together with gcc's ASan, UBSan writes its report to standard error, and only the summary to log_path.
UBSAN_OPTIONS = "print_summary=1:print_stacktrace=1"


def pytest_configure(config):
    faults.install_hooks()
    config.addinivalue_line("markers", "gate: shows the main job, and runs in the gate on a sanitized build")
    config.addinivalue_line("markers", "limits_data: runs cais under a task's RLIMIT_DATA, which leaves no room for a sanitizer")
    config.addinivalue_line("markers", "slow: runs only with E2E_SLOW=1, as in tests/nightly")
    if not harness.CAIS.is_file():
        pytest.exit(f"there is no {harness.CAIS}: build it first, or set CAIS", returncode=3)


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session, exitstatus):
    """Stop the labs of an interrupted run. They get no signal, and their lane may not have run its fixtures to the end."""
    if exitstatus != pytest.ExitCode.INTERRUPTED or hasattr(session.config, "workerinput"):
        return
    below = session.config._tmp_path_factory.getbasetemp()
    for path in {path.resolve() for depth in range(1, 5) for path in below.glob("*/" * depth + "lab.json")}:
        done = harness.Lab.run_cais("lab", "down", "--force", "--dir", path.parent)
        if done.returncode != 0:
            print(f"\nthe lab in {path.parent} may still be running: {done.stderr}")


def is_ours(pid, variables, owner, below):
    """Whether the process inherited our mark. DNS servers, HAProxy and tasks inherit nothing, but use our temporary
    directory."""
    if variables.get(harness.OWNER) == owner:
        return True
    if "CAIS_TASK_ID" in variables and os.readlink(f"/proc/{pid}/cwd").startswith(below):
        return True
    program, _, words = pathlib.Path(f"/proc/{pid}/cmdline").read_text(errors="replace").partition("\0")
    return os.path.basename(program) in ("cais", "haproxy") and below in words


def processes_left(owner, below):
    """Return (pid, start time) -> command line, for our live processes and their descendants."""
    seen = {int(entry.name): harness.environment_of(entry.name) for entry in pathlib.Path("/proc").glob("[0-9]*")}
    live = {pid: (variables, status) for pid, (variables, status) in seen.items() if status and status[0] not in "ZX" and pid != os.getpid()}
    ours, found = set(), {}
    for pid, (variables, _) in live.items():
        with contextlib.suppress(OSError):
            if is_ours(pid, variables, owner, below):
                ours.add(pid)
    while children := {pid for pid, (_, status) in live.items() if int(status[1]) in ours} - ours:
        ours |= children
    for pid in ours:
        with contextlib.suppress(OSError):
            found[pid, live[pid][1][19]] = pathlib.Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ")
    return found


def end_processes_left(owner, below):
    """Wait for our processes to exit, and kill those that do not. Returns their pids and command lines."""
    with contextlib.suppress(AssertionError):
        harness.wait_until("all processes have ended", lambda: not processes_left(owner, below))
        return []
    left = processes_left(owner, below)
    for pid, _ in left:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    return [f"{pid} {line}" for (pid, _), line in sorted(left.items())]


def files_of_nodes(directories):
    for directory in directories:
        for folder, folders, files in os.walk(directory):
            folders[:] = set(folders) - WITHOUT_NODES
            yield from filter(pathlib.Path.is_file, (pathlib.Path(folder, name) for name in files))


def problems_in(log, expected_events):
    """Processes that cais starts with an empty environment write their sanitizer's reports to the log of their node."""
    text = log.read_text(errors="replace")
    events = [found[0] for found in FATAL_EVENT.finditer(text) if found[1] not in expected_events]
    reports = [text[found.start():][:8192]] if (found := SANITIZER_REPORT.search(text)) else []
    return [f"{log}: {problem}" for problem in events[:TROUBLES_TOLD] + reports]


@contextlib.contextmanager
def checked_environment(module, base):
    """The environment of a file's processes. The file fails if one of them or a store outlives it, if one has written a sanitizer's report,
    or if a manager has logged one of FATAL_EVENTS."""
    source = pathlib.Path(module.__file__)
    earlier = set(base.iterdir())
    with (tempfile.TemporaryDirectory(prefix="cais-reports-") as reports, pytest.MonkeyPatch.context() as patch,
          faults.watched(faults.are_injected_by(source.read_text()))):
        os.chmod(reports, 0o1733)  # Some labs belong to another user.
        owner = os.path.basename(reports)
        patch.setenv(harness.OWNER, owner)
        patch.setenv(harness.KEEP_LOGS, reports)
        for name, ours in (("ASAN_OPTIONS", ASAN_OPTIONS), ("UBSAN_OPTIONS", UBSAN_OPTIONS)):
            patch.setenv(name, f"{ours}:{os.environ.get(name, '')}:log_path={reports}/report")
        if not faults.now.file_injects:
            for name, ours in (("CAIS_ELECTION_TIMEOUT_MS", harness.ELECTION_TIMEOUT_MS), ("CAIS_WORKER_LOST_MS", harness.WORKER_LOST_MS)):
                patch.setenv(name, os.environ.get(name, str(ours)))
        else:  # A file's tests share a cluster, and one must not suffer from the losses in those before it.
            patch.setenv(harness.FLAPPING, "0")
        yield
        problems = [f"left running: {line}" for line in end_processes_left(owner, f"{base}/")]
        problems += [f"left mounted: {path}" for path in harness.unmount_stores(base)]
        written = [path.read_text(errors="replace") for path in sorted(pathlib.Path(reports).glob("report.*"))]
        problems += [text for text in written if re.search(r"(ERROR|SUMMARY): \w+Sanitizer|runtime error: ", text)]
        for path in files_of_nodes([reports, *(path for path in set(base.iterdir()) - earlier if not path.is_symlink())]):
            if path.name == "log" or path.suffix == ".log":  # NODE/log in a lab, and NODE.log elsewhere.
                problems += problems_in(path, getattr(module, "EXPECTED_EVENTS", ()))
            elif path.suffix == ".mdb":  # pytest keeps three runs' directories, and each database has preallocated space.
                path.unlink()
    if problems:
        pytest.fail("\n".join([f"{source.name}:", *problems]), pytrace=False)


@pytest.fixture(scope="module", autouse=True)
def environment(request, tmp_path_factory):
    """The module's first finalizer runs last. A fixture's own teardown can run before the lab's, if the last test has no lab."""
    stack = contextlib.ExitStack()
    request.node.addfinalizer(stack.close)
    stack.enter_context(checked_environment(request.module, tmp_path_factory.getbasetemp()))  # Each lane has its own.


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.get_closest_marker("slow") and not os.environ.get("E2E_SLOW"):
        pytest.skip("it is slow, and runs in tests/nightly: set E2E_SLOW=1")
    if item.get_closest_marker("limits_data") and harness.is_sanitized():
        pytest.skip("a sanitized cais cannot run under a task's RLIMIT_DATA")
    faults.begin_test()


def last_troubles(item):
    """Return the last warnings of a test's nodes, and why its tasks stopped. A CI service may keep only the output."""
    labs = [value for value in item.funcargs.values() if isinstance(value, harness.Lab)]
    logs = [log for lab in labs for log in lab.directory.glob("*/log")]
    lines = []
    for log in logs:
        with contextlib.suppress(OSError):
            lines += TROUBLE.findall(log.read_text(errors="replace"))
    return "\n".join(sorted(lines)[-TROUBLES_TOLD:])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    report = outcome.get_result()
    if report.failed:
        item.has_failed = item.parent.has_failed = True
        if item.funcargs and (troubles := last_troubles(item)):
            report.sections.append(("the lab's last troubles", troubles))


def keep_logs(directory, name):
    """Save a failed test's logs. Databases, sockets, stores of volumes and the like are skipped, and so are links, since
    images' links point outside."""
    def others(folder, names):
        paths = [pathlib.Path(folder, n) for n in names]
        return [p.name for p in paths if p.is_symlink() or p.name == "store" and p.is_mount() or not p.is_dir() and (
            not p.is_file() or p.suffix == ".mdb" or p.stat().st_size > KEPT_BYTES_MAX)]
    shutil.rmtree(KEPT / name, ignore_errors=True)
    with contextlib.suppress(shutil.Error):  # Files may vanish, since the lab still runs. The others are copied.
        shutil.copytree(directory, KEPT / name, ignore=others, copy_function=shutil.copyfile)


def take_down(lab, node):
    """Remove all of the lab's processes and directories, whatever happened. `node` is the test or the file that used it. If that
    has failed, the logs are kept under the name of the lab's temporary directory, which no other lab of this run has."""
    if not lab.directory.exists():
        return
    try:
        if getattr(node, "has_failed", False):
            keep_logs(lab.directory, pathlib.Path(node.path.stem, lab.directory.parent.name))
    finally:
        lab.cais("heal", check=False)
        lab.cais("down", "--purge", check=False)


@pytest.fixture(scope="module")
def lab(request, tmp_path_factory):
    """A running lab. A file may set its size: LAB = ("--workers", "9")."""
    made = harness.Lab(tmp_path_factory.mktemp("lab") / "lab")
    try:
        made.up(*getattr(request.module, "LAB", ()))
        yield made
    finally:
        take_down(made, request.node)


@pytest.fixture
def fresh_lab(request, tmp_path):
    """A lab that is not up yet, and is down afterwards whatever happened."""
    made = harness.Lab(tmp_path / "lab")
    yield made
    take_down(made, request.node)
