#include "proto/codec/body_limits.h"

#include "proto/cloudwatch.pb-c.h"
#include "proto/limits/api.h"
#include "proto/logs.pb-c.h"
#include "proto/sqs.pb-c.h"

/* Fits a 1 MiB message, where each byte may take three in a form, and more in base64. */
enum { SEND_BODY_BYTES = 5 << 20 };

struct body_limits body_limits_of(const ProtobufCMessageDescriptor *request)
{
    if (request == &logs__put_log_events_request__descriptor)
        return (struct body_limits){LIMIT_LOG_BODY_BYTES, LIMIT_BATCH_NODES};
    if (request == &sqs__send_message_request__descriptor ||
        request == &sqs__send_message_batch_request__descriptor)
        return (struct body_limits){SEND_BODY_BYTES, LIMIT_JSON_NODES};
    if (request == &cloudwatch__put_metric_data_request__descriptor)
        return (struct body_limits){LIMIT_BODY_BYTES, LIMIT_BATCH_NODES};
    return (struct body_limits){LIMIT_BODY_BYTES, LIMIT_JSON_NODES};
}
