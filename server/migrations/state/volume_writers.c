#include "server/migrations/state/volume_writers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/application_autoscaling/tables.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tag_list.h"
#include "server/api/operator/doctor/api.h"
#include "server/api/volumes/tables_write.h"
#include "server/api/volumes/users.h"
#include "server/model/task/provider.h"

enum treatment {
    UNCHANGED, /* It was held already, and stopped its old task first. */
    HELD,
    HELD_READER,
    TAGGED_PREFER,
    TAGGED_SHARE,
    TAGGED_ANY,
    UNTAGGED_DAEMON,
    ON_FARGATE,
};

/* A service that would become the sole writer of shared volumes, or may meet one, or only reads. */
struct writer {
    uint64_t seq;
    enum treatment alone, with_others;
    bool has_others, has_volumes;
};

/* One writer's use of one volume. */
struct use {
    char *key; /* CLUSTER/VOLUME */
    size_t writer_index;
    bool is_daemon;
};

struct survey {
    struct txn *txn;
    const State__Settings *settings; /* At the old level. */
    struct writer *writers;
    struct use *uses;
    size_t writer_count, use_count;
};

static void survey_fini_scoped(struct survey *survey)
{
    for (size_t i = 0; i < survey->use_count; i++)
        free(survey->uses[i].key);
    free(survey->uses);
    free(survey->writers);
}

static enum treatment treatment_of(const struct writer *writer)
{
    return writer->has_others ? writer->with_others : writer->alone;
}

/* ---- the tasks on a volume */

typedef int user_visitor(void *context, struct txn *txn, Volume__Copy *copy,
                         const struct volume_user *user);

/* Visit the wanted tasks that write to a volume. */
static int visit_writers(struct txn *txn, uint64_t cluster_seq, const char *name,
                         user_visitor *visit, void *context)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(scan_fini) struct scan scan = {0};
    Volume__Copy *copy;
    int r = table_volume_by_name(txn, cluster_seq, name, &volume);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    scan = scan_prefix(txn, &volume_copy_table, key_number(volume->seq));
    while (scan_next(&scan, &copy)) {
        scope(volume_users_fini) struct volume_users users = {0};

        scan.error = volume_users_of_worker(txn, copy->worker_seq, &users);
        for (const struct volume_user *user = volume_users_find(&users, name); user && !scan.error;
             user = volume_users_next(&users, user))
            if (user->is_written && user->is_wanted)
                scan.error = visit(context, txn, copy, user);
    }
    return err_up(scan.error);
}

static int note_standalone(void *context, struct txn *txn, Volume__Copy *copy,
                           const struct volume_user *user)
{
    struct writer *writer = context;

    (void)txn, (void)copy;
    writer->has_others |= user->service_seq == 0;
    return 0;
}

/* ---- the survey */

static int add_uses(struct survey *survey, const State__Service *service,
                    const State__Deployment *deployment, struct writer *writer)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct mounted mounted;
    int r =
        table_task_definition(survey->txn, deployment->family, deployment->revision, &definition);

    mounted_of(definition, &mounted);
    writer->has_volumes |= mounted.count > 0;
    for (size_t i = 0; i < mounted.written_count && r == 0; i++) {
        survey->uses = mem_resize(survey->uses, survey->use_count + 1, sizeof *survey->uses);
        survey->uses[survey->use_count++] =
            (struct use){mem_format("%" PRIu64 "/%s", service->cluster_seq, mounted.names[i]),
                         survey->writer_count, daemon_requested(service->spec)};
        r = visit_writers(survey->txn, service->cluster_seq, mounted.names[i], note_standalone,
                          writer);
    }
    return r < 0 ? err_up(r) : 0;
}

/* An old task that serves until its successor is healthy would be stopped at once. */
static bool awaits_successor(const State__Service *service, const State__Deployment *deployment)
{
    return deployment->seq != service->primary_deployment_seq && deployment->running_count > 0 &&
           service->minimum_healthy_percent > 0;
}

static void choose_treatments(const struct survey *survey, const State__Service *service,
                              struct writer *writer)
{
    const bool was_held = policy_of_service(survey->settings, service) == VOLUMES_HOLD;
    const bool stopped_first =
        service->maximum_percent <= 100 || service_tags_of(service->spec).exclusive;

    writer->alone = was_held && stopped_first ? UNCHANGED : HELD;
    writer->with_others = was_held ? TAGGED_SHARE : TAGGED_PREFER;
    if (service_is_fargate(service->spec))
        writer->alone = writer->with_others = ON_FARGATE;
}

static void add_writer(struct survey *survey, struct writer writer)
{
    survey->writers = mem_resize(survey->writers, survey->writer_count + 1, sizeof writer);
    survey->writers[survey->writer_count++] = writer;
}

static bool is_new_held_reader(const State__Service *service)
{
    return service_tags_of(service->spec).volumes == VOLUMES_DEFAULT &&
           !daemon_requested(service->spec) && !service_is_fargate(service->spec);
}

static int add_service(void *context, const State__Service *service)
{
    struct survey *survey = context;
    const struct service_tags tags = service_tags_of(service->spec);
    const size_t first_use = survey->use_count;
    scope(scan_fini) struct scan scan =
        scan_prefix(survey->txn, &ecs_deployment_table, key_number(service->seq));
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    struct writer writer = {.seq = service->seq};
    const State__Deployment *deployment;
    int r;

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE || !service->spec ||
        tags.members || tags.volumes == VOLUMES_PREFER || tags.volumes == VOLUMES_ANY)
        return WALK_CONTINUE;
    while (scan_next(&scan, &deployment)) {
        writer.has_others |= awaits_successor(service, deployment);
        scan.error = add_uses(survey, service, deployment, &writer);
    }
    if (survey->use_count == first_use && writer.has_volumes && is_new_held_reader(service))
        add_writer(survey, (struct writer){.seq = service->seq, .alone = HELD_READER});
    if (scan.error < 0 || survey->use_count == first_use)
        return err_up(scan.error);
    if (daemon_requested(service->spec)) {
        add_writer(survey, (struct writer){service->seq, .alone = UNTAGGED_DAEMON,
                                           .with_others = TAGGED_ANY});
        return WALK_CONTINUE;
    }
    r = table_get(survey->txn, &scaling_table, key_number(service->seq), &scaling);
    if (r < 0)
        return err_up(r);
    writer.has_others |= service->desired_count > 1 || writers_overlap(service->spec) ||
                         (scaling && scaling->max_capacity > 1);
    choose_treatments(survey, service, &writer);
    add_writer(survey, writer);
    return WALK_CONTINUE;
}

static int compare_uses(const void *left, const void *right)
{
    const struct use *a = left, *b = right;
    int order = strcmp(a->key, b->key) ?: a->is_daemon - b->is_daemon;

    return order ?: (a->writer_index > b->writer_index) - (a->writer_index < b->writer_index);
}

/* Services without tasks count too, since they may be started together again. Daemons are sorted
 * last, and leave the other writer as it is. */
static int survey_services(struct survey *survey)
{
    int r = table_services(survey->txn, 0, 0, add_service, survey);

    if (r < 0 || survey->use_count == 0)
        return err_up(r);
    qsort(survey->uses, survey->use_count, sizeof *survey->uses, compare_uses);
    for (const struct use *first = survey->uses, *use = first + 1;
         use < survey->uses + survey->use_count; use++) {
        if (strcmp(use->key, first->key) != 0)
            first = use;
        if (use->writer_index == first->writer_index || first->is_daemon)
            continue;
        survey->writers[use->writer_index].has_others = true;
        survey->writers[first->writer_index].has_others |= !use->is_daemon;
    }
    return 0;
}

/* ---- the migration */

struct settling {
    struct apply *a;
    const State__Service *service;
};

static int mark_used(void *context, struct txn *txn, Volume__Copy *copy,
                     const struct volume_user *user)
{
    const struct settling *settling = context;

    (void)txn;
    if (user->service_seq != settling->service->seq)
        return 0;
    copy->used_ms = settling->a->now_ms;
    text_set(&copy->service, settling->service->name);
    return err_up(volume_copy_put(settling->a, copy));
}

static int count_copies(struct txn *txn, uint64_t cluster_seq, const char *name, size_t *out)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(scan_fini) struct scan scan = {0};
    const Volume__Copy *copy;
    int r = table_volume_by_name(txn, cluster_seq, name, &volume);

    *out = 0;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    scan = scan_prefix(txn, &volume_copy_table, key_number(volume->seq));
    while (scan_next(&scan, &copy))
        *out += copy_is_usable(copy);
    return err_up(scan.error);
}

/* A service is held by the copy that it used last. Its task may run on an older one, if it has
 * returned with its worker and outlasted its replacement. */
static int hold_where_it_runs(struct apply *a, const State__Service *service)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct mounted mounted;
    int r = table_service_definition(a->txn, service, &definition);

    mounted_of(definition, &mounted);
    for (size_t i = 0; i < mounted.written_count && r == 0; i++) {
        size_t count;

        r = count_copies(a->txn, service->cluster_seq, mounted.names[i], &count);
        if (r == 0 && count > 1)
            r = visit_writers(a->txn, service->cluster_seq, mounted.names[i], mark_used,
                              &(struct settling){a, service});
    }
    apply_changed(a, CHANGE_SERVICE, service->seq);
    return r < 0 ? err_up(r) : 0;
}

static int add_tag(struct apply *a, struct loaded *service, const char *value)
{
    Ecs__Tag tag = ECS__TAG__INIT;

    tag.key = (char *)VOLUMES_TAG;
    tag.value = (char *)value;
    tag_list_put(tag_list_of(&service->service->spec->base), &tag, TAGS_IN_PLACE);
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %.64s) has been given the tag " VOLUMES_TAG "=%s, because several "
                   "tasks could write to its volumes before the upgrade.",
                   service->service->name, value)));
}

static int treat(struct apply *a, const struct writer *writer)
{
    const enum treatment treatment = treatment_of(writer);
    struct loaded *service;
    int r = load_service(a, writer->seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (treatment == TAGGED_PREFER || treatment == TAGGED_SHARE)
        return err_up(add_tag(a, service, treatment == TAGGED_SHARE ? "share" : "prefer"));
    if (treatment == TAGGED_ANY)
        return err_up(add_tag(a, service, "any"));
    if (treatment == ON_FARGATE || treatment == UNTAGGED_DAEMON)
        return 0;
    return err_up(hold_where_it_runs(a, service->service));
}

int keep_volumes_writers(struct apply *a)
{
    scope(survey_fini) struct survey survey = {.txn = a->txn};
    int r = apply_settings(a, &survey.settings);

    if (r == 0)
        r = survey_services(&survey);
    for (size_t i = 0; i < survey.writer_count && r == 0; i++)
        r = treat(a, &survey.writers[i]);
    return err_up(r);
}

/* ---- the doctor */

static int report(const struct upgrade_search *search, enum treatment treatment)
{
    scope(survey_fini) struct survey survey = {.txn = search->render->txn,
                                               .settings = search->render->settings};
    int r = survey_services(&survey);

    for (size_t i = 0; i < survey.writer_count && r == 0; i++) {
        char *subject = NULL;

        if (treatment_of(&survey.writers[i]) == treatment)
            r = service_subject(survey.txn, survey.writers[i].seq, &subject);
        if (subject)
            upgrade_report(search, subject);
    }
    return err_up(r);
}

int find_new_sole_writers(struct upgrade_search *search)
{
    return err_up(report(search, HELD));
}

int find_held_readers(struct upgrade_search *search)
{
    return err_up(report(search, HELD_READER));
}

int find_sharing_daemons(struct upgrade_search *search)
{
    return err_up(report(search, TAGGED_ANY));
}

int find_preferring_writers(struct upgrade_search *search)
{
    return err_up(report(search, TAGGED_PREFER));
}

int find_sharing_writers(struct upgrade_search *search)
{
    return err_up(report(search, TAGGED_SHARE));
}

int find_fargate_writers(struct upgrade_search *search)
{
    return err_up(report(search, ON_FARGATE));
}
