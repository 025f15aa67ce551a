"""What tests/run runs: the gate, the second tier behind it, and the parts of tests/nightly (docs/dev/testing.md)."""
import argparse
import contextlib
import functools
import json
import os
import pathlib
import re
import subprocess
import sys

from runner import HANG_SECONDS, ROOT, Run

JOBS = os.cpu_count()
E2E = ROOT / "tests/e2e"
BENCH = ROOT / "tests/bench/run"
LANES = 4  # End-to-end files that run at the same time.
TERRAFORM_LANES = 3  # They mostly wait for the provider, which sleeps for minutes.
GATE_SEEDS = 8
GATE_CONTROLLER_SEEDS = 2  # With --all-controllers.
GATE_POWER_CUTS = 1000
GATE_HISTORIES = 500  # Of services. The qualification runs all ten thousand, without sanitizers.
SEEDS = 70
CONTROLLER_SEEDS = 40
POWER_CUTS = 6000
KILLS = 10
FAILING_CALLS = 18
FLIPS = 150
FLIPS_WRONG = 4  # Pages have no checksums, so one flip in some hundreds is served wrongly.
MUTANTS = ("uncommitted_applied", "wrong_worker", "token_not_remembered", "version_stands_still", "silence_not_reset")
TIDY_COMMITS = 80  # clang-tidy sees the files that these have changed: all files take 15 processor minutes.
FUZZ_SECONDS = 600  # Of CPU time, for all targets together.
INSTRUMENTED_SLOWDOWN = 3  # Multiplies the timeouts of end-to-end tests that were written for the release build.
GATE_E2E_TARGETS = ["cais", "crash_clock"]
E2E_TARGETS = ["cais", "cais_next", "cais_faulty", "crash_inject", "crash_clock", "delivery_check"]
CRASH_TARGETS = ["crash_record", "crash_workload", "crash_images"]
SHORT_STACKS = {"ASAN_OPTIONS": "malloc_context_size=5"}  # Of allocations, in reports. Storing whole ones is slow.
WITH_SLOW_TESTS = {"E2E_SLOW": "1"}
# The slowest of ctest's tests, which the second tier runs. They take nearly half of its time.
SLOW_UNITS = (r"^(unit\.(requests|access_operations|sim_deletion|sim_year|images|core_workers|core_space|core_return|disk_key|snapshot|filter"
              r"|balancer_(connections|silence|lines|rules|node)|deletion|purge|network_reach|state_changes|(apply|place|raft_node)_random"
              r"|standby_rounds|task_layout|sns_outbox|worker_store|alarm_parents|api_certificate|image_unpack|access_delegation)"
              r"|sim\.(replication|transfer_under_load)|filter\.model|policy\.reference)$")
WAITING_BENCHMARK = "stateful"  # It waits a minute for leases to expire.


# ---- builds


def configure(run, preset):
    return run.step(f"configure {preset}", ["cmake", "--preset", preset, "-B", run.build / preset])


def compile_command(run, preset, targets):
    return ["cmake", "--build", run.build / preset, "-j", JOBS, "--target", *targets, "--", "--quiet"]


def build(run, preset, targets):
    configured = (run.build / preset / "build.ninja").exists() or configure(run, preset)
    return configured and run.step(f"build {preset}", compile_command(run, preset, targets))


# ---- ctest and pytest


def ctest(run, name, preset, selection, env=None, **how):
    jobs = 2 * JOBS  # Unit tests wait for about half of their time.
    words = ["ctest", "--test-dir", run.build / preset, "-j", jobs, "--output-on-failure", "--no-tests=error",
             "--test-output-size-passed", 1 << 20, *selection]  # A suite prints its counts last.
    run.suite(name, words, "--output-junit", run.count_ctest,
              env={"TSAN_OPTIONS": f"suppressions={ROOT / 'tests/tsan.supp'}", "CAIS_HISTORIES": str(GATE_HISTORIES), **(env or {})},
              **how)


def ctest_targets(run, preset):
    """For each of ctest's tests, the targets that it needs built."""
    listing = subprocess.run(["ctest", "--test-dir", run.build / preset, "--show-only=json-v1"], stdout=subprocess.PIPE, check=True)
    labels = {test["name"]: each["value"] for test in json.loads(listing.stdout)["tests"] for each in test["properties"]
              if each["name"] == "LABELS"}
    return {name: [label.removeprefix("target:") for label in own if label.startswith("target:")] for name, own in labels.items()}


@functools.cache
def can_make_networks():
    return subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode == 0


def pytest(run, name, preset, tests, env, most_lanes=LANES, shown=True, **how):
    """Files run side by side where each lane can have a network of its own."""
    files = {str(test).partition("::")[0] for test in tests}
    lanes = ["--dist=loadfile", f"--tx={min(most_lanes, len(files))}*popen//python={E2E / 'lane'}"] if can_make_networks() else []
    words = ["/usr/bin/python3", "-B", "-m", "pytest", "-p", "no:cacheprovider", "-v", "--tb=short", "--color=no", *lanes, *tests]
    run.suite(name, words, "--junitxml", run.count_pytest, shown=shown,
              env={"CAIS": str(run.build / preset / "cais"), "CAIS_LOGS": str(run.logs), **env}, **how)


def e2e_files():
    return sorted(E2E.glob("test_*.py"))


def is_in_gate(file):
    return re.search(r"^pytestmark = .*pytest\.mark\.gate", file.read_text(), re.M) is not None


def uses_terraform(file):
    return re.search(r"^(import|from) terraform\b", file.read_text(), re.M) is not None


def second_tier_files():
    return [file for file in e2e_files() if not is_in_gate(file)]


# ---- the gate: one sanitized build, and Debian's packages only


def gate_e2e(run, tests, env=None):
    pytest(run, "end to end, sanitized", "asan", tests, env or {})


def gate(run):
    """Lint and the simulator use the processor time that the end-to-end tests leave."""
    asan = run.build / "asan"
    if not build(run, "asan", ["gate", *CRASH_TARGETS, *GATE_E2E_TARGETS]):
        return
    ctest(run, "unit tests", "asan", ["-LE", "^lint$", "-E", SLOW_UNITS], SHORT_STACKS)
    run.check("power cuts, sanitized", [ROOT / "tests/crash/run", "--build", asan, "--images", GATE_POWER_CUTS])
    with (run.in_background("simulator, sanitized", [ROOT / "tests/sim/run", "--seeds", GATE_SEEDS, "--jobs", JOBS],
                            env={"CAIS_SIM_BUILD": str(asan)}),
          run.in_background("simulator, all controllers, sanitized",
                            [asan / "tests/sim_run", "--all-controllers", "--seeds", GATE_CONTROLLER_SEEDS])):
        ctest(run, "lint", "asan", ["-L", "^lint$"], meanwhile=lambda: gate_e2e(run, list(filter(is_in_gate, e2e_files())), SHORT_STACKS))


# ---- the second tier


def crash_check(run, name, program, *words, encrypted=False):
    first = [ROOT / "tests/crash/encrypted", program] if encrypted else [ROOT / "tests/crash" / program]
    run.check(name, [*first, "--build", run.build / "release", *words])


def crashes(run):
    """Power cuts, failing calls and kills lose nothing."""
    check = functools.partial(crash_check, run)
    check("power cuts", "run", "--images", POWER_CUTS)
    check("power cuts, encrypted", "run", "--images", POWER_CUTS // 4, encrypted=True)
    check("failing calls", "inject")
    check("durable names", "names")
    check("kills", "kill", "--kills", KILLS)


def download_tools(run, tests, with_slow=False):
    """The programs of others that these tests use. A test whose program cannot be had is skipped, and says so. In CI a failed
    download fails the run, because it would otherwise pass without those tests."""
    download = run.step if os.environ.get("CI") else run.command
    tools = {
        "CAIS_TERRAFORM": ("terraform", "terraform", [ROOT / "deploy/install-terraform"], []),
        "CAIS_SEAWEEDFS": ("seaweedfs", "object_store", [ROOT / "deploy/from-conda-forge"], ["weed", "seaweedfs"]),
        "CAIS_JAVASCRIPT": ("javascript", "CAIS_JAVASCRIPT", [ROOT / "tests/interop/javascript/install"], []),
        "E2E_SESSION_PLUGIN": ("session-plugin", "E2E_SESSION_PLUGIN", [ROOT / "deploy/from-conda-forge"],
                               ["session-manager-plugin", "aws-session-manager-plugin"]),
        "E2E_DOCKER_COMPOSE": ("docker-compose", "E2E_DOCKER_COMPOSE", [ROOT / "deploy/from-conda-forge"], ["docker-compose", "docker-compose=5.5"]),
        "E2E_DATABASES": ("databases", "import databases", [E2E / "databases.py"], []),
        "CAIS_BROWSER_TOOLS": ("browser", "CAIS_BROWSER_TOOLS", [ROOT / "tests/console/install"], []),
    }
    if with_slow:
        tools["E2E_MOTO"] = ("moto", "E2E_MOTO", [ROOT / "deploy/from-conda-forge"], ["moto_server", "moto", "docker-py"])
        tools["E2E_MONGODB"] = ("mongodb", "E2E_MONGODB", [ROOT / "deploy/from-conda-forge"], ["mongod", "mongodb"])
        tools["E2E_MYSQL"] = ("mysql", "E2E_MYSQL", [ROOT / "deploy/from-conda-forge"], ["mysqld", "mysql-server", "mysql-client"])
        tools["E2E_PACKAGES"] = ("packages", "import packages", [E2E / "packages.py"], [])
        tools["E2E_APPLICATIONS"] = ("applications", "import applications", [E2E / "applications.py"], [])
    sources = "".join(pathlib.Path(str(test).partition("::")[0]).read_text() for test in tests)
    for folder, used_by, program, more in tools.values():
        if used_by in sources:
            download(f"download {folder}", [*program, run.build / folder, *more], env={"CONDA_CACHE": str(run.build / "conda")})
    return {variable: str(run.build / tool[0]) for variable, tool in tools.items()}


def e2e(run, preset, tests, env=None):
    slowdown = 1 if preset == "release" else INSTRUMENTED_SLOWDOWN
    if build(run, preset, E2E_TARGETS):
        slower = {"CAIS_PATIENCE": str(slowdown)} if slowdown > 1 else {}
        tools = download_tools(run, tests, with_slow="E2E_SLOW" in {**os.environ, **(env or {})})
        pytest(run, "end to end", preset, tests, {**tools, **slower, **(env or {})}, hang_s=HANG_SECONDS * slowdown)


def serial_checks(run, later_files):
    crashes(run)
    download_tools(run, later_files)
    run.check("types of the console's tests", [ROOT / "tests/console/check", run.build / "browser"])


def beside_terraform(run, files, meanwhile):
    """Run these files at normal priority, since their labs must not starve, while the function runs."""
    if files:
        pytest(run, "end to end, with Terraform", "release", files, download_tools(run, files), TERRAFORM_LANES, shown=False,
               meanwhile=meanwhile, niceness=0)
    else:
        meanwhile()


def second_tier(run):
    """The gate's build is what clang-tidy reads. Crash tests use one processor, and end-to-end tests mostly wait, so other
    builds, clang-tidy and the tests with Terraform run in the background."""
    early = [file for file in second_tier_files() if uses_terraform(file) and can_make_networks()]
    later = [file for file in second_tier_files() if file not in early]
    if not (build(run, "asan", ["gate"]) and build(run, "release", [*E2E_TARGETS, *CRASH_TARGETS, "history_check"])):
        return
    ctest(run, "slow unit tests", "asan", ["-R", SLOW_UNITS], SHORT_STACKS)
    with run.in_background("clang-tidy", [ROOT / "tests/lint/clang-tidy", "--build", run.build / "asan", "--recent", TIDY_COMMITS]):
        with run.in_background("build the previous release", [ROOT / "tests/released/build", run.build / "released"]):
            beside_terraform(run, early, lambda: serial_checks(run, later))
        e2e(run, "release", later)


# ---- the parts of tests/nightly


def crash_sweeps(run):
    """A whole manager survives each failing call, and the crash tests notice a disk or a read that breaks a promise."""
    check = functools.partial(crash_check, run)

    def sweep(name, program, *words):
        check(name, program, "--jobs", 2 * JOBS, *words)  # A manager that starts or joins mostly waits.

    for mutant in ("nosync", "nometasync", "nodirsync"):
        check(f"power cuts, mutant {mutant}", "run", "--images", 500, "--mutant", mutant)
    sweep("failing calls of a manager", "inject_manager", "--most", FAILING_CALLS)
    sweep("failing calls of a manager that joins", "inject_joining", "--most", FAILING_CALLS // 2)
    sweep("failing calls of a manager that fetches a snapshot", "inject_joining", "--most", FAILING_CALLS // 2, "--image")
    check("a disk that dies while the key is changed", "inject_key", "--kind", "sync", "--kind", "rename", "--most", 3)
    check("flipped bits", "flip", "--flips", FLIPS, "--wrong", FLIPS_WRONG)
    check("kills, encrypted", "kill", "--kills", KILLS, encrypted=True)
    check("kills, with stale reads", "kill", "--kills", KILLS, "--stale")


def benchmark_says(option):
    return subprocess.run([BENCH, option], stdout=subprocess.PIPE, text=True, check=True).stdout.split()


def benchmarks(run):
    """Each at its smallest size, for its exit status only."""
    lane = [E2E / "lane"] if can_make_networks() else []

    def words(name):
        return [*lane, BENCH, name, "--smallest", "--build", run.build / "release", "--scratch", run.build / "bench"]

    with contextlib.ExitStack() as stack:
        names = benchmark_says("--list")
        if lane:
            names.remove(WAITING_BENCHMARK)
            stack.enter_context(run.in_background(f"benchmark {WAITING_BENCHMARK}", words(WAITING_BENCHMARK), niceness=0))
        for name in names:
            run.check(f"benchmark {name}", words(name), env={"CAIS_BROWSER_TOOLS": str(run.build / "browser")})


def package(run):
    run.check("package", [ROOT / "tests/fresh/package", run.build / "release"])
    for figure in re.findall(r"^bare machine .*", run.log_of("package").read_text(errors="replace"), re.M):
        print(f"   {figure}", flush=True)


def qualification(run):
    """The slow checks. The simulator and the histories only compute, so they run in the background."""
    if not (run.step("packages", [ROOT / "deploy/install-deps", "--bench"]) and configure(run, "release")):
        return
    (histories,) = ctest_targets(run, "release")["unit.histories"]
    if not build(run, "release", [*E2E_TARGETS, *CRASH_TARGETS, "history_check", "sim_run", "unit_only_sim_year", histories,
                                  *benchmark_says("--targets")]):
        return
    with (run.in_background("simulator", [ROOT / "tests/sim/run", "--seeds", SEEDS, "--jobs", JOBS],
                            env={"CAIS_SIM_BUILD": str(run.build / "release")}),
          run.in_background("simulator, all controllers",
                            [run.build / "release/tests/sim_run", "--all-controllers", "--seeds", CONTROLLER_SEEDS]),
          run.in_background("simulator, a year", [run.build / "release/tests/unit_only_sim_year", "sim_year"], env={"ROUNDS": "52"}),
          run.in_background("histories of services", [run.build / "release/tests" / histories, "histories"])):
        crash_sweeps(run)
        run.check("planted bugs", [ROOT / "tests/sim/mutants/run", "--build", run.build / "release", "--seeds", 30,
                                   *(f"--only={name}" for name in MUTANTS)])
        run.command("download browser", [ROOT / "tests/console/install", run.build / "browser"])
        benchmarks(run)
        package(run)
        files = [file for file in e2e_files() if "pytest.mark.slow" in file.read_text()]
        e2e(run, "release", files, WITH_SLOW_TESTS)  # Whole files, because a test may build on the earlier ones.
    if build(run, "tsan", ["threads"]):
        ctest(run, "threads", "tsan", ["-L", "^threads$"])


def sanitized(run):
    """The gate runs its own files on this build, so these are the others."""
    e2e(run, "asan", second_tier_files(), {**SHORT_STACKS, **WITH_SLOW_TESTS})


def coverage(run):
    """Which lines the unit tests, the gate's simulations and all end-to-end tests execute."""
    tool = [ROOT / "tests/coverage", run.build / "coverage"]
    if not (build(run, "coverage", ["gate", *E2E_TARGETS]) and run.step("reset the counters", [*tool, "--reset"])):
        return
    ctest(run, "unit tests", "coverage", ["-LE", "^lint$"])
    e2e(run, "coverage", e2e_files(), WITH_SLOW_TESTS)
    run.check("line coverage", tool, shown=True)


def fuzz(run, seconds):
    """The fuzz targets under libFuzzer. The gate only replays their corpora."""
    targets = sorted(source.stem for source in (ROOT / "tests/fuzz").glob("fuzz_*.c"))
    if build(run, "fuzz", targets):
        run.check("fuzzers", [ROOT / "tests/fuzz/run", "--build", run.build / "fuzz", "--seconds", seconds], shown=True,
                  hang_s=HANG_SECONDS + 2 * seconds)


# ---- tests that match a pattern


def unit_matches(pattern, name):
    """Does the pattern match the name of this test of ctest, or of a test function in it?"""
    source = ROOT / "tests/unit" / f"test_{name.removeprefix('unit.')}.c"
    functions = re.findall(r"^TEST\((\w+)", source.read_text(), re.M) if source.exists() else []
    return any(map(pattern.search, [name, *functions]))


def run_matching_units(run, pattern):
    if not build(run, "asan", ["build.ninja"]):
        return
    found = {name: targets for name, targets in ctest_targets(run, "asan").items() if unit_matches(pattern, name)}
    targets = sorted({target for targets in found.values() for target in targets})
    if found and (not targets or build(run, "asan", targets)):
        ctest(run, "lint and unit tests", "asan", ["-R", f"^({'|'.join(map(re.escape, found))})$"])


def matching_e2e(pattern, files):
    """As pytest names them: whole files whose name matches as e2e.NAME, and single tests."""
    found = []
    for file in files:
        if pattern.search(f"e2e.{file.stem.removeprefix('test_')}"):
            found.append(file)
        else:
            found += [f"{file}::{name}" for name in re.findall(r"^def (test_\w+)", file.read_text(), re.M) if pattern.search(name)]
    return found


def run_matching_e2e(run, pattern):
    """Each test runs on the build of its tier."""
    tests = matching_e2e(pattern, filter(is_in_gate, e2e_files()))
    if tests and build(run, "asan", GATE_E2E_TARGETS):
        gate_e2e(run, tests)
    tests = matching_e2e(pattern, second_tier_files())
    if tests:
        e2e(run, "release", tests)


# ---- the command line


def regular_expression(text):
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{text!r} is not a regular expression: {error}") from None


def options():
    parser = argparse.ArgumentParser(prog="tests/run", description="Build and test. Without options this runs the gate: lint, unit "
                                     "tests, the simulator, power cuts and the main end-to-end tests, on one sanitized build.")
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--all", action="store_true", help="the gate, then the second tier")
    what.add_argument("--second-tier", action="store_true", help="only what --all adds to the gate")
    what.add_argument("--unit", action="store_true", help="only lint and unit tests")
    what.add_argument("--e2e", action="store_true", help="only end-to-end tests: all of them, on the release build")
    what.add_argument("--fuzz", action="store_true", help="only the fuzz targets under libFuzzer")
    what.add_argument("--qualification", action="store_true", help="only the slow checks: crash sweeps, simulator, benchmarks, package, threads")
    what.add_argument("--sanitized", action="store_true", help="only the second tier's end-to-end tests, on the sanitized build")
    what.add_argument("--coverage", action="store_true", help="unit and end-to-end tests on a coverage build; prints a table")
    parser.add_argument("-k", dest="pattern", metavar="PATTERN", type=regular_expression,
                        help="only lint, unit and end-to-end tests whose name matches this regular expression, such as unit.api_secret, "
                        "e2e.kill_leader or the name of a test function; builds only what they need")
    parser.add_argument("--commit-delay", metavar="MS", type=int,
                        help="how long managers in end-to-end tests may defer a commit, 0 to 1000; default: 20")
    parser.add_argument("--fuzz-seconds", metavar="S", type=int, default=FUZZ_SECONDS,
                        help="the CPU time that --fuzz shares among the targets; default: %(default)s")
    parser.add_argument("--build-dir", metavar="DIR", type=pathlib.Path, default=ROOT / "build", help="default: build")
    chosen = parser.parse_args()
    if chosen.pattern and (chosen.all or chosen.second_tier or chosen.fuzz or chosen.qualification or chosen.sanitized or chosen.coverage):
        parser.error("-k goes alone, or with --unit or --e2e")
    if chosen.commit_delay is not None and not 0 <= chosen.commit_delay <= 1000:
        parser.error("--commit-delay must be from 0 to 1000")
    return chosen


def run_matching(run, chosen):
    if not chosen.e2e:
        run_matching_units(run, chosen.pattern)
    if not chosen.unit:
        run_matching_e2e(run, chosen.pattern)
    if not (run.passed or run.failures or run.skipped):
        sys.exit(f"tests/run: no test matches {chosen.pattern.pattern!r}")


def main():
    chosen = options()
    run = Run(chosen.build_dir.resolve())
    if chosen.commit_delay is not None:
        os.environ["CAIS_TEST_COMMIT_DELAY_MS"] = str(chosen.commit_delay)
    if chosen.pattern:
        run_matching(run, chosen)
    elif chosen.unit:
        if build(run, "asan", ["gate"]):
            ctest(run, "lint and unit tests", "asan", [])
    elif chosen.e2e:
        e2e(run, "release", e2e_files())
    elif chosen.fuzz:
        fuzz(run, chosen.fuzz_seconds)
    elif chosen.qualification:
        qualification(run)
    elif chosen.sanitized:
        sanitized(run)
    elif chosen.coverage:
        coverage(run)
    else:
        if not chosen.second_tier:
            gate(run)
        if chosen.all or chosen.second_tier:
            second_tier(run)
    return run.summarize()


if __name__ == "__main__":
    sys.exit(main())
