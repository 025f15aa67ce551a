/*
 * Parsers for HAProxy's command responses. They do no I/O.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The response to `show proc`. */
enum { MAX_OLD_WORKERS = 64 };
struct processes {
    pid_t master;
    pid_t worker; /* The serving worker; 0 if there is none yet. */
    uint32_t reloads, failures;
    pid_t old[MAX_OLD_WORKERS]; /* Replaced workers, which only finish their connections. */
    size_t old_count;
};

/* Return false if `text` is not a `show proc` response. */
bool processes_read(const char *text, struct processes *out);

/* A row of `show stat -1 7 -1`: a slot in a target group's backend or fallback (proxy_file.h). */
struct server_row {
    uint64_t group;
    size_t slot;
    char address[INET6_ADDRSTRLEN];
    uint32_t port;
    uint32_t sessions;
    bool is_open; /* The server may get new requests. */
    bool is_fallback;
};

/* A process's configuration file contains its own digest as a server name (proxy_file.h).
 * shape_read() extracts it, and returns false if there is none. */
enum { SHAPE_CHARS = 32 };
bool shape_read(const char *text, char out[SHAPE_CHARS + 1]);

/* Also from `show stat`: the counters of a process since it started. */
enum { STATUS_CLASSES = 4 };
enum traffic_of { TRAFFIC_OF_GROUP, TRAFFIC_OF_LISTENER, TRAFFIC_OF_PROCESS };
struct traffic_row {
    enum traffic_of of;
    uint64_t seq; /* Identifies the group or listener. */
    uint64_t requests;
    /* Responses from targets, 2xx to 5xx; excludes HAProxy's own. */
    uint64_t responses[STATUS_CLASSES];
    uint64_t failed; /* All 5xx responses, including HAProxy's own. */
    uint64_t connection_errors;
    uint64_t connections;      /* To the group's targets, or from the listener's clients. */
    uint64_t open_connections; /* The currently open ones among `connections`. */
    uint64_t bytes;            /* From and to the listener's clients. */
    uint64_t sessions;         /* The requests and TCP connections that the process is serving. */
    uint64_t dropped_lines; /* Request log lines that the process has dropped, from `show info`. */
};

/* The stick table in which TCP backends count HTTP responses (gpc0) and those with a 5xx status
 * (gpc1). Its keys are the backends' names. */
#define STATUS_TABLE "statuses"

struct stat_reader {
    void (*server)(void *context, const struct server_row *row);
    void (*traffic)(void *context, const struct traffic_row *row);
    void *context;
};

/* Call the reader for every row, and for the `show info` and `show table` output that follows.
 * Return false if `text` is not a `show stat` response. */
bool stat_read(const char *text, const struct stat_reader *reader);

/* A row of `show sess`: a request or connection of a listener or a fallback. */
struct session_row {
    uint64_t id;       /* For `shutdown session`. */
    uint64_t listener; /* 0 in a fallback. */
    uint64_t group;    /* `group` and `slot` identify the target; `group` is 0 if there is none. */
    size_t slot;
    bool is_connecting; /* The target has not accepted it, so it may still go to another. */
    int target_fd;      /* The process's descriptor of the connection to the target, or -1. */
};

/* Read the next session row from *text, and advance *text past it. Return false at the end. */
bool session_read(const char **text, struct session_row *out);
