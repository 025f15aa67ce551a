#include "server/services/rds/member/role.h"

#include <sys/socket.h>
#include <sys/un.h>

#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/file.h"

#define CREATE_ROLE                                                                                \
    "DO 'BEGIN IF to_regrole(''\"%s\"'') IS NULL THEN CREATE ROLE \"%s\"; END IF; END'"
#define SET_MASTER "ALTER ROLE \"%s\" LOGIN SUPERUSER CREATEDB CREATEROLE PASSWORD %s"
#define SET_RIGHTS "ALTER ROLE rdsadmin LOGIN SUPERUSER CONNECTION LIMIT -1 VALID UNTIL 'infinity'"

static struct session local_session(const struct setup *setup, const char *database)
{
    return session_to(setup, "host=%s port=%s dbname=%s " SESSION_RESERVED, setup->tmp, setup->port,
                      database);
}

struct role role_of_primary(const struct setup *setup, bool is_first_term)
{
    return (struct role){local_session(setup, "rdsadmin"), is_first_term, .problem = ""};
}

void role_fini_scoped(struct role *role)
{
    session_fini_scoped(&role->session);
    free(role->fingerprint);
}

static bool finish_transaction(struct session *session, bool has_succeeded)
{
    return session_query(session, "%s", has_succeeded ? "COMMIT" : "ROLLBACK") && has_succeeded;
}

/* ---- without a session */

/* Log in with a setting that only superusers have, and get the SQLSTATE of a refusal, or "". psql
 * has only a message, in the server's language. */
static void try_login(const struct setup *setup, char out[6])
{
    static const char request[] = "\0\3\0\0user\0rdsadmin\0database\0template1\0"
                                  "replication\0database\0log_statement\0none\0";
    scope(file_close) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    scope(buffer_fini) struct buffer bytes = {0};
    const char *code;

    *out = '\0';
    snprintf(address.sun_path, sizeof address.sun_path, "%s/.s.PGSQL.%s", setup->tmp, setup->port);
    be32_put(buffer_extend(&bytes, 4), 4 + sizeof request);
    buffer_append(&bytes, request, sizeof request);
    buffer_append(&bytes, "X\0\0\0\4", 5); /* Terminate. */
    if (connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ||
        file_write_all(fd, buffer_bytes(&bytes)) < 0)
        return;
    buffer_clear(&bytes);
    (void)file_read_fd(fd, 1 << 16, &bytes);
    code = memmem(buffer_text(&bytes), bytes.len, "\0VFATAL\0C", 9);
    if (code)
        snprintf(out, 6, "%s", code + 9);
}

static bool is_locked_out(const struct setup *setup)
{
    char code[6];

    try_login(setup, code);
    return text_equals(code, "28000") || text_equals(code, "42501"); /* No login; no right. */
}

/* An interrupted DROP DATABASE leaves the connection limit -2. */
static bool restore_database_from(const struct setup *setup, const char *other)
{
    scope(session_fini) struct session session = local_session(setup, other);
    const char *limit =
        session_query(&session, "SELECT datconnlimit FROM pg_database WHERE datname = 'rdsadmin'");

    if (!limit)
        return false;
    if (*limit && !text_equals(limit, "-2\n"))
        return session_query(&session, "ALTER DATABASE rdsadmin ALLOW_CONNECTIONS true");
    return session_query(&session, "DROP DATABASE IF EXISTS rdsadmin") &&
           session_query(&session, "CREATE DATABASE rdsadmin TEMPLATE template0");
}

static bool restore_database(const struct setup *setup)
{
    return restore_database_from(setup, "template1") || restore_database_from(setup, "postgres");
}

/* ---- the role */

static const char *read_fingerprint(struct session *session)
{
    return session_query(session,
                         "SELECT rolcanlogin, rolvaliduntil, rolpassword, datallowconn, datname,"
                         " (SELECT count(*) FROM pg_db_role_setting WHERE setrole = a.oid)"
                         " FROM pg_authid a, pg_database WHERE rolname = 'rdsadmin'"
                         " AND datname = current_database()");
}

/* The stored password has a random salt, so a new primary cannot check it, and sets it again. */
static bool restore_role(struct role *role)
{
    struct session *session = &role->session;
    scope(text_free) char *password = session_literal(session->setup->members_password);
    scope(text_free) char *fingerprint = NULL;

    if (role->fingerprint && text_equals(read_fingerprint(session), role->fingerprint))
        return true;
    if (session_query(session, "BEGIN") &&
        session_query(session, "SET LOCAL password_encryption = 'scram-sha-256'") &&
        session_query(session, SET_RIGHTS " PASSWORD %s", password) &&
        session_query(session, "ALTER ROLE rdsadmin RESET ALL") &&
        session_query(session, "ALTER ROLE rdsadmin IN DATABASE rdsadmin RESET ALL") &&
        session_query(session, "ALTER DATABASE rdsadmin ALLOW_CONNECTIONS true"))
        fingerprint = mem_string(read_fingerprint(session));
    if (!finish_transaction(session, fingerprint != NULL))
        return false;
    if (role->fingerprint)
        note("the role rdsadmin was changed, and is restored");
    free(role->fingerprint);
    role->fingerprint = steal(fingerprint);
    return true;
}

/* ---- the master password */

char *role_password_marker(const struct setup *setup)
{
    return mem_format("set-%s", setup->password_version);
}

/* The first data may come from another instance, whose generations mean nothing here. If the table
 * is lost later, the password stays as it is. */
static bool prepare_table(struct role *role)
{
    struct session *session = &role->session;
    const struct setup *setup = session->setup;
    scope(text_free) char *marker = role_password_marker(setup);
    scope(text_free) char *path = mem_format("%s/%s", setup->live, marker);
    const bool is_set = !role->is_first_term || access(path, F_OK) == 0;

    if (!role->is_first_term &&
        text_equals(session_query(session, "SELECT to_regclass('public.master_password') IS NULL"),
                    "f\n"))
        return true;
    if (!finish_transaction(
            session, session_query(session, "BEGIN") &&
                         session_query(session, "REVOKE ALL ON DATABASE rdsadmin FROM PUBLIC") &&
                         (!role->is_first_term ||
                          session_query(session, "DROP TABLE IF EXISTS public.master_password")) &&
                         session_query(session,
                                       "CREATE TABLE public.master_password AS"
                                       " SELECT %s::bigint AS generation, '%s'::text AS version",
                                       role->is_first_term ? "0" : setup->generation,
                                       is_set ? setup->password_version : "")))
        return false;
    role->is_first_term = false;
    return true;
}

/* Each password is set once, and a task of an earlier generation does not bring back its own. */
static bool set_master_password(struct session *session)
{
    const struct setup *setup = session->setup;
    scope(text_free) char *password = session_literal(setup->password);
    const char *is_due = session_query(session,
                                       "SELECT EXISTS (SELECT FROM public.master_password"
                                       " WHERE generation <= %s AND '%s' NOT IN ('', version))",
                                       setup->generation, setup->password_version);

    if (!text_equals(is_due, "t\n"))
        return is_due != NULL;
    return finish_transaction(session,
                              session_query(session, "BEGIN") &&
                                  session_query(session,
                                                "UPDATE public.master_password SET generation = %s,"
                                                " version = '%s'",
                                                setup->generation, setup->password_version) &&
                                  session_query(session, CREATE_ROLE, setup->user, setup->user) &&
                                  session_query(session, SET_MASTER, setup->user, password));
}

/* ---- the guard */

/* If PostgreSQL refuses a repair, the member still serves. */
enum role_state role_guard(struct role *role)
{
    struct session *session = &role->session;
    const bool is_new_session = session->pid == 0;
    const char *is_superuser;

    if (is_new_session && role->is_first_term)
        (void)restore_database(session->setup);
    is_superuser =
        session_query(session, "SELECT rolsuper FROM pg_roles WHERE rolname = 'rdsadmin'");
    if (session->pid == 0)
        return !restore_database(session->setup) && is_locked_out(session->setup)
                   ? ROLE_LOCKED_OUT
                   : ROLE_UNREACHABLE;
    if (is_superuser && !text_equals(is_superuser, "t\n"))
        return ROLE_LOCKED_OUT;
    if (is_new_session)
        role->has_password = prepare_table(role) && set_master_password(session);
    role->problem = !restore_role(role)  ? "role-changed"
                    : role->has_password ? ""
                                         : "password-refused";
    return session->pid != 0 ? ROLE_INTACT : ROLE_UNREACHABLE;
}

char *role_unlock_sql(void)
{
    return mem_format(CREATE_ROLE "\n" SET_RIGHTS "\n", "rdsadmin", "rdsadmin");
}

char *role_first_sql(const struct setup *setup)
{
    scope(text_free) char *password = session_literal(setup->password);
    scope(buffer_fini) struct buffer sql = {0};

    buffer_append_format(&sql, CREATE_ROLE "\n" SET_MASTER "\n", setup->user, setup->user,
                         setup->user, password);
    if (*setup->database && !text_equals(setup->database, "postgres"))
        buffer_append_format(&sql, "CREATE DATABASE \"%s\" OWNER \"%s\"\n", setup->database,
                             setup->user);
    return mem_string(buffer_text(&sql));
}
