#include "server/services/rds/api/engines.h"

#include <fnmatch.h>
#include <strings.h>
#include <sys/param.h>

#include "server/base/number.h"
#include "server/base/text.h"

#define DIGITS "0123456789"

enum { VERSION_CHARS = 16 };

const struct db_engine db_engines[] = {
    {"postgres", "17", 5432, "postgresql", true},
    {"mysql", "8.0", 3306, "error", false},
    {"mariadb", "11.4", 3306, "error", false},
    {0},
};

const struct db_engine *db_engine_named(const char *name)
{
    for (const struct db_engine *engine = db_engines; engine->name; engine++)
        if (text_equals(name, engine->name))
            return engine;
    return NULL;
}

const struct db_engine *db_engine_of_family(const char *family)
{
    for (const struct db_engine *engine = db_engines; engine->name; engine++)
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

bool db_parameter_is_fixed(const char *name)
{
    /* clang-format off */
    static const char *const patterns[] = {
        "port", "listen_addresses", "bind_address", "*socket*", "*dir", "*_directory", "*_file",
        "user", "ssl", "fsync", "full_page_writes", "*_command", "*_cmd", "wsrep*", "*skip_g*",
        "*skip_ne*", "loose_*", "rds.*", NULL};
    /* clang-format on */

    for (const char *const *pattern = patterns; *pattern; pattern++)
        if (fnmatch(*pattern, name, FNM_CASEFOLD) == 0)
            return !text_equals(name, "rds.force_ssl");
    return false;
}

/* PostgreSQL reads a hyphen in an option's name as an underscore. */
bool db_parameter_breaks_replication(const char *name, const char *value)
{
    /* clang-format off */
    static const char *const patterns[] = {
        "synchronous?standby?names", "synchronous?commit", "primary?*", "recovery?target*",
        "recovery?min?apply?delay", "hot?standby", "cluster?name", "restart?after?crash",
        "wal?log?hints", "wal?retrieve?retry?interval", NULL};
    /* clang-format on */
    enum { WAL_SENDERS_MIN = 10 };

    for (const char *const *pattern = patterns; *pattern; pattern++)
        if (fnmatch(*pattern, name, FNM_CASEFOLD) == 0)
            return true;
    if (fnmatch("max?wal?senders", name, FNM_CASEFOLD) == 0)
        return number_prefix(value) < WAL_SENDERS_MIN;
    return fnmatch("wal?level", name, FNM_CASEFOLD) == 0 && strcasecmp(value, "minimal") == 0;
}

/* `fixed` has MariaDB's fixed options whose abbreviations would escape the patterns above. `whole`
 * has other options, whose full name looks like such an abbreviation. */
static bool abbreviates_fixed_option(const char *name)
{
    /* clang-format off */
    static const char *const fixed[] = {
        "aria_sync_log_dir", "basedir", "bind_address", "character_sets_dir", "core_file",
        "datadir", "des_key_file", "ft_stopword_file", "general_log_file", "init_file",
        "innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_status_file", "innodb_tmpdir",
        "innodb_undo_directory", "lc_messages_dir", "log_slow_query_file", "master_info_file",
        "pid_file", "plugin_dir", "port", "relay_log_info_file", "slave_load_tmpdir",
        "slow_query_log_file", "socket", "tmpdir", NULL};
    /* clang-format on */
    static const char *const whole[] = {
        "general_log", "innodb",         "lc_messages", "log_slow_query",
        "relay_log",   "slow_query_log", NULL};

    for (const char *const *option = whole; *option; option++)
        if (strcasecmp(name, *option) == 0)
            return false;
    for (const char *const *option = fixed; *option; option++)
        if (strncasecmp(name, *option, strlen(name)) == 0)
            return true;
    return false;
}

/* Return what follows one of the prefixes that modify an option, or NULL. */
static const char *after_option_prefix(const char *name)
{
    static const char *const prefixes[] = {"autoset_", "disable_", "enable_",
                                           "maximum_", "skip_",    NULL};

    for (const char *const *prefix = prefixes; *prefix; prefix++)
        if (strncasecmp(name, *prefix, strlen(*prefix)) == 0)
            return name + strlen(*prefix);
    return NULL;
}

bool db_mysql_option_is_fixed(const char *name)
{
    const char *dot = strchr(name, '.');

    for (name = dot ? dot + 1 : name; name; name = after_option_prefix(name))
        if (db_parameter_is_fixed(name) || abbreviates_fixed_option(name))
            return true;
    return false;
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

int32_t db_class_vcpus(const char *instance_class)
{
    int32_t mib_per_vcpu = text_starts_with(instance_class, "db.r") ? 8192 : 4096;

    return MAX(db_class_memory_mib(instance_class) / mib_per_vcpu, 2);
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
