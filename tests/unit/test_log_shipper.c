/* Tests which managers are asked to store container output. The tests mock the managers. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <zstd.h>

#include "server/base/mem.h"
#include "server/worker/logs/log_shipper.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/runtime/task_dir.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/scratch.h"

#define TASK "0123456789abcdef0123456789abcdef"

/* Mock managers, indexed by number. A gRPC client is a pointer to one of them. */
static struct manager {
    const char *zone; /* NULL if unreachable. */
    bool is_silent;
    bool refuses;
    unsigned connect_count;      /* Number of connection attempts. */
    unsigned lines, empty_calls; /* Lines accepted, and empty calls answered. */
} mock_managers[2 * MANAGER_LIST_MAX];

static struct call {
    struct manager *to;
    size_t lines;
    grpc_called_fn *done; /* NULL once the call has finished. */
    void *context;
} calls[256];
static size_t call_count;

static struct manager_list managers;
static Worker__RegisterRequest identity = WORKER__REGISTER_REQUEST__INIT;
static struct log_shipper *shipper;

void __wrap_grpc_client_close(struct grpc_client *client);
void __wrap_grpc_client_call(struct grpc_client *client, const char *path, struct bytes message,
                             uint64_t timeout_ms, grpc_called_fn *done, void *context);
int __wrap_manager_link_grpc_open(struct manager_link *link, const char *manager,
                                  void (*closed)(void *context, int reason, const char *text),
                                  void *context, struct grpc_client **out);

int __wrap_manager_link_grpc_open(struct manager_link *link, const char *manager,
                                  void (*closed)(void *context, int reason, const char *text),
                                  void *context, struct grpc_client **out)
{
    unsigned number;

    (void)link, (void)closed, (void)context;
    ck_assert_int_eq(sscanf(manager, "m%u:1", &number), 1);
    mock_managers[number].connect_count++;
    if (!mock_managers[number].zone)
        return -EHOSTUNREACH;
    *out = (void *)&mock_managers[number];
    return 0;
}

void __wrap_grpc_client_close(struct grpc_client *client)
{
    (void)client;
}

static size_t count_lines(struct bytes message)
{
    Worker__KeepLinesRequest *request =
        worker__keep_lines_request__unpack(NULL, message.len, message.base);
    uint8_t plain[1024];
    size_t len = ZSTD_decompress(plain, sizeof plain, request->lines.data, request->lines.len);
    Worker__Lines *lines = worker__lines__unpack(NULL, len, plain);
    size_t count = lines->n_containers > 0 ? lines->containers[0]->n_lines : 0;

    worker__lines__free_unpacked(lines, NULL);
    worker__keep_lines_request__free_unpacked(request, NULL);
    return count;
}

void __wrap_grpc_client_call(struct grpc_client *client, const char *path, struct bytes message,
                             uint64_t timeout_ms, grpc_called_fn *done, void *context)
{
    (void)path, (void)timeout_ms;
    ck_assert_uint_lt(call_count, ROWS(calls));
    calls[call_count++] = (struct call){(void *)client, count_lines(message), done, context};
}

static void answer(struct call *call)
{
    Worker__KeepLinesResponse response = WORKER__KEEP_LINES_RESPONSE__INIT;
    Worker__RefusedLines later = WORKER__REFUSED_LINES__INIT, *refused[] = {&later};
    uint8_t packed[64];
    size_t len;

    later.later = true;
    response.zone = (char *)(uintptr_t)call->to->zone;
    response.refused = refused;
    response.n_refused = call->to->refuses && call->lines > 0;
    len = worker__keep_lines_response__pack(&response, packed);
    call->to->lines += call->to->refuses ? 0 : (unsigned)call->lines;
    call->to->empty_calls += call->lines == 0;
    steal(call->done)(call->context, GRPC_OK, "", (struct bytes){packed, len});
}

/* Let the managers answer pending calls. Return the total number of lines they have stored. */
static unsigned copies(void)
{
    unsigned count = 0;

    for (size_t i = 0; i < call_count; i++)
        if (calls[i].done && !calls[i].to->is_silent)
            answer(&calls[i]);
    for (size_t i = 0; i < ROWS(mock_managers); i++)
        count += mock_managers[i].lines;
    return count;
}

static void write_line(void)
{
    FILE *file = fopen(scratch_path("tasks/" TASK "/main.stdout.log"), "a");

    ck_assert_ptr_nonnull(file);
    fputs("hello\n", file);
    fclose(file);
}

/* Create a task that has written one line. */
static void set_up(void)
{
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;
    Supervise__Container main = SUPERVISE__CONTAINER__INIT, *containers[] = {&main};
    Supervise__Log shipped = SUPERVISE__LOG__INIT;
    const struct log_shipper_config config = {
        .managers = &managers, .dir = scratch, .identity = &identity};
    scope(text_free) char *path = NULL;

    scratch_make();
    loop_set_up();
    path = task_dir_path(scratch, TASK);
    ck_assert_int_eq(task_dir_init(scratch), 0);
    ck_assert_int_eq(task_dir_create(scratch, TASK), 0);
    shipped.driver = SUPERVISE__LOG_DRIVER__SHIPPED;
    main.name = (char *)"main";
    main.log = &shipped;
    spec.task_id = (char *)TASK;
    spec.containers = containers;
    spec.n_containers = 1;
    ck_assert_int_eq(shipping_begin(path, &spec), 0);
    write_line();
    identity.worker_id = (char *)TASK;
    shipper = log_shipper_new(&loop, &config);
}

static void tear_down(void)
{
    log_shipper_close(shipper);
    for (size_t i = 0; i < call_count; i++)
        if (calls[i].done)
            calls[i].done(calls[i].context, GRPC_CANCELLED, "", (struct bytes){0});
    loop_tear_down();
    scratch_remove();
}

static void set_managers(unsigned from, unsigned count)
{
    static char names[2 * MANAGER_LIST_MAX][8];

    for (unsigned i = 0; i < count; i++) {
        snprintf(names[from + i], sizeof names[from + i], "m%u:1", from + i);
        managers.entries[i] = (struct manager_list_entry){.text = names[from + i]};
    }
    managers.count = count;
}

TEST(new_managers_are_dialled_however_many_there_were_before)
{
    set_managers(0, MANAGER_LIST_MAX);
    loop_until(mock_managers[0].connect_count > 0 &&
               mock_managers[MANAGER_LIST_MAX - 1].connect_count > 0);
    set_managers(MANAGER_LIST_MAX, 3);
    loop_until(mock_managers[MANAGER_LIST_MAX].connect_count > 0 &&
               mock_managers[MANAGER_LIST_MAX + 2].connect_count > 0);
}

static void three_in_zones(const char *first, const char *second, const char *third)
{
    mock_managers[0].zone = first;
    mock_managers[1].zone = second;
    mock_managers[2].zone = third;
    set_managers(0, 3);
}

/* In one of the three rows, zone b has the manager that this worker tries last. */
TEST(the_first_lines_too_are_kept_in_two_zones, .rows = 3)
{
    unsigned before;

    three_in_zones("a", "a", "a");
    mock_managers[_i].zone = "b";
    loop_until(copies() >= 2 && mock_managers[_i].lines == 1);
    before = copies();
    write_line();
    loop_until(copies() >= before + 2);
    ck_assert_uint_eq(mock_managers[_i].lines, 2);
}

/* No call ever times out in this test. */
TEST(a_manager_that_is_silent_holds_no_lines_up, .rows = 3)
{
    struct manager *one = &mock_managers[(_i + 1) % 3], *other = &mock_managers[(_i + 2) % 3];

    three_in_zones("a", "b", "c");
    mock_managers[_i].is_silent = true;
    loop_until(copies() == 2);
    write_line();
    loop_until(copies() == 4);
    ck_assert(one->lines == 2 && other->lines == 2);
}

TEST(a_manager_that_does_not_know_the_task_holds_no_lines_up, .rows = 3)
{
    three_in_zones("a", "b", "c");
    mock_managers[_i].refuses = true;
    loop_until(copies() == 2);
    write_line();
    loop_until(copies() >= 4);
    ck_assert(mock_managers[(_i + 1) % 3].lines == 2 && mock_managers[(_i + 2) % 3].lines == 2);
}

TEST(a_stand_in_manager_gets_an_empty_batch_when_shipping_moves_back)
{
    struct manager *stand_in;

    three_in_zones("a", "b", "c");
    loop_until(call_count >= 2);
    calls[0].to->is_silent = true;
    loop_until(copies() == 2);
    stand_in = calls[2].to;
    calls[0].to->is_silent = false;
    write_line();
    loop_until(copies() == 5 && stand_in->empty_calls == 1);
    ck_assert_uint_eq(stand_in->lines, 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
