#include "server/base/format.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "server/base/must.h"

struct output {
    char *base;
    size_t capacity; /* Excludes the NUL. */
    size_t len;      /* Untruncated length, which may exceed `capacity`. */
};

static void put(struct output *out, const char *text, size_t len)
{
    if (out->len < out->capacity)
        memcpy(out->base + out->len, text,
               len < out->capacity - out->len ? len : out->capacity - out->len);
    out->len += len;
}

static void put_text(struct output *out, const char *text)
{
    text = text ? text : "(null)"; /* As the C library prints it. */
    put(out, text, strlen(text));
}

static void put_unsigned(struct output *out, unsigned value)
{
    char digits[10];
    size_t at = sizeof digits;

    do
        digits[--at] = (char)('0' + value % 10);
    while ((value /= 10) > 0);
    put(out, digits + at, sizeof digits - at);
}

/* Returns false at the first conversion that is not %s or %u. */
static bool format_simple(struct output *out, const char *format, va_list args)
{
    for (;;) {
        const char *percent = strchrnul(format, '%');

        put(out, format, (size_t)(percent - format));
        if (!*percent)
            return true;
        if (percent[1] == 's')
            put_text(out, va_arg(args, const char *));
        else if (percent[1] == 'u')
            put_unsigned(out, va_arg(args, unsigned));
        else
            return false;
        format = percent + 2;
    }
}

size_t format_into(char *out, size_t size, const char *format, va_list args)
{
    struct output output = {.base = out, .capacity = size - 1};
    va_list copy;
    bool is_formatted;
    int len;

    va_copy(copy, args);
    is_formatted = format_simple(&output, format, copy);
    va_end(copy);
    if (is_formatted) {
        out[output.len < output.capacity ? output.len : output.capacity] = '\0';
        return output.len;
    }
    va_copy(copy, args);
    len = vsnprintf(out, size, format, copy);
    va_end(copy);
    must(len >= 0);
    return (size_t)len;
}
