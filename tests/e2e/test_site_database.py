"""A replicated DB instance on three machines loses no acknowledged commit through real faults, and never has two primaries.

The long series has today's date as its seed. CAIS_SEED chooses another, and E2E_FAULTS its length. Use pytest -s to see the progress.
"""
import os
import time

import pytest

import site_database
import site_database_faults as kinds
import site_faults
from site_faults import Fault

pytestmark = [pytest.mark.slow, pytest.mark.skipif(site_database.missing() is not None, reason=str(site_database.missing()))]

INJECTS_FAULTS = True
SHORT = [
    Fault(kinds.power_cut, "primary", 0),
    Fault(kinds.lost_majority, "primary", 1),
    Fault(kinds.switchover, "primary", 0),
]
PLANNED = [
    Fault(kinds.nearly_full_disk, "primary", 93),
    Fault(kinds.drain, "primary", 0),
    Fault(kinds.planned_reboot, "primary", 0),
    Fault(kinds.minor_upgrade, "primary", "15.1"),
    Fault(kinds.new_parameter_group, "primary", "small"),
]


@pytest.fixture
def site(tmp_path):
    with site_database.running(tmp_path) as made:
        yield made


def test_the_short_series(site):
    site_faults.play(site, SHORT, "the short series")


def test_planned_events_cause_a_switchover(site):
    site_faults.play(site, PLANNED, "the planned events")


def test_a_replaced_machine_gets_a_member_that_votes(site):
    site_faults.play(site, [Fault(kinds.replace, "primary", 0)], "a replacement")


def test_a_seeded_series_of_database_faults(site):
    seed = int(os.environ.get("CAIS_SEED", time.strftime("%Y%m%d", time.gmtime())))
    series = site_faults.seeded(seed, int(os.environ.get("E2E_FAULTS", "30")), kinds.KINDS, kinds.ROLES)
    site_faults.play(site, series, f"the series of CAIS_SEED={seed}")
