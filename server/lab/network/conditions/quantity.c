#include "server/lab/network/conditions/quantity.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/number.h"

enum { UNITS_MAX = 6 };

struct quantity_kind {
    const char *expected;
    double min, max;
    struct {
        const char *name;
        double factor;
    } units[UNITS_MAX];
};

static uint64_t read_quantity(struct words *words, const char *text,
                              const struct quantity_kind *quantity_kind)
{
    size_t len = strspn(text, "0123456789.");
    char *end;
    double number = strtod(text, &end);

    for (size_t i = 0; len > 0 && end == text + len && i < UNITS_MAX; i++) {
        const char *unit = quantity_kind->units[i].name;
        double value = number * quantity_kind->units[i].factor;

        if (unit && strcasecmp(end, unit) == 0 && value >= quantity_kind->min &&
            value <= quantity_kind->max)
            return (uint64_t)(value + 0.5);
    }
    words_refuse(words, "%s: expected %s", text, quantity_kind->expected);
    return 0;
}

uint64_t quantity_us(struct words *words, const char *text)
{
    static const struct quantity_kind time = {
        .expected = "a time, such as 80ms or 0.3ms, at most 60s",
        .max = 60e6,
        .units = {{"us", 1}, {"ms", 1e3}, {"s", 1e6}, {"min", 60e6}},
    };

    return read_quantity(words, text, &time);
}

unsigned quantity_ppm(struct words *words, const char *text)
{
    static const struct quantity_kind share = {
        .expected = "a percentage above 0, such as 5% or 0.1%",
        .min = 1,
        .max = 1e6,
        .units = {{"%", 1e4}},
    };

    return (unsigned)read_quantity(words, text, &share);
}

uint64_t quantity_bps(struct words *words, const char *text)
{
    static const struct quantity_kind rate = {
        .expected = "a rate from 1kbit to 100gbit, such as 10mbit",
        .min = 1e3,
        .max = 100e9,
        .units = {{"kbit", 1e3},
                  {"mbit", 1e6},
                  {"gbit", 1e9},
                  {"kbit/s", 1e3},
                  {"mbit/s", 1e6},
                  {"gbit/s", 1e9}},
    };

    return read_quantity(words, text, &rate);
}

uint16_t quantity_port(struct words *words)
{
    const char *text = words_next(words, "a port number");
    uint32_t port = 0;

    if (!number_parse_u32(text, 1, UINT16_MAX, &port))
        words_refuse(words, "%s: expected a port from 1 to %d", text, UINT16_MAX);
    return (uint16_t)port;
}
