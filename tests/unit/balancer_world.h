/*
 * A fixture for a load balancer node: a configuration from the leader, HTTP servers as targets, and
 * a client. Everything runs on one loop, in the test's own network namespace.
 */
#pragma once

#include <check.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/node.h"
#include "tests/unit/loop.h"
#include "tests/unit/scratch.h"

static inline void world_open(void)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd;

    ck_assert_int_eq(unshare(CLONE_NEWNET), 0);
    fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(ioctl(fd, SIOCSIFFLAGS, &lo), 0);
    close(fd);
}

/* ---- configurations, as a leader builds them */

#define APPEND(message, member, item)                                                              \
    ((message)->member =                                                                           \
         mem_resize((message)->member, (message)->n_##member + 1, sizeof *(message)->member),      \
     (message)->member[(message)->n_##member++] = (item))

#define MAKE(type, name) message_init(mem_new(type), &name##__descriptor)

static inline void *message_init(void *message, const ProtobufCMessageDescriptor *type)
{
    protobuf_c_message_init(type, message);
    return message;
}

static inline Elbv2__Attribute *attribute(const char *key, const char *value)
{
    Elbv2__Attribute *made = MAKE(Elbv2__Attribute, elbv2__attribute);

    made->key = mem_string(key);
    made->value = mem_string(value);
    return made;
}

static inline Balancer__TargetGroup *add_group(Balancer__Configuration *to, uint64_t seq)
{
    Balancer__TargetGroup *group = MAKE(Balancer__TargetGroup, balancer__target_group);

    group->seq = seq;
    group->arn = mem_format("arn:group/%d", (int)seq);
    group->protocol = mem_string("HTTP");
    group->protocol_version = mem_string("HTTP1");
    APPEND(to, groups, group);
    return group;
}

static inline Balancer__Target *add_target(Balancer__TargetGroup *to, uint64_t number,
                                           unsigned port)
{
    Balancer__Target *target = MAKE(Balancer__Target, balancer__target);

    target->number = number;
    target->address = mem_string("127.0.0.1");
    target->port = port;
    target->health = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    APPEND(to, targets, target);
    return target;
}

static inline Elbv2__Action *forward(const Balancer__TargetGroup *group)
{
    Elbv2__Action *action = MAKE(Elbv2__Action, elbv2__action);

    action->type = mem_string("forward");
    action->target_group_arn = mem_string(group->arn);
    return action;
}

static inline Elbv2__Action *fixed(const char *code, const char *body)
{
    Elbv2__Action *action = MAKE(Elbv2__Action, elbv2__action);

    action->type = mem_string("fixed-response");
    action->fixed_response_config =
        MAKE(Elbv2__FixedResponseActionConfig, elbv2__fixed_response_action_config);
    action->fixed_response_config->status_code = mem_string(code);
    action->fixed_response_config->content_type = mem_string("text/plain");
    action->fixed_response_config->message_body = mem_string(body);
    return action;
}

/* Takes ownership of `action`. */
static inline Balancer__Listener *add_listener(Balancer__Configuration *to, uint64_t seq,
                                               unsigned port, Elbv2__Action *action)
{
    Balancer__Listener *listener = MAKE(Balancer__Listener, balancer__listener);

    listener->seq = seq;
    listener->address = mem_string("127.0.0.1");
    listener->port = port;
    listener->protocol = mem_string("HTTP");
    listener->load_balancer = mem_string("app/web/0123456789abcdef");
    APPEND(listener, default_actions, action);
    APPEND(to, listeners, listener);
    return listener;
}

static inline Elbv2__RuleCondition *condition(const char *field)
{
    Elbv2__RuleCondition *made = MAKE(Elbv2__RuleCondition, elbv2__rule_condition);

    made->field = mem_string(field);
    return made;
}

/* "FIELD VALUE", or "http-header NAME VALUE", or "query-string KEY VALUE" with "-" for no key. */
static inline Elbv2__RuleCondition *parse(const char *field, const char *name, const char *value)
{
    Elbv2__RuleCondition *made = condition(field);

    if (strcmp(field, "http-header") == 0) {
        made->http_header_config =
            MAKE(Elbv2__HttpHeaderConditionConfig, elbv2__http_header_condition_config);
        made->http_header_config->http_header_name = mem_string(name);
        APPEND(made->http_header_config, values, mem_string(value));
    } else if (strcmp(field, "query-string") == 0) {
        Elbv2__QueryStringKeyValuePair *pair =
            MAKE(Elbv2__QueryStringKeyValuePair, elbv2__query_string_key_value_pair);

        made->query_string_config =
            MAKE(Elbv2__QueryStringConditionConfig, elbv2__query_string_condition_config);
        pair->key = mem_string(name);
        pair->value = mem_string(value);
        APPEND(made->query_string_config, values, pair);
    } else if (strcmp(field, "source-ip") == 0) {
        made->source_ip_config =
            MAKE(Elbv2__SourceIpConditionConfig, elbv2__source_ip_condition_config);
        APPEND(made->source_ip_config, values, mem_string(value));
    } else {
        APPEND(made, values, mem_string(value));
    }
    return made;
}

/* Takes ownership of `condition` and `action`. */
static inline Balancer__Rule *add_rule(Balancer__Listener *to, Elbv2__RuleCondition *condition,
                                       Elbv2__Action *action)
{
    Balancer__Rule *rule = MAKE(Balancer__Rule, balancer__rule);

    APPEND(rule, conditions, condition);
    APPEND(rule, actions, action);
    APPEND(to, rules, rule);
    return rule;
}

static inline Balancer__Configuration *configuration(void)
{
    Balancer__Configuration *made = MAKE(Balancer__Configuration, balancer__configuration);

    made->cookie_key = mem_string("key");
    return made;
}

/* ---- targets */

enum { CONNECTIONS_MAX = 64 };

struct target_server {
    uv_tcp_t listener;
    unsigned port;
    int status;        /* The HTTP status of its responses. */
    bool drops;        /* It closes the connection on every request except health checks. */
    bool holds;        /* While set, it responds only to health checks. */
    unsigned requests; /* Excluding health checks. */
    unsigned checks;
    unsigned proxied;    /* Connections that began with the PROXY protocol's header. */
    unsigned upgraded;   /* Connections that were upgraded, and are open. */
    const char *headers; /* Extra response header lines, or NULL. */
    char last[4096];     /* The last request that was not a health check. */
    char last_check[64]; /* The start of the last health check. */
};

struct served {
    uv_tcp_t tcp;
    struct target_server *server;
    struct buffer received;
    char space[4096];
    uv_timer_t wait;
    int handles;
    bool is_upgraded; /* It echoes what it receives. */
    bool closes;      /* The client sent "Connection: close". */
};

static inline void served_closed(uv_handle_t *handle)
{
    struct served *served = handle->data;

    if (--served->handles > 0)
        return;
    buffer_fini(&served->received);
    free(served);
}

static inline void served_close(struct served *served)
{
    if (uv_is_closing((uv_handle_t *)&served->tcp))
        return;
    served->server->upgraded -= served->is_upgraded;
    uv_close((uv_handle_t *)&served->tcp, served_closed);
    uv_close((uv_handle_t *)&served->wait, served_closed);
}

static inline void served_answer(uv_timer_t *timer)
{
    struct served *served = timer->data;
    const struct target_server *server = served->server;
    scope(text_free) char *text =
        mem_format("HTTP/1.1 %d X\r\n%sContent-Length: 5\r\n\r\n%05u", server->status,
                   server->headers ? server->headers : "", server->port);
    uv_buf_t bytes = uv_buf_init(text, (unsigned)strlen(text));

    if (server->holds)
        return;
    uv_timer_stop(timer);
    uv_try_write((uv_stream_t *)&served->tcp, &bytes, 1);
    if (served->closes)
        served_close(served);
}

/* Remove a leading PROXY version 2 header. Return false if there is none. */
static inline bool drop_proxy_header(struct buffer *received)
{
    static const char signature[] = "\r\n\r\n\0\r\nQUIT\n";
    size_t len = 16;

    if (received->len < len || memcmp(received->base, signature, sizeof signature - 1) != 0)
        return false;
    len += received->base[len - 1];
    ck_assert_uint_ge(received->len, len);
    received->len -= len;
    memmove(received->base, received->base + len, received->len);
    return true;
}

static inline void served_on_read(uv_stream_t *line, ssize_t len, const uv_buf_t *bytes)
{
    struct served *served = line->data;
    struct target_server *server = served->server;
    static char answer[] = "HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                           "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
    uv_buf_t upgraded = uv_buf_init(answer, sizeof answer - 1);
    const char *text;

    if (len < 0) {
        served_close(served);
        return;
    }
    if (served->is_upgraded) {
        uv_buf_t echo = uv_buf_init(bytes->base, (unsigned)len);

        uv_try_write(line, &echo, 1);
        return;
    }
    buffer_append(&served->received, bytes->base, (size_t)len);
    server->proxied += drop_proxy_header(&served->received);
    text = buffer_text(&served->received);
    if (!strstr(text, "\r\n\r\n"))
        return;
    served->closes = strcasestr(text, "\r\nconnection: close") != NULL;
    if (strcasestr(text, "\r\nupgrade: ")) {
        served->is_upgraded = true;
        server->upgraded++;
        uv_try_write(line, &upgraded, 1);
    } else if (strstr(text, "ELB-HealthChecker")) {
        bool holds = server->holds;

        server->checks++;
        snprintf(server->last_check, sizeof server->last_check, "%s", text);
        server->holds = false;
        served_answer(&served->wait);
        server->holds = holds;
    } else {
        server->requests++;
        if (server->drops) {
            served_close(served);
            return;
        }
        snprintf(server->last, sizeof server->last, "%s", text);
        uv_timer_start(&served->wait, served_answer, 0, 5);
    }
    buffer_clear(&served->received);
}

static inline void served_on_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct served *served = handle->data;

    (void)hint;
    *out = uv_buf_init(served->space, sizeof served->space);
}

static inline void server_on_connection(uv_stream_t *listener, int status)
{
    struct served *served = mem_new(struct served);

    ck_assert_int_eq(status, 0);
    served->server = listener->data;
    served->handles = 2;
    uv_tcp_init(&loop, &served->tcp);
    uv_timer_init(&loop, &served->wait);
    served->tcp.data = served->wait.data = served;
    ck_assert_int_eq(uv_accept(listener, (uv_stream_t *)&served->tcp), 0);
    uv_read_start((uv_stream_t *)&served->tcp, served_on_alloc, served_on_read);
}

static inline void server_open(struct target_server *server, unsigned port)
{
    struct sockaddr_in at;

    *server = (struct target_server){.port = port, .status = 200};
    uv_ip4_addr("127.0.0.1", (int)port, &at);
    uv_tcp_init(&loop, &server->listener);
    server->listener.data = server;
    ck_assert_int_eq(uv_tcp_bind(&server->listener, (struct sockaddr *)&at, 0), 0);
    ck_assert_int_eq(uv_listen((uv_stream_t *)&server->listener, 64, server_on_connection), 0);
}

static inline void server_close(struct target_server *server)
{
    uv_close((uv_handle_t *)&server->listener, NULL);
}

/* ---- a client */

struct client {
    uv_tcp_t tcp;
    uv_connect_t connecting;
    uv_write_t writing;
    char *request;
    char space[4096];
    struct buffer answer;
    bool is_over; /* Closed, or refused. */
};

static inline void client_on_read(uv_stream_t *line, ssize_t len, const uv_buf_t *bytes)
{
    struct client *client = line->data;

    if (len > 0)
        buffer_append(&client->answer, bytes->base, (size_t)len);
    client->is_over |= len < 0;
}

static inline void client_on_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct client *client = handle->data;

    (void)hint;
    *out = uv_buf_init(client->space, sizeof client->space);
}

static inline void client_connected(uv_connect_t *connecting, int status)
{
    struct client *client = connecting->data;
    uv_buf_t bytes = uv_buf_init(client->request, (unsigned)strlen(client->request));

    if (status < 0) {
        client->is_over = true;
        return;
    }
    uv_write(&client->writing, (uv_stream_t *)&client->tcp, &bytes, 1, NULL);
    uv_read_start((uv_stream_t *)&client->tcp, client_on_alloc, client_on_read);
}

/* Start a request. Takes ownership of `request`. */
static inline void client_ask(struct client *client, unsigned port, char *request)
{
    struct sockaddr_in at;

    *client = (struct client){.request = request};
    uv_ip4_addr("127.0.0.1", (int)port, &at);
    uv_tcp_init(&loop, &client->tcp);
    client->tcp.data = client->connecting.data = client;
    uv_tcp_connect(&client->connecting, &client->tcp, (struct sockaddr *)&at, client_connected);
}

static inline void client_send_text(struct client *client, const char *text)
{
    uv_buf_t bytes = uv_buf_init((char *)text, (unsigned)strlen(text));

    ck_assert_int_eq(uv_try_write((uv_stream_t *)&client->tcp, &bytes, 1), (int)strlen(text));
}

static inline void client_close(struct client *client)
{
    uv_close((uv_handle_t *)&client->tcp, NULL);
    uv_run(&loop, UV_RUN_NOWAIT);
    buffer_fini(&client->answer);
    free(client->request);
}

/* Open a WebSocket, on which the target echoes what it receives. */
static inline void client_upgrade(struct client *client, unsigned port)
{
    client_ask(client, port,
               mem_string("GET /ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: "
                          "websocket\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
                          "Sec-WebSocket-Version: 13\r\n\r\n"));
    loop_until(strstr(buffer_text(&client->answer), "101 "));
}

static inline char *request_for(const char *method, const char *path, const char *headers)
{
    return mem_format("%s %s HTTP/1.1\r\nHost: web.example.com\r\nConnection: close\r\n%s\r\n",
                      method, path, headers);
}

/* Return the whole response to a request, or "" if nothing accepts it. The result is valid until
 * the next call. Takes ownership of `request`. */
static inline const char *ask_with(unsigned port, char *request)
{
    static char answer[8192];
    struct client client;

    client_ask(&client, port, request);
    loop_until(client.is_over);
    snprintf(answer, sizeof answer, "%s", buffer_text(&client.answer));
    client_close(&client);
    return answer;
}

static inline const char *ask(unsigned port, const char *path)
{
    return ask_with(port, request_for("GET", path, ""));
}

/* Return the port of the target that responded, or 0 if none did. */
static inline unsigned who_answers(unsigned port)
{
    const char *body = strstr(ask(port, "/"), "\r\n\r\n");

    return body ? (unsigned)strtoul(body + 4, NULL, 10) : 0;
}

/* Send requests until the response contains `text`. */
static inline void until_response_contains(unsigned port, const char *text)
{
    enum { PAUSE_US = 10000, LOOKS = HANG_MS * 1000 / PAUSE_US };

    for (int i = 0; i < LOOKS; i++) {
        if (strstr(ask(port, "/"), text))
            return;
        uv_run(&loop, UV_RUN_NOWAIT);
        usleep(PAUSE_US);
    }
    ck_abort_msg("%u does not say %s", port, text);
}

/* Send requests until this target responds. */
static inline void until_answers(unsigned port, unsigned who)
{
    char body[16];

    snprintf(body, sizeof body, "\r\n\r\n%05u", who);
    until_response_contains(port, body);
}

/* ---- HAProxy */

/* HAProxy's process ids, as it reports them. */
static pid_t master, worker;

static inline void on_master_response(void *context, int r, const char *text)
{
    struct processes all;

    (void)context;
    master = r == 0 && processes_read(text, &all) ? all.master : 0;
    worker = master ? all.worker : 0;
}

/* Wait for a master process other than `old_pid`. HAProxy does not respond while it starts a
 * worker. */
static inline pid_t find_master(pid_t old_pid)
{
    enum { PAUSE_US = 10000, ATTEMPTS = HANG_MS * 1000 / PAUSE_US };

    for (int i = 0; i < ATTEMPTS; i++) {
        master = -1;
        master_request(&loop, scratch, "show proc", on_master_response, NULL);
        loop_until(master >= 0);
        if (master > 0 && master != old_pid)
            return master;
        usleep(PAUSE_US);
    }
    ck_abort_msg("HAProxy does not answer");
}

/* Return the process that currently serves requests. */
static inline pid_t find_worker(void)
{
    find_master(0);
    return worker;
}

static inline void on_marked_down(void *is_done, int r, const char *text)
{
    ck_assert_msg(r == 0 && text[strspn(text, "\n")] == '\0', "%d: %s", r, text);
    *(bool *)is_done = true;
}

/* Send a group's requests through its fallback, as if its only target were slow. */
static inline void force_fallback(unsigned group)
{
    scope(text_free) char *commands =
        mem_format("disable health g%1$u/s0;set server g%1$u/s0 health down", group);
    bool is_done = false;

    master_request_worker(&loop, scratch, commands, on_marked_down, &is_done);
    loop_until(is_done);
}

static inline int count_healthy(struct node *node)
{
    Balancer__BalanceRequest *all = MAKE(Balancer__BalanceRequest, balancer__balance_request);
    int count = 0;

    node_report(node, all);
    for (size_t i = 0; i < all->n_targets; i++)
        count += all->targets[i]->health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    balancer__balance_request__free_unpacked(all, NULL);
    return count;
}

/* Return whether the node reports this target as idle. */
static inline bool is_idle(struct node *node, uint64_t number)
{
    Balancer__BalanceRequest *all = MAKE(Balancer__BalanceRequest, balancer__balance_request);
    bool idle = false;

    node_report(node, all);
    for (size_t i = 0; i < all->n_targets; i++)
        if (all->targets[i]->number == number)
            idle = all->targets[i]->idle;
    balancer__balance_request__free_unpacked(all, NULL);
    return idle;
}

/* Close the node and wait for its HAProxy to exit. */
static inline void end_node(struct node *node)
{
    pid_t last = find_master(0);

    node_stop_proxy(node);
    node_close(node);
    loop_until(kill(last, 0) < 0 || waitpid(last, NULL, WNOHANG) == last);
}
