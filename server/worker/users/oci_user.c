#include "server/worker/users/oci_user.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/model/task/docker_labels.h"
#include "server/worker/images/image_view.h"
#include "server/worker/supervisor/root.h"
#include "storage/files/file.h"

enum { USER_FILE_MAX_BYTES = 4 << 20 };

/* Return a copy in memory of a regular file of limited size, or NULL. A running container can make
 * the name lead to a device, or make the file grow. The files of /proc have size 0. */
static FILE *open_in(const char *root, const char *name)
{
    scope(file_close) int handle = root_open(root, name, O_PATH);
    scope(text_free) char *checked = mem_format("/proc/self/fd/%d", handle);
    scope(buffer_fini) struct buffer text = {0};
    struct stat st;
    FILE *file;

    if (handle < 0 || fstat(handle, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size == 0 ||
        file_read(checked, USER_FILE_MAX_BYTES, &text) < 0 || text.len == 0)
        return NULL;
    file = fmemopen(NULL, text.len + 1, "w+");
    mem_must_have(file);
    fwrite(text.base, 1, text.len, file);
    rewind(file);
    return file;
}

static bool parse_id(const char *text, uint32_t *out)
{
    return number_parse_u32(text, 0, UINT32_MAX - 1, out);
}

static void add_group(struct oci_user *user, uint32_t gid)
{
    user->groups = mem_resize(user->groups, user->group_count + 1, sizeof gid);
    user->groups[user->group_count++] = gid;
}

/* Add the groups that list the user as a member. */
static void add_memberships(const char *root, const char *name, struct oci_user *user)
{
    scope(file_fclose) FILE *file = open_in(root, "etc/group");
    struct group *group;

    while (file && (group = fgetgrent(file)))
        for (char **member = group->gr_mem; *member; member++)
            if (!strcmp(*member, name) && group->gr_gid != user->gid)
                add_group(user, group->gr_gid);
}

/* Look up a name or a number. An unknown number is accepted and gets root's group, as in Docker. */
static bool find_user(const char *root, const char *text, struct oci_user *out)
{
    scope(file_fclose) FILE *file = open_in(root, "etc/passwd");
    bool number = parse_id(text, &out->uid);
    struct passwd *entry;

    while (file && (entry = fgetpwent(file))) {
        if (number ? entry->pw_uid != out->uid : strcmp(entry->pw_name, text) != 0)
            continue;
        out->uid = entry->pw_uid;
        out->gid = entry->pw_gid;
        out->home = mem_string(entry->pw_dir && *entry->pw_dir ? entry->pw_dir : "/");
        add_memberships(root, entry->pw_name, out);
        return true;
    }
    out->home = mem_string("/");
    return number;
}

static bool find_group(const char *root, const char *text, uint32_t *out)
{
    scope(file_fclose) FILE *file = open_in(root, "etc/group");
    struct group *group;

    if (parse_id(text, out))
        return true;
    while (file && (group = fgetgrent(file)))
        if (!strcmp(group->gr_name, text))
            return *out = group->gr_gid, true;
    return false;
}

char *oci_user_find(const char *root, const char *text, struct oci_user *out)
{
    scope(text_free) char *name = mem_string(text);
    char *group = strchr(name, ':');
    struct oci_user user = {0};

    if (group)
        *group++ = '\0';
    if (group && !*group)
        group = NULL;
    if (!find_user(root, *name ? name : "0", &user) ||
        (group && !find_group(root, group, &user.gid))) {
        oci_user_fini(&user);
        return mem_format("user %s: the image has no such user or group", text);
    }
    if (group) /* As in Docker, an explicit group replaces all others. */
        user.group_count = 0;
    *out = user;
    return NULL;
}

char *oci_user_add_groups(const char *root, const char *list, struct oci_user *user)
{
    scope(text_free) char *copy = mem_string(list);
    char *rest = NULL;
    uint32_t gid;

    for (char *name = strtok_r(copy, ",", &rest); name; name = strtok_r(NULL, ",", &rest)) {
        if (!find_group(root, name, &gid))
            return mem_format("group %s: the image has no such group", name);
        add_group(user, gid);
    }
    return NULL;
}

char *oci_user_of(const Supervise__Container *container, struct oci_user *out)
{
    const char *requested = container->definition->user;
    const char *groups = docker_label(container->definition, GROUP_ADD_LABEL);
    scope(file_close) int files = image_view_open(container->image);
    scope(text_free) char *root = mem_format("/proc/self/fd/%d", files);
    char *problem;

    if (files < 0)
        return mem_format("cannot open the image's files: %s", strerror(-files));
    problem =
        oci_user_find(root, requested && *requested ? requested : container->image->user, out);
    if (!problem && groups)
        problem = oci_user_add_groups(root, groups, out);
    if (problem)
        oci_user_fini(out);
    return problem;
}

void oci_user_fini(struct oci_user *user)
{
    free(user->groups);
    free(user->home);
    *user = (struct oci_user){0};
}
