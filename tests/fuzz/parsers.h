/*
 * One fuzz target for a table of small parsers, because each target is a program to link. An
 * input's first line names the parser, and the rest is what it parses.
 */
#pragma once

#include <stdint.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"

/* Each string is an allocation of its own, so that a read past its end is detected. A parser may
 * modify them. */
struct sample {
    struct bytes bytes;
    char *text;         /* The bytes up to the first NUL. */
    char *first, *rest; /* The first line of `text` and the others, for a parser of two inputs. */
};

struct parser {
    const char *name;
    void (*run)(const struct sample *sample);
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static inline char *sample_string(const void *base, size_t len)
{
    char *text = strndup(base, len);

    mem_must_have(text);
    return text;
}

static inline void parser_run(const struct parser *parser, struct bytes bytes)
{
    scope(text_free) char *text = sample_string(bytes.base, bytes.len);
    size_t len = strcspn(text, "\n");
    scope(text_free) char *first = sample_string(text, len);
    scope(text_free) char *rest = mem_string(text + len + (text[len] == '\n'));

    parser->run(&(struct sample){bytes, text, first, rest});
}

/* `parsers` ends with a row without a name. An input that names no parser is ignored. */
static inline int parsers_run(const struct parser *parsers, const uint8_t *data, size_t size)
{
    for (const struct parser *parser = parsers; parser->name; parser++) {
        size_t len = strlen(parser->name);

        if (size > len && memcmp(data, parser->name, len) == 0 && data[len] == '\n')
            parser_run(parser, (struct bytes){data + len + 1, size - len - 1});
    }
    return 0;
}

/* Split off the text before the next line "--". Return NULL at the end. */
static inline char *next_part(char **rest)
{
    char *part = *rest, *end = part ? strstr(part, "\n--\n") : NULL;

    *rest = end ? end + strlen("\n--\n") : NULL;
    if (end)
        *end = '\0';
    return part;
}

/* Check an error message, which may be NULL, and free it. Return whether there was none. */
static inline bool is_accepted(char *problem)
{
    bool accepted = !problem;

    must(accepted || *problem);
    free(problem);
    return accepted;
}
