/*
 * Test fixture: TLS streams between two managers of one authority (ends.h, pki.h).
 */
#pragma once

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/cases.h"
#include "tests/unit/ends.h"
#include "tests/unit/pki.h"

enum { NEAR_ID = 0x11, FAR_ID = 0x22 };

static struct pki pki;
static struct tls_identity *near_identity, *far_identity;

static inline struct tls_identity *identity_with(const struct pki *from,
                                                 struct authority_grant grant)
{
    struct tls_identity *identity = NULL;
    struct node_files node;
    struct tls_files files;

    node_files_init(&node, from, grant);
    files =
        (struct tls_files){bytes_of(&from->ca), bytes_of(&node.certificate), bytes_of(&node.key)};
    ck_assert_int_eq(tls_identity_new(&files, &identity), 0);
    node_files_fini(&node);
    return identity;
}

static inline void listen_here(struct tls_identity *identity)
{
    ends_listen(
        (struct listener_config){.tls = identity, .handshake_ms = HANG_MS, .connections_max = 4});
}

static inline void set_up(void)
{
    ends_set_up();
    open_before_data = true;
    pki_init(&pki, "one");
    near_identity = identity_with(&pki, grant_of("one", IDENTITY_MANAGER, NEAR_ID));
    far_identity = identity_with(&pki, grant_of("one", IDENTITY_MANAGER, FAR_ID));
    listen_here(far_identity);
}

static inline void tear_down(void)
{
    ends_tear_down();
    tls_identity_free(near_identity);
    tls_identity_free(far_identity);
    pki_fini(&pki);
}

static inline void dial(const struct tls_dial *tls)
{
    struct stream_connect_config config = {
        .to = &here, .timeout_ms = HANG_MS, .tls = tls, .owner = owner_of(&near)};

    ck_assert_int_eq(stream_connect(&loop, &config, &near.stream), 0);
}

static inline void dial_as(struct tls_identity *identity, uint64_t expected)
{
    dial(&(struct tls_dial){.protocol = TLS_PEER, .identity = identity, .id = expected});
}

static inline void connect_here(void)
{
    dial_as(near_identity, FAR_ID);
    loop_until(near.opened && far.opened);
}
