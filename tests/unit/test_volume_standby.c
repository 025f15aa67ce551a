/* Test how the managers place standby copies, and move and fail over volumes with them. */
#include "tests/unit/volume_standby_world.h"

/* ---- placement */

TEST(a_standby_copy_is_in_another_zone_and_both_workers_know_each_other)
{
    const Volume__StandbyOrder *order = orders_of(W1)->standbys[0];

    ck_assert(order->is_source && order->port == PORT + W2);
    ck_assert_str_eq(order->peer_key, "key2");
    order = orders_of(W2)->standbys[0];
    ck_assert(!order->is_source);
    ck_assert_str_eq(order->peer_key, "key1");
    ck_assert_str_eq(order->volumes[0], "data");
    ck_assert_uint_eq(orders_of(W3)->n_standbys, 0);
    ck_assert_contains(described(), "'standby':'current'");
    ck_assert_uint_eq(lead(), 0);
}

TEST(the_volumes_of_a_task_are_one_group_and_others_are_not_in_it)
{
    uint64_t group;

    add_pair();
    group = volume_named("a")->standby->group;
    ck_assert_uint_eq(volume_named("b")->standby->group, group);
    ck_assert_uint_ne(data()->standby->group, group);
    end_task(W1, 2);
    ck_assert_uint_eq(lead(), 0);
}

TEST(a_cache_has_no_standby_copy_and_no_finding)
{
    add_service("cache",
                "{'name':'cache','dockerVolumeConfiguration':{'scope':'shared','labels':{'cais."
                "standby':'off'}}}",
                MOUNT("cache"), 2, W1);
    has_store(W1, "cache data", GIB, "");
    lead();
    ck_assert_ptr_null(volume_named("cache")->standby);
    end_task(W1, 2);
    lead();
    ck_assert_lacks(read_json("DescribeVolume", "{'name':'cache'}"), "standby");
}

TEST(a_lost_target_is_replaced_only_after_a_new_copy_would_have_been_made)
{
    lose_worker(W2);
    lead();
    ck_assert_uint_eq(target_of("data"), W2);
    ck_assert_contains(described(), "w2, which keeps it, is not connected");
    w.now_ms += 2 * MINUTE_MS;
    lead();
    ck_assert_uint_eq(target_of("data"), W3);
    ck_assert_contains(described(), "'standby':'starting'");
    ck_assert_uint_eq(orders_of(W2)->n_standbys, 0);
}

TEST(a_full_target_is_replaced_by_one_with_space_and_otherwise_kept)
{
    has_store(W3, "", 1000, "");
    run_rounds(W1, "full");
    lead();
    ck_assert_uint_eq(target_of("data"), W2);
    ck_assert_contains(described(), "'standby':'behind'");
    has_store(W3, "", GIB, ""); /* No more than the full one has. */
    ck_assert_uint_eq(lead(), 0);
    has_store(W3, "", 2 * GIB, "");
    lead();
    ck_assert_uint_eq(target_of("data"), W3);
}

TEST(a_standby_copy_is_never_given_up_while_the_volume_is_out_of_reach)
{
    lose_worker(W1);
    lose_worker(W2);
    w.now_ms += 24 * HOUR_MS;
    ck_assert_uint_eq(lead(), 0);
    ck_assert_uint_eq(orders_of(W2)->n_standbys, 1);
}

TEST(a_copy_without_reports_is_not_current)
{
    w.now_ms += 2 * MINUTE_MS;
    ck_assert_contains(described(), "Its standby copy is 2m old");
}

/* ---- drains */

TEST(a_drain_moves_a_group_in_one_command_and_the_workers_swap_their_roles)
{
    Volume__Job first;

    add_pair();
    drain(W1);
    lead();
    first = *volume_named("a")->job;
    ck_assert_uint_eq(job_command_index(volume_named("b")->job), job_command_index(&first));
    ck_assert_uint_ne(volume_named("b")->job->id, first.id);
    complete_step_of("a");
    complete_step_of("b");
    ck_assert(volume_is_locked(volume_named("a")));
    end_task(W1, 2);
    for (int step = FINISH; step <= INSTALL; step++) {
        complete_step_of("a");
        complete_step_of("b");
    }
    ck_assert_uint_eq(volume_named("a")->standby->source_seq, W2);
    ck_assert_uint_eq(target_of("b"), W1);
    ck_assert_uint_eq(volume_named("a")->standby->group, volume_named("b")->standby->group);
}

TEST(an_obstacle_of_only_one_volume_of_a_group_is_cleared, .rows = 2)
{
    Volume__PlaceStandby *command = (void *)message_new(&volume__place_standby__descriptor);

    add_pair();
    command->source_seq = W1;
    ADD(command, volume_seqs, volume_named(_i ? "a" : "b")->seq);
    call("DrainWorker", "{'name':'w2'}");
    propose(&command->base);
    message_free(&command->base);
    ck_assert(standby_follows_drain(volume_named("a")) != standby_follows_drain(volume_named("b")));
    call("ActivateWorker", "{'name':'w2'}");
    lead();
    ck_assert(standby_follows_drain(volume_named("a")) && standby_follows_drain(volume_named("b")));
}

TEST(the_old_worker_gets_no_states_until_it_has_deleted_its_copy)
{
    drain(W1);
    lead();
    complete_step_of("data");
    end_task(W1, 1);
    complete_step_of("data");
    complete_step_of("data");
    ck_assert_copies("w1:removing w2:present");
    ck_assert_uint_eq(orders_of(W2)->standbys[0]->port, 0);
    has_store(W1, "", GIB, "");
    ck_assert_uint_eq(orders_of(W2)->standbys[0]->port, PORT + W1);
}

TEST(a_drain_first_copies_to_a_worker_on_which_the_tasks_can_run)
{
    unfit_seq = W2;
    drain(W1);
    lead();
    ck_assert(target_of("data") == W3 && !data()->job);
    run_rounds(W1, "");
    lead();
    ck_assert_uint_eq(data()->job->target_seq, W3);
}

TEST(a_shutdown_does_not_wait_for_a_volume_that_cannot_move)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    bool has_moves;

    has_store(W3, "data", GIB, "");
    drain(W1);
    lead();
    ck_assert_contains(described(), "both have a copy");
    ck_assert_int_eq(table_worker(w.txn, W1, &worker), 0);
    ck_assert_int_eq(standby_moves_remain(w.txn, worker, w.now_ms + 3000, &has_moves), 0);
    ck_assert(!has_moves);
}

/* ---- moves to other workers */

TEST(a_move_by_rsync_takes_along_every_volume_that_holds_the_same_tasks)
{
    add_pair();
    add_tagged_service("next", SHARED("b") "," SHARED("c"), MOUNT("b") "," MOUNT("c"), SHARING, 3,
                       W1);
    has_store(W1, "a b c data", GIB, "");
    call("MoveVolume", "{'name':'a','worker':'w3'}");
    ck_assert_done();
    ck_assert_ptr_null(data()->job);
    for (const char *const *name = (const char *const[]){"a", "b", "c", NULL}; *name; name++) {
        const Volume__Job *job = volume_named(*name)->job;

        ck_assert_msg(job && job->target_seq == W3 && job->step == LISTEN, "%s stays", *name);
    }
}

TEST(a_move_is_refused_if_another_volume_of_its_task_cannot_follow)
{
    add_pair();
    call("BackupVolume", "{'name':'b'," PLAN "}");
    call("MoveVolume", "{'name':'a','worker':'w3'}");
    ck_assert_refused_with("volume \"b\" has a backup in progress");
    ck_assert_ptr_null(volume_named("a")->job);
}

TEST(a_drain_reports_why_a_volume_without_a_standby_copy_cannot_follow_its_group)
{
    add_service("mixed", SHARED("a") "," SHARED("b"),
                MOUNT("a") ",{'sourceVolume':'b','containerPath':'/b','readOnly':true}", 2, W1);
    add_tagged_service("writer", SHARED("b"), MOUNT("b"), "{'key':'cais:volumes','value':'any'}", 3,
                       W1);
    has_store(W1, "a b data", GIB, "");
    has_store(W3, "b", GIB, "");
    unfit_seq = W3;
    drain(W1);
    lead();
    run_rounds(W1, "");
    lead();
    ck_assert_ptr_null(volume_named("a")->job);
    ck_assert_contains(volume_named("a")->standby->obstacle, "cannot move volume \"b\"");
}

/* ---- failovers */

TEST(a_lost_worker_is_waited_for_until_the_operator_restores)
{
    lose_worker(W1);
    w.now_ms += 30 * 1000;
    ck_assert_uint_eq(lead(), 0);
    ck_assert_contains(described(),
                       "on w2 with `cais volumes restore data --gone`. It has what was "
                       "written until 30s ago");
    call("RestoreVolume", "{'name':'data','automatic':true}");
    ck_assert_refused_with("nothing has asked for a failover");
    call("RestoreVolume", "{'name':'data','gone':true}");
    ck_assert_done();
    ck_assert_uint_eq(orders_of(W2)->n_standbys, 0);
    stop_task(id_of(1), "locked");
    lose_worker(W1); /* The leader repeats that for a task that is to stop. */
    complete_step_of("data");
    ck_assert_copies("w1:superseded w2:present");
    ck_assert_uint_eq(data()->last_job->snapshot_ms, w.now_ms - 30 * UINT64_C(1000));
}

TEST(only_a_backup_that_is_clearly_newer_is_preferred, .rows = 2)
{
    w.now_ms += _i == 0 ? 20 * 1000 : 2 * MINUTE_MS;
    call("BackupVolume", "{'name':'data'," PLAN "}");
    run_to_end();
    lose_worker(W1);
    call("RestoreVolume", "{'name':'data','gone':true}");
    ck_assert_done();
    ck_assert_int_eq(data()->job->from_state, _i == 0);
}

static const char *const restores[] = {"", ("," PLAN), ",'time':9000"};

TEST(no_kind_of_restore_runs_beside_a_writer_that_may_be_cut_off, .rows = 6)
{
    has_store(W2, "", GIB, "data");
    if (_i >= 3) /* The task is then given up, and is no user any more. */
        stop_task(id_of(1), "replaced");
    lose_worker(W1);
    call("RestoreVolume", "{'name':'data'%s}", restores[_i % 3]);
    ck_assert_refused_with("worker \"w1\" may only be cut off");
    call("RestoreVolume", "{'name':'data','gone':true%s}", restores[_i % 3]);
    ck_assert_done();
}

TEST(a_restore_fails_if_a_writer_is_cut_off_while_it_stops_after_a_reader)
{
    add_service("reader", SHARED("a"), "{'sourceVolume':'a','containerPath':'/a','readOnly':true}",
                2, W1);
    add_service("writer", SHARED("a"), MOUNT("a"), 3, W1);
    has_store(W2, "", GIB, "a");
    call("RestoreVolume", "{'name':'a','time':9000}");
    ck_assert_done();
    stop_task(id_of(2), "locked");
    stop_task(id_of(3), "locked");
    lose_worker(W1);
    ck_assert_ptr_null(volume_named("a")->job);
    ck_assert_contains(volume_named("a")->last_job->problem, "may only be cut off");
}

TEST(a_writer_of_an_earlier_loss_needs_no_confirmation)
{
    stop_task(id_of(1), "replaced");
    lose_worker(W1);
    rejoin(W1);
    w.now_ms += MINUTE_MS;
    lose_worker(W1);
    call("RestoreVolume", "{'name':'data'}");
    ck_assert_done();
}

TEST(a_restore_reports_that_it_waits_for_a_lease)
{
    add_tagged_service("leased", SHARED("a"), MOUNT("a"), "{'key':'cais:exclusive','value':'on'}",
                       2, W1);
    has_store(W1, "a data", GIB, "");
    lead();
    run_rounds(W1, "");
    lose_worker(W1);
    call("RestoreVolume", "{'name':'a'}");
    ck_assert_done();
    ck_assert_contains(read_json("DescribeVolume", "{'name':'a'}"), "'leaseSeconds':10");
}

TEST(a_task_from_before_the_tag_is_not_taken_for_fenced)
{
    call("TagResource", "{'resourceArn':'arn:aws:ecs:us-east-1:000000000000:service/default/db',"
                        "'tags':[{'key':'cais:failover-after','value':'5'}]}");
    ck_assert_done();
    stop_task(id_of(1), "replaced");
    lose_worker(W1);
    w.now_ms += MINUTE_MS;
    ck_assert_contains(described(), "'userCount':0");
    ck_assert_uint_eq(lead(), 0);
}

/* "data" fails over to w2, and w1 returns. */
static void fail_over_and_return(void)
{
    lose_worker(W1);
    call("RestoreVolume", "{'name':'data','gone':true}");
    stop_task(id_of(1), "locked");
    lose_worker(W1); /* The leader repeats that for a task that is to stop. */
    complete_step_of("data");
    rejoin(W1);
    has_store(W1, "data", 1000 * GIB, "");
}

TEST(a_worker_with_newer_data_becomes_the_target_only_if_no_other_is_as_good, .rows = 2)
{
    fail_over_and_return();
    if (_i == 1)
        drain(W3);
    lead();
    ck_assert_uint_eq(target_of("data"), _i == 1 ? W1 : W3);
    ck_assert_copies("w1:superseded w2:present");
}

static void make_w1_the_target(void)
{
    fail_over_and_return();
    drain(W3);
    lead();
    run_rounds(W2, "");
}

TEST(a_move_or_a_failover_renames_the_newer_data_on_its_target, .rows = 2)
{
    const Volume__Order *order;

    make_w1_the_target();
    if (_i == 0)
        lose_worker(W2);
    call(_i == 0 ? "RestoreVolume" : "MoveVolume", "{'name':'data'}");
    ck_assert_done();
    while (data()->job->step != INSTALL)
        complete_step_of("data");
    order = orders_of(W1)->orders[0];
    ck_assert(!order->in_place && volume_name_is_valid(order->aside_name));
    complete_step_of("data");
    ck_assert_copies(_i == 0 ? "w1:present w2:superseded" : "w1:present w2:removing");
    ck_assert_contains(described(), "renamed the old copy on w1 to the volume data.superseded-");
}

TEST(a_move_that_fails_leaves_the_newer_data_superseded, .rows = 2)
{
    make_w1_the_target();
    call("MoveVolume", "{'name':'data'}");
    while (_i == 1 && data()->job->step != INSTALL)
        complete_step_of("data");
    call("CancelVolumeJob", "{'name':'data'}");
    ck_assert_done();
    has_store(W1, "data", GIB, "");
    ck_assert_copies("w1:superseded w2:present");
}

TEST(a_name_of_any_length_can_be_set_aside)
{
    for (int len = 1; len <= (int)LIMIT_NAME_CHARS - 4; len++) {
        scope(text_free) char *name = mem_format("%0*d.s-1", len, 0);
        scope(text_free) char *aside = volume_name_aside(name, UINT64_MAX);

        ck_assert(volume_name_is_valid(name) && volume_name_is_valid(aside));
    }
}

TEST(removing_the_worker_fails_over)
{
    lose_worker(W1);
    call("RemoveWorker", "{'name':'w1','abandonVolumes':true}");
    lead();
    complete_step_of("data");
    ck_assert_copies("w2:present");
}

TEST(the_worker_with_all_that_is_left_cannot_be_removed_in_passing)
{
    Operator__RemoveWorkerRequest request = OPERATOR__REMOVE_WORKER_REQUEST__INIT;
    Command__Problem *problem = NULL;

    request.name = "w2";
    ck_assert_int_eq(departure_check(w.txn, &request.base, &problem), 0);
    ck_assert_ptr_null(problem);
    lose_worker(W1);
    ck_assert_int_eq(departure_check(w.txn, &request.base, &problem), 0);
    ck_assert_contains(problem->text, "the standby copy of the volume data");
    problem_free(problem);
}

TEST(a_worker_whose_copy_differs_from_another_is_not_taken_for_the_source)
{
    Operator__RemoveWorkerRequest request = OPERATOR__REMOVE_WORKER_REQUEST__INIT;
    Command__Problem *problem = NULL;

    has_store(W3, "data", GIB, "");
    ck_assert_copies("w1:present w3:present");
    request.name = "w3";
    ck_assert_int_eq(departure_check(w.txn, &request.base, &problem), 0);
    ck_assert_contains(problem->text, "w3 has its own version of the volume data");
    problem_free(problem);
}

TEST(a_standby_copy_that_its_worker_has_lost_is_no_longer_offered)
{
    has_store(W2, "", GIB, "data");
    lose_worker(W1);
    ck_assert_contains(described(), "standbyCopy");
    has_store(W2, "", GIB, "");
    ck_assert_lacks(described(), "standbyCopy");
    call("RestoreVolume", "{'name':'data'}");
    ck_assert_refused_with("cannot restore");
}

TEST(a_connected_worker_is_not_replaced_by_its_standby_copy)
{
    call("RestoreVolume", "{'name':'data'}");
    ck_assert_refused_with("cannot restore");
}

/* ---- readers */

#define READ(name) "{'sourceVolume':'" name "','containerPath':'/v','readOnly':true}"
#define ANYWHERE   "{'key':'cais:volumes','value':'any'}"

/* Add a service whose tasks 10 and 11 have started on empty copies of "data" on w2 and w3. */
static void start_empty_elsewhere(const char *mount)
{
    scope(service_record_free) State__Service *service = NULL;

    w.now_ms += 1000;
    add_tagged_service("other", SHARED("data"), mount, "{'key':'cais:volumes','value':'prefer'}",
                       10, W2);
    service = service_of(2);
    place_tasks(service->seq, service->primary_deployment_seq, 11, 1, W3);
    has_store(W2, "data", GIB, "");
    has_store(W3, "data", GIB, "");
    ck_assert_copies("w1:present w2:present w3:present");
    lead();
}

static void end_other_tasks(void)
{
    end_task(W2, 10);
    end_task(W3, 11);
}

static bool is_lasting(unsigned id)
{
    scope(task_record_free) State__Task *task = task_of(id);
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    bool result;

    ck_assert_int_eq(table_task_definition(w.txn, task->family, task->revision, &definition), 0);
    ck_assert_int_eq(
        standby_is_lasting(w.txn, task, definition->spec, definition->spec->volumes[0], &result),
        0);
    return result;
}

TEST(a_reader_creates_a_volume_in_the_store_but_not_an_empty_copy_or_a_cache)
{
    add_tagged_service("first", SHARED("new"), READ("new"), ANYWHERE, 2, W2);
    ck_assert(is_lasting(2));
    add_tagged_service("second", SHARED("new"), READ("new"), ANYWHERE, 3, W3);
    ck_assert(!is_lasting(3));
    add_tagged_service("cache", SHARED("cache"), MOUNT("cache"), ANYWHERE, 4, W1);
    add_service("third", SHARED("cache"), READ("cache"), 5, W1);
    ck_assert(!is_lasting(5));
}

TEST(copies_that_started_empty_neither_displace_the_standby_copy_nor_block_a_failover, .rows = 2)
{
    const bool is_written = _i;

    start_empty_elsewhere(is_written ? MOUNT("data") : READ("data"));
    ck_assert(target_of("data") == W2 && standby_exists(data()));
    lose_worker(W1);
    ck_assert_contains(described(), "on w2 with `cais volumes restore data --gone`");
    call("RestoreVolume", "{'name':'data','gone':true}");
    ck_assert_done();
    stop_task(id_of(1), "locked");
    lose_worker(W1);
    end_other_tasks();
    ck_assert(order_of(W2)->in_place && order_of(W2)->is_blank == !is_written);
    complete_step_of("data");
    ck_assert_copies(is_written ? "w1:superseded w2:present w3:superseded"
                                : "w1:superseded w2:present w3:present");
    lead();
    ck_assert_uint_eq(data()->standby->source_seq, W2);
    ck_assert(is_written || target_of("data") == W3);
}

TEST(a_drain_replaces_an_empty_copy_unless_a_task_could_write_to_it, .rows = 2)
{
    start_empty_elsewhere(_i ? MOUNT("data") : READ("data"));
    drain(W1);
    lead();
    ck_assert_int_eq(data()->job != NULL, !_i);
    if (!data()->job)
        return;
    complete_step_of("data");
    end_task(W1, 1);
    end_other_tasks();
    complete_step_of("data");
    ck_assert(order_of(W2)->in_place && order_of(W2)->is_blank);
    complete_step_of("data");
    ck_assert_copies("w1:removing w2:present w3:present");
}

TEST(a_move_that_loses_its_target_leaves_the_empty_copy_as_it_was)
{
    start_empty_elsewhere(READ("data"));
    call("MoveVolume", "{'name':'data','worker':'w3'}");
    run_until(STOP);
    end_other_tasks();
    run_until(INSTALL);
    lose_worker(W3);
    control_after(HOUR_MS);
    ck_assert_ptr_null(data()->job);
    call("BackupVolume", "{'name':'data'," PLAN "}");
    ck_assert_done();
    ck_assert_uint_eq(data()->job->source_seq, W1);
}

TEST(a_directory_that_a_new_worker_brings_is_not_taken_for_an_empty_copy)
{
    join(W4, "b", version_text, "");
    add_tagged_service("other", SHARED("data"), READ("data"), ANYWHERE, 10, W4);
    has_store(W4, "data", GIB, "");
    call("MoveVolume", "{'name':'data','worker':'w4'}");
    ck_assert_refused_with("both have a copy");
}

TEST(a_drain_moves_an_anchor_unless_its_service_writes_to_a_path_of_the_worker, .rows = 2)
{
    add_service("app", SHARED("app_cais-anchor") ",{'name':'path','host':{'sourcePath':'/srv'}}",
                _i ? READ("app_cais-anchor") "," MOUNT("path") : READ("app_cais-anchor"), 2, W1);
    has_store(W1, "app_cais-anchor data", GIB, "");
    lead();
    run_rounds(W1, "");
    drain(W1);
    lead();
    ck_assert_int_eq(volume_named("app_cais-anchor")->job != NULL, !_i);
}

TEST(an_anchor_fails_over_unless_its_service_writes_to_a_path_of_the_worker, .rows = 2)
{
    add_tagged_service("app",
                       SHARED("app_cais-anchor") ",{'name':'path','host':{'sourcePath':'/srv'}}",
                       _i ? READ("app_cais-anchor") "," MOUNT("path") : READ("app_cais-anchor"),
                       "{'key':'cais:failover-after','value':'5'}", 2, W1);
    has_store(W1, "app_cais-anchor data", GIB, "");
    lead();
    run_rounds(W1, "");
    lose_worker(W1);
    w.now_ms += MINUTE_MS;
    lead();
    ck_assert_int_eq(volume_named("app_cais-anchor")->job != NULL, !_i);
}

TEST(a_reader_does_not_prevent_an_automatic_failover, .rows = 2)
{
    scope(service_record_free) State__Service *service = NULL;

    call("TagResource", "{'resourceArn':'arn:aws:ecs:us-east-1:000000000000:service/default/db',"
                        "'tags':[{'key':'cais:failover-after','value':'5'}]}");
    end_task(W1, 1);
    service = service_of(1);
    place_tasks(service->seq, service->primary_deployment_seq, 2, 1, W1);
    w.now_ms += 1000;
    add_tagged_service("reader", SHARED("data"), READ("data"), _i ? ANYWHERE : "", 3, W1);
    end_task(W1, 2); /* As when its lease has expired. */
    has_store(W1, "data", GIB, "");
    lose_worker(W1);
    w.now_ms += MINUTE_MS;
    lead();
    ck_assert_ptr_nonnull(data()->job);
}

SUITE(.set_up = standby_world_open, .tear_down = world_close);
