#include "server/worker/volumes/jobs/archive/day.h"

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"

char *archive_tag_option(const Operator__VolumeBackupPlan *plan)
{
    if (!plan->archive)
        return NULL;
    return mem_format("--tag=" ARCHIVE_TAG "%s," ARCHIVE_LABEL_TAG "%s", plan->archive,
                      plan->label ? plan->label : "");
}

char *archive_day_init(struct restic *restic, const struct step *step, const char *archive,
                       uint64_t day)
{
    const char *parent = step->order->plan->repository;
    scope(text_free) char *location =
        mem_format("%s%s%s-%02u", parent, text_ends_with(parent, "/") ? "" : "/", archive,
                   (unsigned)(day % ARCHIVE_DAYS));
    char *problem = restic_init_at(restic, step, location);

    free(restic->cache_option);
    restic->cache_option = mem_format("--cache-dir=%s/" ARCHIVE_CACHE, step->job_path);
    return problem;
}

char *snapshots_list(struct restic *restic, json_t **out)
{
    if (RESTIC_RUN(restic, "snapshots", "--no-lock", "--json") != 0)
        return steal(restic->problem);
    *out = json_loads(buffer_text(&restic->output), JSON_DECODE_ANY, NULL);
    return *out ? NULL : mem_string("restic's list of snapshots is not valid JSON");
}

/* restic asks whether there is a repository also when its server is unreachable. */
static bool says_absent(const char *errors)
{
    return strstr(errors, "unable to open config file") &&
           (strcasestr(errors, "no such file") || strcasestr(errors, "not exist") ||
            strcasestr(errors, "not found") || strstr(errors, " 404"));
}

char *archive_day_list(struct restic *restic, json_t **out)
{
    scope(text_free) char *problem = snapshots_list(restic, out);

    if (!problem || !says_absent(buffer_text(&restic->errors)))
        return steal(problem);
    *out = json_array();
    return NULL;
}

const char *snapshot_id(const json_t *snapshot)
{
    return json_string_value(json_object_get(snapshot, "id")) ?: "";
}

uint64_t snapshot_time_ms(const json_t *snapshot)
{
    const char *text = json_string_value(json_object_get(snapshot, "time"));
    int64_t time_ms;

    return text && timestamp_read(text, &time_ms) ? (uint64_t)time_ms : 0;
}

const char *snapshot_tag(const json_t *snapshot, const char *prefix)
{
    const json_t *tags = json_object_get(snapshot, "tags");

    for (size_t i = 0; i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));

        if (tag && text_starts_with(tag, prefix))
            return tag + strlen(prefix);
    }
    return "";
}
