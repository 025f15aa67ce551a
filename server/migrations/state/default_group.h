/*
 * Finds the traffic that the default group stops at LEVEL_DEFAULT_GROUP. The migration keeps it
 * flowing with ordinary rules, and `cais doctor` names it beforehand.
 */
#pragma once

#include "server/api/operator/doctor/upgrade.h"
#include "server/api/state/apply_internal.h"

/* Steps of migrations.c. They run before store_open_default_group(), while the settings still
 * determine the default group's first rules. */
int keep_listeners_open(struct apply *a);
int keep_ports_and_mounts_open(struct apply *a);

/* Rows of describe.c. */
int find_unfiltered_workers(struct upgrade_search *search);
int find_ports_at_all_addresses(struct upgrade_search *search);
int find_unfiltered_balancers(struct upgrade_search *search);
int find_unfiltered_ports(struct upgrade_search *search);
int find_unfiltered_mounts(struct upgrade_search *search);
