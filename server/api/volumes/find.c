#include "server/api/volumes/find.h"

#include <errno.h>
#include <string.h>

#include "server/api/render.h"
#include "server/api/volumes/advice.h"
#include "server/api/volumes/standby/history.h"
#include "server/model/task/volume_name.h"
#include "storage/record.h"

struct search {
    struct txn *txn;
    const char *name;
    const char *cluster; /* NULL: any. */
    Volume__Volume *found;
    char *found_in;
    char *also_in;    /* A second cluster that has the volume. */
    char *member;     /* A member's volume whose name starts with `name`, as a hint. */
    char *deleted_in; /* A cluster in which it can be brought back. */
};

static void search_fini(struct search *search)
{
    volume_record_free(search->found);
    free(search->found_in);
    free(search->also_in);
    free(search->member);
    free(search->deleted_in);
}

static int note_member(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct search *search = context;
    const size_t skipped = sizeof(uint64_t);

    (void)txn;
    (void)value;
    search->member = mem_format("%.*s", (int)(key.len - skipped), (const char *)key.base + skipped);
    return WALK_STOP;
}

static int find_member(struct search *search, uint64_t cluster_seq)
{
    struct key prefix = volume_name_key(cluster_seq, search->name);

    if (search->member || prefix.len == 0)
        return 0;
    key_add_byte(&prefix, '.');
    return err_up(
        record_walk(search->txn, TABLE_VOLUME_NAME, &prefix, prefix.len, note_member, search));
}

static int search_cluster(struct search *search, const State__Cluster *cluster)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r;

    if (search->cluster && strcmp(cluster->name, search->cluster) != 0)
        return WALK_CONTINUE;
    r = table_volume_by_name(search->txn, cluster->seq, search->name, &volume);
    if (r != 0)
        return err_up(r > 0 ? find_member(search, cluster->seq) : r);
    if (search->found && strcmp(search->found_in, cluster->name) != 0) {
        search->also_in = mem_string(cluster->name);
        return WALK_STOP;
    }
    /* A cluster that was deleted and created again comes twice. The newer one wins. */
    volume_record_free(search->found);
    search->found = steal(volume);
    message_set_text(&search->found_in, mem_string(cluster->name));
    return WALK_CONTINUE;
}

static int read_cluster(void *out, struct txn *txn, struct bytes key, struct bytes value)
{
    int r = key.len > sizeof(uint64_t) ? table_cluster(txn, be64_get(key.base), out) : TABLE_ABSENT;

    (void)value;
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return WALK_STOP;
}

/* Visit only the clusters that have volumes. */
static int search_clusters(struct search *search)
{
    int r = 0;

    for (struct key from = key_number(1); r == 0;) {
        scope(cluster_record_free) State__Cluster *cluster = NULL;

        r = record_walk(search->txn, TABLE_VOLUME_NAME, &from, 0, read_cluster, &cluster);
        if (!cluster)
            break;
        from = key_number(cluster->seq + 1);
        r = search_cluster(search, cluster);
    }
    return r < 0 ? err_up(r) : 0;
}

/* search->deleted_in stays NULL unless a connected worker still has a state of the volume. */
static int find_deleted(struct search *search)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(worker_record_free) State__Worker *holder = NULL;
    Volume__Volume volume = {.name = (char *)search->name};
    struct found_state found = {0};
    int r = search->cluster ? table_cluster_by_name(search->txn, search->cluster, &cluster) : 0;

    volume.cluster_seq = cluster ? cluster->seq : 0;
    if (r == 0 && volume_name_is_valid(search->name))
        r = history_find(search->txn, &volume, 0, UINT64_MAX, &found);
    if (r == 0 && found.worker_seq)
        r = table_worker(search->txn, found.worker_seq, &holder);
    if (holder && !cluster)
        r = table_cluster(search->txn, holder->cluster_seq, &cluster);
    if (holder && cluster)
        search->deleted_in = mem_string(cluster->name);
    return r < 0 ? err_up(r) : 0;
}

static Command__Problem *not_found(const struct search *search)
{
    scope(text_free) char *where =
        search->cluster ? mem_format(" in cluster \"%.64s\"", search->cluster) : mem_string("");
    scope(text_free) char *argument =
        search->deleted_in ? volume_argument(search->name, search->deleted_in) : NULL;

    if (argument)
        return problem_new(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                           "there is no volume \"%.64s\"%s: it was deleted, and `cais volumes "
                           "restore %s --to 1s` brings it back",
                           search->name, where, argument);
    if (search->member)
        return problem_new(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                           "there is no volume \"%.64s\"%s: each member has its own, such as "
                           "\"%.128s\"",
                           search->name, where, search->member);
    return problem_new(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                       "there is no volume \"%.64s\"%s: see `cais volumes list`", search->name,
                       where);
}

int volume_find(struct txn *txn, const char *name, const char *cluster, Volume__Volume **out,
                Command__Problem **out_problem)
{
    struct search search = {txn, name ? name : "", .cluster = cluster && *cluster ? cluster : NULL};
    int r = search_clusters(&search);

    if (r == 0 && !search.found)
        r = find_deleted(&search);
    if (r == 0 && search.also_in) {
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                   "the clusters \"%.64s\" and \"%.64s\" both have a volume "
                                   "\"%.64s\": specify one with --cluster",
                                   search.found_in, search.also_in, search.name);
        r = TABLE_SEVERAL;
    } else if (r == 0 && !search.found) {
        *out_problem = not_found(&search);
        r = TABLE_ABSENT;
    } else if (r == 0) {
        *out = steal(search.found);
    }
    search_fini(&search);
    return r > 0 ? r : err_up(r);
}
