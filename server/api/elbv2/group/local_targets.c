#include "server/api/elbv2/group/local_targets.h"

#include "proto/codec/problem.h"
#include "proto/elbv2.pb-c.h"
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
