/* Prints a diagnosis for people. A finding's first line is the same wherever it is printed. */
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/doctor/checklist.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/cli/reply.h"

enum { NAMES_SHOWN = 6 };

enum section { SECTION_CONSEQUENCES, SECTION_OTHERS, SECTION_NEXT_LOSS };

/* The order of consequences: the nodes, what users lose, and then the failed probes. */
static const char *const check_order[] = {"manager",  "worker",  "service", "placement", "volume",
                                          "listener", "version", "port",    "mtu"};

/* Print up to NAMES_SHOWN strings. `last` goes before the last of a complete list. */
static void print_names(const json_t *names, const char *last, FILE *to)
{
    size_t count = json_array_size(names);

    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++) {
        if (i > 0)
            fputs(i + 1 == count ? last : ", ", to);
        fputs(json_string_value(json_array_get(names, i)), to);
    }
    if (count > NAMES_SHOWN)
        fprintf(to, " and %zu more", count - NAMES_SHOWN);
}

static void print_finding(const json_t *finding, const char *indent, bool with_fix, FILE *to)
{
    const json_t *witnesses = json_object_get(finding, "seenFrom");

    advice_print(to, "%s%s [%s] %s: %s\n", indent, reply_text(finding, "severity"),
                 reply_text(finding, "check"), reply_text(finding, "subject"),
                 reply_text(finding, "text"));
    if (json_array_size(witnesses) > 0) {
        fprintf(to, "%s    Seen from ", indent);
        print_names(witnesses, ", ", to);
        fputs(".\n", to);
    }
    if (with_fix)
        advice_print(to, "%s    %s\n", indent, reply_text(finding, "fix"));
}

/* Consecutive findings with the same fix share it. */
static void print_findings(const json_t *findings, const char *indent, FILE *to)
{
    const json_t *one;
    size_t i;

    json_array_foreach(findings, i, one)
    {
        const json_t *next = json_array_get(findings, i + 1);

        print_finding(one, indent, !reply_has_text(next, "fix", reply_text(one, "fix")), to);
    }
}

static void print_section(const char *heading, const json_t *findings, FILE *to)
{
    if (json_array_size(findings) > 0)
        fprintf(to, "\n%s\n", heading);
    print_findings(findings, "", to);
}

static void print_silent(const json_t *silent, FILE *to)
{
    print_names(silent, " and ", to);
    fprintf(to,
            " %s not answer.\n    Check power and network first, and then that Cais runs there.\n",
            json_array_size(silent) == 1 ? "does" : "do");
}

static enum section section_of(const struct diagnosis *diagnosis, const json_t *finding)
{
    if (diagnosis_is_blamed(diagnosis, finding))
        return SECTION_CONSEQUENCES;
    return reply_has_text(finding, "check", "zone-loss") &&
                   reply_has_text(finding, "severity", SEVERITY_RISK)
               ? SECTION_NEXT_LOSS
               : SECTION_OTHERS;
}

static size_t rank_of(const json_t *finding)
{
    size_t rank = 0;

    while (rank < sizeof check_order / sizeof *check_order &&
           !reply_has_text(finding, "check", check_order[rank]))
        rank++;
    return rank;
}

static void insert_by_rank(json_t *findings, json_t *finding)
{
    size_t at = json_array_size(findings);

    while (at > 0 && rank_of(json_array_get(findings, at - 1)) > rank_of(finding))
        at--;
    json_array_insert(findings, at, finding);
}

static void print_by_cause(const struct diagnosis *diagnosis, const json_t *silent,
                           const json_t *findings, FILE *to)
{
    json_auto_t *sections = json_pack("[[], [], []]");
    json_t *one;
    size_t i;

    json_array_foreach(findings, i, one)
    {
        enum section section = section_of(diagnosis, one);

        if (section == SECTION_CONSEQUENCES)
            insert_by_rank(json_array_get(sections, section), one);
        else
            json_array_append(json_array_get(sections, section), one);
    }
    print_silent(silent, to);
    print_section("Consequences:", json_array_get(sections, SECTION_CONSEQUENCES), to);
    print_section("Other findings:", json_array_get(sections, SECTION_OTHERS), to);
    print_section("If a zone is lost as well:", json_array_get(sections, SECTION_NEXT_LOSS), to);
}

void diagnosis_print(const struct diagnosis *diagnosis, FILE *to)
{
    json_auto_t *findings = diagnosis_findings(diagnosis);
    json_auto_t *silent = diagnosis_silent(diagnosis);

    if (json_array_size(silent) > 0)
        print_by_cause(diagnosis, silent, findings, to);
    else
        for (size_t i = 0; i < json_array_size(findings); i++)
            print_finding(json_array_get(findings, i), "", true, to);
}

void diagnosis_print_checklist(const struct diagnosis *diagnosis, const json_t *checklist, FILE *to)
{
    json_auto_t *silent = diagnosis_silent(diagnosis);
    const json_t *item;
    size_t i;

    if (json_array_size(silent) > 0) {
        print_silent(silent, to);
        fputc('\n', to);
    }
    json_array_foreach(checklist, i, item)
    {
        const json_t *missing = json_object_get(item, "missing");

        fprintf(to, "%-9s  %-12s  %s\n", reply_text(item, "state"), reply_text(item, "name"),
                reply_text(item, "text"));
        if (reply_has_text(item, "state", ITEM_EMPTY))
            fputs("    There is nothing to check yet.\n", to);
        if (json_array_size(missing) > 0) {
            fputs("    No complete answer from ", to);
            print_names(missing, " and ", to);
            fputs(".\n", to);
        }
        print_findings(json_object_get(item, "findings"), "    ", to);
    }
}
