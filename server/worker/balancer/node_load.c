#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/bind_trial.h"
#include "server/worker/balancer/haproxy/proxy_actions.h"
#include "server/worker/balancer/haproxy/proxy_cut.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/node_internal.h"

enum {
    LISTENER_RETRY_MS = 2000, /* A listener's port may be free by then. */
    LOAD_PAUSE_MS = 1000,
    MAX_EXTRA_PAUSES = 2,
    LOAD_TIMEOUT_MS = 15000,
    START_PAUSE_MS = 500,
    MAX_START_PAUSE_MS = 10000,
};

/* ---- listeners */

/* Return whether a configuration file of HAProxy listens on this address. */
static bool binds(struct buffer *file, const char *address, uint32_t port)
{
    scope(text_free) char *line = mem_format("\n    bind %s:%u", address, port);
    const char *at = buffer_text(file);
    size_t len = strlen(line);

    while ((at = strstr(at, line))) {
        if (strchr(" ,\n", at[len]))
            return true;
        at += len;
    }
    return false;
}

static char *certificate_problem(const struct node *node, const Balancer__Listener *listener)
{
    const Balancer__Configuration *all = node->configuration;
    bool is_tls =
        strcmp(listener->protocol, "HTTPS") == 0 || strcmp(listener->protocol, "TLS") == 0;

    if (is_tls && listener->n_certificates == 0)
        return mem_string("the listener has no certificate: add one");
    for (size_t i = 0; i < listener->n_certificates; i++) {
        size_t j = 0;

        while (j < all->n_certificates &&
               strcmp(all->certificates[j]->arn, listener->certificates[i]) != 0)
            j++;
        if (j == all->n_certificates)
            return mem_format(
                "certificate %s does not exist: import it, or give the listener another one",
                listener->certificates[i]);
    }
    return NULL;
}

/* A socket that one of HAProxy's processes may still have is never taken for another program's. */
static char *address_problem(struct node *node, const char *address, uint32_t port)
{
    const bool is_loaded = binds(&node->file, address, port);
    const bool may_be_own =
        is_loaded || (node->loading.in_progress && binds(&node->loading.before, address, port));
    int r = 0;

    if (*address && !(is_loaded && proxy_is_running(node->proxy)))
        r = node_is_reserved(node, address, port, false) ? -EBUSY : bind_trial(address, port);
    if (node_set_foreign(node, address, port, false,
                         (r == -EADDRINUSE || r == -EBUSY) && !may_be_own))
        r = r ?: -EADDRINUSE;
    return r < 0 ? bind_problem(address, port, r) : NULL;
}

/* The address is tried in any case, so that the filter leaves another program's socket alone. */
static char *problem_of(struct node *node, const Balancer__Listener *listener)
{
    scope(text_free) char *of_address = address_problem(node, listener->address, listener->port);
    const char *refusal = node_refusal(node, listener);
    char *problem = refusal ? mem_string(refusal) : certificate_problem(node, listener);

    return problem ? problem : steal(of_address);
}

/* Replace *known with `problem`, which may be NULL. Takes ownership of `problem`. */
static void set_problem(struct node *node, const Balancer__Listener *listener, char **known,
                        char *problem)
{
    if (!problem != !*known)
        node_invalidate_plan(node);
    if (problem && !*known)
        log_warning("balancer.unheard load_balancer=%s port=%u reason=\"%s\"",
                    listener->load_balancer, listener->port, problem);
    free(*known);
    *known = problem;
}

void node_try_listeners(struct node *node)
{
    for (size_t i = 0; i < node->configuration->n_listeners; i++) {
        const Balancer__Listener *listener = node->configuration->listeners[i];
        struct listener_problems *known = &node->problems[i];

        set_problem(node, listener, &known->whole, problem_of(node, listener));
        set_problem(node, listener, &known->ipv6,
                    known->whole ? NULL
                                 : address_problem(node, listener->ipv6_address, listener->port));
    }
    node->trial_ms = clock_steady_ms() + LISTENER_RETRY_MS;
}

bool node_list_listeners(const struct node *node, struct buffer *out)
{
    for (size_t i = 0; node->configuration && i < node->configuration->n_listeners; i++) {
        const Balancer__Listener *listener = node->configuration->listeners[i];

        if (node->problems[i].whole)
            continue;
        buffer_append_format(out, "%s:%u\n", listener->address, listener->port);
        if (*listener->shared_address)
            buffer_append_format(out, "%s:%u\n", listener->shared_address, listener->port);
        for (size_t j = 0; j < listener->n_floating_addresses; j++)
            buffer_append_format(out, "%s:%u\n", listener->floating_addresses[j], listener->port);
        if (*listener->ipv6_address && !node->problems[i].ipv6)
            buffer_append_format(out, "[%s]:%u\n", listener->ipv6_address, listener->port);
    }
    node_udp_list(node, out);
    return node->configuration != NULL;
}

/* ---- files */

struct file_input {
    struct proxy_file file;
    enum listener_use *uses;
    struct slots *slots;
};

/* Return the user that HAProxy's workers switch to, or NULL. Inside a user namespace there may be
 * no such user. */
static const char *proxy_user(void)
{
    char map[64] = "";
    unsigned long inside, outside, count = 0;
    int fd = geteuid() == 0 ? open("/proc/self/uid_map", O_RDONLY | O_CLOEXEC) : -1;

    if (fd < 0)
        return NULL;
    if (read(fd, map, sizeof map - 1) > 0 &&
        sscanf(map, "%lu %lu %lu", &inside, &outside, &count) != 3)
        count = 0;
    close(fd);
    return count == UINT32_MAX && getpwnam("haproxy") ? "haproxy" : NULL;
}

static void file_input_init(const struct node *node, struct file_input *out)
{
    const Balancer__Configuration *all = node->configuration;

    out->uses = mem_new_array(enum listener_use, all->n_listeners + 1);
    out->slots = mem_new_array(struct slots, all->n_groups + 1);
    for (size_t i = 0; i < all->n_listeners; i++)
        out->uses[i] = node->problems[i].whole  ? LISTENER_LEFT_OUT
                       : node->problems[i].ipv6 ? LISTENER_WITHOUT_IPV6
                                                : LISTENER_WHOLE;
    for (size_t i = 0; i < all->n_groups; i++)
        out->slots[i] = node->groups[i].slots;
    out->file = (struct proxy_file){all, out->uses, out->slots, proxy_user(), node->source};
}

static void file_input_fini(struct file_input *file_input)
{
    free(file_input->uses);
    free(file_input->slots);
}

void node_invalidate_plan(struct node *node)
{
    free(steal(node->wanted_shape));
}

static void compute_desired(struct node *node)
{
    struct file_input file_input;

    if (node->wanted_shape)
        return;
    file_input_init(node, &file_input);
    node->wanted_shape = proxy_file_shape(&file_input.file);
    buffer_clear(&node->wanted_weights);
    proxy_file_append_weights(&node->wanted_weights, &file_input.file);
    file_input_fini(&file_input);
    node_compare_certificates(node);
}

bool node_needs_load(struct node *node)
{
    compute_desired(node);
    return strcmp(node->shape, node->wanted_shape) != 0 &&
           !(node->refused && strcmp(node->refused, node->wanted_shape) == 0);
}

static int write_files(struct node *node, const struct buffer *file, const struct buffer *weights)
{
    int r = node_files_write_certificates(node->dir, node->configuration);

    if (r == 0)
        r = node_file_write(node->dir, WEIGHTS_FILE, (struct bytes){weights->base, weights->len});
    if (r == 0)
        r = node_file_write(node->dir, CUT_SCRIPT_FILE, proxy_cut_script());
    if (r == 0)
        r = node_file_write(node->dir, PROXY_FILE, (struct bytes){file->base, file->len});
    return err_up(r);
}

/* ---- loading */

static void on_reload_response(void *context, int r, const char *text)
{
    struct node *node = context;

    (void)r, (void)text;
    node->request = NULL;
    node->next_poll_ms = 0; /* The poll shows the outcome. */
    node_turn(node);
}

static void start_or_reload(struct node *node, uint64_t now_ms)
{
    int r = 0;

    if (node->processes.worker) {
        node->request = master_request(node->loop, node->dir, "reload", on_reload_response, node);
    } else {
        r = proxy_start(node->proxy);
        node->started_ms = now_ms;
        node->start_count++;
    }
    if (r == -ENOENT)
        log_error("balancer.haproxy_missing help=\"apt-get install haproxy\"");
    else if (r < 0)
        log_error("balancer.start_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

static void move_buffer(struct buffer *to, struct buffer *from)
{
    buffer_fini(to);
    *to = *from;
    *from = (struct buffer){0};
}

static uint64_t pause_ms(const struct node *node)
{
    uint64_t pause = (uint64_t)START_PAUSE_MS * node->start_count;
    size_t old_count = node->processes.old_count;

    if (node->processes.worker) /* The more old processes remain, the longer changes are batched. */
        return LOAD_PAUSE_MS * (1 + (old_count < MAX_EXTRA_PAUSES ? old_count : MAX_EXTRA_PAUSES));
    return pause < MAX_START_PAUSE_MS ? pause : MAX_START_PAUSE_MS;
}

void node_load(struct node *node)
{
    uint64_t now_ms = clock_steady_ms();
    scope(buffer_fini) struct buffer file = {0};
    struct file_input file_input;
    int r;

    compute_desired(node);
    file_input_init(node, &file_input);
    proxy_file_append(&file, &file_input.file);
    file_input_fini(&file_input);
    node->load_ms = now_ms + pause_ms(node);
    snprintf(node->loading.shape, sizeof node->loading.shape, "%s", node->wanted_shape);
    node_invalidate_plan(
        node); /* Compare the certificates with the files again after writing them. */
    r = write_files(node, &file, &node->wanted_weights);
    if (r < 0) {
        log_error("balancer.unwritten dir=\"%s\" error=\"%s\"", node->dir, strerror(-r));
        return;
    }
    node->loading.in_progress = true;
    node->loading.since_ms = now_ms;
    node->loading.previous_worker = node->processes.worker;
    node->loading.failures = node->processes.failures;
    node->loading.log_len = node->processes.worker ? node_log_len(node) : 0;
    move_buffer(&node->loading.before, &node->file);
    move_buffer(&node->file, &file);
    buffer_clear(&node->weights);
    buffer_append(&node->weights, node->wanted_weights.base, node->wanted_weights.len);
    start_or_reload(node, now_ms);
}

/* Handle a refused reload. HAProxy keeps its old configuration, so restore the old file for its
 * next start. If one listener is at fault, retry without it. */
static void handle_refused_reload(struct node *node)
{
    bool found_listener = node_find_refusal(node);

    free(steal(node->refused));
    if (!found_listener) {
        node->refused = mem_string(node->loading.shape);
        log_error("balancer.refused help=\"HAProxy rejected its configuration; the reason is in "
                  "%s/" PROXY_LOG "\"",
                  node->dir);
    }
    move_buffer(&node->file, &node->loading.before);
    node_file_write(node->dir, PROXY_FILE, (struct bytes){node->file.base, node->file.len});
    node_try_listeners(node);
}

void node_start_failed(struct node *node)
{
    bool is_refused =
        node->loading.in_progress && node->loading.previous_worker == 0 && node_find_refusal(node);

    node->loading.in_progress = false;
    if (!is_refused)
        return;
    node_try_listeners(node);
    node->load_ms = 0;
}

void node_check_load(struct node *node, const struct processes *processes)
{
    struct loading *loading = &node->loading;

    if (!loading->in_progress)
        return;
    if (processes->worker && processes->worker != loading->previous_worker) {
        loading->in_progress = false;
        loading->done_ms = clock_steady_ms();
        node->start_count = 0;
        log_info("balancer.loaded listeners=%zu groups=%zu old_processes=%zu",
                 node->configuration->n_listeners, node->configuration->n_groups,
                 processes->old_count);
    } else if (loading->previous_worker &&
               (processes->failures > loading->failures ||
                clock_steady_ms() > loading->since_ms + LOAD_TIMEOUT_MS)) {
        loading->in_progress = false;
        handle_refused_reload(node);
    }
}

/* ---- weights */

char *node_next_weight(struct node *node)
{
    const char *want, *have = buffer_text(&node->weights);

    compute_desired(node);
    want = buffer_text(&node->wanted_weights);
    while (*want) {
        size_t len = strcspn(want, "\n") + 1;

        if (strncmp(want, have, len) != 0)
            return mem_format("%.*s", (int)len - 1, want);
        want += len;
        have += len;
    }
    return NULL;
}

/* The keys are in the same order as in the desired map, because the shape is the same. */
void node_weight_done(struct node *node, const char *line)
{
    size_t key_len = strcspn(line, " ") + 1;
    struct buffer fresh = {0};

    for (const char *at = buffer_text(&node->weights); *at; at += strcspn(at, "\n") + 1) {
        const char *kept = strncmp(at, line, key_len) ? at : line;

        buffer_append_format(&fresh, "%.*s\n", (int)strcspn(kept, "\n"), kept);
    }
    move_buffer(&node->weights, &fresh);
    node_file_write(node->dir, WEIGHTS_FILE, (struct bytes){node->weights.base, node->weights.len});
}
