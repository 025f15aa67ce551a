/*
 * The check of `cais doctor` that names the services which depend on the `allow-` defaults of
 * workers that are not upgraded yet (worker/kept_access.h). It ignores the cluster's level,
 * since workers are upgraded last.
 */
#pragma once

#include "server/model/doctor/findings.h"
#include "storage/env/env.h"

int inspect_host_access_users(struct txn *txn, Operator__Inspection *inspection);
