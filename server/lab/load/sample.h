/*
 * `cais lab sample`: the program that a scenario's sample services run. It listens on HOST and
 * PORT.
 *
 *     GET /health   responds immediately
 *     GET /keys     store only: lists the stored keys, one per line
 *     PUT /KEY      store only: responds once the key, a number, is on disk
 *     GET /...      makes its calls, then names the responding task; 502 if a call failed
 *
 * On SIGTERM it stops accepting connections, and exits when the open ones have closed.
 */
#pragma once

#define SAMPLE_HEALTH_PATH "/health"
#define SAMPLE_KEYS_PATH   "/keys"
#define SAMPLE_VOLUME      "data" /* Directory where a store's volume is mounted. */

enum { SAMPLE_CALLS_MAX = 1000 };

int sample_main(int argc, char **argv);
