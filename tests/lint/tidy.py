#!/usr/bin/env python3
"""The habits of the house that a compiler does not know.

Usage: tidy.py [ROOT]. Run by ctest. Exits 1 and names every line that breaks a rule.
tests/lint/test_lint.py shows each rule firing.
"""
import ast
import functools
import os
import pathlib
import re
import sys

import advice_cues

LINES_MAX = 900
SKIPPED = {"build", ".git", "__pycache__", ".pytest_cache"}
# These move directories, logs and links, or files that are written piece by piece.
RENAMES = (
    "storage/files/", "storage/metrics/part.c", "server/cli/commands/cmd_backup.c", "server/lab/disks_clocks/cmd_container.c",
    "server/lab/cmd_order.c", "server/manager/features/backups/", "server/services/rds/member/volume.c", "server/setup/files.c",
    "server/system/tar_unpack.c", "server/worker/images/", "server/worker/logs/log_file.c", "server/worker/network/network_record.c",
    "server/worker/network/network_subnet.c", "server/worker/runtime/", "server/worker/supervisor/message_file.c", "tests/",
)
# These run code of ours in the child.
FORKS = (
    "server/cli/commands/cmd_storage.c", "server/lab/network/processes/", "server/worker/files/unpack.c", "server/worker/images/image_unpack.c",
    "server/worker/images/image_source.c", "server/worker/lease/lease_guard.c",
    "server/worker/network/connect/connect_proxy.c", "server/worker/oci/pause_process.c", "server/worker/remote/exec_process.c",
    "server/worker/remote/control_client.c", "server/services/rds/member/job.c",
    "server/worker/supervisor/", "server/worker/users/task_users_check.c", "server/worker/volumes/file_systems.c",
    "server/worker/volumes/jobs/step.c", "server/worker/volumes/standby/children.c", "tests/",
)
# These read other bases than ten, or have a syntax of their own.
STRTOULS = (
    "server/base/number.c", "proto/codec/json_parse.c", "server/model/task/service_connect.c", "proto/wire/form.c", "server/api/cloudmap/names.c",
    "server/api/cloudtrail/lookup.c", "server/api/logs/events.c", "server/api/logs/streams.c", "server/api/operator/commands.c",
    "server/services/s3/api/document.c", "server/worker/balancer/health/matcher.c",
    "server/worker/balancer/node_refusals.c",
    "server/policy/", "server/net/response_parser.c", "server/cli/logs/stored_logs.c", "server/lab/faults/kinds/steal.c",
    "server/services/s3/manager/s3_body.c", "server/worker/network/connect/",
    "server/worker/supervisor/stop_signal.c", "server/worker/volumes/file_system_settings.c", "tests/",
)
# call -> what to use; the second element names the folders and files where it is right.
CLOCKS = (
    *(f"server/{folder}/" for folder in ("cli", "consensus", "lab", "machine_checks", "manager", "net", "setup", "system", "worker")),
    "server/services/s3/manager/", "tests/",
)
BANNED = {
    "strcpy": ("mem_string, snprintf or a buffer", ("tests/",)),
    "strcat": ("buffer_append_text", ("tests/",)),
    "sprintf": ("snprintf, mem_format or buffer_append_format", ()),
    "vsprintf": ("vsnprintf", ()),
    "gets": ("fgets or getline", ()),
    "atoi": ("number_parse (server/base/number.h)", ()),
    "atol": ("number_parse (server/base/number.h)", ()),
    "strtok": ("strcspn or strtok_r", ()),
    "rand": ("an rng that was handed in (server/base/rng.h)", ()),
    "srand": ("an rng that was handed in (server/base/rng.h)", ()),
    "random": ("an rng that was handed in (server/base/rng.h)", ()),
    "alloca": ("mem_new_array, or an array with a limit", ()),
    "system": ("program_run or spawn_start (server/system)", ()),
    "popen": ("program_run or spawn_start (server/system)", ()),
    "fork": ("spawn_start (server/system/spawn.h)", FORKS),
    "posix_spawn": ("spawn_start (server/system/spawn.h)", ("server/system/spawn.c", "tests/")),
    "posix_spawnp": ("spawn_start (server/system/spawn.h)", ("server/system/spawn.c", "tests/")),
    "rename": ("file_replace (storage/files/file.h)", RENAMES),
    "strtoul": ("number_parse (server/base/number.h)", STRTOULS),
    "strtoull": ("number_parse (server/base/number.h)", STRTOULS),
    "assert": ("must", ()),
    "time": ("a time that was handed in", CLOCKS),
    "gettimeofday": ("a time that was handed in", CLOCKS),
    "clock_gettime": ("a time that was handed in", CLOCKS),
}
# They set, check or show the level, or trim commands to it.
LEVEL_READERS = (
    "server/migrations/state/", "server/consensus/core/", "server/api/ecs/cluster/apply_cluster.c", "server/api/state/verify.c",
    "server/consensus/members/member_changes.c", "server/manager/dispatch/reports.c", "server/manager/http/status.c",
    "server/manager/features/prometheus/manager_health.c", "server/manager/manager_core.c", "server/manager/startup.c",
)
# Plumbing that exists once: the pattern of a copy, what to use, and where the pattern is right.
COPIES = (
    (r"(?i)\\xef\\xbb\\xbf|\\xff\\xfe|\\ufeff", "server/base/bom.h", ("server/base/bom.c", "tests/")),
    (r"(?i)0x0*100000001b3|1099511628211|0x0*1000193|16777619", "server/base/fnv.h", ()),
    (r'strstr\([^;"]*"://"\)', "server/base/url.h", ("server/base/url.c", "tests/")),
    (r'(?:cmp|scanf|starts_with\w*)\([^;"]*"HTTP/[1%]', "response_status() of server/net/response_parser.h",
     ("server/net/response_parser.c", "tests/")),
    (r"== (\S+)\) \{\s*\1 = [^;]*;\s*\S+ =\s*mem_resize\([^;]*;\s*\}", "mem_reserve() or mem_grow() of server/base/mem.h", ()),
)
# A C file outside these is built by no target.
BUILT = re.compile(
    r"(proto|scheduler|storage|server/(base|model|cron|sigv4|linearizability|system|encryption|net|machine_checks|policy|api|consensus|manager|worker|lab|setup|cli"
    r"|services/\w+/(api|manager)|services/rds/member|migrations/(model|state|worker|lab)))/(\w+/)*\w+\.c|server/main\.c"
    r"|tests/unit/(test_\w+|main|idle_clock|mark_once)\.c|tests/fuzz/(fuzz_\w+|replay)\.c|tests/(sim|sim/replication|bench|bench/queue|filter|interop|crash|history|next|sanitizer)/\w+\.c"
)
MANAGER = re.compile(r"server/(consensus|manager|services/\w+/manager)/")
# The last one parses the flag.
AWS_SPEED_READERS = (
    "server/lab/", "server/model/task/aws_times.h", "server/model/task/cluster_policies.h", "server/manager/manager_options.c",
)
# Retired word, as a regular expression -> what to write (docs/dev/style.md).
RETIRED = {
    "(?:en|de)cipher(?:s|ed|ing)?": "encrypt or decrypt", "mend(?:s|ed|ing)?": "fix", "verbs?": "command", "stor(?:y|ies)": "test or scenario",
    "wish(?:es)?": "request or desired", "keepers?": "reconciler, or what it does", "ledgers?": "table or store",
    "couriers?": "job runner", "errands?": "job", "curtains?": "gate", "saboteurs?": "fault process", "paving": "route",
    "whereabouts": "location", "hunt": "kill", "doors?": "handle, server or entry point", "rosters?": "list or inventory",
    "census": "counts", "newcomers?": "joining manager", "patience": "timeout", "anew": "again", "lately": "recently", "dear(?:er|est)?": "expensive",
}
RETIRED_WORD = re.compile(r"(?<![A-Za-z])(?:%s)(?![A-Za-z])" % "|".join(f"({word})" for word in RETIRED), re.I)
# These are ordinary words in a sentence, but say nothing in the name of a function.
VAGUE_FUNCTION = re.compile(r"^\w[\w *]*?\b((?:\w+_)?(?:look(?!_up)|looked|tell|told|say|said|hear|heard)(?:_\w+)?)\(", re.M)
TEST_NAME = re.compile(r"^(?:TEST\(\s*| *def test_)(\w+)", re.M)
# A test's name begins with its subject, and avoids those words too.
VAGUE_IN_TEST = re.compile(r"^(?:what|whatever|who|whoever|whom|whose)(?=_)"
                           r"|(?<![a-z])(?:look(?:s|ed)?(?!_up)|tells?|told|says?|said|hears?|heard)(?![a-z])")
NAME_IN_SENTENCE = re.compile(r"\b(?:[A-Za-z]+ {0}|{0} [a-z]+)\b".format("[a-z]+(?:[A-Z][a-z]+|_[a-z]+)+"))
# Names that were released, and so stay: fields of the schema and the names of two RPCs; and OpenSSL's key usages.
RELEASED_NAME = re.compile(r"\b(?:\w*__\w*|enciphered|(?:n_)?ledger|patience_ms|KU_\w+|\w*_(?:hear|say)(?:_call|_done)?)\b")
# Log events, their keys, flags, a scenario's keyword, and a text of SNS.
RELEASED_IN_MESSAGE = re.compile(r"\w*[._=]\w+|\w+=|--[\w-]+|off or anew|you wish to stop receiving")
# What tests quote of those.
KEPT_IN_TESTS = re.compile(r'"(?:enciphered|verb)"|--decipher|CAIS_PATIENCE|load \w+ anew')
# These list the retired words, or quote a licence.
WORDS_UNCHECKED = ("docs/dev/style.md", "tests/lint/tidy.py", "tests/lint/test_lint.py", "deploy/debian/copyright")
USER_PAGE = re.compile(r"(README|SECURITY|docs/(guides|reference|samples)/.*)\.md")
# "0.3.0", but no address; "version 0.3"; "level 4", also as a link; "the cluster's level".
VERSION_OR_LEVEL = re.compile(r"(?<![\w.])0\.[1-9]\.\d(?!\.?\d)|\b(?:version|release|Cais)s?\s+0\.[1-9](?!\.?\d)"
                              r"|\blevels?(?:\]\([^)]*\))?\s+\d|\bcluster(?:'s)?\s+\W?level\b", re.I)
UNFINISHED = re.compile(r"\b(TO" r"DO|FIX" r"ME|X" r"XX)\b")
C_ASSERTION = re.compile(r"\b(ck_assert\w*|ck_abort\w*|must)\b")
TEXT = {".c", ".h", ".py", ".md", ".proto", ".txt", ".cmake", ".json", ".yml", ".lab", ".sim", ".js", ".mjs", ".ts", ".css", ".html", ""}


def blank(pattern, text):
    """The text with every match replaced by spaces, so that line numbers stay."""
    return re.sub(pattern, lambda found: "\n".join(" " * len(line) for line in found.group().split("\n")), text)


@functools.cache
def without_comments(text):
    """The code with comments and literals blanked, so that line numbers stay."""
    return blank(r'(?s)/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', text)


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


BANNED_CALL = re.compile(rf"\b({'|'.join(BANNED)})\s*\(")


def banned_calls(path, text):
    code = without_comments(text)
    for found in BANNED_CALL.finditer(code):
        name = found.group(1)
        instead, right = BANNED[name]
        if code[found.start() - 1:found.start()] in (".", ">") or path.startswith(right or "\0"):
            continue
        yield line_of(code, found.start()), f"{name}() is not used here: take {instead}"


def copied_plumbing(path, text):
    for pattern, instead, right in COPIES:
        if path != instead and not path.startswith(right):
            for found in re.finditer(pattern, text):
                yield line_of(text, found.start()), f"this exists once: use {instead}"


def bare_reads(path, text):
    """A manager's readers say whether they wait. Snapshots are read from environments that the core does not write."""
    if not MANAGER.match(path) or re.search(r"/(core/visibility|raft/snapshot_\w+)\.[ch]$", path):
        return
    code = without_comments(text)
    for found in re.finditer(r"\benv_read\s*\(", code):
        yield line_of(code, found.start()), "use read_stale() or read_latest() of server/consensus/core/visibility.h"


def foreign_state(path, text):
    """The parts of the manager's core keep their state to themselves."""
    code = without_comments(text) if MANAGER.match(path) else ""
    for found in re.finditer(r"\bcore->(dispatch|planning|membership)\.", code):
        if f"/{found.group(1).replace('membership', 'members')}/" not in path:
            yield line_of(code, found.start()), f"use a function of {found.group(1)}.h: these fields are private"


def level_reads(path, text):
    """Only the mechanism of levels reads the cluster's level, so that every change of behaviour is in one list."""
    code = without_comments(text) if path.startswith("server/") and not path.startswith(LEVEL_READERS) else ""
    for found in re.finditer(r"\b(settings|status)(->|\.)level\b|\bcore_level_now\(", code):
        yield line_of(code, found.start()), "use apply_is_before() of server/migrations/state/levels.h"


def aws_speed_reads(path, text):
    """Outside the lab, one file interprets the speed. Others declare it, or copy it into a message."""
    if not path.startswith(("server/", "scheduler/")) or path.startswith(AWS_SPEED_READERS) or "aws_s" not in text:
        return
    code = blank(r"\bunsigned \w*aws_speed;|[.>](?:aws_)?speed =\s+[\w.>-]*aws_speed[;,]", without_comments(text))
    for found in re.finditer(r"aws_speed\b|\baws_scaled_ms\b", code):
        yield line_of(code, found.start()), "read a named policy of server/model/task/cluster_policies.h"


def task_flag_reads(path, text):
    """Apply writes the flags of a task's status. What they mean together is derived in one place."""
    if not path.startswith("server/") or path.startswith("server/model/task/task_phase."):
        return
    code = without_comments(text)
    for found in re.finditer(r"\b(?:status|before|after)(?:->|\.)(?:desired_stopped|silent|absent)\b(?! =\s)", code):
        yield line_of(code, found.start()), "use task_phase() or a predicate of server/model/task/task_phase.h"


def header_shape(path, text):
    if not path.endswith(".h"):
        return
    if not text.startswith("/*\n"):
        yield 1, "a header opens with a comment that says what it is"
    if not re.search(r"^#pragma once$", text, re.M):
        yield 1, "#pragma once is missing"


def c_tabs(path, text):
    for number, line in enumerate(text.splitlines(), 1):
        if "\t" in line:
            yield number, "tab"


def is_built(path, text):
    if path.endswith(".c") and not BUILT.fullmatch(path):
        yield 1, "no target builds this file"


def bodies(code):
    """Name and body of each macro and function that begins in column 0."""
    for found in re.finditer(r"^#\s*define\s+(\w+)((?:.*\\\n)*.*)$", code, re.M):
        yield found.group(1), found.group(2)
    for found in re.finditer(r"^[A-Za-z_][^\n;=#]*?(\w+)\([^;{}]*\)\s*\{(.*?)^\}", code, re.M | re.S):
        yield found.group(1), found.group(2)


def asserting_names(code, asserting):
    """Macros and functions that assert, themselves or through others; `asserting` are known to."""
    known = [(name, body) for name, body in bodies(code) if name != "TEST"]
    while True:
        more = {n for n, body in known if C_ASSERTION.search(body) or asserting & set(re.findall(r"\w+", body))}
        if more <= asserting:
            return asserting
        asserting = asserting | more


def c_tests_assert(texts):
    """A test asserts something itself, or through helpers in its file or a header beside, or dies as announced."""
    codes = {p: without_comments(t) for p, t in texts.items() if re.match(r"tests/unit/\w+\.[ch]", p)}
    beside = asserting_names("\n".join(code for p, code in codes.items() if p.endswith(".h")), set())
    for path, code in codes.items():
        asserting = asserting_names(code, beside)
        for found in re.finditer(r"^START_TEST\b", code, re.M):
            yield path, line_of(code, found.start()), "nothing would run this test: use TEST (tests/unit/cases.h)"
        for found in re.finditer(r"^TEST\(\s*(\w+)([^{}]*)\{(.*?)^\}", code, re.M | re.S):
            name, options, body = found.groups()
            if ".signal" in options or C_ASSERTION.search(body) or asserting & set(re.findall(r"\w+", body)):
                continue
            yield path, line_of(code, found.start()), f"{name} asserts nothing"


def events_listed(texts):
    """docs/reference/log-reference.md and what server/ logs name the same events."""
    docs = texts.get("docs/reference/log-reference.md", "")
    cells = re.findall(r"^\|([^|]*)\|", docs, re.M)  # The first of each row.
    listed = set(re.findall(r"`([a-z_]+\.[a-z_]+)`", "".join(cells)))
    logged = set()
    for path, text in texts.items():
        if not re.match(r"server/.*\.c", path):
            continue
        for found in re.finditer(r"\blog_(?:debug|info|warning|error|event|preformat)\(\s*[^\";]*\"([^\"=]*)", text):
            name = re.match(r"[a-z_]+\.[a-z_]+", found.group(1))
            if not name:
                yield path, line_of(text, found.start()), "an event is named thing.what, then key=value"
                continue
            logged.add(name.group().strip())
            if name.group().strip() not in listed:
                yield path, line_of(text, found.start()), f"{name.group()} is not in docs/reference/log-reference.md"
    for name in sorted(listed - logged):
        yield "docs/reference/log-reference.md", line_of(docs, docs.index(f"`{name}`")), f"nothing logs {name}"


def anchors(text):
    """The headings of a page, as links name them."""
    return {re.sub(r"[^\w\- ]", "", found.lower()).replace(" ", "-") for found in re.findall(r"^#+ (.*)$", text, re.M)}


def links_lead(root, texts):
    """Links of pages lead to a file and a heading of it, and pages that sources name are there."""
    for path, text in texts.items():
        for found in re.finditer(r"\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]*))?\)", text if path.endswith(".md") else ""):
            target = (root / path).parent / found.group(1) if found.group(1) else root / path
            heading = found.group(2)
            if not target.exists() or heading and heading not in anchors(target.read_text()):
                yield path, line_of(text, found.start()), f"{found.group()[2:-1]} leads nowhere"
        for found in re.finditer(r"(?<![\w/.])docs/[\w/-]+", text if path.endswith((".c", ".h")) else ""):
            if not any(root.glob(found.group() + "*")):
                yield path, line_of(text, found.start()), f"there is no {found.group()}"


def files_named(texts):
    """Sources that pages and comments name by their path are there."""
    comment = re.compile(r"/\*.*?\*/|//[^\n]*", re.S)
    named = re.compile(r"(?<![\w/-])(?:\.\./)*((?:proto|scheduler|storage|server)/[\w/]+\.[ch])\b")
    for path, text in texts.items():
        spoken = [(0, text)] if path.endswith(".md") else [
            (found.start(), found.group()) for found in comment.finditer(text if path.endswith((".c", ".h", ".proto")) else "")]
        for start, words in spoken:
            for found in named.finditer(words):
                if found.group(1) not in texts and not found.group(1).endswith(".pb-c.h"):
                    yield path, line_of(text, start + found.start()), f"there is no {found.group(1)}"


def long_prose(path, text):
    """Pages have lines of 100 columns, but for tables, code and what cannot be broken."""
    if not path.endswith(".md") or path == "docs/reference/api-coverage.md":  # The latter is written by a test.
        return
    prose = re.sub(r"^```.*?^```$", lambda m: "\n" * m.group().count("\n"), text, flags=re.M | re.S)
    for number, line in enumerate(prose.splitlines(), 1):
        if len(line) > 100 and not line.startswith(("|", "    ", "#")) and " " in line.strip()[:100]:
            yield number, "a line of more than 100 columns"


def versions_in_pages(path, text):
    """The pages for users describe one version. commands.md has the help of --max-level."""
    if not USER_PAGE.fullmatch(path) or path in ("docs/guides/upgrades.md", "docs/reference/commands.md"):
        return
    for found in VERSION_OR_LEVEL.finditer(text):
        yield line_of(text, found.start()), "versions and levels of Cais belong in CHANGELOG.md or docs/guides/upgrades.md"


def decisions_listed(texts):
    """The list of decisions has each record."""
    listed = texts.get("docs/dev/decisions/README.md", "")
    for path in texts:
        found = re.fullmatch(r"docs/dev/decisions/(\d+.*\.md)", path)
        if found and f"]({found.group(1)})" not in listed:
            yield path, 1, "is not in the README.md beside it"


def controllers_simulated(texts):
    """Each file that defines a controller_type is in the simulator's table of controllers: with a function that the simulator
    calls to create the controller, or else with the reason that it proposes no commands."""
    page = "docs/dev/simulator.md"
    rows = dict(re.findall(r"^\| `(server/\S+\.c)` \|([^|]*)\|", texts.get(page, ""), re.M))
    simulator = "".join(without_comments(text) for path, text in texts.items() if re.fullmatch(r"tests/sim/\w+\.c", path))
    for path, text in texts.items():
        found = re.fullmatch(r"server/.*\.c", path) and re.search(r"\bstruct controller_type \w+ = ", text)
        if not found:
            continue
        line, function = line_of(text, found.start()), re.search(r"`(\w+)\(\)`", rows.get(path, ""))
        if path not in rows:
            yield path, line, f"run this controller in the simulator, and add it to the table in {page}"
        elif function and not re.search(rf"\b{function[1]}\(", simulator):
            yield path, line, f"the simulator does not call {function[1]}(), as {page} says"
        elif not function and re.search(r"\bcontroller_(submit|call)\((?!controller, NULL, NULL\))", without_comments(text)):
            yield path, line, f"this controller proposes commands, so the simulator must run it ({page})"


@functools.cache
def calls(function):
    called = [node.func for node in ast.walk(function) if isinstance(node, ast.Call)]
    return {each.attr if isinstance(each, ast.Attribute) else getattr(each, "id", "") for each in called}


def asserts(function):
    inside = any(isinstance(node, (ast.Assert, ast.Raise)) for node in ast.walk(function))
    return inside or any(name in ("raises", "fail") or name.startswith("assert") for name in calls(function))


def functions(text):
    return [n for n in ast.walk(ast.parse(text)) if isinstance(n, ast.FunctionDef)]


def py_tests_assert(texts):
    """The same for pytest functions; their helpers may stand in any file beside them."""
    beside = {path: functions(text) for path, text in texts.items() if re.match(r"tests/\w+/\w+\.py", path)}
    every = [f for found in beside.values() for f in found]
    asserting = {f.name for f in every if asserts(f)}
    while True:
        more = {f.name for f in every if not asserting.isdisjoint(calls(f))}
        if more <= asserting:
            break
        asserting |= more
    for path, found in beside.items():
        for function in found:
            if function.name.startswith("test_") and function.name not in asserting:
                yield path, function.lineno, f"{function.name} asserts nothing"


def py_sleeps(path, text):
    """Tests wait for a condition with a bound; the one place that sleeps is the helper that does so."""
    if not re.match(r"tests/e2e/test_\w+\.py", path):
        return
    for number, line in enumerate(text.splitlines(), 1):
        if re.search(r"\btime\.sleep\b|import sleep", line):
            yield number, "a test waits for a condition (wait_until), never for time"


def whitespace(path, text):
    for number, line in enumerate(text.split("\n"), 1):
        if line != line.rstrip():
            yield number, "blanks at the end of the line"
    if text and not text.endswith("\n"):
        yield text.count("\n") + 1, "no newline at the end of the file"


def shell_truncates(path, text):
    """Opening /dev/stderr empties the file that a user sends a script's output to; >&2 does not."""
    if not re.match(r"#!.*\b(ba)?sh\b", text):
        return
    for number, line in enumerate(text.splitlines(), 1):
        if re.search(r"(\btee\s+|(?<!>)>\s*)/dev/(stdout|stderr|fd/[12])\b", line):
            yield number, "this empties the file that the output goes to: take >&2"


@functools.cache
def is_retired(word):
    return RETIRED_WORD.fullmatch(word) is not None


def messages_in(text):
    """Only the string literals that have several words, without released names. Line numbers stay."""
    return re.sub(r'(?s)/\*.*?\*/|("(?:\\.|[^"\\\n])*")|\'(?:\\.|[^\'\\\n])*\'|[^\n/"\']+',
                  lambda found: blank(RELEASED_IN_MESSAGE, found[1]) if " " in (found[1] or "") else "\n" * found[0].count("\n"), text)


def retired_words(path, text):
    """Names, comments and pages use the word that an engineer would search for. Released syntax is quoted."""
    if path in WORDS_UNCHECKED:
        return
    if path.startswith("tests/"):
        text = blank(KEPT_IN_TESTS, text)
    if path.endswith(".md"):
        words = blank(r"(?ms)^```.*?^```$|^    [^\n]*|`[^`]*`|\]\([^)]*\)", text)
    elif path.endswith((".c", ".h")):
        code = blank(RELEASED_NAME, without_comments(text))
        for found in VAGUE_FUNCTION.finditer(code):
            yield line_of(code, found.start()), f"{found.group(1)}(): name the action, such as poll, send, log or receive"
        comments = re.sub(r'(?s)(/\*.*?\*/)|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'|[^\n/"\']+',
                          lambda found: blank(r'"[^"]*"|`[^`]*`', found.group(1) or ""), text)
        words = "\n".join(map(" ".join, zip(code.split("\n"), comments.split("\n"), messages_in(text).split("\n"))))
    elif path.endswith(".js") and path.startswith("server/"):
        words = blank(r"\bverb\b", blank(RELEASED_NAME, text))  # A member of the lab's JSON.
    elif path.startswith("proto/") and path.endswith(".proto"):  # Only comments, because the names are released.
        words = blank(r'"[^"\n]*"|`[^`\n]*`', "\n".join(line.partition("//")[2] for line in text.split("\n")))
    elif path.startswith(("tests/", "server/lab/python/", "deploy/")) and not path.startswith("tests/released/"):
        words = text
    else:
        return
    if not any(map(is_retired, set(re.findall("[A-Za-z]+", words)))):  # Much faster than the search below.
        return
    for found in RETIRED_WORD.finditer(words):
        instead = list(RETIRED.values())[(found.lastindex or 1) - 1]
        yield line_of(words, found.start()), f'"{found.group()}" is retired: write {instead}'


def names_in_console_text(path, text):
    """A rename by search and replace also changes the words of a sentence. Names that are meant stand in h('code', ...)."""
    if not re.fullmatch(r"server/console/.*\.js", path):
        return
    for literal in re.finditer(r"(?s)/\*.*?\*/|//[^\n]*|('(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`)", text):
        if found := NAME_IN_SENTENCE.search(blank(r"\$\{[^}]*\}", literal[1] or "")):
            yield line_of(text, literal.start() + found.start()), f'"{found[0]}" has a name from the code: write a word'


def vague_test_names(path, text):
    if not path.startswith("tests/"):
        return
    for found in TEST_NAME.finditer(text):
        if vague := VAGUE_IN_TEST.search(found[1]):
            yield line_of(text, found.start(1)), f'"{vague[0]}" in a test\'s name: name the subject and the action, such as report, log or receive'


def unfinished(path, text):
    for found in UNFINISHED.finditer(text):
        yield line_of(text, found.start()), "unfinished work is an issue or a decision record, not a note in the tree"


def too_long(path, text):
    count = text.count("\n")
    if count > LINES_MAX and path.endswith((".c", ".h", ".py")):
        yield count, f"{count} lines: two files, or more (limit {LINES_MAX})"


C_RULES = (banned_calls, copied_plumbing, bare_reads, foreign_state, aws_speed_reads, task_flag_reads, level_reads, header_shape, c_tabs, is_built)
RULES = (whitespace, shell_truncates, unfinished, too_long, long_prose, versions_in_pages, retired_words, names_in_console_text, vague_test_names)


def texts_under(root):
    sources = []
    for folder, folders, files in os.walk(root):
        folders[:] = set(folders) - SKIPPED
        sources += [pathlib.Path(folder, name) for name in set(files) - SKIPPED]
    for source in sorted(sources):
        if source.is_file() and source.suffix in TEXT:
            try:
                yield source.relative_to(root).as_posix(), source.read_text()
            except UnicodeDecodeError:
                continue  # A corpus or a picture.


def complaints(root):
    texts = {p: t for p, t in texts_under(root) if p != "LICENSE" and "/corpus" not in p}
    for path, text in texts.items():
        rules = RULES + (C_RULES if path.endswith((".c", ".h")) else ())
        if path.endswith(".py"):
            rules += (py_sleeps,)
        for rule in rules:
            for number, why in rule(path, text):
                yield f"{path}:{number}: {why}"
    python = {path: text for path, text in texts.items() if path.endswith(".py")}
    together = (c_tests_assert(texts), py_tests_assert(python), events_listed(texts), links_lead(root, texts),
                files_named(texts), decisions_listed(texts), controllers_simulated(texts), advice_cues.review(texts)[1])
    for path, number, why in (found for rule in together for found in rule):
        yield f"{path}:{number}: {why}"


if __name__ == "__main__":
    found = list(complaints(pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else ".")))
    print("\n".join(found) or "tidy")
    sys.exit(bool(found))
