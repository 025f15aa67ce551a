#!/usr/bin/env python3
"""Each rule fires on a file that breaks it, and is silent on one that does not."""
import contextlib
import pathlib
import sys
import tempfile
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).parent), str(pathlib.Path(__file__).parents[2] / "deploy/cmake")]
import advice_cues
import layers
import levels
import schema
import tidy

HEADER = "/*\n * What it is.\n */\n#pragma once\n"
TEST = "TEST(%s)\n{\n    %s\n}\n"

TIDY = (  # path, text, what is said of it; None: nothing.
    ("scheduler/a.c", "int f(void)\n{\n    return 0;\n}\n", None),
    ("scheduler/a.c", "void f(char *a)\n{\n    strcpy(a, 0);\n}\n", "strcpy() is not used here"),
    ("scheduler/a.c", "/* strcpy(a, b) */\nconst char *f = \"strcpy(a)\";\n", None),
    ("scheduler/a.c", "int f(struct a *a)\n{\n    return a->time(0) + a.system(1);\n}\n", None),
    ("scheduler/a.c", "long f(void)\n{\n    return time(0);\n}\n", "a time that was handed in"),
    ("server/net/a.c", "long f(void)\n{\n    return time(0);\n}\n", None),
    ("server/manager/a.c", "int f(void)\n{\n    return env_read(0, 0);\n}\n", "use read_stale() or read_latest()"),
    ("server/api/a.c", "int f(void)\n{\n    return settings->level < 3;\n}\n", "use apply_is_before()"),
    ("server/migrations/state/a.c", "int f(void)\n{\n    return settings->level < 3;\n}\n", None),
    ("server/manager/a.c", "int f(void)\n{\n    return core->dispatch.connected;\n}\n", "use a function of dispatch.h"),
    ("server/net/a.c", "/* The key of an enciphered... */\nint a;\n/* Mend it. */\n", ':3: "Mend" is retired: write fix'),
    ("server/api/a.c", "int a = !settings->aws_speed;\n", "read a named policy"),
    ("server/api/a.c", "int speed = settings->aws_speed;\n", "read a named policy"),
    ("server/worker/a.c", "int a = aws_scaled_ms(start->speed, 1);\n", "read a named policy"),
    ("server/api/a.c", "void f(void)\n{\n    layout->aws_speed = settings->aws_speed;\n}\n", None),
    ("server/lab/a.c", "int a = !options->aws_speed;\n", None),
    ("server/api/a.c", "int a = pair->status->silent == 1;\n", "use task_phase()"),
    ("server/api/a.c", "void f(void)\n{\n    after.silent = after.absent = false;\n}\n", None),
    ("server/net/a.c", "int lab_verbs;\n", '"verbs" is retired: write command'),
    ("server/net/a.c", "static void take_a_look(void)\n{\n}\n", "take_a_look(): name the action"),
    ("server/net/a.c", '/* Read "verb". */\nint look_up(void)\n{\n    return f("verb", a->enciphered, verbose);\n}\n', None),
    ("server/net/a.c", 'const char *a = "the disk is enciphered";\n', '"enciphered" is retired'),
    ("server/net/a.c", 'const char *a = "disk.enciphered verb=1 --decipher";\n', None),
    ("server/console/a.js", "const keeper = 1;\n", '"keeper" is retired'),
    ("server/console/a.js", "f(1,\n  'Import it, or runCommand the managers a key.');\n", ':2: "or runCommand" has a name from the code'),
    ("server/console/a.js", "f(`${a} must not run_command.`);\n", '"not run_command" has a name'),
    ("server/console/a.js", "// It's for runCommand only.\nf('GetTasks', 'taskArn', `It has ${a ? taskCount : 0} vCPU in CloudWatch.`);\n", None),
    ("tests/sim/a.c", "int story_count;\n", '"story" is retired'),
    ("proto/a.proto", "string verb = 1; // Enciphered.\n", '"Enciphered" is retired'),
    ("server/lab/python/a.py", "keeper = 1\n", '"keeper" is retired'),
    ("tests/e2e/a.py", "lab.verb()\n", '"verb" is retired'),
    ("tests/e2e/a.py", 'run("--decipher", CAIS_PATIENCE=2)["enciphered"]\n', None),
    ("tests/released/a.py", "lab.verb()\n", None),
    ("tests/unit/test_a.c", "TEST(\n    what_is_put_is_listed)\n{\n    ck_assert(a);\n}\n", ':2: "what" in a test\'s name'),
    ("tests/e2e/test_a.py", "def test_a_failure_is_told():\n    assert a\n", '"told" in a test\'s name'),
    ("tests/e2e/test_a.py", "def test_a_whole_heartbeat_looks_up_what_changed():\n    assert a\n", None),
    ("docs/a.md", "Disks are enciphered.\n", '"enciphered" is retired'),
    ("docs/a.md", "Use `--decipher` to decrypt.\n", None),
    ("server/manager/dispatch/a.c", "int f(void)\n{\n    return core->dispatch.connected;\n}\n", None),
    ("server/worker/a.c", "int f(void)\n{\n    return env_read(0, 0);\n}\n", None),
    ("storage/a.c", "void f(int a)\n{\n    assert(a);\n}\n", "take must"),
    ("storage/a.c", "int f(char *a)\n{\n    return atoi(a);\n}\n", "take number_parse"),
    ("server/net/a.c", "long f(char *a)\n{\n    return strtoul(a, 0, 10);\n}\n", "take number_parse"),
    ("server/net/a.c", "int f(void)\n{\n    return fork();\n}\n", "take spawn_start"),
    ("server/worker/supervisor/a.c", "int f(void)\n{\n    return fork();\n}\n", None),
    ("storage/a.c", "int f(char *a)\n{\n    return rename(a, a);\n}\n", "take file_replace"),
    ("storage/files/a.c", "int f(char *a)\n{\n    return rename(a, a);\n}\n", None),
    ("storage/a.c", "void f(char *a)\n{\n    sprintf(a, 0);\n    system(a);\n}\n", "take program_run"),
    ("storage/a.c", 'const char *mark = "\\xEF\\xBB\\xBF";\n', "use server/base/bom.h"),
    ("tests/sim/a.c", 'const char *mark = "\\xef\\xbb\\xbf";\n', None),
    ("storage/a.c", "long prime = 1099511628211u;\n", "use server/base/fnv.h"),
    ("server/base/fnv.h", HEADER + "#define PRIME 0x100000001b3\n", None),
    ("storage/a.c", 'char *host = strstr(f(url), "://");\n', "use server/base/url.h"),
    ("storage/a.c", 'int r = text_starts_with(head, "HTTP/1.1 2");\n', "use response_status()"),
    ("storage/a.c", 'char *head = mem_string("HTTP/1.1 200 OK");\n', None),
    ("storage/a.c", "if (a->n == a->cap) {\n    a->cap = 2 * a->cap + 1;\n    a->at = mem_resize(a->at, a->cap, 8);\n}\n", "use mem_reserve()"),
    ("storage/a.c", "a->at = mem_resize(a->at, a->n + 1, 8);\n", None),
    ("storage/a.c", "int f(void)\n{\n\treturn 0;\n}\n", "tab"),
    ("storage/a.c", "int f; \n", "blanks at the end"),
    ("storage/a.c", "int f;", "no newline at the end"),
    ("storage/a.c", "int f;\n" * 901, "901 lines"),
    ("storage/a.c", "/* TO" "DO: finish. */\n", "unfinished work"),
    ("docs/a.md", "FIX" "ME\n", "unfinished work"),
    ("deploy/a", "#!/usr/bin/env bash\necho a | tee /dev/stderr\n", "take >&2"),
    ("deploy/a", "#!/bin/sh\necho a >/dev/stderr\n", "take >&2"),
    ("deploy/a", "#!/bin/sh\necho a >&2\n", None),
    ("docs/a.md", "# What it is\n\n[It](a.md#what-it-is), [here](#what-it-is), [there](https://example.com/a)\n", None),
    ("docs/a.md", "[b](b.md)\n", "b.md leads nowhere"),
    ("docs/a.md", "# What it is\n\n[it](a.md#what)\n", "a.md#what leads nowhere"),
    ("storage/a.c", "/* docs/b.md has more. */\n", "there is no docs/b"),
    ("docs/a.md", "word " * 21 + "word\n", "more than 100 columns"),
    ("docs/a.md", "| word " * 21 + "|\n\n```\n" + "word " * 21 + "word\n```\n", None),
    ("README.md", "This needs workers of 0.4.0.\n", "versions and levels of Cais belong in"),
    ("docs/guides/a.md", "Workers of version\n0.3 ignore it.\n", "versions and levels of Cais belong in"),
    ("docs/reference/a.md", "This needs [level](a.md) 4.\n", "versions and levels of Cais belong in"),
    ("docs/guides/emergencies/a.md", "Wait until the cluster's level has risen.\n", "versions and levels of Cais belong in"),
    ("docs/guides/a.md", "0.0.0.0/0, 10.0.1.5, 0.4 s, version 0.22.1 of libraft, 32 levels of nesting, level `debug`.\n", None),
    ("docs/guides/upgrades.md", "0.4.0 has level 4.\n", None),
    ("docs/dev/a.md", "0.4.0 has level 4.\n", None),
    ("docs/dev/decisions/0001-a.md", "# It\n", "is not in the README.md"),
    ("storage/a.h", HEADER, None),
    ("storage/a.c", "/* As in storage/b.c. */\n", "there is no storage/b.c"),
    ("README.md", "See `server/net/b.h`.\n", "there is no server/net/b.h"),
    ("storage/a.h", "#pragma once\n", "opens with a comment"),
    ("storage/a.h", "/*\n * What it is.\n */\n", "#pragma once is missing"),
    ("tools/a.c", "int f;\n", "no target builds"),
    ("tests/unit/a.c", "int f;\n", "no target builds"),
    ("tests/unit/test_a.c", TEST % ("it_holds", "ck_assert(f());"), None),
    ("tests/unit/test_a.c", TEST % ("it_holds", "f();"), "it_holds asserts nothing"),
    ("tests/unit/test_a.c", TEST % ("it_holds", "/* ck_assert(f()); */"), "it_holds asserts nothing"),
    ("tests/unit/test_a.c", "static void f(void)\n{\n    ck_abort();\n}\n" + TEST % ("it_holds", "f();"), None),
    ("tests/unit/test_a.c", "#define F(a) \\\n    ck_assert(a)\n" + TEST % ("it_holds", "F(1);"), None),
    ("tests/unit/test_a.c", TEST % ("it_dies, .signal = SIGABRT", "f();"), None),
    ("tests/unit/test_a.c", TEST % ("it_holds, .rows = ROWS(rows)", "f();"), "it_holds asserts nothing"),
    ("tests/unit/test_a.c", "START_" + TEST % ("it_holds", "ck_assert(f());"), "nothing would run this test"),
    ("server/net/a.c", 'void f(void)\n{\n    log_info("a.began x=%d", 1);\n}\n', "a.began is not in docs/reference/log-reference.md"),
    ("server/net/a.c", 'void f(void)\n{\n    log_info("hello");\n}\n', "an event is named"),
    ("docs/reference/log-reference.md", "| `a.began` | info |\n", "nothing logs a.began"),
    ("tests/e2e/test_a.py", "def test_it():\n    assert f()\n", None),
    ("tests/e2e/test_a.py", "def test_it():\n    f()\n", "test_it asserts nothing"),
    ("tests/e2e/test_a.py", "def g():\n    assert f()\n\n\ndef test_it():\n    g()\n", None),
    ("tests/e2e/test_a.py", "def test_it():\n    time.sleep(1)\n    assert f()\n", "never for time"),
)

LAYERS = (
    ("storage/env/a.c", '#include "proto/limits.h"\n#include <lmdb.h>\n', None),
    ("scheduler/a.c", '#include "storage/env/env.h"\n', "scheduler may not use storage"),
    ("server/base/a.c", '#include "proto/limits.h"\n', "base may not use proto"),
    ("server/worker/a.c", '#include "server/consensus/core/call.h"\n', "server/worker may not use server/manager"),
    ("server/worker/a.c", '#include "storage/env/env.h"\n', None),
    ("server/net/a.c", '#include "storage/files/file.h"\n', None),
    ("server/api/a.c", '#include "storage/files/file.h"\n', "server/api may not use storage/files"),
    ("server/worker/a.c", '#include "server/api/state/apply.h"\n', "server/worker may not use server/api"),
    ("server/manager/a.c", '#include "server/api/state/tables_write.h"\n', "may write tables"),
    ("server/api/ecs/task/read.c", '#include "server/api/state/tables_write.h"\n', "may write tables"),
    ("server/api/ecs/task/apply.c", '#include "server/api/state/tables_write.h"\n', None),
    ("server/api/ecs/task/read.c", "#include <time.h>\n", "is pure"),
    ("server/net/a.c", "#include <ldns/ldns.h>\n", "may not include <ldns/ldns.h>"),
    ("server/manager/dispatch/a.c", '#include "server/consensus/core/core_internal.h"\n', "struct core is private"),
    ("server/manager/a.c", "#include <raft.h>\n", "libraft's types stay"),
    ("server/consensus/raft/raft_node.c", "#include <raft.h>\n", None),
    ("proto/a.c", "#include <pcre2.h>\n", "which bounds the steps"),
    ("proto/codec/pattern.c", "#include <pcre2.h>\n", None),
    ("scheduler/a.c", "#include <time.h>\n", "is pure"),
    ("proto/a.c", "#include <uv.h>\n", "may not include <uv.h>"),
    ("storage/a.c", "#include <microhttpd.h>\n", "may not include <microhttpd.h>"),
    ("storage/a.c", '#include "env.h"\n', "names its layer"),
    ("storage/a.c", '#include "storage/absent.h"\n', "there is no storage/absent.h"),
    ("server/api/ecs/a.c", '#include "server/services/rds/api/api.h"\n', "the core may not include an optional service"),
    ("server/consensus/core/a.c", '#include "server/services/rds/manager/plan.h"\n', "the core may not include an optional service"),
    ("server/api/apis.c", '#include "server/services/rds/api/api.h"\n', None),
    ("server/services/fis/api/a.c", '#include "server/services/rds/api/api.h"\n', None),
    ("server/services/rds/api/a.c", '#include "server/services/rds/manager/plan.h"\n', "server/api may not use server/manager"),
    ("server/services/rds/api/a.c", "#include <time.h>\n", "is pure"),
    ("tests/lint/core_includes.txt", "== A reason\nserver/api/a.c server/services/rds/api/api.h\n", "there is no such include"),
    ("server/lab/a.c", '#include "tests/unit/help.h"\n', "nothing includes tests"),
    ("tests/unit/test_a.c", '#include "server/api/state/tables_write.h"\n', None),
)
THERE = ("proto/limits.h", "storage/files/file.h", "storage/env/env.h", "server/api/state/apply.h", "server/api/state/tables_write.h", "server/consensus/core/call.h",
         "server/services/rds/api/api.h", "server/services/rds/manager/plan.h", "tests/unit/help.h")


PROTO = 'syntax = "proto3";\npackage command;\nmessage Command {\n    oneof body {\n        Make make = 2;%s\n    }\n}\n'
MAKE = "message Make {\n    string name = 1; // Whose.%s\n    Way way = 9;\n    enum Way {\n        SHORT = 0;\n    }\n}\n"
WAS = "command.Command 2 Make make\ncommand.Make 1 string name\ncommand.Make 9 Way way\ncommand.Make.Way 0 SHORT\n"
LEVELS = (  # New text in Command, in Make and in the file; the rows that are generated.
    ("", "", "", []),
    ("", "\n    uint32 count = 2;", "", [("command.Make", "count", 3)]),
    ("\n        Take take = 3;", "", "message Take {\n    string name = 1;\n}\n", [("command.Take", None, 3)]),
    ("\n        Stop stop = 3;", "", "message Stop {\n}\n", [("command.Stop", None, 3)]),
    ("\n        Make again = 3;", "", "", [("command.Command", "again", 3)]),
    ("", "\n    Mode mode = 2;", "enum Mode {\n    FAST = 0;\n}\n", [("command.Make", "mode", 3)]),
    ("", "", "message InNoCommand {\n    string name = 1;\n}\n", []),
)


@contextlib.contextmanager
def schema_tree(text):
    """A tree with this schema, whose level 1 had WAS, and whose level 2 added nothing."""
    with tempfile.TemporaryDirectory() as name:
        root = pathlib.Path(name)
        (root / "proto").mkdir()
        (root / "proto/command.proto").write_text(text)
        (root / levels.RELEASED).write_text(f"# Level 1.\n{WAS}\n# Level 2.\n")
        yield root


def complaints_of(rules, path, text, there=()):
    with tempfile.TemporaryDirectory() as name:
        root = pathlib.Path(name)
        for file, content in (*((t, HEADER) for t in there), (path, text)):
            (root / file).parent.mkdir(parents=True, exist_ok=True)
            (root / file).write_text(content)
        return "\n".join(rules.complaints(root))


class Lint(unittest.TestCase):
    def hold(self, rules, cases, there=()):
        for path, text, why in cases:
            with self.subTest(path=path, text=text[:60]):
                heard = complaints_of(rules, path, text, there)
                if why is None:
                    self.assertEqual(heard, "")
                else:
                    self.assertIn(why, heard)
                    self.assertTrue(heard.startswith(path + ":"))

    def test_tidy(self):
        self.hold(tidy, TIDY)

    def test_controllers(self):
        idle = "static const struct controller_type type = {0};\n"
        proposing = idle + "void f(void)\n{\n    controller_submit(0);\n}\n"
        for source, cell, simulator, why in (
                (proposing, "`a_new()`", "a_new();", None),
                (idle, "nothing: it only reads", "", None),
                (idle, None, "a_new();", "add it to the table"),
                (proposing, "`a_new()`", "/* a_new() */ data_new();", "does not call a_new()"),
                (proposing, "nothing: it only reads", "", "proposes commands")):
            with self.subTest(cell=cell, simulator=simulator):
                page = f"| `server/a.c` | {cell} |\n" if cell else ""
                texts = {"server/a.c": source, "tests/sim/a.c": simulator, "docs/dev/simulator.md": page}
                heard = "".join(complaint for _, _, complaint in tidy.controllers_simulated(texts))
                if why is None:
                    self.assertEqual(heard, "")
                else:
                    self.assertIn(why, heard)

    def test_advice(self):
        main = '    {"workers", NULL, "manage workers", workers_main},\n'
        message = 'f("w1 is lost: run `cais workers remove %s`, "\n"or wait");\n'
        test = "import advice\nterminal.follow(%r)\n"
        for source, files, why in (
                (message, {}, "below its reason:\nlost: run `cais workers remove %s`,"),
                (message, {"tests/e2e/test_a.py": test % "run `cais workers remove"}, None),
                (message, {advice_cues.LIST: "== Why\nrun `cais workers remove\n"}, None),
                (message, {advice_cues.LIST: "run `cais workers remove\nsee `cais workers list\n"}, "no message has"),
                (message, {"tests/e2e/test_a.py": test % "`cais workers", advice_cues.LIST: "`cais workers\n"}, "delete this row"),
                (message + 'f("or run `cais workers remove`");', {advice_cues.LIST: "run `cais workers\n"}, "in several messages"),
                ('f("there is no wg: apt-get install wireguard-tools");', {}, "the advice `apt-get install wireguard-tools`"),
                ('f("try aws ecs list-tasks.");', {}, "the advice `aws ecs list-tasks`"),
                ('/* Run "cais workers list". */ f("cais workers", "cais workers: %s", "this cais supports");', {}, None)):
            with self.subTest(source=source, files=files):
                _, complaints = advice_cues.review({"server/main.c": main, "server/a.c": source, **files})
                self.assertIn(why or "", "".join(text for _, _, text in complaints))
                self.assertEqual(why is None, not complaints)

    def test_layers(self):
        self.hold(layers, LAYERS, THERE)

    def test_additions_to_commands_belong_to_the_next_level(self):
        for command, make, more, rows in LEVELS:
            with self.subTest(command=command, make=make, more=more), schema_tree(PROTO % command + MAKE % make + more) as root:
                self.assertEqual(list(levels.rows(levels.Schema(root), levels.Released(root))), rows)

    def test_only_additions_since_the_last_release_have_a_row(self):
        with schema_tree(PROTO % "" + MAKE % "\n    uint32 count = 2;") as root:
            schema.release(root)
            (root / "proto/command.proto").write_text((PROTO % "" + MAKE % "\n    uint32 count = 2;").replace("= 0;", "= 0; LONG = 1;"))
            self.assertEqual(list(levels.rows(levels.Schema(root), levels.Released(root))),
                             [("command.Make.Way", "LONG", 4)])

    def test_a_released_field_may_not_change(self):
        text = PROTO % "" + MAKE % ""
        for old, new, why in (("string name", "bytes name", "command.Make 1 is `bytes name` now, and was `string name`"),
                              ("name = 1", "name = 3", "command.Make 1 is gone: it was `string name`"),
                              ("string name = 1;", "reserved 1;", None), ("SHORT", "LONG", "command.Make.Way 0 is `LONG` now")):
            with self.subTest(new=new), schema_tree(text.replace(old, new)) as root:
                heard = "\n".join(schema.complaints(root))
                self.assertIn(why or "", heard)
                self.assertEqual(why is None, heard == "")

    def test_every_banned_call_is_noticed(self):
        for name in tidy.BANNED:
            with self.subTest(name=name):
                heard = complaints_of(tidy, "scheduler/a.c", f"int f(void)\n{{\n    return {name}(0);\n}}\n")
                self.assertIn(f"{name}() is not used here", heard)


if __name__ == "__main__":
    unittest.main()
