#include "server/api/elbv2/group/local_targets.h"

#include "proto/codec/problem.h"
#include "proto/elbv2.pb-c.h"
#include "server/api/elbv2/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/cidr.h"

/* Linux delivers connections for 0.0.0.0 to the machine itself. */
static bool is_local_target(const char *id)
{
    uint32_t address;

    return id && ipv4_parse(id, &address) &&
           (address >> 24 == 0 || address >> 24 == 127 || address >> 16 == (169 << 8 | 254));
}

Command__Problem *local_target_problem(const ProtobufCMessage *request)
{
    const Elbv2__RegisterTargetsRequest *registration = (const void *)request;

    if (request->descriptor != &elbv2__register_targets_request__descriptor)
        return NULL;
    for (size_t i = 0; i < registration->n_targets; i++)
        if (is_local_target(registration->targets[i]->id))
            return problem_new(COMMAND__ERROR_CODE__ERROR_VALIDATION,
                               "The IP address '%s' is a loopback or link-local address, which a "
                               "target must not have.",
                               registration->targets[i]->id);
    return NULL;
}

static void inspect_group(const State__TargetGroup *group, Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "exposure",
        "Register the program at another address of its machine, and deregister this target "
        "(docs/reference/load-balancing.md)."};
    scope(text_free) char *subject = mem_format("target group %s", group->spec->name);

    for (size_t i = 0; i < group->n_targets; i++) {
        const State__Target *target = group->targets[i];

        if (!target->worker_seq && !target->drain_until_ms && is_local_target(target->id))
            inspection_add(inspection, &kind, subject,
                           "its target %s:%u is a loopback or link-local address, where programs "
                           "may trust every caller",
                           target->id, target->port);
    }
}

int inspect_local_targets(struct txn *txn, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &target_group_table);
    const State__TargetGroup *group;

    while (scan_next(&scan, &group))
        inspect_group(group, inspection);
    return err_up(scan.error);
}
