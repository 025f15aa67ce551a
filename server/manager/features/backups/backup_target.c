#include "server/manager/features/backups/backup_target.h"

#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/system/program.h"
#include "server/system/rclone.h"

enum step {
    STEP_COPY,
    STEP_SYNC,
    STEP_DIGEST,
    STEP_RENAME,
    STEP_LIST,
    STEP_REMOVE,
    STEP_MAKE,
    STEP_COUNT
};
enum { STEP_ARGS = 5, ARGS_MAX = 16 };

/* The arguments before the paths. ls marks non-regular files and quotes unusual names, so that
 * neither looks like a backup. */
static const char *const directory_steps[STEP_COUNT][STEP_ARGS] = {
    [STEP_COPY] = {"cp", "--no-target-directory", "--remove-destination", "--"},
    [STEP_SYNC] = {"sync", "--"},
    [STEP_DIGEST] = {"sha256sum", "--"},
    [STEP_RENAME] = {"mv", "--force", "--no-target-directory", "--"},
    [STEP_LIST] = {"ls", "--indicator-style=file-type", "--quoting-style=c-maybe", "--"},
    [STEP_REMOVE] = {"rm", "--force", "--"},
    [STEP_MAKE] = {"mkdir", "--mode=700", "--"},
};

/* A remote has no sync step. Without --ignore-times, rclone would mistake a damaged partial file
 * from an earlier attempt for a valid copy. */
static const char *const rclone_steps[STEP_COUNT][STEP_ARGS] = {
    [STEP_COPY] = {"copyto", "--ignore-times", "--"},
    [STEP_DIGEST] = {"hashsum", "sha256", "--download", "--"},
    [STEP_RENAME] = {"moveto", "--ignore-times", "--"},
    [STEP_LIST] = {"lsf", "--files-only", "--"},
    [STEP_REMOVE] = {"deletefile", "--"},
    [STEP_MAKE] = {"mkdir", "--"},
};

/* Few retries, because the caller retries by itself and must see a failure to report it. */
static const char *const rclone_args[] = {"rclone",
                                          "--quiet",
                                          "--log-format=",
                                          "--ask-password=false",
                                          "--retries=1",
                                          "--low-level-retries=2",
                                          NULL};

bool backup_target_is_remote(const char *place)
{
    return *place != '/';
}

const char *backup_target_validate(const char *place)
{
    size_t name_len = strcspn(place, ":/");

    if (!backup_target_is_remote(place))
        return NULL;
    if (place[name_len] != ':')
        return "a directory must start with /, and an rclone remote must be NAME:PATH";
    /* An inline remote definition may contain a password, and targets are displayed and logged. */
    if (name_len == 0 || strcspn(place, ",@") < name_len || url_has_scheme(place))
        return "describe the server as a remote in rclone's configuration (rclone config), and "
               "name it here as NAME:PATH";
    return NULL;
}

/* ---- steps */

struct arg_list {
    const char *argv[ARGS_MAX];
    size_t count;
};

static void add_args(struct arg_list *arg_list, const char *const *more)
{
    while (*more)
        arg_list->argv[arg_list->count++] = *more++;
}

/* Return this process's environment without the manager's settings, which may include a token, and
 * without AWS_CA_BUNDLE, which users of Cais's API often set and which breaks S3 in Debian's
 * rclone. The caller frees only the array. */
static const char **environment_new(void)
{
    size_t count = 0;
    const char **kept;

    while (environ[count])
        count++;
    kept = mem_new_array(const char *, count + 1);
    count = 0;
    for (char **each = environ; *each; each++)
        if (!text_starts_with(*each, "CAIS_") && !text_starts_with(*each, "AWS_CA_BUNDLE="))
            kept[count++] = *each;
    return kept;
}

static bool should_continue(void *context, pid_t pid)
{
    const struct backup_target *target = context;

    (void)pid;
    return !*target->is_closing;
}

/* `other_path` and `output` may be NULL. */
static char *run(const struct backup_target *target, enum step step, const char *path,
                 const char *other_path, struct buffer *output)
{
    bool is_remote = backup_target_is_remote(target->place);
    const char *const *step_args = is_remote ? rclone_steps[step] : directory_steps[step];
    struct arg_list arg_list = {0};
    const char **environment;
    struct program program = {.argv = arg_list.argv,
                              .timeout_ms = target->timeout_ms,
                              .is_foreign = true,
                              .should_continue = should_continue,
                              .context = (void *)(uintptr_t)target};
    char *problem = NULL;
    int r = 0;

    if (!*step_args)
        return NULL;
    if (is_remote)
        add_args(&arg_list, rclone_args);
    if (is_remote && target->rclone_config)
        add_args(&arg_list, (const char *const[]){"--config", target->rclone_config, NULL});
    add_args(&arg_list, step_args);
    add_args(&arg_list, (const char *const[]){path, other_path, NULL});
    program.environment = environment = environment_new();
    if (is_remote)
        problem = rclone_check_host_keys(target->place, target->rclone_config, environment);
    if (!problem)
        r = program_run(&program, output, &problem);
    free(environment);
    return r < 0 ? mem_format("%s: %s", arg_list.argv[0], strerror(-r)) : problem;
}

/* "NAME:" is the remote's default directory, while "NAME:/" may be its root. The caller frees the
 * result. */
static char *path_of(const struct backup_target *target, const char *name)
{
    size_t len = strlen(target->place);
    bool is_bare = backup_target_is_remote(target->place) && strcspn(target->place, ":") == len - 1;

    return mem_format("%s%s%s", target->place, is_bare || target->place[len - 1] == '/' ? "" : "/",
                      name);
}

/* ---- copying */

static char *compare(const struct backup_target *target, const char *path, const char *sha256)
{
    scope(buffer_fini) struct buffer output = {0};
    char *problem = run(target, STEP_DIGEST, path, NULL, &output);

    if (!problem && !strstr(buffer_text(&output), sha256))
        return mem_format("%s does not match the SHA-256 of the original backup", path);
    return problem;
}

char *backup_target_put(const struct backup_target *target, const State__Backup *backup)
{
    scope(text_free) char *from = mem_format("%s/%s", backup->directory, backup->name);
    scope(text_free) char *to = path_of(target, backup->name);
    scope(text_free) char *draft = mem_format("%s" BACKUP_DRAFT, to);
    char *problem = run(target, STEP_COPY, from, draft, NULL);

    if (!problem)
        problem = run(target, STEP_SYNC, draft, NULL, NULL);
    if (!problem)
        problem = compare(target, draft, backup->sha256);
    if (!problem)
        problem = run(target, STEP_RENAME, draft, to, NULL);
    if (!problem)
        return run(target, STEP_SYNC, target->place, NULL, NULL);
    /* Otherwise partial files would fill the target. */
    free(run(target, STEP_REMOVE, draft, NULL, NULL));
    return problem;
}

char *backup_target_put_file(const struct backup_target *target, const char *directory,
                             const char *name)
{
    struct backup_target local = *target;
    State__Backup file = STATE__BACKUP__INIT;
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *path = mem_format("%s/%s", directory, name), *sha256 = NULL;
    char *problem;

    local.place = "/";
    problem = run(&local, STEP_DIGEST, path, NULL, &output);
    if (problem)
        return problem;
    file.directory = (char *)directory;
    file.name = (char *)name;
    file.sha256 = sha256 = mem_format("%.64s", buffer_text(&output));
    return backup_target_put(target, &file);
}

char *backup_target_get(const struct backup_target *target, const char *name, const char *to)
{
    scope(text_free) char *from = path_of(target, name);

    return run(target, STEP_COPY, from, to, NULL);
}

char *backup_target_make(const struct backup_target *target)
{
    return run(target, STEP_MAKE, target->place, NULL, NULL);
}

/* ---- pruning */

char *backup_target_list(const struct backup_target *target, struct buffer *out)
{
    scope(text_free) char *path = path_of(target, "");

    return run(target, STEP_LIST, path, NULL, out);
}

static char *list(const struct backup_target *target, struct backup_names *out)
{
    scope(buffer_fini) struct buffer output = {0};
    char *problem = backup_target_list(target, &output);
    scope(text_free) char *lines = mem_string(buffer_text(&output));

    *out = (struct backup_names){.cluster = target->cluster, .manager = target->manager};
    for (char *rest = lines; !problem && rest;)
        backup_names_add(out, strsep(&rest, "\n"));
    return problem;
}

char *backup_target_remove(const struct backup_target *target, const char *name)
{
    scope(text_free) char *path = path_of(target, name);

    return run(target, STEP_REMOVE, path, NULL, NULL);
}

char *backup_target_prune(const struct backup_target *target, const char *newest, size_t keep,
                          struct backup_names *out)
{
    struct name_list *complete = &out->complete;
    char *problem = list(target, out);

    if (!problem && !backup_names_rank(out, newest)) {
        backup_names_fini(out);
        return mem_format("%s does not list %s, which was just copied there", target->place,
                          newest);
    }
    while (!problem && complete->count > keep) {
        problem = backup_target_remove(target, complete->names[complete->count - 1]);
        if (!problem)
            name_list_drop(complete, complete->count - 1);
    }
    for (size_t i = 0; !problem && i < out->drafts.count; i++)
        if (strcmp(out->drafts.names[i], newest) < 0)
            problem = backup_target_remove(target, out->drafts.names[i]);
    return problem;
}
