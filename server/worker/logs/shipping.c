#include "server/worker/logs/shipping.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/log_ids.h"
#include "server/model/task/service_connect.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/directory.h"

static char *records_dir(const char *dir)
{
    return mem_format("%s/shipping", dir);
}

static void add_output(Supervise__Shipping *shipping, const char *container, const char *begins,
                       bool errors)
{
    Supervise__ShippedOutput *output = mem_new(Supervise__ShippedOutput);

    supervise__shipped_output__init(output);
    output->container = mem_string(container);
    output->errors = errors;
    output->begins = mem_string(begins);
    output->source = log_id_source(shipping->task_id, container, errors);
    shipping->outputs =
        mem_resize(shipping->outputs, shipping->n_outputs + 1, sizeof *shipping->outputs);
    shipping->outputs[shipping->n_outputs++] = output;
}

/* Takes ownership of `shipping`. */
static int create_record(const char *dir, Supervise__Shipping *shipping)
{
    scope(text_free) char *records = records_dir(dir);
    int r = 0;

    if (shipping->n_outputs > 0 && mkdir(records, 0755) < 0 && errno != EEXIST)
        r = err_new(-errno);
    if (shipping->n_outputs > 0 && r == 0)
        r = shipping_write(dir, shipping);
    supervise__shipping__free_unpacked(shipping, NULL);
    return err_up(r);
}

int shipping_begin(const char *task_path, const Supervise__Spec *spec)
{
    scope(text_free) char *dir = mem_format("%s/../..", task_path);
    Supervise__Shipping *shipping = mem_new(Supervise__Shipping);

    supervise__shipping__init(shipping);
    shipping->task_id = mem_string(spec->task_id);
    for (size_t i = 0; i < spec->n_containers; i++)
        if (spec->containers[i]->log &&
            spec->containers[i]->log->driver == SUPERVISE__LOG_DRIVER__SHIPPED) {
            add_output(shipping, spec->containers[i]->name, spec->containers[i]->log->begins,
                       false);
            add_output(shipping, spec->containers[i]->name, spec->containers[i]->log->begins, true);
        }
    if (spec->proxy_log && spec->proxy_log->driver == SUPERVISE__LOG_DRIVER__SHIPPED)
        add_output(shipping, CONNECT_PROXY, spec->proxy_log->begins, true);
    return err_up(create_record(dir, shipping));
}

int shipping_begin_access_log(const char *dir, const char *id, const char *load_balancer,
                              const char *output)
{
    Supervise__Shipping *shipping = mem_new(Supervise__Shipping);

    supervise__shipping__init(shipping);
    shipping->task_id = mem_string(id);
    shipping->load_balancer = mem_string(load_balancer);
    add_output(shipping, output, "", false);
    return err_up(create_record(dir, shipping));
}

int shipping_read(const char *dir, const char *task_id, Supervise__Shipping **out)
{
    scope(text_free) char *records = records_dir(dir);

    return message_file_read(records, task_id, &supervise__shipping__descriptor,
                             (ProtobufCMessage **)out);
}

int shipping_write(const char *dir, const Supervise__Shipping *shipping)
{
    scope(text_free) char *records = records_dir(dir);

    return err_up(message_file_write(records, shipping->task_id, &shipping->base));
}

void shipping_end(const char *dir, const char *task_id)
{
    scope(text_free) char *path = mem_format("%s/shipping/%s", dir, task_id);

    unlink(path);
}

uint64_t shipping_position(const char *dir, const char *task_id, const char *container, bool errors)
{
    Supervise__Shipping *shipping;
    uint64_t position = UINT64_MAX;

    if (shipping_read(dir, task_id, &shipping) != 0)
        return position;
    for (size_t i = 0; i < shipping->n_outputs; i++)
        if (!shipping->outputs[i]->errors == !errors &&
            strcmp(shipping->outputs[i]->container, container) == 0)
            position = shipping->outputs[i]->position;
    supervise__shipping__free_unpacked(shipping, NULL);
    return position;
}

bool shipping_is_pending(const char *dir, const char *task_id)
{
    scope(text_free) char *path = mem_format("%s/shipping/%s", dir, task_id);

    return access(path, F_OK) == 0;
}

void shipping_each(const char *dir, void (*each)(void *context, const char *task_id), void *context)
{
    scope(text_free) char *path = records_dir(dir);
    scope(directory_close) DIR *stream = opendir(path);

    for (const char *entry; (entry = directory_read(stream, NULL));)
        if (id_is_valid(entry))
            each(context, entry);
}
