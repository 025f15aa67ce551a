/*
 * Says what is wrong with a volume and what to do about it, for the CLI and the console alike.
 */
#pragma once

#include "proto/operator_volumes.pb-c.h"

/* Fill in `troubles` and `hints` from the other members. */
void volume_add_advice(Operator__Volume *volume, uint64_t now_ms);

/* Return the time since `then_ms` in its largest unit, as in "40s" or "3h". The caller frees it. */
char *volume_age_text(int64_t then_ms, int64_t now_ms);

/* Return a volume as a command names it: "data", or "data --cluster shop". The caller frees it. */
char *volume_argument(const char *name, const char *cluster);
