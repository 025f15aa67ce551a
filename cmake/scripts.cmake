# The shell scripts that run in DB instances' containers, linked into the program as strings.
file(GLOB db_scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/server/services/rds/manager/*.sh)
set(db_script_strings ${PROJECT_BINARY_DIR}/generated/db_scripts.c)
add_custom_command(
    OUTPUT ${db_script_strings}
    COMMAND ${CMAKE_COMMAND} "-DSCRIPTS=${db_scripts}" -DOUTPUT=${db_script_strings}
            -P ${PROJECT_SOURCE_DIR}/cmake/embed_scripts.cmake
    DEPENDS ${db_scripts} ${PROJECT_SOURCE_DIR}/cmake/embed_scripts.cmake
    VERBATIM)
target_sources(manager PRIVATE ${db_script_strings})
