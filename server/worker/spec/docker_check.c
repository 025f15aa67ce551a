#include "server/worker/spec/docker_check.h"

#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"

enum {
    NS_PER_MS = 1000000,
    /* Docker's defaults. */
    DOCKER_INTERVAL_MS = 30000,
    DOCKER_TIMEOUT_MS = 30000,
    DOCKER_START_INTERVAL_MS = 5000,
    DOCKER_RETRIES = 3,
};

bool docker_check_is_wanted(const Supervise__Container *container)
{
    const bool is_disabled = container->definition->health_check && !container->health_check;

    return !is_disabled && docker_label(container->definition, HEALTH_CHECK_LABEL);
}

/* Return a check with the image's command, or NULL if it has none. The caller frees the result. */
static Supervise__HealthCheck *check_of_test(const json_t *test)
{
    const char *kind = json_string_value(json_array_get(test, 0));
    const bool in_shell = text_equals(kind, "CMD-SHELL");
    Supervise__HealthCheck *check;

    if ((!in_shell && !text_equals(kind, "CMD")) || json_array_size(test) < 2)
        return NULL;
    check = (Supervise__HealthCheck *)message_new(&supervise__health_check__descriptor);
    check->argv = mem_new_array(char *, json_array_size(test) + 1);
    if (in_shell) {
        check->argv[check->n_argv++] = mem_string("/bin/sh");
        check->argv[check->n_argv++] = mem_string("-c");
    }
    for (size_t i = 1; i < json_array_size(test); i++) {
        const char *word = json_string_value(json_array_get(test, i));

        check->argv[check->n_argv++] = mem_string(word ? word : "");
    }
    return check;
}

static uint32_t first_given(uint32_t own, const json_t *of_image, const char *name, json_int_t unit,
                            uint32_t fallback)
{
    const json_int_t inherited = json_integer_value(json_object_get(of_image, name)) / unit;

    return own ? own : inherited > 0 ? (uint32_t)MIN(inherited, UINT32_MAX) : fallback;
}

void docker_check_apply(Supervise__Container *container, const json_t *of_image)
{
    struct health_times own = {0};
    Supervise__HealthCheck *check = container->health_check;

    if (!check)
        check = container->health_check = check_of_test(json_object_get(of_image, "Test"));
    if (!check)
        return;
    (void)health_times_parse(docker_label(container->definition, HEALTH_CHECK_LABEL), &own);
    check->interval_ms =
        first_given(own.interval_ms, of_image, "Interval", NS_PER_MS, DOCKER_INTERVAL_MS);
    check->timeout_ms =
        first_given(own.timeout_ms, of_image, "Timeout", NS_PER_MS, DOCKER_TIMEOUT_MS);
    check->retries = first_given(own.retries, of_image, "Retries", 1, DOCKER_RETRIES);
    check->start_period_ms =
        first_given(own.start_period_ms, of_image, "StartPeriod", NS_PER_MS, 0);
    check->start_interval_ms = first_given(own.start_interval_ms, of_image, "StartInterval",
                                           NS_PER_MS, DOCKER_START_INTERVAL_MS);
}
