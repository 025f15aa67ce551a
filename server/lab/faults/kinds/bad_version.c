/*
 * A failing deployment: the service gets a new task definition revision whose program does not
 * exist. When the fault ends, the service gets the old revision back and the bad one is
 * deregistered.
 */
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"

#define MISSING_PROGRAM "/cais-lab/bad-version"

/* Owned by the background jobs; the last one frees it. */
struct versions {
    char *cluster, *service;
    char *good, *bad; /* ARNs; NULL if not known or not created. */
};

struct bad_version {
    struct versions *versions;
};

/* ---- in the worker thread */

static const char *revision_of(const char *arn)
{
    return strrchr(arn, '/') ? strrchr(arn, '/') + 1 : arn;
}

/* Return the ARN of the service's task definition, or NULL with a message in *out_problem. The
 * caller frees either. */
static char *find_deployed(struct fault_job *job, const struct versions *versions,
                           char **out_problem)
{
    json_t *response = fault_job_call_ecs(
        job, "DescribeServices",
        json_pack("{s:s, s:[s]}", "cluster", versions->cluster, "services", versions->service),
        out_problem);
    const json_t *service = json_array_get(json_object_get(response, "services"), 0);
    char *arn = mem_string(reply_text(service, "taskDefinition"));

    if (response && !arn)
        *out_problem = mem_format(service ? "%s has no task definition: its task sets have them"
                                          : "service %s does not exist",
                                  versions->service);
    json_decref(response);
    return arn;
}

/* Return NULL, or an error message that the caller frees. */
static char *change(struct fault_job *job, const char *action, json_t *request)
{
    char *problem = NULL;

    json_decref(fault_job_call_ecs(job, action, request, &problem));
    return problem;
}

static char *deploy(struct fault_job *job, const struct versions *versions, const char *arn)
{
    return change(job, "UpdateService",
                  json_pack("{s:s, s:s, s:s}", "cluster", versions->cluster, "service",
                            versions->service, "taskDefinition", arn));
}

/* Turn a described task definition into the request for a bad revision. */
static void make_broken(json_t *definition)
{
    static const char *const described[] = {
        "taskDefinitionArn", "revision",     "status",       "requiresAttributes",
        "compatibilities",   "registeredAt", "registeredBy", "deregisteredAt",
    };
    json_t *container;
    size_t i;

    for (i = 0; i < sizeof described / sizeof *described; i++)
        json_object_del(definition, described[i]);
    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, container)
    {
        if (!json_is_false(json_object_get(container, "essential")))
            json_object_set_new(container, "entryPoint", json_pack("[s]", MISSING_PROGRAM));
    }
}

/* Return the new ARN, or NULL with a message in *out_problem. The caller frees either. */
static char *register_bad(struct fault_job *job, const char *good, char **out_problem)
{
    json_t *response = fault_job_call_ecs(job, "DescribeTaskDefinition",
                                          json_pack("{s:s}", "taskDefinition", good), out_problem);
    json_t *definition = json_incref(json_object_get(response, "taskDefinition"));
    char *arn;

    json_decref(response);
    if (!definition)
        return NULL;
    make_broken(definition);
    response = fault_job_call_ecs(job, "RegisterTaskDefinition", definition, out_problem);
    arn = mem_string(reply_text(json_object_get(response, "taskDefinition"), "taskDefinitionArn"));
    json_decref(response);
    return arn;
}

static char *deploy_bad(struct fault_job *job, void *own)
{
    struct versions *versions = own;
    char *problem = NULL;

    versions->good = find_deployed(job, versions, &problem);
    versions->bad = versions->good ? register_bad(job, versions->good, &problem) : NULL;
    if (!versions->bad)
        return problem;
    problem = deploy(job, versions, versions->bad);
    if (!problem)
        fault_job_report(job, "%s deploys %s, whose tasks cannot start", versions->service,
                         revision_of(versions->bad));
    return problem;
}

/* A service that was rolled back, or has another version by now, is left alone. */
static char *undo(struct fault_job *job, const struct versions *versions)
{
    char *problem = NULL;
    scope(text_free) char *deployed = find_deployed(job, versions, &problem);

    if (deployed && strcmp(deployed, versions->bad) == 0) {
        problem = deploy(job, versions, versions->good);
        if (!problem)
            fault_job_report(job, "%s goes back to %s", versions->service,
                             revision_of(versions->good));
    } else if (deployed) {
        fault_job_report(job, "%s stays at %s", versions->service, revision_of(deployed));
    }
    return problem ? problem
                   : change(job, "DeregisterTaskDefinition",
                            json_pack("{s:s}", "taskDefinition", versions->bad));
}

static char *restore_good(struct fault_job *job, void *own)
{
    const struct versions *versions = own;
    scope(text_free) char *problem = versions->bad ? undo(job, versions) : NULL;

    if (!problem)
        return NULL;
    return mem_format("%s; update %s to %s and deregister %s yourself", problem, versions->service,
                      revision_of(versions->good), revision_of(versions->bad));
}

/* ---- on the loop */

static void free_versions(struct fault_job *job, struct daemon *daemon, void *own)
{
    struct versions *versions = own;

    (void)job, (void)daemon;
    free(versions->cluster);
    free(versions->service);
    free(versions->good);
    free(versions->bad);
    free(versions);
}

static void read_service(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct target *target = fault_read_target(fault, words, layout);

    target->is_loose = true;
    if (!*target->service || target->count > 0 || target->choice != TARGET_NAMED ||
        strcmp(target->place, "*") != 0)
        words_refuse(words, "bad-version: expected only a service name");
}

static const char *cluster_of(const struct target *target, const struct lab_inventory *inventory)
{
    for (size_t i = 0; i < inventory->count; i++)
        if (target_has_task(target, &inventory->tasks[i]))
            return inventory->tasks[i].spec->assignment->cluster;
    return "default";
}

static char *begin(struct fault *fault, struct daemon *daemon)
{
    const struct target *target = &fault->targets[0];
    struct bad_version *own = fault->own;
    const struct fault *other;

    for (size_t i = 0; (other = active_faults_at(daemon->active_faults, i)); i++)
        if (other->kind == fault->kind && strcmp(other->targets[0].service, target->service) == 0)
            return mem_format("%s already has a bad version", target->service);
    own->versions = mem_new(struct versions);
    own->versions->cluster = mem_string(cluster_of(target, &daemon->inventory));
    own->versions->service = mem_string(target->service);
    touched_add(fault->touched, TOUCHED_DEPLOYMENTS, 1);
    fault_jobs_add(daemon->jobs, fault,
                   (struct fault_job_plan){FAULT_JOB_CLUSTER, deploy_bad, NULL, own->versions});
    return NULL;
}

static void end(struct fault *fault, struct daemon *daemon)
{
    struct bad_version *own = fault->own;

    fault_jobs_add(
        daemon->jobs, fault,
        (struct fault_job_plan){FAULT_JOB_CLUSTER, restore_good, free_versions, own->versions});
}

static char *lacks(const struct layout_options *options)
{
    if (strcmp(options->runtime, "hollow") != 0)
        return NULL;
    return mem_string("no task of this lab can fail; start one without --runtime hollow");
}

const struct fault_kind fault_bad_version = {
    .name = "bad-version",
    .usage = "SERVICE",
    .summary = "the service deploys a revision whose tasks cannot start",
    .own_size = sizeof(struct bad_version),
    .lacks = lacks,
    .read = read_service,
    .begin = begin,
    .end = end,
};
