#include "server/services/s3/api/listing.h"

#include "server/base/text.h"
#include "server/services/s3/api/page.h"
#include "server/sigv4/canonical.h"

/* U+10FFFF stands for S3_PAST in a marker, which must be UTF-8. */
#define LAST_CHARACTER "\xf4\x8f\xbf\xbf"

enum {
    BATCH_MIN = 16,
    BATCH_MAX = 1000,
    /* The store reads only as many entries as were requested, including delete markers, and then
     * reports the end. An almost empty batch is therefore followed by a larger one. */
    BATCH_GROWTH = 64,
    BATCH_GAP = BATCH_MAX * BATCH_GROWTH,
    BUFFERED_DEPTH = 8,           /* Directories further up drop their entries. */
    EMPTY_DIRECTORIES_MAX = 2000, /* A page ends early after so many. */
};

/* A directory that is being listed. All names are whole keys. */
struct directory {
    struct directory *parent;
    char *base;      /* Its path with a slash. The outermost one has the page's prefix instead. */
    size_t path_len; /* Of the path in `base`. */
    size_t listed_count; /* The page's size when it was entered. */

    struct s3_items entries; /* Objects, and subdirectories as common prefixes. */
    size_t next_index;
    char *bound;      /* `entries` lacks no key up to this one. NULL before seek(). */
    bool is_complete; /* `entries` lacks no key at all. */

    char *position, *position_id; /* The markers of the next batch, or NULL. */
    size_t batch_size;
    bool is_flat; /* The next batch of versions does not descend into subdirectories. */
    /* After a batch: its last name, and the length of that name's prefix to look up next. */
    char *last_name;
    size_t lookup_len;
};

struct s3_listing {
    struct s3_page page;
    bool is_versioned;
    char *after;                 /* No key before this one is wanted any more. */
    struct directory *directory; /* The innermost one. NULL at the end. */
    size_t empty_count;
    char *upload_marker; /* NULL once all uploads have been read. */
    struct buffer uri;
};

/* Takes ownership of `value`. */
static void replace(char **field, char *value)
{
    free(*field);
    *field = value;
}

static bool lists_versions(const struct s3_listing *listing)
{
    return listing->page.kind == S3_PAGE_VERSIONS;
}

/* Return a copy of `key` that is valid as a marker. The caller frees it. */
static char *marker_of(const char *key)
{
    size_t len = strcspn(key, S3_PAST);

    return mem_format("%.*s%s", (int)len, key, key[len] ? LAST_CHARACTER : "");
}

/* Return whether all keys that start with `prefix` are behind. */
static bool is_past(const struct s3_listing *listing, const char *prefix)
{
    int order = strncmp(listing->after, prefix, strlen(prefix));

    return order > 0 || (order == 0 && text_equals(listing->after + strlen(prefix), S3_PAST));
}

/* Skip all keys that start with the first `len` bytes of `key`. */
static void skip_prefix(struct s3_listing *listing, const char *key, size_t len)
{
    scope(text_free) char *past = mem_format("%.*s" S3_PAST, (int)len, key);

    if (strcmp(past, listing->after) > 0)
        replace(&listing->after, steal(past));
}

/* ---- the walk */

static void forget(struct directory *directory)
{
    s3_items_fini(&directory->entries);
    free(directory->bound);
    free(directory->position);
    free(directory->position_id);
    free(directory->last_name);
    *directory = (struct directory){.parent = directory->parent,
                                    .base = directory->base,
                                    .path_len = directory->path_len,
                                    .listed_count = directory->listed_count};
}

/* Copies `base`. */
static void enter(struct s3_listing *listing, const char *base)
{
    struct directory *directory = mem_new(struct directory);
    const char *slash = strrchr(base, '/');

    *directory = (struct directory){.parent = listing->directory,
                                    .base = mem_string(base),
                                    .path_len = slash ? (size_t)(slash - base) + 1 : 0,
                                    .listed_count = listing->page.items.count};
    listing->directory = directory;
    for (size_t depth = 0; directory && depth < BUFFERED_DEPTH; depth++)
        directory = directory->parent;
    if (directory)
        forget(directory);
}

static void pop(struct s3_listing *listing)
{
    struct directory *directory = listing->directory;

    listing->directory = directory->parent;
    forget(directory);
    free(directory->base);
    free(directory);
}

/* A page cannot end inside a common prefix, since the next one would skip the rest of that. So one
 * that has many more empty directories is listed without proof that it has an object. */
static void end_page_if_possible(struct s3_listing *listing, const char *base)
{
    size_t common_len = s3_page_common_length(&listing->page, base);

    if (common_len > 0 && common_len < strlen(base)) {
        if (listing->empty_count <= 2 * (size_t)EMPTY_DIRECTORIES_MAX)
            return;
        if (strncmp(base, listing->page.marker, common_len) > 0)
            s3_items_add_prefix(&listing->page.items, base, common_len);
        skip_prefix(listing, base, common_len);
        if (s3_page_is_full(&listing->page))
            return;
    }
    listing->page.next_marker = marker_of(listing->after);
}

static void leave(struct s3_listing *listing)
{
    const struct directory *directory = listing->directory;

    skip_prefix(listing, directory->base, strlen(directory->base));
    if (directory->parent && directory->listed_count == listing->page.items.count &&
        ++listing->empty_count > EMPTY_DIRECTORIES_MAX)
        end_page_if_possible(listing, directory->base);
    pop(listing);
}

static size_t normal_batch_size(const struct s3_listing *listing)
{
    size_t wanted = listing->page.limit + 1 - listing->page.items.count;

    if (wanted < BATCH_MIN || s3_page_common_length(&listing->page, listing->directory->base) > 0)
        return BATCH_MIN;
    return wanted < BATCH_MAX ? wanted : BATCH_MAX;
}

/* Add a subdirectory that may exist, at the first `len` bytes of `key`. If not, it is empty. */
static void assume_directory(struct directory *directory, const char *key, size_t len)
{
    scope(text_free) char *path = mem_format("%.*s/", (int)len, key);

    if (len > directory->path_len && s3_key_is_safe(path, true) && !s3_path_is_hidden(path))
        s3_items_add_prefix(&directory->entries, path, len + 1);
}

/* Continue the directory at listing->after. */
static void seek(struct s3_listing *listing, struct directory *directory)
{
    const char *after = listing->after;
    size_t len;

    forget(directory);
    directory->bound = mem_string(after);
    directory->batch_size = normal_batch_size(listing);
    if (!*after || !text_starts_with(after, directory->base))
        return;
    len = directory->path_len + strcspn(after + directory->path_len, "/");
    /* The store's marker for objects is a name: it skips the directory "a/" if it is "a.js". */
    for (size_t i = strlen(directory->base); i <= len; i++)
        if (after[i] == '/' || (!lists_versions(listing) && (unsigned char)after[i] < '/' &&
                                !memchr(after, *S3_PAST, i)))
            assume_directory(directory, after, i);
    s3_items_sort(&directory->entries);
    if (after[len])
        directory->position = mem_format("%.*s%s" LAST_CHARACTER, (int)len, after,
                                         lists_versions(listing) ? "/" : ".");
    else if (len > directory->path_len || lists_versions(listing))
        directory->position = marker_of(after);
    if (!after[len] && *listing->page.id_marker && text_equals(after, listing->page.marker))
        directory->position_id = mem_string(listing->page.id_marker);
}

static void visit(struct s3_listing *listing, struct s3_item *entry)
{
    size_t common_len = s3_page_common_length(&listing->page, entry->key);

    if (!entry->details) {
        if (!is_past(listing, entry->key))
            enter(listing, entry->key);
    } else if (strcmp(entry->key, listing->after) >= 0) {
        if (common_len > 0)
            skip_prefix(listing, entry->key, common_len);
        s3_page_add(&listing->page, entry);
    }
}

/* Return the next entry, unless a smaller key may be missing. */
static struct s3_item *next_entry(const struct directory *directory)
{
    struct s3_item *entry;

    if (directory->last_name || directory->next_index == directory->entries.count)
        return NULL;
    entry = &directory->entries.at[directory->next_index];
    return directory->is_complete || strcmp(entry->key, directory->bound) <= 0 ? entry : NULL;
}

/* Fill the page from what has been read. Return whether the store must be queried. */
static bool walk(struct s3_listing *listing)
{
    while (listing->directory && !s3_page_is_full(&listing->page)) {
        struct directory *directory = listing->directory;
        struct s3_item *entry = next_entry(directory);

        if (is_past(listing, directory->base) || (!entry && directory->is_complete)) {
            leave(listing);
        } else if (entry) {
            directory->next_index++;
            visit(listing, entry);
        } else if (!directory->bound || strcmp(listing->after, directory->bound) > 0) {
            seek(listing, directory);
        } else {
            return true;
        }
    }
    return false;
}

/* ---- requests */

static void add_parameter(struct s3_listing *listing, const char *name, const char *value)
{
    if (!value || !*value)
        return;
    buffer_append_format(&listing->uri, "&%s=", name);
    canonical_encode(value, false, &listing->uri);
}

/* The store also returns the versions of keys that are shorter than the prefix, such as "a" for
 * "a.v". A marker just before `first` excludes them. */
static void add_version_markers(struct s3_listing *listing, const char *first)
{
    const struct directory *directory = listing->directory;
    scope(text_free) char *before = mem_string(first);
    size_t len = strlen(before);

    if (directory->position && strcmp(directory->position, first) >= 0) {
        add_parameter(listing, "key-marker", directory->position);
        add_parameter(listing, "version-id-marker", directory->position_id);
        return;
    }
    while (len > 0 && ((unsigned char)before[--len] & 0xc0) == 0x80)
        continue;
    before[len] = '\0';
    add_parameter(listing, "key-marker", before);
}

static void start_request(struct s3_listing *listing, const char *prefix, size_t size)
{
    buffer_append_format(&listing->uri, "/%s?%s&max-keys=%zu", listing->page.bucket,
                         lists_versions(listing) ? "versions=" : "list-type=2", size);
    add_parameter(listing, "prefix", prefix);
    add_parameter(listing, "fetch-owner", listing->page.has_owners ? "true" : NULL);
}

/* The store scans a bucket from its start for each listing of versions, so a request for each
 * directory would cost too much. Those batches include subdirectories while that advances. */
static void request_batch(struct s3_listing *listing, const struct directory *directory)
{
    start_request(listing, directory->base, directory->batch_size);
    if (!lists_versions(listing) || directory->is_flat)
        add_parameter(listing, "delimiter", "/");
    if (lists_versions(listing))
        add_version_markers(listing, directory->base);
    else
        add_parameter(listing, "start-after", directory->position);
}

/* Return the key that is being looked up. The caller frees it. */
static char *lookup_key(const struct directory *directory)
{
    return mem_format("%.*s", (int)directory->lookup_len, directory->last_name);
}

static void request_lookup(struct s3_listing *listing, const struct directory *directory)
{
    scope(text_free) char *key = lookup_key(directory);
    scope(text_free) char *entry = mem_format("%s" S3_VERSIONS_SUFFIX, key);

    start_request(listing, entry, lists_versions(listing) ? BATCH_MAX : 1);
    if (lists_versions(listing))
        add_version_markers(listing, key);
}

static void request_uploads(struct s3_listing *listing)
{
    buffer_append_format(&listing->uri, "/%s?uploads=&max-uploads=10000", listing->page.bucket);
    add_parameter(listing, "prefix", listing->page.prefix);
    add_parameter(listing, "upload-id-marker", listing->upload_marker);
}

const char *s3_listing_next(struct s3_listing *listing)
{
    if (listing->uri.len > 0)
        return buffer_text(&listing->uri);
    if (listing->upload_marker)
        request_uploads(listing);
    else if (!walk(listing))
        return NULL;
    else if (listing->directory->last_name)
        request_lookup(listing, listing->directory);
    else
        request_batch(listing, listing->directory);
    return buffer_text(&listing->uri);
}

/* ---- responses */

/* Return whether `key` may have items that have not been visited. */
static bool is_ahead(const struct directory *directory, const char *key)
{
    int order = strcmp(key, directory->bound);

    return text_starts_with(key, directory->base) &&
           (order > 0 || (order == 0 && directory->position_id));
}

/* Remove the entries that were visited, and the versions with an id of `key`, unless it is NULL. */
static void prune(struct directory *directory, const char *key)
{
    struct s3_items kept = {0};

    for (size_t i = directory->next_index; i < directory->entries.count; i++) {
        struct s3_item *entry = &directory->entries.at[i];

        if (!text_equals(key, entry->key) || !entry->id || text_equals(entry->id, "null"))
            s3_items_add(&kept, entry);
    }
    s3_items_fini(&directory->entries);
    directory->entries = kept;
    directory->next_index = 0;
}

/* Record that all items up to `key` are known, or up to its version `id` if that is not NULL. */
static void advance(struct s3_listing *listing, const char *key, const char *id)
{
    struct directory *directory = listing->directory;
    struct s3_items *entries = &directory->entries;
    size_t count = 0;

    replace(&directory->position_id, mem_string(id));
    replace(&directory->position, mem_string(key));
    free(steal(directory->last_name));
    if (strcmp(directory->position, directory->bound) > 0)
        replace(&directory->bound, mem_string(directory->position));
    directory->batch_size = normal_batch_size(listing);
    directory->is_flat = false;
    s3_items_sort(entries);
    if (!lists_versions(listing))
        return;
    /* The marker for versions is a key, so the next batch has the rest again. */
    for (; count < entries->count; count++) {
        int order = strcmp(entries->at[count].key, directory->position);

        if (order > 0 || (order == 0 && id && text_equals(entries->at[count].id, "null")))
            break;
    }
    s3_items_cut(entries, count);
}

/* Find the next prefix of the last name whose versions the store has not reached yet. */
static void plan_lookup(struct s3_listing *listing, struct directory *directory)
{
    const char *name = directory->last_name;

    for (; listing->is_versioned && directory->lookup_len <= strlen(name);
         directory->lookup_len++) {
        scope(text_free) char *key = lookup_key(directory);

        if (strcmp(name + directory->lookup_len, S3_VERSIONS_SUFFIX) <= 0 &&
            is_ahead(directory, key))
            return;
    }
    advance(listing, name, NULL);
}

static void read_lookup(struct s3_listing *listing, struct s3_items *found, bool is_truncated)
{
    struct directory *directory = listing->directory;
    scope(text_free) char *key = lookup_key(directory), *last_id = NULL;

    prune(directory, key);
    for (size_t i = 0; i < found->count; i++)
        if (text_equals(found->at[i].key, key) && found->at[i].details) {
            replace(&last_id, mem_string(found->at[i].id));
            s3_items_add(&directory->entries, &found->at[i]);
        }
    s3_items_sort(&directory->entries);
    /* The batch may have ended just before the last name's null version. */
    if (last_id && (is_truncated || text_equals(key, directory->last_name))) {
        advance(listing, key, last_id);
        return;
    }
    directory->lookup_len++;
    plan_lookup(listing, directory);
}

/* Return the greatest name in a batch, without what follows a slash, or NULL if it is not beyond
 * the position. The caller frees it. */
static char *last_name_of(const struct directory *directory, const struct s3_items *batch)
{
    /* For the prefix "d/a.v", the store reports the versioned object "d/a" as "d/a.vd/". */
    scope(text_free) char *bogus =
        mem_format("%s%.*s/", directory->base, (int)strcspn(directory->base, "/"), directory->base);
    scope(text_free) char *last = NULL;
    int order;

    for (size_t i = 0; i < batch->count; i++) {
        const char *key = batch->at[i].key;
        size_t len = directory->path_len;
        scope(text_free) char *name = NULL;

        if (!text_starts_with(key, directory->base) ||
            (len > 0 && directory->base[len] && !batch->at[i].details && text_equals(key, bogus)))
            continue;
        name = mem_format("%.*s", (int)(len + strcspn(key + len, "/")), key);
        if (!last || strcmp(name, last) > 0)
            replace(&last, steal(name));
    }
    order = last && directory->position ? strcmp(last, directory->position) : 1;
    return order > 0 || (order == 0 && directory->position_id) ? steal(last) : NULL;
}

/* Decide how to go on after a batch of objects. Return false if there is no way. */
static bool plan_objects(struct s3_listing *listing, size_t count, bool is_truncated)
{
    struct directory *directory = listing->directory;
    size_t size = directory->batch_size;
    bool is_stuck = !directory->last_name;

    if (!is_truncated && (listing->is_versioned ? is_stuck && size == BATCH_GAP : count < size / 2))
        directory->is_complete = true;
    else if (is_stuck && size == BATCH_GAP)
        return false;
    else if (!is_stuck && (is_truncated || directory->entries.count >= size))
        return true;
    if (!is_stuck)
        replace(&directory->position, steal(directory->last_name));
    if (is_stuck || count * BATCH_GROWTH < size)
        directory->batch_size = size < BATCH_MAX / 4 ? BATCH_MAX : BATCH_GAP;
    return true;
}

/* End a flat batch after a few subdirectories, since each takes a request. Return whether it had
 * that many. */
static bool shorten_flat_batch(struct directory *directory)
{
    size_t count = 0;

    for (size_t i = 0; i < directory->entries.count; i++) {
        const struct s3_item *entry = &directory->entries.at[i];
        scope(text_free) char *name = mem_format("%.*s", (int)strlen(entry->key) - 1, entry->key);

        if (!entry->details && strcmp(name, directory->bound) > 0 && ++count == BATCH_MIN) {
            replace(&directory->last_name, steal(name));
            return true;
        }
    }
    return false;
}

/* Decide how to go on after a batch of versions. Return false if there is no way. */
static bool plan_versions(struct directory *directory, bool is_truncated)
{
    if (directory->is_flat && shorten_flat_batch(directory))
        return true;
    if (!is_truncated) {
        free(steal(directory->last_name));
        directory->is_complete = true;
    } else if (!directory->last_name) { /* A subdirectory has filled the batch. */
        if (directory->is_flat)
            return false;
        s3_items_cut(&directory->entries, 0);
        directory->batch_size = BATCH_MAX;
        directory->is_flat = true;
    }
    return true;
}

static bool read_batch(struct s3_listing *listing, struct s3_items *batch, bool is_truncated)
{
    struct directory *directory = listing->directory;
    bool is_common = s3_page_common_length(&listing->page, directory->base) > 0;

    prune(directory, NULL);
    directory->last_name = last_name_of(directory, batch);
    for (size_t i = 0; i < batch->count; i++) {
        struct s3_item *item = &batch->at[i];

        if (!is_ahead(directory, item->key))
            continue;
        if (is_common && item->details) /* Any object shows that the common prefix exists. */
            visit(listing, item);
        else
            s3_items_add(&directory->entries, item);
    }
    s3_items_sort(&directory->entries);
    if (lists_versions(listing) ? !plan_versions(directory, is_truncated)
                                : !plan_objects(listing, batch->count, is_truncated))
        return false;
    directory->lookup_len = strlen(directory->base);
    if (directory->last_name)
        plan_lookup(listing, directory);
    return true;
}

/* The store lists uploads in the order of their ids, so each page needs all of them. */
static bool read_uploads(struct s3_listing *listing, struct s3_items *batch, bool is_truncated)
{
    const char *last_id = batch->count > 0 ? batch->at[batch->count - 1].id : NULL;

    if (is_truncated && (!last_id || strcmp(last_id, listing->upload_marker) <= 0))
        return false;
    replace(&listing->upload_marker, is_truncated ? mem_string(last_id) : NULL);
    for (size_t i = 0; i < batch->count; i++)
        if (batch->at[i].details)
            s3_page_add(&listing->page, &batch->at[i]);
    s3_items_sort(&listing->page.items);
    s3_items_cut(&listing->page.items, listing->page.limit + 1);
    return true;
}

bool s3_listing_feed(struct s3_listing *listing, const char *response)
{
    scope(s3_items_fini) struct s3_items items = {0};
    bool is_truncated;

    buffer_clear(&listing->uri);
    if (!s3_items_read(&items, response, &is_truncated))
        return false;
    if (listing->upload_marker)
        return read_uploads(listing, &items, is_truncated);
    if (!listing->directory->last_name)
        return read_batch(listing, &items, is_truncated);
    read_lookup(listing, &items, is_truncated);
    return true;
}

/* ---- lifecycle */

int s3_listing_new(const char *uri, bool is_versioned, struct s3_listing **out,
                   struct s3_refusal *out_refusal)
{
    scope(s3_listing_free) struct s3_listing *listing = mem_new(struct s3_listing);
    const struct s3_page *page = &listing->page;
    size_t common_len;

    if (s3_page_init(uri, &listing->page, out_refusal) != 0)
        return S3_REFUSED;
    listing->is_versioned = is_versioned;
    listing->after = mem_string(page->marker);
    common_len = s3_page_common_length(page, page->marker);
    if (common_len > 0)
        skip_prefix(listing, page->marker, common_len);
    if (page->kind == S3_PAGE_UPLOADS)
        listing->upload_marker = mem_string("");
    else if (!s3_path_is_hidden(page->prefix))
        enter(listing, page->prefix);
    *out = steal(listing);
    return 0;
}

void s3_listing_free(struct s3_listing *listing)
{
    if (!listing)
        return;
    while (listing->directory)
        pop(listing);
    s3_page_fini(&listing->page);
    free(listing->after);
    free(listing->upload_marker);
    buffer_fini(&listing->uri);
    free(listing);
}

void s3_listing_print(const struct s3_listing *listing, struct buffer *out)
{
    s3_page_print(&listing->page, out);
}
