/*
 * Builds OCI layouts from explicit layer entries, including images that no real builder would
 * produce.
 */
#pragma once

#include <archive.h>
#include <archive_entry.h>
#include <check.h>
#include <locale.h>
#include <openssl/sha.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "server/base/bytes.h"
#include "server/base/hex.h"
#include "server/base/mem.h"

enum { LAYOUT_LAYER_BYTES = 1 << 20, LAYOUT_ENTRIES = 8 };

struct layout_entry {
    const char *path; /* NULL ends the list. */
    unsigned type;    /* AE_IF...; 0: a hard link. */
    const char *text; /* File contents or link target. */
    unsigned mode;    /* 0: 0755 */
    int64_t size;     /* Size of a file that ends with a hole; 0: the length of `text`. */
    const char *attribute;
    unsigned owner;
    bool last; /* The archive ends right after this entry's contents, without trailing zeros. */
};

#define HAS(name, content)                                                                         \
    {                                                                                              \
        .path = (name), .type = AE_IFREG, .text = (content)                                        \
    }
#define FOLDER(name)                                                                               \
    {                                                                                              \
        .path = (name), .type = AE_IFDIR                                                           \
    }
#define LINK(name, target)                                                                         \
    {                                                                                              \
        .path = (name), .type = AE_IFLNK, .text = (target)                                         \
    }
#define HARD_LINK(name, target)                                                                    \
    {                                                                                              \
        .path = (name), .text = (target)                                                           \
    }

/* Append a file to DIR/blobs/sha256/, and its descriptor to `out`. */
static inline void layout_add_blob(const char *dir, struct bytes content, struct buffer *out)
{
    char hex[2 * SHA256_DIGEST_LENGTH + 1];
    uint8_t digest[SHA256_DIGEST_LENGTH];
    scope(text_free) char *path = NULL;
    FILE *file;

    SHA256(content.base, content.len, digest);
    path = mem_format("%s/blobs/sha256/%s", dir, hex_put(digest, sizeof digest, hex));
    file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(content.base, 1, content.len, file), content.len);
    ck_assert_int_eq(fclose(file), 0);
    buffer_append_format(out, "{\"digest\":\"sha256:%s\",\"size\":%zu,\"mediaType\":", hex,
                         content.len);
}

static inline void layout_add_entry(struct archive *archive, const struct layout_entry *from)
{
    struct archive_entry *entry = archive_entry_new();
    size_t len = from->text && from->type == AE_IFREG ? strlen(from->text) : 0;

    archive_entry_set_pathname(entry, from->path);
    archive_entry_set_filetype(entry, from->type ? from->type : AE_IFREG);
    archive_entry_set_perm(entry, from->mode ? from->mode : 0755);
    archive_entry_set_size(entry, from->size ? from->size : (int64_t)len);
    archive_entry_set_mtime(entry, 1000000000, 0);
    archive_entry_set_uid(entry, from->owner);
    if (from->type == 0)
        archive_entry_set_hardlink(entry, from->text);
    if (from->type == AE_IFLNK)
        archive_entry_set_symlink(entry, from->text);
    if (from->type == AE_IFCHR)
        archive_entry_set_rdev(entry, makedev(1, 3));
    if (from->size)
        archive_entry_sparse_add_entry(entry, 0, (int64_t)len);
    if (from->attribute)
        archive_entry_xattr_add_entry(entry, from->attribute, "y", 1);
    setlocale(LC_CTYPE, "C.UTF-8"); /* For non-ASCII names; a worker may not have this locale. */
    ck_assert_int_eq(archive_write_header(archive, entry), ARCHIVE_OK);
    setlocale(LC_CTYPE, "C");
    if (len)
        ck_assert_int_eq(archive_write_data(archive, from->text, len), (la_ssize_t)len);
    archive_entry_free(entry);
}

static inline size_t layout_pack(const struct layout_entry *entries, struct archive *archive,
                                 char *space)
{
    size_t used = 0;

    ck_assert_int_eq(archive_write_open_memory(archive, space, LAYOUT_LAYER_BYTES, &used),
                     ARCHIVE_OK);
    for (size_t i = 0; i < LAYOUT_ENTRIES && entries[i].path; i++)
        layout_add_entry(archive, &entries[i]);
    ck_assert_int_eq(archive_write_close(archive), ARCHIVE_OK);
    archive_write_free(archive);
    return used;
}

/* Pack the entries, strip the trailing zeros, and write the result to `archive` as raw data. */
static inline size_t layout_pack_truncated(const struct layout_entry *entries,
                                           struct archive *archive, char *space)
{
    scope(text_free) char *inner = mem_zeroed(1, LAYOUT_LAYER_BYTES);
    struct archive *plain = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    size_t len, used = 0;

    archive_write_set_format_pax(plain);
    len = layout_pack(entries, plain, inner);
    while (len && !inner[len - 1])
        len--;
    archive_write_set_format_raw(archive);
    archive_entry_set_filetype(entry, AE_IFREG);
    archive_write_open_memory(archive, space, LAYOUT_LAYER_BYTES, &used);
    ck_assert_int_eq(archive_write_header(archive, entry), ARCHIVE_OK);
    ck_assert_int_eq(archive_write_data(archive, inner, len), (la_ssize_t)len);
    ck_assert_int_eq(archive_write_close(archive), ARCHIVE_OK);
    archive_write_free(archive);
    archive_entry_free(entry);
    return used;
}

static inline bool layout_is_truncated(const struct layout_entry *entries)
{
    for (size_t i = 0; i < LAYOUT_ENTRIES && entries[i].path; i++)
        if (entries[i].last)
            return true;
    return false;
}

/* Add a layer compressed with zstd or gzip. */
static inline void layout_add_layer(const char *dir, const struct layout_entry *entries, bool zstd,
                                    struct buffer *out)
{
    scope(text_free) char *space = mem_zeroed(1, LAYOUT_LAYER_BYTES);
    struct archive *archive = archive_write_new();
    size_t used;

    archive_write_set_format_pax(archive);
    ck_assert_int_eq(zstd ? archive_write_add_filter_zstd(archive)
                          : archive_write_add_filter_gzip(archive),
                     ARCHIVE_OK);
    archive_write_set_options(archive, "!timestamp"); /* The same entries have the same digest. */
    used = (layout_is_truncated(entries) ? layout_pack_truncated : layout_pack)(entries, archive,
                                                                                space);
    layout_add_blob(dir, (struct bytes){space, used}, out);
    buffer_append_format(out, "\"application/vnd.oci.image.layer.v1.tar+%s\"}",
                         zstd ? "zstd" : "gzip");
}

static inline void layout_write(const char *dir, const char *name, const char *text)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
}

/* Create or replace the layout DIR, with one image that has `config` (JSON) and these layers. */
static inline void layout_make(const char *dir, const char *config,
                               const struct layout_entry (*layers)[LAYOUT_ENTRIES], size_t count)
{
    scope(buffer_fini) struct buffer manifest = {0}, index = {0}, whole = {0};
    scope(text_free) char *blobs = mem_format("%s/blobs", dir);
    scope(text_free) char *inner = mem_format("%s/blobs/sha256", dir);

    mkdir(dir, 0755);
    mkdir(blobs, 0755);
    mkdir(inner, 0755);
    buffer_append_format(&whole, "{\"os\":\"linux\",\"architecture\":\"amd64\",\"config\":%s}",
                         config);
    buffer_append_text(&manifest, "{\"schemaVersion\":2,\"config\":");
    layout_add_blob(dir, (struct bytes){whole.base, whole.len}, &manifest);
    buffer_append_text(&manifest, "\"application/vnd.oci.image.config.v1+json\"},\"layers\":[");
    for (size_t i = 0; i < count; i++) {
        buffer_append_text(&manifest, i ? "," : "");
        layout_add_layer(dir, layers[i], i % 2, &manifest);
    }
    buffer_append_text(&manifest, "]}");
    buffer_append_text(&index, "{\"schemaVersion\":2,\"manifests\":[");
    layout_add_blob(dir, (struct bytes){manifest.base, manifest.len}, &index);
    buffer_append_text(&index, "\"application/vnd.oci.image.manifest.v1+json\"}]}");
    layout_write(dir, "index.json", buffer_text(&index));
    layout_write(dir, "oci-layout", "{\"imageLayoutVersion\":\"1.0.0\"}");
}
