#include "server/lab/moto/moto.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/not_emulated.h"
#include "server/lab/on_demand.h"
#include "server/system/log.h"
#include "server/system/program_path.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define PROGRAM "moto_server"

struct moto {
    const char *dir, *account;
    char *program;
    struct on_demand *server;
};

const char *moto_problem(void)
{
    scope(text_free) char *program = program_path(PROGRAM);

    return program ? NULL
                   : PROGRAM " is not in PATH. Install the package moto[server] from PyPI, or moto "
                             "from conda-forge";
}

static int write_module(const char *dir, const char *name, const char *text)
{
    scope(text_free) char *path = mem_format("%s/%s.py", dir, name);

    return err_up(file_replace(path, text_bytes(text), 0600, FILE_NO_SYNC));
}

/* Python imports a sitecustomize.py before it runs the program. */
static int write_adapter(const char *lab_dir)
{
    scope(text_free) char *dir = mem_format("%s/moto", lab_dir);
    int r = directory_make(dir);

    if (r == 0)
        r = write_module(dir, "cloudfront", moto_cloudfront_py);
    return err_up(r < 0 ? r : write_module(dir, "sitecustomize", moto_adapter_py));
}

/* The caller frees the result. */
static char *inherited(const char *name)
{
    const char *value = getenv(name);

    return mem_format("%s=%s", name, value ? value : "");
}

static int spawn_moto(const struct moto *moto, pid_t *out_pid)
{
    /* With these, pyenv and `pip install --user` find their Python and its packages. */
    scope(text_free) char *path = inherited("PATH"), *home = inherited("HOME"),
                          *version = inherited("PYENV_VERSION");
    scope(text_free) char *account = mem_format("MOTO_ACCOUNT_ID=%s", moto->account);
    const char *const argv[] = {moto->program, "-H", ("unix://" ON_DEMAND_SOCKET), NULL};
    const char *const variables[] = {
        path,
        home,
        version,
        account,
        "PYTHONPATH=.",
        ("CAIS_NOT_EMULATED=../" NOT_EMULATED_FILE),
        "AWS_CONFIG_FILE=/dev/null",
        "AWS_SHARED_CREDENTIALS_FILE=/dev/null",
        "AWS_EC2_METADATA_DISABLED=true",
        "DOCKER_HOST=none://",      /* It would run functions and jobs in the user's Docker. */
        "VALIDATE_LAMBDA_S3=false", /* The buckets are Cais's. */
        "MOTO_DISABLE_GLOBAL_CORS=true",
        NULL,
    };

    return err_up(on_demand_spawn(moto->server, argv, variables, out_pid));
}

static int start(void *owner, pid_t *out_pid)
{
    const struct moto *moto = owner;
    int r = write_adapter(moto->dir);

    if (r == 0)
        r = spawn_moto(moto, out_pid);
    if (r == 0)
        log_info("lab.moto_started pid=%d", (int)*out_pid);
    return err_up(r);
}

static void on_failed(void *owner, int r)
{
    (void)owner;
    log_error("lab.moto_failed error=\"%s\"",
              r < 0 ? strerror(-r) : "it has exited or does not listen: see moto.log");
}

int moto_open(uv_loop_t *loop, const char *dir, const char *account, struct moto **out)
{
    scope(text_free) char *program = program_path(PROGRAM);
    struct moto *moto;
    int r;

    if (!program)
        return err_new(-ENOENT);
    if (setenv("CAIS_LAB_OUTSIDE_DNS", "true", 0) < 0)
        return err_new(-errno);
    moto = mem_new(struct moto);
    *moto = (struct moto){.dir = dir, .account = account};
    r = on_demand_open(
        loop, &(struct on_demand_options){dir, "moto", "CAIS_LAB_MOTO", start, on_failed, moto},
        &moto->server);
    if (r < 0) {
        free(moto);
        return err_up(r);
    }
    moto->program = steal(program);
    *out = moto;
    return 0;
}

void moto_close(struct moto *moto)
{
    if (!moto)
        return;
    on_demand_close(moto->server);
    free(moto->program);
    free(moto);
}
