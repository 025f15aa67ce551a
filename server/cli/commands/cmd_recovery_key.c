/* `cais recovery-key`: saves the key that encrypts backups to a file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

/* Write a new file. One that exists may have the key of other backups, and is never replaced. */
static int save(const char *path, const char *key)
{
    scope(text_free) char *line = mem_format("%s\n", key);
    scope(file_close) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : file_write_all(fd, text_bytes(line));

    if (r == 0 && fsync(fd) < 0)
        r = -errno;
    if (r < 0 && fd >= 0)
        unlink(path);
    return r < 0 ? r : directory_sync_parent(path);
}

/* Reading a pipe or a terminal would block. */
static bool has_key(const char *path, const char *key)
{
    struct stat file;
    char text[256];

    return stat(path, &file) == 0 && S_ISREG(file.st_mode) &&
           file_read_text(path, text, sizeof text) > 0 && strstr(text, key);
}

static int export(const char *program, const struct operate *operate)
{
    const char *path = operate->names[0], *key;
    json_auto_t *fetched = operate_request(program, operate, "ExportRecoveryKey", json_object());
    json_auto_t *confirmed = NULL;
    int r;

    if (!fetched)
        return EXIT_FAILED;
    key = reply_text(fetched, "secret");
    if (!key)
        return cli_failed(program, "the manager has sent no key");
    r = save(path, key);
    if (r == -EEXIST && !has_key(path, key))
        return cli_failed(program, "%s: file already exists, and does not have this key", path);
    if (r < 0 && r != -EEXIST)
        return cli_failed(program, "%s: %s", path, strerror(-r));
    confirmed =
        operate_request(program, operate, "ExportRecoveryKey", json_pack("{s:b}", "isSaved", true));
    if (!confirmed)
        return EXIT_FAILED;
    if (operate->json)
        reply_print_and_free(json_pack("{s:o}", "file", reply_string(path)));
    else
        printf("The recovery key is in %s.\nNo backup can be restored without it, so move it away "
               "from the cluster and from its backups.\n",
               path);
    return EXIT_DONE;
}

int recovery_key_main(int argc, char **argv)
{
    struct operate operate = {0};
    int code;

    operate_parse(argc, argv, OPERATE_JSON, "FILE",
                  "Save the key that encrypts the cluster's backups to FILE. Until that is done, "
                  "backups stay on the managers' machines. The key is the same each time.",
                  &operate);
    code = export(argv[0], &operate);
    operate_fini(&operate);
    return code;
}
