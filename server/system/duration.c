#include "server/system/duration.h"

#include <stdio.h>

#include "server/base/number.h"

static const struct {
    char letter;
    int64_t seconds;
} units[] = {{'d', 86400}, {'h', 3600}, {'m', 60}, {'s', 1}};

enum { UNITS = sizeof units / sizeof units[0] };

static const int64_t MAX_S = INT64_C(1000000) * 86400;

int64_t duration_seconds(const char *text)
{
    uint64_t count;
    const char *unit = number_scan(text, 1, (uint64_t)MAX_S, &count);

    for (size_t i = 0; unit && i < UNITS; i++)
        if (unit[0] == units[i].letter && unit[1] == '\0') {
            int64_t seconds = (int64_t)count * units[i].seconds;

            return seconds <= MAX_S ? seconds : 0;
        }
    return 0;
}

const char *duration_text(int64_t seconds, char out[DURATION_TEXT])
{
    size_t i = 0;

    while (i + 1 < UNITS && (seconds == 0 || seconds % units[i].seconds != 0))
        i++;
    snprintf(out, DURATION_TEXT, "%lld%c", (long long)(seconds / units[i].seconds),
             units[i].letter);
    return out;
}
