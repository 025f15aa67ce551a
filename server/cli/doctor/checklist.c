#include "server/cli/doctor/checklist.h"

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/cli/reply.h"

/* Those who must have responded before an item is ok. */
enum source { MANAGERS = 1, WORKERS = 2, LEADER = 4, EVERYONE = MANAGERS | WORKERS | LEADER };

static size_t count_in_state(const struct evidence *evidence, const char *key)
{
    const json_t *inspection = json_object_get(evidence->state, "inspection");

    return (size_t)reply_number(json_object_get(inspection, "production"), key);
}

static bool has_no_workers(const struct evidence *evidence)
{
    const json_t *worker;
    size_t i;

    json_array_foreach(json_object_get(evidence->workers, "workers"), i, worker)
    {
        if (!reply_has_text(worker, "status", "INACTIVE"))
            return false;
    }
    return true;
}

static bool has_no_services(const struct evidence *evidence)
{
    return count_in_state(evidence, "serviceCount") == 0;
}

static bool has_no_data(const struct evidence *evidence)
{
    return evidence->volume_count + count_in_state(evidence, "databaseCount") == 0;
}

/* A finding belongs to the first item that has its check and subject, or else to "other". */
static const struct item {
    const char *name, *text;
    unsigned sources; /* 0 for a manual item. */
    const char *checks[6];
    const char *subject; /* NULL for any. */
    bool (*is_empty)(const struct evidence *evidence);
    bool is_optional;
} items[] = {
    {"machines", "Every manager and worker works, and has disk space", EVERYONE,
     .checks = {"manager", "worker", "machine", "disk", "limits"}},
    {"network", "The machines reach each other's ports, and encrypt tasks' traffic", EVERYONE,
     .checks = {"port", "firewall", "route", "mtu", "overlay"}},
    {"clocks", "The machines' clocks agree", EVERYONE, .checks = {"clock"}},
    {"versions", "Versions and settings agree, and no upgrade is unfinished", EVERYONE,
     .checks = {"version", "upgrade", "settings"}},
    {"zones", "The managers' majority and all services survive the loss of any zone", EVERYONE,
     .checks = {"zone-loss", "pool"}},
    {"services", "Services, load balancers and databases work", EVERYONE,
     .checks = {"service", "placement", "listener", "volume", "database"},
     .is_empty = has_no_services},
    {"address", "The API has a floating address, or a DNS name to delegate", LEADER,
     .checks = {"address"}},
    {"certificates", "No certificate is about to expire", MANAGERS | LEADER,
     .checks = {"certificate"}},
    {"backups", "The cluster's state is backed up on schedule, and copied", MANAGERS | LEADER,
     .checks = {"backup"}, .subject = "cluster"},
    {"data", "DB instances, and volumes that hold a service, have recent backups", LEADER,
     .checks = {"backup"}, .is_empty = has_no_data},
    {"access",
     "The API verifies keys, and no worker, role or load balancer is known to be too open",
     EVERYONE, .checks = {"access", "exposure"}},
    {"https", "Other machines can call the API only over HTTPS", MANAGERS, .checks = {"https"}},
    {"audit", "Every manager keeps an audit trail", MANAGERS, .checks = {"audit"}},
    {"monitoring", "Every manager's metrics are scraped", MANAGERS, .checks = {"monitoring"}},
    {"other", "The doctor has no other finding", .sources = EVERYONE},
    {"encryption", "Managers and workers encrypt their directories", MANAGERS | WORKERS,
     .checks = {"encryption"}},
    {"faults", "Experiments cannot inject faults into machines", MANAGERS | WORKERS,
     .checks = {"faults"}, .is_optional = true},
    {"independence", .text = "The zones share no power supply, switch or host"},
    {"off-site", .text = "Copies of backups, and their keys and passwords, are kept elsewhere"},
    {"restore", .text = "You have restored the cluster's state and your data from those copies"},
    {"power-cut", .text = "You have cut the power of each zone under load, and it came back"},
    {"health", .text = "Each service has a health check that fails when it cannot serve"},
    {"alerts", .text = "An alert has reached a person"},
};

static const struct item *item_of(const json_t *finding)
{
    const struct item *other = NULL;

    for (const struct item *item = items; item < items + sizeof items / sizeof *items; item++) {
        if (text_in_list(reply_text(finding, "check"), item->checks) &&
            (!item->subject || reply_has_text(finding, "subject", item->subject)))
            return item;
        if (item->sources && !item->checks[0])
            other = item;
    }
    return other;
}

/* ---- missing responses */

static void add_missing(json_t *missing, const char *subject)
{
    scope(text_free) char *safe = safe_text_masked(subject);

    json_array_append_new(missing, json_string(safe));
}

static void find_missing_managers(const struct evidence *evidence, json_t *missing)
{
    const json_t *inspections = json_object_get(evidence->managers, "inspections"), *one;
    size_t i;

    if (json_array_size(inspections) == 0)
        add_missing(missing, "the managers");
    json_array_foreach(inspections, i, one)
    {
        if (!json_object_get(one, "production"))
            add_missing(missing, reply_text(one, "subject") ?: "a manager");
    }
}

/* Several workers may have one name, so their responses are counted. */
static void find_missing_workers(const struct diagnosis *diagnosis, const struct evidence *evidence,
                                 json_t *missing)
{
    json_auto_t *counts = json_object();
    const json_t *worker;
    size_t i;

    if (!evidence->workers)
        add_missing(missing, "the workers");
    json_array_foreach(json_object_get(evidence->workers, "workers"), i, worker)
    {
        scope(text_free) char *subject = mem_format("worker %s", reply_text(worker, "name") ?: "");
        const json_int_t count = reply_number(counts, subject) + 1;

        if (reply_has_text(worker, "status", "INACTIVE"))
            continue;
        json_object_set_new(counts, subject, json_integer(count));
        if ((size_t)count > diagnosis_production_count(diagnosis, subject))
            add_missing(missing, subject);
    }
}

/* Without a leader, the workers are not listed. The check "doctor" reports a call that failed, or
 * findings that were omitted. */
static void find_missing_state(const struct diagnosis *diagnosis, const struct evidence *evidence,
                               const json_t *findings, json_t *missing)
{
    bool is_partial = false;

    for (size_t i = 0; i < json_array_size(findings); i++)
        is_partial |= reply_has_text(json_array_get(findings, i), "check", "doctor");
    if (!evidence->workers || diagnosis_production_count(diagnosis, "cluster") == 0)
        add_missing(missing, "the leader");
    else if (is_partial)
        add_missing(missing, "the cluster");
}

/* ---- items */

static const char *state_of(const struct item *item, const struct evidence *evidence,
                            const json_t *findings, const json_t *missing)
{
    /* The most severe finding is the first. */
    const json_t *worst = json_array_get(findings, 0);

    if (!item->sources)
        return ITEM_MANUAL;
    if (worst && !reply_has_text(worst, "severity", SEVERITY_UNCHECKED))
        return item->is_optional ? ITEM_OPTIONAL : ITEM_FAILED;
    if (worst || json_array_size(missing) > 0)
        return ITEM_UNCHECKED;
    return item->is_empty && item->is_empty(evidence) ? ITEM_EMPTY : ITEM_OK;
}

/* The caller frees the result. */
static json_t *judge_item(const struct item *item, const struct diagnosis *diagnosis,
                          const struct evidence *evidence, const json_t *all)
{
    json_t *findings = json_array(), *missing = json_array(), *finding;
    size_t i;

    json_array_foreach(all, i, finding)
    {
        if (item_of(finding) == item)
            json_array_append(findings, finding);
    }
    if (item->sources & LEADER)
        find_missing_state(diagnosis, evidence, all, missing);
    if (item->sources & MANAGERS)
        find_missing_managers(evidence, missing);
    if (item->sources & WORKERS)
        find_missing_workers(diagnosis, evidence, missing);
    return json_pack("{s:s, s:s, s:s, s:o, s:o}", "name", item->name, "state",
                     state_of(item, evidence, findings, missing), "text", item->text, "findings",
                     findings, "missing", missing);
}

json_t *checklist_new(struct diagnosis *diagnosis, const struct evidence *evidence)
{
    static const struct finding_kind idle = {SEVERITY_RISK, "worker",
                                             "Set up workers (docs/guides/first-cluster.md)."};
    json_t *checklist = json_array();
    json_auto_t *findings = NULL;

    if (evidence->workers && has_no_workers(evidence))
        diagnosis_add(diagnosis, &idle, "cluster", NULL, "it has no workers");
    findings = diagnosis_findings(diagnosis);
    for (size_t i = 0; i < sizeof items / sizeof *items; i++)
        json_array_append_new(checklist, judge_item(&items[i], diagnosis, evidence, findings));
    return checklist;
}

size_t checklist_count(const json_t *checklist, const char *state)
{
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(checklist); i++)
        count += reply_has_text(json_array_get(checklist, i), "state", state);
    return count;
}
