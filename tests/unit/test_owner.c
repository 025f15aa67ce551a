/* Tests whose connections a lab serves. Other users' sockets are tested in test_lab_owner.py. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/net/owner.h"
#include "tests/unit/cases.h"

/* Return the server's end of a new connection. */
static int connect_pair(int family, int *out_client)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr_in6 mapped = {.sin6_family = AF_INET6,
                                  .sin6_addr.s6_addr = {[10] = 0xff, 0xff, 127, 0, 0, 1}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), server;

    ck_assert_int_eq(bind(listener, (struct sockaddr *)&at, sizeof at), 0);
    ck_assert_int_eq(listen(listener, 1), 0);
    ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof at}), 0);
    mapped.sin6_port = at.sin_port;
    *out_client = socket(family, SOCK_STREAM, 0);
    if (family == AF_INET6 && *out_client >= 0)
        ck_assert_int_eq(connect(*out_client, (struct sockaddr *)&mapped, sizeof mapped), 0);
    else {
        if (*out_client < 0) /* The machine has no IPv6. */
            *out_client = socket(AF_INET, SOCK_STREAM, 0);
        ck_assert_int_eq(connect(*out_client, (struct sockaddr *)&at, sizeof at), 0);
    }
    server = accept(listener, NULL, NULL);
    close(listener);
    return server;
}

TEST(a_client_counts_until_it_closes_its_socket, .rows = 2)
{
    int client, server = connect_pair(_i ? AF_INET6 : AF_INET, &client);

    ck_assert_int_eq(owner_check_support(), 0);
    ck_assert(owner_is_peer(server));
    shutdown(client, SHUT_WR);
    ck_assert(owner_is_peer(server));
    close(client); /* The kernel now reports it as root's. */
    ck_assert(!owner_is_peer(server));
    close(server);
}

TEST(only_root_serves_the_user_of_sudo)
{
    const unsigned other = geteuid() + 1;
    char text[16];

    unsetenv("SUDO_UID");
    ck_assert(owner_is_user(geteuid()) && owner_is_user(0) && !owner_is_user(other));
    snprintf(text, sizeof text, "%u", other);
    setenv("SUDO_UID", text, 1);
    ck_assert_int_eq(owner_is_user(other), geteuid() == 0);
    ck_assert(!owner_is_user(other + 1));
}
