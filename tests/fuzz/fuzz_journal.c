/* Fuzzes journal records: an intact batch with arbitrary content. A manager must either start with
 * it or refuse to start. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/api/state/tables.h"
#include "server/base/must.h"
#include "storage/env/env.h"
#include "storage/env/journal.h"
#include "storage/log.h"

enum {
    MAP_BYTES = 4 << 20,
    JOURNAL_CAPACITY = 1 << 16,
    SECOND_TRANSACTION = 2, /* The first one created the databases. */
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_batch(const char *dir, const uint8_t *data, size_t size)
{
    scope(journal_free) struct journal *journal = NULL;
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    must(fd >= 0);
    must(journal_open(fd, false, &journal) == 0);
    (void)journal_write(journal, SECOND_TRANSACTION, (struct bytes){data, size});
    close(fd);
}

static void start_from(const char *dir)
{
    scope(env_free) struct env *env = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    struct log_journaled secured;
    uint64_t first, last;

    if (env_open(dir, MAP_BYTES, table_names, TABLE_COUNT, &env) < 0)
        return;
    (void)log_journaled_get(env, &secured);
    if (env_write(env, &txn) == 0)
        (void)log_bounds(txn, &first, &last);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char dir[] = "/dev/shm/fuzz-journal-XXXXXX";
    struct env *env = NULL;

    if (size == 0)
        return 0;
    must(mkdtemp(dir) != NULL);
    must(env_open(dir, MAP_BYTES, table_names, TABLE_COUNT, &env) == 0);
    must(env_journal_enable(env, JOURNAL_CAPACITY) == 0);
    env_free(env);
    write_batch(dir, data, size);
    start_from(dir);
    must(env_remove(dir) == 0);
    return 0;
}
