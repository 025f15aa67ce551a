/* DescribeImages. Cais boots no machines, but stacks search for an image to put in a launch
 * template, so there is a placeholder for each family of Amazon Linux, and for any requested id. */
#include "server/api/ec2/describe/describe.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/base/text.h"

#define ECS_OWNER   "591542846629"
#define LINUX_OWNER "137112412989"

enum { IDS_MAX = 200 };

/* Users' templates hold these ids, so they never change. The first is that of the public
 * parameters (server/api/ssm/public.h). */
static const struct image {
    const char *id, *owner, *name;
} images[] = {
    {"ami-0ca15000000000001", ECS_OWNER, "cais-worker"},
    {"ami-0ca15000000000002", ECS_OWNER, "al2023-ami-ecs-hvm-2023.0.20250101-kernel-6.1-x86_64"},
    {"ami-0ca15000000000003", ECS_OWNER, "al2023-ami-ecs-hvm-2023.0.20250101-kernel-6.1-arm64"},
    {"ami-0ca15000000000004", ECS_OWNER, "amzn2-ami-ecs-hvm-2.0.20250101-x86_64-ebs"},
    {"ami-0ca15000000000005", ECS_OWNER, "amzn2-ami-ecs-hvm-2.0.20250101-arm64-ebs"},
    {"ami-0ca15000000000006", ECS_OWNER, "amzn2-ami-ecs-gpu-hvm-2.0.20250101-x86_64-ebs"},
    {"ami-0ca15000000000007", ECS_OWNER, "amzn-ami-2018.03.20250101-amazon-ecs-optimized"},
    {"ami-0ca15000000000008", LINUX_OWNER, "al2023-ami-2023.0.20250101.0-kernel-6.1-x86_64"},
    {"ami-0ca15000000000009", LINUX_OWNER, "al2023-ami-2023.0.20250101.0-kernel-6.1-arm64"},
    {"ami-0ca15000000000010", LINUX_OWNER, "amzn2-ami-hvm-2.0.20250101.0-x86_64-gp2"},
    {"ami-0ca15000000000011", LINUX_OWNER, "amzn2-ami-hvm-2.0.20250101.0-x86_64-ebs"},
    {"ami-0ca15000000000012", LINUX_OWNER, "amzn-ami-hvm-2018.03.0.20250101.0-x86_64-gp2"},
};

enum { IMAGE_COUNT = sizeof images / sizeof *images };

static const struct filter_path filters[] = {
    {"image-id", "image_id"},
    {"name", "name"},
    {"description", "description"},
    {"owner-id", "image_owner_id"},
    {"owner-alias", "image_owner_alias"},
    {"architecture", "architecture"},
    {"state", "image_state"},
    {"image-type", "image_type"},
    {"is-public", "is_public"},
    {"root-device-type", "root_device_type"},
    {"virtualization-type", "virtualization_type"},
    {NULL, NULL},
};

static const struct listing_row listing = {.filters = filters};

static void check_image_filters(struct check *check, size_t count, const void *elements)
{
    check_listing_filters(check, &listing, count, elements);
}

const struct field_rule machine_image_rules[] = {
    {"image_id", .name = "ImageIds", .max = IDS_MAX},
    {"owner", .name = "Owners", .max = IDS_MAX},
    {"image_id", .text = check_image_id},
    {"filter", .list = check_image_filters},
    {0},
};

static void add_if_matching(struct render *render, const char *id)
{
    const Ec2__DescribeImagesRequest *request = render->request;
    Ec2__DescribeImagesResponse *response = render->response;
    Ec2__BlockDeviceMapping root = EC2__BLOCK_DEVICE_MAPPING__INIT, *devices = &root;
    Ec2__Image view = EC2__IMAGE__INIT;
    scope(text_free) char *date = NULL;
    size_t at = IMAGE_COUNT - 1;

    while (at > 0 && !same(images[at].id, id))
        at--;
    /* Earlier rows are newer, so that a search for the most recent has one result. */
    view.creation_date = date = mem_format("2025-01-01T00:%02zu:00.000Z", IMAGE_COUNT - at);
    view.image_id = UNCONST(id);
    view.name = UNCONST(images[at].name);
    view.description = UNCONST("Placeholder: Cais does not boot machine images");
    view.image_owner_id = UNCONST(images[at].owner);
    view.image_owner_alias = UNCONST("amazon");
    view.architecture = UNCONST(strstr(view.name, "arm64") ? "arm64" : "x86_64");
    view.image_state = UNCONST("available");
    view.image_type = UNCONST("machine");
    view.virtualization_type = UNCONST("hvm");
    view.root_device_type = UNCONST("ebs");
    view.root_device_name = root.device_name = UNCONST(ROOT_DEVICE);
    view.block_device_mapping = &devices;
    view.n_block_device_mapping = 1;
    SET(&view, is_public, true);
    if ((request->n_owner == 0 || text_in_array("amazon", request->owner, request->n_owner) ||
         text_in_array(view.image_owner_id, request->owner, request->n_owner)) &&
        listing_passes(&listing, request->n_filter, request->filter, &view.base))
        ADD(response, images_set, (Ec2__Image *)message_copy(&view.base));
}

int render_machine_images(struct render *render)
{
    const Ec2__DescribeImagesRequest *request = render->request;
    struct check check = {0};

    for (size_t i = 0; i < request->n_image_id; i++)
        add_if_matching(render, request->image_id[i]);
    for (size_t i = 0; i < IMAGE_COUNT && request->n_image_id == 0; i++)
        add_if_matching(render, images[i].id);
    check_dry_run(&check, &request->base);
    render->problem = check.problem;
    return render->problem ? RENDER_PROBLEM : 0;
}
