#include "server/services/ecr/manager/blob_repair.h"

#include <stdlib.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/operator_images.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/services/ecr/api/stored.h"
#include "server/services/ecr/api/tables.h"
#include "server/services/ecr/manager/blob_store.h"
#include "server/system/log.h"

enum { PASS_PAUSE_MS = 3000, SWEEP_PAUSE_MS = 60000 };

struct blob_repair {
    struct controller controller;
    const struct blob_store *store;
    uint64_t sweep_due_ms;
    size_t passes, logged_failures;

    /* The current pass. */
    struct blob_names wanted;
    size_t next, failures;
    const char *error; /* Of the last failure. */
    bool is_copying;
};

static struct blob_repair *repair_of(struct controller *controller)
{
    return list_entry(controller, struct blob_repair, controller);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct blob_name *)a)->text, ((const struct blob_name *)b)->text);
}

int blob_names_read(struct txn *txn, struct blob_names *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &repository_image_table, key_text(STORED_PREFIX));
    State__RepositoryImage *image;

    out->n_names = 0;
    while (scan_next(&scan, &image))
        for (size_t i = 0; i < image->n_blobs;
             i++) /* A key starts with the repository and a NUL. */
            ADD(out, names, blob_name_of((const char *)scan.key.at, image->blobs[i]));
    if (out->n_names > 0)
        qsort(out->names, out->n_names, sizeof *out->names, compare_names);
    return err_up(scan.error);
}

static int read_wanted(struct blob_repair *repair)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(repair->controller.host.env, &txn);

    repair->next = repair->failures = 0;
    return err_up(r < 0 ? r : blob_names_read(txn, &repair->wanted));
}

/* ---- copying */

static submission_done on_part;

/* `source` is a manager's id, or 0 to find one. */
static void request_part(struct blob_repair *repair, uint64_t source, uint64_t offset)
{
    Operator__ReadBlobPart *request = (void *)message_new(&operator__read_blob_part__descriptor);

    request->name = mem_string(repair->wanted.names[repair->next].text);
    SET(request, offset, offset);
    if (source != 0)
        SET(request, manager, source);
    controller_broadcast(&repair->controller, &request->base, repair->controller.wall_ms, on_part,
                         NULL);
}

static void copy_next_blob(struct blob_repair *repair)
{
    for (; repair->next < repair->wanted.n_names; repair->next++) {
        scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;

        if (blob_open(repair->store, repair->wanted.names[repair->next].text, &file) < 0)
            break;
    }
    repair->is_copying = repair->next < repair->wanted.n_names && !repair->controller.is_stopping;
    if (repair->is_copying) {
        request_part(repair, 0, 0);
        return;
    }
    if (repair->failures > 0 && repair->failures != repair->logged_failures)
        log_warning("registry.blobs_missing count=%zu error=\"%s\"", repair->failures,
                    repair->error);
    repair->logged_failures = repair->failures;
}

/* Passes prefer different managers, so that one damaged copy does not prevent the repair. */
static const struct inquiry_part *choose_source(const struct inquiry *inquiry, size_t pass)
{
    for (size_t i = 0; i < inquiry->part_count; i++) {
        const struct inquiry_part *part = &inquiry->parts[(pass + i) % inquiry->part_count];

        if (part->has_answered)
            return part;
    }
    return NULL;
}

static void on_part(struct controller *controller, struct submission *submission)
{
    struct blob_repair *repair = repair_of(controller);
    const Operator__ReadBlobPart *request = (const void *)submission->request;
    const struct inquiry_part *source = choose_source(&submission->inquiry, repair->passes);
    scope(message_free) ProtobufCMessage *response =
        source ? protobuf_c_message_unpack(&operator__blob_part__descriptor, &unpacking,
                                           source->response.len, source->response.base)
               : NULL;
    const Operator__BlobPart *part = (const void *)response;
    const uint64_t end = part ? request->offset + part->data.len : 0;
    const char *error = "no manager that can be reached has it";

    if (part && end <= part->size && (part->data.len > 0 || part->size == 0))
        error = blob_write(repair->store, &(struct blob_part){request->name,
                                                              part->size,
                                                              request->offset,
                                                              {part->data.data, part->data.len}});
    if (!error && end < part->size && !controller->is_stopping) {
        request_part(repair, source->manager, end);
        return;
    }
    if (error) {
        repair->failures++;
        repair->error = error;
    }
    repair->next++;
    copy_next_blob(repair);
}

/* ---- the controller */

static uint64_t blob_repair_run(struct controller *controller)
{
    struct blob_repair *repair = repair_of(controller);
    bool sweeps = controller->now_ms >= repair->sweep_due_ms;
    int r;

    if (repair->is_copying)
        return controller->now_ms + PASS_PAUSE_MS;
    if (sweeps) {
        repair->sweep_due_ms = controller->now_ms + SWEEP_PAUSE_MS;
        /* Tables that lag behind may lack an image, so confirm a read first. */
        sweeps = access(repair->store->dir, F_OK) == 0 && controller_call(controller, NULL, NULL);
    }
    r = read_wanted(repair);
    if (r < 0) {
        log_error("registry.read_failed error=\"%s\"", strerror(-r));
        return controller->now_ms + SWEEP_PAUSE_MS;
    }
    if (sweeps)
        blob_store_sweep(repair->store, repair->wanted.names, repair->wanted.n_names,
                         controller->wall_ms);
    repair->passes++;
    copy_next_blob(repair);
    return controller->now_ms + PASS_PAUSE_MS +
           repair->wanted.n_names; /* This bounds the CPU time. */
}

/* The response to a request that is under way is dropped. */
static void blob_repair_stop(struct controller *controller)
{
    repair_of(controller)->is_copying = false;
}

static void blob_repair_free(struct controller *controller)
{
    free(repair_of(controller)->wanted.names);
    free(repair_of(controller));
}

struct controller *blob_repair_new(const struct blob_store *store)
{
    static const struct controller_type type = {
        .name = "blob-repair",
        .runs_on_followers = true,
        .run = blob_repair_run,
        .stop = blob_repair_stop,
        .free = blob_repair_free,
    };
    struct blob_repair *repair = mem_new(struct blob_repair);

    repair->controller.type = &type;
    repair->store = store;
    return &repair->controller;
}
