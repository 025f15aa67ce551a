#include "server/worker/network/names/aws_names.h"

#include <fcntl.h>
#include <strings.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/aws_hosts.h"
#include "server/system/directory_lock.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

#define WITHOUT_AWS "without-aws"

static bool asks_for_aws(const Supervise__Container *container)
{
    for (size_t i = 0; i < container->n_environment; i++)
        if (strcasecmp(container->environment[i], "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true") == 0)
            return true;
    return false;
}

int aws_names_forbid(const char *task_dir, const Supervise__Spec *spec)
{
    scope(text_free) char *path = mem_format("%s/" WITHOUT_AWS, task_dir);

    for (size_t i = 0; i < spec->n_containers; i++)
        if (asks_for_aws(spec->containers[i]))
            return 0;
    return err_up(file_write(path, O_CREAT, 0600, text_bytes("")));
}

bool aws_names_is_forbidden(const char *dir, const struct name_request *request)
{
    scope(buffer_fini) struct buffer host = {0};
    scope(text_free) char *task_dir = NULL;

    for (const uint8_t *label = request->query.name; *label; label += 1 + *label)
        buffer_append_format(&host, "%.*s.", *label, (const char *)label + 1);
    if (!aws_host_is_api(buffer_text(&host)))
        return false;
    task_dir = task_dir_path(dir, request->task_id);
    return directory_has(task_dir, WITHOUT_AWS);
}
