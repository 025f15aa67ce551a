/*
 * From level 5 a shared volume holds its service, and has one writer. A service that could have
 * several writers gets the tag that keeps its behaviour, so that no task is stopped.
 */
#pragma once

#include "server/api/operator/doctor/upgrade.h"
#include "server/api/state/apply_internal.h"

/* This runs within RaiseLevel, because the scheduler must never see such a service without its
 * tag. The quota of services bounds it. */
int keep_volumes_writers(struct apply *a);

/* For upgrade_changes: the services that get each treatment. */
int find_new_sole_writers(struct upgrade_search *search);
int find_held_readers(struct upgrade_search *search);
int find_sharing_daemons(struct upgrade_search *search);
int find_preferring_writers(struct upgrade_search *search);
int find_sharing_writers(struct upgrade_search *search);
int find_fargate_writers(struct upgrade_search *search);
