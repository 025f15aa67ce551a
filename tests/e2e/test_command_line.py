"""The error messages of `cais` for invalid command lines. No lab runs here."""
import pytest

import harness


@pytest.fixture
def cais(tmp_path, monkeypatch):
    monkeypatch.setenv("CAIS_LAB_DIR", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "lab.lock").touch()
    return lambda line: harness.Lab.run_cais(*line.split())


@pytest.mark.parametrize("line, meant", [
    ("stauts", "cais status"), ("lab sevre", "cais lab serve"), ("cost prices lsit", "cais cost prices list"),
    ("workers ls", "cais workers list"), ("ps", "cais services"), ("lab ps", "cais services"), ("rm web", "cais services remove"),
    ("up", "cais lab up"), ("serve", "cais lab serve"), ("lab logs", "cais logs"),
    ("logs web --folow", "--follow"), ("logs -n 1 web --contianer=a", "--container"), ("lab up --wrokers 3", "--workers"),
    ("lab down --prune", None), ("lab kill w1 --taks", "--tasks"), ("manager --bootsrap", "--bootstrap"),
    ("--endpiont x zone list", "--endpoint"), ("frobnicate", None), ("shimm", None), ("logs web --c", None),
])
def test_a_typo_gets_a_suggestion(cais, line, meant):
    done = cais(line)
    assert done.returncode == 2 and not done.stdout
    assert [text for text in done.stderr.splitlines() if "Did you" in text] == ([f"Did you mean `{meant}`?"] if meant else [])


@pytest.mark.parametrize("words", ["lab", "lab serve", "logs", "cost prices set"])
def test_help_takes_a_command(cais, words):
    assert cais(f"help {words}").stdout.startswith(f"Usage: cais {words} ")


@pytest.mark.parametrize("line", [
    "logs web", "logs web db", "top", "events", "workers list", "doctor", "run nginx", "status --dir {}", "lab status", "lab kill w1", "lab open web",
    "exec web ls --contianer", "lab serve web -- app --prot", "logs web --container --folow",  # These are not misspelled cais options.
])
def test_no_lab_is_reported_in_one_way(cais, tmp_path, line):
    done = cais(line.format(tmp_path))
    assert done.returncode != 0 and ": no lab is running; `cais lab up` starts one" in done.stderr, done.stderr


@pytest.mark.parametrize("line, named", [
    ("logs web db --worker w1", "--worker"), ("restore file dir --isolated --resume-copies", "--resume-copies"),
    ("lab open web --env A=1", "--env"), ("lab open web --port 8080:80", "--port"), ("lab open web db", "db"),
    ("lab heal --one-way", "--one-way"), ("logs web --both --stderr", "--stderr"), ("zone list --dir . --authority ca.pem", "--authority"),
    ("images list --dir . --unused", "--unused"), ("images list --dir . nginx", "nginx"), ("images pull --dir . UPPER --unused", "--unused"),
])
def test_an_argument_that_would_not_act_is_refused(cais, line, named):
    done = cais(line)
    assert done.returncode == 2 and named in done.stderr, done.stderr


@pytest.mark.parametrize("command, line, error", [
    ("managers list", 'endpoint = "https://127.0.0.1:1", "https://127.0.0.1:2"', "commas only"),
    ("managers list", "endpoint = https://127.0.0.1:1 ; comment", "comment after a value with #"),
    ("managers list", "endpoint = [https://127.0.0.1:1]", "expected an endpoint"),
    ("managers list --endpoint https://127.0.0.1:1", "authority = ~/ca.pem", "not expanded"),
    ("worker", "secrets = /srv/s# note", "a space before the #"),
    ("worker --check --dir w", "memory = 4G", "memory"),
    ("worker --check --dir w", "zone = a rack", "not a valid zone"),
    ("worker --check --dir w", "attribute = room=a // old", "comment after a value with #"),
    ("worker --check --dir w", "attribute = rack=7;", "remove the ;"),
    ("worker --check --dir w", "allow-host-paths = /srv:RO", "/srv:RO"),
])
def test_a_bad_setting_is_refused_with_its_line(cais, tmp_path, command, line, error):
    (tmp_path / "my.conf").write_text(f"# Settings\n{line}\n")
    done = cais(f"{command} --config my.conf")
    assert done.returncode == 2 and "my.conf:2: " in done.stderr and error in done.stderr, done.stderr


def test_version_with_a_directory_suggests_the_check_flag(cais):
    done = cais("version --dir .")
    assert done.returncode == 0 and "--check" in done.stderr
