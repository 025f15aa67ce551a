/* ListVolumes and DescribeVolume. */
#include "server/api/volumes/read.h"

#include <errno.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/volumes/describe.h"
#include "server/api/volumes/find.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/record.h"

enum {
    COPIES_LISTED = 10,     /* For each volume. */
    COPIES_DESCRIBED = 100, /* Of one volume; a page also ends when it has as many. */
    PAGE_RECORDS = 10000,   /* A page ends after the volume with which it has read this many. */
};

const struct field_rule volume_read_rules[] = {
    {"name", .missing = "Volume name is missing."},
    {"cluster", .is_name = true},
    {"worker", .max = LIMIT_NAME_CHARS},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {0},
};

int render_describe_volume(struct render *render)
{
    const Operator__DescribeVolumeRequest *request = render->request;
    Operator__DescribeVolumeResponse *response = render->response;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = volume_find(render->txn, request->name, request->cluster, &volume, &render->problem);

    if (r != 0)
        return r > 0 ? RENDER_PROBLEM : err_up(r);
    return err_up(volume_describe(render, volume, &(struct copy_choice){.max = COPIES_DESCRIBED},
                                  &response->volume));
}

/* ---- ListVolumes */

struct listing {
    struct render *render;
    uint64_t cluster_seq;  /* 0: any. */
    uint64_t *worker_seqs; /* All with the requested name: a reinstalled machine has several. */
    size_t worker_count;
    size_t record_count, copy_count; /* Read for this page, and shown on it. */
};

static int add_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct listing *listing = context;
    const Operator__ListVolumesRequest *request = listing->render->request;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!text_equals(worker->name, request->worker) && !text_equals(worker->id, request->worker))
        return WALK_CONTINUE;
    listing->worker_seqs = mem_grow(listing->worker_seqs, listing->worker_count, sizeof(uint64_t));
    listing->worker_seqs[listing->worker_count++] = seq;
    return WALK_CONTINUE;
}

int render_cluster_filter(struct render *render, const char *name, uint64_t *out_seq)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = name ? table_cluster_by_name(render->txn, name, &cluster) : 0;

    *out_seq = cluster ? cluster->seq : 0;
    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                             "there is no cluster \"" QUOTED "\"", name);
    return err_up(r);
}

static int find_filters(struct listing *listing)
{
    struct render *render = listing->render;
    const Operator__ListVolumesRequest *request = render->request;
    int r = render_cluster_filter(render, request->cluster, &listing->cluster_seq);

    if (r != 0 || !request->worker)
        return render_up(r);
    r = table_workers_containing(render->txn, request->worker, add_worker, listing);
    if (r == 0 && listing->worker_count == 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "there is no worker \"" QUOTED "\"", request->worker);
    return err_up(r);
}

static int keep_lowest(void *context, struct txn *txn, uint64_t seq)
{
    uint64_t *lowest = context;

    (void)txn;
    if (*lowest == 0 || seq < *lowest)
        *lowest = seq;
    return WALK_STOP;
}

/* Get the seq of the next volume on the requested workers, or 0 at the end. */
static int next_seq(const struct listing *listing, uint64_t after_seq, uint64_t *out)
{
    struct txn *txn = listing->render->txn;
    int r = 0;

    *out = 0;
    if (listing->worker_count == 0)
        r = record_walk_seqs(txn, TABLE_VOLUME, &(struct key){0}, after_seq, keep_lowest, out);
    for (size_t i = 0; i < listing->worker_count && r == 0; i++) {
        const struct key worker = key_number(listing->worker_seqs[i]);

        r = record_walk_seqs(txn, TABLE_VOLUME_OF_WORKER, &worker, after_seq, keep_lowest, out);
    }
    return err_up(r);
}

static int add_volume(struct listing *listing, uint64_t seq)
{
    const struct copy_choice choice = {COPIES_LISTED, listing->worker_seqs, listing->worker_count};
    Operator__ListVolumesResponse *response = listing->render->response;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    Operator__Volume *described;
    int r = table_get(listing->render->txn, &volume_table, key_number(seq), &volume);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    listing->record_count++;
    if (listing->cluster_seq && volume->cluster_seq != listing->cluster_seq)
        return 0;
    r = volume_describe(listing->render, volume, &choice, &described);
    if (r < 0)
        return err_up(r);
    ADD(response, volumes, described);
    listing->record_count += (size_t)described->copy_count;
    listing->copy_count += described->n_copies;
    return 0;
}

static int fill_page(struct listing *listing, struct page *page)
{
    Operator__ListVolumesResponse *response = listing->render->response;
    uint64_t seq = page_after_number(page);
    int r = 0;

    while (r == 0 && !page->more && (r = next_seq(listing, seq, &seq)) == 0 && seq != 0) {
        page->more =
            listing->copy_count >= COPIES_DESCRIBED || listing->record_count >= PAGE_RECORDS;
        if (page_visit(page, key_number(seq), response->n_volumes))
            r = add_volume(listing, seq);
    }
    return r < 0 ? err_up(r) : page_end(page, &response->next_token);
}

int render_list_volumes(struct render *render)
{
    const Operator__ListVolumesRequest *request = render->request;
    struct listing listing = {.render = render};
    struct page page;
    int r = page_open(&page, render, &page_by_number, request->next_token,
                      PAGE_SIZE_OR(request, LIMIT_PAGE));

    if (r == 0)
        r = find_filters(&listing);
    if (r == 0)
        r = fill_page(&listing, &page);
    free(listing.worker_seqs);
    return render_up(r);
}
