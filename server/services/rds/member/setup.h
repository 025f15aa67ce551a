/*
 * What a member's task is given: its variables and options (manager/definition.c), its paths, and
 * the image's PostgreSQL. Also how the program logs and fails.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The strings last as long as the program. A variable that is not set is "". */
struct setup {
    int number;
    const char *service; /* Member N has the name SERVICE-N. */
    const char *port, *listen;
    char *const *options; /* The server's, as --NAME=VALUE. NULL-terminated. */
    bool is_new, has_clients, has_definition;
    const char *user, *database, *password, *password_version, *generation;
    const char *members_password;
    const char *authority_id;
    unsigned major; /* PostgreSQL's version. */

    const char *channel;
    const char *tmp;          /* Has the server's socket and certificate. */
    const char *work;         /* Has the program's files that end with the task. */
    const char *image_socket; /* Where the image's clients expect the socket. */
    /* On the volume (volume.h). */
    const char *home, *kept, *trash, *live, *data, *staged, *staged_data;
};

/* Get a path of the container. The variable RDS_ROOT is its prefix. The caller frees the result. */
char *setup_path(const char *path);

/* Read the task's setup, and remove its secrets from the environment. The process must be root's,
 * and continues as the image's user postgres. Ends the program if the image is not suitable. */
void setup_load(char *const *options, struct setup *out);

/* Write a line to the task's log. */
void note(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* End the process with a message. In the main process that ends the container. */
_Noreturn void die(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Die if `r` is negative. It is -errno, or -1 with errno set. */
void require(int r, const char *action, const char *path);
