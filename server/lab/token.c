#include "server/lab/token.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/cli/client.h"
#include "server/cli/find_manager.h"
#include "server/cli/reply.h"
#include "server/lab/launch.h"
#include "server/net/local.h"

enum { RENEW_AFTER_S = 12 * 60 * 60, REQUEST_TIMEOUT_MS = 10 * 1000 };

/* Return a new token, which the caller frees, or NULL if no manager created one. */
static char *create(const char *dir)
{
    scope(text_free) char *manager = find_manager(dir, OPERATOR_SOCKET);
    json_t *request = json_pack("{s:s}", "role", "worker");
    struct client_response response = {0};
    char *token = NULL;

    if (manager &&
        client_operator(manager, "CreateToken", request, REQUEST_TIMEOUT_MS, &response) == 0 &&
        reply_text(response.body, "token"))
        token = mem_string(reply_text(response.body, "token"));
    json_decref(request);
    json_decref(response.body);
    return token;
}

/* Replace the file atomically, so that a starting worker reads either the old token or the new
 * one. */
static int replace(const char *path, const char *token)
{
    scope(text_free) char *temp_path = mem_format("%s.XXXXXX", path);
    int fd = mkostemp(temp_path, O_CLOEXEC), r = 0;

    if (fd < 0)
        return err_new(-errno);
    if (dprintf(fd, "%s\n", token) < 0 || rename(temp_path, path) < 0) {
        r = err_new(-errno);
        unlink(temp_path);
    }
    close(fd);
    return r;
}

char *token_renew(const char *dir)
{
    scope(text_free) char *path = launch_worker_token(dir), *token = NULL;
    struct stat file;
    int r;

    if (stat(path, &file) < 0 || time(NULL) - file.st_mtime < RENEW_AFTER_S)
        return NULL;
    token = create(dir);
    if (!token)
        return mem_format("%s is old, and no manager of the lab could create a new token", path);
    r = replace(path, token);
    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}
