/*
 * Before LEVEL_VERIFIED_TLS, an smtp:// server without a login was not verified. It may have no TLS
 * or a private CA, so the migration sets smtp-insecure, which `cais doctor` reports.
 */
#pragma once

#include "server/api/operator/doctor/upgrade.h"

int keep_unverified_mail(struct apply *a);
int find_unverified_mail(struct upgrade_search *search);
