#include "server/lab/clients/client_files.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/net/tls/pem.h"
#include "server/system/clock.h"
#include "server/system/program_path.h"
#include "server/system/shell_word.h"
#include "server/system/spawn.h"
#include "server/worker/spec/aws_data.h"
#include "storage/files/file.h"

/* Write LAB_DIR/NAME, and create its directories. Several shells may do so at once. */
static int write_client_file(const char *lab_dir, const char *name, const char *text, mode_t mode)
{
    scope(text_free) char *path = mem_format("%s%s", lab_dir, name);
    scope(text_free) char *temporary = mem_format("%s.%d", path, (int)getpid());

    for (char *slash = path + strlen(lab_dir); (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        if (mkdir(path, 0777) < 0 && errno != EEXIST)
            return err_new(-errno);
    }
    return err_up(file_replace_via(path, temporary, text_bytes(text), mode, FILE_NO_SYNC));
}

static int write_aws_data(const char *lab_dir, const struct layout_options *lab)
{
    scope(text_free) char *url = mem_format("http://%s:%u", lab->api_host, lab->api_port);
    scope(text_free) char *shell = mem_format("%s" CLIENT_DATA_DIR, lab_dir);
    scope(text_free) char *tasks = mem_format("%s" CLIENT_TASK_DATA_DIR, lab_dir);
    int r = aws_data_write_rules(shell, url);

    return err_up(r < 0 ? r : aws_data_write_all(tasks, url, lab->region));
}

/* ---- programs */

/* A program that is not installed must not seem to be. */
static int write_wrapper(const char *lab_dir, const char *program)
{
    scope(text_free) char *installed = program_path(program), *self = realpath(SPAWN_SELF, NULL);
    scope(text_free) char *name = mem_format(CLIENT_BIN_DIR "/%s", program);
    scope(buffer_fini) struct buffer script = {0};

    if (!installed || !self)
        return 0;
    buffer_append_format(&script, "#!/bin/sh\n%sexec ",
                         strcmp(program, "aws") == 0 ? "" : backend_check_sh);
    shell_append_word(&script, self);
    buffer_append_text(&script, " lab proxy");
    shell_append_flag(&script, "dir", lab_dir);
    buffer_append_format(&script, " -- %s \"$@\"\n", program);
    return err_up(write_client_file(lab_dir, name, buffer_text(&script), 0777));
}

char *client_files_search_path(const char *variable, const char *lab_dir, const char *suffix)
{
    scope(text_free) char *old = mem_string(getenv(variable));
    scope(buffer_fini) struct buffer list = {0};
    char *rest = old && *old ? old : NULL;

    if (lab_dir && !strchr(lab_dir, ':')) /* Such a list cannot hold a colon. */
        buffer_append_format(&list, ":%s%s", lab_dir, suffix);
    for (const char *dir; (dir = strsep(&rest, ":"));)
        if (!text_ends_with(dir, suffix))
            buffer_append_format(&list, ":%s", dir);
    return mem_string(buffer_text(&list) + (list.len > 0));
}

/* ---- the authority */

int client_files_load_authority(const char *lab_dir, struct authority **out)
{
    scope(text_free) char *path = mem_format("%s" CLIENT_AUTHORITY, lab_dir);
    scope(text_free) char *key_path = mem_format("%s" CLIENT_AUTHORITY_KEY, lab_dir);
    scope(buffer_fini) struct buffer certificate = {0};
    scope(pem_wipe) struct buffer key = {0};
    int r = file_read(path, IDENTITY_PEM_BYTES, &certificate);

    if (r == 0)
        r = file_read(key_path, IDENTITY_PEM_BYTES, &key);
    if (r == 0)
        r = authority_open((struct bytes){certificate.base, certificate.len},
                           (struct bytes){key.base, key.len}, out);
    return r == AUTHORITY_MALFORMED ? err_new(-EBADMSG) : err_up(r);
}

/* An existing one stays, since running clients trust it. */
static int write_authority(const char *lab_dir)
{
    scope(authority_free) struct authority *existing = NULL;
    scope(buffer_fini) struct buffer certificate = {0};
    scope(pem_wipe) struct buffer key = {0};
    int r;

    if (client_files_load_authority(lab_dir, &existing) == 0)
        return 0;
    authority_create_for_sites("lab", (int64_t)(clock_read_ns(CLOCK_REALTIME) / 1000000000),
                               &certificate, &key);
    r = write_client_file(lab_dir, CLIENT_AUTHORITY_KEY, buffer_text(&key), 0600);
    if (r == 0)
        r = write_client_file(lab_dir, CLIENT_AUTHORITY, buffer_text(&certificate), 0666);
    return err_up(r);
}

int client_files_write(const char *lab_dir, const struct layout_options *lab)
{
    static const char *const programs[] = {"aws", "terraform", "tofu"};
    int r = write_authority(lab_dir);

    if (r == 0)
        r = write_aws_data(lab_dir, lab);
    for (size_t i = 0; i < sizeof programs / sizeof *programs && r == 0; i++)
        r = write_wrapper(lab_dir, programs[i]);
    return err_up(r);
}
