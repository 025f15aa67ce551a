#include "server/api/ecs/service/ebs.h"

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/checks.h"
#include "server/api/state/apply_internal.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"

/* An image file on ext4 must be smaller than 16 TiB. The other two are EBS's limits. */
enum { SIZE_GIB_MAX = 16383, IOPS_MAX = 256000, THROUGHPUT_MAX = 2000 };

static const struct field_rule volume_rules[] = {
    {"size_in_gib", .defaults_to_zero = true, .min = 1, .max = SIZE_GIB_MAX},
    {"iops", .max = IOPS_MAX},
    {"throughput", .max = THROUGHPUT_MAX},
    {"role_arn", .max = LIMIT_REASON_CHARS},
    {"volume_type", .choices = CHOICES("gp2", "gp3", "io1", "io2", "sc1", "st1", "standard"),
     .error = "volumeType must be gp2, gp3, io1, io2, sc1, st1 or standard."},
    {"filesystem_type", .choices = CHOICES("ext3", "ext4", "xfs"),
     .error = "filesystemType must be ext3, ext4 or xfs."},
    {"tag_specifications", .max = 1,
     .rules = RULES({"resource_type", .required = true, .choices = CHOICES("volume"),
                     .error = "tagSpecifications.resourceType must be volume."},
                    {"tags", .tags = true})},
    {0},
};

#define INCOMPLETE "volumeConfigurations must have a name and a managedEBSVolume."

const struct field_rule ecs_volume_configuration_rules[] = {
    {"name", .present = true, .error = INCOMPLETE},
    {"name", .name = "volumeConfigurations.name", .max = LIMIT_NAME_CHARS},
    {"managed_ebs_volume", .missing = INCOMPLETE, .rules = volume_rules},
    {0},
};

/* In AWS the volume has tags, on which the managed policy for this role depends. */
static int need_volume(struct access *access, const void *subject)
{
    static const char *const actions[] = {"ec2:CreateVolume", "ec2:AttachVolume",
                                          "ec2:DetachVolume", "ec2:DeleteVolume"};

    (void)subject;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        struct access_need *need =
            access_action(access, actions[i], access_arn(access, "ec2", "volume/*"));

        access_key(access, need, "aws:RequestTag/AmazonECSManaged", "true");
        access_key(access, need, "aws:ResourceTag/AmazonECSManaged", "true");
    }
    return 0;
}

struct role_use ebs_role_use(const Ecs__CreateServiceRequest *spec)
{
    const Ecs__ServiceManagedEbsVolume *volume =
        spec->n_volume_configurations > 0 ? spec->volume_configurations[0]->managed_ebs_volume
                                          : NULL;

    return (struct role_use){volume ? volume->role_arn : NULL, need_volume, NULL,
                             .service = ECS_PRINCIPAL};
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
    return name ? out_up(service_role_require(a, ebs_role_use(spec))) : 0;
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
