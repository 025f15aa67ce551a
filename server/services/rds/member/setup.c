#include "server/services/rds/member/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/task/channel.h"
#include "server/services/rds/api/election.h"
#include "server/services/rds/member/tools.h"
#include "server/services/rds/member/volume.h"
#include "storage/files/file.h"

enum { OLDEST_MAJOR = 13 };

/* ---- messages */

static void __attribute__((format(printf, 2, 0)))
log_line(const char *prefix, const char *format, va_list args)
{
    scope(text_free) char *text = mem_vformat(format, args);

    dprintf(STDERR_FILENO, "%s: %s\n", prefix, text);
}

void note(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    log_line("member", format, args);
    va_end(args);
}

void die(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    log_line("error", format, args);
    va_end(args);
    _exit(1);
}

void require(int r, const char *action, const char *path)
{
    if (r < 0)
        die("cannot %s %s: %s", action, path, strerror(r == -1 ? errno : -r));
}

/* ---- variables */

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value ? value : "";
}

static char *take_secret(const char *name)
{
    char *value = mem_string(variable(name));

    unsetenv(name);
    return value;
}

char *setup_path(const char *path)
{
    return mem_format("%s%s", variable("RDS_ROOT"), path);
}

static void read_variables(struct setup *setup)
{
    uint32_t number;

    if (!number_parse_u32(variable("CAIS_MEMBER"), 0, DB_MEMBERS - 1, &number) ||
        !*variable("RDS_HOME"))
        die("this program runs only as a member of a DB instance");
    setup->number = (int)number;
    setup->service = variable("RDS_SERVICE");
    setup->port = variable("RDS_PORT");
    setup->listen = variable("RDS_LISTEN");
    setup->is_new = text_equals(variable("RDS_ORIGIN"), "new");
    setup->has_clients = !text_equals(variable("RDS_CLIENTS"), "off");
    setup->has_definition = *variable("RDS_HAS_DEFINITION") != '\0';
    setup->user = variable("RDS_USER");
    setup->database = variable("RDS_DATABASE");
    setup->password = take_secret("RDS_PASSWORD");
    setup->password_version = variable("RDS_PASSWORD_VERSION");
    setup->generation = variable("RDS_GENERATION");
    setup->members_password = take_secret("RDS_REPLICATION_PASSWORD");
    setup->authority_id = variable("RDS_AUTHORITY_ID");
}

static void set_paths(struct setup *setup)
{
    setup->channel = setup_path(CHANNEL_DIR);
    setup->tmp = setup_path("/tmp");
    setup->work = setup_path("/tmp/member");
    setup->image_socket = setup_path("/var/run/postgresql");
    setup->home = variable("RDS_HOME");
    setup->kept = mem_format("%s/member", setup->home);
    setup->trash = mem_format("%s/trash", setup->kept);
    setup->live = mem_format("%s/live", setup->home);
    setup->data = mem_format("%s/db", setup->live);
    setup->staged = mem_format("%s/new", setup->home);
    setup->staged_data = mem_format("%s/db", setup->staged);
}

/* ---- the image */

static _Noreturn void refuse_image(const struct setup *setup, const char *missing)
{
    die("the image has no %s, which a Multi-AZ instance needs: set %s to the official image "
        "postgres, or to one that is built on it",
        missing, setup->has_definition ? "its image" : "rds-image-postgres");
}

/* The caller frees the result, which is NULL if PATH has no such program. */
static char *find_program(const char *name)
{
    scope(text_free) char *list = mem_string(variable("PATH"));
    char *rest = list;

    for (const char *dir; (dir = strsep(&rest, ":"));) {
        scope(text_free) char *path = mem_format("%s/%s", dir, name);

        if (access(path, X_OK) == 0)
            return realpath(path, NULL);
    }
    return NULL;
}

/* On Debian, the programs beside the server start faster than their wrappers in /usr/bin. */
static void find_programs(const struct setup *setup)
{
    static const char *const names[] = {
        "initdb", "psql", "pg_basebackup", "pg_controldata", "pg_ctl", "pg_rewind", NULL};
    scope(text_free) char *server = find_program("postgres"), *list = NULL;

    if (!server)
        refuse_image(setup, "postgres");
    *strrchr(server, '/') = '\0';
    list = mem_format("%s:%s", server, variable("PATH"));
    setenv("PATH", list, true);
    for (const char *const *name = names; *name; name++) {
        scope(text_free) char *path = find_program(*name);

        if (!path)
            refuse_image(setup, *name);
    }
}

static void read_version(struct setup *setup)
{
    scope(text_free) char *text = tool_output(setup, (const char *[]){"postgres", "-V", NULL});
    scope(text_free) char *path = mem_format("%s/PG_VERSION", setup->data);
    const char *number = text ? strchr(text, ')') : NULL;
    char stored[16];

    if (!number)
        die("cannot run the image's postgres");
    setup->major = (unsigned)number_prefix(number + 1);
    if (setup->major < OLDEST_MAJOR)
        die("the image has PostgreSQL %u: Multi-AZ needs version %d or later", setup->major,
            OLDEST_MAJOR);
    if (file_read_text(path, stored, sizeof stored) > 0 && number_prefix(stored) != setup->major)
        die("the data is of PostgreSQL %.*s, not %u: use an image of that version",
            (int)strcspn(stored, "\n"), stored, setup->major);
}

/* A static program cannot use the image's name service. */
static void become_postgres(const struct setup *setup)
{
    scope(file_fclose) FILE *users = fopen("/etc/passwd", "re");
    const char *const dirs[] = {setup->home, setup->kept, setup->trash};
    const struct passwd *user = NULL;

    while (users && (user = fgetpwent(users)) && !text_equals(user->pw_name, "postgres"))
        continue;
    if (!user)
        refuse_image(setup, "user postgres");
    for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++) {
        (void)mkdir(dirs[i], 0755);
        require(lchown(dirs[i], user->pw_uid, user->pw_gid), "own", dirs[i]);
    }
    if (setgroups(1, &user->pw_gid) < 0 || setgid(user->pw_gid) < 0 || setuid(user->pw_uid) < 0)
        require(-1, "become", "the user postgres");
}

static void write_secret(const struct setup *setup, const char *variable_name, const char *file,
                         mode_t mode)
{
    scope(text_free) char *path = mem_format("%s/%s", setup->tmp, file);
    scope(text_free) char *value = take_secret(variable_name);

    require(file_replace(path, text_bytes(value), mode, FILE_NO_SYNC), "write", path);
}

void setup_load(char *const *options, struct setup *out)
{
    *out = (struct setup){.options = options};
    read_variables(out);
    set_paths(out);
    require(chdir("/"), "enter", "/");
    find_programs(out);
    become_postgres(out);
    volume_remove_tree(out->work);
    require(mkdir(out->work, 0700), "create", out->work);
    write_secret(out, "RDS_KEY", "tls.key", 0600);
    write_secret(out, "RDS_CERTIFICATE", "tls.crt", 0644);
    write_secret(out, "RDS_AUTHORITY", "ca.pem", 0644);
    /* The WAL receiver must find no other password than that of its term (engine.c). */
    unsetenv("PGPASSWORD");
    setenv("HOME", out->work, true);
    read_version(out);
}
