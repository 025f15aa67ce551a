#include "server/lab/load/sample.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/client.h"
#include "server/lab/load/discovery.h"

enum {
    CALL_TIMEOUT_MS = 2000,
    CALL_ATTEMPTS = 4,
    /* Each may open another one to the callee, and all must fit in 1,024 descriptors. */
    CONNECTIONS_MAX = 400,
    IDLE_S = 30,
    STACK_BYTES = 256 << 10,
    DRAIN_MS = 1500,
    STEP_MS = 10,
    KEY_DIGITS_MAX = 20,
};

struct sample {
    struct discovery *callee; /* NULL if it calls no other service. */
    unsigned calls;
    atomic_size_t turn;
    atomic_uint connection_count; /* Number of open connections. */
    int keys_fd;                  /* Descriptor of a store's key file; -1 if this is not a store. */
    char *greeting;
};

/* ---- calls */

/* Make one call, skipping tasks that refuse the connection. */
static bool call(struct sample *sample)
{
    size_t turn = atomic_fetch_add(&sample->turn, 1);
    struct sockaddr_in to;

    for (size_t i = 0; i < CALL_ATTEMPTS && i < discovery_pick(sample->callee, turn + i, &to);
         i++) {
        scope(response_parser_fini) struct response_parser answer = {0};
        char host[INET_ADDRSTRLEN];
        scope(text_free) char *address = mem_format(
            "%s:%u", inet_ntop(AF_INET, &to.sin_addr, host, sizeof host), ntohs(to.sin_port));
        int r = client_fetch(address, "/", CALL_TIMEOUT_MS, &answer);

        if (r == 0 || r == -ETIMEDOUT)
            return r == 0 && answer.status < 400;
    }
    return false;
}

static bool call_all(struct sample *sample)
{
    for (unsigned i = 0; i < sample->calls; i++)
        if (!call(sample))
            return false;
    return true;
}

/* ---- the store */

/* Append a key to the file. Two tasks may append concurrently. Each key is also preceded by a line
 * feed, so a key truncated by a full disk does not corrupt the next one. */
static unsigned put(const struct sample *sample, const char *key)
{
    char line[KEY_DIGITS_MAX + sizeof "\n\n"];
    size_t digits = strspn(key, "0123456789");
    int len;

    if (digits == 0 || digits > KEY_DIGITS_MAX || key[digits])
        return MHD_HTTP_BAD_REQUEST;
    len = snprintf(line, sizeof line, "\n%s\n", key);
    if (write(sample->keys_fd, line, (size_t)len) == len && fdatasync(sample->keys_fd) == 0)
        return MHD_HTTP_OK;
    return MHD_HTTP_INSUFFICIENT_STORAGE;
}

static struct MHD_Response *keys_response(const struct sample *sample)
{
    struct stat status;
    int fd = fstat(sample->keys_fd, &status) == 0 ? fcntl(sample->keys_fd, F_DUPFD_CLOEXEC, 0) : -1;

    return fd < 0 ? NULL : MHD_create_response_from_fd64((uint64_t)status.st_size, fd);
}

static int open_keys(bool in_memory)
{
    int dir, fd;

    if (in_memory) {
        fd = memfd_create("keys", MFD_CLOEXEC);
        return fd < 0 || fcntl(fd, F_SETFL, O_APPEND) < 0 ? -1 : fd;
    }
    dir = open(SAMPLE_VOLUME, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return -1;
    fd = openat(dir, "keys", O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (fd >= 0 && fsync(dir) < 0) {
        close(fd);
        fd = -1;
    }
    close(dir);
    return fd;
}

/* ---- serving */

static struct MHD_Response *respond(struct sample *sample, const char *method, const char *path,
                                    unsigned *out_status)
{
    *out_status = MHD_HTTP_OK;
    if (sample->keys_fd >= 0 && strcmp(path, SAMPLE_KEYS_PATH) == 0)
        return keys_response(sample);
    if (sample->keys_fd >= 0 && strcmp(method, "PUT") == 0)
        *out_status = put(sample, path + (*path == '/'));
    else if (strcmp(path, SAMPLE_HEALTH_PATH) != 0 && !call_all(sample))
        *out_status = MHD_HTTP_BAD_GATEWAY;
    return MHD_create_response_from_buffer(strlen(sample->greeting), sample->greeting,
                                           MHD_RESPMEM_PERSISTENT);
}

/* No body is read, so each connection carries one request. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *connection,
                                  const char *path, const char *method, const char *version,
                                  const char *upload, size_t *upload_len, void **state)
{
    unsigned status;
    struct MHD_Response *response = respond(context, method, path, &status);
    enum MHD_Result result = response ? MHD_queue_response(connection, status, response) : MHD_NO;

    (void)version, (void)upload, (void)state;
    *upload_len = 0;
    if (response)
        MHD_destroy_response(response);
    return result;
}

static void on_connection(void *context, struct MHD_Connection *connection, void **state,
                          enum MHD_ConnectionNotificationCode code)
{
    struct sample *sample = context;

    (void)connection, (void)state;
    if (code == MHD_CONNECTION_NOTIFY_STARTED)
        atomic_fetch_add(&sample->connection_count, 1);
    else
        atomic_fetch_sub(&sample->connection_count, 1);
}

/* Start the server. It uses a thread per connection only if it makes calls or writes, which
 * block. */
static struct MHD_Daemon *start(struct sample *sample, const struct sockaddr_in *at)
{
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC;

    if (sample->callee || sample->keys_fd >= 0)
        flags |= MHD_USE_THREAD_PER_CONNECTION;
    return MHD_start_daemon(flags, ntohs(at->sin_port), NULL, NULL, on_request, sample,
                            MHD_OPTION_SOCK_ADDR, at, MHD_OPTION_CONNECTION_LIMIT,
                            (unsigned)CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
                            (unsigned)IDLE_S, MHD_OPTION_THREAD_STACK_SIZE, (size_t)STACK_BYTES,
                            MHD_OPTION_NOTIFY_CONNECTION, on_connection, sample, MHD_OPTION_END);
}

static const char *getenv_or_empty(const char *name)
{
    const char *value = getenv(name);

    return value ? value : "";
}

static int serve(const char *program, struct sample *sample, const sigset_t *signals)
{
    scope(text_free) char *address =
        mem_format("%s:%s", getenv_or_empty("HOST"), getenv_or_empty("PORT"));
    struct MHD_Daemon *server;
    struct sockaddr_in at;
    int listener, signal;

    if (!discovery_parse_address(address, &at))
        return cli_failed(program, "HOST and PORT must be an IPv4 address and a port");
    server = start(sample, &at);
    if (!server)
        return cli_failed(program, "cannot listen on %s: %s", address, strerror(errno));
    sigwait(signals, &signal);
    listener = MHD_quiesce_daemon(server);
    shutdown(listener, SHUT_RDWR);
    for (unsigned ms = 0; ms < DRAIN_MS && atomic_load(&sample->connection_count) > 0;
         ms += STEP_MS)
        uv_sleep(STEP_MS);
    MHD_stop_daemon(server);
    close(listener);
    return EXIT_DONE;
}

static unsigned number_or(const char *text, unsigned fallback)
{
    return text ? (unsigned)number_prefix(text) : fallback;
}

int sample_main(int argc, char **argv)
{
    const char *callee = NULL, *calls = NULL, *endpoint = "", *warm_up = NULL;
    bool stores = false, in_memory = false;
    const struct flag flags[] = {
        {"call", "SERVICE", "Call this service for each request", FLAG_AT(&callee), .letter = 'c'},
        {"times", "N", "Number of sequential calls per request", FLAG_AT(&calls), .letter = 't'},
        {"api", "URL", "API endpoint for looking up its tasks", FLAG_AT(&endpoint), .letter = 'a'},
        {"warm-up-ms", "MS", "Wait this long before listening", FLAG_AT(&warm_up), .letter = 'w'},
        {"store", NULL, "Store keys in the directory " SAMPLE_VOLUME, FLAG_AT(&stores),
         .letter = 's'},
        {"forget", NULL, "Store keys in memory only", FLAG_AT(&in_memory), .letter = 'f'},
    };
    struct sample sample = {.keys_fd = -1};
    sigset_t signals;
    int code;

    arguments_parse(argc, argv,
                    &(struct arguments){.flags = flags,
                                        .flag_count = sizeof flags / sizeof *flags,
                                        .doc = "Internal: a sample service of `cais lab run`."});
    uv_sleep(number_or(warm_up, 0));
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    if (stores || in_memory) {
        sample.keys_fd = open_keys(in_memory);
        if (sample.keys_fd < 0)
            return cli_failed(argv[0], "cannot open the key file: %s", strerror(errno));
    }
    if (callee) {
        sample.callee = discovery_new(endpoint, callee);
        sample.calls = number_or(calls, 1);
    }
    sample.greeting = mem_format("task %s zone %s\n", getenv_or_empty("CAIS_TASK_ID"),
                                 getenv_or_empty("CAIS_ZONE"));
    code = serve(argv[0], &sample, &signals);
    discovery_free(sample.callee);
    free(sample.greeting);
    return code;
}
