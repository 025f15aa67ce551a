#include "server/cli/find_manager.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/logs/task_files.h"
#include "server/net/local.h"
#include "server/system/procfs.h"
#include "server/system/settings.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

struct flag find_manager_flag(const char **dir)
{
    return (struct flag){"dir", "DIR",
                         "A local manager's directory, or one that contains several, "
                         "such as a lab's [" MANAGERS_DIR ", or the lab's]",
                         FLAG_AT(dir), .letter = 'd'};
}

char *find_setting(const char *name, char **out_source)
{
    const struct flag known[] = {
        {.name = name, .value = strcmp(name, "authority") == 0 ? "FILE" : "VALUE"}, {0}};
    /* A file that this user cannot read is not about this user's managers. */
    const char *file = access(SETTINGS_FILE, R_OK) == 0 ? SETTINGS_FILE : "/dev/null";
    scope(text_free) char *variable = settings_variable(name);
    char *nothing[] = {"cais", NULL}, **settings, *found = NULL;
    int count;

    if (settings_arguments(known, file, 1, nothing, &count, &settings) < 0)
        exit(EXIT_USAGE);
    if (count > 1) { /* The last argument, "--name=...", wins. */
        const char *value = strchr(settings[count - 1], '=') + 1;

        found = *value ? mem_string(value) : NULL;
    }
    if (out_source && count > (getenv(variable) ? 2 : 1))
        *out_source = mem_string(settings_source(settings, count, count - 1));
    settings_free(settings);
    return found;
}

char *find_manager_setting(const char *dir)
{
    return dir ? mem_string(dir) : find_setting("dir", NULL);
}

static bool is_listening(const char *dir, const char *socket)
{
    int fd;

    if (local_dial(dir, socket, &fd) < 0)
        return false;
    close(fd);
    return true;
}

/* The kernel still accepts connections for a manager that a lab has paused. */
static bool is_paused(const char *dir, const char *socket)
{
    scope(file_close) int fd = -1;
    struct procfs_stat process;
    struct ucred peer;

    return local_dial(dir, socket, &fd) == 0 &&
           getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}) == 0 &&
           procfs_read_stat(peer.pid, &process) == 0 && process.state == 'T';
}

static char *find_in(const char *dir, const char *socket)
{
    scope(directory_close) DIR *listing = NULL;
    scope(text_free) char *paused = NULL;

    if (is_listening(dir, socket))
        return mem_string(dir);
    listing = opendir(dir);
    for (const char *entry; (entry = directory_read(listing, NULL));) {
        scope(text_free) char *one = mem_format("%s/%s", dir, entry);

        if (*entry == '.' || !is_listening(one, socket))
            continue;
        if (!is_paused(one, socket))
            return steal(one);
        if (!paused)
            paused = steal(one);
    }
    return steal(paused);
}

/* The manager run by this machine's systemd unit may have its directory anywhere. */
static char *find_configured(const char *socket)
{
    scope(text_free) char *dir = settings_value(SETTINGS_MANAGER_FILE, "dir");

    return dir && is_listening(dir, socket) ? steal(dir) : NULL;
}

char *find_manager(const char *dir, const char *socket)
{
    char *lab, *found;

    if (dir)
        return find_in(dir, socket);
    lab = task_files_lab_dir();
    found = lab && getenv("CAIS_LAB_DIR") ? find_in(lab, socket) : NULL;
    if (!found)
        found = find_configured(socket);
    if (!found)
        found = find_in(MANAGERS_DIR, socket);
    if (!found && lab)
        found = find_in(lab, socket);
    free(lab);
    return found;
}
