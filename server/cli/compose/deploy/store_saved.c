/* Finds an image's configuration and layers in a file of `docker save`, without copying them. */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "server/base/mem.h"
#include "server/cli/compose/deploy/store.h"
#include "server/cli/compose/read/scalars.h"
#include "server/cli/reply.h"
#include "storage/files/file.h"

struct saved {
    struct project *project;
    struct bytes tar;
    json_t *entries; /* Absolute path -> its `offset` and `size`, or the path of its `link`. */
};

static const char *entry_path(struct project *project, const char *name)
{
    return path_clean(project, pool_format(project, "/%s", name ? name : ""));
}

static void list_entries(struct saved *saved)
{
    struct project *project = saved->project;
    struct archive *archive = archive_read_new();
    struct archive_entry *entry;

    archive_read_support_format_tar(archive);
    archive_read_open_memory(archive, saved->tar.base, saved->tar.len);
    while (archive_read_next_header(archive, &entry) == ARCHIVE_OK) {
        const char *path = entry_path(project, archive_entry_pathname(entry)),
                   *link = archive_entry_symlink(entry);

        json_object_set_new(
            saved->entries, path,
            link ? json_pack("{s:s}", "link",
                             path_clean(project, pool_format(project, "%s/../%s", path, link)))
                 : json_pack("{s:I, s:I}", "offset", (json_int_t)archive_filter_bytes(archive, 0),
                             "size", (json_int_t)archive_entry_size(entry)));
    }
    archive_read_free(archive);
}

/* A layer that occurs twice may be a link to its first occurrence. */
static struct bytes find_entry(const struct saved *saved, const char *name)
{
    const char *path = entry_path(saved->project, name);
    const json_t *entry = json_object_get(saved->entries, path);
    uint64_t offset, size;

    if (text_at(entry, "link"))
        entry = json_object_get(saved->entries, text_at(entry, "link"));
    offset = (uint64_t)reply_number(entry, "offset");
    size = (uint64_t)reply_number(entry, "size");
    if (offset > 0 && offset <= saved->tar.len && size <= saved->tar.len - offset)
        return (struct bytes){(const char *)saved->tar.base + offset, size};
    if (!project_failed(saved->project))
        project_error(saved->project, NULL, "the image that the builder saved lacks %s", path + 1);
    return (struct bytes){"", 0};
}

static const char *store_entries(struct deploy *deploy, const struct saved *saved, json_t *tags)
{
    const struct bytes text = find_entry(saved, "manifest.json");
    json_t *manifest = pool_keep(deploy->project, json_loadb(text.base, text.len, 0, NULL)),
           *names = value_at(manifest, "0.Layers");
    const struct bytes config = find_entry(saved, text_at(manifest, "0.Config"));
    struct bytes *layers = mem_new_array(struct bytes, json_array_size(names) + 1);
    const char *reference = NULL;

    foreach_item (name, names)
        layers[name_index] = find_entry(saved, json_string_value(name));
    if (!project_failed(deploy->project))
        reference = store_image(deploy, config, layers, json_array_size(names), tags);
    free(layers);
    return reference;
}

const char *store_saved_image(struct deploy *deploy, const char *path, json_t *tags)
{
    struct project *project = deploy->project;
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    const size_t len = fd < 0 ? 0 : (size_t)lseek(fd, 0, SEEK_END);
    void *base = fd < 0 ? MAP_FAILED : mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0);
    struct saved saved = {project, {base, len}, NULL};
    const char *reference;

    if (base == MAP_FAILED)
        return project_error(project, path, "%s", strerror(errno));
    unlink(path); /* So that an interrupted upload leaves no large file. */
    saved.entries = pool_pack(project, "{}");
    list_entries(&saved);
    reference = store_entries(deploy, &saved, tags);
    munmap(base, len);
    return reference;
}
