/*
 * The operator commands. Each has its own main function (server/cli/cli_command.h).
 */
#pragma once

/* `cais status`: the leader, the term, and the managers' progress. */
int doctor_main(int argc, char **argv);
int status_main(int argc, char **argv);

/* `cais logs TASK`: the output of a task's containers. */
int logs_main(int argc, char **argv);

/* `cais exec TASK COMMAND`: run a command in a container's environment. */
int exec_main(int argc, char **argv);

/* `cais storage COMMAND`: inspect a manager's files. */
int storage_main(int argc, char **argv);

/* `cais managers COMMAND`: list, remove, promote, demote, transfer leadership. */
int managers_main(int argc, char **argv);

/* `cais machines COMMAND`: reboots and replacements. */
int machines_main(int argc, char **argv);

/* `cais workers COMMAND`: list, drain, activate, check. */
int workers_main(int argc, char **argv);

/* `cais zone COMMAND`: evacuate, fence, return. */
int zone_main(int argc, char **argv);

/* `cais volumes COMMAND`: list, show, move, back up, restore, remove. */
int volumes_main(int argc, char **argv);

/* `cais services [COMMAND]`: the condition of services, and changes to them. */
int services_main(int argc, char **argv);

/* `cais token COMMAND`: join tokens for nodes. */
int token_main(int argc, char **argv);

/* `cais keys COMMAND`: access keys for the API. */
int addresses_main(int argc, char **argv);
int keys_main(int argc, char **argv);

/* `cais events`: the state change log. */
int events_main(int argc, char **argv);

/* `cais audit`: who changed what. */
int audit_main(int argc, char **argv);

/* `cais backup FILE`: write the state to a file; `cais backup verify FILE`: check such a file. */
int backup_main(int argc, char **argv);
/* `cais backups`: list the scheduled backups. */
int backup_list_main(int argc, char **argv);
/* `cais recovery-key FILE`: save the key of the backups. */
int recovery_key_main(int argc, char **argv);

/* `cais restore FILE DIR`: create a manager's directory from a backup. */
int settings_main(int argc, char **argv);
int restore_main(int argc, char **argv);
/* `cais restore data`: restore the volumes and DB instances of removed workers. */
int restore_data_main(int argc, char **argv);

/* `cais cost`: what services reserve and use; `cais cost prices`: the hourly prices. */
int cost_main(int argc, char **argv);
int prices_main(int argc, char **argv);

/* `cais version`: the versions of this program and of the cluster's members. */
int version_main(int argc, char **argv);

/* `cais compose COMMAND`: up, down, ps, logs, config. */
int compose_main(int argc, char **argv);

/* `cais top`: the tasks that use the most resources. */
int top_main(int argc, char **argv);

/* `cais run IMAGE`, `cais lab serve NAME -- PROGRAM` and `cais lab open SERVICE`: run a web service
 * behind one address. */
int run_image_main(int argc, char **argv);
int serve_main(int argc, char **argv);
int open_main(int argc, char **argv);
