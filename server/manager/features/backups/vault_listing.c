#include "server/manager/features/backups/vault_listing.h"

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/text.h"

struct sighting {
    const Vault__Entry *entry;
    uint64_t manager;
};

/* Within a name, the entry that counts comes first. */
static int compare_sightings(const void *left, const void *right)
{
    const Vault__Entry *a = ((const struct sighting *)left)->entry;
    const Vault__Entry *b = ((const struct sighting *)right)->entry;
    const int order = strcmp(a->name, b->name);

    if (order != 0)
        return order;
    return a->stamp != b->stamp ? (a->stamp > b->stamp ? -1 : 1) : a->is_deleted - b->is_deleted;
}

static void add_sighting(struct vault_listing *listing, const struct sighting *sighting)
{
    struct vault_file *file = listing->file_count ? &listing->files[listing->file_count - 1] : NULL;

    if (!file || !text_equals(file->entry->name, sighting->entry->name)) {
        listing->files = mem_grow(listing->files, listing->file_count, sizeof *file);
        file = &listing->files[listing->file_count++];
        *file = (struct vault_file){.entry = sighting->entry};
    }
    file->stamp_sum += sighting->entry->stamp;
    if (!sighting->entry->is_deleted && file->holder_count < LIMIT_MANAGERS)
        file->holders[file->holder_count++] = sighting->manager;
}

void vault_listing_read(struct vault_listing *listing, const struct inquiry *inquiry)
{
    struct sighting *sightings = NULL;
    size_t count = 0;

    vault_listing_fini(listing);
    listing->manager_count = inquiry->part_count;
    for (size_t i = 0; i < inquiry->part_count; i++) {
        const struct inquiry_part *part = &inquiry->parts[i];
        Vault__VaultResponse *response =
            part->has_answered
                ? vault__vault_response__unpack(&unpacking, part->response.len, part->response.base)
                : NULL;

        if (!response)
            continue;
        listing->responses[listing->response_count++] = response;
        listing->full_count += response->is_full != 0;
        for (size_t j = 0; j < response->n_entries; j++) {
            sightings = mem_grow(sightings, count, sizeof *sightings);
            sightings[count++] = (struct sighting){response->entries[j], part->manager};
        }
    }
    if (count > 0)
        qsort(sightings, count, sizeof *sightings, compare_sightings);
    for (size_t i = 0; i < count; i++)
        add_sighting(listing, &sightings[i]);
    free(sightings);
}

void vault_listing_fini(struct vault_listing *listing)
{
    for (size_t i = 0; i < listing->response_count; i++)
        message_free(&listing->responses[i]->base);
    free(listing->files);
    *listing = (struct vault_listing){0};
}

bool vault_file_is_on(const struct vault_file *file, uint64_t manager)
{
    for (size_t i = 0; i < file->holder_count; i++)
        if (file->holders[i] == manager)
            return true;
    return false;
}

Vault__VaultRequest *vault_request_new(Vault__Action action, const char *folder, const char *name)
{
    Vault__VaultRequest *request = (void *)message_new(&vault__vault_request__descriptor);

    request->action = action;
    request->folder = mem_string(folder);
    request->name = mem_string(name);
    return request;
}
