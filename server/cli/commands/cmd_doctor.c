/* `cais doctor`: checks a whole cluster. It makes every check that it can, even without a leader.
 */
#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/doctor/checklist.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"

enum { EXIT_PROBLEMS = 3, EXIT_DOUBTS = 4 };

struct doctor {
    struct operate operate;
    struct diagnosis *diagnosis;
    struct evidence evidence; /* Owns its responses. */
    bool has_contact;         /* Some call has succeeded. */
};

/* Return the response, which the caller frees, or NULL after reporting `what` as unchecked. Takes
 * ownership of `request`. */
static json_t *call(struct doctor *doctor, const char *action, json_t *request, const char *what)
{
    static const struct finding_kind failed = {SEVERITY_UNCHECKED, "doctor",
                                               "Remove that cause, and check again."};
    json_t *response = operate_try(&doctor->operate, action, request);

    doctor->has_contact |= response != NULL;
    if (!response)
        diagnosis_add(doctor->diagnosis, &failed, "cluster", NULL, "%s were not checked: %s", what,
                      contact_problem(doctor->operate.contact));
    return response;
}

/* Return whether the managers that responded all lack a leader. */
static bool check_manager_machines(struct doctor *doctor)
{
    static const struct finding_kind silent = {
        SEVERITY_UNCHECKED, "manager",
        "It is down, cut off or overloaded. Try `cais doctor` on its machine."};
    uint64_t sent_ms = clock_steady_ms();
    const json_t *response = doctor->evidence.managers =
        call(doctor, "InspectManagers", NULL, "the managers' machines");
    bool has_response = false, has_leader = false;
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(response, "inspections"), i, one)
    {
        const char *subject = reply_text(one, "subject");

        if (!subject || !json_object_get(one, "startedMs")) {
            diagnosis_add(doctor->diagnosis, &silent, subject, NULL, "its machine was not checked");
            continue;
        }
        diagnosis_merge(doctor->diagnosis, one);
        diagnosis_add_clock(doctor->diagnosis, subject, sent_ms, reply_number(one, "startedMs"),
                            reply_number(one, "endedMs"));
        has_response = true;
        has_leader |= json_is_true(json_object_get(one, "knowsLeader"));
    }
    return has_response && !has_leader;
}

/* Without a leader, the inspection is the only evidence of which managers are silent. */
static void report_no_leader(struct doctor *doctor)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "manager",
        "A majority of the voters must run and reach each other (docs/guides/recovery.md)."};

    diagnosis_add(doctor->diagnosis, &kind, "cluster", NULL,
                  "no leader is in reach, so workers, volumes, addresses, settings and "
                  "versions were not checked");
    diagnose_missing_managers(doctor->diagnosis, doctor->evidence.managers);
}

static void check_state(struct doctor *doctor)
{
    const json_t *response = doctor->evidence.state =
        call(doctor, "InspectState", NULL, "services, certificates, backups and zones");

    diagnosis_merge(doctor->diagnosis, json_object_get(response, "inspection"));
}

static void check_volumes(struct doctor *doctor)
{
    json_t *request = json_object();

    while (request) {
        json_auto_t *page = call(doctor, "ListVolumes", request, "volumes");
        const char *token = reply_text(page, "nextToken");

        diagnose_volumes(doctor->diagnosis, page);
        doctor->evidence.volume_count += count_volumes_to_back_up(page);
        request = token ? json_pack("{s:s}", "nextToken", token) : NULL;
    }
}

static void check_through_leader(struct doctor *doctor)
{
    json_auto_t *managers = call(doctor, "ListManagers", NULL, "the quorum, settings and versions");
    const json_t *workers = doctor->evidence.workers =
        call(doctor, "ListWorkers", NULL, "workers and versions");
    json_auto_t *addresses = call(doctor, "ListAddresses", NULL, "floating addresses");
    json_auto_t *waits = call(doctor, "ListWaits", NULL, "waiting tasks");

    mark_deaf_managers(managers, doctor->evidence.managers);
    diagnose_managers(doctor->diagnosis, managers);
    diagnose_workers(doctor->diagnosis, workers);
    if (managers && workers)
        diagnose_versions(doctor->diagnosis, managers, workers);
    diagnose_addresses(doctor->diagnosis, addresses);
    diagnose_waits(doctor->diagnosis, waits);
    check_volumes(doctor);
    diagnose_worker_machines(doctor->diagnosis, doctor->operate.contact, workers);
}

static int print_result(const struct doctor *doctor)
{
    size_t problems = diagnosis_count(doctor->diagnosis, SEVERITY_PROBLEM);
    size_t risks = diagnosis_count(doctor->diagnosis, SEVERITY_RISK);
    size_t unchecked = diagnosis_count(doctor->diagnosis, SEVERITY_UNCHECKED);
    int code = problems ? EXIT_PROBLEMS : risks || unchecked ? EXIT_DOUBTS : EXIT_DONE;

    if (doctor->operate.json) {
        reply_print_and_free(json_pack("{s:o, s:o}", "findings",
                                       diagnosis_findings(doctor->diagnosis), "silent",
                                       diagnosis_silent(doctor->diagnosis)));
    } else if (code == EXIT_DONE) {
        puts("Nothing to report.");
    } else {
        diagnosis_print(doctor->diagnosis, stdout);
        printf("\nProblems: %zu. Risks: %zu. Unchecked: %zu.\n", problems, risks, unchecked);
    }
    return code;
}

static int print_checklist(const struct doctor *doctor)
{
    json_auto_t *checklist = checklist_new(doctor->diagnosis, &doctor->evidence);
    size_t failed = checklist_count(checklist, ITEM_FAILED);
    size_t unchecked = checklist_count(checklist, ITEM_UNCHECKED);

    if (doctor->operate.json) {
        reply_print_and_free(json_pack("{s:O, s:o}", "checklist", checklist, "silent",
                                       diagnosis_silent(doctor->diagnosis)));
    } else {
        diagnosis_print_checklist(doctor->diagnosis, checklist, stdout);
        printf(
            "\nFailed: %zu. Unchecked: %zu. To verify by hand: %zu (docs/guides/production.md).\n",
            failed, unchecked, checklist_count(checklist, ITEM_MANUAL));
    }
    return failed ? EXIT_PROBLEMS : unchecked ? EXIT_DOUBTS : EXIT_DONE;
}

int doctor_main(int argc, char **argv)
{
    bool is_production = false;
    const struct flag flags[] = {
        {"production", NULL,
         "Print the checklist for going into production. Exits with 3 if an item fails, and with 4 "
         "if none fails but one is unchecked",
         FLAG_AT(&is_production)},
    };
    struct doctor doctor = {.operate = {.own = flags, .own_count = sizeof flags / sizeof *flags}};
    int code;

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "Check the whole cluster, and show what to do: ports, firewalls, MTU, clocks, "
                  "limits, disks, versions, settings, certificates, backups, and what would not "
                  "survive the loss of each zone. Exits with 3 if there are problems, with 4 if "
                  "there are only risks or unchecked items, and with 1 if no call succeeds.",
                  &doctor.operate);
    doctor.diagnosis = diagnosis_new();
    if (is_production)
        diagnosis_include_production(doctor.diagnosis);
    if (check_manager_machines(&doctor))
        report_no_leader(&doctor);
    else
        check_through_leader(&doctor);
    check_state(&doctor);
    diagnosis_compare_clocks(doctor.diagnosis);
    if (!doctor.has_contact)
        code = cli_failed(argv[0], "%s", contact_problem(doctor.operate.contact));
    else
        code = is_production ? print_checklist(&doctor) : print_result(&doctor);
    json_decref(doctor.evidence.managers);
    json_decref(doctor.evidence.workers);
    json_decref(doctor.evidence.state);
    diagnosis_free(doctor.diagnosis);
    operate_fini(&doctor.operate);
    return code;
}
