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
    "in line 2": "services:\n\ta: {}",
    "stdin:2: x-a: the variable A must be set: why": "\nx-a: ${A:?why}",
    "depend on each other": "services: {a: {image: a, depends_on: [b]}, b: {image: a, links: [a]}}",
    "must be a list, not a mapping": "services: {a: {ports: {80: 80}}}",
    "services.?[31m:": 'services: {"\\e[31m": {image: a}}',
}


@pytest.mark.parametrize("reason", INVALID)
def test_invalid_files_are_refused(tmp_path, reason):
    done = run(CAIS, tmp_path, "-f", "-", "config", given=INVALID[reason])
    assert (done.returncode, done.stdout) == (1, "") and reason in done.stderr


def test_variables_that_double_are_refused(tmp_path):
    (tmp_path / ".env").write_text("A=a\n" + "A=$A$A\n" * 100)
    assert "16 MiB" in run(CAIS, tmp_path, "-f", "-", "config", given="services: {}").stderr
