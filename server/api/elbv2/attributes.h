/*
 * The attributes of load balancers, target groups and listeners, and their defaults. API responses
 * always list all of them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/elbv2.pb-c.h"

/* The type of resource that an attribute belongs to. A target group's type follows from its load
 * balancer's protocol. */
enum attribute_owner {
    OF_APPLICATION,
    OF_NETWORK,
    OF_APPLICATION_GROUP,
    OF_NETWORK_GROUP,
    OF_UDP_GROUP, /* Includes TCP_UDP. */
    OF_HTTP_LISTENER,
    OF_HTTPS_LISTENER,
    OF_TCP_LISTENER,
    OF_UDP_LISTENER,
    OF_TLS_LISTENER,
};

#define DEREGISTRATION_DELAY "deregistration_delay.timeout_seconds"
#define PRESERVE_CLIENT_IP   "preserve_client_ip.enabled"
#define ACCESS_LOGS_ENABLED  "access_logs.s3.enabled"
#define ACCESS_LOGS_BUCKET   "access_logs.s3.bucket"
#define ACCESS_LOGS_PREFIX   "access_logs.s3.prefix"

enum attribute_outcome {
    ATTRIBUTE_IS_VALID,
    ATTRIBUTE_IS_UNKNOWN,     /* No attribute has this key. */
    ATTRIBUTE_IS_INVALID,     /* The value is invalid for this key. */
    ATTRIBUTE_IS_UNSUPPORTED, /* AWS supports the value, but Cais does not. */
};
enum attribute_outcome attribute_check(enum attribute_owner owner, const char *key,
                                       const char *value);
/* Return whether only this attribute's default was supported before LEVEL_BALANCER_ATTRIBUTES, and
 * the value is another. */
bool attribute_was_fixed(enum attribute_owner owner, const Elbv2__Attribute *attribute);

/* Return the attribute's value from `changed`, or else its default, or NULL if the key is unknown.
 * The result is borrowed. */
const char *attribute_value(enum attribute_owner owner, Elbv2__Attribute *const *changed,
                            size_t count, const char *key);
/* Like attribute_value(), for a numeric attribute. */
uint64_t attribute_number(enum attribute_owner owner, Elbv2__Attribute *const *changed,
                          size_t count, const char *key);
bool attribute_is_on(enum attribute_owner owner, Elbv2__Attribute *const *changed, size_t count,
                     const char *key);

/* Append all attributes with their current values to a list, in the order of AWS's guide. */
void attributes_append(enum attribute_owner owner, Elbv2__Attribute *const *changed, size_t count,
                       Elbv2__Attribute ***list, size_t *list_count);

enum attribute_owner attributes_of_balancer(const char *type);
enum attribute_owner attributes_of_group(const char *protocol);
enum attribute_owner attributes_of_listener(const char *protocol);
