#include "server/model/task/secret_file.h"

#include <linux/limits.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"

static bool has_prefix(const Ecs__Secret *secret, const char *prefix)
{
    return secret->name && text_starts_with(secret->name, prefix);
}

bool secret_is_file(const Ecs__Secret *secret)
{
    return has_prefix(secret, SECRET_FILE_PREFIX "/");
}

bool secret_prefix_is_used(const Ecs__RegisterTaskDefinitionRequest *definition, const char *prefix)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        for (size_t j = 0; j < definition->container_definitions[i]->n_secrets; j++)
            if (has_prefix(definition->container_definitions[i]->secrets[j], prefix))
                return true;
    return false;
}

bool secret_files_are_used(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    return secret_prefix_is_used(definition, SECRET_FILE_PREFIX "/");
}

static bool has_option(const Ecs__Secret *secret, const char *option)
{
    const size_t len = strlen(option);

    for (const char *at = secret_is_file(secret) ? strrchr(secret->name, '?') : NULL; at;
         at = strchr(at + 1, ','))
        if (strncmp(at + 1, option, len) == 0 && strchr(",", at[len + 1]))
            return true;
    return false;
}

const char *secret_file_image(const Ecs__Secret *secret)
{
    return has_option(secret, "format:image") ? secret->value_from : NULL;
}

bool secret_archives_are_used(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        for (size_t j = 0; j < definition->container_definitions[i]->n_secrets; j++) {
            const Ecs__Secret *secret = definition->container_definitions[i]->secrets[j];

            if (has_option(secret, "format:archive") || has_option(secret, "format:image"))
                return true;
        }
    return false;
}

/* ---- one entry */

static bool is_valid_path(const char *path)
{
    if (*path != '/' || strlen(path) >= PATH_MAX)
        return false;
    while (*path++) {
        size_t len = strcspn(path, "/");

        if (len > NAME_MAX || (len <= 2 && strncmp(path, "..", len) == 0))
            return false;
        path += len;
    }
    return true;
}

static bool parse_mode(const char *text, struct secret_file *file)
{
    file->has_mode = true;
    file->mode = 0;
    do {
        if (*text < '0' || *text > '7' || file->mode > 077)
            return false;
        file->mode = file->mode * 8 + (uint32_t)(*text - '0');
    } while (*++text);
    return true;
}

static bool parse_format(const char *text, struct secret_file *file)
{
    static const char *const names[] = {[SECRET_FILE_GZIP] = "gzip",
                                        [SECRET_FILE_TAR] = "tar",
                                        [SECRET_FILE_ARCHIVE] = "archive",
                                        [SECRET_FILE_IMAGE] = "image"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (text_equals(names[i], text)) {
            file->format = (enum secret_file_format)i;
            return true;
        }
    return false;
}

static bool parse_option(const char *key, const char *value, struct secret_file *file,
                         uint32_t *out_part)
{
    if (!value && text_equals(key, "seed"))
        return file->seeds = true;
    if (!value)
        return file->writable = text_equals(key, "writable");
    if (text_equals(key, "mode"))
        return parse_mode(value, file);
    if (text_equals(key, "uid"))
        return number_parse_u32(value, 0, INT32_MAX, &file->uid);
    if (text_equals(key, "gid"))
        return number_parse_u32(value, 0, INT32_MAX, &file->gid);
    if (text_equals(key, "part"))
        return number_parse_u32(value, 0, SECRET_FILES_MAX - 1, out_part);
    return text_equals(key, "label") || (text_equals(key, "format") && parse_format(value, file));
}

/* Refuse the options that would have no effect. */
static char *check_combination(const struct secret_file *file, const char *const *keys)
{
    const bool is_archive = file->format >= SECRET_FILE_ARCHIVE;

    if (!is_archive && (file->seeds || text_in_list("label", keys)))
        return mem_string("seed and label need format:archive or format:image");
    if (is_archive && (file->has_mode || text_in_list("uid", keys) || text_in_list("gid", keys)))
        return mem_string("format:archive and format:image have their own modes and owners");
    if (file->format == SECRET_FILE_IMAGE && text_in_list("part", keys))
        return mem_string("an image has no parts");
    return file->seeds && file->writable ? mem_string("seed excludes writable") : NULL;
}

static char *parse_options(char *options, struct secret_file *file, uint32_t *out_part)
{
    const char *seen[9] = {0}; /* The eight keys, and NULL. */
    size_t count = 0;

    for (char *value; (value = strsep(&options, ","));) {
        const char *key = strsep(&value, ":");

        if (text_in_list(key, seen))
            return mem_format("the option '%s' is given twice", key);
        if (!parse_option(key, value, file, out_part))
            return mem_format("the option '%s%s%s' must be one of mode:0 to mode:0777, uid:N, "
                              "gid:N, format:gzip, format:tar, format:archive, format:image, "
                              "part:N, label:TEXT, seed and writable",
                              key, value ? ":" : "", value ? value : "");
        seen[count++] = key;
    }
    return check_combination(file, seen);
}

static bool have_same_options(const struct secret_file *a, const struct secret_file *b)
{
    return a->format == b->format && a->mode == b->mode && a->has_mode == b->has_mode &&
           a->uid == b->uid && a->gid == b->gid && a->writable == b->writable &&
           a->seeds == b->seeds;
}

static struct secret_file *find_or_add(struct secret_files *files, const struct secret_file *entry)
{
    for (size_t i = 0; i < files->count; i++)
        if (text_equals(files->items[i].path, entry->path))
            return &files->items[i];
    files->items = mem_resize(files->items, files->count + 1, sizeof *files->items);
    files->items[files->count] = *entry;
    files->items[files->count].path = mem_string(entry->path);
    return &files->items[files->count++];
}

static char *add_entry(struct secret_files *files, const Ecs__Secret *secret)
{
    scope(text_free) char *path = mem_string(secret->name + strlen(SECRET_FILE_PREFIX));
    struct secret_file entry = {.path = path, .mode = 0444}, *file;
    char *options = strrchr(path, '?'), *problem;
    uint32_t part = 0;

    if (options)
        *options++ = '\0';
    if (!is_valid_path(path))
        return mem_string("the path must be absolute, without empty, '.' or '..' components");
    problem = options && *options ? parse_options(options, &entry, &part) : NULL;
    if (problem)
        return problem;
    file = find_or_add(files, &entry);
    while (file->part_count <= part) {
        file->parts = mem_resize(file->parts, file->part_count + 1, sizeof *file->parts);
        file->parts[file->part_count++] = NULL;
    }
    if (file->parts[part])
        return mem_string("another secret has the same path and part");
    file->parts[part] = secret->value_from ? secret->value_from : "";
    return have_same_options(file, &entry) ? NULL
                                           : mem_string("all parts must have the same options");
}

/* ---- all entries */

/* Return whether `other` is mounted at the file's path, or below one that is not a directory. */
static bool collides(const struct secret_file *file, const char *other)
{
    const char *rest =
        other && text_starts_with(other, file->path) ? other + strlen(file->path) : NULL;

    return rest && (!rest[strspn(rest, "/")] || (*rest == '/' && file->format < SECRET_FILE_TAR));
}

static const char *find_collision(const Ecs__ContainerDefinition *container,
                                  const struct secret_files *files, const struct secret_file *file)
{
    const Ecs__LinuxParameters *parameters = container->linux_parameters;

    for (size_t i = 0; i < files->count; i++)
        if (&files->items[i] != file && collides(file, files->items[i].path))
            return files->items[i].path;
    for (size_t i = 0; i < container->n_mount_points; i++)
        if (collides(file, container->mount_points[i]->container_path))
            return container->mount_points[i]->container_path;
    for (size_t i = 0; parameters && i < parameters->n_tmpfs; i++)
        if (collides(file, parameters->tmpfs[i]->container_path))
            return parameters->tmpfs[i]->container_path;
    return NULL;
}

static bool has_volume_at(const Ecs__ContainerDefinition *container, const char *path)
{
    for (size_t i = 0; i < container->n_mount_points; i++)
        if (text_equals(container->mount_points[i]->container_path, path))
            return true;
    return false;
}

static char *check_files(const Ecs__ContainerDefinition *container,
                         const struct secret_files *files)
{
    for (size_t i = 0; i < files->count; i++) {
        const struct secret_file *file = &files->items[i];
        const char *other = file->seeds ? NULL : find_collision(container, files, file);

        if (file->seeds && !has_volume_at(container, file->path))
            return mem_format("'file:%s': a seed needs a mount point at its path", file->path);
        if (other)
            return mem_format("'file:%s': it collides with the mount at %s", file->path, other);
        for (size_t part = 0; part < file->part_count; part++)
            if (!file->parts[part])
                return mem_format("'file:%s': part:%zu is missing", file->path, part);
    }
    return NULL;
}

char *secret_files_parse(const Ecs__ContainerDefinition *container, struct secret_files *out)
{
    size_t count = 0;

    for (size_t i = 0; i < container->n_secrets; i++) {
        scope(text_free) char *problem = NULL;

        if (!secret_is_file(container->secrets[i]))
            continue;
        problem =
            ++count > SECRET_FILES_MAX
                ? mem_format("a container must have at most %d files and parts", SECRET_FILES_MAX)
                : add_entry(out, container->secrets[i]);
        if (problem)
            return mem_format("'%s': %s", container->secrets[i]->name, problem);
    }
    return check_files(container, out);
}

void secret_files_fini(struct secret_files *files)
{
    for (size_t i = 0; i < files->count; i++) {
        free(files->items[i].path);
        free(files->items[i].parts);
    }
    free(files->items);
}
