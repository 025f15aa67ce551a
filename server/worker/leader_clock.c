#include "server/worker/leader_clock.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

/* It has the leader's time at this machine's boot, a space, and the boot's id. */
#define NOTE_PATH "%s/leader-clock"

enum { DRIFT_MS = 1000, NOTE_SIZE = 32 + PROCFS_BOOT_ID_SIZE };

static uint64_t distance(uint64_t a, uint64_t b)
{
    return MAX(a, b) - MIN(a, b);
}

/* Return the leader's current time according to the note, or 0 if there is none of this boot. */
static uint64_t noted_ms(const char *dir)
{
    scope(text_free) char *path = mem_format(NOTE_PATH, dir);
    char note[NOTE_SIZE], boot_id[PROCFS_BOOT_ID_SIZE];
    uint64_t boot_ms;
    const char *rest;

    file_read_text(path, note, sizeof note);
    procfs_read_boot_id(boot_id);
    rest = number_scan(note, 1, INT64_MAX, &boot_ms);
    if (!rest || *rest != ' ' || strcmp(rest + 1, boot_id) != 0)
        return 0;
    return boot_ms + clock_read_ms(CLOCK_BOOTTIME);
}

void leader_clock_note(const char *dir, uint64_t leader_ms)
{
    scope(text_free) char *path = mem_format(NOTE_PATH, dir), *note = NULL;
    char boot_id[PROCFS_BOOT_ID_SIZE];

    if (distance(noted_ms(dir), leader_ms) <= DRIFT_MS)
        return;
    procfs_read_boot_id(boot_id);
    note = mem_format("%" PRIu64 " %s", leader_ms - clock_read_ms(CLOCK_BOOTTIME), boot_id);
    (void)file_replace(path, text_bytes(note), 0600, FILE_NO_SYNC);
}

uint64_t leader_clock_ms(const char *dir)
{
    const uint64_t leader_ms = noted_ms(dir), own_ms = clock_wall_ms();

    return leader_ms && distance(leader_ms, own_ms) > LEADER_CLOCK_SKEW_MS ? leader_ms : own_ms;
}
