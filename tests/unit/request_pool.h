/*
 * A pool of the ids, ARNs, names and tokens seen in responses. Generated requests reuse them to
 * reach resources that earlier requests created.
 *
 * A name has a noun and a form: a Task's `task_arn` is the "arn" form of a "task", and
 * DescribeTasks' `tasks` accepts any form. For a member called just "name", the message type
 * supplies the noun.
 */
#pragma once

#include <ctype.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/rng.h"

enum { POOL_NAMES = 1024, NOUN_BYTES = 64, NAME_BYTES = 600 };

struct noun {
    char text[NOUN_BYTES];
    const char *form; /* "_arn", "_id", ...; "": any. */
};

struct pool {
    struct named {
        struct noun noun;
        char *text;
    } names[POOL_NAMES];
    size_t count; /* Total ever added; the oldest names are overwritten. */
};

static inline bool strip_suffix(char *text, const char *end)
{
    size_t len = strlen(text), end_len = strlen(end);

    if (len <= end_len || strcmp(text + len - end_len, end) != 0)
        return false;
    text[len - end_len] = '\0';
    return true;
}

/* "CreateSecretResponse" and "Secret" are both about a "secret". */
static inline void noun_of_type(const ProtobufCMessageDescriptor *type, char out[NOUN_BYTES])
{
    char name[128];
    const char *at = name;
    size_t used = 0;

    snprintf(name, sizeof name, "%s", type->short_name);
    if (strip_suffix(name, "Request") || strip_suffix(name, "Response"))
        for (at++; *at && !isupper((unsigned char)*at);)
            at++;
    for (const char *c = at; *c && used + 2 < NOUN_BYTES; c++) {
        if (isupper((unsigned char)*c) && c > at)
            out[used++] = '_';
        out[used++] = (char)tolower((unsigned char)*c);
    }
    out[used] = '\0';
}

/* Strip the form suffix from `text` and return it. */
static inline const char *strip_form(char *text)
{
    static const char *const forms[] = {"_arn", "_id", "_name", "_identifier"};

    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        if (strip_suffix(text, forms[i]))
            return forms[i];
        if (strcmp(text, forms[i] + 1) == 0) {
            *text = '\0';
            return forms[i];
        }
    }
    return "";
}

static inline struct noun noun_of(const ProtobufCMessageDescriptor *type, const char *field)
{
    struct noun noun;

    snprintf(noun.text, NOUN_BYTES, "%s", field);
    strip_suffix(noun.text, "s");
    noun.form = strip_form(noun.text);
    if (!*noun.text)
        noun_of_type(type, noun.text);
    if (strcmp(noun.text, "service") == 0 && strcmp(type->package_name, "discovery") == 0)
        strcpy(noun.text, "registry"); /* ECS's name for a Cloud Map service. */
    return noun;
}

static inline void pool_add(struct pool *pool, struct noun noun, const char *text)
{
    struct named *named = &pool->names[pool->count % POOL_NAMES];

    if (!*text || strlen(text) > NAME_BYTES)
        return;
    for (size_t i = 0; i < POOL_NAMES && i < pool->count; i++)
        if (strcmp(pool->names[i].noun.text, noun.text) == 0 &&
            strcmp(pool->names[i].text, text) == 0)
            return;
    free(named->text);
    named->text = mem_string(text);
    named->noun = noun;
    pool->count++;
}

/* Score how well a name matches the noun, from 0 to 3. */
static inline int match_score(const struct named *named, const struct noun *noun)
{
    if (strncmp(noun->text, "arn:", 4) == 0)
        return strncmp(named->text, noun->text, strlen(noun->text)) == 0 ? 3 : 0;
    if (strcmp(named->noun.text, noun->text) == 0)
        return !*noun->form || strcmp(noun->form, named->noun.form) == 0 ? 3 : 2;
    return strstr(named->noun.text, noun->text) ? 1 : 0;
}

/* Pick a best match, preferring newer names because many older resources are gone. Return NULL if
 * nothing matches. A noun of the form "arn:..." matches names by prefix. */
static inline const char *pool_pick(const struct pool *pool, struct rng *rng, struct noun noun)
{
    size_t count = pool->count < POOL_NAMES ? pool->count : POOL_NAMES;
    size_t back = count ? rng_below(rng, 1 + rng_below(rng, count)) : 0;
    const char *found = NULL;
    int best = 0;

    for (size_t i = 0; i < count && best < 3; i++) {
        const struct named *named = &pool->names[(pool->count + 2 * count - 1 - back - i) % count];
        int score = match_score(named, &noun);

        if (score > best) {
            best = score;
            found = named->text;
        }
    }
    return found;
}

static inline void pool_learn(struct pool *pool, const ProtobufCMessage *message);

static inline void pool_learn_value(struct pool *pool, const ProtobufCMessage *message,
                                    const ProtobufCFieldDescriptor *field, const void *at)
{
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        pool_learn(pool, at);
    else
        pool_add(pool, noun_of(message->descriptor, field->name), at);
}

/* Add all strings of a message, at any depth, to the pool. */
static inline void pool_learn(struct pool *pool, const ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        void *const *values = &message_const_member(message, void *, field->offset);
        size_t count = 1;

        if (field->type != PROTOBUF_C_TYPE_MESSAGE && field->type != PROTOBUF_C_TYPE_STRING)
            continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            count = message_const_member(message, size_t, field->quantifier_offset);
            values = *values;
        }
        for (size_t n = 0; n < count; n++)
            if (values[n])
                pool_learn_value(pool, message, field, values[n]);
    }
}

static inline void pool_fini(struct pool *pool)
{
    for (size_t i = 0; i < POOL_NAMES; i++)
        free(pool->names[i].text);
}
