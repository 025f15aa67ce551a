/*
 * Delivers topics' messages to the subscriptions in the tables while this manager leads. A
 * controller does this with libcurl, which is loaded when there is something to send.
 *
 * Users choose the addresses. A connection is made only to an address that the operator allows
 * (allowed.h), over HTTP or HTTPS, or for email to the operator's own relay. Redirects are not
 * followed, no proxy from the environment is used, and only the status of a response matters.
 */
#pragma once

#include <microhttpd.h>
#include <stdatomic.h>

#include "server/manager/controllers/controller.h"

struct allowed;
struct http_exchange;

enum { NOTIFICATIONS_PORTS = 4 };

/* This manager's deliveries since it started. Each is one message for one subscription. */
struct notification_counts {
    _Atomic uint64_t delivered, retried, given_up;
    /* Message counts from the tables; 0 unless this manager leads. */
    _Atomic uint64_t waiting, dropped;
};

/* `url` is copied. The other pointers are borrowed until the controller is freed. */
struct notifications_config {
    struct notification_counts *counts;
    const char *allowed;        /* --notify. If NULL, only the mail relay is contacted. */
    const char *url;            /* The API's public URL. */
    const char *smtp;           /* The mail relay's URL, such as smtp://10.0.0.7:25; or NULL. */
    const char *smtp_login;     /* A file with USER:PASSWORD for the relay, or NULL. */
    const char *smtp_from;      /* The sender address for emails. */
    const char *smtp_authority; /* A file with the CAs to verify the relay with, or NULL. */
    bool smtp_insecure;         /* Accept any certificate, or no TLS. */
    uint16_t ports[NOTIFICATIONS_PORTS]; /* This manager's own ports. */
};

/* Return NULL and set *out, or return an error message about the options. The caller frees
 * either. */
char *notifications_new(const struct notifications_config *config, struct controller **out);

/* Return the operator's allowlist, borrowed until the controller is freed. */
const struct allowed *notifications_allowed(struct controller *controller);

/* Append lines for /metrics. */
void notifications_print(const struct notification_counts *counts, struct buffer *out);

/* Return the name under which the API port serves the signing authority's certificate. */
char *signer_name(const State__Settings *settings);
/* Serve that certificate (signer.c). */
enum MHD_Result serve_signing_certificate(struct http_exchange *exchange);
