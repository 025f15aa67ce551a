# The library that a lab preloads (server/lab/disks_clocks/preload/preload.h), linked into the program as bytes.
# It is loaded into users' programs, so it has no sanitizer, no hardening that needs glibc, and no C library of its own.
file(GLOB preload_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/server/lab/disks_clocks/preload/*.c)
add_library(preload MODULE ${preload_sources})
target_link_libraries(preload PRIVATE house)
set_target_properties(preload PROPERTIES
    COMPILE_OPTIONS "-O2;-fvisibility=hidden;-fno-stack-protector;-U_FORTIFY_SOURCE"
    LINK_OPTIONS "-nostdlib;-s;-Wl,-z,now,-z,relro,-z,noexecstack")
target_link_libraries(preload PRIVATE gcc)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64) # libgcc's atomics call __getauxval, which musl lacks.
    target_compile_options(preload PRIVATE -mno-outline-atomics)
endif()

set(preload_bytes ${PROJECT_BINARY_DIR}/generated/preload.c)
add_custom_command(
    OUTPUT ${preload_bytes}
    COMMAND ${CMAKE_COMMAND} -DINPUT=$<TARGET_FILE:preload> -DOUTPUT=${preload_bytes}
            -DHEADER=server/lab/disks_clocks/defect_files.h -DNAME=defect_library
            -P ${PROJECT_SOURCE_DIR}/deploy/cmake/embed_binary.cmake
    DEPENDS preload ${PROJECT_SOURCE_DIR}/deploy/cmake/embed_binary.cmake
    VERBATIM)
target_sources(lab PRIVATE ${preload_bytes})
