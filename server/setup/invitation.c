#include "server/setup/invitation.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/manager/manager_options.h"
#include "server/setup/defaults.h"
#include "server/system/directory_lock.h"
#include "server/system/settings.h"
#include "storage/files/file.h"

enum {
    REQUEST_TIMEOUT_MS = 10000,
    POLL_MS = 20,
    ENOUGH_MANAGERS = 3,
    TOKEN_LIFE_S = 60 * 60,
    MANAGER_JOINS = ENOUGH_MANAGERS - 1,
    WORKER_JOINS = 5,
    TOKEN_JOINS_LEVEL = 5,
};

json_t *setup_call_manager(const char *dir, const char *action, json_t *request, char **out_problem)
{
    struct client_response response = {0};
    int r = client_operator(dir, action, request, REQUEST_TIMEOUT_MS, &response);
    const char *message = r < 0 ? client_reason(r) : reply_text(response.body, "message");

    json_decref(request);
    if (r == 0 && response.status == 200)
        return response.body;
    *out_problem = mem_format("the manager in %s: %s", dir, message ? message : "request refused");
    json_decref(response.body);
    return NULL;
}

/* A cluster whose upgrade has not finished cannot count joins. */
static bool counts_joins(const char *dir)
{
    struct client_response response = {0};
    bool is_older = client_get_local(dir, "/cais/status", REQUEST_TIMEOUT_MS, &response) == 0 &&
                    reply_number(response.body, "level") < TOKEN_JOINS_LEVEL;

    json_decref(response.body);
    return !is_older;
}

char *invitation_token(const char *dir, const char *role, char out[TOKEN_TEXT])
{
    json_t *request = json_pack("{s:s, s:i}", "role", role, "ttlSeconds", TOKEN_LIFE_S);
    json_auto_t *response = NULL;
    char *problem = NULL;

    if (counts_joins(dir))
        json_object_set_new(request, "maxJoins",
                            json_integer(strcmp(role, "manager") ? WORKER_JOINS : MANAGER_JOINS));
    response = setup_call_manager(dir, "CreateToken", request, &problem);
    snprintf(out, TOKEN_TEXT, "%s",
             reply_text(response, "token") ? reply_text(response, "token") : "");
    return problem;
}

/* A token that cannot be revoked has usually expired and been removed. */
static void withdraw_file(const char *dir, const char *role)
{
    scope(text_free) char *path = mem_format("%s/%s.token", dir, role);
    scope(text_free) char *id = NULL, *problem = NULL;
    char text[TOKEN_TEXT];
    struct token token;

    if (file_read_text(path, text, sizeof text) > 0 && token_parse(token_trim(text), &token) == 0) {
        id = mem_format("%08x", token.id);
        json_decref(setup_call_manager(dir, "RevokeToken", json_pack("{s:s}", "id", id), &problem));
    }
    unlink(path);
}

void invitation_withdraw_files(const char *dir, bool are_due)
{
    for (unsigned ms = 0; are_due && ms < REQUEST_TIMEOUT_MS; ms += POLL_MS) {
        if (directory_has(dir, "manager.token")) /* It is written last. */
            break;
        usleep(POLL_MS * 1000);
    }
    withdraw_file(dir, "manager");
    withdraw_file(dir, "worker");
}

static void print_command(const struct config_file *file, const char *role, const char *port_name,
                          unsigned default_port)
{
    scope(text_free) char *address = setup_manager_address(file, port_name, default_port);
    char token[TOKEN_TEXT];
    scope(text_free) char *problem = invitation_token(config_file_get(file, "dir"), role, token);

    if (!config_file_get(file, port_name))
        *strrchr(address, ':') = '\0';
    if (problem)
        printf("\n    (Cannot get a token: %s)\n", problem);
    else
        printf(*address == '[' ? "\n    cais setup %s --join '%s' --token %s\n"
                               : "\n    cais setup %s --join %s --token %s\n",
               role, address, token);
}

/* Return 0 if the count is unknown. */
static size_t count_managers(const char *dir)
{
    scope(text_free) char *problem = NULL;
    json_t *response = setup_call_manager(dir, "ListManagers", json_object(), &problem);
    size_t count = json_array_size(json_object_get(response, "managers"));

    json_decref(response);
    return count;
}

static bool needs_key_export(const char *dir)
{
    scope(text_free) char *problem = NULL;
    json_auto_t *response = setup_call_manager(dir, "ListBackups", json_object(), &problem);

    return json_is_false(json_object_get(response, "isRecoveryKeyExported"));
}

void invitation_print(const struct config_file *file)
{
    scope(text_free) char *api = setup_manager_address(file, "api-port", SETUP_API_PORT);
    size_t count = count_managers(config_file_get(file, "dir"));

    printf("\n%s\n", count > 0 && count < ENOUGH_MANAGERS
                         ? "Three managers survive the loss of one. On the next machine:"
                         : "To add another manager, run on its machine:");
    print_command(file, "manager", "peer-port", MANAGER_PEER_PORT);
    if (access(SETTINGS_WORKER_FILE, F_OK) != 0)
        printf("\nTo run tasks on this machine:\n\n    cais setup worker\n");
    printf("\nTo run tasks on a machine without a manager:\n");
    print_command(file, "worker", "rpc-port", SETUP_RPC_PORT);
    printf(
        "\n"
        "The tokens are secret. They last an hour, and admit %d managers and %d workers; run this\n"
        "command again for new ones. The console is at\n"
        "https://%s/console; `cais keys create NAME` creates a key to sign in with.\n",
        MANAGER_JOINS, WORKER_JOINS, api);
    if (needs_key_export(config_file_get(file, "dir")))
        printf("\nBackups are encrypted. `cais recovery-key FILE` saves their key, which you need "
               "to\nrestore one on other machines.\n");
}
