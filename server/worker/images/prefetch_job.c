#include "server/worker/images/prefetch_job.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/plain_task.h"
#include "server/worker/spec/secrets.h"
#include "storage/files/file.h"

enum { MESSAGE_MAX_BYTES = 8 << 20 };

static int write_message(int fd, const ProtobufCMessage *message)
{
    scope(buffer_fini) struct buffer packed = {0};

    protobuf_c_message_pack(message,
                            buffer_extend(&packed, protobuf_c_message_get_packed_size(message)));
    if (ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0)
        return err_new(-errno);
    return err_up(file_write_all(fd, (struct bytes){packed.base, packed.len}));
}

/* Return NULL if the file has no such message. */
static void *read_message(int fd, const ProtobufCMessageDescriptor *type)
{
    scope(buffer_fini) struct buffer packed = {0};

    if (lseek(fd, 0, SEEK_SET) < 0 || file_read_fd(fd, MESSAGE_MAX_BYTES, &packed) < 0)
        return NULL;
    return protobuf_c_message_unpack(type, &unpacking, packed.len, packed.base);
}

/* ---- in the agent */

void prefetch_job_start(struct prefetch_job *job, const Prefetch__Job *message)
{
    static const char *const argv[] = {"cais", PREFETCH_COMMAND, NULL};
    const struct spawn_fd input = {memfd_create("prefetch", MFD_CLOEXEC), STDIN_FILENO};
    const struct spawn spawn = {.path = SPAWN_SELF,
                                .argv = argv,
                                .fds = &input,
                                .fd_count = 1,
                                .group = SPAWN_NEW_GROUP,
                                .is_isolated = true};

    *job = (struct prefetch_job){.fd = input.from};
    job->error = job->fd < 0 ? -errno : write_message(job->fd, &message->base);
    if (job->error == 0)
        job->error = spawn_start(&spawn, &job->pid);
}

Prefetch__Result *prefetch_job_poll(struct prefetch_job *job)
{
    Prefetch__Result *result = NULL;
    int status = -1;

    if (job->error == 0 && waitpid(job->pid, &status, WNOHANG) == 0)
        return NULL;
    if (status == 0)
        result = read_message(job->fd, &prefetch__result__descriptor);
    file_close(job->fd);
    if (result)
        return result;
    result = (Prefetch__Result *)message_new(&prefetch__result__descriptor);
    result->problem = job->error ? mem_format("cannot start a process: %s", strerror(-job->error))
                                 : mem_string("the process that pulls was killed, or crashed");
    return result;
}

void prefetch_job_kill(struct prefetch_job *job)
{
    if (job->error == 0)
        kill(-job->pid, SIGKILL);
    file_close(job->fd);
}

/* ---- in the process */

/* A bare word that no container has resolved is a plain process's. Local files need no registry. */
static bool is_in_registry(const Prefetch__Image *image)
{
    scope(image_reference_fini) struct image_reference reference = {0};

    return (*image->digest || task_names_image(image->reference)) &&
           image_reference_parse(image->reference, &reference) && reference.host;
}

static void add_stored(Prefetch__Result *result, const Oci__Image *image)
{
    Prefetch__Stored *stored = (Prefetch__Stored *)message_new(&prefetch__stored__descriptor);

    stored->digest = mem_string(image->digest);
    stored->size_bytes = image->size;
    result->images = mem_grow(result->images, result->n_images, sizeof stored);
    result->images[result->n_images++] = stored;
}

/* Return NULL, or an error message that the caller frees. */
static char *pull(const Prefetch__Job *job, const Prefetch__Image *wanted, struct image_room *room,
                  Prefetch__Result *result)
{
    const Prefetch__Order *order = job->order;
    const struct secret_sources sources = {*job->secrets_dir ? job->secrets_dir : NULL,
                                           {order->secrets, order->n_secrets},
                                           *order->execution_role ? order->execution_role : NULL};
    scope(image_login_fini) struct image_login login = {0};
    scope(image_free) Oci__Image *image = NULL;
    char *problem = secret_image_login(&sources, wanted->reference,
                                       *wanted->credentials ? wanted->credentials : NULL,
                                       *job->api ? job->api : NULL, &login);
    const struct image_request request = {.reference = wanted->reference,
                                          .digest = wanted->digest,
                                          .username = login.username,
                                          .password = login.password,
                                          .identity = login.identity,
                                          .through = login.address,
                                          .room = room};

    if (!problem && image_acquire(job->dir, &request, &image, &problem) == 0) {
        add_stored(result, image);
        room->budget_bytes -= MIN(image->size, room->budget_bytes);
    }
    return problem;
}

/* Images that are no longer wanted stay for a rollback, in the room that the others leave. They all
 * go if an image has just proved too large, because the disk may be what limits it. */
static void trim(const Prefetch__Job *job, const Prefetch__Result *result,
                 const struct image_room *room)
{
    size_t count = job->n_kept + result->n_images;
    char **kept = mem_new_array(char *, count);
    int r;

    for (size_t i = 0; i < count; i++)
        kept[i] = i < job->n_kept ? job->kept[i] : result->images[i - job->n_kept]->digest;
    r = image_trim_ahead(job->dir, kept, count,
                         room->refused_bytes == job->refused_bytes ? room->budget_bytes : 0);
    if (r < 0)
        log_error("images.tidy_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    free(kept);
}

static void pull_all(const Prefetch__Job *job, Prefetch__Result *result)
{
    struct image_room room = {job->room_bytes, job->refused_bytes};
    scope(text_free) char *problem = NULL;

    for (size_t i = 0; i < job->order->n_images && !problem; i++) {
        const Prefetch__Image *image = job->order->images[i];

        problem = is_in_registry(image) ? pull(job, image, &room, result) : NULL;
        if (problem)
            result->problem = mem_format("%s: %s", image->reference, problem);
    }
    result->refused_bytes = problem ? room.refused_bytes : 0;
    trim(job, result, &room);
}

int prefetch_job_main(int argc, char **argv)
{
    scope(message_free) ProtobufCMessage *input =
        argc == 1 ? read_message(STDIN_FILENO, &prefetch__job__descriptor) : NULL;
    scope(message_free) ProtobufCMessage *result = message_new(&prefetch__result__descriptor);
    const Prefetch__Job *job = (const Prefetch__Job *)input;

    (void)argv;
    if (!job || !job->order) {
        fputs("cais " PREFETCH_COMMAND ": this command is for a worker's internal use\n", stderr);
        return EXIT_FAILURE;
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    log_setup(PREFETCH_COMMAND, LOG_INFO);
    pull_all(job, (Prefetch__Result *)result);
    return write_message(STDIN_FILENO, result) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
