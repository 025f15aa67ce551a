/*
 * Numeric settings of an interface in this thread's network namespace, such as
 * /proc/sys/net/ipv6/conf/eth0/accept_ra, whose group is "ipv6/conf".
 */
#pragma once

#include <stdbool.h>

/* False also if there is no such setting. */
bool sysctl_is(const char *group, const char *device, const char *name, int value);

/* Writes only if the value differs, since a write may wait for the lock that the kernel holds while
 * any interface is made or removed. Fine if there is no such setting, as in a kernel without
 * IPv6. */
int sysctl_set(const char *group, const char *device, const char *name, int value);

/* As sysctl_set(), but a greater value stays. */
int sysctl_raise(const char *group, const char *device, const char *name, int least);
