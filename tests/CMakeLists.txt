# `gate` builds cais and all that the tests of ctest need.
add_custom_target(gate)
add_dependencies(gate cais)

# cais_test(NAME LABELS label... [TARGETS target...] COMMAND word... [PROPERTIES name value...])
# Each of TARGETS, which the test needs built, becomes a label `target:NAME`. By these tests/run builds no more than it runs.
function(cais_test name)
    cmake_parse_arguments(PARSE_ARGV 1 test "" "" "LABELS;TARGETS;COMMAND;PROPERTIES")
    add_test(NAME ${name} COMMAND ${test_COMMAND})
    foreach(target ${test_TARGETS})
        add_dependencies(gate ${target})
        list(APPEND test_LABELS target:${target})
    endforeach()
    # The timeout only detects hangs: a busy machine must not cause a failure.
    set_tests_properties(${name} PROPERTIES LABELS "${test_LABELS}" TIMEOUT 600 ${test_PROPERTIES})
endfunction()

# Was a history of calls and answers right? No I/O inside: for real processes and for simulated ones.
add_library(history STATIC history/delivery.c)
target_link_libraries(history PUBLIC model PRIVATE house)
add_executable(history_check history/check.c)
target_link_libraries(history_check PRIVATE history house)
add_executable(delivery_check history/delivery_check.c)
target_link_libraries(delivery_check PRIVATE history house)

# Facts of a cluster and what must hold of them; no I/O inside either. `inspection` reads facts from a manager's environment.
file(GLOB checkers CONFIGURE_DEPENDS sim/check*.c)
add_library(checkers STATIC ${checkers} sim/fact.c sim/idmap.c sim/picture.c)
target_link_libraries(checkers PUBLIC history PRIVATE house)
add_library(inspection STATIC sim/inspection.c)
target_link_libraries(inspection PUBLIC checkers api PRIVATE house)
add_executable(facts_check sim/facts_check.c)
target_link_libraries(facts_check PRIVATE checkers house)
function(history name expected)
    cais_test(sim.history.${name} LABELS unit TARGETS facts_check
        COMMAND facts_check ${PROJECT_SOURCE_DIR}/tests/sim/histories/${name}.facts
        PROPERTIES PASS_REGULAR_EXPRESSION ${expected})
endfunction()
history(holds "facts: 20\nholds\n$")
history(two_places "S4 at 2.000000 s: task 00000000000000000000000000000001 is started on w2, and was on w1")

# Lint, each a program in tests/lint that says what is wrong and exits 1, or 77 if it cannot run here.
# It runs at low priority beside other tests, so only its stage has a time limit.
function(lint name)
    cais_test(lint.${name} LABELS lint COMMAND ${ARGN} PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} TIMEOUT 0 SKIP_RETURN_CODE 77)
endfunction()
lint(layers python3 -B tests/lint/layers.py)
lint(tidy python3 -B tests/lint/tidy.py)
lint(schema python3 -B tests/lint/schema.py)
lint(rules python3 -B tests/lint/test_lint.py)
lint(unity python3 -B tests/lint/test_unity.py)
lint(goals python3 -B tests/bench/test_goals.py)
lint(shell tests/lint/shell)
lint(mypy tests/lint/mypy)
lint(console tests/lint/console)
lint(format tests/lint/format)
lint(prometheus tests/lint/prometheus)
lint(mutants tests/sim/mutants/run --check)
list(TRANSFORM layers REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
lint(symbols python3 -B tests/lint/symbols.py ${archives} TARGETS ${layers})

pkg_check_modules(CHECK IMPORTED_TARGET check)
if(CHECK_FOUND AND NOT CAIS_FUZZ)
    include(unit/programs.cmake)
endif()

# What benchmarks measure with; tests/bench/run drives them.
if(NOT CAIS_FUZZ)
    add_executable(bench_load bench/load.c bench/load_http.c bench/load_grpc.c)
    target_link_libraries(bench_load PRIVATE manager net house)
    add_executable(bench_sqs bench/queue/load.c bench/queue/sqs.c)
    target_link_libraries(bench_sqs PRIVATE net house)
    pkg_check_modules(RABBITMQ QUIET IMPORTED_TARGET librabbitmq)
    if(RABBITMQ_FOUND)
        add_executable(bench_amqp bench/queue/load.c bench/queue/amqp.c)
        target_link_libraries(bench_amqp PRIVATE net house PkgConfig::RABBITMQ)
    endif()
    add_executable(bench_schedule bench/bench_schedule.c)
    target_link_libraries(bench_schedule PRIVATE scheduler house)
    add_executable(bench_metrics bench/bench_metrics.c)
    target_link_libraries(bench_metrics PRIVATE storage house ${ALLOCATOR})
    add_executable(bench_cost bench/bench_cost.c)
    target_link_libraries(bench_cost PRIVATE manager house ${ALLOCATOR})
    add_executable(bench_logs bench/bench_logs.c)
    target_link_libraries(bench_logs PRIVATE api house ${ALLOCATOR})
    add_executable(bench_policy bench/bench_policy.c)
    target_link_libraries(bench_policy PRIVATE policy house)
    if(CHECK_FOUND) # It shares the unit tests' fixtures, and so their headers.
        add_executable(bench_requests bench/bench_requests.c)
        target_link_libraries(bench_requests PRIVATE manager house PkgConfig::CHECK ${ALLOCATOR})
        target_compile_options(bench_requests PRIVATE -Wno-missing-field-initializers) # Its rows end early.
    endif()
    add_executable(bench_openb bench/bench_openb.c)
    target_link_libraries(bench_openb PRIVATE scheduler house)
    add_executable(bench_fill bench/fill.c)
    target_link_libraries(bench_fill PRIVATE api encryption house)
    add_executable(bench_tls bench/bench_tls.c)
    target_link_libraries(bench_tls PRIVATE net house)
    add_executable(bench_network bench/bench_network.c)
    target_link_libraries(bench_network PRIVATE worker house)
    add_executable(bench_packets bench/bench_packets.c)
    target_link_libraries(bench_packets PRIVATE worker house)
    add_executable(bench_relay bench/bench_relay.c)
    target_link_libraries(bench_relay PRIVATE model house)
    add_executable(bench_images bench/bench_images.c)
    target_link_libraries(bench_images PRIVATE worker house)
    add_executable(bench_raw bench/raw.c)
    target_link_libraries(bench_raw PRIVATE manager house ${ALLOCATOR})
    add_executable(bench_hollow bench/hollow.c bench/hollow_network.c bench/hollow_usage.c)
    target_link_options(bench_hollow PRIVATE -Wl,--wrap=usage_of_worker)
    target_link_libraries(bench_hollow PRIVATE worker house ${ALLOCATOR})
endif()

# The next version of cais, as far as managers of two versions are concerned: it knows one level more.
if(NOT CAIS_FUZZ)
    add_executable(cais_next ${PROJECT_SOURCE_DIR}/server/main.c next/level_known.c)
    target_link_libraries(cais_next PRIVATE setup manager worker lab cli house ${ALLOCATOR})

    # One whose managers crash at some requests and entries of the log.
    add_executable(cais_faulty ${PROJECT_SOURCE_DIR}/server/main.c next/faulty.c)
    target_link_libraries(cais_faulty PRIVATE setup manager worker lab cli house ${ALLOCATOR})
    target_link_options(cais_faulty PRIVATE LINKER:--wrap=apply,--wrap=validate_request,--wrap=render_create_cluster
        LINKER:--wrap=dns_answer,--wrap=log_pattern_matches)
endif()

# Other people's clients against our wire. Debian's own python3: the one that python3-grpcio is for.
if(NOT CAIS_FUZZ)
    add_executable(grpc_echo interop/grpc_echo.c)
    target_link_libraries(grpc_echo PRIVATE net house)
    cais_test(net.grpcio LABELS unit TARGETS grpc_echo
        COMMAND /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/tests/interop/test_grpcio.py $<TARGET_FILE:grpc_echo>
        PROPERTIES SKIP_RETURN_CODE 77)

    # The packet filter, read back from nftables and compared with a model.
    add_executable(filter_worker filter/worker.c)
    target_link_libraries(filter_worker PRIVATE worker house)
    cais_test(filter.model LABELS unit TARGETS filter_worker
        COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/filter/run --changes 60 --seed 1 --worker $<TARGET_FILE:filter_worker>
        PROPERTIES SKIP_RETURN_CODE 77)

    # Policies, decided twice.
    add_executable(policy_verdicts interop/policy_verdicts.c)
    target_link_libraries(policy_verdicts PRIVATE policy house)
    cais_test(policy.reference LABELS unit TARGETS policy_verdicts
        COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/interop/test_policies.py $<TARGET_FILE:policy_verdicts>)
endif()

# Power cuts and failures, driven by tests/crash/run: what is loaded into programs, and what looks at the outcome.
if(NOT CAIS_FUZZ)
    add_library(crash_record MODULE crash/record.c)
    target_link_libraries(crash_record PRIVATE house Threads::Threads ${CMAKE_DL_LIBS})
    add_library(crash_inject MODULE crash/inject.c)
    target_link_libraries(crash_inject PRIVATE house ${CMAKE_DL_LIBS})
    add_library(crash_clock MODULE crash/clock.c)
    target_link_libraries(crash_clock PRIVATE house)
    foreach(library crash_inject crash_clock) # They are also loaded into programs that have no sanitizer.
        target_compile_options(${library} PRIVATE -fno-sanitize=all)
        target_link_options(${library} PRIVATE -fno-sanitize=all)
    endforeach()
    if(CAIS_SANITIZE)
        target_compile_definitions(crash_inject PRIVATE FOR_SANITIZED_PROGRAM)
    endif()
    add_executable(crash_workload crash/workload.c crash/adoption.c crash/durable.c)
    target_link_libraries(crash_workload PRIVATE api house)
    target_link_options(crash_workload PRIVATE -rdynamic)
    add_executable(crash_images crash/images.c crash/disk.c crash/durable.c)
    target_link_libraries(crash_images PRIVATE api house)
endif()

# The simulator: the real core over the real storage, whose commits pass through tests/sim/disk.c. What
# controllers use of the outside is replaced by tests/sim/sim_controllers.c and the workloads.
if(NOT CAIS_FUZZ)
    file(GLOB sim_sources CONFIGURE_DEPENDS sim/*.c)
    list(FILTER sim_sources EXCLUDE REGEX "sim/(run|check.*|fact.*|idmap|picture|inspection)\\.c$")
    add_library(sim STATIC ${sim_sources})
    target_link_libraries(sim PUBLIC checkers inspection manager worker PRIVATE house io_precompiled)
    target_link_options(sim INTERFACE -Wl,--wrap=txn_commit,--wrap=txn_sync_journal,--wrap=env_swap,--wrap=apply
                        -Wl,--wrap=env_space,--wrap=env_reserve,--wrap=env_release_reserve
                        -Wl,--wrap=sender_open,--wrap=sender_free,--wrap=sender_count,--wrap=sender_send
                        -Wl,--wrap=sender_request,--wrap=sender_ended,--wrap=metrics_read,--wrap=metrics_are_caught_up
                        -Wl,--wrap=call_wait,--wrap=program_run,--wrap=core_loop_now_ms,--wrap=core_loop_wall_ms
                        -Wl,--wrap=inquiries_submit
                        -Wl,--wrap=runner_add,--wrap=backup_directory_check,--wrap=backup_directory_write
                        -Wl,--wrap=backup_directory_prune,--wrap=backup_directory_remove
                        -Wl,--wrap=metrics_store,--wrap=metrics_written_s,--wrap=metric_store_each,--wrap=metric_store_read
                        -Wl,--wrap=receiver_open,--wrap=receiver_free,--wrap=receiver_write
                        -Wl,--wrap=receiver_error,--wrap=receiver_sleep,--wrap=receiver_stop
                        -Wl,--wrap=issuer_keys_new,--wrap=attempt_run,--wrap=image_registry_delete
                        -Wl,--wrap=components_configure,--wrap=components_api_settings,--wrap=api_set_settings
                        -Wl,--wrap=runner_start,--wrap=core_loop_wake
                        -Wl,--wrap=table_put_task_status,--undefined=__wrap_table_put_task_status)
    add_executable(sim_run sim/run.c)
    target_link_libraries(sim_run PRIVATE sim house)
    add_library(sim_member STATIC sim/replication/jobs.c sim/replication/postgres.c sim/replication/program.c) # A mutant is linked before it.
    target_link_libraries(sim_member PUBLIC member PRIVATE house)
    add_executable(sim_replication sim/replication/main.c)
    target_link_libraries(sim_replication PRIVATE sim_member house)
    cais_test(sim.replication LABELS sim TARGETS sim_replication COMMAND sim_replication)
    file(GLOB scripts CONFIGURE_DEPENDS sim/scripts/*.sim)
    foreach(script ${scripts}) # A script is a file; adding one is adding the file.
        get_filename_component(name ${script} NAME_WE)
        cais_test(sim.${name} LABELS sim TARGETS sim_run COMMAND sim_run ${script})
    endforeach()
endif()

# A fuzz target is a file tests/fuzz/fuzz_<input>.c. libFuzzer runs it, or replay.c does briefly.
file(GLOB targets CONFIGURE_DEPENDS fuzz/fuzz_*.c)
if(NOT CAIS_FUZZ)
    add_library(fuzz_replay OBJECT fuzz/replay.c)
    target_link_libraries(fuzz_replay PRIVATE house)
endif()
foreach(source ${targets})
    get_filename_component(name ${source} NAME_WE)
    string(REPLACE fuzz_ "" input ${name})
    set(more "")
    if(input MATCHES "^(compose|files|outputs|scenario|values)$")
        set(more setup lab cli)
    endif()
    add_executable(${name} ${source})
    if(input STREQUAL documents)
        target_link_options(${name} PRIVATE
            LINKER:--wrap=MHD_lookup_connection_value,--wrap=MHD_create_response_from_buffer,--wrap=MHD_queue_response)
    elseif(input STREQUAL outputs)
        target_link_options(${name} PRIVATE LINKER:--wrap=fetch_perform,--wrap=program_path,--wrap=program_run,--wrap=runner_add
            LINKER:--wrap=channel_dial,--wrap=channel_send,--wrap=channel_await
            LINKER:--wrap=s3_store_kind,--wrap=s3_store_claim,--wrap=s3_store_forward
            LINKER:--wrap=relay_end_body,--wrap=relay_await_body,--wrap=relay_free)
    elseif(input STREQUAL files)
        target_link_options(${name} PRIVATE LINKER:--wrap=EVP_PBE_scrypt,--wrap=fopen)
    elseif(input STREQUAL values)
        target_link_options(${name} PRIVATE LINKER:--wrap=getaddrinfo)
    endif()
    if(CAIS_FUZZ)
        target_link_libraries(${name} PRIVATE ${more} manager worker house -fsanitize=fuzzer)
    else()
        target_link_libraries(${name} PRIVATE ${more} manager worker house fuzz_replay)
        set(runs 3000)
        if(input MATCHES "^(apply|backup|journal|snapshot)$") # They write files.
            set(runs 200)
        elseif(input STREQUAL layer) # It also forks.
            set(runs 40)
        endif()
        cais_test(fuzz.${input} LABELS unit TARGETS ${name}
            COMMAND ${name} ${runs} ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${input} PROPERTIES SKIP_RETURN_CODE 77)
    endif()
endforeach()

# Tests start thousands of short processes, which would spend most of their time in the sanitizer.
if(CAIS_SANITIZE STREQUAL "address")
    add_library(fast_sanitizer OBJECT sanitizer/leak_check.c sanitizer/fast_memmove.c)
    target_compile_options(fast_sanitizer PRIVATE -O2 -fno-sanitize=all)
    target_link_libraries(fast_sanitizer PRIVATE house)
    target_link_libraries(sim_run PRIVATE fast_sanitizer)
    target_link_libraries(cais PRIVATE fast_sanitizer)
    target_sources(cais PRIVATE sanitizer/no_footprint.c)
endif()
