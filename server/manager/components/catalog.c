/* The components of a manager. A new service that has one needs an entry here. */
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/manager/components/core_components.h"
#include "server/manager/http/proxy/moto_gateway.h"
#include "server/services/autoscaling/manager/component.h"
#include "server/services/ecr/manager/component.h"
#include "server/services/events/manager/component.h"
#include "server/services/fis/manager/component.h"
#include "server/services/rds/manager/component.h"
#include "server/services/route53/manager/component.h"
#include "server/services/s3/manager/component.h"
#include "server/services/sns/manager/component.h"
#include "server/services/sqs/manager/component.h"

/* This is the order of the controllers' threads, of the lines of /metrics, and in which gateways
 * are offered a request. */
const struct component *const component_catalog[] = {
    &sqs_component,       &records_component,     &ecr_component,          &moto_component,
    &s3_component,        &oidc_component,        &backups_component,      &sns_component,
    &events_component,    &route53_component,     &remote_write_component, &scaler_component,
    &fis_component,       &acm_component,         &cluster_component,      &volumes_component,
    &rds_component,       &definitions_component, &cloudwatch_component,   &autoscaling_component,
    &ecr_blobs_component,
};

const size_t component_count = sizeof component_catalog / sizeof *component_catalog;
_Static_assert(sizeof component_catalog / sizeof *component_catalog <= COMPONENTS_MAX,
               "raise COMPONENTS_MAX");

size_t component_index(const struct component *component)
{
    size_t i = 0;

    while (i < component_count && component_catalog[i] != component)
        i++;
    must(i < component_count);
    return i;
}

const struct component *component_of_path(const char *path)
{
    for (size_t i = 0; i < component_count; i++)
        if (component_catalog[i]->path && text_starts_with(path, component_catalog[i]->path))
            return component_catalog[i];
    return NULL;
}
