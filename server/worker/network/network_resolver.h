/*
 * Finds the host's DNS server if it has a loopback address, which tasks cannot reach.
 */
#pragma once

/* Return the first DNS server in /etc/resolv.conf that has a loopback address, such as "127.0.0.1",
 * or NULL. Port 53 of the bridge's address is redirected to it. The caller frees the result. */
char *names_local_server(void);
