#include "server/worker/volumes/file_system_settings.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/lab_encryption.h"

enum {
    TIMEOUT_S = 30,
    TIMEOUT_MAX_S = 50, /* A container has 60 s to start, including mounting the file system. */
    ID_MAX = INT32_MAX,
};

static Supervise__FileSystem *file_system_new(void)
{
    Supervise__FileSystem *file_system = mem_new(Supervise__FileSystem);

    supervise__file_system__init(file_system);
    file_system->timeout_s = TIMEOUT_S;
    return file_system;
}

static void file_system_free(Supervise__FileSystem *file_system)
{
    if (file_system)
        supervise__file_system__free_unpacked(file_system, NULL);
}
SCOPED(Supervise__FileSystem *, file_system_free);

static Supervise__User *user_copy(const Supervise__User *user)
{
    return user ? (Supervise__User *)message_copy(&user->base) : NULL;
}

/* ---- parsing */

/* Cut the next word off *rest and trim its spaces. Returns "" if there is none. */
static const char *next_word(char **rest, const char *separator)
{
    char *word = strsep(rest, separator), *end;

    if (!word)
        return "";
    word += strspn(word, " \t");
    for (end = word + strlen(word); end > word && isblank((unsigned char)end[-1]); end--)
        end[-1] = '\0';
    return word;
}

/* Return what follows "NAME=" in an option, or NULL if it is another option. */
static const char *value_of(const char *option, const char *name)
{
    size_t len = strlen(name);

    return strncmp(option, name, len) == 0 && option[len] == '=' ? option + len + 1 : NULL;
}

/* Parse a number up to `max_value` that is followed by `end`. */
static bool parse_number(const char *text, int base, char end, uint32_t max_value, uint32_t *out)
{
    char *after;
    unsigned long long number = strtoull(text, &after, base);

    if (!isdigit((unsigned char)*text) || *after != end || number > max_value)
        return false;
    *out = (uint32_t)number;
    return true;
}

static char *set_user(const char *option, const char *text, Supervise__User **out)
{
    Supervise__User user = SUPERVISE__USER__INIT;

    if (!parse_number(text, 10, ':', ID_MAX, &user.uid) ||
        !parse_number(strchr(text, ':') + 1, 10, '\0', ID_MAX, &user.gid))
        return mem_format("\"%s\" needs two numbers, such as 1000:1000", option);
    free(*out);
    *out = user_copy(&user);
    return NULL;
}

/* Return the normalized path, without a trailing slash except for "/". Returns NULL if it is not
 * absolute or contains "..". The caller frees the result. */
static char *absolute_path(const char *text)
{
    scope(text_free) char *path = *text == '/' ? efs_path_normalize(text) : NULL;

    return path ? mem_string(*path ? path : "/") : NULL;
}

static char *check_id(const char *id, const char *prefix)
{
    if (efs_id_is_valid(id, prefix))
        return NULL;
    return mem_format(
        "\"%s\" must be %s followed by letters, digits, - and _, with at most %d characters", id,
        prefix, EFS_ID_CHARS);
}

/* ---- file systems */

static char *set_source(Supervise__FileSystem *file_system, const char *text)
{
    char *directory = absolute_path(text);
    const char *export = strstr(text, ":/");

    if (directory) {
        file_system->source = directory;
        file_system->mount_point = mem_string(directory);
    } else if (export && export[2] != '/' && (isalnum((unsigned char)*text) || *text == '[')) {
        file_system->source = mem_string(text);
        file_system->options = mem_string("retry=0"); /* The service does the retrying. */
    } else if (strcmp(file_system->id, EFS_POOL) == 0) {
        return mem_format("\"%s\" is neither HOST:/EXPORT nor an absolute path", text);
    } else {
        return mem_format(
            "\"%s\" is neither HOST:/EXPORT nor an absolute path: write %s=HOST:/EXPORT "
            "or %s=/DIRECTORY",
            text, file_system->id, file_system->id);
    }
    return NULL;
}

static char *set_mount_point(Supervise__FileSystem *file_system, const char *text)
{
    scope(text_free) char *path = absolute_path(text);
    size_t len = path ? strlen(path) : 0;

    if (!path || strncmp(file_system->source, path, len) != 0 ||
        (len > 1 && !strchr("/", file_system->source[len])))
        return mem_format("mount=%s must be a directory that contains %s", text,
                          file_system->source);
    message_set_text(&file_system->mount_point, steal(path));
    return NULL;
}

static char *add_nfs_option(Supervise__FileSystem *file_system, const char *option)
{
    if (strcmp(option, "bg") == 0)
        return mem_string("with \"bg\" a task would start without its file system: remove it");
    message_set_text(&file_system->options, mem_format("%s,%s", file_system->options, option));
    return NULL;
}

static char *add_option(struct file_system_setting *setting, const char *option)
{
    Supervise__FileSystem *file_system = setting->file_system;
    const char *timeout = value_of(option, "start-timeout"), *mount = value_of(option, "mount");

    if (strcmp(option, EFS_ENCRYPTED) == 0) {
        setting->is_encrypted = true;
    } else if (strcmp(option, EFS_ANY_ROLE) == 0) {
        setting->admits_any_role = true;
    } else if (strcmp(option, EFS_AT_REST) == 0 && strcmp(file_system->id, EFS_POOL) == 0) {
        setting->is_encrypted_at_rest = true;
    } else if (strcmp(option, "redundant") == 0 && strcmp(file_system->id, EFS_POOL) == 0) {
        setting->is_redundant = true;
    } else if (timeout) {
        if (!parse_number(timeout, 10, '\0', TIMEOUT_MAX_S, &file_system->timeout_s) ||
            file_system->timeout_s == 0)
            return mem_format("\"%s\" needs a number of seconds from 1 to %d", option,
                              TIMEOUT_MAX_S);
    } else if (mount) {
        return set_mount_point(file_system, mount);
    } else if (*option && file_system_is_export(file_system)) {
        return add_nfs_option(file_system, option);
    } else if (*option) {
        return mem_format("\"%s\" is not a valid option for a directory: use mount=, "
                          "start-timeout=, " EFS_ENCRYPTED " or " EFS_ANY_ROLE,
                          option);
    }
    return NULL;
}

/* Return whether the mount.nfs options only allow encrypted connections. The last value of a
 * repeated option wins. */
static bool options_encrypt(const char *options)
{
    scope(text_free) char *text = mem_string(options);
    const char *transport = "", *flavor = "";

    for (char *rest = text; rest;) {
        const char *option = next_word(&rest, ",");

        if (value_of(option, "xprtsec"))
            transport = value_of(option, "xprtsec");
        if (value_of(option, "sec"))
            flavor = value_of(option, "sec");
    }
    return !strcmp(transport, "tls") || !strcmp(transport, "mtls") || !strcmp(flavor, "krb5p");
}

static char *parse_source_and_options(char *rest, struct file_system_setting *setting)
{
    char *problem = set_source(setting->file_system, next_word(&rest, ","));

    while (!problem && rest)
        problem = add_option(setting, next_word(&rest, ","));
    setting->is_encrypted |= options_encrypt(setting->file_system->options);
    return problem;
}

char *file_system_settings_set_pool(struct file_system_settings *settings, const char *text)
{
    scope(text_free) char *copy = mem_string(text);

    file_system_free(settings->pool.file_system);
    settings->pool = (struct file_system_setting){.file_system = file_system_new()};
    settings->pool.file_system->id = mem_string(EFS_POOL);
    return parse_source_and_options(copy, &settings->pool);
}

static size_t index_of(const struct file_system_settings *settings, const char *id)
{
    size_t i = 0;

    while (i < settings->count && strcmp(settings->items[i].file_system->id, id) != 0)
        i++;
    return i;
}

char *file_system_settings_add(struct file_system_settings *settings, const char *text)
{
    scope(file_system_free) Supervise__FileSystem *file_system = file_system_new();
    scope(text_free) char *copy = mem_string(text);
    struct file_system_setting setting = {.file_system = file_system};
    char *rest = copy, *problem;
    size_t at;

    file_system->id = mem_string(next_word(&rest, "="));
    problem = check_id(file_system->id, EFS_FILE_SYSTEM);
    if (!problem)
        problem = parse_source_and_options(rest, &setting);
    if (problem)
        return problem;
    at = index_of(settings, file_system->id);
    if (at == settings->count)
        settings->items = mem_resize(settings->items, ++settings->count, sizeof setting);
    else
        file_system_free(settings->items[at].file_system);
    setting.file_system = steal(file_system);
    settings->items[at] = setting;
    return NULL;
}

const struct file_system_setting *
file_system_settings_find(const struct file_system_settings *settings, const char *id)
{
    size_t at = index_of(settings, id);

    return at < settings->count ? &settings->items[at] : NULL;
}

/* ---- access points */

static char *add_access_option(Supervise__FileSystem *point, const char *option)
{
    if (value_of(option, "user"))
        return set_user(option, value_of(option, "user"), &point->user);
    if (value_of(option, "owner"))
        return set_user(option, value_of(option, "owner"), &point->owner);
    if (value_of(option, "create")) {
        point->creates = true;
        if (!parse_number(value_of(option, "create"), 8, '\0', 07777, &point->mode) ||
            !(point->mode & 0777))
            return mem_format("\"%s\" needs permissions such as 750", option);
    } else if (*option) {
        return mem_format("\"%s\" is not user=UID:GID, create=MODE or owner=UID:GID", option);
    }
    return NULL;
}

static char *parse_access_point(char *rest, Supervise__FileSystem *out)
{
    char *problem, *root;
    const char *path;

    out->access_point = mem_string(next_word(&rest, "="));
    problem = check_id(out->access_point, EFS_ACCESS_POINT);
    if (problem)
        return problem;
    out->id = mem_string(next_word(&rest, ":"));
    path = next_word(&rest, ",");
    root =
        efs_id_is_valid(out->id, EFS_FILE_SYSTEM) && *path == '/' ? efs_path_normalize(path) : NULL;
    if (!root)
        return mem_format("write %s=fs-ID:/PATH, with a path without \"..\"", out->access_point);
    out->root = root;
    while (!problem && rest)
        problem = add_access_option(out, next_word(&rest, ","));
    if (!problem && out->owner && !out->creates)
        problem = mem_string("owner= only applies to a directory that is created: add create=750");
    if (!out->owner)
        out->owner = user_copy(out->user);
    return problem;
}

static size_t index_of_point(const struct file_system_settings *settings, const char *id)
{
    size_t i = 0;

    while (i < settings->access_point_count && strcmp(settings->access_points[i]->access_point, id))
        i++;
    return i;
}

char *file_system_settings_add_access_point(struct file_system_settings *settings, const char *text)
{
    scope(file_system_free) Supervise__FileSystem *point = file_system_new();
    scope(text_free) char *copy = mem_string(text);
    char *problem = parse_access_point(copy, point);
    size_t at;

    if (problem)
        return problem;
    at = index_of_point(settings, point->access_point);
    if (at == settings->access_point_count)
        settings->access_points =
            mem_resize(settings->access_points, ++settings->access_point_count, sizeof point);
    else
        file_system_free(settings->access_points[at]);
    settings->access_points[at] = steal(point);
    return NULL;
}

void file_system_settings_fini(struct file_system_settings *settings)
{
    for (size_t i = 0; i < settings->count; i++)
        file_system_free(settings->items[i].file_system);
    for (size_t i = 0; i < settings->access_point_count; i++)
        file_system_free(settings->access_points[i]);
    file_system_free(settings->pool.file_system);
    free(settings->items);
    free(settings->access_points);
}

/* ---- volumes */

/* An encrypted one is a mount point, so that nothing is written while its disk is missing. */
static Supervise__FileSystem *lab_file_system_new(const char *lab, const char *id)
{
    Supervise__FileSystem *file_system = file_system_new();

    file_system->id = mem_string(id);
    file_system->source = mem_format("%s/%s", lab, id);
    if (text_ends_with(id, LAB_ENCRYPTED))
        file_system->mount_point = mem_string(file_system->source);
    return file_system;
}

static char *resolve_file_system(const struct file_system_settings *settings,
                                 const Ecs__EFSVolumeConfiguration *efs,
                                 Supervise__FileSystem **out)
{
    const char *id = efs->file_system_id;
    const struct file_system_setting *setting = file_system_settings_find(settings, id);

    if (!setting && !settings->lab)
        return mem_format("this worker has no %s (cais worker --file-system)", id);
    if (!setting) {
        *out = lab_file_system_new(settings->lab, id);
        (*out)->creates = true;
        (*out)->mode = 0755;
        return NULL;
    }
    if (efs_wants_encryption(efs) && !setting->is_encrypted)
        return mem_format("transitEncryption: this worker's --file-system %s has none of the "
                          "options xprtsec=tls, sec=krb5p and " EFS_ENCRYPTED,
                          id);
    if (efs_wants_iam(efs) && !setting->admits_any_role)
        return mem_format("iam: no policy is checked, and this worker's --file-system %s does not "
                          "have the option " EFS_ANY_ROLE,
                          id);
    *out = (Supervise__FileSystem *)message_copy(&setting->file_system->base);
    return NULL;
}

static char *resolve_access_point(const struct file_system_settings *settings, const char *id,
                                  Supervise__FileSystem *out)
{
    size_t at = index_of_point(settings, id);
    const Supervise__FileSystem *point =
        at < settings->access_point_count ? settings->access_points[at] : NULL;

    if (!point && file_system_settings_find(settings, out->id))
        return mem_format("this worker has no %s (cais worker --access-point)", id);
    if (point && strcmp(point->id, out->id) != 0)
        return mem_format("%s is an access point of %s, not of %s", id, point->id, out->id);
    message_set_text(&out->access_point, mem_string(id));
    message_set_text(&out->root, point ? mem_string(point->root) : mem_format("/%s", id));
    out->creates = !point || point->creates;
    /* A lab's access point serves containers with any user. */
    out->mode = point ? point->mode : 0777;
    out->user = point ? user_copy(point->user) : NULL;
    out->owner = point ? user_copy(point->owner) : NULL;
    return NULL;
}

char *file_system_settings_resolve(const struct file_system_settings *settings,
                                   const Ecs__Volume *volume, Supervise__FileSystem **out)
{
    const Ecs__EFSVolumeConfiguration *efs = volume->efs_volume_configuration;
    const char *point = efs_access_point(efs);
    scope(file_system_free) Supervise__FileSystem *file_system = NULL;
    scope(text_free) char *root = efs_path_normalize(efs->root_directory);
    char *problem;

    if (!volume->name || !root || !efs_id_is_valid(efs->file_system_id, EFS_FILE_SYSTEM) ||
        (point && !efs_id_is_valid(point, EFS_ACCESS_POINT)))
        return mem_string("an efsVolumeConfiguration is not valid");
    problem = resolve_file_system(settings, efs, &file_system);
    if (!file_system)
        return problem;
    message_set_text(&file_system->volume, mem_string(volume->name));
    message_set_text(&file_system->root, steal(root));
    problem = point ? resolve_access_point(settings, point, file_system) : NULL;
    if (!problem)
        *out = steal(file_system);
    return problem;
}

/* ---- file systems of the EFS API */

Supervise__FileSystem *file_system_settings_pool(const struct file_system_settings *settings,
                                                 bool is_encrypted)
{
    if (settings->pool.file_system)
        return (Supervise__FileSystem *)message_copy(&settings->pool.file_system->base);
    return lab_file_system_new(settings->lab, is_encrypted ? EFS_POOL LAB_ENCRYPTED : EFS_POOL);
}

static char *check_pool(const struct file_system_settings *settings,
                        const Ecs__EFSVolumeConfiguration *efs, const Fs__Grant *grant)
{
    const struct file_system_setting *pool = &settings->pool;

    if (*grant->problem)
        return mem_format("volume %s (%s): %s", grant->volume, efs->file_system_id, grant->problem);
    if (!pool->file_system)
        return settings->lab ? NULL : mem_string("this worker has no --file-system-pool");
    if (efs_wants_encryption(efs) && !pool->is_encrypted)
        return mem_string("transitEncryption: this worker's --file-system-pool has none of the "
                          "options xprtsec=tls, sec=krb5p and " EFS_ENCRYPTED);
    if (grant->encrypted && !pool->is_encrypted_at_rest)
        return mem_format("%s is encrypted, but this worker's --file-system-pool does not have the "
                          "option " EFS_AT_REST,
                          efs->file_system_id);
    return NULL;
}

static Supervise__User *user_of(const Efs__PosixUser *posix)
{
    Supervise__User user = SUPERVISE__USER__INIT;

    if (!posix)
        return NULL;
    user.uid = (uint32_t)posix->uid;
    user.gid = (uint32_t)posix->gid;
    return user_copy(&user);
}

static char *resolve_grant(const struct file_system_settings *settings,
                           const Ecs__EFSVolumeConfiguration *efs, const Fs__Grant *grant,
                           Supervise__FileSystem **out)
{
    scope(text_free) char *root = efs_path_normalize(grant->root);
    char *problem =
        root ? check_pool(settings, efs, grant) : mem_string("a root directory is not valid");
    Supervise__FileSystem *file_system;

    if (problem)
        return problem;
    file_system = file_system_settings_pool(settings, grant->encrypted);
    message_set_text(&file_system->id, mem_string(efs->file_system_id));
    message_set_text(&file_system->volume, mem_string(grant->volume));
    message_set_text(&file_system->root, mem_format("/%s%s", efs->file_system_id, root));
    if (efs_access_point(efs))
        message_set_text(&file_system->access_point, mem_string(efs_access_point(efs)));
    file_system->is_pooled = true;
    file_system->creates = grant->owner != NULL;
    file_system->owner = user_of(grant->owner);
    file_system->mode = grant->mode;
    file_system->user = user_of(grant->user);
    file_system->read_only = grant->read_only;
    file_system->squashes_root = grant->squashes_root;
    *out = file_system;
    return NULL;
}

char *file_system_settings_resolve_pooled(const struct file_system_settings *settings,
                                          const Ecs__Volume *volume,
                                          const Worker__Assignment *assignment,
                                          Supervise__FileSystem **out)
{
    const Ecs__EFSVolumeConfiguration *efs = volume->efs_volume_configuration;

    for (size_t i = 0; i < assignment->n_file_systems; i++)
        if (text_equals(volume->name, assignment->file_systems[i]->volume))
            return resolve_grant(settings, efs, assignment->file_systems[i], out);
    return mem_format("the managers have not granted access to %s", efs->file_system_id);
}
