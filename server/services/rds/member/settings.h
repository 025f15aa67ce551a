/*
 * PostgreSQL's settings in a member. From the weakest to the strongest:
 *
 *   the data's postgresql.conf
 *   the member's file, with its defaults and with the settings that change while the server runs
 *   the data's postgresql.auto.conf, from which the member removes all of its own settings
 *   the task's options, which come from the class and the parameter group
 *   the member's options
 *
 * The member's files are outside the data, so no snapshot carries them. Functions die on errors.
 */
#pragma once

#include "server/services/rds/member/step.h"
#include "server/services/rds/member/tools.h"

/* Die if one of the task's options is a setting that the member owns. */
void settings_check_options(const struct setup *setup);

/* Write the member's file. `primary` is the WAL receiver's connection string, or "". */
void settings_write(const struct setup *setup, const struct member *member, const char *primary);

/* Add the task's and the member's options for any server on the data directory `dir`. */
void settings_add_options(const struct setup *setup, const char *dir, struct words *argv);

/* Prepare the files of a server that has clients, and add the further options that it needs. */
void settings_add_access(const struct setup *setup, struct words *argv);

/* Remove the member's settings from postgresql.auto.conf, and let ALTER SYSTEM fail. */
void settings_forbid_alter_system(const struct setup *setup);

/* Let CREATE TABLESPACE fail, or allow it again for the replay of a log. */
void settings_allow_tablespaces(const struct setup *setup, bool is_allowed);

/* Return `text` without the lines that set what the member owns. The caller frees the result. */
char *settings_without_own(const char *text);
