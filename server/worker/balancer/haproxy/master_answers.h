/*
 * What HAProxy answers, read. Pure.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Of `show proc`. */
enum { OLD_WORKERS_MOST = 64 };
struct processes {
    pid_t master;
    pid_t worker; /* That serves; 0: none yet. */
    uint32_t reloads, failures;
    pid_t old[OLD_WORKERS_MOST]; /* Those that only end what they have. */
    size_t old_count;
};

/* False: this is no such answer. */
bool processes_read(const char *text, struct processes *out);

/* Of `show stat -1 7 -1`: a server of a target group's backend (proxy_file.h). */
struct server_row {
    uint64_t group;
    size_t slot;
    char address[INET6_ADDRSTRLEN];
    uint32_t port;
    uint32_t sessions;
    bool is_open; /* It gets new requests. */
};

/* The file that a process runs with has its own digest as a server's name (proxy_file.h). False: it
 * has none. */
enum { SHAPE_CHARS = 32 };
bool shape_read(const char *text, char out[SHAPE_CHARS + 1]);

/* Of the same: what the process has counted since it began. */
enum { ANSWER_CLASSES = 4 };
enum traffic_of { TRAFFIC_OF_GROUP, TRAFFIC_OF_LISTENER, TRAFFIC_OF_PROCESS };
struct traffic_row {
    enum traffic_of of;
    uint64_t seq; /* Of the group or listener. */
    uint64_t requests;
    uint64_t answers[ANSWER_CLASSES]; /* Of targets, from 2xx to 5xx; not HAProxy's own. */
    uint64_t connection_errors;
    uint64_t connections;      /* To the group's targets, or from the listener's clients. */
    uint64_t open_connections; /* Those of them that there are at present. */
    uint64_t bytes;            /* From and to the listener's clients. */
    uint64_t dropped_lines;    /* Of the process, by `show info`: lines for requests. */
};

struct stat_reader {
    void (*server)(void *context, const struct server_row *row);
    void (*traffic)(void *context, const struct traffic_row *row);
    void *context;
};

/* Call the reader for every row, and for what `show info` says behind them. False: this is no such
 * answer. */
bool stat_read(const char *text, const struct stat_reader *reader);

/* Of `show sess`: a request or connection of a listener. */
struct session_row {
    uint64_t id; /* For `shutdown session`. */
    uint64_t listener;
    uint64_t group; /* With the next: its target. 0: it has none. */
    size_t slot;
};

/* Read the next such row from *text, and move that behind it. False: there is no more. */
bool session_read(const char **text, struct session_row *out);
