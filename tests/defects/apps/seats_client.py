"""`buy` sends a different buyer for each seat to each member. `check` fails if a seat is sold twice."""
import itertools
import os
import sys
import time

from web import call

MEMBERS = [(host, int(os.environ["SEATS_PORT"])) for host in os.environ["SEATS_HOSTS"].split()]
SALES = f"{os.environ['CAIS_LAB_DIR']}/sales"


def buy():
    with open(SALES, "w", buffering=1) as file:
        for seat in itertools.count():
            for buyer, member in enumerate(MEMBERS):
                if call(member, f"/buy/{seat}/{buyer}", 2)[0] == 200:
                    file.write(f"{seat}\n")
            time.sleep(0.3)


def check():
    with open(SALES) as file:
        seats = file.read().split()
    late = {call(member, f"/buy/{seats[0]}/late", 10)[0] for member in MEMBERS}
    if len(seats) != len(set(seats)) or 200 in late:
        sys.exit("a seat was sold twice")
    if late != {409}:
        sys.exit("a member does not respond")


{"buy": buy, "check": check}[sys.argv[1]]()
