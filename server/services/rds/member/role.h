/*
 * What a member owns inside the database, where a superuser's SQL can change it: the role rdsadmin,
 * as which the members connect, and the database rdsadmin, which has the version of the master
 * password. The primary compares them with what it has set, and repairs them.
 */
#pragma once

#include "server/services/rds/member/session.h"

enum role_state {
    ROLE_INTACT,
    ROLE_UNREACHABLE, /* There is no session now. */
    ROLE_LOCKED_OUT,  /* Only role_unlock_sql() can repair it. */
};

struct role {
    struct session session;
    bool is_first_term;
    char *fingerprint;   /* Of the role as it was last set, or NULL. */
    bool has_password;   /* The master password needs no change. */
    const char *problem; /* For the report, or "". */
};

struct role role_of_primary(const struct setup *setup, bool is_first_term);
void role_fini_scoped(struct role *role);

/* Check and repair. If this returns ROLE_INTACT, the session is connected. */
enum role_state role_guard(struct role *role);

/* These return lines of SQL for a server in single-user mode. The caller frees them. */
char *role_unlock_sql(void);
char *role_first_sql(const struct setup *setup); /* For a new database. */

/* Return the name of the file in `live` that marks the task's master password as set in the data.
 * The caller frees it. */
char *role_password_marker(const struct setup *setup);
