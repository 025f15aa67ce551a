#include "server/worker/logs/log_marks.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"

char *log_marks_path(const char *name, uint64_t inode)
{
    const size_t max_chars = NAME_MAX - strlen(".18446744073709551615.marks");
    const char *slash = strrchr(name, '/'), *base = slash ? slash + 1 : name;
    int len = (int)(base - name) + (int)strnlen(base, max_chars);

    return mem_format("%.*s.%" PRIu64 ".marks", len, name, inode);
}

/* Like log_marks_find(), but return how many marks start at or before `at`. */
static uint64_t search(int fd, uint64_t at, struct log_mark *out, uint64_t *out_until)
{
    struct log_mark found = {0}, mark;
    uint64_t low = 0, high, until = UINT64_MAX;
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return 0;
    high = (uint64_t)st.st_size / sizeof mark;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (pread(fd, &mark, sizeof mark, (off_t)(middle * sizeof mark)) != (ssize_t)sizeof mark)
            return 0;
        if (mark.at <= at) {
            found = mark;
            low = middle + 1;
        } else {
            until = mark.at;
            high = middle;
        }
    }
    if (low == 0)
        return 0;
    *out = found;
    *out_until = until;
    return low;
}

bool log_marks_find(int fd, uint64_t at, struct log_mark *out, uint64_t *out_until)
{
    return search(fd, at, out, out_until) > 0;
}

void log_marks_read(int fd, uint64_t at, uint64_t end, struct buffer *out)
{
    struct log_mark mark;
    uint64_t until, first = search(fd, at, &mark, &until);
    uint64_t last = search(fd, end - 1, &mark, &until);
    size_t len = (size_t)(last - first + 1) * sizeof mark;

    /* Each mark covers a byte or more, unless its text could not be written. */
    if (first == 0 || last < first || last - first > end - at)
        return;
    if (pread(fd, buffer_extend(out, len), len, (off_t)((first - 1) * sizeof mark)) != (ssize_t)len)
        out->len -= len;
}

uint64_t log_count_lines(const void *text, size_t len)
{
    const char *at = text, *end = at + len;
    uint64_t count = 0;

    for (; at < end && (at = memchr(at, '\n', (size_t)(end - at))); at++)
        count++;
    return count;
}
