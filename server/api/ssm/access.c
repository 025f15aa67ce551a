/* Authorization for Parameter Store operations. The resources are the parameters that a request
 * names, or their parent path. */
#include <stdlib.h>
#include <string.h>

#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

int access_parameter(struct access *access, const char *action, const char *name)
{
    const char *path = parameter_path(name);
    scope(text_free) char *whole = mem_string(path ? path : name), *arn = NULL;
    scope(parameter_record_free) State__Parameter *record = NULL;
    size_t len = strlen(whole);
    struct access_need *need;
    int r;

    while (len > 1 && whole[len - 1] == '/')
        whole[--len] = '\0';
    if (path || strncmp(name, "arn:", 4) != 0)
        whole[strcspn(whole, ":")] = '\0'; /* Strip a version or label. */
    arn = parameter_arn(access->settings, whole);
    need = access_action(access, action, access_text(access, "%s", arn));
    r = access_wants_tags(access) ? parameter_find(access->txn, whole, &record) : TABLE_ABSENT;
    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}

int access_parameters(struct access *access)
{
    static const char *const paths[] = {"name", "names", "resource_id"};
    const char *action = access_own_action(access), *const * names;
    int r = 0;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        for (access_values(access, paths[i], &names); *names && r == 0; names++)
            r = access_parameter(access, action, *names);
    return r < 0 || access->needs ? err_up(r) : err_up(access_any(access));
}

/* As in AWS, the resource is the path. It is also evaluated with the tags of each parameter under
 * it, so that this operation cannot bypass a tag-based Deny. */
int access_parameters_by_path(struct access *access)
{
    const Parameters__GetParametersByPathRequest *request = (const void *)access->request;
    scope(scan_fini) struct scan scan = {0};
    size_t len = strlen(request->path);
    const State__Parameter *record;
    const char *arn, *path;
    int r = access_parameter(access, access_own_action(access), request->path);

    if (r < 0 || !access_wants_tags(access))
        return err_up(r);
    while (len > 0 && request->path[len - 1] == '/')
        len--;
    arn = access->last->resource;
    path = access_text(access, "%.*s", (int)len, request->path);
    for (scan = scan_parameters_below(access->txn, path); scan_next(&scan, &record);)
        if (record->n_tags > 0 && parameter_is_below(record->name, path, request->recursive))
            ACCESS_TAGS(access, access_need(access, arn), record);
    return err_up(scan.error);
}
