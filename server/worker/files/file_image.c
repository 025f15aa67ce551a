#include "server/worker/files/file_image.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/images/image_store.h"
#include "server/worker/images/image_view.h"
#include "storage/files/file.h"

/* The file has four lines, or is empty if no login is needed. */
char *file_image_store_login(const char *image, const struct secret_sources *sources,
                             const char *api, const char *path)
{
    scope(image_login_fini) struct image_login login = {0};
    scope(buffer_fini) struct buffer text = {0};
    char *problem = secret_image_login(sources, image, NULL, api, &login);
    int r;

    if (problem)
        return problem;
    if (login.username)
        buffer_append_format(&text, "%s\n%s\n%s\n%s", login.address, login.username, login.password,
                             login.identity);
    r = file_write(path, O_CREAT | O_TRUNC, 0600, (struct bytes){text.base, text.len});
    return r < 0 ? mem_format("write %s: %s", path, strerror(-r)) : NULL;
}

char *file_image_open(const char *image, const char *login_path, int *out_root)
{
    scope(text_free) char *task = realpath(".", NULL), *dir = realpath("../..", NULL);
    scope(buffer_fini) struct buffer login = {0};
    struct image_request request = {.reference = image};
    Oci__Image *acquired;
    char *problem = NULL, *lines;
    int r = file_read(login_path, SIZE_MAX, &login);

    if (r < 0 || !task || !dir)
        return mem_format("read %s: %s", login_path, r < 0 ? strerror(-r) : "the task is gone");
    lines = (char *)buffer_text(&login);
    request.through = strsep(&lines, "\n");
    request.username = strsep(&lines, "\n");
    request.password = strsep(&lines, "\n");
    request.identity = lines;
    request.task_id = strrchr(task, '/') + 1;
    r = image_acquire(dir, &request, &acquired, &problem);
    if (r > 0)
        return problem;
    if (r == 0) {
        r = image_view_open(acquired);
        oci__image__free_unpacked(acquired, NULL);
    }
    if (r < 0)
        return mem_format("%s: %s", image, strerror(-r));
    *out_root = r;
    return NULL;
}
