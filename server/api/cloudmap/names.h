/*
 * Names of AWS Cloud Map: ids, ARNs, and what may be a name.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

#define DISCOVERY_A    "A"
#define DISCOVERY_AAAA "AAAA"
#define DISCOVERY_SRV  "SRV"

#define DISCOVERY_IPV4 "AWS_INSTANCE_IPV4"
#define DISCOVERY_IPV6 "AWS_INSTANCE_IPV6"
#define DISCOVERY_PORT "AWS_INSTANCE_PORT"

enum discovery_kind {
    DISCOVERY_NAMESPACE,
    DISCOVERY_SERVICE,
};

/* "ns-" or "srv-" and 16 digits. Gives. */
char *discovery_id(enum discovery_kind kind, uint64_t seq);
char *discovery_arn(const State__Settings *settings, enum discovery_kind kind, uint64_t seq);

/* The number in an id of this kind; 0: the text is none, or NULL. */
uint64_t discovery_parse_id(const char *text, enum discovery_kind kind);
/* The number in an ARN; 0: it is no namespace's and no service's. */
uint64_t discovery_parse_arn(const char *text, enum discovery_kind *out_kind);

/* Changes are done when they are answered. So no operation is stored: its id says all of it. */
enum discovery_operation {
    DISCOVERY_CREATE_NAMESPACE,
    DISCOVERY_UPDATE_NAMESPACE,
    DISCOVERY_DELETE_NAMESPACE,
    DISCOVERY_UPDATE_SERVICE,
    DISCOVERY_REGISTER_INSTANCE,
    DISCOVERY_DEREGISTER_INSTANCE,
    DISCOVERY_OPERATIONS,
};

/* Gives. seq: of the namespace or service that was changed. instance_id may be "". With at_ms 0 the
 * id has neither the time nor the instance. */
char *discovery_operation_id(enum discovery_operation operation, uint64_t seq, uint64_t at_ms,
                             const char *instance_id);
/* GetOperation's answer; NULL: there is no operation of this id. Gives. */
Discovery__Operation *discovery_operation(const char *id);

/* The API's form of a registry, but for its number of instances. Gives. */
Discovery__Service *discovery_service(const State__Settings *settings,
                                      const State__Registry *record);

/* May DNS have this name? Labels are of letters, digits, - and _, with dots between them. */
bool discovery_name_is_valid(const char *name);

/* Whether a name is this domain or below it, in letters of any case. */
bool discovery_name_is_in(const char *name, const char *domain);

/* The value of an instance's attribute, or NULL. */
const char *discovery_attribute(const Discovery__Instance *instance, const char *name);
/* The port attribute of an instance; 0: it has none, or it is no port. */
uint16_t discovery_port(const Discovery__Instance *instance);
