#include "server/api/volumes/job_ties.h"

#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/policy.h"
#include "server/base/mem.h"
#include "server/model/task/member.h"
#include "server/model/task/volume.h"

bool seq_set_has(const struct seq_set *set, uint64_t seq)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->items[i] == seq)
            return true;
    return false;
}

void seq_set_add(struct seq_set *set, uint64_t seq)
{
    if (seq_set_has(set, seq))
        return;
    set->items = mem_grow(set->items, set->count, sizeof *set->items);
    set->items[set->count++] = seq;
}

void seq_set_fini(struct seq_set *set)
{
    free(set->items);
    *set = (struct seq_set){0};
}

struct reader {
    struct txn *txn;
    const Volume__Volume *volume;
    const char *member; /* The name of the member whose volume it is, or "". */
    struct job_ties *ties;
};

/* Add the workers that have another volume, or will have it when its job is done. */
static int add_holders(const struct reader *reader, const char *name, struct seq_set *set)
{
    scope(volume_record_free) Volume__Volume *other = NULL;
    scope(scan_fini) struct scan scan = {0};
    Volume__Copy *copy;
    int r = strcmp(name, reader->volume->name) == 0
                ? TABLE_ABSENT
                : table_volume_by_name(reader->txn, reader->volume->cluster_seq, name, &other);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (other->job && other->job->target_seq) {
        seq_set_add(set, other->job->target_seq);
        return 0;
    }
    scan = scan_prefix(reader->txn, &volume_copy_table, key_number(other->seq));
    while (scan_next(&scan, &copy))
        if (copy_has_data(copy))
            seq_set_add(set, copy->worker_seq);
    return err_up(scan.error);
}

/* A volume that its service no longer mounts, or only as a cache, holds nothing. */
static int add_holding(const struct reader *reader, const State__Service *service,
                       const State__TaskDefinition *definition)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(seq_set_fini) struct seq_set found = {0};
    struct mounted mounted;
    int r = table_settings(reader->txn, &settings);

    mounted_of(definition, &mounted);
    if (r != 0 || policy_of_tasks(settings, service, &mounted) != VOLUMES_HOLD)
        return r < 0 ? err_up(r) : 0;
    if (*reader->member)
        mounted.count = mounted.written_count;
    for (size_t i = 0; i < mounted.count && r >= 0; i++) {
        scope(text_free) char *name =
            volume_stored_name(definition->spec, mounted.volumes[i], reader->member);
        scope(volume_record_free) Volume__Volume *volume = NULL;

        r = table_volume_by_name(reader->txn, reader->volume->cluster_seq, name, &volume);
        if (volume)
            seq_set_add(&found, volume->seq);
    }
    for (size_t i = 0; i < found.count && seq_set_has(&found, reader->volume->seq); i++)
        seq_set_add(&reader->ties->holding, found.items[i]);
    return r < 0 ? err_up(r) : 0;
}

static int add_companions(const struct reader *reader, const State__Service *service)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = table_service_definition(reader->txn, service, &definition);

    if (r == 0)
        r = add_holding(reader, service, definition);
    for (size_t i = 0; r == 0 && definition->spec && i < definition->spec->n_volumes; i++) {
        const Ecs__Volume *volume = definition->spec->volumes[i];
        scope(text_free) char *name = NULL;

        if (!volume_is_shared(volume) || volume_use(definition->spec, volume) == VOLUME_UNUSED)
            continue;
        name = volume_stored_name(definition->spec, volume, reader->member);
        r = add_holders(reader, name, &reader->ties->companions);
    }
    return r < 0 ? err_up(r) : 0;
}

/* Members that were scaled in keep their volumes, but do not count. */
static int add_members(const struct reader *reader, const State__Service *service)
{
    const char *name = reader->volume->name;
    int r = 0;

    for (uint32_t i = 0; i < service->desired_count && r == 0; i++) {
        scope(text_free) char *member = member_name(service->name, i);
        scope(text_free) char *other = mem_format("%.*s.%s", (int)strcspn(name, "."), name, member);

        r = add_holders(reader, other, &reader->ties->members);
    }
    return err_up(r);
}

static int add_service(const struct reader *reader, const char *name)
{
    scope(service_record_free) State__Service *service = NULL;
    int r = *name ? table_service_by_name(reader->txn, reader->volume->cluster_seq, name, &service)
                  : TABLE_ABSENT;

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE ||
        seq_set_has(&reader->ties->services, service->seq))
        return 0;
    seq_set_add(&reader->ties->services, service->seq);
    r = add_companions(reader, service);
    return err_up(r == 0 && *reader->member ? add_members(reader, service) : r);
}

static int add_services(const struct reader *reader, const struct sites *sites,
                        const struct site *site)
{
    const struct volume_user *user = NULL;
    int r = add_service(reader, site->copy->service);

    while (r == 0 && (user = site_user(sites, site, user)))
        r = add_service(reader, user->service);
    return err_up(r);
}

/* A member's volume names its service even if no task has used it yet. */
static int add_owner(const struct reader *reader)
{
    const char *dash = strrchr(reader->member, '-');
    scope(text_free) char *name =
        mem_format("%.*s", dash ? (int)(dash - reader->member) : 0, reader->member);

    return err_up(add_service(reader, name));
}

int job_ties_read(struct txn *txn, const struct sites *sites, struct job_ties *out)
{
    const char *dot = strchr(sites->volume->name, '.');
    const struct reader reader = {txn, sites->volume, dot ? dot + 1 : "", out};
    int r = add_owner(&reader);

    for (size_t i = 0; i < sites->count && r == 0; i++)
        r = add_services(&reader, sites, &sites->items[i]);
    return err_up(r);
}

void job_ties_fini(struct job_ties *ties)
{
    seq_set_fini(&ties->services);
    seq_set_fini(&ties->companions);
    seq_set_fini(&ties->holding);
    seq_set_fini(&ties->members);
}
