/* Test how restic is run. Backups and restores are in tests/e2e/test_volume_jobs.py. */
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/volumes/jobs/backup/restic.h"
#include "server/worker/volumes/jobs/steps.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static const char *why_not(void)
{
    scope(text_free) char *problem = steps_require("restic");

    return problem ? "restic is not installed" : NULL;
}

SUITE(.set_up = scratch_make, .tear_down = scratch_remove, .skip = why_not);

/* Return the URL of a server whose kernel accepts connections, and which never reads them. */
static char *listen_silently(void)
{
    struct sockaddr_in address = {AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    ck_assert_int_eq(bind(fd, (void *)&address, sizeof address), 0);
    ck_assert_int_eq(listen(fd, 8), 0);
    ck_assert_int_eq(getsockname(fd, (void *)&address, &(socklen_t){sizeof address}), 0);
    return mem_format("rest:http://127.0.0.1:%d/", ntohs(address.sin_port));
}

TEST(a_server_that_accepts_and_never_responds_fails_the_run)
{
    Operator__VolumeBackupPlan plan = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    Volume__StepStart start = VOLUME__STEP_START__INIT;
    Volume__Order order = VOLUME__ORDER__INIT;
    const struct step step = {&order, &start, scratch, .job_path = scratch, .lock_fd = -1};
    scope(text_free) char *url = listen_silently();
    scope(restic_fini) struct restic restic = {0};
    int agent[2];

    /* A step counts as cancelled when its standard input is closed. */
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, agent), 0);
    ck_assert_int_eq(dup2(agent[0], STDIN_FILENO), STDIN_FILENO);
    start.dir = scratch;
    plan.repository = url;
    order.plan = &plan;
    order.secret_value = "password";
    ck_assert_ptr_null(restic_init(&restic, &step));
    restic.stall_ms = 1000;
    ck_assert_int_eq(RESTIC_RUN(&restic, "cat", "config"), RESTIC_FAILED);
    ck_assert_ptr_nonnull(strstr(restic.problem, "has made no progress for 1 s"));
}
