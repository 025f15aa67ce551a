#include "server/manager/removal.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/encryption/encryption.h"
#include "server/encryption/key_folder.h"
#include "server/manager/certificates/credentials.h"
#include "server/system/log.h"
#include "storage/files/file.h"

#define MARK "manager.removed" /* Holds the manager's id. */

static void log_failure(const char *part, int r)
{
    if (r < 0)
        log_error("manager.erase_failed part=%s error=\"%s\"", part, strerror(-r));
}

static void erase(const char *dir, uint64_t id)
{
    scope(text_free) char *state = mem_format("%s/state", dir);
    scope(text_free) char *recovery = key_folder_recovery_name(id);

    log_failure("key", encryption_erase(dir));
    log_failure("recovery-key", key_folder_erase(dir, KEY_FOLDER_MACHINE, recovery));
    credentials_remove_keys(dir);
    log_failure("state", env_remove(state));
}

void manager_removal_erase(const char *dir, uint64_t id)
{
    scope(text_free) char *mark = mem_format("%s/" MARK, dir);
    int r = file_replace(mark, (struct bytes){&id, sizeof id}, 0600, FILE_FSYNC);

    log_failure("mark", r);
    if (r == 0)
        erase(dir, id);
}

bool manager_removal_resume(const char *dir)
{
    scope(text_free) char *mark = mem_format("%s/" MARK, dir);
    uint64_t id = 0;

    if (file_read_into(mark, &id, sizeof id) < 0)
        return false;
    erase(dir, id);
    log_error("manager.removed help=\"this manager was removed from the cluster; to join again, "
              "give it an empty directory\"");
    return true;
}
