/*
 * The allowlist of notification destinations. API users choose the addresses and a manager connects
 * to them, so the operator lists the permitted ones (`--notify`), separated by commas:
 *
 *     hooks.example.com:443    this host; *.example.com: any subdomain; *: any host
 *     10.0.0.0/8, [fd00::]/8   these addresses, whatever name resolved to them
 *
 * Each entry may have a port; without one, any port matches. The address that a name resolves to is
 * checked again when the connection is made. A name entry never permits loopback or link-local
 * addresses, whoever controls the name: those must be listed as addresses. The cluster's own ports
 * are only permitted by an entry that names the port.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "server/base/scope.h"

struct allowed;

/* Parse the list; "" or NULL allows nothing. Borrows `own_ports` until allowed_free(). Return NULL
 * and set *out, or return an error message. The caller frees either. */
char *allowed_parse(const char *list, const uint16_t *own_ports, size_t own_port_count,
                    struct allowed **out);
void allowed_free(struct allowed *allowed);

/* Return whether a connection for `host`, as written in the URL, may be made to `address`. */
bool allowed_permits(const struct allowed *allowed, const char *host,
                     const struct sockaddr *address);

/* Return whether a proxy may be given this host to connect to. Only a name entry permits a name,
 * because its address stays unknown. */
bool allowed_permits_unresolved(const struct allowed *allowed, const char *host, uint16_t port);

SCOPED(struct allowed *, allowed_free);
