#include "server/manager/core_loop.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/crash_handler.h"
#include "server/system/clock.h"

struct queued_work {
    uv_work_t request;
    struct core_loop *core_loop;
    struct core_work *work;
};

uint64_t core_loop_now_ms(void)
{
    return clock_steady_ms();
}

uint64_t core_loop_wall_ms(void)
{
    return clock_wall_ms();
}

/* libuv runs timers before it polls. Wake the loop instead of running a turn here, so that input is
 * read first: after a long turn, it may contain the leader's heartbeat. */
static void on_timer(uv_timer_t *timer)
{
    core_loop_wake(timer->data);
}

static void set_timer(struct core_loop *core_loop)
{
    uint64_t at = core_deadline(core_loop->core);
    uint64_t now = core_loop_now_ms();

    uv_update_time(core_loop->timer.loop);
    uv_timer_start(&core_loop->timer, on_timer, at > now ? at - now : 0, 0);
}

static void turn_if_due(struct core_loop *core_loop)
{
    int r;

    if (!core_loop->due || !core_loop->core)
        return;
    core_loop->due = false;
    crash_handler_stop_if_crashed();
    r = core_turn(core_loop->core, core_loop_now_ms(), core_loop_wall_ms());
    core_poll_done(core_loop->core, core_loop_now_ms());
    core_loop->after_turn(core_loop->context, r);
    if (r == 0)
        set_timer(core_loop);
}

static void before_poll(uv_prepare_t *handle)
{
    turn_if_due(handle->data);
}

static void after_poll(uv_check_t *handle)
{
    turn_if_due(handle->data);
}

static void on_wake(uv_async_t *handle)
{
    core_loop_due(handle->data);
}

void core_loop_init(struct core_loop *core_loop, uv_loop_t *loop,
                    void (*after_turn)(void *context, int r), void *context)
{
    *core_loop = (struct core_loop){.after_turn = after_turn, .context = context};
    must_succeed(uv_async_init(loop, &core_loop->wake, on_wake));
    must_succeed(uv_timer_init(loop, &core_loop->timer));
    must_succeed(uv_prepare_init(loop, &core_loop->before_poll));
    must_succeed(uv_check_init(loop, &core_loop->after_poll));
    core_loop->wake.data = core_loop->timer.data = core_loop;
    core_loop->before_poll.data = core_loop->after_poll.data = core_loop;
}

void core_loop_begin(struct core_loop *core_loop, struct core *core)
{
    core_loop->core = core;
    core_loop->due = true;
    must_succeed(uv_prepare_start(&core_loop->before_poll, before_poll));
    must_succeed(uv_check_start(&core_loop->after_poll, after_poll));
}

void core_loop_end(struct core_loop *core_loop)
{
    core_loop->core = NULL;
}

void core_loop_close(struct core_loop *core_loop)
{
    uv_close((uv_handle_t *)&core_loop->wake, NULL);
    uv_close((uv_handle_t *)&core_loop->timer, NULL);
    uv_close((uv_handle_t *)&core_loop->before_poll, NULL);
    uv_close((uv_handle_t *)&core_loop->after_poll, NULL);
}

void core_loop_due(struct core_loop *core_loop)
{
    core_loop->due = true;
}

void core_loop_wake(struct core_loop *core_loop)
{
    uv_async_send(&core_loop->wake);
}

/* ---- work on the thread pool */

static void do_work(uv_work_t *request)
{
    struct core_work *work = ((struct queued_work *)request->data)->work;

    work->run(work);
}

static void on_work_done(uv_work_t *request, int status)
{
    struct queued_work *queued = request->data;

    must(status == 0);
    queued->work->ended = true;
    core_loop_due(queued->core_loop);
    free(queued);
}

void core_loop_work(struct core_loop *core_loop, struct core_work *work)
{
    struct queued_work *queued = mem_new(struct queued_work);

    queued->request.data = queued;
    queued->core_loop = core_loop;
    queued->work = work;
    must_succeed(uv_queue_work(core_loop->timer.loop, &queued->request, do_work, on_work_done));
}
