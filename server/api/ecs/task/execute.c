#include "server/api/ecs/task/execute.h"

#include <ctype.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/render.h"
#include "server/api/sts/session.h"
#include "server/base/hex.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

#define INVALID COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER

enum {
    TICKET_MS = 120000,
    SESSION_BYTES = 16,
    PUBLIC_ID_BYTES = 8,
    COMMAND_CHARS = 16384,
    COMMAND_WORDS = 1000,
    DEFAULT_COLUMNS = 80,
    DEFAULT_ROWS = 24,
};

/* ---- the command line: quoted as in a shell, but nothing is expanded */

/* Return what follows the word, or NULL if it has an open quote. */
static const char *read_word(const char *at, struct buffer *out)
{
    char quote = '\0';

    for (; *at && (quote || !isspace((unsigned char)*at)); at++) {
        if (*at == quote)
            quote = '\0';
        else if (!quote && (*at == '"' || *at == '\''))
            quote = *at;
        else if (*at == '\\' && at[1] && (!quote || (quote == '"' && strchr("\"\\$`", at[1]))))
            buffer_append(out, ++at, 1);
        else
            buffer_append(out, at, 1);
    }
    return quote ? NULL : at;
}

static int split_command(struct render *render, const char *at, Ask__Exec *exec)
{
    if (strlen(at) > COMMAND_CHARS)
        return render_refuse(render, INVALID, "command must have at most %d characters.",
                             COMMAND_CHARS);
    while (at && *(at += strspn(at, " \t\n\v\f\r"))) {
        scope(buffer_fini) struct buffer word = {0};

        at = read_word(at, &word);
        ADD(exec, argv, mem_string(buffer_text(&word)));
    }
    if (!at || exec->n_argv == 0 || exec->n_argv > COMMAND_WORDS)
        return render_refuse(render, INVALID, "command must have 1 to %d words, and no open quote.",
                             COMMAND_WORDS);
    return 0;
}

/* ---- the target */

static int check_call(struct render *render, const State__Cluster *cluster)
{
    const Ecs__ExecuteCommandRequest *request = render->request;
    const Ecs__ExecuteCommandConfiguration *config =
        cluster->spec && cluster->spec->configuration
            ? cluster->spec->configuration->execute_command_configuration
            : NULL;

    if (render->session && render->session->task)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
            "ExecuteCommand is for operators: the credentials of a task may not call it.");
    if (!request->interactive)
        return render_refuse(render, INVALID, "Interactive is the only mode supported currently.");
    if (config && (config->log_configuration || (config->kms_key_id && *config->kms_key_id)))
        return render_refuse(render, INVALID,
                             "Cais does not support the %s in the executeCommandConfiguration of "
                             "cluster %s. Remove it, or use `cais exec`.",
                             config->log_configuration ? "logConfiguration" : "kmsKeyId",
                             cluster->name);
    return 0;
}

static const Ecs__Container *find_container(const Ecs__Task *task, const char *name)
{
    if (!name)
        return task->n_containers == 1 ? task->containers[0] : NULL;
    for (size_t i = 0; i < task->n_containers; i++)
        if (text_equals(task->containers[i]->name, name))
            return task->containers[i];
    return NULL;
}

static int describe_target(struct render *render, const Ecs__Task *task)
{
    const Ecs__ExecuteCommandRequest *request = render->request;
    const Ecs__Container *container = find_container(task, request->container);
    Ecs__ExecuteCommandResponse *response = render->response;

    if (!container)
        return render_refuse(
            render, INVALID, "%s",
            request->container
                ? "The container does not exist in the task."
                : "For tasks containing multiple containers, you must specify a container name.");
    if (!task->enable_execute_command || !text_equals(container->last_status, "RUNNING"))
        return render_refuse(
            render, INVALID,
            "The execute command failed because execute command was not enabled when the task was "
            "run or the execute command agent isn't running. Wait and try again or run a new task "
            "with execute command enabled and try again.");
    response->cluster_arn = mem_string(task->cluster_arn);
    response->task_arn = mem_string(task->task_arn);
    response->container_arn = mem_string(container->container_arn);
    response->container_name = mem_string(container->name);
    SET(response, interactive, true);
    return 0;
}

static int find_target(struct render *render, const State__Cluster *cluster)
{
    const Ecs__ExecuteCommandRequest *request = render->request;
    scope(text_free) char *id = NULL;
    Ecs__Task *task = NULL;
    int r = 0;

    if (arn_parse_member(request->task, "task", &id) == 0)
        r = render_task_by_id(render, cluster, id, false, &task);
    if (r == 0)
        r = task ? describe_target(render, task)
                 : render_refuse(render, INVALID, "The referenced task was not found.");
    message_free((ProtobufCMessage *)task);
    return render_up(r);
}

/* ---- the session */

static int issue(struct render *render, Ask__Question *question, char **out)
{
    Ask__Ticket ticket = ASK__TICKET__INIT;

    ticket.expires_ms = render->now_ms + TICKET_MS;
    ticket.question = question;
    return err_up(ticket_issue(render->settings, &ticket.base, render->random_fill, out));
}

bool execute_ticket_open(const State__Settings *settings, const char *text, uint64_t now_ms,
                         Ask__Question **out)
{
    Ask__Ticket *ticket = ticket_open(settings, &ask__ticket__descriptor, text);
    bool is_valid = ticket && now_ms < ticket->expires_ms;

    if (is_valid && out)
        *out = steal(ticket->question);
    message_free((ProtobufCMessage *)ticket);
    return is_valid;
}

static int random_hex(struct render *render, const char *prefix, size_t len, char **out)
{
    uint8_t bytes[SESSION_BYTES];
    char hex[2 * SESSION_BYTES + 1];
    int r = render->random_fill(bytes, len);

    if (r < 0)
        return err_up(r);
    hex_put(bytes, len, hex);
    *out = mem_format("%s%s", prefix, hex);
    return 0;
}

static int add_token(struct render *render, Ask__Exec *exec, Ecs__ExecuteCommandResponse *response)
{
    const struct caller *caller = render->caller;
    scope(text_free) char *by =
        mem_format("%s%s%s in %s", *caller->name ? caller->name : "anybody",
                   *caller->session ? "/" : "", caller->session, response->session->session_id);
    Ask__Question question = ASK__QUESTION__INIT;
    int r = random_hex(render, "", SESSION_BYTES, &exec->session);

    exec->once = true;
    exec->terminal = (Ask__Size *)message_new(&ask__size__descriptor);
    exec->terminal->columns = DEFAULT_COLUMNS;
    exec->terminal->rows = DEFAULT_ROWS;
    question.task = strrchr(response->task_arn, '/') + 1;
    question.container = response->container_name;
    question.by = by;
    question.what_case = ASK__QUESTION__WHAT_EXEC;
    question.exec = exec;
    return err_up(r < 0 ? r : issue(render, &question, &response->session->token_value));
}

static int add_session(struct render *render, Ask__Exec *exec)
{
    Ecs__ExecuteCommandResponse *response = render->response;
    scope(text_free) char *ticket = NULL;
    int r;

    if (!render->origin)
        return render_refuse(render, INVALID, "ExecuteCommand needs a valid Host header.");
    response->session = (Ecs__Session *)message_new(&ecs__session__descriptor);
    r = random_hex(render, "ecs-execute-command-", PUBLIC_ID_BYTES, &response->session->session_id);
    if (r == 0)
        r = issue(render, NULL, &ticket);
    if (r < 0)
        return err_up(r);
    response->session->stream_url =
        mem_format("ws%s" EXECUTE_URI "%s", render->origin + strlen("http"), ticket);
    return err_up(add_token(render, exec, response));
}

int render_execute_command(struct render *render)
{
    const Ecs__ExecuteCommandRequest *request = render->request;
    scope(message_free) ProtobufCMessage *exec = message_new(&ask__exec__descriptor);
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    if (r == 0)
        r = check_call(render, cluster);
    if (r == 0)
        r = split_command(render, request->command, (Ask__Exec *)exec);
    if (r == 0)
        r = find_target(render, cluster);
    return render_up(r == 0 ? add_session(render, (Ask__Exec *)exec) : r);
}
