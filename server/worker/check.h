/*
 * Checks whether this machine can run a worker, and reports one line per requirement with a remedy
 * for anything missing. Used by `cais worker --check` and by operator requests over the network.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/model/doctor/findings.h"

/* Recommended free disk space; with less, images and logs may not fit. */
enum { CHECK_DISK_MIB = 2048 };

struct check_config {
    const char *dir;       /* The worker's directory, which need not exist yet. */
    const char *oci;       /* The only OCI runtime that may start containers; NULL for any. */
    bool containers;       /* The worker will run containers. */
    bool serves_balancers; /* The worker will serve load balancers. */
    /* Also receives, as findings, whatever the worker needs and lacks. May be NULL. */
    Operator__Inspection *inspection;
};

/* Append one line per requirement. Return false if something prevents the worker from starting.
 * Starts a test container, which takes a moment and leaves nothing behind. Thread-safe. */
bool check_machine(const struct check_config *config, struct buffer *out);

/* Append a line for each of the inbound ports that the firewall blocks. */
void check_firewall(Operator__Inspection *inspection, struct buffer *out);

/* Get the free space of the file system that holds `dir`, or will hold it. Return false and set
 * errno on failure. */
bool check_disk_free(const char *dir, uint64_t *out_mib);

/* Return NULL if containers can still be started, or else the reason, which the caller frees: the
 * OCI runtime at `oci` or skopeo is missing, or the image store is unreadable. Thread-safe. */
char *check_impaired(const char *dir, const char *oci);

/* Return whether the arguments contain --check, as in `cais worker --check [--dir DIR]
 * [--oci-runtime PROGRAM] [--runtime NAME]`. If so, check_main() runs instead of the worker. */
bool check_is_requested(int argc, char **argv);
int check_main(int argc, char **argv);
