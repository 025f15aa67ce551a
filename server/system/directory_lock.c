#include "server/system/directory_lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

bool directory_has(const char *path, const char *name)
{
    char *full_path = mem_format("%s/%s", path, name);
    bool has = access(full_path, F_OK) == 0;

    free(full_path);
    return has;
}

/* Return the pid from /proc/locks, or 0. Lines look like "1: FLOCK  ADVISORY  WRITE 4711 fe:01:1234
 * 0 EOF". */
static int find_holder(FILE *locks, unsigned long long inode)
{
    char line[256];

    while (fgets(line, sizeof line, locks)) {
        unsigned long long locked;
        int pid;

        if (sscanf(line, "%*s FLOCK %*s WRITE %d %*x:%*x:%llu", &pid, &locked) == 2 &&
            locked == inode)
            return pid;
    }
    return 0;
}

char *directory_lock_holder(const char *path)
{
    scope(file_fclose) FILE *locks = fopen("/proc/locks", "re");
    struct stat st;
    char name[32];
    int pid = 0;

    if (locks && stat(path, &st) == 0)
        pid = find_holder(locks, st.st_ino);
    if (pid <= 0)
        return mem_string("another process");
    procfs_read_text(pid, "comm", name, sizeof name);
    name[strcspn(name, "\n")] = '\0';
    return mem_format("process %d (%s)", pid, name);
}
