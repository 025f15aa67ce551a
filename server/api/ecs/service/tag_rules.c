#include "server/api/ecs/service/tag_rules.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/exclusive.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/ecs/tables.h"
#include "server/api/volumes/policy.h"
#include "server/base/text.h"
#include "server/model/network/virtual_address.h"
#include "server/model/task/provider.h"
#include "server/model/task/service_tags.h"
#include "server/model/task/task_network.h"

enum { MEMBERS_NAME_CHARS = 58 }; /* NAME-4999 must be one DNS label. */

static const char *find_deployment_conflict(const Ecs__CreateServiceRequest *spec)
{
    if (service_is_external(spec) || service_is_code_deploy(spec))
        return "needs the ECS deployment controller";
    if (writers_overlap(spec))
        return "needs the ROLLING deployment strategy, because the others run two revisions at "
               "once";
    return NULL;
}

/* Return what is wrong with a service that has cais:exclusive or cais:members, or NULL. */
static const char *find_conflict(const Ecs__CreateServiceRequest *spec,
                                 const struct service_tags *tags)
{
    if (tags->lost_after_ms)
        return "cannot be combined with cais:lost-after: use cais:exclusive and cais:lease to set "
               "how long a silent worker's task is waited for";
    if (daemon_requested(spec))
        return "needs the REPLICA scheduling strategy";
    return find_deployment_conflict(spec);
}

bool tag_rules_admit_exclusive(const Ecs__CreateServiceRequest *spec)
{
    const struct service_tags tags = service_tags_of(spec);

    return !find_conflict(spec, &tags);
}

int tag_rules_check(struct apply *a, const Ecs__CreateServiceRequest *spec)
{
    const struct service_tags tags = service_tags_of(spec);
    const char *tag = tags.failover_ms ? "failover-after"
                      : tags.exclusive ? "exclusive"
                                       : "members";
    const char *conflict = tags.exclusive || tags.members ? find_conflict(spec, &tags) : NULL;

    if (tags.lease_ms && !tags.exclusive) {
        tag = "lease";
        conflict = "needs the tag cais:exclusive=on";
    } else if (tags.members && spec->service_name &&
               strlen(spec->service_name) > MEMBERS_NAME_CHARS) {
        tag = "members";
        conflict = "needs a service name of at most 58 characters";
    } else if (tags.volumes != VOLUMES_DEFAULT && tags.volumes != VOLUMES_ANY &&
               daemon_requested(spec)) {
        tag = "volumes";
        conflict = "must be any for a DAEMON service";
    } else if (tags.virtual_address && !conflict) {
        tag = "virtual-address";
        conflict = find_deployment_conflict(spec);
    }
    return conflict ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                   "The tag cais:%s %s.", tag, conflict)
                    : 0;
}

int tag_rules_check_new(struct apply *a, const Ecs__CreateServiceRequest *spec)
{
    size_t count = 0;
    int r = service_tags_of(spec).virtual_address ? txn_count(a->txn, TABLE_VIRTUAL_SERVICE, &count)
                                                  : 0;

    if (r < 0)
        return err_up(r);
    if (count >= VIRTUAL_SERVICES_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The tag cais:virtual-address can be on for at most %d services.",
                            VIRTUAL_SERVICES_MAX);
    return out_up(tag_rules_check(a, spec));
}

/* A Fargate worker has one directory of each name for the tasks of all clusters. To send tasks to
 * their volumes there would make the services of different clusters meet on the same data. */
int tag_rules_check_capacity(struct apply *a, const Ecs__CreateServiceRequest *spec,
                             const State__TaskDefinition *definition)
{
    const struct service_tags tags = service_tags_of(spec);
    const char *conflict = NULL;
    struct mounted mounted;

    if (tags.virtual_address && definition && definition->spec &&
        !task_has_address(definition->spec))
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "The tag cais:virtual-address needs a task definition with the network mode awsvpc.");
    if (!service_is_fargate(spec))
        return 0;
    mounted_of(definition, &mounted);
    if (tags.volumes == VOLUMES_HOLD || tags.volumes == VOLUMES_PREFER)
        conflict = "cais:volumes must be any";
    else if (tags.failover_ms)
        conflict = FAILOVER_TAG " has no effect";
    else if (tags.members && mounted.written_count > 0)
        conflict = "cais:members cannot give members their own volumes";
    if (!conflict)
        return 0;
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "The tag %s on Fargate, whose workers serve every cluster. Run the service "
                        "on the cluster's own workers, for example with the launch type EC2.",
                        conflict);
}

static uint32_t level_of(size_t count, Ecs__Tag *const *tags)
{
    for (size_t i = 0; i < count; i++)
        if (text_equals(tags[i]->key, FAILOVER_TAG))
            return LEVEL_ONE_WRITER;
    return service_tags_of_task(count, tags).shares ? LEVEL_ONE_WRITER : 0;
}

uint32_t tag_rules_level(const ProtobufCMessage *request)
{
    const Ecs__CreateServiceRequest *creation = (const void *)request;
    const Ecs__TagResourceRequest *tagging = (const void *)request;

    if (request->descriptor == &ecs__create_service_request__descriptor)
        return level_of(creation->n_tags, creation->tags);
    if (request->descriptor == &ecs__tag_resource_request__descriptor)
        return level_of(tagging->n_tags, tagging->tags);
    return 0;
}

static int check_stored(struct apply *a, const State__Service *service)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = tag_rules_check(a, service->spec);

    if (r != 0)
        return out_up(r);
    if (tag_rules_level(&service->spec->base) && apply_is_before(a, LEVEL_ONE_WRITER))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The tag requires cluster level %d.", LEVEL_ONE_WRITER);
    r = table_service_definition(a->txn, service, &definition);
    return r < 0 ? err_up(r) : out_up(tag_rules_check_capacity(a, service->spec, definition));
}

static bool changes_writers(const struct service_tags *tags, const State__Service *before)
{
    const struct service_tags old = service_tags_of(before->spec);

    return tags->volumes != old.volumes || tags->shares != old.shares ||
           tags->members != old.members;
}

int tag_rules_check_change(struct apply *a, const State__Service *service, bool *out_needs_lease)
{
    scope(service_record_free) State__Service *before = NULL;
    const struct service_tags tags = service_tags_of(service->spec);
    bool changes_members;
    uint64_t live;
    int r = check_stored(a, service);

    if (r != 0)
        return out_up(r);
    r = table_service(a->txn, service->seq, &before);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (tags.virtual_address != service_tags_of(before->spec).virtual_address)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The tag cais:virtual-address cannot be changed, because clients keep "
                            "the address. Delete the service and create it again.");
    r = changes_writers(&tags, before) ? writers_check_service(a, service, NULL) : 0;
    if (r != 0)
        return out_up(r);
    *out_needs_lease = tags.failover_ms && tags.failover_ms != exclusive_lease_ms(before->spec);
    changes_members = tags.members != service_tags_of(before->spec).members;
    if (!changes_members &&
        (!tags.exclusive || tags.failover_ms || service_tags_of(before->spec).exclusive))
        return 0;
    r = service_live_tasks(a, service->seq, &live);
    if (r < 0 || (live == 0 && service->shifting_deployment_seq == 0))
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "The tag %s while the service has tasks or shifts traffic. Scale it to 0, "
                        "wait until its tasks have stopped, and then set the tag.",
                        changes_members ? "cais:members cannot be changed"
                                        : "cais:exclusive cannot be switched on");
}
