#include "server/services/rds/manager/scripts.h"

#include "server/base/mem.h"
#include "server/model/task/channel.h"

char *db_script(const struct db_engine *engine)
{
    return mem_format("%s%s%s%s", db_common_sh, db_class_sh,
                      engine->is_postgres ? db_postgres_sh : db_mysql_sh,
                      engine->is_postgres ? db_replay_sh : "");
}

char *db_member_script(void)
{
    return mem_format("%s%s%smember() { exec " CHANNEL_PROGRAM " run \"$@\"; }\n", db_common_sh,
                      db_class_sh, db_postgres_sh);
}

char *db_adoption_script(void)
{
    return mem_format("%s%s%s%s", db_common_sh, db_postgres_sh, db_adopt_checks_sh, db_adopt_sh);
}
