/*
 * The client for addresses that users choose. It sends HTTP requests and emails with libcurl, many
 * at a time on one thread, and connects only where the operator allows it (allowed.h).
 */
#pragma once

#include "server/base/bytes.h"
#include "server/manager/outgoing/allowed.h"

enum {
    SENDER_MAX = 128,              /* Max requests in flight. */
    SENDER_MAX_FAILING = 64,       /* Max of those that go to receivers that have failed before. */
    SENDER_RESPONSE_BYTES = 65536, /* A response is aborted after this many bytes. */
    SENDER_TIMEOUT_MS = 15000,
};

struct sender;

struct sender_config {
    const struct allowed *allowed; /* All pointers here are borrowed until sender_free(). */
    const char *smtp;              /* The mail relay's URL, or NULL. */
    const char *smtp_login;        /* USER:PASSWORD for the relay, or NULL. */
    const char *smtp_from;
    const char *smtp_authority; /* A file with the only CAs to verify the relay with, or NULL. */
    bool smtp_insecure;         /* Accept any certificate, or no TLS. Never with a login. */
};

/* The caller frees *out. If libcurl is not installed, log that and return -ELIBACC. */
int sender_open(const struct sender_config *config, struct sender **out);
/* Abort the requests in flight and free the sender. Accepts NULL. */
void sender_free(struct sender *sender);

/* A message that is posted to a URL, or mailed through the relay. */
struct sender_message {
    const char *to; /* The URL or the email address. */
    bool is_mail;
    char *const *headers; /* "Name: value". An email has its headers in its body. */
    size_t header_count;
    struct bytes body; /* Borrowed until the request has ended. */
    void *context;     /* Returned in `struct sent`. */
};
void sender_send(struct sender *sender, const struct sender_message *message);

/* A health check: it uses a new connection, and does not verify certificates. */
struct sender_probe {
    const char *endpoint; /* The address or name to connect to, instead of the URL's host. */
    bool only_connects;
    struct buffer *response; /* Receives the body. Borrowed until the request has ended. */
};

/* An HTTP request with any method. */
struct sender_request {
    const char *method;
    const char *url;
    char *const *headers;
    size_t header_count;
    const char *body; /* Not sent with GET and HEAD. Borrowed until the request has ended. */
    long timeout_ms;
    void *context;                    /* Returned in `struct sent`. */
    const struct sender_probe *probe; /* May be NULL. */
};
void sender_request(struct sender *sender, const struct sender_request *request);

size_t sender_count(const struct sender *sender);

enum sent_result {
    SENT_DONE,
    SENT_FAILED,  /* Another attempt may succeed. */
    SENT_REFUSED, /* Do not retry. */
};

/* The result of a finished request. sender_ended() returns false if there is none. */
struct sent {
    enum sent_result end;
    char error[256]; /* Set unless the delivery succeeded. */
    void *context;
    long status;             /* The status of a complete HTTP response; otherwise 0. */
    uint64_t retry_after_ms; /* From the Retry-After header, or 0. */
    bool is_complete;        /* There was a response, or the connection that a probe asked for. */
};
bool sender_ended(struct sender *sender, struct sent *out);

/* Transfer data, and wait up to `max_ms`, or until a request has ended or `fd` is readable. */
void sender_wait(struct sender *sender, int fd, int max_ms);
