#include "server/worker/balancer/node_files.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/balancer/haproxy/proxy_fallback.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/haproxy/proxy_handover.h"
#include "server/worker/runtime/private_files.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define LIST_FILE "l%" PRIu64 ".list"

enum {
    PRIVATE_FILE_MODE = 0600,
    DIR_MODE = 0711, /* HAProxy's unprivileged workers connect to sockets in it. */
    MAX_READ_BYTES = 64 << 20,
};

int node_files_init(const char *dir, bool keys_in_memory)
{
    scope(text_free) char *certificates = mem_format("%s/" CERTIFICATES_DIR, dir);
    int r = mkdir(dir, DIR_MODE) < 0 && errno != EEXIST ? err_new(-errno) : 0;

    if (r == 0 && chmod(dir, DIR_MODE) < 0)
        r = err_new(-errno);
    if (r == 0)
        r = private_files_move_dir(certificates, keys_in_memory);
    return err_up(r);
}

int node_file_write(const char *dir, const char *name, struct bytes content)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    return err_up(file_replace(path, content, PRIVATE_FILE_MODE, FILE_NO_SYNC));
}

void node_file_read(const char *dir, const char *name, struct buffer *out)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    size_t before = out->len;

    if (file_read(path, MAX_READ_BYTES, out) < 0)
        out->len = before;
}

/* ---- certificates */

static int write_list(const char *dir, const Balancer__Listener *listener)
{
    scope(buffer_fini) struct buffer lines = {0};
    scope(text_free) char *name = mem_format(CERTIFICATES_DIR "/" LIST_FILE, listener->seq);

    for (size_t i = 0; i < listener->n_certificates; i++) {
        scope(text_free) char *file = certificate_file(listener->certificates[i]);

        buffer_append_format(&lines, CERTIFICATES_DIR "/%s\n", file);
    }
    return err_up(node_file_write(dir, name, (struct bytes){lines.base, lines.len}));
}

int node_files_write_certificates(const char *dir, const Balancer__Configuration *configuration)
{
    int r = 0;

    for (size_t i = 0; i < configuration->n_certificates && r == 0; i++) {
        const Balancer__Certificate *certificate = configuration->certificates[i];
        scope(text_free) char *file = certificate_file(certificate->arn);
        scope(text_free) char *name = mem_format(CERTIFICATES_DIR "/%s", file);

        r = node_file_write(dir, name, (struct bytes){certificate->pem.data, certificate->pem.len});
    }
    for (size_t i = 0; i < configuration->n_listeners && r == 0; i++)
        if (configuration->listeners[i]->n_certificates > 0)
            r = write_list(dir, configuration->listeners[i]);
    return err_up(r);
}

/* ---- files of listeners and certificates that are gone */

/* Remove the files that match `pattern`, except those in the sorted array `used`. */
static int remove_unused(const char *path, const char *pattern, char **used, size_t count)
{
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *name; (name = directory_read(dir, &r));)
        if (fnmatch(pattern, name, FNM_EXTMATCH) == 0 &&
            !bsearch(&name, used, count, sizeof *used, text_compare_indirect) &&
            unlinkat(dirfd(dir), name, 0) < 0)
            r = err_new(-errno);
    return err_up(r);
}

int node_files_remove_unused(const char *dir, const Balancer__Configuration *all)
{
    scope(text_free) char *certificates = mem_format("%s/" CERTIFICATES_DIR, dir);
    char **used =
        mem_new_array(char *, all->n_certificates + 2 * all->n_listeners + all->n_groups + 1);
    size_t count = 0;
    int r;

    for (size_t i = 0; i < all->n_certificates; i++)
        used[count++] = certificate_file(all->certificates[i]->arn);
    for (size_t i = 0; i < all->n_listeners; i++) {
        used[count++] = mem_format(LIST_FILE, all->listeners[i]->seq);
        used[count++] = handover_socket_name(all->listeners[i]);
    }
    for (size_t i = 0; i < all->n_groups; i++)
        used[count++] = fallback_socket_name(all->groups[i]->seq);
    qsort(used, count, sizeof *used, text_compare_indirect);
    r = remove_unused(certificates, "*.@(pem|list)", used, count);
    if (r == 0)
        r = remove_unused(dir, "[lf][0-9]*.sock", used, count);
    while (count > 0)
        free(used[--count]);
    free(used);
    return err_up(r);
}

int node_files_remove_keys(const char *dir)
{
    static const Balancer__Configuration empty = BALANCER__CONFIGURATION__INIT;
    scope(text_free) char *path = mem_format("%s/" CONFIGURATION_FILE, dir);

    if (unlink(path) < 0 && errno != ENOENT)
        return err_new(-errno);
    return err_up(node_files_remove_unused(dir, &empty));
}
