#include "server/manager/impair/pause_gate.h"

#include "server/base/must.h"
#include "server/manager/crash_handler.h"

void pause_gate_init(struct pause_gate *pause_gate)
{
    must_succeed(pthread_mutex_init(&pause_gate->lock, NULL));
    must_succeed(pthread_cond_init(&pause_gate->opened, NULL));
    atomic_init(&pause_gate->is_closed, false);
}

void pause_gate_fini(struct pause_gate *pause_gate)
{
    pthread_cond_destroy(&pause_gate->opened);
    pthread_mutex_destroy(&pause_gate->lock);
}

void pause_gate_set(struct pause_gate *pause_gate, bool is_closed)
{
    pthread_mutex_lock(&pause_gate->lock);
    pause_gate->is_closed = is_closed;
    pthread_cond_broadcast(&pause_gate->opened);
    pthread_mutex_unlock(&pause_gate->lock);
}

void pause_gate_wait(struct pause_gate *pause_gate)
{
    crash_handler_stop_if_crashed();
    if (!pause_gate || !pause_gate->is_closed)
        return;
    pthread_mutex_lock(&pause_gate->lock);
    while (pause_gate->is_closed)
        pthread_cond_wait(&pause_gate->opened, &pause_gate->lock);
    pthread_mutex_unlock(&pause_gate->lock);
}
