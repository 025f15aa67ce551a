#include "server/model/doctor/findings.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"

enum { TEXT_BYTES = 1024 };

Operator__Inspection *inspection_new(const char *subject)
{
    Operator__Inspection *inspection = mem_new(Operator__Inspection);

    operator__inspection__init(inspection);
    inspection->subject = mem_string(subject);
    return inspection;
}

void inspection_free(Operator__Inspection *inspection)
{
    message_free((ProtobufCMessage *)inspection);
}

/* Append to a list of findings, unless it is full. `owner` is the subject of the inspection. */
static void append(Operator__Finding ***findings, size_t *count, const char *owner,
                   const struct finding_kind *kind, const char *subject, const char *text)
{
    static const struct finding_kind too_many = {SEVERITY_UNCHECKED, "doctor",
                                                 "Fix those that are shown, and check again."};
    Operator__Finding *finding;

    if (*count > INSPECTION_FINDINGS_MAX)
        return;
    if (*count == INSPECTION_FINDINGS_MAX) {
        kind = &too_many;
        subject = NULL;
        text = "it has more findings than can be shown";
    }
    finding = mem_new(Operator__Finding);
    operator__finding__init(finding);
    finding->severity = mem_string(kind->severity);
    finding->check = mem_string(kind->check);
    finding->subject = mem_string(subject ? subject : owner);
    finding->text = mem_string(text);
    finding->fix = mem_string(kind->fix);
    *findings = mem_resize(*findings, *count + 1, sizeof(Operator__Finding *));
    (*findings)[(*count)++] = finding;
}

void inspection_add(Operator__Inspection *inspection, const struct finding_kind *kind,
                    const char *subject, const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    append(&inspection->findings, &inspection->n_findings, inspection->subject, kind, subject,
           text);
}

Operator__ProductionInspection *inspection_production(Operator__Inspection *inspection)
{
    if (!inspection->production)
        inspection->production = (void *)message_new(&operator__production_inspection__descriptor);
    return inspection->production;
}

void inspection_add_production(Operator__Inspection *inspection, const struct finding_kind *kind,
                               const char *subject, const char *format, ...)
{
    Operator__ProductionInspection *production = inspection_production(inspection);
    char text[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    append(&production->findings, &production->n_findings, inspection->subject, kind, subject,
           text);
}

/* Return NULL if the last finding was omitted. */
static Operator__Finding *last_finding(const Operator__Inspection *inspection)
{
    if (inspection->n_findings == 0 || inspection->n_findings > INSPECTION_FINDINGS_MAX)
        return NULL;
    return inspection->findings[inspection->n_findings - 1];
}

void inspection_blame_loss(Operator__Inspection *inspection)
{
    Operator__Finding *last = last_finding(inspection);

    if (last)
        last->has_follows_loss = last->follows_loss = true;
}

void inspection_set_cause(Operator__Inspection *inspection, const char *affected,
                          const char *format, ...)
{
    Operator__Finding *last = last_finding(inspection);
    char text[TEXT_BYTES];
    va_list args;

    if (!last)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    last->affected = mem_string(affected);
    last->cause = mem_string(text);
}
