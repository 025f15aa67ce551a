#include "server/manager/features/balancing/address_reports.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/limits/addresses.h"
#include "proto/operator_addresses.pb-c.h"
#include "server/api/operator/addresses/api.h"
#include "server/base/list.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/system/clock.h"

struct report {
    struct list link;
    uint64_t worker_seq;
    char *address, *problem;
    bool is_held;
    uint32_t priority;
    uint64_t received_ms;
    uint64_t since_ms; /* When it got this priority. */
};

struct address_reports {
    pthread_mutex_t lock;
    struct list list;
    uint64_t first_ms; /* When a report last arrived at an empty list. */
};

/* Drop the reports that are not fresh at `now_ms`. */
static void expire(struct address_reports *reports, uint64_t now_ms)
{
    list_each (link, &reports->list) {
        struct report *report = list_entry(link, struct report, link);

        if (now_ms < report->received_ms + REPORT_FRESH_MS)
            continue;
        list_remove(link);
        free(report->address);
        free(report->problem);
        free(report);
    }
}

static struct report *report_of(struct address_reports *reports, uint64_t worker_seq,
                                const char *address)
{
    struct report *report;

    list_each (link, &reports->list) {
        report = list_entry(link, struct report, link);
        if (report->worker_seq == worker_seq && strcmp(report->address, address) == 0)
            return report;
    }
    report = mem_new(struct report);
    report->worker_seq = worker_seq;
    report->address = mem_string(address);
    list_append(&reports->list, &report->link);
    return report;
}

static void update(struct report *report, const Balancer__AddressReport *fresh, uint64_t now_ms)
{
    if (report->priority != fresh->priority)
        report->since_ms = now_ms;
    report->priority = fresh->priority;
    report->is_held = fresh->is_held;
    report->received_ms = now_ms;
    free(report->problem);
    report->problem =
        *fresh->problem ? mem_format("%.*s", LIMIT_ADDRESS_PROBLEM_BYTES, fresh->problem) : NULL;
}

/* A node also reports the addresses that it is still releasing. */
bool address_reports_put(struct address_reports *reports, uint64_t worker_seq,
                         const Balancer__BalanceRequest *request, uint64_t now_ms)
{
    bool has_released = false;

    pthread_mutex_lock(&reports->lock);
    expire(reports, now_ms);
    if (list_is_empty(&reports->list))
        reports->first_ms = now_ms;
    for (size_t i = 0; i < request->n_addresses && i < 2 * LIMIT_FLOATING_ADDRESSES; i++) {
        const Balancer__AddressReport *fresh = request->addresses[i];
        struct report *report;

        if (!floating_address_is_valid(fresh->address))
            continue;
        report = report_of(reports, worker_seq, fresh->address);
        has_released |= report->is_held && !fresh->is_held;
        update(report, fresh, now_ms);
    }
    pthread_mutex_unlock(&reports->lock);
    return has_released;
}

static Balancer__AddressReport *rival_of(Balancer__BalanceResponse *response, const char *address)
{
    Balancer__AddressReport *rival;

    for (size_t i = 0; i < response->n_rivals; i++)
        if (strcmp(response->rivals[i]->address, address) == 0)
            return response->rivals[i];
    rival = (Balancer__AddressReport *)message_new(&balancer__address_report__descriptor);
    rival->address = mem_string(address);
    ADD(response, rivals, rival);
    return rival;
}

void address_reports_add_rivals(struct address_reports *reports, uint64_t worker_seq,
                                uint64_t now_ms, Balancer__BalanceResponse *response)
{
    pthread_mutex_lock(&reports->lock);
    expire(reports, now_ms);
    response->may_lack_rivals =
        list_is_empty(&reports->list) || now_ms < reports->first_ms + REPORT_FRESH_MS;
    list_each (link, &reports->list) {
        const struct report *report = list_entry(link, struct report, link);
        Balancer__AddressReport *rival;

        if (report->worker_seq == worker_seq || report->is_held ||
            report->received_ms < report->since_ms + RIVAL_SETTLE_MS)
            continue;
        rival = rival_of(response, report->address);
        if (report->priority > rival->priority)
            rival->priority = report->priority;
    }
    pthread_mutex_unlock(&reports->lock);
}

static Operator__ReportedAddress *describe(const struct report *report, uint64_t now_ms)
{
    Operator__ReportedAddress *out = mem_new(Operator__ReportedAddress);

    operator__reported_address__init(out);
    out->address = mem_string(report->address);
    out->problem = mem_string(report->problem);
    SET(out, worker_seq, (int64_t)report->worker_seq);
    SET(out, held, report->is_held);
    SET(out, priority, (int32_t)report->priority);
    SET(out, age_ms, (int64_t)(now_ms - report->received_ms));
    return out;
}

int address_reports_answer(void *context, const struct peer_query *query, struct buffer *out)
{
    struct address_reports *reports = context;
    Operator__AddressFinding *finding;
    uint64_t now_ms;

    if (strcmp(query->action, "ListAddresses") != 0)
        return -ENOSYS;
    finding = (Operator__AddressFinding *)message_new(&operator__address_finding__descriptor);
    pthread_mutex_lock(&reports->lock);
    now_ms = clock_steady_ms();
    expire(reports, now_ms);
    list_each (link, &reports->list)
        ADD(finding, reports, describe(list_entry(link, struct report, link), now_ms));
    pthread_mutex_unlock(&reports->lock);
    peer_query_pack(&finding->base, out);
    message_free(&finding->base);
    return 0;
}

struct address_reports *address_reports_new(void)
{
    struct address_reports *reports = mem_new(struct address_reports);

    must_succeed(pthread_mutex_init(&reports->lock, NULL));
    list_init(&reports->list);
    return reports;
}

void address_reports_free(struct address_reports *reports)
{
    if (!reports)
        return;
    expire(reports, UINT64_MAX);
    pthread_mutex_destroy(&reports->lock);
    free(reports);
}
