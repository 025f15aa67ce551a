#!/usr/bin/env python3
"""deploy/cmake/unity.py combines files only if they mean the same together as alone."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

CMAKE = pathlib.Path(__file__).resolve().parents[2] / "deploy/cmake"
sys.path.insert(0, str(CMAKE))
import unity

# Each declares `x`. Files that clash with the first must stay apart from it.
DECLARATIONS = (
    "static int x;",  # Two of these would silently be one variable.
    "static int y, *x;",
    "static const int y[] = {1, 2},\n                 x[] = {3};",
    "static const struct {\n    int a;\n} x[] = {{1}};",
    "static void (*const x[])(void) = {0};",
    "static struct a *\nx(void)\n{\n}",
    "__attribute__((format(printf, 1, 2))) static void x(const char *f, ...);",
    'static const char y[] = "arn:/*";\nstatic int x; /* End. */',
    "static const char y = '\"';\nstatic int x;\nstatic const char z = '\"';",
    "typedef int (*x)(void);",
    "typedef int x(void);",
    "enum { y = 1, x };",
    "enum e {\n    y, /* Why. */\n    x = 2,\n};",
    "#define x 1",
    "#define F(type, name) \\\n    static type name(void) {}\nF(int *, x)",
)

APART = (  # a.c, b.c, other files
    *((f"{DECLARATIONS[0]}\n", f"{text}\n", {}) for text in DECLARATIONS),
    ("struct x {\n    int a;\n};\n", "struct x {\n    int b;\n};\n", {}),
    ("struct x;\n", "enum x { A };\n", {}),
    ("static void x_free(void);\n", '#include "b.h"\n', {"b.h": "#define F(name) static inline void name##_free(void) {}\nF(x);\n"}),
    ('#include "b.h"\nTEST(x)\n{\n}\n', '#include "b.h"\nTEST(x, .rows = ROWS(y))\n{\n}\n',
     {"b.h": "#define TEST(test, ...) static void test##_fn(void)\n"}),
    ("static int x(void);\n", '#include "b.h"\n', {"b.h": '#include "c.h"\n', "c.h": "int x(void);\n"}),
    ("static int x;\n", '#include "b.h"\n', {"b.h": "extern int y, x;\n"}),
    ('#define N 1\n#include "b.h"\n', '#include "b.h"\n', {"b.h": "#ifdef N\n#endif\n"}),
    *((text, "#include <search.h>\n", {}) for text in ("static int tfind;", "struct entry {\n};", "enum { FIND };", "#define VISIT")),
    ("int x(void)\n{\n}\n", "int y;\n", {"tests/t.c": "int __wrap" "_x(void);\n"}),
)

TOGETHER = (
    ("static int x;\n", "static int y(int x)\n{\n    static int z;\n}\n", {}),
    ("static int x;\n", "/*\nstatic int x;\n*/\nstruct x {\n    int x;\n};\n", {}),
    ('#include "b.h"\nint x(void)\n{\n}\n', '#include "b.h"\n', {"b.h": "int x(void);\n"}),
    ("struct x;\n", "struct x {\n    int a;\n};\n", {}),
    ("static int entry, key;\n", "#include <search.h>\n#include <missing.h>\n", {}),
    ("SUITE(.set_up = a);\n", "SUITE(.set_up = a);\n", {}),
)

PROJECT = f"""cmake_minimum_required(VERSION 3.25)
project(sample C)
include("{CMAKE}/unity.cmake")
file(GLOB sources CONFIGURE_DEPENDS server/*.c)
add_executable(sample ${{sources}})
target_include_directories(sample PRIVATE .)
unity(sample)
"""


class Unity(unittest.TestCase):
    def write(self, files):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(" with spaces")))
        for path, text in files.items():
            (root / path).parent.mkdir(exist_ok=True)
            (root / path).write_text(text)
        return root

    def test_files_are_combined_unless_they_clash(self):
        for rows, expected in ((APART, []), (TOGETHER, [["a.c", "b.c"]])):
            for a, b, others in rows:
                with self.subTest(a=a, b=b):
                    tree = unity.Tree("cc", self.write({"a.c": a, "b.c": b, **others}), ["a.c", "b.c"])
                    self.assertEqual(tree.groups(["a.c", "b.c"]), expected)

    def test_a_new_file_changes_one_part(self):
        paths = [f"server/{folder}/{file}.c" for folder in range(30) for file in range(10)]
        before, after = unity.split(paths), unity.split([*paths, "server/7/new.c"])
        self.assertGreater(sum(map(bool, before)), 1)
        self.assertEqual(sum(old != new for old, new in zip(before, after, strict=True)), 1)

    def test_groups_follow_edits_and_deletions(self):
        main = "static int {0};\nint bump(void);\nint main(void)\n{{\n    enum {{ STEP }};\n    return bump() + {0};\n}}\n"
        root = self.write({
            "CMakeLists.txt": PROJECT, "server/main.c": main.format("other"),
            "server/bump.c": "#define STEP 1\nstatic int count;\nint bump(void)\n{\n    return count += STEP;\n}\n"})
        build = root / "build"

        def build_and_run():
            subprocess.run(["ninja", "-C", build], stdout=subprocess.DEVNULL, check=True)
            objects = {entry["file"] for entry in unity.compile_commands(root, build).values()}
            return len(objects), subprocess.run([build / "sample"], check=False).returncode

        subprocess.run(["cmake", "-G", "Ninja", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "-S", root, "-B", build],
                       stdout=subprocess.DEVNULL, check=True)
        self.assertEqual(build_and_run(), (1, 1))
        (root / "server/main.c").write_text(main.format("count"))
        self.assertEqual(build_and_run(), (2, 1))
        (root / "server/bump.c").unlink()
        (root / "server/main.c").write_text("int main(void)\n{\n    return 7;\n}\n")
        self.assertEqual(build_and_run(), (1, 7))


if __name__ == "__main__":
    unittest.main()
