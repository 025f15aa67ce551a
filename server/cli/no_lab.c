#include "server/cli/no_lab.h"

#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/logs/task_files.h"
#include "server/net/local.h"
#include "server/system/shell_word.h"

char *no_lab_message(const char *dir)
{
    scope(text_free) char *usual = task_files_lab_dir();
    scope(buffer_fini) struct buffer word = {0};

    if (!dir || text_equals(usual, dir))
        return mem_string("no lab is running; `cais lab up` starts one");
    shell_append_word(&word, dir);
    return mem_format("no lab is running in %s; `cais lab up --dir %s` starts one", dir,
                      buffer_text(&word));
}

bool lab_is_running_in(const char *dir)
{
    int fd;

    if (local_dial(dir, "control.sock", &fd) < 0)
        return false;
    close(fd);
    return true;
}
