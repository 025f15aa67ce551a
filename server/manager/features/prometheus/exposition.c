#include "server/manager/features/prometheus/exposition.h"

#include <inttypes.h>

#include "server/base/utf8.h"

void exposition_family(struct buffer *out, const char *type, const char *name, const char *help)
{
    buffer_append_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void exposition_gauge(struct buffer *out, const char *name, const char *help, uint64_t value)
{
    exposition_family(out, "gauge", name, help);
    buffer_append_format(out, "%s %" PRIu64 "\n", name, value);
}

void exposition_counter(struct buffer *out, const char *name, const char *help, uint64_t value)
{
    exposition_family(out, "counter", name, help);
    buffer_append_format(out, "%s %" PRIu64 "\n", name, value);
}

void exposition_sample(struct buffer *out, const char *name, const char *labels, uint64_t value)
{
    buffer_append_format(out, "%s{%s} %" PRIu64 "\n", name, labels, value);
}

/* The format has these three escapes, and rejects JSON's others. */
static const char *escape_of(char c)
{
    return c == '\\' ? "\\\\" : c == '"' ? "\\\"" : c == '\n' ? "\\n" : NULL;
}

void exposition_label(struct buffer *labels, const char *name, const char *value)
{
    if (labels->len > 0)
        buffer_append_text(labels, ",");
    buffer_append_text(labels, name);
    buffer_append_text(labels, "=\"");
    while (*value) {
        size_t len = utf8_sequence((const unsigned char *)value);
        const char *escape = len == 0 ? "?" : escape_of(*value);

        if (escape)
            buffer_append_text(labels, escape);
        else
            buffer_append(labels, value, len);
        value += len ? len : 1;
    }
    buffer_append_text(labels, "\"");
}
