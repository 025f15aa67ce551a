/*
 * Looks up attributes of load balancers, listeners and target groups. A node receives all
 * attributes, with defaults filled in.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/elbv2.pb-c.h"

/* Return the attribute's value (borrowed), or "" if there is no such attribute. */
const char *setting_text(Elbv2__Attribute *const *attributes, size_t count, const char *key);

bool setting_is(Elbv2__Attribute *const *attributes, size_t count, const char *key,
                const char *value);

/* Return the attribute as a number, or `otherwise` if it is missing or not a number. */
uint32_t setting_number(Elbv2__Attribute *const *attributes, size_t count, const char *key,
                        uint32_t otherwise);

#define SETTING(of, key)            setting_text((of)->attributes, (of)->n_attributes, key)
#define SETTING_IS(of, key, value)  setting_is((of)->attributes, (of)->n_attributes, key, value)
#define SETTING_NUMBER(of, key, or) setting_number((of)->attributes, (of)->n_attributes, key, or)
