/*
 * An HTTPS proxy that connects clients to a lab when they ask for AWS. That reaches those that
 * cannot be given an endpoint, such as version 4 of Terraform's provider inside a module.
 *
 * For one of AWS's hosts, it ends TLS with a certificate from the lab's authority (client_files.h).
 * Other connections are passed on unread, through the proxy in this process's environment, if any.
 */
#pragma once

#include "server/net/tls/authority.h"

struct aws_proxy {
    const char *lab; /* HOST:PORT. */
    const struct authority *authority;
};

/* Return a NO_PROXY list without the entries that may exempt one of those hosts. The caller frees
 * the result. */
char *aws_proxy_exemptions(const char *list);

/* Serve this user's connections to a listening socket, each on its own thread. Borrows `proxy` for
 * as long as the process runs. Returns only on an error. */
int aws_proxy_serve(const struct aws_proxy *proxy, int listener);
