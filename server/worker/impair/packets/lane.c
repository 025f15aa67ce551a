#include "server/worker/impair/packets/lane.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink_queue.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <time.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/system/clock.h"
#include "server/worker/network/routes/netlink.h"

enum {
    QUEUE_FIRST = 0xc000, /* Other programs use low queue numbers. */
    QUEUE_COUNT = 0x4000,
    QUEUE_TRIES = 64,

    HELD_PACKETS_MAX = 1 << 15,
    HELD_BYTES_MAX = 128 << 20,
    SOCKET_BYTES = 4 << 20,

    /* A lane with a bandwidth limit overflows when its backlog reaches both this duration and this
     * many packets. */
    BACKLOG_NS = 200 * 1000 * 1000,
    BACKLOG_PACKETS = 16,

    /* At this rate or above, sending 64 KiB in one piece takes at most half a millisecond. */
    UNSEGMENTED_BITS_PER_S = 1000 * 1000 * 1000,

    READ_MESSAGES = 64,
    MESSAGE_BYTES = 256,
    VERDICT_BYTES = 32,
    VERDICTS = 64,
};

#define NS_PER_S  UINT64_C(1000000000)
#define NS_PER_US UINT64_C(1000)

struct held {
    uint64_t due_ns;
    uint32_t id;
    uint32_t len : 31, is_lost : 1;
};

struct lane {
    struct mnl_socket *socket;
    uint16_t queue;
    struct packets_effect effect;
    struct rng rng;

    struct held *ring;
    size_t capacity; /* A power of two. */
    size_t first, count, bytes;
    uint32_t last_id;
    uint64_t idle_ns; /* When all held packets will have been sent, at the lane's bandwidth. */

    alignas(struct nlmsghdr) char verdicts[VERDICTS * VERDICT_BYTES];
    size_t verdicts_len;

    _Atomic uint64_t passed, lost, overflow;
};

uint64_t lane_now_ns(void)
{
    return clock_read_ns(CLOCK_MONOTONIC);
}

static struct nlmsghdr *begin_message(const struct lane *lane, void *at, uint16_t type)
{
    struct nlmsghdr *message = mnl_nlmsg_put_header(at);
    struct nfgenmsg *header = mnl_nlmsg_put_extra_header(message, sizeof *header);

    message->nlmsg_type = (uint16_t)(NFNL_SUBSYS_QUEUE << 8 | type);
    message->nlmsg_flags = NLM_F_REQUEST;
    header->res_id = htons(lane->queue);
    return message;
}

/* ---- verdicts */

/* If this fails, the next batch verdict covers these packets too. */
static void send_verdicts(struct lane *lane)
{
    if (lane->verdicts_len > 0)
        mnl_socket_sendto(lane->socket, lane->verdicts, lane->verdicts_len);
    lane->verdicts_len = 0;
}

/* `type` is NFQNL_MSG_VERDICT for one packet, or NFQNL_MSG_VERDICT_BATCH for all packets up to
 * `id`. */
static void add_verdict(struct lane *lane, uint16_t type, uint32_t id, uint32_t verdict)
{
    struct nlmsghdr *message = begin_message(lane, lane->verdicts + lane->verdicts_len, type);
    struct nfqnl_msg_verdict_hdr header = {.verdict = htonl(verdict), .id = htonl(id)};

    mnl_attr_put(message, NFQA_VERDICT_HDR, sizeof header, &header);
    lane->verdicts_len += message->nlmsg_len;
    if (lane->verdicts_len + VERDICT_BYTES > sizeof lane->verdicts)
        send_verdicts(lane);
}

static struct held *held_at(const struct lane *lane, size_t index)
{
    return &lane->ring[(lane->first + index) & (lane->capacity - 1)];
}

static bool has_due(const struct lane *lane, uint64_t now_ns)
{
    return lane->count > 0 && held_at(lane, 0)->due_ns <= now_ns;
}

uint64_t lane_release(struct lane *lane, uint64_t now_ns)
{
    while (has_due(lane, now_ns)) {
        struct held packet = *held_at(lane, 0);

        lane->first++;
        lane->count--;
        lane->bytes -= packet.len;
        atomic_fetch_add(packet.is_lost ? &lane->lost : &lane->passed, 1);
        if (!has_due(lane, now_ns) || held_at(lane, 0)->is_lost != packet.is_lost)
            add_verdict(lane, NFQNL_MSG_VERDICT_BATCH, packet.id,
                        packet.is_lost ? NF_DROP : NF_ACCEPT);
    }
    send_verdicts(lane);
    return lane->count > 0 ? held_at(lane, 0)->due_ns : UINT64_MAX;
}

/* ---- incoming packets */

static void hold(struct lane *lane, struct held packet)
{
    if (lane->count == lane->capacity) {
        size_t capacity = MAX(2 * lane->capacity, READ_MESSAGES);
        struct held *ring = mem_new_array(struct held, capacity);

        for (size_t i = 0; i < lane->count; i++)
            ring[i] = *held_at(lane, i);
        free(lane->ring);
        lane->ring = ring;
        lane->capacity = capacity;
        lane->first = 0;
    }
    *held_at(lane, lane->count++) = packet;
    lane->bytes += packet.len;
}

static bool is_full(const struct lane *lane, uint64_t now_ns)
{
    return lane->count >= HELD_PACKETS_MAX || lane->bytes >= HELD_BYTES_MAX ||
           (lane->count >= BACKLOG_PACKETS && lane->idle_ns > now_ns + BACKLOG_NS);
}

/* Return when a packet that arrives now is due, after its transmission time and delay. */
static uint64_t schedule(struct lane *lane, uint32_t len, uint64_t now_ns)
{
    const struct packets_effect *effect = &lane->effect;
    uint64_t delay_us = effect->delay_us;

    if (effect->bits_per_s) {
        lane->idle_ns = MAX(lane->idle_ns, now_ns) + 8 * NS_PER_S * len / effect->bits_per_s;
        now_ns = lane->idle_ns;
    }
    if (effect->jitter_us) {
        delay_us += rng_below(&lane->rng, 2 * (uint64_t)effect->jitter_us + 1);
        delay_us -= MIN(delay_us, effect->jitter_us);
    }
    return now_ns + delay_us * NS_PER_US;
}

/* A lost packet also waits its turn: dropping it alone would make the kernel search the whole
 * queue. */
static void admit(struct lane *lane, uint32_t id, uint32_t len, uint64_t now_ns)
{
    bool is_lost;

    /* The kernel also numbers the packets that did not fit into the socket's buffer. */
    if (id != lane->last_id + 1)
        atomic_fetch_add(&lane->overflow, id - lane->last_id - 1);
    lane->last_id = id;
    for (uint64_t bits = lane->effect.counted; bits; bits &= bits - 1)
        atomic_fetch_add(&lane->effect.counters[__builtin_ctzll(bits)], 1);
    if (is_full(lane, now_ns)) {
        atomic_fetch_add(&lane->overflow, 1);
        add_verdict(lane, NFQNL_MSG_VERDICT, id, NF_DROP);
        return;
    }
    is_lost = rng_below(&lane->rng, PACKETS_ALL_LOST) < lane->effect.loss_ppm;
    hold(lane, (struct held){.due_ns = is_lost ? now_ns : schedule(lane, len, now_ns),
                             .id = id,
                             .len = len & INT32_MAX,
                             .is_lost = is_lost});
}

/* Other messages report that a verdict matched no packet, for example after an interface went
 * down. */
static void read_message(struct lane *lane, const struct nlmsghdr *message, uint64_t now_ns)
{
    struct nfqnl_msg_packet_hdr header;
    uint32_t len = 0;

    if (message->nlmsg_type != (NFNL_SUBSYS_QUEUE << 8 | NFQNL_MSG_PACKET) ||
        !netlink_attribute(message, sizeof(struct nfgenmsg), NFQA_PACKET_HDR, &header,
                           sizeof header))
        return;
    netlink_attribute(message, sizeof(struct nfgenmsg), NFQA_CAP_LEN, &len, sizeof len);
    admit(lane, ntohl(header.packet_id), ntohl(len), now_ns);
}

bool lane_receive(struct lane *lane)
{
    alignas(struct nlmsghdr) char bytes[READ_MESSAGES][MESSAGE_BYTES];
    struct iovec parts[READ_MESSAGES];
    struct mmsghdr messages[READ_MESSAGES];
    uint64_t now_ns;
    int count;

    for (size_t i = 0; i < READ_MESSAGES; i++) {
        parts[i] = (struct iovec){bytes[i], MESSAGE_BYTES};
        messages[i] = (struct mmsghdr){.msg_hdr = {.msg_iov = &parts[i], .msg_iovlen = 1}};
    }
    count = recvmmsg(lane_fd(lane), messages, READ_MESSAGES, MSG_DONTWAIT, NULL);
    now_ns = lane_now_ns();
    for (int i = 0; i < count; i++)
        if (mnl_nlmsg_ok((struct nlmsghdr *)bytes[i], (int)messages[i].msg_len))
            read_message(lane, (struct nlmsghdr *)bytes[i], now_ns);
    return count == READ_MESSAGES;
}

/* ---- lifecycle */

/* TCP hands over up to 64 KiB in one piece, which the kernel segments into packets unless told not
 * to. Loss and low bandwidth need the individual packets. */
static bool needs_segments(const struct packets_effect *effect)
{
    return effect->loss_ppm < PACKETS_ALL_LOST &&
           (effect->loss_ppm ||
            (effect->bits_per_s && effect->bits_per_s < UNSEGMENTED_BITS_PER_S));
}

/* One byte of each packet is copied, or the kernel would not report its length. Return -EPERM if
 * the queue is in use. */
static int bind_queue(struct lane *lane)
{
    alignas(struct nlmsghdr) char bytes[MESSAGE_BYTES] = {0};
    struct nlmsghdr *message = begin_message(lane, bytes, NFQNL_MSG_CONFIG);
    struct nfqnl_msg_config_cmd command = {.command = NFQNL_CFG_CMD_BIND};
    struct nfqnl_msg_config_params copy = {.copy_range = htonl(1), .copy_mode = NFQNL_COPY_PACKET};
    ssize_t len;

    message->nlmsg_flags |= NLM_F_ACK;
    mnl_attr_put(message, NFQA_CFG_CMD, sizeof command, &command);
    mnl_attr_put(message, NFQA_CFG_PARAMS, sizeof copy, &copy);
    mnl_attr_put_u32(message, NFQA_CFG_QUEUE_MAXLEN, htonl(2 * HELD_PACKETS_MAX));
    mnl_attr_put_u32(message, NFQA_CFG_MASK, htonl(NFQA_CFG_F_GSO));
    mnl_attr_put_u32(message, NFQA_CFG_FLAGS,
                     htonl(needs_segments(&lane->effect) ? 0 : NFQA_CFG_F_GSO));
    if (mnl_socket_sendto(lane->socket, message, message->nlmsg_len) < 0 ||
        (len = mnl_socket_recvfrom(lane->socket, bytes, sizeof bytes)) < 0 ||
        mnl_cb_run(bytes, (size_t)len, 0, 0, NULL, NULL) < 0)
        return err_new(-errno);
    return 0;
}

/* Within a user namespace the buffer cannot be larger than net.core.rmem_max. */
static int open_socket(struct lane *lane)
{
    int bytes = SOCKET_BYTES, yes = 1;

    lane->socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
    if (!lane->socket || mnl_socket_bind(lane->socket, 0, MNL_SOCKET_AUTOPID) < 0 ||
        mnl_socket_setsockopt(lane->socket, NETLINK_NO_ENOBUFS, &yes, sizeof yes) < 0)
        return err_new(-errno);
    if (setsockopt(lane_fd(lane), SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof bytes) < 0)
        setsockopt(lane_fd(lane), SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
    return 0;
}

int lane_open(const struct packets_effect *effect, uint64_t seed, struct lane **out)
{
    scope(lane_close) struct lane *lane = mem_new(struct lane);
    int r = open_socket(lane);
    struct rng numbers;

    if (r < 0)
        return err_up(r);
    lane->effect = *effect;
    rng_seed(&lane->rng, seed);
    rng_seed(&numbers, mnl_socket_get_portid(lane->socket));
    r = -EPERM;
    for (int i = 0; i < QUEUE_TRIES && r == -EPERM; i++) {
        lane->queue = (uint16_t)(QUEUE_FIRST + rng_below(&numbers, QUEUE_COUNT));
        r = bind_queue(lane);
    }
    if (r < 0)
        return err_up(r);
    *out = steal(lane);
    return 0;
}

void lane_close(struct lane *lane)
{
    if (!lane)
        return;
    if (lane->socket) {
        for (int i = 0; i < HELD_PACKETS_MAX / READ_MESSAGES && lane_receive(lane); i++)
            lane_release(lane, UINT64_MAX);
        lane_release(lane, UINT64_MAX);
        mnl_socket_close(lane->socket);
    }
    free(lane->ring);
    free(lane);
}

uint16_t lane_queue(const struct lane *lane)
{
    return lane->queue;
}

int lane_fd(const struct lane *lane)
{
    return mnl_socket_get_fd(lane->socket);
}

bool lane_is_empty(const struct lane *lane)
{
    return lane->count == 0;
}

void lane_count(const struct lane *lane, struct packets_counts *sum)
{
    sum->passed += lane->passed;
    sum->lost += lane->lost;
    sum->overflow += lane->overflow;
}
