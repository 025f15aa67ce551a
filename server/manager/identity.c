#include "server/manager/identity.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "storage/log.h"

enum {
    API_PORT = 4510,
    RPC_PORT = 4511,
    CLUSTER_BYTES = 16,
};

static const char DEFAULT_HOST[] = "127.0.0.1";

static int read_identity(struct txn *txn, struct manager_identity *out)
{
    struct log_self identity;
    struct manager_identity self = {.member.role = MEMBER_VOTER};
    int r = log_self_get(txn, &identity);

    if (r != 0)
        return r < 0 ? err_up(r) : MANAGER_IDENTITY_NONE;
    self.member.id = identity.id;
    if (!member_id_is_valid(identity.id) || strlen(identity.cluster) >= MANAGER_CLUSTER_CHARS ||
        member_parse(identity.record, &self.member) != 0)
        return err_new(-EUCLEAN);
    snprintf(self.cluster, sizeof self.cluster, "%s", identity.cluster);
    *out = self;
    return 0;
}

int manager_identity_load(struct env *env, struct manager_identity *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn); /* Reads work on a full disk. */

    if (r == 0)
        r = log_format_check(txn);
    if (r < 0)
        return err_up(r);
    r = read_identity(txn, out);
    return r < 0 ? err_up(r) : r;
}

int manager_identity_save(struct env *env, const struct manager_identity *self)
{
    scope(txn_abort) struct txn *txn = NULL;
    char record[MEMBER_TEXT];
    struct log_self identity = {self->member.id, self->cluster,
                                member_format(&self->member, record)};
    int r = env_write(env, &txn);

    if (r == 0)
        r = log_format(txn);
    if (r == 0)
        r = log_self_put(txn, &identity);
    return r < 0 ? err_up(r) : err_up(txn_commit(steal(txn)));
}

int manager_identity_restored(struct env *env, char out_cluster[MANAGER_CLUSTER_CHARS])
{
    scope(txn_abort) struct txn *txn = NULL;
    const char *cluster;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = log_restored_get(txn, &cluster);
    if (r != 0)
        return r < 0 ? err_up(r) : MANAGER_IDENTITY_NONE;
    if (strlen(cluster) >= MANAGER_CLUSTER_CHARS)
        return err_new(-EUCLEAN);
    snprintf(out_cluster, MANAGER_CLUSTER_CHARS, "%s", cluster);
    return 0;
}

static bool is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

char *manager_identity_describe(const struct manager_options *options, struct member *out)
{
    const char *bind = options->bind ? options->bind : DEFAULT_HOST;
    const char *host = options->advertise ? options->advertise : bind;
    struct member member = {
        .role = MEMBER_VOTER,
        .api_port = options->api_port ? options->api_port : API_PORT,
        .rpc_port = options->rpc_port ? options->rpc_port : RPC_PORT,
        .peer_port = options->peer_port ? options->peer_port : MANAGER_PEER_PORT,
    };

    if (!options->name)
        return mem_string("--name is missing");
    if (!options->zone)
        return mem_string("--zone is missing");
    if (is_wildcard(host))
        return mem_format("other managers cannot reach %s: --advertise is missing", host);
    if (strlen(host) > MEMBER_HOST_CHARS)
        return mem_string("the host in --advertise is too long");
    snprintf(member.name, sizeof member.name, "%s", options->name);
    snprintf(member.zone, sizeof member.zone, "%s", options->zone);
    snprintf(member.host, sizeof member.host, "%s", host);
    if (!member_is_valid(&member))
        return mem_format("\"%s\" is not a valid host", host);
    *out = member;
    return NULL;
}

static char *differs(const char *flag, const char *given, const char *stored)
{
    if (!given || strcmp(given, stored) == 0)
        return NULL;
    return mem_format("--%s is \"%s\", but the cluster knows this manager with \"%s\"; omit the "
                      "flag, or remove this manager and join again",
                      flag, given, stored);
}

static char *port_differs(const char *flag, uint16_t given, uint16_t stored)
{
    char text[2][8];

    snprintf(text[0], sizeof text[0], "%u", given);
    snprintf(text[1], sizeof text[1], "%u", stored);
    return given ? differs(flag, text[0], text[1]) : NULL;
}

char *manager_identity_check_flags(const struct manager_options *options,
                                   const struct manager_identity *self)
{
    const struct member *member = &self->member;
    char *problem = differs("name", options->name, member->name);

    if (!problem)
        problem = differs("zone", options->zone, member->zone);
    if (!problem)
        problem = differs("advertise", options->advertise, member->host);
    if (!problem)
        problem = port_differs("api-port", options->api_port, member->api_port);
    if (!problem)
        problem = port_differs("rpc-port", options->rpc_port, member->rpc_port);
    if (!problem)
        problem = port_differs("peer-port", options->peer_port, member->peer_port);
    return problem;
}

int manager_identity_create(const struct member *described, struct manager_identity *out)
{
    struct manager_identity self = {.member = *described};
    uint8_t name[CLUSTER_BYTES];

    if (getrandom(name, sizeof name, 0) != sizeof name ||
        getrandom(&self.member.id, sizeof self.member.id, 0) != sizeof self.member.id)
        return err_new(-EIO);
    self.member.id &= INT64_MAX;
    if (self.member.id == 0)
        self.member.id = 1;
    hex_put(name, sizeof name, self.cluster);
    *out = self;
    return 0;
}
