/*
 * The operator's object store (an S3-compatible server such as SeaweedFS, Garage, MinIO or Ceph),
 * and the access key that Cais uses for it.
 */
#pragma once

#include "server/base/list.h"
#include "server/manager/http/proxy/upstream.h"
#include "server/net/web/fetch.h"

struct s3_name;
struct s3_store;

struct s3_store_config {
    const char *url; /* "http://10.0.0.7:8333", without a path. */
    /* A file in the format of ~/.aws/credentials with aws_access_key_id, aws_secret_access_key and,
     * unless it is us-east-1, region. It may also have the three options below. */
    const char *keys;
    const char *authority; /* See upstream_config.authority. */
};

/* Return NULL and set *out, or return a configuration error message. The caller frees either. */
char *s3_store_open(const struct s3_store_config *config, struct s3_store **out);
/* See upstream_stop() and upstream_free(). */
void s3_store_stop(struct s3_store *store);
void s3_store_free(struct s3_store *store);

/* Return whether the keys file has "lifecycle = cais": the managers carry out the rules. */
bool s3_store_lacks_lifecycle(const struct s3_store *store);
/* Return whether it has "tags = cais": buckets' tags are part of the cluster's state. */
bool s3_store_loses_tags(const struct s3_store *store);

enum s3_store_kind { S3_STORE_UNKNOWN, S3_STORE_SEAWEEDFS, S3_STORE_OTHER };

/* Return which program the store is. That is unknown until it is set, unless the keys file has
 * "store = seaweedfs". Any thread may call these two. */
enum s3_store_kind s3_store_kind(const struct s3_store *store);
void s3_store_set_kind(struct s3_store *store, enum s3_store_kind kind);

/* A write that is in progress at this manager. It starts as all zeroes. */
struct s3_claim {
    struct list link;
    const struct s3_name *name; /* NULL unless the claim is held. */
};

/* Claim a key, unless a key above or below it is claimed: "a" excludes "a/" and "a/b". Return
 * whether the claim is held. Borrows `name` until the release. Any thread may call these two. */
bool s3_store_claim(struct s3_store *store, const struct s3_name *name, struct s3_claim *claim);
/* Accepts a claim that is not held. */
void s3_store_release(struct s3_store *store, struct s3_claim *claim);

struct s3_store_request {
    const char *method;
    const char *uri; /* Path and query, encoded. */
    /* Additional headers as "name: value" strings, with unique lowercase names. Those that start
     * with x-amz- are signed. */
    const struct bytes *headers;
    size_t header_count;
    const char *payload; /* The body's SHA-256 in hex, or UNSIGNED-PAYLOAD. */
    int64_t length;      /* Body length. */
    /* It reads or changes a bucket's settings. Terraform sends several of these at once. SeaweedFS
     * keeps only one of two concurrent changes, and a read during a change can leave the old
     * settings in its cache for an hour. */
    bool is_serial;
};

/* Sign a request and start forwarding it. See relay_begin(). */
struct relay *s3_store_forward(struct s3_store *store, struct MHD_Connection *connection,
                               const struct s3_store_request *request);

/* Sign and send a request without a body, like fetch_perform(). */
const char *s3_store_fetch(const struct s3_store *store, const struct s3_store_request *request,
                           const atomic_bool *is_cancelled, long *out_status,
                           struct buffer *out_body);
