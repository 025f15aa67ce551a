#include "server/services/rds/member/settings.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/member/volume.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { FILE_MAX_BYTES = 1 << 24, KEPT_WAL_MAX_MB = 1024 };

/* Without hot_standby, a standby accepts no client, and needs no setting to match the primary's. A
 * primary ignores the settings of recovery, so old ones stay unnoticed in users' files. */
static const char *const fixed[] = {
    "synchronous_commit=on",    "fsync=on",
    "full_page_writes=on",      "wal_log_hints=on",
    "hot_standby=off",          "restart_after_crash=off",
    "primary_slot_name=",       "recovery_min_apply_delay=0",
    "recovery_target=",         "recovery_target_lsn=",
    "recovery_target_name=",    "recovery_target_time=",
    "recovery_target_xid=",     "recovery_target_timeline=latest",
    "restore_command=",         "recovery_end_command=",
    "archive_cleanup_command=", NULL,
};

/* The other settings of the member. The task's options may override only the defaults. */
static const char *const changing[] = {"synchronous_standby_names", "primary_conninfo",
                                       "wal_retrieve_retry_interval", "cluster_name", NULL};
static const char *const defaults[] = {"wal_receiver_timeout", "max_wal_senders", "wal_keep_size",
                                       "max_slot_wal_keep_size", NULL};

/* ---- names */

static size_t name_len(const char *setting)
{
    return strcspn(setting, "= \t\n");
}

/* PostgreSQL ignores the case of a name, and reads a hyphen in an option as an underscore. */
static bool is_listed(const char *setting, const char *const *list)
{
    scope(text_free) char *name = mem_format("%.*s", (int)name_len(setting), setting);

    for (char *at = name; (at = strchr(at, '-'));)
        *at = '_';
    while (*list &&
           (name_len(*list) != strlen(name) || strncasecmp(*list, name, strlen(name)) != 0))
        list++;
    return *list != NULL;
}

void settings_check_options(const struct setup *setup)
{
    for (char *const *option = setup->options; *option; option++) {
        const char *setting = *option + strspn(*option, "-");

        if (is_listed(setting, fixed) || is_listed(setting, changing))
            die("a Multi-AZ instance sets %.*s itself: reset it in the parameter group",
                (int)name_len(setting), setting);
        if (is_listed(setting, (const char *[]){"archive_mode", NULL}))
            note("archive_mode stays off, because Cais archives the log itself");
    }
}

char *settings_without_own(const char *text)
{
    scope(buffer_fini) struct buffer rest = {0};

    for (size_t len; *text; text += len) {
        const char *setting = text + strspn(text, " \t");

        len = strcspn(text, "\n");
        len += text[len] == '\n';
        if (!is_listed(setting, fixed) && !is_listed(setting, changing) &&
            !is_listed(setting, defaults))
            buffer_append(&rest, text, len);
    }
    return mem_string(buffer_text(&rest));
}

/* ---- the member's files */

static void write_work_file(const struct setup *setup, const char *name, struct buffer *text)
{
    scope(text_free) char *path = mem_format("%s/%s", setup->work, name);

    require(file_replace(path, buffer_bytes(text), 0600, FILE_NO_SYNC), "write", path);
}

void settings_write(const struct setup *setup, const struct member *member, const char *primary)
{
    const uint64_t disk_mb = volume_usage(setup).size_mb;
    scope(buffer_fini) struct buffer text = {0};
    char voters[MEMBER_NAMES_SIZE];

    member_voter_names(member, voters);
    buffer_append_format(&text,
                         "include '%s/postgresql.conf'\n"
                         "synchronous_standby_names = 'ANY 1 (%s)'\n"
                         "primary_conninfo = '%s'\n"
                         "wal_retrieve_retry_interval = %s\n"
                         "wal_receiver_timeout = 5s\n"
                         "max_wal_senders = 20\n"
                         "wal_keep_size = %" PRIu64 "MB\n"
                         "max_slot_wal_keep_size = %" PRIu64 "MB\n",
                         setup->data, voters, primary, *primary ? "200ms" : "5s",
                         MIN(disk_mb / 20, KEPT_WAL_MAX_MB), disk_mb / 10);
    if (setup->major >= 17)
        buffer_append_text(&text, "allow_alter_system = off\n");
    write_work_file(setup, "settings", &text);
}

static bool has_option(const struct setup *setup, const char *option)
{
    return text_in_list(option, (const char *const *)setup->options);
}

/* The method md5 uses SCRAM for passwords that are stored for it. */
static void write_access_rules(const struct setup *setup)
{
    const bool needs_tls = has_option(setup, "--rds.force_ssl=1");
    const char *type = needs_tls ? "hostssl" : "host";
    scope(text_free) char *own = mem_format("%s/pg_hba.conf", setup->data);
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_text(&text, "local all,replication rdsadmin trust\n");
    buffer_append_format(&text, "%s all,replication rdsadmin all md5\n", type);
    if (setup->has_clients && !setup->has_definition) {
        buffer_append_format(&text, "%s all all all md5\n", type);
    } else if (setup->has_clients) {
        buffer_append_text(&text, needs_tls ? "hostnossl all all all reject\n" : "");
        require(file_read(own, FILE_MAX_BYTES, &text), "read", own);
    }
    write_work_file(setup, "hba", &text);
}

/* ---- options */

/* Only this level is too low, so a user's `logical` stays. */
static bool has_minimal_log(const struct setup *setup, const char *dir)
{
    scope(words_fini) struct words argv = {0};
    scope(text_free) char *level = NULL;

    words_add(&argv, "postgres");
    words_add(&argv, "-Cwal_level");
    words_add(&argv, "-D%s", dir);
    for (char *const *option = setup->options; *option; option++)
        words_add(&argv, "%s", *option);
    level = tool_output(setup, argv.items);
    return text_equals(level, "minimal\n");
}

/* With archive_mode, PostgreSQL would keep each segment until a user's command has succeeded. */
void settings_add_options(const struct setup *setup, const char *dir, struct words *argv)
{
    words_add(argv, "-D%s", dir);
    for (char *const *option = setup->options; *option; option++)
        words_add(argv, "%s", *option);
    for (const char *const *setting = fixed; *setting; setting++)
        words_add(argv, "--%s", *setting);
    words_add(argv, "--data_directory=%s", dir);
    words_add(argv, "--archive_mode=off");
    if (setup->major < 16)
        words_add(argv, "--promote_trigger_file=");
    if (has_minimal_log(setup, dir))
        words_add(argv, "--wal_level=replica");
}

void settings_add_access(const struct setup *setup, struct words *argv)
{
    const bool has_image_socket = access(setup->image_socket, W_OK | X_OK) == 0;

    write_access_rules(setup);
    words_add(argv, "--config_file=%s/settings", setup->work);
    words_add(argv, "--hba_file=%s/hba", setup->work);
    words_add(argv, "--ssl=on");
    words_add(argv, "--ssl_cert_file=%s/tls.crt", setup->tmp);
    words_add(argv, "--ssl_key_file=%s/tls.key", setup->tmp);
    words_add(argv, "--unix_socket_directories=%s%s%s", setup->tmp, has_image_socket ? "," : "",
              has_image_socket ? setup->image_socket : "");
    words_add(argv, "--port=%s", setup->port);
    words_add(argv, "--listen_addresses=%s", setup->listen);
}

/* ---- what users' SQL must not do */

/* ALTER SYSTEM would change one member only. It fails if a directory has the name of its temporary
 * file. */
void settings_forbid_alter_system(const struct setup *setup)
{
    scope(text_free) char *path = mem_format("%s/postgresql.auto.conf", setup->data);
    scope(text_free) char *temporary = mem_format("%s.tmp", path), *rest = NULL;
    scope(buffer_fini) struct buffer text = {0};
    int r = file_read(path, FILE_MAX_BYTES, &text);

    if (r != -ENOENT)
        require(r, "read", path);
    rest = settings_without_own(buffer_text(&text));
    if (strlen(rest) != text.len)
        volume_store(setup->data, "postgresql.auto.conf", rest);
    (void)unlink(temporary);
    if (mkdir(temporary, 0700) < 0 && errno != EEXIST)
        require(-1, "create", temporary);
}

/* A tablespace would be outside the volume. PostgreSQL links to it from pg_tblspc, before it logs
 * anything. One that exists already can be dropped only while that directory is writable. */
void settings_allow_tablespaces(const struct setup *setup, bool is_allowed)
{
    scope(text_free) char *path = mem_format("%s/pg_tblspc", setup->data);
    scope(directory_close) DIR *dir = opendir(path);

    if (dir)
        require(chmod(path, is_allowed || directory_read(dir, NULL) ? 0700 : 0500), "protect",
                path);
}
