/*
 * Up to 0.4.0, a worker ran plain processes as root and let containers use all of its machine,
 * unless its settings said otherwise. It also served without a packet filter. So that an upgrade
 * stops no service, the first start of a later version writes what the worker's tasks use to
 * DIR/upgrade.conf. Those settings apply where the operator has set none.
 */
#pragma once

#include <stdbool.h>

#define KEPT_ACCESS_FILE "upgrade.conf"

/* Return whether this is the directory of an earlier release, which has not been upgraded. */
bool kept_access_is_due(const char *dir);

/* Return the kept value of `runtime`, `process-user`, `require-filter`, `overlay` or an `allow-`
 * setting, or NULL. Once the upgrade is no longer due, that of any setting. Writes nothing. The
 * caller frees the result. */
char *kept_access_value(const char *dir, const char *setting);

/* Unless the directory is upgraded already, store these lines, and mark it. Call before the
 * worker creates its database, by which an earlier release's directory is recognized. */
int kept_access_save(const char *dir, const char *lines);
