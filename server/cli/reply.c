#include "server/cli/reply.h"

#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/base/utf8.h"
#include "server/cli/advice.h"

const char *reply_text(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

json_int_t reply_number(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

bool reply_has_text(const json_t *object, const char *key, const char *text)
{
    return text_equals(reply_text(object, key), text);
}

void reply_print_text(const char *text)
{
    scope(text_free) char *masked = safe_text_masked(text);

    fputs(masked, stdout);
}

void reply_print_message(const char *text)
{
    scope(text_free) char *masked = safe_text_masked(text);

    advice_print(stdout, "%s", masked);
}

char *reply_size(uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double value = (double)bytes;
    size_t unit = 0;

    while (value >= 1024 && unit + 1 < sizeof units / sizeof *units) {
        value /= 1024;
        unit++;
    }
    return mem_format(value < 10 && unit > 0 ? "%.1f %s" : "%.0f %s", value, units[unit]);
}

void reply_print(const json_t *reply)
{
    json_dumpf(reply, stdout, JSON_INDENT(2));
    putchar('\n');
}

void reply_print_and_free(json_t *reply)
{
    reply_print(reply);
    json_decref(reply);
}

json_t *reply_bytes(struct bytes bytes)
{
    scope(buffer_fini) struct buffer raw = {0}, valid = {0};
    const char *text;

    buffer_append(&raw, bytes.base, bytes.len);
    text = buffer_text(&raw);
    for (size_t at = 0; at < bytes.len;) {
        size_t len = text[at] ? utf8_sequence((const unsigned char *)text + at) : 1;

        if (len > 0)
            buffer_append(&valid, text + at, len);
        else
            buffer_append_text(&valid, "\xef\xbf\xbd");
        at += len > 0 ? len : 1;
    }
    return json_stringn(buffer_text(&valid), valid.len);
}

json_t *reply_string(const char *text)
{
    return text ? reply_bytes(text_bytes(text)) : json_null();
}

struct flag reply_json_flag(bool *json)
{
    return (struct flag){"json", NULL, "Print JSON", FLAG_AT(json), .letter = 'j'};
}
