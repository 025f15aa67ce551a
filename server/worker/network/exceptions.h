/*
 * The setting network-exceptions: protections of the network that a worker omits. The agent saves
 * it in its directory, because supervisors write rules too.
 */
#pragma once

#include <stdbool.h>

#define EXCEPTIONS_SETTING "network-exceptions"

/* Rules that name groups also admit other machines at this machine's further addresses. */
#define EXCEPTION_FURTHER_ADDRESSES "further-addresses"
/* Any container may call an NFS server from a port below 1024. */
#define EXCEPTION_NFS               "nfs"
/* The machine routes between its networks, even if it is the worker that switches forwarding on. */
#define EXCEPTION_ROUTING           "routing"

/* Return whether `list` is "none", or has only those names, separated by commas. */
bool exceptions_are_valid(const char *list);

bool exceptions_list_has(const char *list, const char *exception);

int exceptions_save(const char *dir, const char *list);

/* Return whether the saved list has the exception. */
bool exceptions_have(const char *dir, const char *exception);
