#include "server/services/rds/member/log.h"

#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/services/rds/member/tools.h"
#include "server/services/rds/member/volume.h"
#include "server/services/rds/member/wal.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static char *wal_dir(const struct setup *setup)
{
    return mem_format("%s/pg_wal", setup->data);
}

static bool has_entry(const char *path, const char *prefix)
{
    scope(directory_close) DIR *dir = opendir(path);

    for (const char *name; (name = directory_read(dir, NULL));)
        if (text_starts_with(name, prefix))
            return true;
    return false;
}

static bool lacks_tablespace(const struct setup *setup)
{
    scope(text_free) char *links = mem_format("%s/pg_tblspc", setup->data);
    scope(directory_close) DIR *dir = opendir(links);

    for (const char *name; (name = directory_read(dir, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", links, name);

        if (!has_entry(path, "PG_"))
            return true;
    }
    return false;
}

/* ---- the end */

static const char *control_value(const char *control, const char *label)
{
    const char *found = strstr(control, label);

    return found ? found + strlen(label) : "";
}

/* The control file's layout changes with the version, so PostgreSQL's program reads it. That warns
 * of a wrong checksum, and still succeeds. */
struct member_log log_measure(const struct setup *setup)
{
    struct member_log log = {.has_data = volume_has_data(setup), .repair = volume_repair(setup)};
    scope(text_free) char *dir = wal_dir(setup), *control = NULL;
    uint64_t checkpoint;
    struct wal_end end;
    int r;

    if (log.has_data)
        control = tool_output(setup, (const char *[]){"pg_controldata", setup->data, NULL});
    if (!control || strstr(control, "WARNING"))
        return log;
    log.lacks_tablespace = lacks_tablespace(setup);
    log.system = number_prefix(control_value(control, "Database system identifier:"));
    log.control_timeline = MAX(number_prefix(control_value(control, "'s TimeLineID:")),
                               number_prefix(control_value(control, "'s timeline:")));
    log.redo = wal_parse_lsn(control_value(control, "REDO location:"));
    log.segment_bytes = number_prefix(control_value(control, "Bytes per WAL segment:"));
    checkpoint = wal_parse_lsn(control_value(control, "Latest checkpoint location:"));
    if (log.system == 0 || log.segment_bytes == 0 || checkpoint == 0)
        return log;
    r = wal_find_end(dir, log.segment_bytes, log.control_timeline, &end);
    if (r < 0) {
        note("cannot read %s: %s", dir, strerror(-r));
        return log;
    }
    /* A log that ends before its last checkpoint has lost records, unless it is being repaired. */
    if (log.repair != MEMBER_IS_WHOLE ||
        (end.timeline >= log.control_timeline && end.lsn >= checkpoint)) {
        log.timeline = end.timeline;
        log.lsn = end.lsn;
    }
    return log;
}

/* ---- timelines */

static bool visit_timelines_above(const struct setup *setup, uint64_t timeline, bool deletes)
{
    scope(text_free) char *path = wal_dir(setup);
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);
    bool has_found = false;

    for (const char *name; (name = directory_read(dir, &r));) {
        if (wal_timeline_of(name) <= timeline)
            continue;
        has_found = true;
        if (deletes)
            require(unlinkat(dirfd(dir), name, 0), "remove", name);
    }
    require(r, "list", path);
    if (deletes)
        require(directory_sync(path), "sync", path);
    return has_found;
}

bool log_has_timelines_above(const struct setup *setup, uint64_t timeline)
{
    return visit_timelines_above(setup, timeline, false);
}

void log_drop_timelines_above(const struct setup *setup, uint64_t timeline)
{
    visit_timelines_above(setup, timeline, true);
}

void log_write_histories(const struct setup *setup, uint64_t from, uint64_t to, const char *history)
{
    scope(text_free) char *dir = wal_dir(setup);

    for (uint64_t timeline = to; timeline > from; timeline--) {
        const size_t len = timeline == to ? strlen(history) : wal_history_len(history, timeline);
        scope(text_free) char *text = mem_format("%.*s", (int)len, history);
        char name[WAL_NAME_SIZE];

        wal_history_name(timeline, name);
        volume_store(dir, name, text);
    }
}
