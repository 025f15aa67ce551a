"""`cais compose config` agrees with Docker Compose. E2E_COMPOSE_SEEDS sets the number of generated projects."""
import json
import os
import pathlib
import random
import subprocess

import pytest
import yaml

import harness

DOCKER = pathlib.Path(os.environ.get("E2E_DOCKER_COMPOSE", harness.ROOT / "build/docker-compose")) / "bin/docker-compose"
CAIS = (harness.CAIS.resolve(), "compose")
needs_docker = pytest.mark.skipif(not DOCKER.exists(), reason=f"there is no {DOCKER}: tests/run --all")

VALUES = ["010", "1.10", "22:22", "no", "true", "0x1f", "1e3", "1_000", "12345678.0", "-0.5", "''", "~", "é 😀", "$$A", "$A", "a$", "$1", "'${B}'",
          "'${EMPTY:-x}'", "'${EMPTY-x}'", "'${UNSET:-${A:+in $B}}'", "'${EMPTY+x}${UNSET+y}'", "'${A:?}'", "$QUOTED", "$SINGLE", "$COMPOSE_PROJECT_NAME"]
ENV = "# comment\nA=1\nexport B = two words # comment\n\nEMPTY=\nQUOTED=\"a\\n$A \\$B \\\" #\"\nSINGLE='$A\n\\n'\nC: ${A}#c\nHOME\n"
LISTS = {
    "ports": ["80", "'8080:80'", "'81-82:91-92/udp'", "'127.0.0.1::83'", "'[::1]:84:85'", "'9000-9005:86'", "{target: 1, published: 2, mode: host}"],
    "volumes": ["/a", "data:/b:ro", "./x/:/b", "'../y:/c/:z,rshared'", "~/y:/d:cached", "old:/e:nocopy", "{type: tmpfs, target: /f, tmpfs: {size: 1m}}"],
    "secrets": ["key", "{source: key, target: other, mode: 0440, uid: '1'}"],
    "configs": ["site", "{source: site, target: /etc/site}"],
    "env_file": [".env", "more.env", "{path: none.env, required: false}"],
    "expose": ["1", "'2-3'"], "cap_add": ["NET_ADMIN", "ALL"], "dns": ["192.0.2.1", "192.0.2.2"], "tmpfs": ["/t", "/u:size=1m"],
    "devices": ["/dev/a", "/dev/b:/dev/c:r"], "extra_hosts": ["'b:192.0.2.1'", "'a=[::1]'"],
}
CHOICES = {
    "command": ["a 'b c' \"d $$e\" f\\ g", "[a, '$A']", "''", "a && b", "a 2>&1", "sh -c \"a\\nb \\\"c\\\"\" ''", ">\n      a\n      b"],
    "build": [".", "{context: ./sub, args: [A, UNSET, C=1], target: t}", "{dockerfile: Other, args: {C: 2}}"],
    "depends_on": ["[base]", "{base: {condition: service_healthy, restart: true}}"],
    "networks": ["[front]", "{front: {aliases: [x]}, default: }", "[outside, front]"],
    "healthcheck": ["{test: a b, interval: 90s}", "{test: [CMD, a], timeout: 1500ms, retries: $A}", "{disable: true}"],
    "ulimits": ["{nproc: 3}", "{nofile: {soft: 1, hard: $A}}"],
    "logging": ["{options: {max-file: 3}}", "{driver: journald}", "{driver: json-file, options: {max-size: 1m}}"],
    "deploy": ["{replicas: 0}", "{resources: {limits: {cpus: '0.25', memory: 1.5G}}}", "{update_config: {delay: 61m, order: stop-first}}", "{labels: [a=b]}"],
    "shm_size": ["1gb", "1000", "64M"], "read_only": ["true", "false", "${UNSET:-true}"], "init": ["true", "false"],
    "restart": ["'no'", "always"], "profiles": ["[on1]", "[off1]"], "sysctls": ["{a.b: 1}", "[a.b=2]"], "x-own": ["{a: 1}"],
}
HEAD = """x-common: &common {image: 'base:${A}', restart: on-failure}
x-more: &more {restart: always, tty: true}
volumes: {data: , old: {external: true}, unused: }
networks: {front: {internal: true}, outside: {external: true, name: net}}
secrets: {key: {file: ./key}}
configs: {site: {content: $A $$B}}
services:
  base: *common
"""


def generated_services(dice, is_override):
    text = ""
    for name in ("one", "two", "three"):
        keys = {key: dice.choice(values) for key, values in CHOICES.items()}
        keys |= {key: f"[{', '.join(dice.sample(items, dice.randint(1, len(items))))}]" for key, items in LISTS.items()}
        for key in ("environment", "labels"):
            keys[key] = dice.choice(["[A, UNSET, 'B=x=$B', C=]", "".join(f"\n      {each}: {dice.choice(VALUES)}" for each in dice.sample("ABCDEF", 4))])
        text += f"  {name}:\n" + ("" if is_override else "    <<: [*common, *more]\n")
        for key in dice.sample(sorted(keys), 12):
            tag = dice.choice(["!reset ", "!override ", *[""] * 8]) if is_override and keys[key][0] in "[{" else ""
            text += f"    {key}: {tag}{keys[key]}\n"
    return text


def run(program, path, *words, given=""):
    return subprocess.run([*program, *words], cwd=path, input=given, capture_output=True, text=True, timeout=harness.HANG_S, check=False,
                          env={**harness.passed_on(), "HOME": str(path), "COMPOSE_PROFILES": "on1"})


def config(program, path, *words, given=""):
    done = run(program, path, *words, "config", "--format", "json", given=given)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def generate(path, seed):
    dice = random.Random(seed)
    files = {"compose.yaml": HEAD + generated_services(dice, False), "compose.override.yaml": "services:\n" + generated_services(dice, True),
             ".env": ENV, "more.env": "B=more $A\nG=g\n"}
    for name, text in files.items():
        (path / name).write_text(text)
    return files


@needs_docker
@pytest.mark.parametrize("seed", range(int(os.environ.get("E2E_COMPOSE_SEEDS", "20"))))
def test_generated_projects(tmp_path, seed):
    generate(tmp_path, seed)
    expected = config([DOCKER], tmp_path)
    assert config(CAIS, tmp_path) == expected
    assert yaml.safe_load(run(CAIS, tmp_path, "config").stdout) == expected


@needs_docker
def test_flags_and_extends_through_standard_input(tmp_path):
    generate(tmp_path, 0)
    (tmp_path / "other.env").write_text("A=7")
    words = ("-p", "other", "--profile", "off1", "--env-file", ".env", "--env-file", "other.env", "-f", "compose.yaml")
    assert config(CAIS, tmp_path, *words) == config([DOCKER], tmp_path, *words)
    (tmp_path / "top.yaml").write_text("include: [compose.yaml]\nservices: {a: {image: a, command: $$a}, b: {extends: a}}")
    for form in ("yaml", "json"):
        flat = run([DOCKER], tmp_path, "-f", "top.yaml", "config", "--format", form).stdout
        assert config(CAIS, tmp_path, "-f", "-", given=flat) == config([DOCKER], tmp_path, "-f", "top.yaml")


def write_files(path, files):
    for name, text in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_text(text)


@needs_docker
@pytest.mark.parametrize("seed", range(int(os.environ.get("E2E_COMPOSE_SEEDS", "20")) // 2))
def test_generated_extends_and_include(tmp_path, seed):
    (tmp_path / "sub").mkdir()
    generate(tmp_path / "sub", seed)
    dice = random.Random(-seed)
    extending = generated_services(dice, True)
    for name, base in (("one", "{file: sub/compose.yaml, service: two}"), ("two", "one"), ("three", "{service: one}")):
        extending = extending.replace(f"  {name}:\n", f"  {name}:\n    extends: {base}\n")
    write_files(tmp_path, {".env": "A=5\nB=outer", "more.env": "G=outer", "extends.yaml": HEAD + extending,
                           "include.yaml": "include: [{path: [sub/compose.yaml, sub/compose.override.yaml]}]"})
    for name in ("extends.yaml", "include.yaml"):
        ours, dockers = (config(program, tmp_path, "-f", name) for program in (CAIS, [DOCKER]))
        # Docker drops an override that repeats an earlier NAME=VALUE, and resolves `NAME:` without an included .env.
        for service in (*ours["services"].values(), *dockers["services"].values()):
            service.update({key: sorted(service.get(key, ())) for key in ("environment", "labels")})
        assert ours == dockers


LIBRARY = {
    "lib/base.yaml": "services: {web: {extends: {file: deep/root.yaml, service: root}, volumes: [./lib:/lib], environment: {A: lib, B: $B}},"
                     " bare: {build: {args: [A=1]}}}",
    "lib/deep/root.yaml": "services: {root: {build: ./app, env_file: root.env, ports: ['80:80'], volumes: [./deep:/deep]}}",
    "lib/deep/root.env": "ROOT=$B",
    "db/compose.yaml": "name: other\nx-own: 1\ninclude: [../cache/compose.yaml]\nvolumes: {data: }\nsecrets: {key: {file: ./key}}\n"
                       "services: {db: {image: 'db:$TAG', environment: [TAG, B], volumes: [./init:/init, data:/data], secrets: [key]}}",
    "db/.env": "TAG=17\nB=inner",
    "cache/compose.yaml": "services: {cache: {image: 'cache:$TAG', build: {}, command: one}}",
    "cache/more.yaml": "services: {cache: {image: other, volumes: [./x:/x]}}",
    "other.env": "TAG=other",
    ".env": "B=outer\nLIB=lib",
}
WEB = "extends: {file: $LIB/base.yaml, service: web}"


@needs_docker
@pytest.mark.parametrize(("main", "override"), [
    (f"services: {{a: {{{WEB}, environment: [A=own], ports: ['81:81'], volumes: [./own:/lib]}}}}", "{}"),
    (f"services: {{a: {{{WEB}, ports: !reset [], volumes: !override [./x:/x]}}}}", "{}"),
    ("services: {a: {extends: {file: lib/base.yaml, service: bare}}}", "{}"),
    ("services: {a: {image: a, environment: [A=first, C=first], volumes: [./a:/a]}}", f"services: {{a: {{{WEB}}}}}"),
    ("services: {a: {image: a, command: first}, b: {extends: a}}", "services: {a: {command: second}}"),
    ("services: {a: {image: a, profiles: [off], depends_on: [c]}, b: {extends: a, profiles: !reset []}, c: {image: c}}", "{}"),
    ("include: [db/compose.yaml]\nservices: {a: {image: a, depends_on: [db, cache], volumes: [data:/d]}}", "{}"),
    ("include: [db/compose.yaml, cache/compose.yaml]", "services: {db: {command: later}}"),
    ("include: [db/compose.yaml]\nservices: {db: {image: own, volumes: [./own:/own]}, copy: {extends: db}}", "{}"),
    ("include: [{path: db/compose.yaml, env_file: other.env}]", "{}"),
    ("include: [{path: [cache/compose.yaml, cache/more.yaml], project_directory: db}]", "{}"),
    ("include: [cache/compose.yaml, cache/more.yaml]", "{}"),
    ("services: {a: {image: a}}", "include: [$LIB/base.yaml]"),
])
def test_extends_and_include(tmp_path, main, override):
    write_files(tmp_path, {**LIBRARY, "compose.yaml": main, "compose.override.yaml": override.replace("{}", "services: {}")})
    assert config(CAIS, tmp_path) == config([DOCKER], tmp_path)


@pytest.mark.parametrize(("reason", "files"), [
    ("forms a cycle: a in compose.yaml -> b in compose.yaml -> a in", {"compose.yaml": "services: {a: {extends: b}, b: {extends: a}}"}),
    ("forms a cycle: a in compose.yaml -> a in", {"compose.yaml": "services: {a: {extends: {file: ./compose.yaml, service: a}}}"}),
    ("compose.yaml -> ", {"compose.yaml": "include: [a/b.yaml]", "a/b.yaml": "include: [../compose.yaml]"}),
    ("32 levels", {"compose.yaml": "services:\n" + "".join(f"  s{n}: {{extends: s{n + 1}}}\n" for n in range(5000))}),
    ("32 levels", {"compose.yaml": "include: [0.yaml]", **{f"{n}.yaml": f"include: [{n + 1}.yaml]" for n in range(40)}}),
    ("16 MiB", {"compose.yaml": "include: [0.yaml]", "30.yaml": "services: {}",
                **{f"{n}.yaml": f"include: [{n + 1}.yaml, ./{n + 1}.yaml]" for n in range(30)}}),
    ("compose.yaml:1: services.a.extends: b.yaml has no service c",
     {"compose.yaml": "services: {a: {extends: {file: b.yaml, service: c}}}", "b.yaml": "[1]"}),
    ("compose.yaml:2: include: none.yaml: No such file", {"compose.yaml": "include:\n- none.yaml"}),
    ("b.yaml:1: services.c.imag: unknown key", {"compose.yaml": "services: {a: {extends: {file: b.yaml, service: c}}}", "b.yaml": "services: {c: {imag: a}}"}),
    ("service is required", {"compose.yaml": "services: {a: {extends: {file: b.yaml}}}"}),
    ("path is required", {"compose.yaml": "include: [{path: []}]"}),
    ("path is required", {"compose.yaml": "include: [~]"}),
    ("must be a local file", {"compose.yaml": "include: [oci://example.org/app:1]"}),
    ("move it to the main file", {"compose.yaml": "include: [b.yaml]", "b.yaml": "x-cais-pool: true"}),
])
def test_invalid_extends_and_include_are_refused(tmp_path, reason, files):
    write_files(tmp_path, files)
    done = run(CAIS, tmp_path, "config")
    assert (done.returncode, done.stdout) == (1, "") and reason in done.stderr, done.stderr


@pytest.mark.parametrize("change", [
    lambda text: text.replace("\n", "\r\n"),
    lambda text: "\ufeff" + text,
    lambda text: text.replace("\n  ", "\n     ").replace("]\n", " ]  \t\n\n").replace(": [", "  :   [ "),
])
def test_files_as_people_save_them(tmp_path, change):
    files = generate(tmp_path, 1)
    clean = config(CAIS, tmp_path)
    for name, text in files.items():
        (tmp_path / name).write_bytes(change(text).encode())
    assert config(CAIS, tmp_path) == clean


INVALID = {
    "levels deep": "x-a: " + "[" * 500000,
    "nested more": "x-a: &a [*a]",
    "100,000 values": "x-0: &a0 [a]\n" + "".join(f"x-{n}: &a{n} [{f'*a{n - 1},' * 9}]\n" for n in range(1, 20)),
    "nested too deeply": "x-a: " + "${A:-" * 50000 + "}" * 50000,
    "16 MiB": "services: {a: {ports: [" + "1-65535," * 1000 + "]}}",
    "1 MiB": "#" * (2 << 20),
    "repeated in line 3": "services:\n  a: {}\n  a: {}",
    "a second starts in line 3": "services: {}\n---\nservices: {}",
    "spaces instead of tabs in line 2": "services:\n\ta: {}",
    "Markdown fence (```) in line 1": "```yaml\nservices: {}\n```",
    "Markdown fence (```) in line 3": "services:\n  a: {}\n```",
    "(U+00A0) with a plain one in line 3": "services:\n  a:\n    image:\u00a0a\n\n    init: true",
    "(U+00A0) with a plain one in line 2": "services:\n\u00a0\u00a0a: {}",
    "not allowed in this context in line 3": "x-a: 'b:\u00a0c'\nx-b: 1\nx-c: d: e",
    "stdin:2: x-a: the variable A must be set: why": "\nx-a: ${A:?why}",
    "depend on each other": "services: {a: {image: a, depends_on: [b]}, b: {image: a, links: [a]}}",
    "must be a list, not a mapping": "services: {a: {ports: {80: 80}}}",
    "services.?[31m:": 'services: {"\\e[31m": {image: a}}',
}


@pytest.mark.parametrize("reason", INVALID)
def test_invalid_files_are_refused(tmp_path, reason):
    done = run(CAIS, tmp_path, "-f", "-", "config", given=INVALID[reason])
    assert (done.returncode, done.stdout) == (1, "") and reason in done.stderr


def test_an_environment_file_may_have_accents_and_no_break_spaces(tmp_path):
    (tmp_path / "a.env").write_text("\u00a0A\u00a0=\u00a01\u00a0\nexport\u00a0CLÉ=é\n")
    words, given = (CAIS, tmp_path, "-f", "-", "config"), "services: {a: {image: a, env_file: a.env}}"
    assert yaml.safe_load(run(*words, given=given).stdout)["services"]["a"]["environment"] == {"A": "1", "CLÉ": "é"}
    (tmp_path / "a.env").write_text("A=1\nB\u200b=2\n")
    assert "a.env:2: expected NAME=VALUE" in run(*words, given=given).stderr
    (tmp_path / "a.env").write_text("A=1\n# Clé\n", encoding="latin-1")
    assert "UTF-8: see line 2" in run(*words, given=given).stderr


def test_variables_that_double_are_refused(tmp_path):
    (tmp_path / ".env").write_text("A=a\n" + "A=$A$A\n" * 100)
    assert "16 MiB" in run(CAIS, tmp_path, "-f", "-", "config", given="services: {}").stderr
