/*
 * Numeric sysctl settings of an interface in this thread's network namespace. For example,
 * /proc/sys/net/ipv6/conf/eth0/accept_ra is in the group "ipv6/conf".
 */
#pragma once

#include <stdbool.h>

/* Return whether the setting exists and has this value. */
bool sysctl_is(const char *group, const char *device, const char *name, int value);

/* Write the setting only if its value differs, because a write may wait for the lock that the
 * kernel holds while any interface is created or removed. Succeeds if the setting does not exist,
 * as in a kernel without IPv6. */
int sysctl_set(const char *group, const char *device, const char *name, int value);

/* Like sysctl_set(), but keep a larger value. */
int sysctl_raise(const char *group, const char *device, const char *name, int minimum);
