#include <errno.h>
#include <string.h>

#include "proto/limits/secrets.h"
#include "server/api/secretsmanager/apply.h"
#include "server/model/task/secret.h"

/* ---- stages */

static void drop_stage(State__SecretVersion *version, const char *stage)
{
    for (size_t i = 0; i < version->n_stages; i++) {
        if (strcmp(version->stages[i], stage) != 0)
            continue;
        free(version->stages[i]);
        version->n_stages--;
        memmove(&version->stages[i], &version->stages[i + 1],
                (version->n_stages - i) * sizeof *version->stages);
        return;
    }
}

static void add_stage(State__SecretVersion *version, const char *stage)
{
    version->stages = mem_resize(version->stages, version->n_stages + 1, sizeof *version->stages);
    version->stages[version->n_stages++] = mem_string(stage);
}

/* Move a stage to this version. A stage is on only one version at a time. The version that loses
 * AWSCURRENT becomes AWSPREVIOUS. */
static void assign_stage(State__Secret *secret, const char *stage, State__SecretVersion *to)
{
    State__SecretVersion *from = secret_version(secret, "", stage);

    if (from == to)
        return;
    if (from)
        drop_stage(from, stage);
    add_stage(to, stage);
    if (from && strcmp(stage, SECRET_CURRENT) == 0)
        assign_stage(secret, SECRET_PREVIOUS, from);
}

static size_t count_stages(const State__Secret *secret)
{
    size_t count = 0;

    for (size_t i = 0; i < secret->n_versions; i++)
        count += secret->versions[i]->n_stages;
    return count;
}

/* ---- versions */

/* Remove the oldest versions without a stage, beyond LIMIT_SECRET_DEPRECATED. */
static int prune_deprecated(struct apply *a, State__Secret *secret)
{
    size_t deprecated = 0, kept = 0;
    int r = 0;

    for (size_t i = 0; i < secret->n_versions; i++)
        deprecated += secret->versions[i]->n_stages == 0;
    for (size_t i = 0; i < secret->n_versions; i++) {
        State__SecretVersion *version = secret->versions[i];

        if (r < 0 || version->n_stages > 0 || deprecated <= LIMIT_SECRET_DEPRECATED) {
            secret->versions[kept++] = version;
            continue;
        }
        deprecated--;
        r = table_del_at(a->txn, &secret_value_table,
                         key_text_number(secret->name, version->number));
        state__secret_version__free_unpacked(version, NULL);
    }
    secret->n_versions = kept;
    return err_up(r);
}

static State__SecretVersion *add_version(const struct apply *a, State__Secret *secret,
                                         const char *id)
{
    State__SecretVersion *version = mem_new(State__SecretVersion);

    state__secret_version__init(version);
    version->number = ++secret->last_number;
    version->id = mem_string(id);
    version->created_ms = a->now_ms;
    secret->versions =
        mem_resize(secret->versions, secret->n_versions + 1, sizeof *secret->versions);
    secret->versions[secret->n_versions++] = version;
    return version;
}

static int write_value(struct apply *a, const State__Secret *secret, uint64_t number,
                       const struct secret_put *put)
{
    State__SecretValue value = STATE__SECRET_VALUE__INIT;

    if (put->string)
        value.secret_string = (char *)put->string;
    else
        value.secret_binary = put->binary;
    return err_up(
        table_put_at(a->txn, &secret_value_table, key_text_number(secret->name, number), &value));
}

int secret_has_value(struct apply *a, const State__Secret *secret, const struct secret_put *put,
                     bool *out)
{
    const State__SecretVersion *version = secret_version(secret, put->id, "");
    scope(secret_value_record_free) State__SecretValue *value = NULL;
    int r = version ? table_get(a->txn, &secret_value_table,
                                key_text_number(secret->name, version->number), &value)
                    : 0;

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = value && strcmp(value->secret_string, put->string ? put->string : "") == 0 &&
           digest_equal(value->secret_binary, put->binary);
    return 0;
}

static int find_same(struct apply *a, const State__Secret *secret, const struct secret_put *put,
                     State__SecretVersion **out)
{
    bool same;
    int r = secret_has_value(a, secret, put, &same);

    if (r < 0)
        return err_up(r);
    *out = secret_version(secret, put->id, "");
    if (*out && !same)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                            "You can't use ClientRequestToken %.64s because that value is already "
                            "in use for a version of secret %.255s.",
                            put->id, secret->name);
    return 0;
}

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

int secret_put_value(struct apply *a, State__Secret *secret, const struct secret_put *put,
                     State__SecretVersion **out_version)
{
    State__SecretVersion *version = NULL;
    int r;

    for (size_t i = 0; i < put->stage_count; i++)
        if (!*put->stages[i])
            return invalid(a, "A version stage can not be blank.");
    r = find_same(a, secret, put, &version);
    if (r != 0 || version) {
        *out_version = version;
        return out_up(r);
    }
    version = add_version(a, secret, put->id);
    for (size_t i = 0; i < put->stage_count; i++)
        assign_stage(secret, put->stages[i], version);
    if (put->stage_count == 0 || !secret_version(secret, "", SECRET_CURRENT))
        assign_stage(secret, SECRET_CURRENT, version);
    if (count_stages(secret) > LIMIT_SECRET_STAGES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The versions of a secret can have at most %u staging labels.",
                            LIMIT_SECRET_STAGES);
    *out_version = version;
    r = write_value(a, secret, version->number, put);
    return r < 0 ? err_up(r) : err_up(prune_deprecated(a, secret));
}

/* ---- UpdateSecretVersionStage */

/* The request must name the version that currently has the stage, if any. */
static int check_origin(struct apply *a, const State__SecretVersion *from,
                        const Secrets__UpdateSecretVersionStageRequest *request)
{
    const char *remove_from = request->remove_from_version_id;

    if (remove_from && (!from || strcmp(from->id, remove_from) != 0))
        return invalid(a, "The staging label is not attached to the version of "
                          "RemoveFromVersionId.");
    if (from && !remove_from)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The parameter RemoveFromVersionId can't be empty. Staging label "
                            "%.256s is currently attached to version %.64s, so you must explicitly "
                            "reference that version in RemoveFromVersionId.",
                            request->version_stage, from->id);
    return 0;
}

int secret_move_stage(struct apply *a, State__Secret *secret,
                      const Secrets__UpdateSecretVersionStageRequest *request)
{
    const char *stage = request->version_stage, *target = request->move_to_version_id;
    State__SecretVersion *from, *to;
    int r;

    if (!stage || !*stage || (target && !*target))
        return invalid(a, "VersionStage and MoveToVersionId cannot be empty.");
    from = secret_version(secret, "", stage);
    to = target ? secret_version(secret, target, "") : NULL;
    if (target && !to)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "Secrets Manager can't find the specified secret version.");
    if (to && to == from)
        return 0;
    r = check_origin(a, from, request);
    if (r != 0)
        return out_up(r);
    if (to)
        assign_stage(secret, stage, to);
    else if (strcmp(stage, SECRET_CURRENT) == 0)
        return invalid(a, "You can only move staging label AWSCURRENT to a different secret "
                          "version. It can't be completely removed.");
    else if (from)
        drop_stage(from, stage);
    if (count_stages(secret) > LIMIT_SECRET_STAGES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The versions of a secret can have at most %u staging labels.",
                            LIMIT_SECRET_STAGES);
    return err_up(prune_deprecated(a, secret));
}
