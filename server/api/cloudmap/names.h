/*
 * AWS Cloud Map ids, ARNs and name validation.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

#define DISCOVERY_A     "A"
#define DISCOVERY_AAAA  "AAAA"
#define DISCOVERY_SRV   "SRV"
#define DISCOVERY_CNAME "CNAME"

#define DISCOVERY_IPV4  "AWS_INSTANCE_IPV4"
#define DISCOVERY_IPV6  "AWS_INSTANCE_IPV6"
#define DISCOVERY_PORT  "AWS_INSTANCE_PORT"
#define DISCOVERY_ALIAS "AWS_INSTANCE_CNAME"

enum discovery_kind {
    DISCOVERY_NAMESPACE,
    DISCOVERY_SERVICE,
};

/* Return an id ("ns-" or "srv-" and 16 hex digits) or an ARN. The caller frees the result. */
char *discovery_id(enum discovery_kind kind, uint64_t seq);
char *discovery_arn(const State__Settings *settings, enum discovery_kind kind, uint64_t seq);

/* Return the sequence number in an id of this kind, or 0 if `text` is NULL or invalid. */
uint64_t discovery_parse_id(const char *text, enum discovery_kind kind);
/* Return the sequence number in a namespace or service ARN, or 0 for any other string. */
uint64_t discovery_parse_arn(const char *text, enum discovery_kind *out_kind);

/* Changes are complete when the response is sent, so operations are not stored: the operation id
 * encodes everything. */
enum discovery_operation {
    DISCOVERY_CREATE_NAMESPACE,
    DISCOVERY_UPDATE_NAMESPACE,
    DISCOVERY_DELETE_NAMESPACE,
    DISCOVERY_UPDATE_SERVICE,
    DISCOVERY_REGISTER_INSTANCE,
    DISCOVERY_DEREGISTER_INSTANCE,
    DISCOVERY_OPERATIONS,
};

/* `seq` identifies the namespace or service that was changed. `instance_id` may be "". If `at_ms`
 * is 0, the id includes neither time nor instance. The caller frees the result. */
char *discovery_operation_id(enum discovery_operation operation, uint64_t seq, uint64_t at_ms,
                             const char *instance_id);
/* Decode an operation id for GetOperation. Return NULL if it is invalid. The caller frees the
 * result. */
Discovery__Operation *discovery_operation(const char *id);

/* Convert a registry to its API form, without the instance count. The caller frees the result. */
Discovery__Service *discovery_service(const State__Settings *settings,
                                      const State__Registry *record);

/* Return whether `name` is a valid DNS name: dot-separated labels of letters, digits, - and _. */
bool discovery_name_is_valid(const char *name);

/* Return whether `name` is `domain` or a subdomain of it, ignoring case. */
bool discovery_name_is_in(const char *name, const char *domain);

/* Return the settings for records of this type, or NULL if there are none. `dns` may be NULL. */
const Discovery__DnsRecord *discovery_record(const Discovery__DnsConfig *dns, const char *type);

/* Return the value of an instance's attribute, or NULL. */
const char *discovery_attribute(const Discovery__Instance *instance, const char *name);
/* Return the instance's port attribute, or 0 if it is missing or invalid. */
uint16_t discovery_port(const Discovery__Instance *instance);
