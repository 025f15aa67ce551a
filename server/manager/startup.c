#include "server/manager/startup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "proto/level/level.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/consensus/members/join.h"
#include "server/consensus/raft/raft_node.h"
#include "server/manager/recovery.h"
#include "server/manager/start_problem.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/system/log.h"
#include "storage/files/file.h"

/* Takes ownership of `problem`. */
static int failed(char *problem)
{
    fprintf(stderr, "cais manager: %s\n", problem);
    free(problem);
    return STARTUP_FAILED;
}

static int failed_at(const char *what, const char *where, int r)
{
    return failed(mem_format("%s: %s: %s", what, where, strerror(-r)));
}

/* ---- a manager that has a state */

/* Return NULL if this program supports the cluster's level, or else an error message that the
 * caller frees. */
static char *check_level(struct env *env)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    uint32_t level = levels_known.highest;

    if (read_stale(env, &txn) == 0 && table_settings(txn, &settings) == 0)
        level = settings->level;
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    txn_abort(steal(txn));
    return level > levels_known.highest ? start_problem(env, -ENOPKG) : NULL;
}

static int recover(const struct manager_options *options, struct env *env,
                   const struct manager_identity *self)
{
    scope(txn_abort) struct txn *txn = NULL;
    char *problem = check_level(env);
    uint64_t index = 0;
    int r;

    if (problem)
        return failed(problem);
    r = env_write(env, &txn);
    if (r == 0)
        r = raft_node_recover(txn, &self->member, &index);
    if (r == 0)
        r = recovery_drop_volume_orders(txn);
    if (r == RAFT_NODE_ABSENT)
        return failed(mem_format("%s: this manager joined a cluster but has not received any state "
                                 "yet: recover another manager",
                                 options->dir));
    if (r == 0)
        r = txn_commit(steal(txn));
    if (r < 0)
        return failed_at("cannot recover", options->dir, r);
    log_setup(self->member.name, LOG_INFO);
    log_info("manager.recovered id=%" PRIu64 " name=%s index=%" PRIu64, self->member.id,
             self->member.name, index);
    printf("The manager %s is now the only member of its cluster, with all its data up to index "
           "%" PRIu64 ".\nStart it without --recover. The lost managers must not be started again: "
           "give them empty directories\nand let them join.\n",
           self->member.name, index);
    return STARTUP_DONE;
}

/* Return whether the first leader has stored the authority with the cluster's state. */
static bool is_stored(struct env *env, const struct buffer *authority)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    bool found = read_stale(env, &txn) == 0 && table_settings(txn, &settings) == 0 &&
                 settings->ca_certificate.len == authority->len &&
                 memcmp(settings->ca_certificate.data, authority->base, authority->len) == 0;

    if (settings)
        state__settings__free_unpacked(settings, NULL);
    return found;
}

static int load_credentials(const struct manager_options *options, struct env *env,
                            struct startup *out)
{
    int r = credentials_load(options->dir, &out->credentials);

    if (r == -ENOENT)
        return failed(mem_format(
            "%s/identity is missing a file: without its key and certificates, other managers will "
            "not accept this one; give it an empty directory and join again",
            options->dir));
    if (r == 0 && is_stored(env, &out->credentials.authority))
        credentials_remove_authority_key(options->dir);
    if (r == 0)
        r = credentials_load_authority_key(options->dir, out->credentials.keys,
                                           &out->authority_key);
    if (r < 0 && r != -ENOENT)
        return failed_at("the identity of this manager", options->dir, r);
    return 0;
}

static int resume(const struct manager_options *options, struct env *env, struct startup *out)
{
    char *problem = manager_identity_check_flags(options, &out->self);

    if (problem)
        return failed(problem);
    return options->recover ? recover(options, env, &out->self)
                            : load_credentials(options, env, out);
}

/* ---- a new manager */

static int prepare_new_member(const struct manager_options *options,
                              const struct startup_claim *claim, struct credentials *credentials,
                              struct buffer *out_request, struct member *out)
{
    char *problem = manager_identity_describe(options, out);
    int r;

    if (problem)
        return failed(problem);
    r = claim->claim(claim->context, out);
    if (r != 0)
        return r;
    r = credentials_prepare_key(options->dir, credentials, out_request, out->key);
    return r < 0 ? failed_at("the key of this manager", options->dir, r) : 0;
}

static int create_token(enum token_role role, struct token *out)
{
    struct token token = {.role = role};

    if (getrandom(token.secret, sizeof token.secret, 0) != sizeof token.secret ||
        getrandom(&token.id, sizeof token.id, 0) != sizeof token.id)
        return err_new(-EIO);
    if (token.id == 0)
        token.id = 1;
    *out = token;
    return 0;
}

/* Load the authority from a restored backup. Returns -ENOENT if there is none. */
static int find_authority(struct env *env, struct startup *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r == 0 && settings->ca_certificate.len > 0) {
        buffer_append(&out->credentials.authority, settings->ca_certificate.data,
                      settings->ca_certificate.len);
        buffer_append(&out->authority_key, settings->ca_key.data, settings->ca_key.len);
    } else if (r >= 0) {
        r = err_new(-ENOENT);
    }
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    return r;
}

/* Issue this manager's certificate, with the authority's key. */
static int sign(const struct startup *startup, int64_t life_s, struct bytes request,
                struct buffer *out)
{
    scope(authority_free) struct authority *authority = NULL;
    const struct authority_grant grant = {
        .cluster = startup->self.cluster,
        .role = IDENTITY_MANAGER,
        .id = startup->self.member.id,
        .now_s = time(NULL),
        .life_s = life_s,
    };

    if (authority_open(buffer_bytes(&startup->credentials.authority),
                       buffer_bytes(&startup->authority_key), &authority) != 0 ||
        authority_issue(authority, &grant, request, out) != 0)
        return err_new(-EUCLEAN);
    return 0;
}

/* Create a new cluster's certificate authority and its first manager's certificate. If `restored`
 * is not NULL, that state's authority is reused unless --new-authority was given. */
static int certify(const struct manager_options *options, struct env *restored,
                   struct bytes request, struct startup *out)
{
    struct credentials *credentials = &out->credentials;
    int r = 0;

    if (restored && !options->new_authority)
        r = find_authority(restored, out);
    else
        authority_create(out->self.cluster, time(NULL), &credentials->authority,
                         &out->authority_key);
    if (r == 0)
        r = sign(out, options->certificate_life_s, request, &credentials->certificate);
    if (r == 0)
        r = credentials_save(options->dir, credentials);
    if (r == 0)
        r = credentials_save_authority_key(options->dir, credentials->keys,
                                           buffer_bytes(&out->authority_key));
    if (r == 0 &&
        identity_pem_digest(buffer_bytes(&credentials->authority), out->token.authority) != 0)
        r = err_new(-EUCLEAN);
    memcpy(out->worker_token.authority, out->token.authority, sizeof out->token.authority);
    return r < 0 ? err_up(r) : 0;
}

/* `restored` is the name of the cluster whose backup was restored here, or NULL. */
static int bootstrap(const struct manager_options *options, struct env *env,
                     const struct startup_claim *claim, const char *restored, struct startup *out)
{
    scope(buffer_fini) struct buffer request = {0};
    struct member described;
    int r = prepare_new_member(options, claim, &out->credentials, &request, &described);

    if (r != 0)
        return r;
    r = manager_identity_create(&described, &out->self);
    if (r == 0)
        r = create_token(TOKEN_MANAGER, &out->token);
    if (r == 0)
        r = create_token(TOKEN_WORKER, &out->worker_token);
    if (r == 0 && restored)
        snprintf(out->self.cluster, sizeof out->self.cluster, "%s", restored);
    if (r == 0)
        r = certify(options, restored ? env : NULL, buffer_bytes(&request), out);
    if (r < 0)
        return failed_at("cannot bootstrap", options->dir, r);
    out->first = true;
    log_info("manager.bootstraps id=%" PRIu64 " cluster=%s", out->self.member.id,
             out->self.cluster);
    return 0;
}

static int join_cluster(uv_loop_t *loop, const struct manager_options *options, struct env *env,
                        const struct startup_claim *claim, struct startup *out)
{
    scope(buffer_fini) struct buffer request = {0};
    struct member described;
    struct join_applicant joiner = {.member = &described};
    int r = prepare_new_member(options, claim, &out->credentials, &request, &described);

    if (r != 0)
        return r;
    joiner.request = buffer_bytes(&request);
    r = join_run(loop, options, &joiner, claim->source, &out->credentials, &out->self);
    if (r != 0)
        return r == JOIN_STOPPED ? STARTUP_DONE : STARTUP_FAILED;
    r = credentials_save(options->dir, &out->credentials);
    if (r == 0)
        r = manager_identity_save(env, &out->self);
    if (r < 0)
        return failed_at("cannot store the identity of this manager", options->dir, r);
    log_info("manager.joined id=%" PRIu64 " cluster=%s", out->self.member.id, out->self.cluster);
    return 0;
}

/* A restored backup can create a cluster, but not join one. */
static int start_restored(const struct manager_options *options, struct env *env,
                          const struct startup_claim *claim, const char *cluster,
                          struct startup *out)
{
    if (!options->bootstrap)
        return failed(mem_format(
            "%s holds a restored backup: start it with --bootstrap to create a new cluster from it",
            options->dir));
    return bootstrap(options, env, claim, cluster, out);
}

int startup_run(uv_loop_t *loop, const struct manager_options *options, struct env *env,
                const struct startup_claim *claim, struct startup *out)
{
    char restored[MANAGER_CLUSTER_CHARS];
    int r = manager_identity_load(env, &out->self);

    out->credentials.keys = env_keys(env);
    if (r < 0)
        return err_up(r);
    if (r == 0)
        return resume(options, env, out);
    r = manager_identity_restored(env, restored);
    if (r < 0)
        return err_up(r);
    if (r == 0)
        return start_restored(options, env, claim, restored, out);
    if (options->bootstrap)
        return bootstrap(options, env, claim, NULL, out);
    if (options->join)
        return join_cluster(loop, options, env, claim, out);
    return failed(
        mem_format("%s holds no state: use --bootstrap to create a cluster, or --join to join one",
                   options->dir));
}

void startup_fini(struct startup *startup)
{
    credentials_fini(&startup->credentials);
    pem_wipe(&startup->authority_key);
}

static int write_token(const char *dir, const char *name, const struct token *token)
{
    scope(text_free) char *temp_path = mem_format("%s/.%s", dir, name);
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    char text[TOKEN_TEXT];
    scope(text_free) char *line = mem_format("%s\n", token_format(token, text));

    return err_up(file_replace_via(path, temp_path, text_bytes(line), 0600, FILE_FSYNC));
}

int startup_write_tokens(const char *dir, const struct startup *startup)
{
    int r = write_token(dir, "worker.token", &startup->worker_token);

    return r < 0 ? err_up(r) : err_up(write_token(dir, "manager.token", &startup->token));
}
