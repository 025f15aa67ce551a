#include "server/worker/network/connect/connect_usage.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/model/task/service_connect.h"
#include "server/system/clock.h"
#include "server/worker/network/connect/connect_proxy.h"
#include "storage/files/file.h"

enum {
    TIMEOUT_MS = 200,
    MAX_RESPONSE_BYTES = 1 << 20,
    CLASSES = 4,
};

/* Columns of `show stat`, whose positions are stable: see HAProxy's management guide, 9.1. */
enum column {
    PXNAME = 0,
    SVNAME = 1,
    SCUR = 4,
    BIN = 8,
    BOUT = 9,
    HRSP_2XX = 40,
    REQ_TOT = 48,
    RTIME = 60,
    MODE = 75,
    CONN_TOT = 79,
    COLUMNS,
};

static Worker__EndpointUsage *endpoint_new(uint64_t registry_seq, char *const row[COLUMNS])
{
    Worker__EndpointUsage *endpoint = mem_new(Worker__EndpointUsage);

    worker__endpoint_usage__init(endpoint);
    endpoint->registry_seq = registry_seq;
    endpoint->connections = number_prefix(row[CONN_TOT]);
    endpoint->open_connections = number_prefix(row[SCUR]);
    endpoint->sent = number_prefix(row[BIN]);
    endpoint->received = number_prefix(row[BOUT]);
    if (strcmp(row[MODE], "http") != 0)
        return endpoint;
    endpoint->requests = number_prefix(row[REQ_TOT]);
    endpoint->answers = mem_new_array(uint64_t, CLASSES);
    for (; endpoint->n_answers < CLASSES; endpoint->n_answers++)
        endpoint->answers[endpoint->n_answers] = number_prefix(row[HRSP_2XX + endpoint->n_answers]);
    return endpoint;
}

/* A section's backend row follows its frontend row. Modifies `line`. */
static void read_row(char *line, Worker__ProxyUsage *out)
{
    Worker__EndpointUsage *last = out->n_endpoints ? out->endpoints[out->n_endpoints - 1] : NULL;
    char *row[COLUMNS];
    uint64_t seq;

    for (size_t i = 0; i < COLUMNS; i++)
        if (!(row[i] = strsep(&line, ",")))
            return;
    if (!strchr(row[PXNAME], ':'))
        return;
    seq = strtoull(strchr(row[PXNAME], ':') + 1, NULL, 16);
    if (strcmp(row[SVNAME], "BACKEND") == 0 && last && last->registry_seq == seq)
        last->response_ms = (uint32_t)number_prefix(row[RTIME]);
    if (strcmp(row[SVNAME], "FRONTEND") != 0 || number_prefix(row[CONN_TOT]) == 0 ||
        out->n_endpoints == CONNECT_ENDPOINTS_MAX)
        return;
    out->endpoints = mem_grow(out->endpoints, out->n_endpoints, sizeof *out->endpoints);
    out->endpoints[out->n_endpoints++] = endpoint_new(seq, row);
}

Worker__ProxyUsage *connect_usage_read(const char *text)
{
    static const char pid_label[] = "\nPid: ", age_label[] = "\nUptime_sec: ";
    const char *pid = strstr(text, pid_label), *age = strstr(text, age_label);
    scope(text_free) char *lines = NULL;
    Worker__ProxyUsage *usage;

    if (!pid || !age)
        return NULL;
    usage = mem_new(Worker__ProxyUsage);
    worker__proxy_usage__init(usage);
    usage->pid = (uint32_t)number_prefix(pid + strlen(pid_label));
    usage->age_s = (uint32_t)number_prefix(age + strlen(age_label));
    lines = mem_string(text);
    for (char *rest = lines, *line; (line = strsep(&rest, "\n"));)
        read_row(line, usage);
    return usage;
}

/* Return false if the response did not end in time. */
static bool receive(int fd, struct buffer *out)
{
    uint64_t until_ms = clock_steady_ms() + TIMEOUT_MS;

    for (uint64_t now_ms;
         (now_ms = clock_steady_ms()) < until_ms && out->len < MAX_RESPONSE_BYTES;) {
        struct pollfd waiting = {.fd = fd, .events = POLLIN};
        char bytes[8192];
        ssize_t n =
            poll(&waiting, 1, (int)(until_ms - now_ms)) == 1 ? read(fd, bytes, sizeof bytes) : -1;

        if (n <= 0)
            return n == 0;
        buffer_append(out, bytes, (size_t)n);
    }
    return false;
}

Worker__ProxyUsage *connect_usage_query(const char *task_path)
{
    /* 3 selects frontends and backends. */
    static const char command[] = "show stat -1 3 -1;show info\n";
    scope(file_close) int dir_fd = open(task_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    scope(file_close) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    scope(buffer_fini) struct buffer response = {0};
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    /* The task's own path may be too long for a socket address. */
    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/" CONNECT_SOCKET, dir_fd);
    if (dir_fd < 0 || fd < 0 || connect(fd, (struct sockaddr *)&at, sizeof at) < 0 ||
        send(fd, command, strlen(command), MSG_NOSIGNAL) < 0 || !receive(fd, &response))
        return NULL;
    return connect_usage_read(buffer_text(&response));
}
