#include "server/encryption/own_key.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/encryption/key_folder.h"
#include "server/system/directory_lock.h"
#include "server/system/disk_secret.h"
#include "server/system/random_bytes.h"
#include "storage/files/file.h"

#define NAME_FILE "key-name"
#define PREFIX    "disk-"

enum { ID_BYTES = 8, NAME_BYTES = sizeof PREFIX + (size_t)2 * ID_BYTES };

/* Return false if the file is missing or damaged. */
static bool read_name(const char *dir, char out[NAME_BYTES])
{
    scope(text_free) char *path = mem_format("%s/" NAME_FILE, dir);
    uint8_t id[ID_BYTES];

    return file_read_text(path, out, NAME_BYTES) == NAME_BYTES - 1 &&
           text_starts_with(out, PREFIX) && hex_get(out + strlen(PREFIX), sizeof id, id);
}

bool own_key_exists(const char *dir)
{
    return directory_has(dir, NAME_FILE);
}

bool own_key_is_inside(const char *dir)
{
    char name[NAME_BYTES];

    return read_name(dir, name) && key_folder_find(dir, name) == KEY_FOLDER_INSIDE;
}

int own_key_generate(struct buffer *out)
{
    char *secret = (char *)buffer_extend(out, GENERATED_SECRET_CHARS + 1);

    out->len--; /* The NUL. */
    return err_up(generated_secret_create(random_bytes, secret));
}

int own_key_save(const char *dir, bool is_set_up, struct bytes secret)
{
    scope(text_free) char *path = mem_format("%s/" NAME_FILE, dir);
    char name[NAME_BYTES];
    uint8_t id[ID_BYTES];
    int r = random_bytes(id, sizeof id);

    if (r < 0)
        return err_up(r);
    hex_put(id, sizeof id, stpcpy(name, PREFIX));
    r = key_folder_write(dir, is_set_up, name, secret);
    return err_up(r < 0 ? r : file_replace(path, text_bytes(name), 0600, FILE_FSYNC));
}

int own_key_adopt(const char *dir, struct bytes secret)
{
    char name[NAME_BYTES];

    if (!read_name(dir, name))
        return 0;
    /* If that fails, the key still works where it is. */
    if (key_folder_find(dir, name) != KEY_FOLDER_MACHINE)
        (void)key_folder_write(dir, true, name, secret);
    return key_folder_find(dir, name) == KEY_FOLDER_MACHINE
               ? err_up(key_folder_erase(dir, KEY_FOLDER_BESIDE, name))
               : 0;
}

char *own_key_read(const char *dir, struct buffer *out)
{
    scope(text_free) char *machine = key_folder_path(dir, KEY_FOLDER_MACHINE);
    scope(text_free) char *beside = key_folder_path(dir, KEY_FOLDER_BESIDE);
    char name[NAME_BYTES];
    enum key_folder folder;

    if (!read_name(dir, name))
        return mem_format("%s/" NAME_FILE
                          " is damaged or unreadable: it must hold the name of this "
                          "directory's key in %s or %s",
                          dir, machine, beside);
    folder = key_folder_find(dir, name);
    if (folder == KEY_FOLDER_COUNT)
        return mem_format("%s is encrypted, and its key %s is neither in %s nor in %s: put that "
                          "file there, or join again with an empty directory",
                          dir, name, machine, beside);
    return key_folder_read(dir, folder, name, out);
}

char *own_key_open(const char *dir, struct disk_key **out)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    char *problem;
    int r;

    if (!own_key_exists(dir) || !disk_key_exists(dir))
        return NULL;
    problem = own_key_read(dir, &secret);
    if (problem)
        return problem;
    r = disk_key_open(dir, buffer_bytes(&secret), out);
    return r < 0 ? mem_format("%s/disk.key: %s", dir, strerror(-r)) : NULL;
}

int own_key_erase(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/" NAME_FILE, dir);
    char name[NAME_BYTES];
    int r = read_name(dir, name) ? key_folder_erase(dir, KEY_FOLDER_MACHINE, name) : 0;

    if (r < 0)
        return err_up(r);
    return unlink(path) < 0 && errno != ENOENT ? err_new(-errno) : 0;
}
