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
#define OTHER_DNS   "without-aws.other-dns"

static bool asks_for_aws(const Supervise__Container *container)
{
    for (size_t i = 0; i < container->n_environment; i++)
        if (strcasecmp(container->environment[i], "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true") == 0)
            return true;
    return false;
}

static bool uses_other_dns(const Supervise__Spec *spec)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec->definition;

    for (size_t i = 0; i < spec->n_containers; i++)
        if (spec->containers[i]->definition && spec->containers[i]->definition->n_dns_servers > 0)
            return true;
    return !*spec->runtime || (definition && definition->has_network_mode &&
                               definition->network_mode == ECS__NETWORK_MODE__VALUE__host);
}

static int write_mark(const char *task_dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", task_dir, name);

    return err_up(file_write(path, O_CREAT, 0600, text_bytes("")));
}

int aws_names_forbid(const char *task_dir, const Supervise__Spec *spec)
{
    int r;

    for (size_t i = 0; i < spec->n_containers; i++)
        if (asks_for_aws(spec->containers[i]))
            return 0;
    r = write_mark(task_dir, WITHOUT_AWS);
    return err_up(r == 0 && uses_other_dns(spec) ? write_mark(task_dir, OTHER_DNS) : r);
}

bool aws_names_needs_relay(const char *task_dir)
{
    return directory_has(task_dir, OTHER_DNS);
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
