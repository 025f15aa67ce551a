"""Applications with one planted defect each, and the plain scenario that exposes it (docs/dev/testing.md#planted-defects).

Each application has one scenario without faults in apps/. That is all that `cais lab explore` gets. The plain scenario for
a defect adds its faults, and the healthy twin is the same program without the defect."""
import collections
import json
import os
import pathlib
import shutil
import subprocess

APPS = pathlib.Path(__file__).parent / "apps"

# `symptom` is in one of the failures. `edit` plants a defect of the configuration or of a release, instead of the program.
Defect = collections.namedtuple("Defect", "app faults symptom edit", defaults=[None])


def lasting(fault, seconds=5):
    return f"{fault}; wait {seconds}s; heal"


def then_stable(faults):
    return f"{faults}; wait 1s; wait until every service stable"


POWER_CUT = then_stable(lasting("outage store", 1))
RELEASE = "deploy front runs VERSION=2 python3 -BS front.py; wait until front stable within 1min"
DEFECTS = {
    "lost-write": Defect("store", then_stable("kill one of store"), "are lost"),
    "no-sync": Defect("store", "wait 1s; " + POWER_CUT, "are lost"),
    "skips-slow-sync": Defect("store", "slow-disk store 300ms; wait 2s; " + POWER_CUT, "are lost"),
    "data-per-task": Defect("store", then_stable("deploy store"), "are lost"),
    "ignores-write-errors": Defect("store", lasting("full-disk store", 3), "are lost"),
    "stays-read-only": Defect("store", lasting("full-disk store", 3), "does not serve /add"),
    "stale-lock-file": Defect("store", "kill one of store", "does not serve"),
    "not-idempotent": Defect("store", lasting("pause store", 3), "added twice"),
    "trusts-the-clock": Defect("store", lasting("clock-behind store 1h", 2), "are lost"),
    "stops-accepting": Defect("store", lasting("no-descriptors store", 1) + "; expect every task of store answers within 3s", "answers"),
    "no-timeout": Defect("shop", lasting("pause one of back", 6), "longest gap"),
    "no-retry": Defect("shop", lasting("pause one of back", 6), "internal error"),
    "breaker-stays-open": Defect("shop", lasting("pause one of back", 6), "longest gap"),
    "short-timeout": Defect("shop", lasting("delay back 100ms"), "longest gap"),
    "stale-dns": Defect("shop", lasting("outage zone:a"), "longest gap"),
    "compares-clocks": Defect("shop", lasting("clock-ahead back 1h", 3), "internal error"),
    "ignores-sigterm": Defect("shop", RELEASE, "had to kill"),
    "crash-at-start": Defect("shop", RELEASE, "front stable", ("VERSION=2", "DEFECT=crash-at-start")),
    "only-errors": Defect("shop", "kill one of front; wait 2s", "longest gap"),
    "single-zone": Defect("shop", lasting("outage zone:a"), "longest gap", ("back count 3", "back count 3 in a")),
    "single-task": Defect("shop", lasting("pause one of front"), "longest gap", ("front count 3", "front count 1")),
    "split-brain": Defect("seats", lasting("cut all zone:b"), "sold twice"),
    "forgets-votes": Defect("seats", then_stable("deploy seats"), "sold twice"),
}


def scenario_text(name, planted, with_faults):
    defect = DEFECTS[name]
    text = (APPS / f"{defect.app}.lab").read_text().replace("# FAULTS", defect.faults if with_faults else "")
    old, new = defect.edit if defect.edit and defect.edit[0] in text else ("DEFECT=none", f"DEFECT={name}")
    return text.replace(old, new) if planted else text


def cais_lab(cais, directory, text, command, *words):
    """Runs `cais lab COMMAND` on a scenario beside a copy of the applications, and returns its JSON."""
    shutil.copytree(APPS, directory, dirs_exist_ok=True)
    (directory / "app.lab").write_text(text)
    with open(directory / "progress", "w") as progress:
        done = subprocess.run([cais, "lab", command, directory / "app.lab", "--json", *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=progress, env={**os.environ, "PATH": "/usr/bin:" + os.environ["PATH"]})
    (directory / "result.json").write_bytes(done.stdout)
    assert done.stdout, (directory / "progress").read_text()
    return json.loads(done.stdout)


def failures(report):
    return "\n".join(f"{statement['text']}: {line['text']}" for statement in report["scenarios"][0]["statements"]
                     for line in statement["said"] if line["kind"] == "failed")


def judge(name, planted, report):
    """Returns right, busy or wrong. A defect has to fail with its own symptom."""
    if report["verdict"] == "busy":
        return "busy"
    if planted:
        return "right" if report["verdict"] == "failed" and DEFECTS[name].symptom in failures(report) else "wrong"
    return "right" if report["verdict"] == "held" else "wrong"
