/*
 * Chooses a worker's OCI runtime: the first installed one that can start a container, or the one
 * that the operator specified.
 *
 * Runtimes are probed in the loop's thread pool (oci_probe.h) when the worker starts, and again
 * every 30 seconds while none works. Until the first result, the first runtime is used.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

struct oci_choice;

struct oci_choice_config {
    const char *dir;   /* The worker's directory. Copied. */
    const char *first; /* Absolute path of the first runtime. Copied. */
    bool is_fixed;     /* Try no other runtime. */
    /* Called when another runtime is chosen. `program` is valid until the next call. */
    void (*changed)(void *context, const char *program);
    void *context;
};

/* The caller closes the result. */
struct oci_choice *oci_choice_new(uv_loop_t *loop, const struct oci_choice_config *config);

const char *oci_choice_program(const struct oci_choice *choice);

/* Return the runtime's path if no other may be used, or else NULL. `choice` is NULL on a worker
 * without containers. */
const char *oci_choice_fixed(const struct oci_choice *choice);

/* Return why containers cannot be started, or NULL. Valid until the next loop iteration. */
const char *oci_choice_problem(const struct oci_choice *choice);

/* Close `choice`, which a later loop iteration frees. Accepts NULL. */
void oci_choice_close(struct oci_choice *choice);
