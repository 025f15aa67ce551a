#include "server/migrations/model/first_attachment.h"

#include "server/base/mem.h"
#include "server/model/task/task_network.h"

Network__Attachment *first_attachment_new(const char *zone)
{
    Network__Attachment *attachment = mem_new(Network__Attachment);

    network__attachment__init(attachment);
    attachment->vpc_id = mem_string(VPC_ID);
    attachment->subnet_id = subnet_id_of_zone(zone);
    attachment->group_ids = mem_new(char *);
    attachment->group_ids[attachment->n_group_ids++] = mem_string(DEFAULT_GROUP_ID);
    return attachment;
}
