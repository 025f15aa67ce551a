/* Secrets, configs and the project's own files, which travel as secrets
 * (docs/reference/secrets.md).
 */
#include <errno.h>
#include <sys/stat.h>

#include "server/base/base64.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/pack.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"
#include "server/cli/compose/read/variables.h"
#include "storage/files/file.h"

/* A file in the container. Its content is at `path`, or else is `text`. */
struct travelling {
    json_t *source; /* The key to blame. */
    const char *target, *path, *text;
    const char *options; /* Each starts with a comma. */
    bool is_directory;
};

static int pack(const struct travelling *file, struct buffer *out)
{
    scope(buffer_fini) struct buffer content = {0};
    int r;

    if (!file->path)
        return pack_bytes(text_bytes(file->text), out);
    if (file->is_directory)
        return pack_directory(file->path, out);
    r = file_read(file->path, (size_t)PACK_INPUT_MIB * MIB, &content);
    return r < 0 ? r : pack_bytes((struct bytes){content.base, content.len}, out);
}

static void add_file(struct compose_plan *plan, struct plan_service *service,
                     const struct travelling *file)
{
    struct project *project = plan->project;
    scope(buffer_fini) struct buffer packed = {0};
    int r = pack(file, &packed);

    if (r == -EFBIG || service->file_bytes + packed.len > (size_t)PACK_OUTPUT_MIB * MIB) {
        refuse(plan, file->source, NULL,
               "%s is too large to travel with the task: a service's files may have %d MiB, and %d "
               "MiB "
               "compressed. Put it in the image, or use a named volume",
               file->path ? file->path : "the content", PACK_INPUT_MIB, PACK_OUTPUT_MIB);
        return;
    }
    if (r < 0) {
        refuse(plan, file->source, NULL, "cannot read %s%s: %s",
               file->is_directory ? "all of " : "", file->path ? file->path : "the content",
               strerror(-r));
        return;
    }
    service->file_bytes += packed.len;
    for (size_t at = 0; at < packed.len; at += SECRET_BYTES_MAX) {
        const size_t len = packed.len - at < SECRET_BYTES_MAX ? packed.len - at : SECRET_BYTES_MAX;
        scope(buffer_fini) struct buffer text = {0};
        json_t *secret;

        base64_append((struct bytes){packed.base + at, len}, &text);
        secret = pool_pack(project, "{s:s}", "SecretBinary", buffer_text(&text));
        append_packed(service->container, "secrets", "{s:s, s:O}", "name",
                      pool_format(project, "file:%s?format:%s,part:%zu%s", file->target,
                                  file->is_directory ? "tar" : "gzip", at / SECRET_BYTES_MAX,
                                  file->options),
                      "valueFrom",
                      plan_resource(plan, KIND_SECRET, pool_digest(project, secret, 32), secret));
    }
}

json_t *plan_copy(struct compose_plan *plan, struct plan_service *service, json_t *mount,
                  const char *option)
{
    struct project *project = plan->project;
    const char *target = text_at(mount, "target"),
               *prefix = pool_format(project, SECRET_FILE_PREFIX "%s?%s", target, option);
    json_t *copy = pool_pack(project, "{s:s, s:s, s:s*, s:s}", "path",
                             path_clean(project, text_at(mount, "source")), "target", target,
                             "origin", origin_at(plan, mount, NULL), "prefix", prefix);

    append_packed(service->container, "secrets", "{s:s+, s:s}", "name", prefix, "format:archive",
                  "valueFrom", COPY_PLACEHOLDER);
    json_array_append(service->copies, copy);
    return copy;
}

void plan_travelling_mount(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    struct travelling file = {
        .source = mount, .target = text_at(mount, "target"), .path = text_at(mount, "source")};
    const bool is_writable = !value_at(mount, "read_only");
    struct stat status;

    if (stat(file.path, &status) < 0 || (!S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode))) {
        refuse(plan, mount, NULL, "%s must be a readable file or directory", file.path);
        return;
    }
    file.is_directory = S_ISDIR(status.st_mode);
    /* As in a bind mount, the owner is kept, if the task's user namespace has that id. */
    file.options =
        pool_format(plan->project, ",mode:0%o,uid:%u,gid:%u%s", status.st_mode & ACCESSPERMS,
                    status.st_uid < UINT16_MAX ? status.st_uid : 0,
                    status.st_gid < UINT16_MAX ? status.st_gid : 0, is_writable ? ",writable" : "");
    if (is_writable) {
        warn(plan, mount, NULL,
             "each task gets a copy at %s, and loses what it writes there; add :ro if it writes "
             "nothing",
             file.target);
        set_add(service->scratch_paths, file.target);
    }
    if (service->database)
        add_file(plan, service, &file);
    else
        plan_copy(plan, service, mount, is_writable ? "writable," : "");
}

static const char *take_options(struct compose_plan *plan, json_t *reference)
{
    const char *options = "";

    for (const char *const *key = (const char *[]){"mode", "uid", "gid", NULL}; *key; key++) {
        const char *value = take_text(plan, reference, *key);
        uint32_t number;

        if (value && !number_parse_u32(value, 0, UINT16_MAX, &number))
            refuse(plan, reference, *key, "must be a number from 0 to 65535");
        else if (value)
            options = pool_format(plan->project, "%s,%s:%s", options, *key, value);
    }
    return options;
}

/* `dir` is where relative targets go. */
static void plan_reference(struct compose_plan *plan, struct plan_service *service,
                           const char *section, const char *dir, json_t *reference)
{
    struct project *project = plan->project;
    const char *key = take_text(plan, reference, "source"),
               *target = take_text(plan, reference, "target");
    json_t *source = plan_definition(plan, section, key);
    const json_t *included = json_object_get(value_at(project->included_variables, section), key);
    const char *name = take_text(plan, source, "name"),
               *variable = take_text(plan, source, "environment");
    const struct travelling file = {
        .source = source,
        .target = target && *target == '/'
                      ? target
                      : pool_format(project, "%s/%s", dir, target ? target : key),
        .path = take_text(plan, source, "file"),
        .text = variable ? variable_get(project, included, variable)
                         : take_text(plan, source, "content"),
        .options = take_options(plan, reference),
    };

    take_with_note(plan, source, "labels", "these labels are not stored");
    if (take_flag(plan, source, "external")) {
        set_text(plan->external_secrets, name, origin_at(plan, source, NULL));
        append_packed(service->container, "secrets", "{s:s, s:s}", "name",
                      pool_format(project, "file:%s?part:0%s", file.target, file.options),
                      "valueFrom", name);
    } else if (file.path || file.text) {
        add_file(plan, service, &file);
    } else if (variable) {
        refuse(plan, source, "environment", "the variable %s is not set", variable);
    } else {
        refuse(plan, source, NULL, "file, environment, content or external is required");
    }
}

void plan_files(struct compose_plan *plan, struct plan_service *service)
{
    foreach_item (reference, take(plan, service->model, "secrets"))
        plan_reference(plan, service, "secrets", "/run/secrets", reference);
    plan_validate(plan, service, "secrets");
    foreach_item (reference, take(plan, service->model, "configs"))
        plan_reference(plan, service, "configs", "", reference);
    plan_validate(plan, service, "configs");
}
