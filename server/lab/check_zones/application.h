/*
 * The services that are deployed in a running lab, and which requests each of them gets.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/bytes.h"
#include "server/lab/layout.h"
#include "server/lab/rehearsal/service.h"

enum { APPLICATION_PATHS_MAX = 8, APPLICATION_SKIPS_MAX = 100 };

/* What the user has asked for. */
struct application_choices {
    const char *paths[APPLICATION_PATHS_MAX]; /* /PATH or SERVICE=/PATH */
    const char *skips[APPLICATION_SKIPS_MAX]; /* Names of services, databases and load balancers. */
    size_t path_count, skip_count;
};

struct deployed_service {
    char *name;    /* As a scenario names it. */
    char *subject; /* As `cais doctor` names it: "service shop/web". */
    char *cluster;
    /* The options of its `load`, each after a space: " path /a path /b". Empty if it gets none. */
    struct buffer paths;
    unsigned chosen_count; /* Of those paths, how many the user has named. */
    char *health_path;     /* To use instead if the default path is not answered; otherwise NULL. */
};

/* Set the first two fields and zero the rest. */
struct application {
    struct service_api api;
    const struct layout *layout;
    struct application_choices choices;
    struct deployed_service *services; /* Without skipped ones. */
    size_t count;
    json_t *zone_counts; /* Of each subject before the first cut (settle.h). */
};

/* Check the form of the paths. Returns NULL, or an error message that the caller frees. */
char *application_check_choices(const struct application_choices *choices);

/* Find the services. Returns like the above. */
char *application_find(struct application *application);
void application_fini(struct application *application);

/* Return whether the user has excluded a subject of `cais doctor`. */
bool application_skips(const struct application *application, const char *subject);

/* Return an array of sentences about what the load does not test. The caller frees it. */
json_t *application_untested(const struct application *application);
