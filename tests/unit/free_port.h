/*
 * Finds unused ports for test servers, low enough that the following port numbers are valid too.
 */
#pragma once

#include <arpa/inet.h>
#include <check.h>
#include <sys/socket.h>
#include <unistd.h>

/* Return a port that was free at this address (host order) a moment ago. */
static inline unsigned free_port(uint32_t address)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    socklen_t size = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_eq(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
    getsockname(fd, (struct sockaddr *)&at, &size);
    close(fd);
    return ntohs(at.sin_port) < 65000 ? ntohs(at.sin_port) : 64000;
}
