/*
 * The shell script that runs in a DB instance's container, as root. It needs only the engine's own
 * programs and coreutils, so it works with the official images and with distributions' packages.
 *
 * The script is in the variable RDS_SCRIPT, and defines the functions create, serve, erase,
 * answers, back_up and drop_backup. The first two take the engine's options. Users' values reach it
 * only as variables and arguments (definition.c).
 */
#pragma once

#include "server/services/rds/api/engines.h"

#define DB_SCRIPT_RUN  "eval \"$RDS_SCRIPT\"; " /* Followed by a call. */
#define DB_VOLUME_PATH "/rds/volume"            /* Where the instance's volume is mounted. */
#define DB_SHARED_PATH "/rds/shared"            /* Where a Multi-AZ instance's file system is. */
#define DB_SOURCE_PATH "/rds/source" /* The volume from which member 0 copies the data. */
#define DB_DONE_PATH   "/tmp/done"   /* Exists once create or erase has finished. */

/* The .sh files of this folder, without empty lines and lines of comment
 * (deploy/cmake/embed_scripts.cmake). They repeat the paths above. */
extern const char db_common_sh[], db_class_sh[], db_postgres_sh[], db_mysql_sh[];
extern const char db_adopt_sh[], db_adopt_checks_sh[], db_archive_sh[], db_replay_sh[];

/* The caller frees the result. */
char *db_script(const struct db_engine *engine);

/* Return the script of a replicated instance's member: PostgreSQL's, with the function member,
 * which executes the members' program with the engine's options. The caller frees the result. */
char *db_member_script(void);

/* Return a script whose `create` takes the data of a task definition. The caller frees it. */
char *db_adoption_script(void);
