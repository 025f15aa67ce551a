#include "server/worker/supervisor/control.h"

#include <signal.h>
#include <string.h>
#include <sys/param.h>

#include "proto/ask.pb-c.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/attach.h"
#include "server/model/task/docker_labels.h"
#include "server/net/local.h"
#include "server/worker/supervisor/container.h"
#include "server/worker/supervisor/stop_signal.h"
#include "storage/files/file.h"

enum { ATTACH_TIMEOUT_MS = 60000, REQUEST_BYTES = 1024, STOP_TIMEOUT_MAX_S = UINT32_MAX / 1000 };

void control_init(struct control *control)
{
    *control = (struct control){.streams = {-1, -1, -1}, .completion = -1};
}

void control_complete(struct control *control, const char *problem)
{
    if (problem && control->completion >= 0)
        (void)file_write_all(control->completion,
                             text_bytes(problem)); /* The client may be gone. */
    for (int i = 0; i < 3; i++)
        file_close(control->streams[i]);
    file_close(control->completion);
    control_init(control);
}

bool control_needs_client(const Supervise__Container *spec)
{
    return spec->image && docker_label(spec->definition, ATTACH_LABEL);
}

bool control_awaits_client(struct container *container, uint64_t now_ms)
{
    struct control *control = &container->control;

    if (!control_needs_client(container->spec) || control->completion >= 0)
        return false;
    if (!control->attach_by_ms) {
        control->attach_by_ms = now_ms + ATTACH_TIMEOUT_MS;
        message_set_text(&container->report->reason, mem_string(ATTACH_REASON));
    } else if (now_ms >= control->attach_by_ms) {
        container_fail(container, mem_string("no client has attached within a minute"));
    }
    return true;
}

/* ---- requests. Each returns NULL or why it is refused, and sets the `files` that it keeps to -1.
 */

static const char *attach(struct container *container, int files[LOCAL_FILES_MAX])
{
    struct control *control = &container->control;

    if (!control->attach_by_ms || !container_is_waiting(container) || files[3] < 0)
        return "the container does not wait for a client";
    *control = (struct control){.completion = files[0], .streams = {files[1], files[2], files[3]}};
    files[0] = files[1] = files[2] = files[3] = -1;
    return NULL;
}

/* The kernel drops a signal that PID 1 does not handle, and the client could never interrupt it.
 * The program's first output may arrive before its pid is known. */
static void forward_signal(struct container *container, int number)
{
    if (!container->main.pid || launch_is_in_progress(&container->main))
        container_stop(container);
    else if (stop_signal_has_effect(container->main.pid, number))
        kill(container->main.pid, number);
    else
        launch_kill(&container->main);
}

static const char *handle(struct container *container, const Ask__Control *request,
                          int files[LOCAL_FILES_MAX])
{
    if (request->attach)
        return attach(container, files);
    if (request->signal > 0 && request->signal < NSIG) {
        forward_signal(container, (int)request->signal);
        return NULL;
    }
    if (request->restart && container->control.completion >= 0)
        return "the container has a client, or is being restarted";
    if (container_is_waiting(container) && container->started_ms) { /* It has crashed. */
        if (request->restart)
            container->start_at_ms = container->restart_delay_ms = 0;
        return NULL;
    }
    if (container->report->state != STATE__TASK_STATE__TASK_RUNNING)
        return "the container is not running";
    if (request->has_stop_timeout)
        container->stop_timeout_ms = MIN(request->stop_timeout_s, STOP_TIMEOUT_MAX_S) * 1000;
    if (request->restart) {
        container->control.completion = files[0];
        container->control.is_restarting = container_stop(container);
        files[0] = -1;
    }
    return NULL;
}

bool control_receive(int socket, struct container *containers, size_t count)
{
    uint8_t packed[REQUEST_BYTES];
    int files[LOCAL_FILES_MAX];
    const ssize_t len = local_receive_files(socket, packed, sizeof packed, files);
    Ask__Control *request = len < 0 ? NULL : ask__control__unpack(&unpacking, (size_t)len, packed);
    const char *refusal = "the task has no such container";

    for (size_t i = 0; request && files[0] >= 0 && i < count; i++)
        if (strcmp(containers[i].spec->name, request->container) == 0)
            refusal = handle(&containers[i], request, files);
    control_complete(
        &(struct control){.completion = files[0], .streams = {files[1], files[2], files[3]}},
        refusal);
    if (request)
        ask__control__free_unpacked(request, NULL);
    return len >= 0;
}
