/* Finds what is wrong in the responses of the operator's List operations. */
#include "server/api/volumes/advice.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/cli/flapping_text.h"
#include "server/cli/reply.h"
#include "server/cli/version/version_report.h"
#include "server/migrations/state/agent_version.h"
#include "server/system/clock.h"

enum { SILENT_MS = 5000, DAY_S = 86400, CERTIFICATE_DAYS_MIN = 7 };

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = reply_text(object, key);

    return text ? text : "";
}

/* Negative for a time in the past. */
static double days_until(const json_t *time)
{
    return (json_number_value(time) - (double)clock_wall_ms() / 1000) / DAY_S;
}

/* ---- managers */

void mark_deaf_managers(json_t *response, const json_t *inspected)
{
    const json_t *inspection;
    json_t *manager;

    reply_each (manager, response, "managers") {
        scope(text_free) char *subject = mem_format("manager %s", text_of(manager, "name"));

        reply_each (inspection, inspected, "inspections")
            if (reply_has_text(inspection, "subject", subject) &&
                !json_object_get(inspection, "startedMs") &&
                reply_has_text(manager, "release", levels_known.release))
                json_object_set_new(manager, "deaf", json_true());
    }
}

static bool is_silent(const json_t *manager)
{
    return reply_number(manager, "silentMs") >= SILENT_MS || json_object_get(manager, "deaf");
}

static void blame_manager(struct diagnosis *diagnosis, const char *name)
{
    diagnosis_add_silent(diagnosis, "manager", name);
    diagnosis_blame(diagnosis, "manager", "manager", name);
    diagnosis_blame(diagnosis, "port", "manager", name);
}

void diagnose_missing_managers(struct diagnosis *diagnosis, const json_t *inspected)
{
    static const char prefix[] = "manager ";
    const json_t *inspection;

    reply_each (inspection, inspected, "inspections") {
        const char *subject = text_of(inspection, "subject");

        if (text_starts_with(subject, prefix) && !json_object_get(inspection, "startedMs"))
            blame_manager(diagnosis, subject + strlen(prefix));
    }
    diagnosis_blame(diagnosis, "manager", "cluster", NULL);
    diagnosis_blame(diagnosis, "zone-loss", "cluster", NULL);
}

/* `address` is HOST:PORT or [HOST]:PORT. */
static void blame_ping(struct diagnosis *diagnosis, const char *address)
{
    const char *port = strrchr(address, ':'), *start = address + (*address == '[');
    scope(text_free) char *host =
        mem_format("%.*s", port ? (int)(port - start) - (start > address) : 0, start);

    diagnosis_blame(diagnosis, "mtu", "address", host);
}

static void diagnose_manager(struct diagnosis *diagnosis, const json_t *manager)
{
    static const struct finding_kind full = {SEVERITY_PROBLEM, "disk",
                                             "Free some space (docs/guides/recovery.md)."};
    static const struct finding_kind differs = {SEVERITY_PROBLEM, "settings",
                                                "See `cais settings list`."};
    static const struct finding_kind expiring = {SEVERITY_RISK, "certificate",
                                                 "Search its log for certificate.unrenewed."};
    const json_t *expiry = json_object_get(manager, "certificateEndsAt"), *setting;
    const char *name = text_of(manager, "name");
    scope(text_free) char *removal = mem_format(
        "Start it, and open its Raft port. If it is gone for good, run `cais managers remove %s`.",
        name);
    const struct finding_kind silent = {SEVERITY_PROBLEM, "manager", removal};

    if (is_silent(manager)) {
        diagnosis_add(diagnosis, &silent, "manager", name, "it does not respond at %s",
                      text_of(manager, "address"));
        blame_manager(diagnosis, name);
        blame_ping(diagnosis, text_of(manager, "address"));
    }
    if (json_is_true(json_object_get(manager, "diskFull")))
        diagnosis_add(diagnosis, &full, "manager", name, "its disk is full");
    reply_each (setting, manager, "differingSettings")
        if (json_is_string(setting))
            diagnosis_add(diagnosis, &differs, "manager", name,
                          "its value of %s differs from the cluster's", json_string_value(setting));
    if (expiry && days_until(expiry) < CERTIFICATE_DAYS_MIN)
        diagnosis_add(diagnosis, &expiring, "manager", name, "its certificate has %.1f days left",
                      days_until(expiry));
}

/* Standbys do not help: promoting one takes a majority. */
static void diagnose_quorum(struct diagnosis *diagnosis, const json_t *response, const char *zone)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "zone-loss", "Have a working, voting manager in each of three zones."};
    size_t voters = 0, left = 0;
    const json_t *manager;

    reply_each (manager, response, "managers") {
        if (!reply_has_text(manager, "role", "voter"))
            continue;
        voters++;
        left += !is_silent(manager) && !reply_has_text(manager, "zone", zone);
    }
    if (2 * left <= voters)
        diagnosis_add(diagnosis, &kind, "zone", zone,
                      "without it, %zu of %zu voters would be left: no quorum, so no task would be "
                      "replaced",
                      left, voters);
}

void diagnose_managers(struct diagnosis *diagnosis, const json_t *response)
{
    const json_t *manager;

    reply_each (manager, response, "managers") {
        diagnose_manager(diagnosis, manager);
        diagnose_quorum(diagnosis, response, text_of(manager, "zone"));
    }
}

/* ---- workers */

static void diagnose_flapping(struct diagnosis *diagnosis, const json_t *worker)
{
    scope(text_free) char *text = flapping_text(worker);
    scope(text_free) char *advice = text ? flapping_advice(worker) : NULL;

    if (text)
        diagnosis_add(diagnosis, &(struct finding_kind){SEVERITY_RISK, "worker", advice}, "worker",
                      text_of(worker, "name"), "%s", text);
}

void diagnose_workers(struct diagnosis *diagnosis, const json_t *response)
{
    static const struct finding_kind ambiguous = {
        SEVERITY_RISK, "worker", "Remove the old one by its id, or give one another --name."};
    static const struct finding_kind too_old = {SEVERITY_PROBLEM, "worker",
                                                "Upgrade it (docs/guides/upgrades.md)."};
    json_auto_t *names = json_object();
    const json_t *worker;

    reply_each (worker, response, "workers") {
        const char *name = text_of(worker, "name");
        scope(text_free) char *removal =
            mem_format("Start it. If it is gone for good, run `cais workers remove %s`.",
                       text_of(worker, "id"));
        scope(text_free) char *check = mem_format("See `cais workers check %s` and its log.", name);
        scope(text_free) char *activation =
            mem_format("When its maintenance is over, run `cais workers activate %s`.", name);
        const struct finding_kind impaired = {SEVERITY_PROBLEM, "worker", check};
        const struct finding_kind draining = {SEVERITY_RISK, "worker", activation};

        if (reply_has_text(worker, "status", "INACTIVE"))
            continue;
        if (version_is_before(text_of(worker, "release"), levels_known.previous_release)) {
            diagnosis_add(
                diagnosis, &too_old, "worker", name,
                "managers of this version refuse its version, %s, and then replace its tasks",
                text_of(worker, "release"));
        } else if (!json_is_true(json_object_get(worker, "connected"))) {
            diagnosis_add(diagnosis, &(struct finding_kind){SEVERITY_PROBLEM, "worker", removal},
                          "worker", name, "it is not connected, so its machine was not checked");
            diagnosis_add_silent(diagnosis, "worker", name);
            diagnosis_blame(diagnosis, "worker", "worker", name);
        } else if (*text_of(worker, "impairment")) {
            diagnosis_add(diagnosis, &impaired, "worker", name, "%s",
                          text_of(worker, "impairment"));
        }
        diagnose_flapping(diagnosis, worker);
        if (reply_has_text(worker, "status", "DRAINING"))
            diagnosis_add(diagnosis, &draining, "worker", name,
                          "it is draining, and gets no tasks");
        if (json_object_get(names, name))
            diagnosis_add(diagnosis, &ambiguous, "worker", name, "several workers have this name");
        json_object_set_new(names, name, json_true());
    }
}

void diagnose_versions(struct diagnosis *diagnosis, const json_t *managers, const json_t *workers)
{
    json_auto_t *report = version_report_new(&levels_known, managers, workers);
    const json_t *next = json_object_get(report, "next");
    bool is_unknown = reply_has_text(next, "step", "restore-managers") ||
                      reply_has_text(next, "step", "check-workers");
    const struct finding_kind kind = {is_unknown ? SEVERITY_UNCHECKED : SEVERITY_RISK, "version",
                                      text_of(next, "advice")};

    if (is_unknown)
        diagnosis_blame(diagnosis, "version", "cluster", NULL);
    if (!reply_has_text(next, "step", "none"))
        diagnosis_add(diagnosis, &kind, "cluster", NULL, "%s",
                      is_unknown ? "not all versions are known"
                                 : "not all of it is at this program's version and level");
}

/* ---- floating addresses */

static void diagnose_address(struct diagnosis *diagnosis, const json_t *address)
{
    static const char list[] = "`cais addresses list` shows why other nodes cannot hold it.";
    static const struct finding_kind unheld = {SEVERITY_PROBLEM, "address", list};
    static const struct finding_kind single = {SEVERITY_RISK, "zone-loss", list};
    static const struct finding_kind split = {SEVERITY_PROBLEM, "address",
                                              "Let VRRP (IP protocol 112) pass between the nodes."};
    const char *name = text_of(address, "address");
    const json_t *node, *holder = NULL;
    bool has_successor = false;

    reply_each (node, address, "nodes") {
        if (!reply_has_text(node, "state", "holding"))
            continue;
        if (holder)
            diagnosis_add(diagnosis, &split, "address", name, "both %s and %s hold it",
                          text_of(holder, "worker"), text_of(node, "worker"));
        if (*text_of(node, "problem"))
            diagnosis_add(diagnosis, &unheld, "address", name, "%s holds it, although %s",
                          text_of(node, "worker"), text_of(node, "problem"));
        holder = node;
    }
    reply_each (node, address, "nodes")
        has_successor |= (reply_has_text(node, "state", "standby") ||
                          reply_has_text(node, "state", "holding")) &&
                         !*text_of(node, "problem") &&
                         !reply_has_text(node, "zone", text_of(holder, "zone"));
    if (!holder)
        diagnosis_add(diagnosis, &unheld, "address", name, "no node reports that it holds it");
    else if (!has_successor)
        diagnosis_add(diagnosis, &single, "zone", text_of(holder, "zone"),
                      "without it, no node could fully serve the address %s", name);
}

void diagnose_addresses(struct diagnosis *diagnosis, const json_t *response)
{
    const json_t *address;

    reply_each (address, response, "addresses")
        diagnose_address(diagnosis, address);
}

/* ---- volumes */

/* The caller frees the result. */
static char *qualified_name(const json_t *object, const char *key)
{
    return reply_has_text(object, "cluster", "default")
               ? mem_string(text_of(object, key))
               : mem_format("%s/%s", text_of(object, "cluster"), text_of(object, key));
}

/* The backups of DB instances are checked by RDS. */
static bool needs_backup(const json_t *volume)
{
    const json_t *copy;

    reply_each (copy, volume, "copies")
        if (!json_is_true(json_object_get(copy, "database")) &&
            (json_array_size(json_object_get(copy, "heldServices")) > 0 ||
             reply_text(copy, "poolDirectory")))
            return true;
    return false;
}

size_t count_volumes_to_back_up(const json_t *response)
{
    const json_t *volume;
    size_t count = 0;

    reply_each (volume, response, "volumes")
        count += needs_backup(volume);
    return count;
}

static void diagnose_volume(struct diagnosis *diagnosis, const json_t *volume)
{
    scope(text_free) char *argument =
        volume_argument(text_of(volume, "name"), text_of(volume, "cluster"));
    scope(text_free) char *show = mem_format("See `cais volumes show %s`.", argument);
    scope(text_free) char *schedule =
        mem_format("Schedule backups with `cais volumes backup %s --every 1d%s`.", argument,
                   json_object_get(volume, "backupPlan")
                       ? ""
                       : " --repository REPOSITORY --secret SECRET --create-repository");
    const struct finding_kind troubled = {SEVERITY_PROBLEM, "volume", show};
    const struct finding_kind unsaved = {SEVERITY_RISK, "backup", schedule};
    scope(text_free) char *name = qualified_name(volume, "name");
    const json_t *saved = json_object_get(volume, "backedUpAt"), *trouble, *copy;
    const bool is_held = needs_backup(volume);

    reply_each (trouble, volume, "troubles")
        if (json_is_string(trouble))
            diagnosis_add(diagnosis, &troubled, "volume", name, "%s", json_string_value(trouble));
    reply_each (copy, volume, "copies")
        if (reply_has_text(copy, "workerState", "lost") && reply_has_text(copy, "state", "present"))
            diagnosis_blame(diagnosis, "volume", "volume", name);
    if (is_held && !saved)
        diagnosis_add(diagnosis, &unsaved, "volume", name, "it has no backup");
    else if (is_held && -days_until(saved) > DATA_BACKUP_DAYS_MAX)
        diagnosis_add(diagnosis, &unsaved, "volume", name, "its newest backup is %.0f days old",
                      -days_until(saved));
}

void diagnose_volumes(struct diagnosis *diagnosis, const json_t *response)
{
    const json_t *volume;

    reply_each (volume, response, "volumes")
        diagnose_volume(diagnosis, volume);
}

void diagnose_waits(struct diagnosis *diagnosis, const json_t *response)
{
    const json_t *wait;

    reply_each (wait, response, "waits") {
        const struct finding_kind kind = {SEVERITY_PROBLEM, "placement", text_of(wait, "text")};
        scope(text_free) char *name = qualified_name(wait, "service");

        diagnosis_add(diagnosis, &kind, "service", name, "a task waits: %s",
                      text_of(wait, "reason"));
        if (reply_has_text(wait, "reason", "worker_lost"))
            diagnosis_blame(diagnosis, "placement", "service", name);
    }
}
