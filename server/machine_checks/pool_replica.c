#include "server/machine_checks/pool_replica.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/xattr.h>

#include "proto/codec/message.h"
#include "server/base/endian.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/efs/pool_health.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define GLUSTERD       "/var/lib/glusterd"
#define TYPE_REPLICATE "2"

enum { STORE_BYTES_MAX = 64 << 10, EXAMINED_MAX = 10000, GFID_CHARS = 36 };

/* The attribute trusted.afr.BRICK-ID of a file counts the changes that this brick has missed. */
enum change { DATA, METADATA, ENTRIES, CHANGES };

struct measurement {
    const char *root;
    Ask__PoolReplica *out;
    char *attributes[POOL_REPLICAS_MAX]; /* For each of out->peers. */
    char *brick;                         /* The local one's directory. */
    uint64_t port;
};

/* ---- glusterd's files, which have lines of KEY=VALUE */

/* The functions of this section return strings that the caller frees. */
static char *value_of(struct buffer *store, const char *key)
{
    scope(text_free) char *label = mem_format("\n%s=", key);
    const char *line = strstr(buffer_text(store), label), *value = line ? line + strlen(label) : "";

    return mem_format("%.*s", (int)strcspn(value, "\n"), value);
}

static bool has_value(struct buffer *store, const char *key, const char *expected)
{
    scope(text_free) char *value = value_of(store, key);

    return text_equals(value, expected);
}

static int read_store(const char *dir, const char *name, struct buffer *out)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    buffer_append_text(out, "\n");
    return file_read(path, STORE_BYTES_MAX, out);
}

/* *out is the volume's directory, or NULL if there is none. */
static int find_volume(const char *glusterd, char **out)
{
    scope(text_free) char *path = mem_format("%s/vols", glusterd);
    scope(text_free) char *found = NULL;
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);
    size_t count = 0;

    for (const char *name; (name = directory_read(dir, &r));) {
        free(steal(found));
        if (text_equals(name, "cais") || count++ == 0)
            found = mem_format("%s/%s", path, name);
        if (text_equals(name, "cais"))
            break;
    }
    *out = steal(found);
    return r;
}

static int add_brick(struct measurement *measurement, const char *bricks, const char *name,
                     const char *own_uuid)
{
    Ask__PoolReplica *out = measurement->out;
    scope(buffer_fini) struct buffer store = {0};
    int r = out->n_peers < POOL_REPLICAS_MAX ? read_store(bricks, name, &store) : -E2BIG;
    scope(text_free) char *id = value_of(&store, "brick-id");
    scope(text_free) char *path = value_of(&store, "path");
    scope(text_free) char *port = value_of(&store, "listen-port");
    Ask__PoolPeer *peer;

    if (r < 0 || !*id)
        return r < 0 ? r : -EBADMSG;
    peer = (Ask__PoolPeer *)message_new(&ask__pool_peer__descriptor);
    peer->host = value_of(&store, "hostname");
    measurement->attributes[out->n_peers] = mem_format("trusted.afr.%s", id);
    out->peers = mem_grow(out->peers, out->n_peers, sizeof *out->peers);
    out->peers[out->n_peers++] = peer;
    if (!measurement->brick && has_value(&store, "uuid", own_uuid)) {
        out->host = mem_string(peer->host);
        measurement->brick = mem_format("%s%s", measurement->root, path);
        measurement->port = number_prefix(port);
    }
    return 0;
}

/* The volume's file `info` names those of its bricks. */
static int add_bricks(struct measurement *measurement, const char *volume, const char *own_uuid)
{
    scope(text_free) char *bricks = mem_format("%s/bricks", volume);
    scope(buffer_fini) struct buffer info = {0};
    int r = read_store(volume, "info", &info);
    scope(text_free) char *count = value_of(&info, "count");

    if (r < 0 || !has_value(&info, "type", TYPE_REPLICATE) ||
        !has_value(&info, "replica_count", count))
        return r;
    for (size_t i = 0; i < number_prefix(count) && r == 0; i++) {
        scope(text_free) char *key = mem_format("brick-%zu", i);
        scope(text_free) char *name = value_of(&info, key);

        r = add_brick(measurement, bricks, name, own_uuid);
    }
    return r;
}

static int read_layout(struct measurement *measurement)
{
    scope(text_free) char *glusterd = mem_format("%s" GLUSTERD, measurement->root);
    scope(text_free) char *volume = NULL;
    scope(text_free) char *own_uuid = NULL;
    scope(buffer_fini) struct buffer own = {0};
    int r = find_volume(glusterd, &volume);

    if (r < 0 || !volume)
        return r;
    r = read_store(glusterd, "glusterd.info", &own);
    own_uuid = value_of(&own, "UUID");
    return r < 0 ? r : add_bricks(measurement, volume, own_uuid);
}

/* ---- clients */

/* A line starts as in "0: 0B01A8C0:5DC9 0C01A8C0:BFFE 01": the local end, the remote end, and the
 * state, where 01 is "established". */
static int count_clients(const struct measurement *measurement)
{
    scope(text_free) char *path = mem_format("%s/proc/net/tcp", measurement->root);
    scope(text_free) char *own_port = mem_format("%04" PRIX64, measurement->port);
    scope(buffer_fini) struct buffer seen = {0};
    scope(file_fclose) FILE *table = fopen(path, "re");
    char line[256], port[5], client[9], state[3];

    if (!table)
        return -errno;
    while (fgets(line, sizeof line, table))
        if (sscanf(line, "%*s %*8s:%4s %8s:%*s %2s", port, client, state) == 3 &&
            text_equals(port, own_port) && text_equals(state, "01") &&
            !strstr(buffer_text(&seen), client)) {
            buffer_append_format(&seen, "%s ", client);
            measurement->out->client_count++;
        }
    return 0;
}

/* ---- the index of files to heal */

/* A file's handle is a hard link. A directory's is a symbolic link without attributes. The caller
 * frees the result. */
static char *handle_of(const char *brick, const char *gfid)
{
    scope(text_free) char *path =
        mem_format("%s/.glusterfs/%.2s/%.2s/%s", brick, gfid, gfid + 2, gfid);

    return lgetxattr(path, "trusted.gfid", NULL, 0) < 0 ? mem_format("%s/.", path) : steal(path);
}

/* GlusterFS merges directories that differ, so their entries are no conflict. */
static bool add_missed(Ask__PoolPeer *peer, const char *gfid, const uint8_t *counts)
{
    bool has_missed = false;

    for (enum change change = DATA; change < CHANGES; change++) {
        if (be32_get(counts + change * sizeof(uint32_t)) == 0)
            continue;
        peer->is_behind = has_missed = true;
        if (change == ENTRIES || peer->n_stale_files == POOL_STALE_FILES_MAX)
            continue;
        peer->stale_files = mem_grow(peer->stale_files, peer->n_stale_files, sizeof(uint64_t));
        peer->stale_files[peer->n_stale_files++] = fnv_byte(text_hash(gfid), (uint8_t)change);
    }
    return has_missed;
}

/* The index also has files that are merely being written, or that were deleted. */
static bool needs_healing(const struct measurement *measurement, const char *gfid)
{
    scope(text_free) char *handle = handle_of(measurement->brick, gfid);
    Ask__PoolReplica *out = measurement->out;
    bool is_needed = false;

    for (size_t i = 0; i < out->n_peers; i++) {
        uint8_t counts[CHANGES * sizeof(uint32_t)] = {0};

        if (lgetxattr(handle, measurement->attributes[i], counts, sizeof counts) >= 0)
            is_needed |= add_missed(out->peers[i], gfid, counts);
        else if (errno != ENODATA && errno != ENOENT)
            out->has_unexamined = is_needed = true;
    }
    return is_needed;
}

static int read_index(const struct measurement *measurement)
{
    scope(text_free) char *path = mem_format("%s/.glusterfs/indices/xattrop", measurement->brick);
    scope(directory_close) DIR *dir = opendir(path);
    Ask__PoolReplica *out = measurement->out;
    size_t count = 0;
    int r = 0;

    /* Without the right to read trusted attributes, every file would seem to have none. */
    if (!dir || getxattr(measurement->brick, "trusted.glusterfs.volume-id", NULL, 0) < 0)
        return -errno;
    for (const char *name; (name = directory_read(dir, &r));) {
        if (strlen(name) != GFID_CHARS) /* The entries are hard links to "xattrop-GFID". */
            continue;
        out->has_unexamined |= ++count > EXAMINED_MAX;
        out->backlog += count > EXAMINED_MAX || needs_healing(measurement, name);
    }
    return r;
}

Ask__PoolReplica *pool_replica_measure(const char *root)
{
    struct measurement measurement = {
        .root = root, .out = (Ask__PoolReplica *)message_new(&ask__pool_replica__descriptor)};
    int r = read_layout(&measurement);

    if (r == 0 && measurement.brick)
        r = count_clients(&measurement);
    if (r == 0 && measurement.brick)
        r = read_index(&measurement);
    if (r < 0)
        measurement.out->problem =
            mem_format("cannot read %s: %s", measurement.brick ?: GLUSTERD, strerror(-r));
    for (size_t i = 0; i < measurement.out->n_peers; i++)
        free(measurement.attributes[i]);
    free(measurement.brick);
    return measurement.out;
}
