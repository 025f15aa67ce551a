#include "server/worker/network/names/failing_names.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/network/names/short_names.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define FAILING_NAMES "/failing-names"

int failing_names_add(const char *task_dir, unsigned number, const struct failing_name *name)
{
    scope(text_free) char *dir = mem_format("%s" FAILING_NAMES, task_dir);
    scope(text_free) char *path = mem_format("%s/%u", dir, number);
    int r;

    mkdir(dir, 0700); /* The next step reports any failure. */
    r = file_write(path, O_CREAT | O_TRUNC, 0600, (struct bytes){name, sizeof *name});
    if (r < 0)
        return err_up(r);
    r = open(path, O_RDONLY | O_CLOEXEC);
    return r < 0 ? err_new(-errno) : r;
}

void failing_names_remove(const char *task_dir, unsigned number)
{
    scope(text_free) char *dir = mem_format("%s" FAILING_NAMES, task_dir);
    scope(text_free) char *path = mem_format("%s/%u", dir, number);

    unlink(path);
    rmdir(dir);
}

uint64_t failing_names_count(int fd)
{
    struct stat file;

    return fstat(fd, &file) == 0 ? (uint64_t)file.st_size - sizeof(struct failing_name) : 0;
}

static bool pattern_matches(const char *pattern, const struct dns_query *query)
{
    size_t len = strlen(pattern);

    if (strcmp(pattern, "*") == 0)
        return true;
    if (text_starts_with(pattern, "*."))
        return dns_query_is_in(query, pattern + 2) && !dns_query_is_for(query, pattern + 2);
    if (strchr(pattern, '.'))
        return dns_query_is_for(query, pattern);
    return query->name[0] == len && strncasecmp((const char *)query->name + 1, pattern, len) == 0;
}

static enum dns_code check_file(int fd, const struct name_request *request)
{
    struct failing_name name;
    struct dns_query qualified;

    if (read(fd, &name, sizeof name) != sizeof name)
        return DNS_NOERROR;
    name.pattern[sizeof name.pattern - 1] = '\0';
    if (!pattern_matches(name.pattern, &request->query) &&
        !(short_names_qualify(request, &qualified) && pattern_matches(name.pattern, &qualified)))
        return DNS_NOERROR;
    (void)file_write_all(fd, text_bytes("."));
    return name.code;
}

enum dns_code failing_names_check(const char *dir, const struct name_request *request)
{
    scope(text_free) char *task_dir = task_dir_path(dir, request->task_id);
    scope(text_free) char *path = mem_format("%s" FAILING_NAMES, task_dir);
    scope(directory_close) DIR *listing = opendir(path);
    enum dns_code code = DNS_NOERROR;

    for (const char *name; code == DNS_NOERROR && (name = directory_read(listing, NULL));) {
        scope(file_close) int fd = openat(dirfd(listing), name, O_RDWR | O_APPEND | O_CLOEXEC);

        code = check_file(fd, request);
    }
    return code;
}
