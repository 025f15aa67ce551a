/*
 * Implements broker.h with AMQP 0-9-1 on a RabbitMQ quorum queue: persistent messages, publisher
 * confirms, a consumer whose prefetch count is the window, and one acknowledgement per batch.
 */
#include <amqp.h>
#include <amqp_tcp_socket.h>

#include "server/base/mem.h"
#include "server/net/address.h"
#include "tests/bench/queue/broker.h"

enum { CHANNEL = 1, REPLICAS = 3 };

struct broker {
    amqp_connection_state_t connection;
    amqp_bytes_t queue;
    uint64_t published; /* Both sides number messages from 1. */
    uint64_t batch_first;
    /* One bit per message of the batch, because confirms can arrive in any order. */
    unsigned unconfirmed;
    uint64_t delivered_bytes; /* The server delivers also while the client waits for confirms. */
    uint64_t received;
};

static void check(const char *what, int status)
{
    if (status != AMQP_STATUS_OK)
        broker_fail(what, amqp_error_string2(status));
}

static void check_reply(const char *what, amqp_rpc_reply_t reply)
{
    if (reply.reply_type == AMQP_RESPONSE_LIBRARY_EXCEPTION)
        check(what, reply.library_error);
    if (reply.reply_type != AMQP_RESPONSE_NORMAL)
        broker_fail(what, "the server refuses it");
}

static void confirm(struct broker *broker, const amqp_basic_ack_t *ack)
{
    unsigned bit;

    if (ack->delivery_tag < broker->batch_first || ack->delivery_tag > broker->published)
        broker_fail("basic.ack", "it is for no message of the batch");
    bit = 1u << (ack->delivery_tag - broker->batch_first);
    broker->unconfirmed &= ~(ack->multiple ? 2 * bit - 1 : bit);
}

static void read_frame(struct broker *broker)
{
    amqp_frame_t frame;

    amqp_maybe_release_buffers(broker->connection);
    check("read", amqp_simple_wait_frame(broker->connection, &frame));
    if (frame.frame_type == AMQP_FRAME_BODY)
        broker->delivered_bytes += frame.payload.body_fragment.len;
    if (frame.frame_type != AMQP_FRAME_METHOD)
        return;
    if (frame.payload.method.id == AMQP_BASIC_ACK_METHOD)
        confirm(broker, frame.payload.method.decoded);
    else if (frame.payload.method.id != AMQP_BASIC_DELIVER_METHOD)
        broker_fail("the server says", amqp_method_name(frame.payload.method.id));
}

void broker_send(struct broker *broker, const char *body, size_t count)
{
    const amqp_basic_properties_t properties = {._flags = AMQP_BASIC_DELIVERY_MODE_FLAG,
                                                .delivery_mode = AMQP_DELIVERY_PERSISTENT};

    broker->batch_first = broker->published + 1;
    broker->published += count;
    broker->unconfirmed = (1u << count) - 1;
    for (size_t i = 0; i < count; i++)
        check("basic.publish",
              amqp_basic_publish(broker->connection, CHANNEL, amqp_empty_bytes, broker->queue, true,
                                 false, &properties, amqp_cstring_bytes(body)));
    while (broker->unconfirmed)
        read_frame(broker);
}

size_t broker_receive(struct broker *broker, size_t max_count)
{
    broker->received += max_count;
    while (broker->delivered_bytes < broker->received * BROKER_MESSAGE_BYTES)
        read_frame(broker);
    return max_count;
}

/* AMQP does not reply to an ack, so the client continues before the deletion is durable. */
void broker_delete(struct broker *broker)
{
    check("basic.ack", amqp_basic_ack(broker->connection, CHANNEL, broker->received, true));
}

static void declare(struct broker *broker)
{
    amqp_table_entry_t arguments[] = {
        {amqp_cstring_bytes("x-queue-type"),
         {AMQP_FIELD_KIND_UTF8, {.bytes = amqp_cstring_bytes("quorum")}}},
        {amqp_cstring_bytes("x-quorum-initial-group-size"),
         {AMQP_FIELD_KIND_I32, {.i32 = REPLICAS}}},
    };

    amqp_queue_declare(broker->connection, CHANNEL, broker->queue, false, true, false, false,
                       (amqp_table_t){sizeof arguments / sizeof *arguments, arguments});
    check_reply("queue.declare", amqp_get_rpc_reply(broker->connection));
}

static void consume(struct broker *broker, size_t window)
{
    amqp_basic_qos(broker->connection, CHANNEL, 0, (uint16_t)window, false);
    check_reply("basic.qos", amqp_get_rpc_reply(broker->connection));
    amqp_basic_consume(broker->connection, CHANNEL, broker->queue, amqp_empty_bytes, false, false,
                       false, amqp_empty_table);
    check_reply("basic.consume", amqp_get_rpc_reply(broker->connection));
}

struct broker *broker_open(const struct sockaddr_storage *server, const char *queue, size_t window)
{
    struct broker *broker = mem_new(struct broker);
    amqp_connection_state_t connection = amqp_new_connection();
    amqp_socket_t *socket = connection ? amqp_tcp_socket_new(connection) : NULL;
    char host[ADDRESS_TEXT];

    if (!socket)
        broker_fail("connect", "out of memory");
    broker->connection = connection;
    broker->queue = amqp_cstring_bytes(queue);
    check("connect", amqp_socket_open(socket, address_host(server, host), address_port(server)));
    check_reply("login", amqp_login(connection, "/", 0, AMQP_DEFAULT_FRAME_SIZE, 0,
                                    AMQP_SASL_METHOD_PLAIN, "bench", "bench"));
    amqp_channel_open(connection, CHANNEL);
    check_reply("channel.open", amqp_get_rpc_reply(connection));
    amqp_confirm_select(connection, CHANNEL);
    check_reply("confirm.select", amqp_get_rpc_reply(connection));
    declare(broker);
    if (window > 0)
        consume(broker, window);
    return broker;
}
