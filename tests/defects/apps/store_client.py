"""`write` adds keys to the store and records those that it acknowledges. `check` compares."""
import itertools
import os
import sys
import time

from web import address_of, call

STORE = address_of(os.environ["STORE_ADDRESS"])
ACKNOWLEDGED = f"{os.environ['CAIS_LAB_DIR']}/acknowledged"


def insist(path, seconds):
    deadline = time.monotonic() + seconds
    while (response := call(STORE, path))[0] != 200:
        if time.monotonic() > deadline:
            sys.exit(f"the store does not serve {path}")
        time.sleep(0.1)
    return response[1]


def write():
    with open(ACKNOWLEDGED, "w", buffering=1) as file:
        for key in itertools.count():
            insist(f"/add/{key}", 3600)
            file.write(f"{key}\n")
            time.sleep(0.05)


def check():
    with open(ACKNOWLEDGED) as file:
        acknowledged = set(file.read().split())
    if not acknowledged:
        sys.exit("nothing was acknowledged")
    keys = insist("/", 15).split()
    if lost := acknowledged - set(keys):
        sys.exit(f"{len(lost)} of {len(acknowledged)} acknowledged keys are lost")
    if len(keys) != len(set(keys)):
        sys.exit("a key was added twice")
    insist("/add/last", 15)


{"write": write, "check": check}[sys.argv[1]]()
