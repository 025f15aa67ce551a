#include "server/lab/network/conditions/latencies.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/scope.h"
#include "server/lab/network/conditions/quantity.h"

static const struct preset {
    const char *name;
    uint32_t near_us; /* Between any two zones except the last. */
    uint32_t far_us;  /* Between the last zone and the others. */
} presets[] = {
    {"same-city", 250, 250},
    {"us-east", 1000, 1000},
    {"eu-us", 1000, 80000},
};

static bool read_preset(const char *name, unsigned zone_count, struct latencies *out)
{
    for (size_t i = 0; i < sizeof presets / sizeof *presets; i++) {
        if (strcmp(presets[i].name, name) != 0)
            continue;
        for (unsigned b = 1; b < zone_count; b++)
            for (unsigned a = 0; a < b; a++)
                out->round_trip_us[a][b] = out->round_trip_us[b][a] =
                    b == zone_count - 1 ? presets[i].far_us : presets[i].near_us;
        return true;
    }
    return false;
}

static void read_pair(struct words *words, const char *text, unsigned zone_count,
                      struct latencies *out)
{
    unsigned a, b;

    if (strlen(text) < strlen("a-b=") || text[1] != '-' || text[3] != '=') {
        words_refuse(words, "%s: expected same-city, us-east, eu-us, or pairs such as a-b=1ms",
                     text);
        return;
    }
    a = (unsigned)(text[0] - 'a');
    b = (unsigned)(text[2] - 'a');
    if (a >= zone_count || b >= zone_count || a == b)
        words_refuse(words, "%s: expected two of the zones a to %c", text, 'a' + zone_count - 1);
    else
        out->round_trip_us[a][b] = out->round_trip_us[b][a] =
            (uint32_t)quantity_us(words, text + strlen("a-b="));
}

static void read_list(struct words *words, const char *text, unsigned zone_count,
                      struct latencies *out)
{
    scope(text_free) char *list = mem_string(text);
    char *rest = NULL;

    for (char *item = strtok_r(list, ", ", &rest); item; item = strtok_r(NULL, ", ", &rest)) {
        if (strcmp(item, "none") == 0)
            *out = (struct latencies){0};
        else if (zone_count < 2)
            words_refuse(words, "%s: latencies apply between zones, but the lab has only one",
                         item);
        else if (!read_preset(item, zone_count, out))
            read_pair(words, item, zone_count, out);
    }
}

void latencies_read(struct words *words, unsigned zone_count, struct latencies *out)
{
    *out = (struct latencies){0};
    do
        read_list(words, words_next(words, "a preset, or pairs such as a-b=1ms"), zone_count, out);
    while (words->next < words->count && !words_peek(words, "for"));
}

char *latencies_parse(const char *text, unsigned zone_count, struct latencies *out)
{
    struct words words = {0};

    *out = (struct latencies){0};
    read_list(&words, text, zone_count, out);
    return words.problem;
}

bool latencies_are_none(const struct latencies *latencies)
{
    static const struct latencies none;

    return memcmp(latencies, &none, sizeof none) == 0;
}

char *latencies_text(const struct latencies *latencies)
{
    scope(buffer_fini) struct buffer text = {0};

    for (unsigned a = 0; a < LAYOUT_ZONES_MAX; a++)
        for (unsigned b = a + 1; b < LAYOUT_ZONES_MAX; b++)
            if (latencies->round_trip_us[a][b] > 0)
                buffer_append_format(&text, "%s%c-%c=%gms", text.len ? " " : "", 'a' + a, 'a' + b,
                                     latencies->round_trip_us[a][b] / 1e3);
    return mem_string(text.len ? buffer_text(&text) : "none");
}
