#include "server/manager/features/backups/backup_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/text.h"

#define TIME_FORM "00000000T000000Z"

/* A manager's name may be too long for a file name. */
enum { MANAGER_CHARS = 64 };

char *backup_name(const char *cluster, const char *manager, uint64_t made_ms)
{
    time_t made_s = (time_t)(made_ms / 1000);
    char time[32];
    struct tm utc;

    strftime(time, sizeof time, "%Y%m%dT%H%M%SZ", gmtime_r(&made_s, &utc));
    return mem_format("cais-%s-%s%s%.*s.backup", cluster, time, *manager ? "-" : "", MANAGER_CHARS,
                      manager);
}

uint64_t backup_name_time_ms(const char *cluster, const char *name)
{
    struct tm utc = {0};

    if (!strptime(name + strlen("cais--") + strlen(cluster), "%Y%m%dT%H%M%SZ", &utc))
        return 0;
    return (uint64_t)timegm(&utc) * 1000;
}

/* Each of these advances *at past what it expects, or returns false. */

static bool skip_text(const char **at, const char *text)
{
    if (!text_starts_with(*at, text))
        return false;
    *at += strlen(text);
    return true;
}

static bool skip_time(const char **at)
{
    for (const char *form = TIME_FORM; *form; form++, (*at)++)
        if (*form == '0' ? !isdigit((unsigned char)**at) : **at != *form)
            return false;
    return true;
}

static bool skip_manager(const char **at, const char *manager)
{
    const char *name = *at + 1;
    size_t len = 0;

    if (text_equals(manager, BACKUP_INTERIM))
        return true;
    if (!skip_text(at, "-"))
        return false;
    while (isalnum((unsigned char)name[len]) || name[len] == '-' || name[len] == '_')
        len++;
    *at += len;
    if (!manager)
        return len > 0 && len <= MANAGER_CHARS;
    return len == strnlen(manager, MANAGER_CHARS) && memcmp(name, manager, len) == 0;
}

static void add(struct name_list *list, const char *name)
{
    list->names = mem_resize(list->names, list->count + 1, sizeof *list->names);
    list->names[list->count++] = mem_string(name);
}

void backup_names_add(struct backup_names *names, const char *name)
{
    const char *at = name;

    if (!skip_text(&at, "cais-") || !skip_text(&at, names->cluster) || !skip_text(&at, "-") ||
        !skip_time(&at) || !skip_manager(&at, names->manager) || !skip_text(&at, ".backup"))
        return;
    if (!*at)
        add(&names->complete, name);
    else if (strcmp(at, BACKUP_DRAFT) == 0)
        add(&names->drafts, name);
}

void name_list_drop(struct name_list *list, size_t index)
{
    free(list->names[index]);
    list->names[index] = list->names[--list->count];
}

static void name_list_fini(struct name_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->names[i]);
    free(list->names);
    *list = (struct name_list){0};
}

void backup_names_fini(struct backup_names *names)
{
    name_list_fini(&names->complete);
    name_list_fini(&names->drafts);
}

static int by_rank(const void *one, const void *other, void *newest)
{
    const char *a = *(char *const *)one, *b = *(char *const *)other;
    int first = (strcmp(b, newest) == 0) - (strcmp(a, newest) == 0);

    return first != 0 ? first : strcmp(b, a);
}

bool backup_names_rank(struct backup_names *names, const char *newest)
{
    struct name_list *whole = &names->complete;

    if (whole->count == 0)
        return false;
    qsort_r(whole->names, whole->count, sizeof *whole->names, by_rank, (void *)(uintptr_t)newest);
    return strcmp(whole->names[0], newest) == 0;
}
