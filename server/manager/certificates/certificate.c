#include "server/manager/certificates/certificate.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "server/base/err.h"
#include "server/base/must.h"

static int64_t wall_s(void)
{
    return (int64_t)(core_loop_wall_ms() / 1000);
}

int certificate_open(struct certificate *certificate, const struct credentials *credentials,
                     const struct manager_identity *self)
{
    const struct tls_files files = credentials_files(credentials);
    const struct identity *subject;

    if (tls_identity_new(&files, &certificate->identity) != 0)
        return err_new(-EUCLEAN);
    subject = tls_identity_self(certificate->identity);
    if (subject->id != self->member.id || subject->role != IDENTITY_MANAGER ||
        strcmp(subject->cluster, self->cluster) != 0)
        return err_new(-EUCLEAN);
    return 0;
}

static void on_timer(uv_timer_t *timer)
{
    struct certificate *certificate = timer->data;

    renewal_turn(certificate->renewal, core_loop_now_ms(), wall_s());
}

static void request_certificate(void *context, const struct certificate_request *request)
{
    struct certificate *certificate = context;

    core_certify(certificate->core_loop->core, request);
    core_loop_due(certificate->core_loop);
}

static void report_expiry(struct certificate *certificate)
{
    core_certificate(certificate->core_loop->core,
                     tls_identity_self(certificate->identity)->not_after);
    core_loop_due(certificate->core_loop);
}

int certificate_start_renewal(struct certificate *certificate, const char *dir,
                              struct credentials *credentials, int64_t life_s,
                              struct core_loop *core_loop)
{
    struct renewal_config config = {
        .dir = dir,
        .credentials = credentials,
        .identity = certificate->identity,
        .life_s = life_s,
        .send_request = request_certificate,
        .context = certificate,
    };

    if (getrandom(&config.seed, sizeof config.seed, 0) != sizeof config.seed)
        return err_new(-EIO);
    certificate->core_loop = core_loop;
    certificate->renewal = renewal_new(&config, core_loop_now_ms(), wall_s());
    certificate->timer.data = certificate;
    must_succeed(uv_timer_init(core_loop->timer.loop, &certificate->timer));
    must_succeed(uv_timer_start(&certificate->timer, on_timer, 0,
                                renewal_interval_ms(certificate->renewal)));
    report_expiry(certificate);
    return 0;
}

bool certificate_install(struct certificate *certificate, const char *problem, struct bytes pem)
{
    if (!certificate->renewal ||
        !renewal_handle_response(certificate->renewal, problem, pem, core_loop_now_ms(), wall_s()))
        return false;
    report_expiry(certificate);
    return true;
}

void certificate_stop_renewal(struct certificate *certificate)
{
    if (certificate->renewal)
        uv_close((uv_handle_t *)&certificate->timer, NULL);
}

void certificate_close(struct certificate *certificate)
{
    renewal_free(certificate->renewal);
    tls_identity_free(certificate->identity);
}
