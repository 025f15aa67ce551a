/*
 * Network addresses in text form: "10.0.0.1:4511", "[::1]:4511", "manager-1:4511".
 *
 * A host name is resolved by getaddrinfo(), which may block for a long time. Parse addresses at
 * startup or in a thread that may block, not in a turn. The first result is used, IPv4 before IPv6.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

enum {
    ADDRESS_TEXT = 64,     /* Space for any formatted address and its NUL. */
    ADDRESS_PROBLEM = 400, /* Space for any error message of address_parse() and its NUL. */
};

/* Parse "host:port". Port 0 is allowed: a listener then gets one from the kernel. On failure *out
 * is untouched, and `problem`, unless NULL, gets an error message that quotes `text`. Return
 * -EINVAL for an invalid address, -ENXIO if the name has no address, or -EAGAIN if the resolver is
 * not answering. */
int address_parse(const char *text, struct sockaddr_storage *out, char *problem);

/* Write "host:port" with a numeric host, in brackets for IPv6, and return `out`. */
const char *address_format(const struct sockaddr_storage *address, char out[ADDRESS_TEXT]);

/* Write the numeric host without brackets, and return `out`. */
const char *address_host(const struct sockaddr_storage *address, char out[ADDRESS_TEXT]);

uint16_t address_port(const struct sockaddr_storage *address);
void address_set_port(struct sockaddr_storage *address, uint16_t port);

/* Return whether family, host and port are equal. */
bool address_equals(const struct sockaddr_storage *a, const struct sockaddr_storage *b);

/* Return whether the host is 0.0.0.0 or ::, which stand for all of the machine's addresses. */
bool address_is_any(const struct sockaddr_storage *address);

/* Return whether this IPv4 or IPv6 address is a loopback address. */
bool address_is_loopback(const struct sockaddr *socket_address);
