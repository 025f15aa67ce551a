#include "server/model/task/secret.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

char *secret_arn(const State__Settings *settings, const char *name, const char *suffix)
{
    return mem_format("arn:aws:secretsmanager:%s:%s:secret:%s%s%s", settings->region,
                      settings->account, name, *suffix ? "-" : "", suffix);
}

/* ---- references */

/* Return a pointer to what follows `kind` in an ARN, or NULL if `text` is not an ARN of this
 * service and kind. */
static const char *arn_name(const char *text, const char *service, const char *kind)
{
    const char *resource = arn_resource_part(text, service);

    return resource && strncmp(resource, kind, strlen(kind)) == 0 ? resource + strlen(kind) : NULL;
}

/* Return a copy of the string up to the next colon, and advance *at past the colon. */
static char *next_part(const char **at)
{
    size_t len = strcspn(*at, ":");
    char *part = mem_format("%.*s", (int)len, *at);

    *at += len + ((*at)[len] != '\0');
    return part;
}

void secret_reference_read(const char *text, struct secret_reference *out)
{
    const char *parameter = arn_name(text, "ssm", "parameter/");
    const char *secret = arn_name(text, "secretsmanager", "secret:");
    const char *none = "";

    *out = (struct secret_reference){.is_arn = secret, .is_parameter = parameter};
    out->name = secret ? next_part(&secret) : mem_string(parameter ? parameter : text);
    if (!secret)
        secret = none;
    out->key = next_part(&secret);
    out->stage = next_part(&secret);
    out->version = next_part(&secret);
}

void secret_reference_fini(struct secret_reference *reference)
{
    free(reference->name);
    free(reference->key);
    free(reference->stage);
    free(reference->version);
    *reference = (struct secret_reference){0};
}

/* ---- versions */

bool secret_version_has(const State__SecretVersion *version, const char *stage)
{
    return text_in_array(stage, version->stages, version->n_stages);
}

State__SecretVersion *secret_version(const State__Secret *secret, const char *id, const char *stage)
{
    if (!*id && !*stage)
        stage = SECRET_CURRENT;
    for (size_t i = 0; i < secret->n_versions; i++) {
        State__SecretVersion *version = secret->versions[i];

        if ((!*id || strcmp(version->id, id) == 0) &&
            (!*stage || secret_version_has(version, stage)))
            return version;
    }
    return NULL;
}

/* ---- members */

char *secret_member(const char *text, const char *key)
{
    json_t *object = json_loads(text, 0, NULL);
    json_t *value = json_object_get(object, key);
    char *out = json_is_string(value) ? mem_string(json_string_value(value))
                : value               ? json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT)
                                      : NULL;

    json_decref(object);
    return out;
}

bool secret_is_internal(const char *name)
{
    return text_starts_with(name, SECRET_OF_RDS_GIVEN) ||
           text_equals(name, SECRET_OF_RDS_BACKUPS) ||
           text_starts_with(name, SECRET_OF_RDS_BACKUPS "-");
}
