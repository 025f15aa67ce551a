/*
 * Finds the requests that cost a manager most. Performs each operation against a large state
 * (requests_state.h), first as given in its row (requests_cases.h), then with its lists and strings
 * grown to the largest size that the API accepts.
 *
 *     bench_requests DIR [OPERATION...]     the state goes into DIR; OPERATION: "ecs:RunTask"
 *
 * Each request runs in its own process and is rolled back. Times are CPU time, the minimum of two
 * rounds after a first round that measures memory. They exclude the log, the commit, and the
 * leader's reaction to a change. Memory is the peak of the request and the follow-up steps of one
 * commit, without the mapped state. A state that an earlier run has left in DIR is used again.
 * Prints `name: value` lines.
 */
#include <sys/mman.h>
#include <sys/wait.h>

#include "tests/bench/requests_cases.h"
#include "tests/bench/requests_state.h"

enum { ROUNDS = 2, SHOWN = 10, SHOWN_OTHERS = 5, GOAL_MS = 20, GOAL_MB = 50, LARGEST_TAGS = 45 };

/* The leader pauses 10 ms between steps, and a commit frees their pages within 120 ms. */
enum { STEPS_PER_COMMIT = 12 };

static const size_t MAP_BYTES = (size_t)16 << 30;

struct cost {
    char name[96];
    double raft_ms, api_ms, mb;
    const char *exemption; /* See exemption_of(). */
    char refusal[160];     /* Empty unless its request failed. */
};

/* Memory shared between this process and its children. */
static struct shared {
    uint64_t index, time_ms; /* Values after filling the state. */
    struct rng rng;
    char body[LIMIT_BODY_BYTES + 1];
    struct outcome outcome;
    double mb;
} * shared;

static const char *state_dir;
static bool has_failed; /* A row is wrong. The others still run. */

/* ---- processes. Each opens the state itself, as LMDB requires. */

static bool in_child(void (*work)(const void *argument), const void *argument)
{
    int status;
    pid_t pid;

    fflush(NULL);
    pid = fork();
    if (pid == 0) {
        ck_assert_int_eq(
            env_open_filling(state_dir, MAP_BYTES, table_names, TABLE_COUNT, NULL, &world.env), 0);
        work(argument);
        env_free(world.env);
        _exit(EXIT_SUCCESS);
    }
    ck_assert(pid > 0 && waitpid(pid, &status, 0) == pid);
    has_failed |= status != 0;
    return status == 0;
}

/* Return a field of /proc/self/status, in MB. */
static double status_mb(const char *name)
{
    FILE *file = fopen("/proc/self/status", "r");
    char line[256];

    ck_assert_ptr_nonnull(file);
    while (fgets(line, sizeof line, file) && strncmp(line, name, strlen(name)) != 0)
        continue;
    fclose(file);
    return strtod(line + strlen(name), NULL) / 1024;
}

static double mapped_mb(void)
{
    return status_mb("RssFile:") + status_mb("RssShmem:");
}

/* ---- the state */

static void create_fixtures(void)
{
    scope(text_free) char *from = NULL, *to = mem_format("%s/data.mdb", state_dir);
    scope(buffer_fini) struct buffer data = {0};
    FILE *file;

    open_access();
    set_large_texts();
    set_subnet_block();
    from = mem_format("%s/data.mdb", world.dir);
    ck_assert_ptr_nonnull(file = fopen(from, "r"));
    for (int c; (c = getc(file)) != EOF;)
        buffer_append(&data, &(uint8_t){(uint8_t)c}, 1);
    fclose(file);
    ck_assert_ptr_nonnull(file = fopen(to, "w"));
    ck_assert(fwrite(data.base, data.len, 1, file) == 1 && fclose(file) == 0);
    world_close();
}

static void share_position(void)
{
    shared->index = world.index;
    shared->time_ms = world.time_ms;
    shared->rng = world.rng;
}

/* Store what a later run needs besides the tables. */
static void save_position(const char *path)
{
    FILE *file = fopen(path, "w");

    ck_assert(file && fwrite(shared, offsetof(struct shared, body), 1, file) == 1);
    ck_assert(json_dumpf(variables, file, 0) == 0 && fclose(file) == 0);
}

static bool load_position(const char *path)
{
    FILE *file = fopen(path, "r");

    if (!file)
        return false;
    ck_assert(fread(shared, offsetof(struct shared, body), 1, file) == 1);
    variables = json_loadf(file, 0, NULL);
    ck_assert(variables && fclose(file) == 0);
    return true;
}

static void begin_transaction(void)
{
    world.index = shared->index;
    world.time_ms = shared->time_ms;
    world.rng = shared->rng;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
}

static void fill_state(const void *row)
{
    const struct fill *fill = row;

    begin_transaction();
    for (unsigned number = 0; number < scaled(fill->count); number++)
        fill_one(fill, number);
    apply_steps(&(struct outcome){0}, UINT_MAX);
    ck_assert_int_eq(txn_commit(txn), 0);
    share_position();
}

static void prepare_state(void)
{
    scope(text_free) char *path = mem_format("%s/position", state_dir);

    if (load_position(path))
        return;
    create_fixtures();
    share_position();
    for (int i = 0; i < ROWS(fills); i++)
        in_child(fill_state, &fills[i]);
    save_position(path);
}

/* ---- one request */

struct trial {
    const struct operation *operation;
    const struct request_case *row;
    json_t *request;
};

/* Begin a transaction in which the trial's request makes sense. */
static void begin(const struct trial *trial)
{
    begin_transaction();
    for (int i = 0; i < ROWS(trial->row->before) && trial->row->before[i].operation; i++)
        perform_step(&trial->row->before[i]);
    if (trial->row->prepare)
        trial->row->prepare();
}

/* Perform the request and roll it back. A response that lists failures also counts as a refusal. */
static struct outcome attempt(const struct trial *trial, const char *body, unsigned max_steps)
{
    struct outcome outcome = {0};
    scope(text_free) char *answer = NULL;
    const char *failure;

    begin(trial);
    answer = perform(trial->operation, body, &outcome);
    failure = answer ? strstr(answer, "\"failures\":[{") ?: strstr(answer, "\"Failed\":[{") : NULL;
    if (failure)
        snprintf(outcome.refusal, sizeof outcome.refusal, "%s", failure);
    if (trial->row->refusal && strstr(outcome.refusal, trial->row->refusal))
        *outcome.refusal = '\0';
    apply_steps(&outcome, max_steps);
    txn_abort(txn);
    return outcome;
}

static void measure(const void *trial)
{
    double before_mb = status_mb("RssAnon:");

    attempt(trial, shared->body, STEPS_PER_COMMIT);
    shared->mb = status_mb("VmHWM:") - mapped_mb() - before_mb;
    shared->outcome = attempt(trial, shared->body, UINT_MAX);
    for (int i = 1; i < ROUNDS && !*shared->outcome.refusal; i++) {
        struct outcome next = attempt(trial, shared->body, UINT_MAX);

        shared->outcome.raft_ms = MIN(shared->outcome.raft_ms, next.raft_ms);
        shared->outcome.api_ms = MIN(shared->outcome.api_ms, next.api_ms);
    }
}

/* ---- the largest request */

static bool is_valid(const struct trial *trial)
{
    scope(waiting_fini) struct pending_call waiting = {.operation = trial->operation};
    scope(text_free) char *body = json_dumps(trial->request, JSON_COMPACT);

    return parse_request(&waiting, body, &(struct outcome){0});
}

static bool succeeds(const struct trial *trial)
{
    scope(text_free) char *body = json_dumps(trial->request, JSON_COMPACT);

    return !*attempt(trial, body, 0).refusal;
}

/* Values that grow together: one member of all elements of a list. */
struct column {
    json_t *values, *originals;
    bool distinct; /* Give each element added to a list a unique first string. */
};

static void append_text(json_t *text, const char *before, const char *more)
{
    scope(text_free) char *longer = mem_format("%s%s", before, more);

    json_string_set(text, longer);
}

static json_t *another_element(const json_t *first, size_t number, bool distinct)
{
    json_t *copy = json_deep_copy(first);
    json_t *text = json_is_object(copy) ? json_object_iter_value(json_object_iter(copy)) : copy;
    scope(text_free) char *digits = mem_format("%zu", number);

    if (distinct && json_is_string(text))
        append_text(text, json_string_value(text), digits);
    return copy;
}

/* Make each value `extra` characters or elements longer than its original. */
static void resize(const struct column *column, size_t extra)
{
    scope(text_free) char *padding = memset(mem_zeroed(1, extra + 1), 'x', extra);

    for (size_t i = 0; i < json_array_size(column->values); i++) {
        json_t *value = json_array_get(column->values, i);
        json_t *original = json_array_get(column->originals, i);

        if (json_is_string(value)) {
            append_text(value, json_string_value(original), padding);
            continue;
        }
        json_array_clear(value);
        json_array_extend(value, original);
        for (size_t n = 0; n < extra; n++)
            json_array_append_new(
                value, another_element(json_array_get(original, 0), n, column->distinct));
    }
}

/* Leave the column at the largest size below `bad` that passes, to within a few percent. */
static size_t search(const struct trial *trial, const struct column *column, size_t bad,
                     bool (*passes)(const struct trial *trial))
{
    size_t good = 1;

    while (bad - good > 1 + good / 32) {
        size_t extra = MIN(good * 4, (good + bad) / 2);

        resize(column, extra);
        *(passes(trial) ? &good : &bad) = extra;
    }
    resize(column, good);
    return good;
}

/* Grow the values as far as possible. Validation is cheap and enforces most limits, so it is tried
 * first. Return false if they cannot grow. */
static bool grow_column(const struct trial *trial, json_t *values, bool distinct)
{
    scope(json_decref) json_t *originals = json_deep_copy(values);
    const struct column column = {values, originals, distinct};
    size_t max_size =
        json_is_string(json_array_get(values, 0)) ? LIMIT_BODY_BYTES : LIMIT_JSON_NODES;
    size_t extra;

    resize(&column, 1);
    if (!succeeds(trial)) {
        resize(&column, 0);
        return false;
    }
    extra = search(trial, &column,
                   MAX(bench_size((unsigned)max_size, 4) / json_array_size(values), 2), is_valid);
    if (!succeeds(trial))
        search(trial, &column, MAX(extra, 2), succeeds);
    return true;
}

static void grow(const struct trial *trial, json_t *values)
{
    json_t *first = json_array_get(values, 0), *value;
    scope(json_decref) json_t *inner = json_array();
    size_t i;

    if (json_is_string(first)) {
        grow_column(trial, values, false);
    } else if (json_array_size(first) > 0) {
        if (!grow_column(trial, values, true))
            grow_column(trial, values, false);
        json_array_foreach(values, i, value) json_array_extend(inner, value);
        grow(trial, inner);
    }
    for (void *at = json_object_iter(first); at; at = json_object_iter_next(first, at)) {
        json_array_clear(inner);
        json_array_foreach(values, i, value)
            json_array_append(inner, json_object_get(value, json_object_iter_key(at)));
        grow(trial, inner);
    }
}

/* Return the trial's request, with tags if it accepts any. Tags in a map are all added here. */
static json_t *tagged_request(const struct trial *trial)
{
    scope(json_decref) json_t *members = members_of(trial->operation, trial->row->members);

    add_tag(trial->operation, members, "k");
    for (int i = 0; i < LARGEST_TAGS && json_is_object(json_object_get(members, "tags")); i++) {
        scope(text_free) char *key = mem_format("%0128d", i);

        json_object_set_new(json_object_get(members, "tags"), key, json_sprintf("%0256d", i));
    }
    return message_of(trial->operation->request, members);
}

static void share_request(const struct trial *trial)
{
    size_t len = json_dumpb(trial->request, shared->body, LIMIT_BODY_BYTES, JSON_COMPACT);

    ck_assert_uint_le(len, LIMIT_BODY_BYTES);
    shared->body[len] = '\0';
}

/* Requests are built after begin(), which sets variables. */
static void make_plain(const void *argument)
{
    struct trial trial = *(const struct trial *)argument;

    begin(&trial);
    txn_abort(txn);
    trial.request = request_of(trial.operation, trial.row->members);
    share_request(&trial);
}

static void make_largest(const void *argument)
{
    struct trial trial = *(const struct trial *)argument;

    begin(&trial);
    txn_abort(txn);
    trial.request = tagged_request(&trial);
    if (!succeeds(&trial))
        trial.request = request_of(trial.operation, trial.row->members);
    grow(&trial, json_pack("[O]", trial.request));
    share_request(&trial);
}

/* ---- all operations */

static void try_case(const struct operation *operation, const struct request_case *row,
                     struct cost *cost)
{
    const struct trial trial = {operation, row, NULL};

    for (int is_largest = 0; is_largest <= 1 && !*cost->refusal; is_largest++) {
        if (!in_child(is_largest ? make_largest : make_plain, &trial) || !in_child(measure, &trial))
            shared->outcome = (struct outcome){.refusal = "the benchmark has failed"};
        strcpy(cost->refusal, shared->outcome.refusal);
        cost->raft_ms = MAX(cost->raft_ms, shared->outcome.raft_ms);
        cost->api_ms = MAX(cost->api_ms, shared->outcome.api_ms);
        cost->mb = MAX(cost->mb, shared->mb);
    }
}

/* Return why an operation applies no command on the Raft thread and is not measured, or NULL. */
static const char *exemption_of(const struct operation *operation)
{
    if (operation_fans_out(operation))
        return "the Raft thread only relays it; other threads use each manager's own files";
    if (operation->kind == OPERATION_MANAGES)
        return "it acts on Raft's few members, whatever the size of the state";
    return operation->render ? NULL : "the front end serves it as a stream, a session or a check";
}

static bool is_case_of(const struct request_case *row, const struct operation *operation)
{
    scope(text_free) char *list = mem_format(" %s ", row->operations);
    scope(text_free) char *word = mem_format(" %s ", operation_short_name(operation));

    return strcmp(row->service, operation->api->service) == 0 && strstr(list, word);
}

static void try_operation(const struct operation *operation, struct cost *cost)
{
    bool has_case = false;

    cost->exemption = exemption_of(operation);
    if (cost->exemption)
        return;
    for (int i = 0; i < ROWS(request_cases); i++) {
        if (!is_case_of(&request_cases[i], operation))
            continue;
        try_case(operation, &request_cases[i], cost);
        has_case = true;
    }
    if (!has_case)
        try_case(operation, &(struct request_case){0}, cost);
}

static int compare_descending(const void *one, const void *other, void *offset)
{
    double a = *(const double *)((const char *)one + *(size_t *)offset);
    double b = *(const double *)((const char *)other + *(size_t *)offset);

    return (a < b) - (a > b);
}

static void print_ranking(const char *by, size_t offset, struct cost *costs, size_t count,
                          size_t shown)
{
    qsort_r(costs, count, sizeof *costs, compare_descending, &offset);
    for (size_t i = 0; i < MIN(count, shown); i++)
        printf("requests_by_%s_%zu: %s, Raft thread %.1f ms, API thread %.1f ms, %.0f MB\n", by,
               i + 1, costs[i].name, costs[i].raft_ms, costs[i].api_ms, costs[i].mb);
}

static void print_report(struct cost *costs, size_t count)
{
    size_t covered = 0, exempt = 0, slow = 0, large = 0;

    for (size_t i = 0; i < count; i++) {
        if (costs[i].exemption) {
            printf("requests_exempt_%s: %s\n", costs[i].name, costs[i].exemption);
            exempt++;
            continue;
        }
        if (*costs[i].refusal) {
            printf("requests_not_covered_%s: %s\n", costs[i].name, costs[i].refusal);
            continue;
        }
        slow += costs[i].raft_ms > GOAL_MS;
        large += costs[i].mb > GOAL_MB;
        costs[covered++] = costs[i];
    }
    printf("requests_covered: %zu of %zu operations, and %zu are exempt\n", covered, count, exempt);
    printf("requests_over_%d_ms: %zu\nrequests_over_%d_mb: %zu\n", GOAL_MS, slow, GOAL_MB, large);
    print_ranking("raft_time", offsetof(struct cost, raft_ms), costs, covered, MAX(SHOWN, slow));
    print_ranking("memory", offsetof(struct cost, mb), costs, covered, MAX(SHOWN_OTHERS, large));
    print_ranking("api_time", offsetof(struct cost, api_ms), costs, covered, SHOWN_OTHERS);
}

int main(int argc, char **argv)
{
    size_t count = argc > 2 ? (size_t)argc - 2 : operation_count();
    struct cost *costs;

    if (argc < 2)
        errx(2, "usage: bench_requests DIR [OPERATION...]");
    state_dir = argv[1];
    costs = mem_new_array(struct cost, count);
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ck_assert(shared != MAP_FAILED);
    prepare_state();
    for (size_t i = 0; i < count; i++) {
        const struct operation *operation =
            argc > 2 ? operation_called(argv[i + 2]) : operation_at(i);

        snprintf(costs[i].name, sizeof costs[i].name, "%s:%s", operation->api->service,
                 operation_short_name(operation));
        try_operation(operation, &costs[i]);
    }
    print_report(costs, count);
    free(costs);
    return has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
