/*
 * An expired certificate, as after months without power.
 *
 * A running node renews its certificate in time. So the lab kills the node, replaces its stored
 * certificate with one from the cluster's own authority that expired a day ago, and restarts it.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/connection/stored_authority.h"
#include "server/encryption/encryption.h"
#include "server/encryption/own_key.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/net/tls/pem.h"
#include "server/worker/session/worker_store.h"
#include "storage/files/file.h"

enum { EXPIRED_FOR_S = 24 * 60 * 60 };

/* Append an expired certificate for the holder of `current`. */
static int issue_expired(const struct authority *authority, struct bytes current,
                         const struct buffer *request, struct buffer *out)
{
    struct identity self;
    struct authority_grant grant;

    if (identity_of_pem(current, &self) != 0)
        return err_new(-EUCLEAN);
    grant = (struct authority_grant){.cluster = self.cluster,
                                     .role = self.role,
                                     .id = self.id,
                                     .worker_id = self.worker_id,
                                     .now_s = time(NULL) - AUTHORITY_LIFE_S - EXPIRED_FOR_S};
    return authority_issue(authority, &grant, buffer_bytes(request), out) == 0 ? 0
                                                                               : err_new(-EUCLEAN);
}

/* ---- a manager's files (server/manager/certificates/credentials.h) */

static int read_identity(const char *dir, const char *name, struct buffer *out)
{
    scope(text_free) char *path = mem_format("%s/identity/%s", dir, name);

    return err_up(file_read(path, SIZE_MAX, out));
}

static int decrypt_current(const char *dir, struct buffer *text)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(text_free) char *problem = own_key_open(dir, &key);
    scope(sealer_free) struct sealer *sealer = NULL;
    scope(buffer_fini) struct buffer sealed = *text;

    *text = (struct buffer){0};
    if (problem || !key)
        return err_new(-ENOKEY);
    sealer = sealer_new(key->keys);
    return err_up(sealer_unseal_to(sealer, text_bytes("current.pem"), buffer_bytes(&sealed), text));
}

/* The manager encrypts the file when it starts. */
static int write_identity(const char *dir, const struct buffer *text)
{
    scope(text_free) char *temp_path = mem_format("%s/identity/.draft", dir);
    scope(text_free) char *path = mem_format("%s/identity/current.pem", dir);

    return err_up(file_replace_via(path, temp_path, buffer_bytes(text), 0600, FILE_NO_SYNC));
}

static int expire_manager(const struct authority *authority, const char *dir)
{
    scope(pem_wipe) struct buffer current = {0};
    scope(pem_wipe) struct buffer next = {0}; /* A key, then its certificate. */
    scope(buffer_fini) struct buffer request = {0};
    int r = read_identity(dir, "current.pem", &current);

    if (r == -ENOENT)
        r = read_identity(dir, "cert.pem", &current);
    else if (r == 0 && !text_starts_with(buffer_text(&current), "-----BEGIN "))
        r = decrypt_current(dir, &current);
    if (r < 0)
        return err_up(r);
    authority_request(&next, &request);
    r = issue_expired(authority, buffer_bytes(&current), &request, &next);
    return err_up(r < 0 ? r : write_identity(dir, &next));
}

/* ---- a worker's database */

/* The worker keeps its key, by which the managers identify it. Its pass would have expired too. */
static int replace_credentials(const struct authority *authority, struct store *store,
                               Supervise__Credentials credentials)
{
    const struct bytes key = {credentials.key.data, credentials.key.len};
    const struct bytes current = {credentials.certificate.data, credentials.certificate.len};
    scope(buffer_fini) struct buffer request = {0};
    scope(buffer_fini) struct buffer next = {0};
    int r;

    if (authority_request_again(key, &request) != 0)
        return err_new(-EUCLEAN);
    r = issue_expired(authority, current, &request, &next);
    if (r < 0)
        return err_up(r);
    credentials.certificate = (ProtobufCBinaryData){next.len, next.base};
    credentials.pass = (ProtobufCBinaryData){0};
    store_put_credentials(store, &credentials);
    return err_up(store_commit(store));
}

static int expire_worker(const struct authority *authority, const char *dir)
{
    scope(encryption_fini) struct encryption encryption = {.program = "worker", .dir = dir};
    scope(text_free) char *problem = encryption_unlock(&encryption);
    scope(store_free) struct store *store = NULL;
    Supervise__Credentials *credentials = NULL;
    int r = problem ? err_new(-ENOKEY) : store_open_sealed(dir, uv_hrtime(), &encryption, &store);

    if (r == 0)
        r = store_get_credentials(store, &credentials);
    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-ENOENT);
    r = replace_credentials(authority, store, *credentials);
    supervise__credentials__free_unpacked(credentials, NULL);
    return err_up(r);
}

/* ---- the fault */

/* A manager renews its certificate with the authority in its own tables, so it must have that
 * authority. */
static int find_authority(const struct daemon *daemon, size_t node, struct authority **out)
{
    bool is_manager = daemon->layout->nodes[node].manager;
    int r = -ENOENT;

    for (size_t i = 0; i < daemon->layout->manager_count && r < 0; i++) {
        scope(text_free) char *dir = daemon_node_dir(daemon, i);

        if (!is_manager || i == node)
            r = stored_authority_open(dir, out);
    }
    return err_up(r);
}

static int expire(struct daemon *daemon, size_t node)
{
    scope(text_free) char *dir = daemon_node_dir(daemon, node);
    scope(authority_free) struct authority *authority = NULL;
    int r = find_authority(daemon, node, &authority);
    int started;

    if (r < 0)
        return err_up(r);
    supervisor_signal(daemon->supervisor, node, SIGKILL);
    if (supervisor_pid(daemon->supervisor, node) > 0) /* It has just exited by itself. */
        return err_new(-ESRCH);
    r = daemon->layout->nodes[node].manager ? expire_manager(authority, dir)
                                            : expire_worker(authority, dir);
    started = supervisor_start(daemon->supervisor, node);
    return err_up(r < 0 ? r : started);
}

static const char *explain(int r)
{
    if (r == -ENOKEY)
        return "its files are encrypted, and the lab does not use their key";
    return r == -ENOENT ? "it has not finished joining the cluster; try again in a moment"
                        : strerror(-r);
}

static void read_expiry(struct fault *fault, struct words *words, const struct layout *layout)
{
    fault_read_target(fault, words, layout);
}

static char *begin_expiry(struct fault *fault, struct daemon *daemon)
{
    const char *why = "no node runs there";
    size_t count = 0;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        const char *name = daemon->layout->nodes[i].name;
        int r;

        if (!target_has_node(&fault->targets[0], &daemon->inventory, i) ||
            supervisor_state(daemon->supervisor, i) != PROC_RUNNING)
            continue;
        r = expire(daemon, i);
        count += r == 0;
        if (r == 0) {
            fault_report(fault, "%s restarts with a certificate that expired a day ago", name);
            continue;
        }
        why = explain(r);
        fault_report(fault, "not reached: %s: %s", name, why);
    }
    touched_add(fault->touched, TOUCHED_NODES, count);
    return count > 0 ? NULL : mem_format("%s: %s", fault->text, why);
}

const struct fault_kind fault_expire_certificate = {
    .name = "expire-certificate",
    .usage = "TARGET",
    .summary = "nodes restart with expired certificates, and renew them themselves",
    .read = read_expiry,
    .begin = begin_expiry,
};
