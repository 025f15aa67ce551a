/*
 * The lab's stand-in for the services that Cais lacks: moto's server, with adapter.py loaded into
 * it. Managers forward requests to it (server/manager/http/proxy/moto_gateway.c), and the first one
 * starts it (on_demand.h). Its resources are in memory; not_emulated.h lists them.
 */
#pragma once

#include <uv.h>

struct moto;

/* Return why moto cannot be used on this machine, as a static string, or NULL. */
const char *moto_problem(void);

/* Listen, and set the variables for the managers. Call before any thread starts. Borrows `dir` and
 * `account` until close. */
int moto_open(uv_loop_t *loop, const char *dir, const char *account, struct moto **out);
/* Kill the server. Accepts NULL. */
void moto_close(struct moto *moto);

/* The texts of adapter.py and cloudfront.py (deploy/cmake/scripts.cmake). */
extern const char moto_adapter_py[], moto_cloudfront_py[];
