# Flags for all of our own code, as the interface library `house`.
add_library(house INTERFACE)
target_include_directories(house INTERFACE ${PROJECT_SOURCE_DIR}) # One root: every include names its layer.
target_compile_definitions(house INTERFACE _GNU_SOURCE)
target_compile_options(house INTERFACE
    -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wformat=2
    -Werror=format-security -Wimplicit-fallthrough -fno-strict-aliasing -fno-omit-frame-pointer)

if(CMAKE_C_COMPILER_ID STREQUAL "Clang")
    target_compile_options(house INTERFACE -Wno-string-conversion) # Allows must(!"reason").
endif()

# File names in messages and debug information are relative to the source root, whichever checkout filled the cache.
# ccache may pass the sources to the compiler relative to the build directory, hence the second prefix.
file(RELATIVE_PATH source_from_build ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}/x)
string(REGEX REPLACE "x$" "" source_from_build ${source_from_build})
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/= -ffile-prefix-map=${source_from_build}=
    -fdebug-prefix-map=${PROJECT_BINARY_DIR}=.)

# BASEDIR lets checkouts share results. DEPEND saves a run of the preprocessor on each miss.
find_program(CCACHE ccache)
if(CCACHE AND NOT DEFINED CMAKE_C_COMPILER_LAUNCHER)
    set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_DEPEND=1 ${CCACHE})
endif()

option(CAIS_WERROR "treat warnings as errors" OFF)
if(CAIS_WERROR)
    target_compile_options(house INTERFACE -Werror)
endif()

set(CAIS_SANITIZE "" CACHE STRING "address (with undefined), thread, or empty")
if(CAIS_SANITIZE STREQUAL "address")
    add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=undefined)
    add_link_options(-fsanitize=address,undefined)
    option(UB_MESSAGES "say which undefined behaviour occurred, and not only where" OFF)
    if(NOT UB_MESSAGES) # The tables for these messages make compiling and each start much slower.
        add_compile_options(-fsanitize-undefined-trap-on-error)
        add_link_options(-fsanitize-undefined-trap-on-error)
    endif()
    add_library(traps OBJECT tests/sanitizer/traps.c)
    set(is_program "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>")
    target_sources(house INTERFACE "$<${is_program}:$<TARGET_OBJECTS:traps>>")
    target_link_options(house INTERFACE "$<${is_program}:-Wl,--wrap=sigfillset>")
    # The sanitizers' tables have many pointers, which would be relocated at each start.
    string(APPEND CMAKE_EXE_LINKER_FLAGS " -no-pie")
elseif(CAIS_SANITIZE STREQUAL "thread")
    add_compile_options(-fsanitize=thread)
    add_link_options(-fsanitize=thread)
endif()
option(CAIS_FUZZ "build the fuzz targets (clang)" OFF)
if(CAIS_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined)
    add_link_options(-fsanitize=address,undefined)
endif()

# gcov writes its counters at exit, and tests kill most processes. With %c, clang keeps them in a mapped file.
option(CAIS_COVERAGE "count which lines are executed (clang; tests/coverage)" OFF)
if(CAIS_COVERAGE)
    set(counters -fprofile-instr-generate=${PROJECT_BINARY_DIR}/counters/%m%c.profraw)
    set(counting ${counters} -fcoverage-mapping -fprofile-update=atomic -mllvm -runtime-counter-relocation)
    target_compile_options(house INTERFACE "$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,STATIC_LIBRARY>:${counting}>")
    target_link_options(house INTERFACE "$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:${counters}>")
endif()

find_program(MOLD ld.mold) # It links in a tenth of the time.
if(MOLD AND CMAKE_BUILD_TYPE STREQUAL "Debug")
    add_link_options(-fuse-ld=mold)
endif()

option(CAIS_HARDEN "hardening flags, for release builds" OFF)
if(CAIS_HARDEN)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
        set(branch_protection -mbranch-protection=standard)
    else()
        set(branch_protection -fcf-protection=full)
    endif()
    add_compile_options(-D_FORTIFY_SOURCE=2 -fstack-protector-strong -ftrivial-auto-var-init=zero
        ${branch_protection} -fno-delete-null-pointer-checks -fstack-clash-protection)
    if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
        add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -fzero-call-used-regs=used-gpr)
    endif()
    add_compile_options(-fPIE)
    add_link_options(-pie -Wl,-z,relro,-z,now,-z,noexecstack,-z,nodlopen)
endif()
