/*
 * Turns the requests that HAProxy has served into CloudWatch measurements and load balancer access
 * logs. Reads HAProxy's log lines (proxy_log.h) as they arrive, and receives its counters after
 * each poll.
 */
#pragma once

#include <uv.h>

#include "proto/balancer.pb-c.h"
#include "server/worker/balancer/haproxy/proxy_poll.h"

struct requests;

/* `dir` is the node's directory, and `worker_dir` is where access logs are queued for upload.
 * Copies both. Close *out with requests_close(). */
int requests_open(uv_loop_t *loop, const char *dir, const char *worker_dir, struct requests **out);
void requests_close(struct requests *requests);

/* Borrows `configuration` until the next call has returned, or until requests_close(). */
void requests_use(struct requests *requests, const Balancer__Configuration *configuration);

/* Update the listeners' counters from a poll, and log how many lines HAProxy has dropped. */
void requests_observe(struct requests *requests, const struct poll_result *polled);

/* Return the measurements since the last call, without the connections of target groups. The caller
 * frees the result. */
Balancer__Measurements *requests_take(struct requests *requests);
