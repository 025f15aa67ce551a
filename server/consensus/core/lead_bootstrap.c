/*
 * The first commands of a new cluster: its settings with its certificate authority, and the join
 * tokens for other managers and workers.
 */
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"
#include "server/migrations/state/levels.h"

enum { FIRST_TOKEN_MS = 24 * 60 * 60 * 1000 };

static void token_applied(void *context, struct proposal *proposal,
                          const Command__CommandResult *result)
{
    struct core *core = context;

    (void)proposal;
    if (!result || result->problem)
        return; /* The operator can create another. */
    core->config.token_id = 0;
    core->config.token_made(core->config.context);
}

static void propose_token(struct core *core, State__TokenRole role, uint32_t id,
                          const uint8_t digest[32], proposal_applied *applied)
{
    Command__Command *command = command_new(core);
    Command__CreateToken *body = mem_new(Command__CreateToken);

    command__create_token__init(body);
    body->id = id;
    body->role = role;
    body->secret_digest.len = sizeof core->config.token_digest;
    body->secret_digest.data = mem_copy(digest, sizeof core->config.token_digest);
    body->ttl_ms = FIRST_TOKEN_MS;
    command->body_case = COMMAND__COMMAND__BODY_CREATE_TOKEN;
    command->create_token = body;
    propose(core, command, applied, core);
}

static void worker_token_applied(void *context, struct proposal *proposal,
                                 const Command__CommandResult *result)
{
    /* token_applied() reports for both tokens, because the manager token is applied next. */
    (void)context, (void)proposal, (void)result;
}

static void propose_tokens(struct core *core)
{
    const struct core_config *config = &core->config;

    if (config->token_id != 0 && config->worker_token_id != 0)
        propose_token(core, STATE__TOKEN_ROLE__TOKEN_WORKER, config->worker_token_id,
                      config->worker_token_digest, worker_token_applied);
    if (config->token_id != 0)
        propose_token(core, STATE__TOKEN_ROLE__TOKEN_MANAGER, config->token_id,
                      config->token_digest, token_applied);
}

static void settings_applied(void *context, struct proposal *proposal,
                             const Command__CommandResult *result)
{
    struct core *core = context;

    (void)proposal;
    if (!result)
        core->settings_proposed = false;
}

static void put_bytes(ProtobufCBinaryData *out, struct bytes bytes)
{
    out->len = bytes.len;
    out->data = bytes.len > 0 ? mem_copy(bytes.base, bytes.len) : NULL;
}

static void propose_settings(struct core *core)
{
    Command__Command *command = command_new(core);
    State__Settings *settings = mem_new(State__Settings);

    command->body_case = COMMAND__COMMAND__BODY_BOOTSTRAP;
    command->bootstrap = mem_new(Command__Bootstrap);
    command__bootstrap__init(command->bootstrap);
    state__settings__init(settings);
    settings->region = mem_string(core->config.region);
    settings->account = mem_string(core->config.account);
    settings->cluster = mem_string(core->config.cluster);
    settings->level = core->config.highest_level;
    settings->guarded_default = settings_are_before(settings, LEVEL_UNMARKED_RECORDS);
    settings->aws_speed = core->config.aws_speed;
    put_bytes(&settings->ca_certificate, core->config.authority);
    put_bytes(&settings->ca_key, core->config.authority_key);
    command->bootstrap->settings = settings;
    propose(core, command, settings_applied, core);
}

/* Return whether the cluster was restored from a backup with a new certificate authority. */
static bool has_another_authority(const struct core *core, const State__Settings *settings)
{
    const struct bytes ours = core->config.authority;

    return core->config.authority_key.len > 0 &&
           (ours.len != settings->ca_certificate.len ||
            memcmp(ours.base, settings->ca_certificate.data, ours.len) != 0);
}

static void propose_authority(struct core *core)
{
    Command__Command *command = command_new(core);
    Command__ReplaceAuthority *body = mem_new(Command__ReplaceAuthority);

    command__replace_authority__init(body);
    put_bytes(&body->ca_certificate, core->config.authority);
    put_bytes(&body->ca_key, core->config.authority_key);
    command->body_case = COMMAND__COMMAND__BODY_REPLACE_AUTHORITY;
    command->replace_authority = body;
    propose(core, command, settings_applied, core);
}

/* A new cluster gets settings and tokens. One restored from a backup gets tokens, and a new
 * authority if requested. */
int lead_bootstrap(struct core *core)
{
    State__Settings *settings = NULL;
    int r;

    if (core->settings_proposed)
        return 0;
    core->settings_proposed = true;
    r = table_settings(core->turn.txn, &settings);
    if (r < 0)
        return err_up(r);
    if (r > 0)
        propose_settings(core);
    else if (has_another_authority(core, settings))
        propose_authority(core);
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    propose_tokens(core);
    return 0;
}
