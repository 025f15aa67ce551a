/* A pass lists the folders, and then compares each one that has changed on any manager. */
#include "server/services/rds/manager/vault_repair.h"

#include <errno.h>
#include <jansson.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/backups/vault_listing.h"
#include "server/services/rds/manager/vault_users.h"
#include "server/system/log.h"

enum { PASS_PAUSE_MS = 10000, FULL_PASS_PAUSE_MS = 10 * 60 * 1000 };

struct vault_repair {
    struct controller controller;
    const char *dir;
    uint64_t self;
    json_t *compared; /* Each folder's stamp_sum when it last needed no more work. */
    uint64_t full_pass_due_ms;
    size_t passes, logged_failures;

    /* The current pass. */
    bool is_running;
    char *prefix; /* Of the folders that are in use. */
    struct vault_listing folders, files;
    size_t folder_index, file_index;
    size_t failures, earlier_failures; /* The latter were in other folders. */
    const char *error;                 /* Of the last failure. */
};

static struct vault_repair *vault_repair_of(struct controller *controller)
{
    return list_entry(controller, struct vault_repair, controller);
}

static const char *folder_name(const struct vault_repair *repair)
{
    return repair->folders.files[repair->folder_index].entry->name;
}

static void count_failure(struct vault_repair *repair, const char *error)
{
    repair->failures++;
    repair->error = error;
}

/* Takes ownership of `request`. Returns false after counting a failure. */
static bool change_locally(struct vault_repair *repair, Vault__VaultRequest *request)
{
    Vault__VaultResponse unused = VAULT__VAULT_RESPONSE__INIT;
    int r;

    request->stamp = repair->files.files[repair->file_index].entry->stamp;
    r = vault_execute(repair->dir, request, &unused);
    message_free(&request->base);
    if (r < 0)
        count_failure(repair, r == -ENOSPC ? "the vault is full" : strerror(-r));
    return r == 0;
}

static submission_done on_file_part, on_files;

/* ---- files */

/* Passes prefer different managers, so that one damaged copy does not prevent the repair. */
static void copy_part(struct vault_repair *repair, uint64_t offset)
{
    const struct vault_file *file = &repair->files.files[repair->file_index];
    Vault__VaultRequest *request =
        vault_request_new(VAULT__ACTION__ACTION_READ, folder_name(repair), file->entry->name);

    request->manager = file->holders[repair->passes % file->holder_count];
    request->offset = offset;
    request->size = VAULT_PART_BYTES;
    controller_inquire(&repair->controller, &request->base, on_file_part);
}

/* A tombstone is needed for as long as a manager may still have the file. */
static void follow_deletion(struct vault_repair *repair, const struct vault_file *file)
{
    const char *name = file->entry->name;

    if (vault_file_is_on(file, repair->self))
        change_locally(repair,
                       vault_request_new(VAULT__ACTION__ACTION_DELETE, folder_name(repair), name));
    else if (file->holder_count == 0 && repair->files.response_count == repair->files.manager_count)
        vault_drop_tombstone(repair->dir, folder_name(repair), name);
}

static void compare_next_folder(struct vault_repair *repair);

static void repair_next_file(struct vault_repair *repair)
{
    for (; repair->file_index < repair->files.file_count; repair->file_index++) {
        const struct vault_file *file = &repair->files.files[repair->file_index];

        if (!vault_name_is_valid(file->entry->name))
            continue;
        if (file->entry->is_deleted) {
            follow_deletion(repair, file);
        } else if (!vault_file_is_on(file, repair->self)) {
            copy_part(repair, 0);
            return;
        }
    }
    if (repair->failures == repair->earlier_failures)
        json_object_set_new(
            repair->compared, folder_name(repair),
            json_integer((json_int_t)repair->folders.files[repair->folder_index].stamp_sum));
    repair->folder_index++;
    compare_next_folder(repair);
}

static void on_file_part(struct controller *controller, struct submission *submission)
{
    struct vault_repair *repair = vault_repair_of(controller);
    const Vault__Entry *entry = repair->files.files[repair->file_index].entry;
    const uint64_t offset = ((const Vault__VaultRequest *)submission->request)->offset;
    struct vault_listing read = {0};
    uint64_t end = entry->size;

    vault_listing_read(&read, &submission->inquiry);
    if (read.response_count > 0 && read.responses[0]->data.len > 0) {
        Vault__VaultRequest *request =
            vault_request_new(VAULT__ACTION__ACTION_WRITE, folder_name(repair), entry->name);
        const size_t len = read.responses[0]->data.len;

        request->size = entry->size;
        request->offset = offset;
        request->data = read.responses[0]->data;
        read.responses[0]->data = (ProtobufCBinaryData){0};
        if (change_locally(repair, request))
            end = offset + len;
    } else {
        count_failure(repair, "the manager that had a file did not send it");
    }
    vault_listing_fini(&read);
    if (end < entry->size) {
        copy_part(repair, end);
        return;
    }
    repair->file_index++;
    repair_next_file(repair);
}

/* ---- folders */

static void on_files(struct controller *controller, struct submission *submission)
{
    struct vault_repair *repair = vault_repair_of(controller);

    vault_listing_read(&repair->files, &submission->inquiry);
    repair->file_index = 0;
    repair->earlier_failures = repair->failures;
    if (!vault_has_majority(&repair->files))
        count_failure(repair, "no majority of the managers has responded");
    repair_next_file(repair);
}

static void compare_next_folder(struct vault_repair *repair)
{
    for (; repair->folder_index < repair->folders.file_count; repair->folder_index++) {
        const struct vault_file *folder = &repair->folders.files[repair->folder_index];
        const char *name = folder->entry->name;

        if (!text_starts_with(name, repair->prefix) || !vault_folder_is_valid(name) ||
            json_integer_value(json_object_get(repair->compared, name)) ==
                (json_int_t)folder->stamp_sum)
            continue;
        controller_inquire(&repair->controller,
                           &vault_request_new(VAULT__ACTION__ACTION_LIST, name, "")->base,
                           on_files);
        return;
    }
    if (repair->failures > 0 && repair->failures != repair->logged_failures)
        log_warning("vault.files_missing count=%zu error=\"%s\"", repair->failures, repair->error);
    repair->logged_failures = repair->failures;
    repair->is_running = false;
}

static void on_folders(struct controller *controller, struct submission *submission)
{
    struct vault_repair *repair = vault_repair_of(controller);

    vault_listing_read(&repair->folders, &submission->inquiry);
    repair->folder_index = repair->failures = 0;
    compare_next_folder(repair);
}

/* ---- the controller */

/* Tables that lag behind may lack a snapshot, so a read is confirmed first. */
static void tidy_folders(struct controller *controller)
{
    const struct vault_repair *repair = vault_repair_of(controller);
    scope(message_free) ProtobufCMessage *message = message_new(&vault__vault_response__descriptor);
    Vault__VaultResponse *own = (void *)message;
    scope(text_free) char *prefix = NULL;

    if (vault_execute(repair->dir, &(Vault__VaultRequest)VAULT__VAULT_REQUEST__INIT, own) < 0 ||
        own->n_entries == 0 || !controller_call(controller, NULL, NULL) ||
        vault_used_prefix(controller->host.env, &prefix) < 0)
        return;
    for (size_t i = 0; i < own->n_entries; i++)
        if (vault_folder_is_valid(own->entries[i]->name))
            vault_tidy(repair->dir, own->entries[i]->name,
                       !prefix || !text_starts_with(own->entries[i]->name, prefix),
                       controller->wall_ms);
}

static uint64_t vault_repair_run(struct controller *controller)
{
    struct vault_repair *repair = vault_repair_of(controller);

    if (repair->is_running)
        return controller->now_ms + PASS_PAUSE_MS;
    if (controller->now_ms >= repair->full_pass_due_ms) {
        repair->full_pass_due_ms = controller->now_ms + FULL_PASS_PAUSE_MS;
        json_object_clear(repair->compared);
        tidy_folders(controller);
    }
    free(steal(repair->prefix));
    repair->is_running =
        vault_used_prefix(controller->host.env, &repair->prefix) == 0 && repair->prefix;
    repair->passes++;
    if (repair->is_running)
        controller_inquire(controller, &vault_request_new(VAULT__ACTION__ACTION_LIST, "", "")->base,
                           on_folders);
    return controller->now_ms + PASS_PAUSE_MS;
}

/* The response to a request that is under way is dropped. */
static void vault_repair_stop(struct controller *controller)
{
    vault_repair_of(controller)->is_running = false;
}

static void vault_repair_free(struct controller *controller)
{
    struct vault_repair *repair = vault_repair_of(controller);

    vault_listing_fini(&repair->folders);
    vault_listing_fini(&repair->files);
    json_decref(repair->compared);
    free(repair->prefix);
    free(repair);
}

struct controller *vault_repair_new(const char *manager_dir, uint64_t self)
{
    static const struct controller_type type = {
        .name = "vault-repair",
        .runs_on_followers = true,
        .run = vault_repair_run,
        .stop = vault_repair_stop,
        .free = vault_repair_free,
    };
    struct vault_repair *repair = mem_new(struct vault_repair);

    repair->controller.type = &type;
    repair->dir = manager_dir;
    repair->self = self;
    repair->compared = json_object();
    return &repair->controller;
}
