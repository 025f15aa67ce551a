#include "server/api/ecs/deployment/alarms.h"

#include "proto/codec/message.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/render.h"

struct poll {
    struct txn *txn;
    Command__FailDeployment **found;
    size_t n_found;
};

static int add_triggered(struct txn *txn, const char *name, Command__FailDeployment *command)
{
    State__Alarm *alarm;
    int r = table_alarm(txn, name, &alarm);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (alarm->state == STATE__ALARM_STATE__ALARM_ALARM)
        ADD(command, alarm_names, mem_string(name));
    message_free(&alarm->base);
    return 0;
}

static int poll_deployment(struct poll *poll, const State__ServiceDeployment *record)
{
    const Ecs__DeploymentAlarms *alarms = deployment_alarms_of(record->configuration);
    scope(message_free) ProtobufCMessage *message =
        message_new(&command__fail_deployment__descriptor);
    Command__FailDeployment *command = (Command__FailDeployment *)message;
    int r = 0;

    command->service_seq = record->service_seq;
    command->deployment_seq = record->deployment_seq;
    for (size_t i = 0; alarms && i < alarms->n_alarm_names && r == 0; i++)
        r = add_triggered(poll->txn, alarms->alarm_names[i], command);
    if (command->n_alarm_names > 0)
        ADD(poll, found, (Command__FailDeployment *)steal(message));
    return err_up(r);
}

static int poll_service(void *context, const State__Service *service)
{
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;
    struct poll *poll = context;
    int r;

    if (!service->spec || !deployment_alarms_of(service->spec->deployment_configuration))
        return WALK_CONTINUE;
    r = table_service_deployment(poll->txn, service->seq, service->primary_deployment_seq, &record);
    if (r == 0 && record->watches_alarms && record->course == STATE__COURSE__COURSE_IN_PROGRESS)
        r = poll_deployment(poll, record);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

int deployment_alarms_poll(struct txn *txn, Command__FailDeployment ***out, size_t *out_count)
{
    struct poll poll = {.txn = txn};
    size_t alarm_count;
    int r = txn_count(txn, TABLE_ALARM, &alarm_count);

    if (r == 0 && alarm_count > 0)
        r = table_services(txn, 0, 0, poll_service, &poll);
    *out = poll.found;
    *out_count = poll.n_found;
    return err_up(r);
}
