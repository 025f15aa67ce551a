#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/proxy_actions.h"
#include "server/worker/balancer/haproxy/proxy_fallback.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/node_internal.h"

enum {
    DRIFT_PAUSE_MS = 250,
    RETRY_SLACK_MS = 100, /* For HAProxy to act on a connect timeout. */
    COMMANDS_PER_SLOT = 2,
};

/* ---- sending commands */

void node_clear_pending(struct node *node)
{
    for (size_t i = 0; i < node->pending_count; i++) {
        free(node->pending[i].weight);
        free(node->pending[i].certificate);
    }
    node->pending_count = 0;
}

/* Handle an unexpected response, which means that HAProxy's state differs from ours. The next poll
 * resynchronizes it. */
static void handle_drift(struct node *node, const struct pending_command *pending,
                         const char *answer)
{
    int len;

    answer += strspn(answer, "\r\n ");
    len = (int)strcspn(answer, "\r\n\"");

    if (pending->certificate) {
        log_error("balancer.certificate_refused certificate=%s answer=\"%.*s\"",
                  pending->certificate, len, answer);
        node_certificate_given_up(node, pending->certificate);
        return;
    }
    node->next_poll_ms = 0;
    if (node->loading.in_progress) /* The process has just been replaced. */
        return;
    log_warning("balancer.drifted answer=\"%.*s\"", len, answer);
    node->paused_until_ms = clock_steady_ms() + DRIFT_PAUSE_MS;
}

/* Return the length of the first response in `text`. A response ends with an empty line; an empty
 * response is just that line. */
static size_t response_len(const char *text)
{
    const char *end = strstr(text, "\n\n");

    if (*text == '\n')
        return 1;
    return end ? (size_t)(end - text) + 2 : strlen(text);
}

static bool has_succeeded(const struct pending_command *pending, const char *text, size_t len)
{
    return pending->expected
               ? memmem(text, len, pending->expected, strlen(pending->expected)) != NULL
               : *text == '\n';
}

static void on_response(void *context, int r, const char *text)
{
    struct node *node = context;

    node->request = NULL;
    if (r < 0 && node->is_direct)
        node->indirect = node->processes.worker;
    for (size_t i = 0; i < node->pending_count; i++) {
        const struct pending_command *pending = &node->pending[i];
        size_t len = response_len(text);

        if (r < 0 || !has_succeeded(pending, text, len)) {
            handle_drift(node, pending, text);
            break;
        }
        if (pending->done)
            pending->done(node, pending);
        text += len;
    }
    node_clear_pending(node);
    node_turn(node);
}

/* Add a command to the batch in `lines`. Takes ownership of `text` and of the strings in
 * `pending`. */
static void add_command(struct node *node, struct buffer *lines, char *text,
                        struct pending_command pending)
{
    if (node->is_direct)
        buffer_append_format(lines, "%s%s", lines->len ? ";" : "", text);
    else
        buffer_append_format(lines, "%s@!%d %s", lines->len ? "\n" : "", node->processes.worker,
                             text);
    free(text);
    node->pending[node->pending_count++] = pending;
}

static void send_batch(struct node *node, struct buffer *lines)
{
    node->request = (node->is_direct ? master_request_worker : master_request)(
        node->loop, node->dir, buffer_text(lines), on_response, node);
}

/* Send a single command. Takes ownership of `text` and of the strings in `pending`. */
static void send_command(struct node *node, char *text, struct pending_command pending)
{
    scope(buffer_fini) struct buffer line = {0};

    node->is_direct = false;
    add_command(node, &line, text, pending);
    send_batch(node, &line);
}

/* ---- slots */

/* `section` is 'g' for the group's backend, and 'f' for its fallback. */
static char *slot_text(enum slot_command command, char section, const struct slots *slots,
                       size_t index)
{
    const struct slot *slot = &slots->items[index];
    scope(text_free) char *server = mem_format("%c%" PRIu64 "/s%zu", section, slots->group, index);

    switch (command) {
    case SLOT_IN_SYNC:
        return NULL;
    case SLOT_CLOSE:
        return mem_format("set server %s state maint", server);
    case SLOT_ADDRESS:
        return mem_format("set server %s addr %s port %u", server, slot->wanted.address,
                          slot->wanted.port);
    case SLOT_OPEN:
        return mem_format("set server %s state ready", server);
    case SLOT_CUT:
        return mem_format("shutdown sessions server %s", server);
    }
    return NULL;
}

/* Return the slot that a command was for, or NULL if its group is gone. A new configuration may
 * have arrived meanwhile and moved the slots in memory, but each slot keeps its index, and keeps
 * its address until a poll finds it unused. */
static struct slot *slot_of(const struct node *node, const struct pending_command *pending)
{
    for (size_t i = 0; i < node->configuration->n_groups; i++) {
        const struct slots *slots = &node->groups[i].slots;

        if (slots->group == pending->group && pending->slot < slots->count)
            return &slots->items[pending->slot];
    }
    return NULL;
}

/* After closing a slot, another poll is needed to learn how many sessions remain. */
static void on_slot_done(struct node *node, const struct pending_command *pending)
{
    struct slot *slot = slot_of(node, pending);

    if (slot && slot->found.port) /* A group that was removed and re-added must be polled first. */
        slot_done(slot, pending->command);
    if (slot && pending->command == SLOT_CLOSE)
        slot->closed_ms = clock_steady_ms();
    node->needs_poll |= pending->command == SLOT_CLOSE;
    if (pending->command == SLOT_OPEN) /* From now on this node reports the target as healthy. */
        node->changed(node->context);
}

/* Which of a group's slots may now be closed, or have their remaining sessions cut. */
enum may_end { END_NOTHING, END_ALL_BUT_ONE, END_ANY };

static size_t count_open(const struct slots *slots)
{
    size_t count = 0;

    for (size_t i = 0; i < slots->count; i++)
        count += slots->items[i].found.is_open;
    return count;
}

bool node_may_be_connecting(const struct slot *slot, bool is_fallback)
{
    uint64_t timeout_ms = is_fallback ? FALLBACK_CONNECT_TIMEOUT_MS : TLS_CONNECT_TIMEOUT_MS;

    return slot->closed_ms && clock_steady_ms() < slot->closed_ms + timeout_ms + RETRY_SLACK_MS;
}

/* `open_count` is the number of the group's slots that will be open after the preceding
 * commands. */
static bool is_too_early(const struct slot *slot, enum slot_command command, enum may_end may_end,
                         size_t open_count)
{
    if (command == SLOT_CUT && node_may_be_connecting(slot, false))
        return true;
    if (slot->wanted.is_open || (command != SLOT_CLOSE && command != SLOT_CUT))
        return false;
    return may_end == END_NOTHING ||
           (may_end == END_ALL_BUT_ONE && command == SLOT_CLOSE && open_count == 1);
}

/* Add a command for a slot of the backend, and for its twin in the fallback. The twin's response is
 * ignored, because an adopted HAProxy may have no fallbacks until it reloads. */
static void add_slot_command(struct node *node, struct buffer *lines, const struct slots *slots,
                             size_t index, enum slot_command command)
{
    if (command != SLOT_CUT || !node_may_be_connecting(&slots->items[index], true))
        add_command(node, lines, slot_text(command, 'f', slots, index),
                    (struct pending_command){.expected = "", .command = command});
    add_command(node, lines, slot_text(command, 'g', slots, index),
                (struct pending_command){
                    /* Matches "changed" and "no need to change". */
                    .expected = command == SLOT_ADDRESS ? "chang" : NULL,
                    .done = on_slot_done,
                    .command = command,
                    .group = slots->group,
                    .slot = index,
                });
}

/* Add the next command for each slot of a group. A slot that is closed only to change its address
 * is reopened before the next one is closed, so that they are never all closed at once. HTTP
 * sessions are left to node_cut(). */
static void add_slots(struct node *node, struct buffer *lines, struct slots *slots, bool is_opaque,
                      enum may_end may_end)
{
    size_t open_count = count_open(slots), before = node->pending_count;
    bool is_moving = false;

    for (size_t i = 0; i < slots->count && !is_moving; i++) {
        struct slot *slot = &slots->items[i];
        enum slot_command command = slot_next(slot);

        is_moving = command == SLOT_CLOSE && slot->wanted.is_open;
        if ((is_moving && node->pending_count > before) ||
            node->pending_count + COMMANDS_PER_SLOT > MAX_PENDING_COMMANDS)
            return;
        if (command == SLOT_IN_SYNC || (command == SLOT_CUT && !is_opaque) ||
            is_too_early(slot, command, may_end, open_count))
            continue;
        open_count -= command == SLOT_CLOSE;
        if (command == SLOT_OPEN) /* The slot may get requests before the response arrives. */
            slot->is_polled = false;
        add_slot_command(node, lines, slots, i, command);
    }
}

/* ---- weights and certificates */

static void on_weight_done(struct node *node, const struct pending_command *pending)
{
    node_weight_done(node, pending->weight);
}

static bool change_weight(struct node *node)
{
    char *line = node_next_weight(node);

    if (!line)
        return false;
    send_command(node, mem_format("set map " WEIGHTS_FILE " %s", line),
                 (struct pending_command){.done = on_weight_done, .weight = line});
    return true;
}

static void on_certificate_done(struct node *node, const struct pending_command *pending)
{
    node_certificate_done(node, pending->certificate);
}

static bool change_certificate(struct node *node)
{
    const char *arn, *expected;
    char *text = node_next_certificate(node, &arn, &expected);

    if (!text)
        return false;
    send_command(node, text,
                 (struct pending_command){.expected = expected,
                                          .done = on_certificate_done,
                                          .certificate = mem_string(arn)});
    return true;
}

/* Return whether commands may use the HAProxy worker's own socket. During a reload, and briefly
 * after it, either process may accept a connection to that socket. */
static bool may_be_direct(const struct node *node)
{
    return !node->loading.in_progress && node->processes.worker != node->indirect &&
           (node->processes.old_count == 0 ||
            clock_steady_ms() >= node->loading.done_ms + PROXY_OVERLAP_S * 1000);
}

static bool change_slots(struct node *node, enum may_end may_end)
{
    scope(buffer_fini) struct buffer lines = {0};

    node->is_direct = may_be_direct(node);
    for (size_t i = 0; i < node->configuration->n_groups; i++)
        add_slots(node, &lines, &node->groups[i].slots,
                  protocol_is_opaque(node->configuration->groups[i]->protocol), may_end);
    if (node->pending_count > 0)
        send_batch(node, &lines);
    return node->pending_count > 0;
}

/* The order ensures that a group without targets never gets requests: first open new targets, then
 * shift requests to their group, and only then close targets in the old group. If a reload is
 * pending, the new weights come with it, so the last target stays open until then. */
bool node_command(struct node *node)
{
    bool needs_load = node_needs_load(node);

    if (change_slots(node, END_NOTHING))
        return true;
    if (!needs_load && !node->refused && (change_weight(node) || change_certificate(node)))
        return true;
    return change_slots(node, needs_load ? END_ALL_BUT_ONE : END_ANY);
}
