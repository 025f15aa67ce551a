#include "server/setup/invitation.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/manager/manager_options.h"
#include "server/setup/defaults.h"
#include "server/setup/files.h"
#include "server/system/settings.h"

enum { REQUEST_TIMEOUT_MS = 10000, MIN_VALIDITY_S = 60 * 60, ENOUGH_MANAGERS = 3 };

/* Call an operator action on the local manager. Takes ownership of `request`. Return the response,
 * or NULL with an error message in *out_problem; the caller frees either. */
static json_t *call_manager(const char *dir, const char *action, json_t *request,
                            char **out_problem)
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

static bool is_token_usable(const char *dir, const char *text)
{
    scope(text_free) char *problem = NULL;
    scope(text_free) char *id = NULL;
    struct token token;
    json_t *response, *entry;
    bool found = false;
    size_t i;

    if (token_parse(text, &token) != 0)
        return false;
    id = mem_format("%08x", token.id);
    response = call_manager(dir, "ListTokens", json_object(), &problem);
    json_array_foreach(json_object_get(response, "tokens"), i, entry)
    {
        const char *listed = reply_text(entry, "id"), *status = reply_text(entry, "status");
        double expires_s = json_number_value(json_object_get(entry, "expiresAt"));

        if (listed && status && strcmp(listed, id) == 0)
            found =
                strcmp(status, "ACTIVE") == 0 && expires_s > (double)(time(NULL) + MIN_VALIDITY_S);
    }
    json_decref(response);
    return found;
}

char *invitation_token(const char *dir, const char *role, char out[TOKEN_TEXT])
{
    scope(text_free) char *path = mem_format("%s/%s.token", dir, role);
    scope(text_free) char *line = NULL;
    scope(buffer_fini) struct buffer saved = {0};
    char *problem = NULL;
    json_t *response;

    (void)setup_file_read(path, 0, &saved);
    snprintf(out, TOKEN_TEXT, "%.*s", (int)strcspn(buffer_text(&saved), "\n"), buffer_text(&saved));
    if (is_token_usable(dir, out))
        return NULL;
    response = call_manager(dir, "CreateToken", json_pack("{s:s}", "role", role), &problem);
    if (!response)
        return problem;
    snprintf(out, TOKEN_TEXT, "%s",
             reply_text(response, "token") ? reply_text(response, "token") : "");
    json_decref(response);
    line = mem_format("%s\n", out);
    (void)setup_file_write(path, line); /* If this fails, the next call creates another token. */
    return NULL;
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
    json_t *response = call_manager(dir, "ListManagers", json_object(), &problem);
    size_t count = json_array_size(json_object_get(response, "managers"));

    json_decref(response);
    return count;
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
    printf("\n"
           "The tokens are secret and expire within a day. The console is at\n"
           "https://%s/console; `cais keys create NAME` creates a key to sign in with.\n",
           api);
}
