#include "server/services/events/manager/router.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/consensus.h"
#include "server/base/mem.h"
#include "server/services/events/api/json/event_json.h"
#include "server/services/events/api/json/pattern.h"
#include "server/system/log.h"

/* Batches are small, because timers wait for them here, and the core waits for their
 * invocations. */
enum {
    BATCH_EVENTS = 512,
    BATCH_MATCHES = 1024,
    BATCH_COMPARISONS = 50000,
    BATCH_BYTES = LIMIT_COMMAND_BYTES / 2,
    FIELD_BYTES = 8, /* Maximum overhead of a field in a command, beyond its contents. */
};

struct listener {
    char *name;
    json_t *pattern;
    uint32_t kinds;
    uint64_t since_event;
};

struct router {
    uint64_t version; /* The Bus.rules_version that the listeners were loaded at. */
    struct listener *listeners;
    size_t count;
};

struct router *router_new(void)
{
    return mem_new(struct router);
}

static void clear_listeners(struct router *router)
{
    for (size_t i = 0; i < router->count; i++) {
        free(router->listeners[i].name);
        document_free(router->listeners[i].pattern);
    }
    free(router->listeners);
    *router = (struct router){0};
}

void router_free(struct router *router)
{
    if (router)
        clear_listeners(router);
    free(router);
}

static int read_listeners(struct router *router, struct txn *txn, const State__Bus *bus)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &event_rule_table);
    State__EventRule *rule;

    if (router->version == bus->rules_version)
        return 0;
    clear_listeners(router);
    while (scan_next(&scan, &rule)) {
        if (rule->kinds == 0)
            continue;
        router->listeners = mem_grow(router->listeners, router->count, sizeof *router->listeners);
        router->listeners[router->count++] = (struct listener){
            mem_string(rule->spec->name), document_parse(rule->spec->event_pattern), rule->kinds,
            rule->since_event};
    }
    if (scan.error == 0)
        router->version = bus->rules_version;
    return err_up(scan.error);
}

/* ---- a batch */

struct batch {
    const struct router *router;
    struct render render;
    Command__RouteEvents *route;
    size_t events, matches, comparisons, bytes;
};

static void match(struct batch *batch, const State__BusEvent *event, Command__MatchedEvent *matched)
{
    scope(document_free) json_t *parsed = document_parse(matched->event);
    uint32_t kind = 1u << event_kind_of(event->type);
    const char *costly = NULL;

    for (size_t i = 0; i < batch->router->count; i++) {
        const struct listener *listener = &batch->router->listeners[i];
        enum event_pattern_result fit;

        if (!(listener->kinds & kind) || event->seq <= listener->since_event)
            continue;
        batch->comparisons++;
        fit = event_pattern_match(&event_patterns, listener->pattern, parsed);
        if (fit == EVENT_PATTERN_MATCH)
            ADD(matched, rules, mem_string(listener->name));
        else if (fit == EVENT_PATTERN_TOO_COSTLY)
            costly = listener->name;
    }
    if (costly) {
        log_warning("rule.too_costly rule=%s", costly);
        batch->comparisons += BATCH_COMPARISONS; /* It took as long as a whole batch. */
    }
}

/* Return WALK_STOP once the batch is full. */
static int add_event(struct batch *batch, const State__BusEvent *event)
{
    scope(message_free) ProtobufCMessage *message =
        message_new(&command__matched_event__descriptor);
    Command__MatchedEvent *matched = (Command__MatchedEvent *)message;
    struct event_json json;
    int r = event_json_print(&batch->render, event, &json);

    if (r < 0)
        return err_up(r);
    if (json.text) {
        matched->event = json.text;
        matched->order = json.order;
        match(batch, event, matched);
    }
    if (matched->n_rules > 0) {
        batch->bytes += protobuf_c_message_get_packed_size(message) + FIELD_BYTES;
        if (batch->bytes > BATCH_BYTES && batch->route->n_events > 0)
            return WALK_STOP;
        batch->matches += matched->n_rules;
        ADD(batch->route, events, (Command__MatchedEvent *)steal(message));
    }
    if (batch->events++ == 0)
        batch->route->first = event->seq;
    batch->route->last = event->seq;
    return batch->events < BATCH_EVENTS && batch->matches < BATCH_MATCHES &&
                   batch->comparisons < BATCH_COMPARISONS
               ? WALK_CONTINUE
               : WALK_STOP;
}

static int fill_batch(struct batch *batch)
{
    scope(scan_fini) struct scan scan = scan_all(batch->render.txn, &bus_event_table);
    State__BusEvent *event;
    int r = WALK_CONTINUE;

    while (r == WALK_CONTINUE && scan_next(&scan, &event))
        r = add_event(batch, event);
    return err_up(r < 0 ? r : scan.error);
}

int router_match(struct router *router, struct txn *txn, const State__Settings *settings,
                 const State__Bus *bus, Command__RouteEvents **out)
{
    scope(message_free) ProtobufCMessage *route = NULL;
    struct batch batch = {router, .render = {.txn = txn, .settings = settings}};
    int r;

    if (bus->events == 0)
        return 0;
    route = message_new(&command__route_events__descriptor);
    batch.route = (Command__RouteEvents *)route;
    r = read_listeners(router, txn, bus);
    if (r == 0)
        r = fill_batch(&batch);
    message_free(batch.render.cached);
    if (r == 0 && batch.events > 0)
        *out = (Command__RouteEvents *)steal(route);
    return err_up(r);
}
