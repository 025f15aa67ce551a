/*
 * The agent's side of standby copies: runs `cais volume-standby` (service.h) while the worker has
 * orders or a store, passes the orders on, and holds its results until the managers have stored
 * them. Nothing here waits.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/supervise.pb-c.h"
#include "proto/volume.pb-c.h"

struct standbys;

/* The strings are borrowed until standbys_close(). */
struct standbys_config {
    const char *dir;
    const char *address;
    /* Return the worker's TLS credentials, which the caller frees, or NULL. */
    Supervise__Credentials *(*credentials)(void *context);
    /* Called when there may be something to report, or standbys_is_settled() has changed. */
    void (*on_news)(void *context);
    void *context;
};

struct standbys *standbys_open(uv_loop_t *loop, const struct standbys_config *config);

/* Stop the process without waiting for it. Accepts NULL. */
void standbys_close(struct standbys *standbys);

/* Follow a response's orders, which are copied. */
void standbys_execute(struct standbys *standbys, const Volume__SyncResponse *response);

/* Return whether only rounds of the present orders can still commit. */
bool standbys_is_settled(const struct standbys *standbys);

/* Return the order by which this worker is the volume's source, or NULL. It is borrowed until the
 * next standbys_execute(). */
const Volume__StandbyOrder *standbys_find(const struct standbys *standbys, const char *volume);

/* Have the histories listed again at once, since a job may have changed them. */
void standbys_refresh(struct standbys *standbys);

/* Add the store and the histories, if the cluster keeps standby copies and they are known. */
void standbys_describe(struct standbys *standbys, Volume__Inventory *inventory);

/* Append the results that are not stored yet. */
void standbys_report(struct standbys *standbys, Volume__SyncRequest *request);

/* Record that the results of the last standbys_report() are stored. */
void standbys_acknowledge(struct standbys *standbys);
