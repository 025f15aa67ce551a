# The program of a replicated DB instance's members (server/services/rds/member/main.c), linked into the worker as bytes.
# It runs in users' images, which may have another C library, so it is static and has no sanitizer.
file(GLOB member_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/server/services/rds/member/*.c)
add_library(member STATIC EXCLUDE_FROM_ALL ${member_sources}) # With the usual flags, for tests and linters.
target_link_libraries(member PUBLIC api system PRIVATE house)

add_executable(cais-member ${member_sources} server/services/rds/api/member_lines.c
    server/base/bytes.c server/base/crc32c.c server/base/err.c server/base/format.c server/base/hex.c server/base/mem.c
    server/base/must.c server/base/number.c server/system/procfs.c server/system/random_bytes.c server/system/spawn.c
    storage/files/directory.c storage/files/file.c)
get_target_property(member_options cais-member COMPILE_OPTIONS)
list(FILTER member_options EXCLUDE REGEX sanitize)
set_target_properties(cais-member PROPERTIES
    COMPILE_DEFINITIONS _GNU_SOURCE
    INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR}
    COMPILE_OPTIONS "${member_options};-ffunction-sections"
    LINK_OPTIONS "$<IF:$<BOOL:${CAIS_HARDEN}>,-static-pie,-static>;-s;-Wl,--gc-sections,--build-id=none,-z,relro,-z,now,-z,noexecstack"
    EXPORT_COMPILE_COMMANDS OFF
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

set(member_bytes ${PROJECT_BINARY_DIR}/generated/member_program.c)
add_custom_command(
    OUTPUT ${member_bytes}
    COMMAND ${CMAKE_COMMAND} -DINPUT=$<TARGET_FILE:cais-member> -DOUTPUT=${member_bytes}
            -DHEADER=server/worker/runtime/channel_files.h -DNAME=channel_program
            -P ${PROJECT_SOURCE_DIR}/deploy/cmake/embed_binary.cmake
    DEPENDS cais-member ${PROJECT_SOURCE_DIR}/deploy/cmake/embed_binary.cmake
    VERBATIM)
add_library(member_program STATIC ${member_bytes}) # Apart, so that the worker's files do not wait for it.
target_link_libraries(member_program PRIVATE house)
target_link_libraries(worker PUBLIC member_program)
