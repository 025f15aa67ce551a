"""The stages of tests/run, and the count they end with."""
import argparse
import contextlib
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import time
import xml.etree.ElementTree as xml

ROOT = pathlib.Path(__file__).resolve().parent.parent
SKIPPED = 77  # The exit status of a check that cannot run here and says why.
VERDICTS = {0: "ok", SKIPPED: "skipped"}
CHECKS = re.compile(r"^\d+%: Checks: (\d+), Failures: (\d+), Errors: (\d+)$", re.M)
FUZZ_SECONDS = 20
QUICK_TO_COMPILE = ["-DCMAKE_C_FLAGS_DEBUG=-O0 -g1"]  # For what takes longer to compile than to run.
TIDY_COMMITS = 80  # Of which clang-tidy sees the files: it takes 15 minutes of a processor for all.
E2E_SECONDS = 1800
LANES = 3  # Of stories that go side by side.
ANALYSIS_SECONDS = 900
CRASH_IMAGES = 6000
CRASH_KILLS = 10
CRASH_CALLS = 18
CRASH_FLIPS = 150
CRASH_FLIPS_WRONG = 4  # Pages have no checksums: one in some hundreds is. Before records had, it was one in sixteen.
CRASH_SECONDS = 240
HISTORIES_SLOW = 500  # Of services, under sanitizers; without them it is all ten thousand.
PACKAGE_SECONDS = 600
SIM_SEEDS = 70
SIM_SECONDS = 300
SIM_MUTANTS = ("uncommitted_applied", "wrong_worker", "token_not_remembered", "version_stands_still", "silence_not_reset")
THREADED = ("env_adopt", "fabric", "fabric_faults", "queue", "api", "api_taken", "https", "core", "images", "load", "rpc_server", "dns", "upstream")  # Units whose code runs on several threads.


class Tally:
    def __init__(self):
        self.passed = 0
        self.failed = 0
        self.skipped = []

    def note(self, ok):
        if ok:
            self.passed += 1
        else:
            self.failed += 1


class Run:
    """Where things are built, and what came out so far."""

    def __init__(self, build, pattern):
        self.build = build
        self.pattern = pattern
        self.tally = Tally()
        self.logs = build / "test-logs"
        self.logs.mkdir(parents=True, exist_ok=True)

    def command(self, name, words, shown=False, timeout=None, env=None):
        """Run one command from the root. Its output goes to a log, which is shown if it fails."""
        log = self.logs / (re.sub(r"\W+", "-", name) + ".log")
        began = time.monotonic()
        worked = processor_seconds()
        print(f"== {name}", flush=True)
        with open(log, "wb") as out:
            child = subprocess.Popen(
                [str(w) for w in words], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=None if shown else out,
                stderr=None if shown else subprocess.STDOUT, env={**os.environ, **(env or {})}, start_new_session=True)
            status = wait(child, timeout)
        took = time.monotonic() - began
        if status not in (0, SKIPPED) and not shown:
            lines = log.read_text(errors="replace").splitlines()
            print("\n".join(lines[-80:]))
        worked = processor_seconds() - worked
        print(f"   {VERDICTS.get(status, f'failed ({status})')} in {took:.0f} s, {worked:.0f} s of processors", flush=True)
        return status, log

    @contextlib.contextmanager
    def beside(self, name, words):
        """A check that takes what the body leaves of the processors, and has them for itself after that."""
        log = self.logs / f"{name}.log"
        print(f"== {name}, beside what follows", flush=True)
        with open(log, "wb") as out:
            child = subprocess.Popen(["nice", "-n", "19", *map(str, words)], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=out,
                                     stderr=subprocess.STDOUT, start_new_session=True)
        with contextlib.suppress(OSError):  # Linux weighs sessions against each other by this, and niceness only within one.
            pathlib.Path(f"/proc/{child.pid}/autogroup").write_text("19")
        try:
            yield
        except BaseException:
            os.killpg(child.pid, signal.SIGKILL)
            child.wait()
            raise
        print(f"== {name}, the rest", flush=True)
        worked = processor_seconds()
        status = wait(child, ANALYSIS_SECONDS)
        worked = processor_seconds() - worked
        if status not in (0, SKIPPED):
            print("\n".join(log.read_text(errors="replace").splitlines()[-80:]))
        print(f"   {VERDICTS.get(status, f'failed ({status})')}, {worked:.0f} s of processors", flush=True)
        self.count(name, status, log)

    def check(self, name, words, **how):
        """One command that counts as one test."""
        status, log = self.command(name, words, **how)
        self.count(name, status, log)
        return status == 0

    def count(self, name, status, log):
        if status == SKIPPED:
            self.tally.skipped.append((name, log.read_text(errors="replace").strip()))
        else:
            self.tally.note(status == 0)


def processor_seconds():
    """What the children that have ended took of all processors."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def wait(child, timeout):
    """The exit status. One that takes too long is asked to end, then made to, with its group."""
    for bound, then in ((timeout, signal.SIGINT), (60, signal.SIGKILL)):
        try:
            return child.wait(bound)
        except subprocess.TimeoutExpired:
            print(f"   no end after {bound} s", flush=True)
            os.killpg(child.pid, then)
        except KeyboardInterrupt:
            os.killpg(child.pid, signal.SIGINT)
            child.wait()
            raise
    child.wait()
    return -signal.SIGKILL


def build(run, preset, targets=(), flags=()):
    where = run.build / preset
    words = ["cmake", "--build", where, "-j", str(os.cpu_count())]
    words += ["--target", *targets] if targets else []
    return (run.check(f"configure {preset}", ["cmake", "--preset", preset, "-B", where, *flags])
            and run.check(f"build {preset}", words))


def count_ctest(run, report):
    for case in xml.parse(report).getroot().iter("testcase"):
        output = case.findtext("system-out") or ""
        if case.find("skipped") is not None:
            run.tally.skipped.append((case.get("name"), output.strip()))
            continue
        ok = case.get("status") == "run"
        checks, failures, errors = (sum(map(int, column)) for column in zip(*CHECKS.findall(output) or [(0, 0, 0)]))
        run.tally.passed += checks - failures - errors
        run.tally.failed += failures + errors
        if checks == 0 or (not ok and failures + errors == 0):
            run.tally.note(ok)


def ctest(run, name, preset, pattern):
    report = run.logs / f"ctest-{preset}.xml"
    report.unlink(missing_ok=True)
    jobs = os.cpu_count() + 1  # A third of the time of units is waiting.
    words = ["ctest", "--test-dir", run.build / preset, "-j", str(jobs), "--output-on-failure",
             "--output-junit", report, "--timeout", "120"]
    words += ["-R", pattern] if pattern else []
    run.command(name, words, env={"TSAN_OPTIONS": f"suppressions={ROOT / 'tests' / 'tsan.supp'}",
                                  "CAIS_HISTORIES": str(HISTORIES_SLOW)})
    if report.exists():
        count_ctest(run, report)
    else:
        run.tally.note(False)


def units(run):
    """Unit tests and lint, under AddressSanitizer and UndefinedBehaviorSanitizer."""
    if build(run, "asan"):
        ctest(run, "unit and lint", "asan", run.pattern)


@contextlib.contextmanager
def threads(run):
    """The units that have threads, under ThreadSanitizer. They are built beside the body, and run after it."""
    where = run.build / "tsan"
    run.check("configure tsan", ["cmake", "--preset", "tsan", "-B", where, *QUICK_TO_COMPILE])
    with run.beside("build tsan", ["cmake", "--build", where, "-j", os.cpu_count(), "--target", *(f"test_{name}" for name in THREADED)]):
        yield
    ctest(run, "threads", "tsan", rf"^unit\.({'|'.join(THREADED)})$")


@contextlib.contextmanager
def preparations(run):
    """What later stages need."""
    with run.beside("the released version", [ROOT / "tests/released/build", run.build / "released"]):
        with run.beside("a root for the package", [ROOT / "tests/fresh/package", "--prepare"]):
            yield


@contextlib.contextmanager
def others(run):
    """What else there is to look at, once the builds are done: the tests of crashes use one processor, and stories mostly wait."""
    with run.beside("clang-tidy", [ROOT / "tests/lint/clang-tidy", "--build", run.build / "asan", "--recent", TIDY_COMMITS]):
        yield


def package(run):
    """The package of the release build in a bare Debian. It runs alone, since it prints how long installing takes."""
    status, log = run.command("package", [ROOT / "tests/fresh/package", run.build / "release"], timeout=PACKAGE_SECONDS)
    run.count("package", status, log)
    for figure in re.findall(r"^bare machine .*", log.read_text(errors="replace"), re.M):
        print(f"   {figure}", flush=True)


def fuzz(run):
    """Some seconds of each fuzz target, by libFuzzer. The units have a short look at each without it."""
    targets = [source.stem for source in (ROOT / "tests/fuzz").glob("fuzz_*.c")]
    if not targets or not build(run, "fuzz", targets, QUICK_TO_COMPILE):
        return
    for target in sorted((run.build / "fuzz" / "tests").glob("fuzz_*")):
        if target.is_file() and os.access(target, os.X_OK):
            corpus = run.build / "fuzz-corpus" / target.name
            corpus.mkdir(parents=True, exist_ok=True)
            seeds = [d for d in [ROOT / "tests/fuzz/corpus" / target.name.removeprefix("fuzz_")] if d.is_dir()]
            run.check(target.name, [target, f"-max_total_time={FUZZ_SECONDS}", f"-artifact_prefix={run.logs}/",
                                    corpus, *seeds], timeout=120)


def count_pytest(run, report):
    for case in xml.parse(report).getroot().iter("testcase"):
        skipped = case.find("skipped")
        if skipped is not None:
            run.tally.skipped.append((f"{case.get('classname')}.{case.get('name')}", skipped.get("message", "")))
        else:
            run.tally.note(case.find("failure") is None and case.find("error") is None)


def lanes():
    """For pytest: files of stories go side by side, each lane in a network of its own, where one can be made."""
    if subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode != 0:
        return []
    return ["--dist=loadfile", f"--tx={LANES}*popen//python={ROOT / 'tests/e2e/lane'}"]


def e2e(run):
    """Stories on real processes, through the real clients."""
    if not build(run, "release", ["cais", "cais_next", "cais_faulty", "crash_inject", "crash_clock", "delivery_check"]):
        return
    run.command("terraform", [ROOT / "deploy/install-terraform", run.build / "terraform"])  # Or its story is skipped, and says so.
    run.command("seaweedfs", [ROOT / "deploy/from-conda-forge", run.build / "seaweedfs", "weed", "seaweedfs"])
    run.command("the SDK for JavaScript", [ROOT / "tests/interop/javascript/install", run.build / "javascript"])
    run.command("Playwright", [ROOT / "tests/console/install", run.build / "browser"])
    report = run.logs / "pytest.xml"
    report.unlink(missing_ok=True)
    words = ["/usr/bin/python3", "-B", "-m", "pytest", "-p", "no:cacheprovider", "-v", "--tb=short", "--color=no",
             f"--junitxml={report}", *lanes(), "tests/e2e"]
    words += ["-k", run.pattern] if run.pattern else []
    status, _ = run.command("end to end", words, shown=True, timeout=E2E_SECONDS,
                            env={"CAIS": str(run.build / "release" / "cais"), "CAIS_TERRAFORM": str(run.build / "terraform"),
                                 "CAIS_SEAWEEDFS": str(run.build / "seaweedfs"), "CAIS_JAVASCRIPT": str(run.build / "javascript"),
                                 "CAIS_BROWSER_TOOLS": str(run.build / "browser")})
    if report.exists():
        count_pytest(run, report)
    nothing_selected = status == 5 and run.pattern
    if status not in (0, 1) and not nothing_selected:
        run.tally.note(False)  # Broke off.


def crash(run):
    """Power cuts and kills: none may lose anything, and whoever breaks a promise must be noticed."""
    targets = ["crash_record", "crash_workload", "crash_images", "crash_inject", "cais", "history_check"]
    if not build(run, "release", targets):
        return
    words = [ROOT / "tests/crash/run", "--build", run.build / "release"]
    run.check("power cuts", [*words, "--images", CRASH_IMAGES], timeout=CRASH_SECONDS)
    run.check("power cuts, enciphered", [ROOT / "tests/crash/enciphered", "run", *words[1:], "--images", CRASH_IMAGES // 4],
              timeout=CRASH_SECONDS)
    for mutant in ("nosync", "nometasync", "nodirsync"):
        run.check(f"power cuts, mutant {mutant}", [*words, "--images", 500, "--mutant", mutant], timeout=CRASH_SECONDS)
    run.check("failing calls", [ROOT / "tests/crash/inject", "--build", run.build / "release"], timeout=CRASH_SECONDS)
    run.check("failing calls of a manager", [ROOT / "tests/crash/inject_manager", "--build", run.build / "release", "--most", CRASH_CALLS],
              timeout=CRASH_SECONDS)
    words = [ROOT / "tests/crash/inject_joining", "--build", run.build / "release", "--most", CRASH_CALLS // 2]
    run.check("failing calls of a manager that joins", words, timeout=CRASH_SECONDS)
    run.check("failing calls of a manager that fetches an image", [*words, "--image"], timeout=CRASH_SECONDS)
    run.check("a disk that dies while the key is changed", [ROOT / "tests/crash/inject_key", "--build", run.build / "release",
                                                            "--kind", "sync", "--kind", "rename", "--most", 3], timeout=CRASH_SECONDS)
    run.check("turned bits", [ROOT / "tests/crash/flip", "--build", run.build / "release", "--flips", CRASH_FLIPS, "--wrong",
                               CRASH_FLIPS_WRONG],
              timeout=CRASH_SECONDS)
    run.check("durable names", [ROOT / "tests/crash/names", "--build", run.build / "release"], timeout=CRASH_SECONDS)
    words = [ROOT / "tests/crash/kill", "--build", run.build / "release", "--kills"]
    run.check("kills", [*words, CRASH_KILLS], timeout=CRASH_SECONDS)
    run.check("kills, enciphered", [ROOT / "tests/crash/enciphered", "kill", *words[1:], CRASH_KILLS], timeout=CRASH_SECONDS)
    run.check("kills, with stale reads", [*words, CRASH_KILLS, "--stale"], timeout=CRASH_SECONDS)


def sim(run):
    """Whole clusters under faults, simulated; every invariant holds for each seed."""
    words = [ROOT / "tests/sim/run", "--seeds", SIM_SEEDS, "--jobs", os.cpu_count()]
    run.check("simulator", words, timeout=SIM_SECONDS, env={"CAIS_SIM_BUILD": str(run.build / "release")})
    words = [ROOT / "tests/sim/mutants/run", "--build", run.build / "release", "--seeds", 30]
    for name in SIM_MUTANTS:
        words += ["--only", name]
    run.check("planted bugs", words, timeout=SIM_SECONDS)
    if build(run, "release", ["test_histories"]):
        run.check("histories of services", [run.build / "release/tests/test_histories"], timeout=SIM_SECONDS)


def options():
    parser = argparse.ArgumentParser(prog="tests/run", description="Build and test everything.")
    parser.add_argument("--unit", action="store_true", help="only unit tests and lint")
    parser.add_argument("--e2e", action="store_true", help="only end-to-end tests")
    parser.add_argument("--fuzz", action="store_true", help="only the fuzz targets, some seconds each, which nothing else runs")
    parser.add_argument("-k", dest="pattern", metavar="PATTERN", help="only tests whose name matches")
    parser.add_argument("--build-dir", type=pathlib.Path, default=ROOT / "build", help="default: build")
    return parser.parse_args()


def main():
    chosen = options()
    everything = not (chosen.unit or chosen.e2e or chosen.fuzz)
    run = Run(chosen.build_dir.resolve(), chosen.pattern)
    began = time.monotonic()
    if everything or chosen.unit:
        units(run)
    if chosen.fuzz:
        fuzz(run)
    if everything and not chosen.pattern:
        with preparations(run):
            build(run, "release", ["cais"])
            with threads(run), others(run):
                crash(run)
                sim(run)
                e2e(run)
        package(run)
    elif everything or chosen.e2e:
        e2e(run)
    for name, reason in run.tally.skipped:
        print(f"skipped: {name}: {reason}")
    print(f"took {time.monotonic() - began:.0f} s; logs are in {run.logs}")
    print(f"{run.tally.passed} passed, {run.tally.failed} failed")
    return 0 if run.tally.failed == 0 and run.tally.passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
