#include "server/cli/run/listening.h"

#include <arpa/inet.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/procfs.h"
#include "server/system/tcp_listeners.h"
#include "storage/files/directory.h"

#define ANY_HOST "0.0.0.0"

/* ---- observing */

struct scan {
    struct listening *listening;
    const json_t *tasks;
    long container_port;
};

/* `prefix` is "NAME=". */
static const char *variable_of(const struct buffer *environment, const char *prefix)
{
    for (const char *one = NULL; (one = procfs_next_variable(environment, one));)
        if (text_starts_with(one, prefix))
            return one + strlen(prefix);
    return NULL;
}

static bool is_listed(const json_t *tasks, const char *arn)
{
    for (size_t i = 0; arn && i < json_array_size(tasks); i++)
        if (text_equals(json_string_value(json_array_get(tasks, i)), arn))
            return true;
    return false;
}

static bool has_socket(pid_t pid, unsigned long inode)
{
    scope(text_free) char *path = mem_format("/proc/%d/fd", (int)pid);
    scope(directory_close) DIR *fds = opendir(path);
    struct stat st;

    for (const char *entry; fds && (entry = directory_read(fds, NULL));)
        if (fstatat(dirfd(fds), entry, &st, 0) == 0 && S_ISSOCK(st.st_mode) && st.st_ino == inode)
            return true;
    return false;
}

static void note_listener(struct listening *listening, const struct tcp_listener *listener,
                          const char *host, long port)
{
    const struct in6_addr *address = &listener->address;
    bool is_ipv4 = IN6_IS_ADDR_V4MAPPED(address);
    char text[INET6_ADDRSTRLEN];

    inet_ntop(is_ipv4 ? AF_INET : AF_INET6, address->s6_addr + (is_ipv4 ? 12 : 0), text,
              sizeof text);
    if (listener->port == port &&
        text_in_list(text, (const char *[]){host, ANY_HOST, "::", NULL})) {
        listening->is_right = true;
    } else if (!listening->has_right_port) {
        snprintf(listening->actual, sizeof listening->actual, is_ipv4 ? "%s:%u" : "[%s]:%u", text,
                 listener->port);
        snprintf(listening->wanted, sizeof listening->wanted, "%.40s:%ld", host, port);
        listening->actual_port = listener->port;
        listening->has_right_port = listener->port == port;
    }
}

static void observe_process(void *context, pid_t pid)
{
    scope(buffer_fini) struct buffer environment = {0};
    const struct scan *scan = context;
    struct tcp_listener *listeners;
    const char *host, *port;
    size_t count;

    procfs_read_environment(pid, &environment);
    host = variable_of(&environment, "HOST=");
    port = variable_of(&environment, "PORT=");
    if (!host || !port || !is_listed(scan->tasks, variable_of(&environment, "CAIS_TASK_ARN=")))
        return;
    scan->listening->has_process = true;
    count = tcp_listeners_read(pid, &listeners);
    for (size_t i = 0; i < count; i++)
        if (has_socket(pid, listeners[i].inode))
            note_listener(scan->listening, &listeners[i], host,
                          text_equals(host, ANY_HOST) ? scan->container_port
                                                      : (long)number_prefix(port));
    free(listeners);
}

void listening_observe(struct listening *listening, const json_t *tasks, long container_port)
{
    procfs_each(observe_process, &(struct scan){listening, tasks, container_port});
}

/* ---- advice */

static char *advice_for_image(const struct listening *listening, const char *name, long port)
{
    if (listening->has_right_port)
        return mem_format("%s listens at %s, but must listen at " ANY_HOST ":%ld", name,
                          listening->actual, port);
    if (*listening->actual)
        return mem_format("%s listens at %s, not on port %ld: pass --port PORT:%ld", name,
                          listening->actual, port, listening->actual_port);
    return mem_format("%s must listen at " ANY_HOST ":%ld, and not only on 127.0.0.1; for another "
                      "port, pass --port PORT:ITS_PORT",
                      name, port);
}

char *listening_advice(const struct listening *listening, const char *name, bool is_image,
                       long container_port, const char *reason)
{
    bool is_refused = strstr(reason, "Health checks failed: Connection refused");
    bool is_in_use = !is_image && strcasestr(reason, "address already in use");

    if (listening->is_right || (!*listening->actual && !is_refused && !is_in_use))
        return NULL;
    if (is_image)
        return advice_for_image(listening, name, container_port);
    if (*listening->actual)
        return mem_format("%s listens %s %s, but must listen at $HOST:$PORT (%s)", name,
                          listening->has_right_port ? "at" : "on a fixed port, at",
                          listening->actual, listening->wanted);
    if (is_in_use)
        return mem_format("%s seems to use a fixed port, but must listen at $HOST:$PORT, because "
                          "its tasks share this machine",
                          name);
    return mem_format("%s %smust serve HTTP at $HOST:$PORT", name,
                      listening->has_process ? "seems to listen on no port, but " : "");
}
