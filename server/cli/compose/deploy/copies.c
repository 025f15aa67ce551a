#include "server/cli/compose/deploy/copies.h"

#include <errno.h>
#include <fts.h>
#include <sys/mman.h>

#include "proto/limits/secrets.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/deploy/store.h"
#include "server/cli/compose/plan/pack.h"
#include "server/cli/reply.h"
#include "server/sigv4/canonical.h"
#include "server/system/clock.h"
#include "server/system/tar.h"
#include "storage/files/file.h"

enum {
    COPY_MAX_MIB = 1024,
    COPY_MAX_ENTRIES = 200000,
    COPY_ENTRY_BYTES = 4096, /* What an entry takes on the worker, besides its content. */
    COPY_DIGEST_DIGITS = 20,
};

/* ---- reading */

struct copy_walk {
    const struct compose_plan *plan;
    const json_t *copy;
    uint64_t bytes, entries;
    struct buffer hashes;
    int fd; /* Receives the archive. */
};

static bool is_too_large(const struct copy_walk *walk)
{
    return walk->bytes > (uint64_t)COPY_MAX_MIB << 20 || walk->entries > COPY_MAX_ENTRIES;
}

/* A repository in a volume may be the service's data, unless it is the project's own. */
static enum tar_choice choice_for(const struct compose_plan *plan, const json_t *copy,
                                  const char *path)
{
    if (text_equals(text_at(copy, "path"), path))
        return TAR_ADD;
    if (text_ends_with(path, "/.git") &&
        (!value_at(copy, "volume") ||
         text_equals(pool_format(plan->project, "%s/.git", plan->project->dir), path)))
        return TAR_OMIT;
    return json_object_get(plan->written, path) ? TAR_ADD_WITHOUT_CHILDREN : TAR_ADD;
}

static enum tar_choice on_entry(void *context, const char *path, const struct stat *status)
{
    struct copy_walk *walk = context;

    walk->bytes += S_ISREG(status->st_mode) ? (uint64_t)status->st_size : 0;
    walk->entries++;
    return is_too_large(walk) ? TAR_STOP : choice_for(walk->plan, walk->copy, path);
}

static int hash_block(void *context, struct bytes block)
{
    canonical_hash(&((struct copy_walk *)context)->hashes, block);
    return 0;
}

static int save_block(void *context, struct bytes block)
{
    return file_write_all(((struct copy_walk *)context)->fd, block);
}

/* Write the archive to walk->fd or, if that is -1, hash it without times. */
static void read_copy(struct copy_walk *walk)
{
    const char *path = text_at(walk->copy, "path"), *origin = text_at(walk->copy, "origin");
    scope(text_free) char *problem = tar_pack(&(struct tar_source){
        .path = path,
        .name = SECRET_FILE_ENTRY,
        .follows_link = true,
        .omits_times = walk->fd < 0,
        .compresses = walk->fd >= 0,
        .id_max = UINT16_MAX - 1, /* A task's user namespace has no others. */
        .choose = on_entry,
        .write = walk->fd < 0 ? hash_block : save_block,
        .context = walk,
    });

    if (is_too_large(walk))
        project_error(walk->plan->project, origin,
                      "%s is too large to be copied: it may have %d MiB and %d entries. Mount a "
                      "named volume and copy the files into it, or a path on the worker",
                      path, COPY_MAX_MIB, COPY_MAX_ENTRIES);
    else if (problem)
        project_error(walk->plan->project, origin, "%s", problem);
}

/* Return the copy's `digest`, its unpacked `size`, and the time `readMs` of reading it. */
static json_t *survey(struct deploy *deploy, const json_t *copy)
{
    json_t *known = ensure_object(deploy->surveys, text_at(copy, "path"));
    struct copy_walk walk = {.plan = deploy->plan, .copy = copy, .fd = -1};

    if (value_at(known, "digest") || project_failed(deploy->project))
        return known;
    json_object_set_new(known, "readMs", json_integer((json_int_t)clock_wall_ms()));
    read_copy(&walk);
    json_object_set_new(known, "size",
                        json_integer((json_int_t)(walk.bytes + walk.entries * COPY_ENTRY_BYTES)));
    set_text(known, "digest",
             pool_digest(deploy->project,
                         pool_pack(deploy->project, "s", buffer_text(&walk.hashes)), 64));
    buffer_fini(&walk.hashes);
    return known;
}

/* ---- what the cluster has */

/* A worker reports a new volume only some seconds after its task has started. */
static bool is_filled(const struct deploy *deploy, const json_t *copy)
{
    static const char *const others[] = {"claimed", "superseded", "removing", NULL};
    const char *state = text_at(copy, "state");

    foreach_item (user, value_at(copy, "users")) {
        const json_t *service = json_object_get(deploy->services, text_at(user, "service"));

        if (reply_number(value_at(service, "deployments.0"), "runningCount") > 0)
            return true;
    }
    return state && !text_in_list(state, others);
}

/* Return a worker's copy of the volume if a task has filled it, or NULL. `name` may be NULL. */
static const json_t *filled_volume(const struct deploy *deploy, json_t *volumes, const char *name)
{
    foreach_item (copy, name ? value_at(array_find(volumes, "name", name), "copies") : NULL)
        if (is_filled(deploy, copy))
            return copy;
    return NULL;
}

/* Return the entries of `secrets` that a described definition has for the same mount. */
static json_t *earlier_entries(struct project *project, const json_t *earlier, const json_t *copy)
{
    const json_t *container = value_at(earlier, "taskDefinition.containerDefinitions.0");
    const char *start = pool_format(project, "%slabel:", text_at(copy, "prefix"));
    const json_t *point =
        array_find(value_at(container, "mountPoints"), "containerPath", text_at(copy, "target"));
    json_t *entries = pool_pack(project, "[]");

    if (value_at(copy, "volume") &&
        !json_equal(value_at(copy, "volume"), value_at(point, "sourceVolume")))
        return entries;
    foreach_item (entry, value_at(container, "secrets")) {
        const char *name = text_at(entry, "name");

        if (name && text_starts_with(name, start))
            json_array_append(entries, entry);
    }
    return entries;
}

/* Return what follows "label:" in those entries, DIGEST-READ_MS and other options, or "". */
static const char *label_of(const json_t *entries, const json_t *copy)
{
    const char *name = text_at(entries, "0.name");

    return name ? name + strlen(text_at(copy, "prefix")) + strlen("label:") : "";
}

/* Return whether the local files are read. Each new worker of a global service needs a seed. */
static bool is_read(const struct deploy *deploy, const struct plan_service *service,
                    const json_t *copy, json_t *volumes, const json_t *entries)
{
    if (!value_at(copy, "volume"))
        return true;
    if (!filled_volume(deploy, volumes, text_at(copy, "volume")) ||
        (service->is_daemon && json_array_size(entries) == 0))
        return access(text_at(copy, "path"), F_OK) == 0 || errno != ENOENT;
    return false;
}

/* ---- checks */

/* Return the number of files that have changed since then, and one of them. */
static size_t find_changes(const struct compose_plan *plan, const json_t *copy, uint64_t since_ms,
                           const char **out_path)
{
    FTS *tree = fts_open((char *[]){(char *)text_at(copy, "path"), NULL},
                         FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    size_t count = 0, seen = 0;

    if (!tree)
        return 0;
    for (FTSENT *file; seen++ < 2 * (size_t)COPY_MAX_ENTRIES && (file = fts_read(tree));) {
        const struct timespec *time = &file->fts_statp->st_ctim;

        if (file->fts_info == FTS_D && choice_for(plan, copy, file->fts_path) != TAR_ADD)
            fts_set(tree, file, FTS_SKIP);
        else if ((file->fts_info == FTS_F || file->fts_info == FTS_SL) &&
                 (uint64_t)time->tv_sec * 1000 + (uint64_t)time->tv_nsec / 1000000 > since_ms &&
                 count++ == 0)
            *out_path = pool_format(plan->project, "%s", file->fts_path);
    }
    fts_close(tree);
    return count;
}

static const char *shell_word(struct project *project, const char *text)
{
    scope(buffer_fini) struct buffer word = {0};

    if (!strpbrk(text, " \t\n!\"#$&'()*;<>?[\\]^`{|}~"))
        return text;
    for (; *text; text++)
        buffer_append_format(&word, *text == '\'' ? "'\\'%c" : "%c", *text);
    return pool_format(project, "'%s'", buffer_text(&word));
}

/* The advice names one file, because the whole directory could replace newer data. */
static void warn_of_changes(struct deploy *deploy, const struct plan_service *service,
                            const json_t *copy, const json_t *filled, const char *label)
{
    struct project *project = deploy->project;
    const char *read_ms = strchr(label, '-'), *path = NULL;
    const uint64_t since_ms =
        read_ms ? number_prefix(read_ms + 1)
                : (uint64_t)(json_number_value(value_at(filled, "createdAt")) * 1000);
    const size_t count = find_changes(deploy->plan, copy, since_ms, &path);

    if (count == 0)
        return;
    project_warn(
        project, text_at(copy, "origin"),
        "%zu local %s be newer than the volume %s, which is filled only once. To bring a file "
        "over, run `cais compose cp -a %s %s`. If the service only reads the directory, add :ro, "
        "and every change is deployed",
        count, count == 1 ? "file may" : "files may", text_at(copy, "volume"),
        shell_word(project, path),
        shell_word(project, pool_format(project, "%s:%s%s", service->name, text_at(copy, "target"),
                                        path + strlen(text_at(copy, "path")))));
}

static void check_copy(struct deploy *deploy, const struct plan_service *service,
                       const json_t *copy, json_t *volumes, const json_t *earlier)
{
    const json_t *entries = earlier_entries(deploy->project, earlier, copy),
                 *filled = filled_volume(deploy, volumes, text_at(copy, "volume"));

    if (is_read(deploy, service, copy, volumes, entries))
        survey(deploy, copy);
    if (filled && json_is_true(value_at(copy, "writes")))
        warn_of_changes(deploy, service, copy, filled, label_of(entries, copy));
    if (!filled && filled_volume(deploy, volumes, text_at(copy, "outerVolume")))
        project_warn(deploy->project, text_at(copy, "origin"),
                     "%s becomes a volume of its own, which hides what was written there so far. "
                     "That stays in the volume %s, and returns if you remove this mount",
                     text_at(copy, "path"), text_at(copy, "outerVolume"));
}

void copies_check(struct deploy *deploy)
{
    json_t *volumes = NULL;

    foreach_service (service, deploy->plan) {
        const json_t *earlier;

        if (json_array_size(service->copies) == 0)
            continue;
        volumes = volumes ? volumes : volumes_list(deploy);
        earlier = definition_current(deploy, service);
        foreach_item (copy, service->copies)
            check_copy(deploy, service, copy, volumes, earlier);
    }
}

/* ---- attaching */

/* What a task's secrets still have space for. */
struct copy_budget {
    int64_t packed_bytes, unpacked_bytes;
};

static json_t *as_secrets(struct deploy *deploy, const char *name, struct bytes archive)
{
    struct project *project = deploy->project;
    json_t *entries = pool_pack(project, "[]");

    for (size_t at = 0; at < archive.len; at += LIMIT_SECRET_BYTES) {
        const size_t left = archive.len - at;
        scope(buffer_fini) struct buffer text = {0};

        base64_append((struct bytes){(const char *)archive.base + at,
                                     left < LIMIT_SECRET_BYTES ? left : LIMIT_SECRET_BYTES},
                      &text);
        json_array_append_new(
            entries,
            json_pack("{s:o, s:s?}", "name",
                      json_sprintf("%s,format:archive,part:%zu", name, at / LIMIT_SECRET_BYTES),
                      "valueFrom",
                      secret_ensure(deploy, pool_pack(project, "{s:s}", "SecretBinary",
                                                      buffer_text(&text)))));
    }
    return entries;
}

/* Store the copy, and return its entries of `secrets`, whose names start with `name`. */
static json_t *upload(struct deploy *deploy, const json_t *copy, const char *name,
                      struct copy_budget *budget)
{
    scope(file_fclose) FILE *file = tmpfile();
    struct copy_walk walk = {.plan = deploy->plan, .copy = copy, .fd = file ? fileno(file) : -1};
    const json_int_t size = reply_number(survey(deploy, copy), "size");
    json_t *entries;
    size_t len;
    void *archive;

    if (!file)
        return project_error(deploy->project, NULL, "cannot create a temporary file: %s",
                             strerror(errno));
    read_copy(&walk);
    if (project_failed(deploy->project))
        return NULL;
    len = (size_t)lseek(walk.fd, 0, SEEK_CUR);
    archive = mmap(NULL, len, PROT_READ, MAP_PRIVATE, walk.fd, 0);
    if (archive == MAP_FAILED)
        return project_error(deploy->project, text_at(copy, "origin"), "%s", strerror(errno));
    if ((int64_t)len <= budget->packed_bytes && size <= budget->unpacked_bytes) {
        budget->packed_bytes -= (int64_t)len;
        budget->unpacked_bytes -= size;
        entries = as_secrets(deploy, name, (struct bytes){archive, len});
    } else {
        deploy_report(text_at(copy, "path"), "uploading");
        entries = pool_pack(deploy->project, "[{s:s+, s:s?}]", "name", name, ",format:image",
                            "valueFrom", store_directory(deploy, (struct bytes){archive, len}));
    }
    munmap(archive, len);
    return entries;
}

/* The salt keeps those who see a definition from guessing a password in the files. */
static const char *salted_digest(struct deploy *deploy, const json_t *copy)
{
    return pool_digest(deploy->project,
                       pool_pack(deploy->project, "[s?, s?]", deploy->salt,
                                 text_at(survey(deploy, copy), "digest")),
                       COPY_DIGEST_DIGITS);
}

/* Return the entries that can stay, after charging them to the budget, or NULL. The size of a last
 * part is not known, but a task may have twice the budget. */
static json_t *kept_entries(struct deploy *deploy, const struct plan_service *service,
                            const json_t *copy, json_t *volumes, const json_t *earlier,
                            struct copy_budget *budget)
{
    json_t *entries = earlier_entries(deploy->project, earlier, copy);
    const bool reads = is_read(deploy, service, copy, volumes, entries);

    if (reads && !text_starts_with(label_of(entries, copy), salted_digest(deploy, copy)))
        return NULL;
    if (strstr(label_of(entries, copy), "format:archive")) {
        budget->packed_bytes -= (int64_t)(json_array_size(entries) - 1) * LIMIT_SECRET_BYTES;
        budget->unpacked_bytes -= reads ? reply_number(survey(deploy, copy), "size") : 0;
    }
    return entries;
}

void copies_attach(struct deploy *deploy, const struct plan_service *service, const json_t *earlier,
                   json_t *request)
{
    struct project *project = deploy->project;
    json_t *container = value_at(request, "containerDefinitions.0"),
           *secrets = pool_pack(project, "[]"), *kept = pool_pack(project, "{}"),
           *volumes = volumes_list(deploy);
    struct copy_budget budget = {((int64_t)PACK_OUTPUT_MIB << 20) - (int64_t)service->file_bytes,
                                 (int64_t)PACK_INPUT_MIB << 20};

    foreach_item (secret, value_at(container, "secrets"))
        if (!text_equals(text_at(secret, "valueFrom"), COPY_PLACEHOLDER))
            json_array_append(secrets, secret);
    foreach_item (copy, service->copies)
        json_object_set(kept, text_at(copy, "target"),
                        kept_entries(deploy, service, copy, volumes, earlier, &budget));
    foreach_item (copy, service->copies) {
        json_t *entries = json_object_get(kept, text_at(copy, "target"));

        if (!entries && !project_failed(project))
            entries = upload(deploy, copy,
                             pool_format(project, "%slabel:%s-%lld", text_at(copy, "prefix"),
                                         salted_digest(deploy, copy),
                                         reply_number(survey(deploy, copy), "readMs")),
                             &budget);
        json_array_extend(secrets, entries);
    }
    json_object_set(container, "secrets", secrets);
}
