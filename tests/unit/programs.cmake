# The unit tests. A file tests/unit/test_<module>.c is the ctest test unit.<module>; adding one is adding the file.
#
# The files share a few programs, each run as `unit_PROGRAM <module>`. A file goes into the first program below that
# has all the folders from which it includes, so that a change relinks, and a test waits for, only some of the layers.
# A file that defines __wrap_NAME gets a program of its own, linked with --wrap=NAME.

# The suites whose code runs on several threads. They have the label `threads`, and the target `threads` builds them.
set(threaded visibility runner env_adopt fabric fabric_faults api api_taken https core images load rpc_server dns upstream
    node_calls)

# These are no folders but headers, for what a program needs beyond the layers.
set(marker_tests/unit/as_cais.h as_cais) # It answers to the name cais, which other programs refuse.
set(marker_tests/sim/inspection.h api)
foreach(header disk net script sim sim_clock swarm world)
    set(marker_tests/sim/${header}.h sim) # The simulator wraps storage, and has names that the lab has too.
endforeach()

set(programs "")
macro(unit_program name)
    list(APPEND programs ${name})
    cmake_parse_arguments(${name} "" "" "HAS;LINKS" ${ARGN})
endmacro()
unit_program(storage HAS policy LINKS scheduler storage policy)
unit_program(net HAS system encryption net machine_checks LINKS scheduler storage machine_checks encryption)
unit_program(api HAS policy api LINKS scheduler inspection)
unit_program(member HAS api member LINKS member)
unit_program(worker HAS system encryption net worker LINKS scheduler storage worker)
unit_program(supervisor HAS system encryption net worker as_cais LINKS scheduler storage worker)
unit_program(manager HAS policy api system encryption net manager consensus LINKS inspection manager)
unit_program(cluster HAS policy api system encryption net manager consensus worker LINKS inspection manager worker)
unit_program(lab HAS policy api system encryption net manager consensus worker cli lab setup LINKS inspection setup)
unit_program(helpers HAS policy api system encryption net manager consensus worker cli lab setup as_cais LINKS inspection setup)
unit_program(sim HAS policy api system encryption net manager consensus worker sim LINKS sim)

# What a file of the tests needs, itself or through headers of the tests: folders of server/, and markers.
function(needs_of file out)
    get_property(known GLOBAL PROPERTY needs_${file} SET)
    if(NOT known)
        set(needs ${marker_${file}})
        file(STRINGS ${PROJECT_SOURCE_DIR}/${file} includes REGEX "^#include \"(server|tests)/")
        foreach(line ${includes})
            if(line MATCHES "\"server/services/[a-z0-9]+/([a-z]+)/")
                list(APPEND needs ${CMAKE_MATCH_1}) # The half: api or manager.
            elseif(line MATCHES "\"server/migrations/state/")
                list(APPEND needs api)
            elseif(line MATCHES "\"server/migrations/(worker|lab)/")
                list(APPEND needs ${CMAKE_MATCH_1})
            elseif(line MATCHES "\"server/(base|model|migrations/model|cron|sigv4|linearizability)/")
                continue() # Every program has these.
            elseif(line MATCHES "\"server/([a-z_]+)/")
                list(APPEND needs ${CMAKE_MATCH_1})
            elseif(line MATCHES "\"(tests/[^\"]+)\"")
                needs_of(${CMAKE_MATCH_1} more)
                list(APPEND needs ${more})
            endif()
        endforeach()
        list(REMOVE_DUPLICATES needs)
        set_property(GLOBAL PROPERTY needs_${file} "${needs}")
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${file})
    endif()
    get_property(needs GLOBAL PROPERTY needs_${file})
    set(${out} "${needs}" PARENT_SCOPE)
endfunction()

function(program_of file out)
    needs_of(${file} needs)
    foreach(program ${programs})
        set(missing ${needs})
        list(REMOVE_ITEM missing ${${program}_HAS})
        if(NOT missing)
            set(${out} ${program} PARENT_SCOPE)
            return()
        endif()
    endforeach()
    message(FATAL_ERROR "${file}: no program of tests/unit/programs.cmake has all of ${needs}")
endfunction()

set(unit_options ${CHECK_CFLAGS_OTHER}) # The precompiled header needs Check's -pthread too.
if(CAIS_SANITIZE)
    list(APPEND unit_options -O0) # Compiling tests takes longer than running them.
endif()
precompiled(unit_precompiled ${unit_options})
add_library(unit_main OBJECT unit/main.c unit/mark_once.c)
target_link_options(unit_main INTERFACE -Wl,--wrap=_mark_point)
if(CAIS_SANITIZE STREQUAL "address")
    target_link_libraries(unit_main INTERFACE $<TARGET_OBJECTS:fast_sanitizer>)
endif()
target_link_libraries(unit_main PRIVATE house)
add_library(idle_clock STATIC unit/idle_clock.c) # Only a program that uses it gets its clock_gettime().
target_link_libraries(idle_clock PRIVATE house)
add_custom_target(threads)

file(GLOB units CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} unit/test_*.c)
foreach(file ${units})
    set(source ${PROJECT_SOURCE_DIR}/${file})
    string(REGEX REPLACE "^tests/unit/test_(.+)\\.c$" "\\1" module ${file})
    program_of(${file} program)
    file(STRINGS ${source} lines REGEX "__wrap_|TESTS_DIR")
    string(REGEX MATCHALL "__wrap_[a-z0-9_]+" wraps "${lines}")
    list(REMOVE_DUPLICATES wraps)
    list(TRANSFORM wraps REPLACE "^__wrap_" "-Wl,--wrap=")

    set(target unit_${program})
    if(wraps)
        set(target unit_only_${module})
    elseif(module IN_LIST threaded AND CAIS_SANITIZE STREQUAL "thread")
        set(target unit_${program}_threads)
    endif()
    if(NOT TARGET ${target})
        add_executable(${target})
        list(APPEND unit_programs ${target})
        target_link_libraries(${target} PRIVATE ${${program}_LINKS} checkers house PkgConfig::CHECK idle_clock unit_main
            unit_precompiled)
        target_link_options(${target} PRIVATE ${wraps})
    endif()
    target_sources(${target} PRIVATE ${source})
    if(lines MATCHES TESTS_DIR) # It reads the project's own files. The path keeps it out of other checkouts' caches.
        set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")
    endif()

    set(labels unit)
    if(module IN_LIST threaded)
        list(APPEND labels threads)
        add_dependencies(threads ${target})
    endif()
    cais_test(unit.${module} LABELS ${labels} TARGETS ${target} COMMAND ${target} ${module}
        PROPERTIES SKIP_RETURN_CODE 77)
endforeach()

set_source_files_properties(unit/test_requests.c PROPERTIES # By request_model.h.
    COMPILE_DEFINITIONS TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")
if(CAIS_SANITIZE STREQUAL "thread") # Its other case is the same on one thread.
    set_property(TEST unit.images APPEND PROPERTY ENVIRONMENT CK_RUN_CASE=beside)
endif()
