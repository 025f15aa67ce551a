/*
 * A volume's copies together with their workers and users: what every decision about a job is
 * based on. All of it is read from the tables, so in apply it does not include changes that the
 * same command has made to cached workers.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/api/volumes/tables.h"
#include "server/api/volumes/users.h"

struct site {
    Volume__Copy *copy;
    State__Worker *worker; /* NULL: its record is gone. */
    bool is_connected;     /* False also for a worker that was removed or deregistered. */
    bool is_removed;
    struct volume_users users; /* Of all the worker's volumes; see site_user(). */
};

struct sites {
    const Volume__Volume *volume;
    struct site *items; /* Sorted by worker seq. */
    size_t count;
};

/* Borrows `volume` until sites_fini(), which must be called also after a failure. */
int sites_read(struct txn *txn, const Volume__Volume *volume, struct sites *out);
void sites_fini(struct sites *sites);

static inline void sites_fini_scoped(struct sites *sites)
{
    sites_fini(sites);
}

/* Return the site on this worker, or NULL. */
struct site *sites_find(const struct sites *sites, uint64_t worker_seq);

/* Return the site whose copy was used last, among those that are holders; or NULL. */
const struct site *sites_newest(const struct sites *sites);

/* Return the user of the site's copy that follows `after`, the first if that is NULL; or NULL. */
const struct volume_user *site_user(const struct sites *sites, const struct site *site,
                                    const struct volume_user *after);

/* Return whether the site's worker is lost, and may still run a task that writes to its copy and
 * that no lease ends. Only an operator can know, and removing the worker says that it does not. */
bool site_may_still_write(const struct sites *sites, const struct site *site);

/* Return the worker's name, for messages. */
const char *site_name(const struct site *site);
