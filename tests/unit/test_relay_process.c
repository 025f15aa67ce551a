/* Test the daemon's channel to the process relay. The test responds in place of the relay. */
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/lab/network/processes/relay_process.h"
#include "tests/unit/cases.h"

static struct traffic_back_end back_end;

__typeof__(traffic_attach) __wrap_traffic_attach;

void __wrap_traffic_attach(struct traffic *traffic, enum traffic_path path,
                           const struct traffic_back_end *attached)
{
    (void)traffic, (void)path;
    back_end = *attached;
}

static bool is_acknowledged(const struct conditions *conditions)
{
    scope(text_free) char *problem = back_end.changed(back_end.owner, conditions);

    return !problem;
}

static void acknowledge(int fd)
{
    ck_assert_int_eq(send(fd, &(size_t){0}, sizeof(size_t), MSG_NOSIGNAL), sizeof(size_t));
}

/* If its channel were closed, the relay would clear all faults while the daemon still lists
 * them. */
TEST(a_stalled_relay_still_receives_every_update)
{
    const struct timeval timeout = {.tv_usec = 1000};
    scope(layout_free) struct layout *layout = NULL;
    struct layout_options options;
    struct conditions *conditions;
    struct relay_process relay;
    char bytes[4096];
    ssize_t len;
    int ends[2];

    layout_options_default(&options);
    layout = layout_new(&options);
    conditions = conditions_new(layout, &(struct latencies){0});
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    relay = (struct relay_process){.layout = layout, .channel = ends[0]};
    relay_process_attach(&relay, &(struct lab_inventory){0}, NULL);

    ck_assert(!is_acknowledged(conditions));
    len = recv(ends[1], bytes, sizeof bytes, MSG_DONTWAIT);
    ck_assert(!is_acknowledged(conditions));
    ck_assert_int_eq(recv(ends[1], bytes, sizeof bytes, MSG_DONTWAIT), len);
    acknowledge(ends[1]);
    acknowledge(ends[1]);
    ck_assert_msg(!is_acknowledged(conditions), "a late answer was taken for a new one");
    acknowledge(ends[1]);
    acknowledge(ends[1]);
    ck_assert(is_acknowledged(conditions));

    conditions_free(conditions);
    close(ends[0]);
    close(ends[1]);
}
