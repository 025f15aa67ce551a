#include "server/lab/faults/tokenizer.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/scope.h"

void words_refuse(struct words *words, const char *format, ...)
{
    va_list args;
    char *text;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    if (!words->problem)
        words->problem = words->line ? mem_format("line %u: %s", words->line, text) : steal(text);
    free(text);
}

bool words_peek(const struct words *words, const char *word)
{
    return words->next < words->count && strcmp(words->all[words->next], word) == 0;
}

bool words_accept(struct words *words, const char *word)
{
    bool is = words_peek(words, word);

    words->next += is;
    return is;
}

const char *words_next(struct words *words, const char *what)
{
    if (words->next < words->count)
        return words->all[words->next++];
    words_refuse(words, "%s: expected %s", words->text, what);
    return "";
}

void words_expect(struct words *words, const char *expected)
{
    const char *got = words_next(words, expected);

    if (*got && strcmp(got, expected) != 0)
        words_refuse(words, "%s: expected %s", got, expected);
}

unsigned words_number(struct words *words, unsigned max)
{
    const char *text = words_next(words, "a number");
    unsigned value = 0;

    if (*text && !number_parse_u32(text, 0, max, &value))
        words_refuse(words, "%s: expected a number, at most %u", text, max);
    return value;
}

unsigned words_time(struct words *words, unsigned max_ms)
{
    static const struct {
        const char *unit;
        unsigned ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60 * 1000}, {"min", 60 * 1000}, {"h", 3600 * 1000}};
    const char *text = words_next(words, "a time, such as 300ms or 20s");
    char *end;
    double value = strtod(text, &end);
    bool is_decimal = isdigit((unsigned char)*text) && end == text + strspn(text, "0123456789.");

    for (size_t i = 0; is_decimal && i < sizeof units / sizeof *units; i++) {
        double us = value * units[i].ms * 1000 + 0.5;

        if (strcmp(end, units[i].unit) == 0 && us < max_ms * 1000.0 + 1 && (uint64_t)us % 1000 == 0)
            return (unsigned)((uint64_t)us / 1000);
    }
    if (*text)
        words_refuse(words, "%s: expected a time, such as 300ms, 20s or 2min, at most %us", text,
                     max_ms / 1000);
    return 0;
}

void words_add(struct words *words, const char *word)
{
    if (words->count == WORDS_MAX) {
        words_refuse(words, "%s: the statement has too many words", word);
        return;
    }
    buffer_append_format(&words->text_buffer, "%s%s", words->count ? " " : "", word);
    words->all[words->count++] = word;
    words->text = buffer_text(&words->text_buffer);
}

void words_split(struct words *words, char *statement)
{
    char *rest = NULL;

    words->count = words->next = 0;
    words->text = "";
    buffer_clear(&words->text_buffer);
    for (char *w = strtok_r(statement, " \t\r\n", &rest); w; w = strtok_r(NULL, " \t\r\n", &rest))
        words_add(words, w);
}

void words_fini(struct words *words)
{
    buffer_fini(&words->text_buffer);
}
