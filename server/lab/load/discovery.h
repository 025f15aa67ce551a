/*
 * Tracks the addresses of a service's running tasks, like a client that uses service discovery.
 *
 * A thread polls the API a few times a second. While no manager answers, the last list is kept.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

struct discovery;

/* Start polling; blocks until the first poll is done. Copies the strings. The caller frees the
 * result. */
struct discovery *discovery_new(const char *endpoint, const char *service);
void discovery_free(struct discovery *discovery);

/* Pick an address round-robin by `turn`, and return the number of addresses, which may be 0.
 * Thread-safe. */
size_t discovery_pick(struct discovery *discovery, size_t turn, struct sockaddr_in *out);

/* Parse IPV4:PORT. Returns false if it is something else. */
bool discovery_parse_address(const char *text, struct sockaddr_in *out);
