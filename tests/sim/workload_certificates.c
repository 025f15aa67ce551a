/* The work is to issue a certificate. Its step is the ACME server's signature, and those servers
 * limit certificates, so a leader may take that step only once. */
#include "tests/sim/workload_certificates.h"

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/manager/features/acm/attempt.h"
#include "server/manager/features/acm/issuer.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

#define CERTIFICATE "certificate %s"
#define LIFE_MS     (INT64_C(90) * 24 * 3600 * 1000)

enum {
    TICK_US = 5 * SIM_S,
    REQUEST_PPM = 50000, /* Per tick. */
    EXCHANGE_US = SIM_S, /* With the ACME server, on average. */
    FAILS_PPM = 200000,
    FAILURES_MAX = 2, /* Per certificate. The delay after a third is as long as the quiet phase. */
};

struct certificate_workload {
    struct workload workload;
    struct api_client client;
};

/* ---- attempts */

static bool exchange(struct workload *workload, const struct acme_client *acme)
{
    return sim_controller_sleep(sim_around(&workload->rng, EXCHANGE_US)) &&
           acme->should_continue(acme->context, 0);
}

/* Return whether the manager has received the certificate. */
static bool order_from_server(const State__CertificateOrder *order, const struct acme_client *acme)
{
    struct workload *workload = sim_controller_workload();
    struct core_status status;

    if (!exchange(workload, acme) || !sim_manager_status(sim_controller_manager(), &status) ||
        (order->failure_count < FAILURES_MAX && workload_injects(workload, FAILS_PPM)))
        return false;
    workload_report(workload, FACT_WORK_STEP, status.term, CERTIFICATE, order->id);
    return exchange(workload, acme);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(issuer_keys_new) __wrap_issuer_keys_new;
__typeof__(attempt_run) __wrap_attempt_run;

State__IssuerKeys *__wrap_issuer_keys_new(const char *cluster, uint64_t now_ms)
{
    State__IssuerKeys *keys = (void *)message_new(&state__issuer_keys__descriptor);

    (void)cluster;
    keys->id = now_ms;
    return keys;
}

Command__CertificateAttempt *__wrap_attempt_run(const State__CertificateOrder *order,
                                                const State__IssuerKeys *keys,
                                                const struct acme_client *acme, uint64_t now_ms,
                                                char **out_problem)
{
    Command__CertificateAttempt *attempt =
        (void *)message_new(&command__certificate_attempt__descriptor);

    attempt->id = mem_string(order->id);
    attempt->revision = order->revision;
    attempt->keys_id = keys->id;
    attempt->issuer = STATE__CERTIFICATE_ISSUER__ISSUER_ACME;
    if (order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_UNDECIDED)
        return attempt;
    if (!order_from_server(order, acme)) {
        *out_problem = mem_string("simulated failure");
        attempt->failure_reason = mem_string("OTHER");
        return attempt;
    }
    attempt->terms = (void *)message_new(&state__certificate_terms__descriptor);
    attempt->terms->not_before_ms = (int64_t)now_ms;
    attempt->terms->not_after_ms = (int64_t)now_ms + LIFE_MS;
    return attempt;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- the workload */

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    const Command__ChangeCertificate *change = command->change_certificate;

    (void)txn;
    if (command->body_case != COMMAND__COMMAND__BODY_CHANGE_CERTIFICATE)
        return;
    if (change->request_case == COMMAND__CHANGE_CERTIFICATE__REQUEST_REQUEST_CERTIFICATE)
        workload_report(workload, FACT_WORK_DUE, 0, CERTIFICATE, change->id);
    if (change->request_case == COMMAND__CHANGE_CERTIFICATE__REQUEST_RECORD_ATTEMPT &&
        change->record_attempt->terms)
        workload_report(workload, FACT_WORK_DONE, 1, CERTIFICATE, change->record_attempt->id);
}

static uint64_t tick(struct workload *workload)
{
    static const struct api_step request = {.action = "CertificateManager.RequestCertificate",
                                            "'DomainName':'example.com'"};
    struct api_client *client = &((struct certificate_workload *)workload)->client;

    if (api_client_poll(client) && workload_injects(workload, REQUEST_PPM))
        api_client_send(client, &request, "");
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    static const struct acme_options acme = {.server = "https://acme.example.com"};

    sim_controllers_add(manager, workload, issuer_new(&acme, ""));
}

struct workload *workload_certificates_new(struct world *world)
{
    static const struct workload_type type = {
        .tick = tick, .applied = applied, .add_controllers = add_controllers};
    struct certificate_workload *certificates = mem_new(struct certificate_workload);

    certificates->workload.type = &type;
    api_client_init(&certificates->client, world, "certificates", NULL, 0);
    return &certificates->workload;
}
