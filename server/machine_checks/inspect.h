/*
 * The checks of `cais doctor` that run on a machine, for managers, workers and `cais setup`. They
 * add findings to an inspection, and block. Thread-safe.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/model/doctor/ports.h"

/* Check whether the machine's input chains accept the `inbound` ports. */
void inspect_firewall(Operator__Inspection *inspection);

/* Append the machine's rules, for input_rules_parse(). Return NULL, or an error message that the
 * caller frees. */
char *inspect_list_rules(struct buffer *out);

/* Connect to the `outbound` ports, and test the MTU of the paths to their hosts. */
void inspect_paths(Operator__Inspection *inspection);

/* Check the disk that holds `dir`. */
void inspect_disk(Operator__Inspection *inspection, const char *dir);

/* Run all of these, and check the limits of this process and the kernel. Then replace the ports by
 * the times of start and end. */
void inspect_machine(Operator__Inspection *inspection, const char *dir);

/* Report that the `role`, "manager" or "worker", has a flag that does not suit production. */
void inspect_report_flag(Operator__Inspection *inspection, const char *role, const char *check,
                         const char *flag, const char *text);

struct node_safety {
    bool is_encrypted;
    bool has_key_inside;     /* The node's own key is in its directory. */
    const char *key_problem; /* Why its next start could not open the directory, or NULL. */
    bool allows_faults;
};

/* Make the checks for production that managers and workers share. */
void inspect_production(Operator__Inspection *inspection, const char *role,
                        struct node_safety node);
