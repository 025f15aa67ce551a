/*
 * This manager's certificate at run time: presented to other managers, reported to the leader, and
 * renewed before it expires (renewal.h). Used on the core's loop.
 */
#pragma once

#include "server/manager/certificates/renewal.h"
#include "server/manager/core_loop.h"
#include "server/manager/identity.h"

struct certificate {
    struct core_loop *core_loop; /* The loop of the core, which requests the next certificate. */
    struct tls_identity *identity;
    struct renewal *renewal; /* NULL until renewal has been started. */
    uv_timer_t timer;
};

/* Use the certificate in `credentials`. Returns -EUCLEAN if it is invalid or belongs to another
 * manager. Borrows both arguments. */
int certificate_open(struct certificate *certificate, const struct credentials *credentials,
                     const struct manager_identity *self);

/* Start renewing the certificate through the core of `core_loop`, which must be running. `dir` and
 * `credentials` are as in renewal_config. Borrows `core_loop` until certificate_stop_renewal(). */
int certificate_start_renewal(struct certificate *certificate, const char *dir,
                              struct credentials *credentials, int64_t life_s,
                              struct core_loop *core_loop);

/* For core_config.certified. Returns true if the credentials now have a new certificate, which
 * future handshakes present. */
bool certificate_install(struct certificate *certificate, const char *problem, struct bytes pem);

/* Stop renewing. The loop must keep running until that is done. */
void certificate_stop_renewal(struct certificate *certificate);

/* Call this once no connection uses the certificate any more. */
void certificate_close(struct certificate *certificate);
