#include "server/api/rds/engines.h"

#include <fnmatch.h>

#include "proto/base/text.h"

#define DIGITS "0123456789"

enum { VERSION_CHARS = 16 };

static const struct db_engine engines[] = {
    {"postgres", "17", 5432, "postgresql", true},
    {"mysql", "8.0", 3306, "error", false},
    {"mariadb", "11.4", 3306, "error", false},
    {0},
};

const struct db_engine *db_engine_named(const char *name)
{
    for (const struct db_engine *engine = engines; engine->name; engine++)
        if (text_equals(name, engine->name))
            return engine;
    return NULL;
}

const struct db_engine *db_engine_of_family(const char *family)
{
    for (const struct db_engine *engine = engines; engine->name; engine++)
        if (text_starts_with(family, engine->name) &&
            db_version_is_valid(family + strlen(engine->name)))
            return engine;
    return NULL;
}

bool db_version_is_valid(const char *version)
{
    size_t len = strspn(version, DIGITS ".");

    return strspn(version, DIGITS) > 0 && !version[len] && len <= VERSION_CHARS;
}

/* From PostgreSQL 10 on, it is one number. */
int db_major_len(const struct db_engine *engine, const char *version)
{
    size_t len = strspn(version, DIGITS);

    if (version[len] && !(engine->is_postgres && len > 1))
        len += 1 + strspn(version + len + 1, DIGITS);
    return (int)len;
}

int32_t db_class_memory_mib(const char *instance_class)
{
    static const struct {
        const char *size;
        int32_t gib;
    } sizes[] = {{".micro", 1},      {".small", 2},      {".medium", 4},    {".large", 8},
                 {".xlarge", 16},    {".2xlarge", 32},   {".4xlarge", 64},  {".8xlarge", 128},
                 {".12xlarge", 192}, {".16xlarge", 256}, {".24xlarge", 384}};

    if (fnmatch("db.[tmr][0-9]*.*", instance_class, 0) != 0)
        return 0;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        if (text_ends_with(instance_class, sizes[i].size))
            return sizes[i].gib * (text_starts_with(instance_class, "db.r") ? 2048 : 1024);
    return 0;
}

static uint64_t two_digits(const char *text)
{
    return (uint64_t)(text[0] - '0') * 10 + (uint64_t)(text[1] - '0');
}

uint64_t db_window_next_ms(const char *window, uint64_t now_ms)
{
    uint64_t start_ms = now_ms - now_ms % DB_DAY_MS;

    if (fnmatch("[0-2][0-9]:[0-5][0-9]-[0-2][0-9]:[0-5][0-9]", window, 0) != 0 ||
        two_digits(window) > 23)
        return 0;
    start_ms += (two_digits(window) * 60 + two_digits(window + 3)) * 60 * 1000;
    return start_ms > now_ms ? start_ms : start_ms + DB_DAY_MS;
}
