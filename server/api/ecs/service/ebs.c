#include "server/api/ecs/service/ebs.h"

#include "proto/base/text.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/task/volume.h"
#include "server/api/ecs/checks.h"
#include "server/api/kit/rules.h"
#include "server/api/state/apply_internal.h"

/* An image file on ext4 must be smaller than 16 TiB. The other two are EBS's limits. */
enum { SIZE_GIB_MAX = 16383, IOPS_MAX = 256000, THROUGHPUT_MAX = 2000 };

static void check_volume(struct check *check, const Ecs__ServiceManagedEbsVolume *volume)
{
    check_range(check, "sizeInGiB", true, volume->size_in_gib, 1, SIZE_GIB_MAX);
    check_range(check, "iops", true, volume->iops, 0, IOPS_MAX);
    check_range(check, "throughput", true, volume->throughput, 0, THROUGHPUT_MAX);
    check_length(check, "roleArn", volume->role_arn, LIMIT_REASON_CHARS);
    if (volume->volume_type &&
        !text_in_list(volume->volume_type,
                      CHOICES("gp2", "gp3", "io1", "io2", "sc1", "st1", "standard")))
        check_parameter(check, "volumeType must be gp2, gp3, io1, io2, sc1, st1 or standard.");
    if (volume->filesystem_type &&
        !text_in_list(volume->filesystem_type, CHOICES("ext3", "ext4", "xfs")))
        check_parameter(check, "filesystemType must be ext3, ext4 or xfs.");
    check_count(check, "tagSpecifications", volume->n_tag_specifications, 1);
    for (size_t i = 0; i < volume->n_tag_specifications && !check->problem; i++) {
        const Ecs__EbsTagSpecification *tags = volume->tag_specifications[i];

        if (!text_equals(tags->resource_type, "volume"))
            check_parameter(check, "tagSpecifications.resourceType must be volume.");
        check_tags(check, tags->n_tags, tags->tags);
    }
}

void check_volume_configurations(struct check *check, size_t count,
                                 Ecs__ServiceVolumeConfiguration *const *items)
{
    check_count(check, "volumeConfigurations", count, 1);
    if (count == 0)
        return;
    check_length(check, "volumeConfigurations.name", items[0]->name, LIMIT_NAME_CHARS);
    if (items[0]->name && items[0]->managed_ebs_volume)
        check_volume(check, items[0]->managed_ebs_volume);
    else
        check_parameter(check, "volumeConfigurations must have a name and a managedEBSVolume.");
}

int ebs_check_definition(struct apply *a, const Ecs__CreateServiceRequest *spec,
                         const State__TaskDefinition *definition)
{
    const Ecs__Volume *volume =
        definition->spec ? volume_configured_at_launch(definition->spec) : NULL;
    const char *name =
        spec && spec->n_volume_configurations > 0 ? spec->volume_configurations[0]->name : NULL;

    if (name && !(volume && text_equals(volume->name, name)))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "volumeConfigurations names " QUOTED
                            ", but the task definition has no such volume with configuredAtLaunch.",
                            name);
    if (volume && !name)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The task definition has a volume with configuredAtLaunch, so it needs "
                            "a service with volumeConfigurations.");
    return 0;
}

void ebs_clear_unused(struct apply *a, const Ecs__CreateServiceRequest *spec,
                      const State__TaskDefinition *definition, Ecs__UpdateServiceRequest *request)
{
    Ecs__ServiceVolumeConfiguration **list;

    if (!spec || spec->n_volume_configurations == 0 || request->n_volume_configurations > 0 ||
        !definition->spec || volume_configured_at_launch(definition->spec))
        return;
    list = a->memory.alloc(a->memory.allocator_data, sizeof *list);
    *list = a->memory.alloc(a->memory.allocator_data, sizeof **list);
    ecs__service_volume_configuration__init(*list);
    request->volume_configurations = list;
    request->n_volume_configurations = 1;
}
