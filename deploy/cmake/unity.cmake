# A unity build: source files are compiled in groups, because starting the compiler and reading headers takes almost half
# of the time of a typical file. unity.py chooses the groups.
#
# CMake's own UNITY_BUILD is not used because it ignores clashes of static names, and writes absolute paths, which
# prevents cache hits in other checkouts.

set(unity_folder ${CMAKE_BINARY_DIR}/unity)

# Called by the generated groups.cmake.
macro(unity_group target file)
    list(APPEND groups_${target} ${unity_folder}/${file})
    list(APPEND members_${target} ${ARGN})
endmacro()

# unity(TARGET...): compile the sources of these targets in groups, except generated ones and those with definitions
# of their own or SKIP_UNITY_BUILD_INCLUSION. Call it once, when the targets are complete.
function(unity)
    set(lines "")
    foreach(target ${ARGN})
        get_target_property(sources ${target} SOURCES)
        foreach(source ${sources})
            get_source_file_property(definitions ${source} TARGET_DIRECTORY ${target} COMPILE_DEFINITIONS)
            cmake_path(IS_PREFIX CMAKE_BINARY_DIR ${source} generated)
            get_source_file_property(skip ${source} TARGET_DIRECTORY ${target} SKIP_UNITY_BUILD_INCLUSION)
            if(NOT (definitions OR generated OR skip))
                cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE path)
                string(APPEND lines "${target} ${path}\n")
            endif()
        endforeach()
    endforeach()
    file(CONFIGURE OUTPUT ${unity_folder}/sources.txt CONTENT "${lines}")

    set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/unity.py)
    set(command python3 -B ${script} ${CMAKE_C_COMPILER} ${CMAKE_SOURCE_DIR} ${unity_folder}/sources.txt
        ${unity_folder}/groups.cmake)
    execute_process(COMMAND ${command} COMMAND_ERROR_IS_FATAL ANY)
    include(${unity_folder}/groups.cmake)

    # An edit can add a clash. Ninja runs this before it builds, and then runs CMake only if the groups have changed.
    add_custom_command(OUTPUT ${unity_folder}/groups.cmake COMMAND ${command} DEPENDS ${script} DEPFILE ${unity_folder}/groups.d
        COMMENT "Grouping source files" VERBATIM)
    add_custom_target(unity_groups DEPENDS ${unity_folder}/groups.cmake)

    foreach(target ${ARGN})
        if(NOT groups_${target})
            continue()
        endif()
        get_target_property(sources ${target} SOURCES)
        list(TRANSFORM members_${target} PREPEND ${CMAKE_SOURCE_DIR}/)
        list(REMOVE_ITEM sources ${members_${target}})
        set_property(TARGET ${target} PROPERTY SOURCES ${groups_${target}} ${sources})
        # A local variable may have the name of a static in another file. The preset `tsan` checks files alone.
        set_source_files_properties(${groups_${target}} TARGET_DIRECTORY ${target}
            PROPERTIES COMPILE_OPTIONS "-Wno-shadow;$<$<C_COMPILER_ID:GNU>:-Wshadow=local>")
    endforeach()
endfunction()
