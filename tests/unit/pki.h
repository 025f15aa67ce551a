/*
 * Authorities, certificates and identities for tests.
 */
#pragma once

#include <check.h>
#include <stdlib.h>
#include <time.h>

#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/net/tls/tls.h"

static inline struct bytes bytes_of(const struct buffer *buffer)
{
    return (struct bytes){buffer->base, buffer->len};
}

/* A certificate authority, and a node's key and certificate issued by it. */
struct pki {
    struct buffer ca, ca_key;
    struct authority *authority;
};

struct node_files {
    struct buffer key, request, certificate;
};

static inline void pki_init(struct pki *pki, const char *cluster)
{
    *pki = (struct pki){0};
    authority_create(cluster, time(NULL), &pki->ca, &pki->ca_key);
    ck_assert_int_eq(authority_open(bytes_of(&pki->ca), bytes_of(&pki->ca_key), &pki->authority),
                     0);
}

static inline void pki_fini(struct pki *pki)
{
    authority_free(pki->authority);
    buffer_fini(&pki->ca);
    buffer_fini(&pki->ca_key);
}

#define PKI_WORKER "0123456789abcdef0123456789abcdef"

/* Build a grant. Workers always get PKI_WORKER, regardless of `id`. */
static inline struct authority_grant grant_of(const char *cluster, enum identity_role role,
                                              uint64_t id)
{
    return (struct authority_grant){
        .cluster = cluster, .role = role, .id = id, .worker_id = PKI_WORKER, .now_s = time(NULL)};
}

static inline void node_files_init(struct node_files *node, const struct pki *pki,
                                   struct authority_grant grant)
{
    *node = (struct node_files){0};
    authority_request(&node->key, &node->request);
    ck_assert_int_eq(
        authority_issue(pki->authority, &grant, bytes_of(&node->request), &node->certificate), 0);
}

/* Return the files for TLS. The result borrows from `node` and `pki`. */
static inline struct tls_files node_files_tls(const struct node_files *node, const struct pki *pki)
{
    return (struct tls_files){bytes_of(&pki->ca), bytes_of(&node->certificate),
                              bytes_of(&node->key)};
}

static inline void node_files_fini(struct node_files *node)
{
    pem_wipe(&node->key);
    buffer_fini(&node->request);
    buffer_fini(&node->certificate);
}
