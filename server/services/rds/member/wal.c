#include "server/services/rds/member/wal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define HEX_DIGITS "0123456789ABCDEF"

/* The format, from PostgreSQL's access/xlog_internal.h and access/xlogrecord.h. */
struct page_header {
    uint16_t magic, flags;
    uint32_t timeline;
    uint64_t position;
    uint32_t remaining_len; /* Of the record that continues on this page. */
    /* Only on a segment's first page. */
    uint64_t system;
    uint32_t segment_bytes, page_bytes;
};

struct record_header {
    uint32_t len, transaction;
    uint64_t previous;
    uint8_t info, manager;
    uint32_t crc; /* Of the rest of the record, and then of the fields above. */
};

enum {
    PAGE_CONTINUES = 0x1,
    PAGE_OVERWRITES = 0x8, /* A crash has left the previous page's last record incomplete. */
    PAGE_MIN_BYTES = 1 << 10,
    PAGE_MAX_BYTES = 1 << 16,
    RECORD_ALIGNMENT = 8,
    MANAGER_XLOG = 0,
    INFO_TYPE = 0xf0,
    INFO_SWITCH = 0x40, /* The rest of the segment is unused. */
    TIMELINE_DIGITS = 8,
    SEGMENT_DIGITS = 24,
    HISTORY_MAX_BYTES = 1 << 24,
};

/* ---- names and histories */

uint64_t wal_timeline_of(const char *name)
{
    uint32_t timeline = 0;

    if (strspn(name, HEX_DIGITS) < TIMELINE_DIGITS)
        return 0;
    return sscanf(name, "%8" SCNx32, &timeline) == 1 ? timeline : 0;
}

uint64_t wal_parse_lsn(const char *text)
{
    uint32_t high, low;

    if (sscanf(text, "%8" SCNx32 "/%8" SCNx32, &high, &low) != 2)
        return 0;
    return (uint64_t)high << 32 | low;
}

uint64_t wal_segment_start(const char *digits, uint64_t segment_bytes)
{
    uint32_t high, low;

    if (sscanf(digits, "%8" SCNx32 "%8" SCNx32, &high, &low) != 2)
        return 0;
    return ((uint64_t)high << 32) + low * segment_bytes;
}

void wal_history_name(uint64_t timeline, char out[WAL_NAME_SIZE])
{
    snprintf(out, WAL_NAME_SIZE, "%08X.history", (unsigned)timeline);
}

/* Return an ancestor's line, or NULL. With `timeline` 0, return that of the parent. */
static const char *find_ancestor(const char *history, uint64_t timeline)
{
    const char *found = NULL;
    uint64_t number;

    for (const char *line = history; *line; line += strspn(line, "\n")) {
        if (number_scan(line, 1, UINT32_MAX, &number) && (timeline == 0 || number == timeline))
            found = line;
        line = strchrnul(line, '\n');
    }
    return found;
}

static uint64_t fork_of(const char *line)
{
    return line ? wal_parse_lsn(line + strcspn(line, " \t")) : 0;
}

uint64_t wal_history_fork(const char *history, uint64_t timeline)
{
    return timeline ? fork_of(find_ancestor(history, timeline)) : 0;
}

size_t wal_history_len(const char *history, uint64_t timeline)
{
    const char *line = find_ancestor(history, timeline);

    return line ? (size_t)(line - history) : 0;
}

/* ---- pages. A function returns false at the end of the valid pages, and after an error. */

struct reader {
    const char *dir;
    uint64_t segment_bytes, timeline;
    int fd, error;
    uint64_t page_bytes;
    uint64_t at; /* The position of the next byte. */
    struct page_header header;
    uint8_t page[PAGE_MAX_BYTES];
};

static bool succeeds(struct reader *reader, bool is_success)
{
    if (!is_success && errno != ENOENT)
        reader->error = err_new(-errno);
    return is_success;
}

static bool read_exactly(struct reader *reader, void *out, size_t len)
{
    ssize_t n = pread(reader->fd, out, len, (off_t)(reader->at % reader->segment_bytes));

    return succeeds(reader, n >= 0) && (size_t)n == len;
}

/* A file that is only allocated for later use has no header, or that of an earlier position. */
static bool open_segment(struct reader *reader)
{
    scope(text_free) char *path = mem_format(
        "%s/%08X%08X%08X", reader->dir, (unsigned)reader->timeline, (unsigned)(reader->at >> 32),
        (unsigned)((reader->at & UINT32_MAX) / reader->segment_bytes));
    struct page_header header;

    file_close(reader->fd);
    reader->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (!succeeds(reader, reader->fd >= 0) || !read_exactly(reader, &header, sizeof header) ||
        header.position != reader->at || header.segment_bytes != reader->segment_bytes ||
        header.page_bytes < PAGE_MIN_BYTES || header.page_bytes > PAGE_MAX_BYTES ||
        !powerof2(header.page_bytes))
        return false;
    reader->page_bytes = header.page_bytes;
    return succeeds(reader, fdatasync(reader->fd) == 0);
}

/* Read the page that starts at the position, and skip its header. */
static bool enter_page(struct reader *reader)
{
    const bool is_first = reader->at % reader->segment_bytes == 0;

    if ((is_first && !open_segment(reader)) ||
        !read_exactly(reader, reader->page, reader->page_bytes))
        return false;
    memcpy(&reader->header, reader->page, sizeof reader->header);
    if (reader->header.position != reader->at)
        return false;
    reader->at += is_first ? sizeof reader->header : offsetof(struct page_header, system);
    return true;
}

static uint64_t left_on_page(const struct reader *reader)
{
    return -reader->at % reader->page_bytes;
}

/* ---- records */

static uint64_t round_up(uint64_t number, uint64_t unit)
{
    return (number + unit - 1) / unit * unit;
}

/* Move from a segment's start to the first record that starts in it. */
static bool find_first_record(struct reader *reader)
{
    while (enter_page(reader)) {
        const bool continues = reader->header.flags & PAGE_CONTINUES;
        const uint64_t len =
            round_up(continues ? reader->header.remaining_len : 0, RECORD_ALIGNMENT);

        if (len < left_on_page(reader)) {
            reader->at += len;
            return true;
        }
        reader->at += left_on_page(reader);
        if (reader->at % reader->segment_bytes == 0)
            break;
    }
    return false;
}

enum record_state { RECORD_INVALID, RECORD_VALID, RECORD_ABANDONED };

/* Read the record at the position, which is in the current page. Its length always is there too. */
static enum record_state read_record(struct reader *reader, struct record_header *out)
{
    uint32_t len, crc = 0;

    memcpy(&len, reader->page + reader->at % reader->page_bytes, sizeof len);
    if (len < sizeof *out)
        return RECORD_INVALID;
    for (uint64_t done = 0, count; done < len; done += count, reader->at += count) {
        const uint8_t *bytes;

        if (left_on_page(reader) == 0) {
            if (!enter_page(reader))
                return RECORD_INVALID;
            if (reader->header.flags & PAGE_OVERWRITES)
                return RECORD_ABANDONED;
            if (!(reader->header.flags & PAGE_CONTINUES) ||
                reader->header.remaining_len != len - done)
                return RECORD_INVALID;
        }
        bytes = reader->page + reader->at % reader->page_bytes;
        count = MIN(left_on_page(reader), (done < sizeof *out ? sizeof *out : len) - done);
        if (done < sizeof *out)
            memcpy((uint8_t *)out + done, bytes, count);
        else
            crc = crc32c(crc, bytes, count);
    }
    crc = crc32c(crc, out, offsetof(struct record_header, crc));
    return crc == out->crc ? RECORD_VALID : RECORD_INVALID;
}

static bool find_next_record(struct reader *reader, const struct record_header *record)
{
    const bool is_switch =
        record->manager == MANAGER_XLOG && (record->info & INFO_TYPE) == INFO_SWITCH;
    const uint64_t unit = is_switch ? reader->segment_bytes : RECORD_ALIGNMENT;

    reader->at = round_up(reader->at, unit);
    return left_on_page(reader) != 0 ||
           (enter_page(reader) && !(reader->header.flags & PAGE_CONTINUES));
}

/* Return the last record of the chain that starts in the segment, or 0.
 *
 * A recycled file has intact records of an earlier segment after the new ones. Each record names
 * the previous one, which exposes those. The first has none to compare with, but an old one would
 * name a record that is more than a segment away. Then it counts only if another follows. */
static uint64_t last_record_from(struct reader *reader, uint64_t segment_start)
{
    uint64_t last = 0, previous = 0;

    reader->at = segment_start;
    for (bool has_next = find_first_record(reader); has_next;) {
        const uint64_t lsn = reader->at;
        struct record_header record = {0};
        const enum record_state state = read_record(reader, &record);

        if (state == RECORD_ABANDONED)
            continue;
        if (state == RECORD_INVALID || (previous != 0 && record.previous != previous))
            break;
        if (previous != 0 || lsn - record.previous <= reader->segment_bytes)
            last = lsn;
        previous = lsn;
        has_next = find_next_record(reader, &record);
    }
    return last;
}

/* ---- the end */

/* A timeline's first segment starts with a copy of its parent's records. */
static bool is_own_record(struct reader *reader, uint64_t lsn)
{
    scope(buffer_fini) struct buffer history = {0};
    scope(text_free) char *path = NULL;
    char name[WAL_NAME_SIZE];
    uint64_t start;
    int r;

    wal_history_name(reader->timeline, name);
    path = mem_format("%s/%s", reader->dir, name);
    r = file_read(path, HISTORY_MAX_BYTES, &history);
    if (r < 0 && r != -ENOENT)
        reader->error = err_up(r);
    start = fork_of(find_ancestor(buffer_text(&history), 0));
    return start != 0 && lsn >= start;
}

static int is_segment(const struct dirent *entry)
{
    return strspn(entry->d_name, HEX_DIGITS) == SEGMENT_DIGITS && !entry->d_name[SEGMENT_DIGITS];
}

static int newest_first(const struct dirent **one, const struct dirent **other)
{
    return strcmp((*other)->d_name, (*one)->d_name);
}

/* PostgreSQL syncs a segment before it writes the next, so only the newest can have a hole. */
int wal_find_end(const char *dir, uint64_t segment_bytes, uint64_t known_timeline,
                 struct wal_end *out)
{
    struct reader reader = {.dir = dir, .segment_bytes = segment_bytes, .fd = -1};
    struct dirent **segments;
    struct wal_end end = {0};
    const int count = scandir(dir, &segments, is_segment, newest_first);

    if (count < 0)
        return err_new(-errno);
    for (int i = 0; i < count && end.lsn == 0 && reader.error == 0; i++) {
        const char *name = segments[i]->d_name;
        uint64_t lsn;

        reader.timeline = wal_timeline_of(name);
        lsn = last_record_from(&reader, wal_segment_start(name + TIMELINE_DIGITS, segment_bytes));
        if (lsn != 0 && (reader.timeline <= known_timeline || is_own_record(&reader, lsn)))
            end = (struct wal_end){reader.timeline, lsn};
    }
    for (int i = 0; i < count; i++)
        free(segments[i]);
    free(segments);
    file_close(reader.fd);
    if (reader.error == 0)
        reader.error = directory_sync(dir);
    if (reader.error == 0)
        *out = end;
    return err_up(reader.error);
}
