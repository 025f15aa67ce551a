/*
 * Checks a remote of rclone before it is used. Unlike ssh, rclone accepts any host key unless the
 * remote names a file of known ones.
 */
#pragma once

/* Return NULL if every SFTP server behind `place`, which is NAME:PATH, must show a known host key.
 * Otherwise return an error message that the caller frees. Blocks while it runs rclone.
 *
 * `config` is rclone's configuration file, and `environment` the variables that rclone is going to
 * get. NULL stands for its default file, and for this process's variables. */
char *rclone_check_host_keys(const char *place, const char *config, const char *const *environment);
