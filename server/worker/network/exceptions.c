#include "server/worker/network/exceptions.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/file.h"

enum { LIST_BYTES = 128 };

bool exceptions_are_valid(const char *list)
{
    static const char *const names[] = {EXCEPTION_FURTHER_ADDRESSES, EXCEPTION_NFS,
                                        EXCEPTION_ROUTING, NULL};
    scope(text_free) char *copy = mem_string(list);
    char *rest = copy;

    for (const char *name; (name = strsep(&rest, ","));)
        if (!text_in_list(name, names))
            return text_equals(list, "none");
    return strlen(list) < LIST_BYTES;
}

/* No name is part of another. */
bool exceptions_list_has(const char *list, const char *exception)
{
    return strstr(list, exception) != NULL;
}

int exceptions_save(const char *dir, const char *list)
{
    scope(text_free) char *path = mem_format("%s/" EXCEPTIONS_SETTING, dir);

    if (!text_equals(list, "none"))
        return err_up(file_replace(path, text_bytes(list), 0600, FILE_NO_SYNC));
    return unlink(path) < 0 && errno != ENOENT ? err_new(-errno) : 0;
}

bool exceptions_have(const char *dir, const char *exception)
{
    scope(text_free) char *path = mem_format("%s/" EXCEPTIONS_SETTING, dir);
    char list[LIST_BYTES];

    return file_read_text(path, list, sizeof list) > 0 && exceptions_list_has(list, exception);
}
