#include "server/api/secretsmanager/value_from.h"

#include "server/api/secretsmanager/tables.h"
#include "server/api/ssm/tables.h"
#include "server/model/task/secret.h"

static char *describe_absence(const struct secret_reference *reference)
{
    if (reference->is_arn)
        return mem_string("the managers have no such secret (aws secretsmanager create-secret)");
    if (reference->is_parameter)
        return mem_string("the managers have no such parameter (aws ssm put-parameter)");
    return mem_string("the managers have no such secret (aws secretsmanager create-secret), and no "
                      "such parameter (aws ssm put-parameter)");
}

static char *describe_version(const struct secret_reference *reference)
{
    if (*reference->version || *reference->stage)
        return mem_format("it has no version%s%s%s%s", *reference->version ? " " : "",
                          reference->version, *reference->stage ? " that is " : "",
                          reference->stage);
    return mem_string("it has no value yet (aws secretsmanager put-secret-value)");
}

/* Extract the secret's string, or the JSON member that the reference names. */
static void extract_value(State__SecretValue *value, const struct secret_reference *reference,
                          struct found_value *out)
{
    if (!*value->secret_string && !*reference->key) {
        out->binary = value->secret_binary;
        value->secret_binary = (ProtobufCBinaryData){0};
        out->problem = mem_string(
            "its value is binary, but a variable must be text: store it as a SecretString");
        return;
    }
    out->text = *reference->key ? secret_member(value->secret_string, reference->key)
                                : mem_string(value->secret_string);
    if (!out->text)
        out->problem =
            mem_format("it is not a JSON object with a member \"%.255s\"", reference->key);
}

static int read_version(struct txn *txn, const State__Secret *secret,
                        const struct secret_reference *reference, struct found_value *out)
{
    const State__SecretVersion *version =
        secret_version(secret, reference->version, reference->stage);
    State__SecretValue *value = NULL;
    int r = version ? table_get(txn, &secret_value_table,
                                key_text_number(secret->name, version->number), &value)
                    : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    if (r > 0) {
        out->problem = describe_version(reference);
        return 0;
    }
    extract_value(value, reference, out);
    state__secret_value__free_unpacked(value, NULL);
    return 0;
}

static int read_secret(struct txn *txn, const struct secret_reference *reference,
                       struct found_value *out)
{
    State__Secret *secret = NULL;
    int r = reference->is_parameter ? TABLE_ABSENT : secret_find(txn, reference, &secret);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        out->problem = describe_absence(reference);
    else if (secret->deleted_ms != 0)
        out->problem = mem_string("it was deleted (aws secretsmanager restore-secret)");
    else
        r = read_version(txn, secret, reference, out);
    state__secret__free_unpacked(secret, NULL);
    return r < 0 ? err_up(r) : 0;
}

/* As in ECS, a name that is not an ARN means a parameter, or else a secret. */
int value_from_find(struct txn *txn, const char *value_from, struct found_value *out)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    State__Parameter *parameter;
    int r;

    secret_reference_read(value_from, &reference);
    r = reference.is_arn ? TABLE_ABSENT : parameter_find(txn, value_from, &parameter);
    if (r != 0)
        return r < 0 ? err_up(r) : err_up(read_secret(txn, &reference, out));
    out->text = mem_string(parameter->value);
    state__parameter__free_unpacked(parameter, NULL);
    return 0;
}

int value_from_read(struct txn *txn, const char *value_from, char **out_value, char **out_problem)
{
    struct found_value found = {0};
    int r = value_from_find(txn, value_from, &found);

    free(found.binary.data);
    *out_value = found.text;
    *out_problem = found.problem;
    return err_up(r);
}
