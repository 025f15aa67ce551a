#include "server/services/rds/manager/plan.h"

#include <errno.h>

#include "proto/codec/json.h"
#include "server/api/secretsmanager/tables.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/repository.h"
#include "server/system/random_bytes.h"

enum { PASSWORD_CHARS = 28 };

int db_plan_add(struct db_plan *plan, ProtobufCMessage *request)
{
    plan->steps = mem_grow(plan->steps, plan->count, sizeof *plan->steps);
    plan->steps[plan->count++] = (struct db_step){.request = request};
    return DB_PLANNED;
}

int db_plan_add_json(struct db_plan *plan, const ProtobufCMessageDescriptor *type, json_t *request)
{
    scope(text_free) char *text = json_dumps(request, JSON_COMPACT);
    scope(problem_free) Command__Problem *problem = NULL;
    ProtobufCMessage *message;

    json_decref(request);
    if (!text || json_parse(type, text_bytes(text), &message, &problem) != 0)
        return err_new(-EINVAL);
    return db_plan_add(plan, message);
}

/* Its characters need no escapes in URLs. */
int db_random_password(char **out)
{
    static const char alphabet[] = "ABCDEFGHJKLMNPQRabcdefgh23456789";
    unsigned char text[PASSWORD_CHARS + 1] = "";
    int r = random_bytes(text, PASSWORD_CHARS);

    if (r < 0)
        return err_up(r);
    for (size_t i = 0; i < PASSWORD_CHARS; i++)
        text[i] = (unsigned char)alphabet[text[i] % (sizeof alphabet - 1)];
    *out = mem_string((char *)text);
    return 0;
}

const char *db_secret_of(const struct db_plan *plan, const char *repository)
{
    return repository_is_vault(repository) ? DB_BACKUP_SECRET : plan->backup_secret;
}

/* Each generated password has its own directory, since no later one could open the repository. */
int db_repository_of(const struct db_plan *plan, const Database__Backup *backup, char **out)
{
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = text_equals(db_secret_of(plan, backup->repository), DB_BACKUP_SECRET)
                ? table_get(plan->txn, &secret_table, key_text(DB_BACKUP_SECRET), &secret)
                : 0;

    if (r < 0)
        return err_up(r);
    *out = secret ? mem_format("%s/%s", backup->repository, secret->suffix)
                  : mem_string(backup->repository);
    return 0;
}

int db_member_volume_read(struct txn *txn, const Database__Instance *instance,
                          const struct db_parts *parts, int number, Volume__Volume **out)
{
    scope(text_free) char *name = db_volume_name(instance, number);
    int r = parts->cluster ? table_volume_by_name(txn, parts->cluster->seq, name, out) : 0;

    return r < 0 ? err_up(r) : 0;
}

int db_volume_read(struct txn *txn, const Database__Instance *instance,
                   const struct db_parts *parts, Volume__Volume **out)
{
    int number = db_is_replicated(instance) ? instance->replication->primary : DB_NO_MEMBER;

    return err_up(db_member_volume_read(txn, instance, parts, number, out));
}
