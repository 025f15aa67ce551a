cmake_minimum_required(VERSION 3.25)
project(cais VERSION 0.5.0 LANGUAGES C)

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_EXTENSIONS ON) # Linux, GNU C: cleanup, pidfd, signalfd.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
include(deploy/cmake/options.cmake)
include(deploy/cmake/precompiled.cmake)
include(deploy/cmake/unity.cmake)

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c>=1.4)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.75)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls) # For connections taken over from libmicrohttpd.
pkg_check_modules(CURL REQUIRED libcurl>=7.85) # Headers only: server/net/web/curl_library.h loads it.
find_path(SNAPPY_HEADERS snappy-c.h REQUIRED) # Likewise: server/manager/features/prometheus/receiver.c. From libsnappy-dev.
pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(YAML REQUIRED yaml-0.1)
pkg_get_variable(YAML_LIBDIR yaml-0.1 libdir)
add_library(yaml STATIC IMPORTED) # Static: few processes need it, and all would pay for loading it.
set_target_properties(yaml PROPERTIES IMPORTED_LOCATION ${YAML_LIBDIR}/libyaml.a)
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
pkg_check_modules(TLS REQUIRED IMPORTED_TARGET libssl>=3.0)
pkg_check_modules(RAFT raft=0.22.1) # Exactly: docs/dev/decisions/0002-libraft-step.md
if(NOT RAFT_FOUND)
    pkg_check_modules(OTHER_RAFT QUIET raft)
    if(NOT OTHER_RAFT_FOUND)
        set(OTHER_RAFT_VERSION none)
    endif()
    message(FATAL_ERROR "Cais needs exactly libraft 0.22.1, because versions differ in who frees memory. Found: ${OTHER_RAFT_VERSION}.
On Debian 12 and 13, run deploy/install-deps. If your system has another version, build 0.22.1 in a directory of its own \
(with autoconf, automake, libtool and make), and then run cmake again in the same shell:
  git clone --branch v0.22.1 https://github.com/cowsql/raft ~/raft
  (cd ~/raft && autoreconf -i && ./configure --prefix=$HOME/raft/installed --disable-shared --with-pic --disable-uv && make install)
  export PKG_CONFIG_PATH=$HOME/raft/installed/lib/pkgconfig
docs/dev/decisions/0002-libraft-step.md says how to move Cais to a newer version.")
endif()
pkg_get_variable(RAFT_LIBDIR raft libdir)
add_library(raft STATIC IMPORTED) # Static: exactly the library that Cais was built against must run.
set_target_properties(raft PROPERTIES IMPORTED_LOCATION ${RAFT_LIBDIR}/libraft.a)
include_directories(SYSTEM ${RAFT_INCLUDE_DIRS}) # Empty for Debian's package.

# The memory allocator: docs/dev/decisions/0040-an-allocator-for-managers.md. Sanitizers bring their own.
if(NOT CAIS_SANITIZE AND NOT CAIS_FUZZ)
    find_package(mimalloc REQUIRED) # No version is named, because its CMake files would refuse any other major one.
    if(mimalloc_VERSION VERSION_LESS 2.0)
        message(FATAL_ERROR "mimalloc ${mimalloc_VERSION} is too old: 2.0 is needed")
    endif()
    set(ALLOCATOR mimalloc)
endif()

# The schema, compiled once. Our warnings do not apply to generated code.
find_program(PROTOC_C protoc-c REQUIRED)
file(GLOB SCHEMA_FILES CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/*.proto ${PROJECT_SOURCE_DIR}/proto/aws/*.proto)
list(FILTER SCHEMA_FILES EXCLUDE REGEX "/dispatcher.proto$") # It is for other gRPC clients, and has no messages.
foreach(file ${SCHEMA_FILES})
    get_filename_component(schema ${file} NAME_WE)
    list(APPEND SCHEMA_NAMES ${schema}.proto)
    list(APPEND SCHEMA_SOURCES ${PROJECT_BINARY_DIR}/generated/proto/${schema}.pb-c.c)
    list(APPEND SCHEMA_HEADERS ${PROJECT_BINARY_DIR}/generated/proto/${schema}.pb-c.h ${PROJECT_BINARY_DIR}/generated/proto/${schema}.pb-c.inc)
endforeach()
add_custom_command(
    OUTPUT ${SCHEMA_SOURCES} ${SCHEMA_HEADERS}
    COMMAND python3 -B ${PROJECT_SOURCE_DIR}/deploy/cmake/schema.py ${PROTOC_C} ${PROJECT_BINARY_DIR}/generated/proto
            -I ${PROJECT_SOURCE_DIR}/proto -I ${PROJECT_SOURCE_DIR}/proto/aws ${SCHEMA_NAMES}
    DEPENDS ${SCHEMA_FILES} ${PROJECT_SOURCE_DIR}/deploy/cmake/schema.py
    COMMENT "Generating the schema"
    VERBATIM)
# As one file, because most of them include the same large headers.
list(TRANSFORM SCHEMA_NAMES REPLACE "(.+)\\.proto" "#include \"proto/\\1.pb-c.c\"\n" OUTPUT_VARIABLE includes)
string(CONCAT includes ${includes})
file(CONFIGURE OUTPUT generated/schema.c CONTENT "${includes}")
set_source_files_properties(${SCHEMA_SOURCES} PROPERTIES HEADER_FILE_ONLY ON)
set(level_rows ${PROJECT_BINARY_DIR}/generated/proto/level_rows.h)
add_custom_command(
    OUTPUT ${level_rows}
    COMMAND python3 -B ${PROJECT_SOURCE_DIR}/deploy/cmake/levels.py ${PROJECT_SOURCE_DIR} ${level_rows}
    DEPENDS ${SCHEMA_FILES} ${PROJECT_SOURCE_DIR}/proto/released.txt ${PROJECT_SOURCE_DIR}/deploy/cmake/levels.py
    COMMENT "Generating the levels of commands"
    VERBATIM)
add_library(schema STATIC ${PROJECT_BINARY_DIR}/generated/schema.c ${SCHEMA_SOURCES} ${level_rows})
target_include_directories(schema PRIVATE ${PROJECT_SOURCE_DIR})
target_include_directories(schema SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated ${PROJECT_BINARY_DIR}/generated/proto)
target_link_libraries(schema PUBLIC PkgConfig::PROTOBUF_C)
target_compile_options(schema PRIVATE -w)

# One static library per layer, linked only to the layers that it may use (docs/dev/architecture.md).
function(layer name folders)
    list(TRANSFORM folders REPLACE ".+" "${PROJECT_SOURCE_DIR}/\\0/*.c")
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folders})
    if(name STREQUAL storage) # env and files are separate layers, because workers use only those.
        list(FILTER sources EXCLUDE REGEX "/storage/(env|files)/")
    endif()
    list(FILTER sources EXCLUDE REGEX "/disks_clocks/preload/") # A separate library: deploy/cmake/preload.cmake.
    if(sources)
        add_library(${name} STATIC ${sources})
        target_link_libraries(${name} PUBLIC ${ARGN} PRIVATE house)
    else()
        add_library(${name} INTERFACE)
        target_link_libraries(${name} INTERFACE ${ARGN})
    endif()
endfunction()

layer(proto "server/base;proto" schema PkgConfig::JANSSON PkgConfig::PCRE2 yaml Threads::Threads)
layer(model "server/model;server/migrations/model;server/cron;server/sigv4;server/linearizability" proto PkgConfig::CRYPTO)
layer(scheduler scheduler model)
layer(files storage/files proto)
layer(env storage/env files proto PkgConfig::LMDB PkgConfig::CRYPTO)
layer(storage storage env proto PkgConfig::CRYPTO PkgConfig::ZSTD Threads::Threads m)
layer(policy server/policy model PkgConfig::JANSSON)
layer(api "server/api;server/services/*/api;server/migrations/state" policy storage env proto PkgConfig::CRYPTO PkgConfig::ZLIB m)
layer(system server/system files model PkgConfig::UV PkgConfig::CRYPTO PkgConfig::ARCHIVE)
layer(encryption server/encryption system env proto)
layer(net server/net system proto PkgConfig::UV PkgConfig::NGHTTP2 PkgConfig::TLS)
layer(machine_checks server/machine_checks net system proto)
layer(manager "server/manager;server/consensus;server/services/*/manager" machine_checks net encryption system scheduler api policy storage proto PkgConfig::UV raft PkgConfig::MICROHTTPD PkgConfig::GNUTLS PkgConfig::LDNS PkgConfig::ZLIB)
layer(worker "server/worker;server/migrations/worker" machine_checks net encryption system env proto PkgConfig::UV PkgConfig::MICROHTTPD PkgConfig::JANSSON PkgConfig::LDNS PkgConfig::ARCHIVE PkgConfig::ZLIB PkgConfig::ZSTD PkgConfig::MNL)
layer(cli server/cli net encryption system api storage proto PkgConfig::UV PkgConfig::ARCHIVE)
target_compile_options(cli PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>) # It waits for managers; -O2 takes twice as long to compile.
layer(lab "server/lab;server/migrations/lab" worker cli net system proto PkgConfig::UV PkgConfig::MICROHTTPD)
include(deploy/cmake/console.cmake)
include(deploy/cmake/member.cmake)
include(deploy/cmake/preload.cmake)
include(deploy/cmake/scripts.cmake)
layer(setup server/setup manager worker lab cli)

precompiled(schema_precompiled)
target_link_libraries(api PRIVATE schema_precompiled)
precompiled(io_precompiled -DPRECOMPILE_IO)
foreach(layer manager worker lab setup)
    target_link_libraries(${layer} PRIVATE io_precompiled)
endforeach()

# Only these files get the version, so that a new one does not recompile the others.
set_source_files_properties(proto/level/version.c server/manager/features/prometheus/receiver.c server/net/grpc/grpc_client.c
    PROPERTIES COMPILE_DEFINITIONS CAIS_VERSION="${PROJECT_VERSION}")

set(layers proto model scheduler files env storage policy api system encryption net machine_checks manager worker cli lab setup)

if(EXISTS ${PROJECT_SOURCE_DIR}/server/main.c)
    set(version ${PROJECT_BINARY_DIR}/generated/version.c)
    add_custom_target(version BYPRODUCTS ${version} COMMENT "Reading the version"
        COMMAND ${CMAKE_COMMAND} -DOUTPUT=${version} -P ${PROJECT_SOURCE_DIR}/deploy/cmake/version.cmake VERBATIM)
    add_executable(cais server/main.c ${version})
    target_link_libraries(cais PRIVATE setup manager worker lab cli house ${ALLOCATOR})
    set_target_properties(cais PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
    include(deploy/cmake/install.cmake)
endif()

enable_testing()
add_subdirectory(tests)

option(CAIS_UNITY "compile source files in groups (Ninja only)" OFF)
if(CAIS_UNITY AND CMAKE_GENERATOR STREQUAL "Ninja")
    # Programs of the tests replace these files.
    set_source_files_properties(proto/level/level_known.c server/worker/supervisor/footprint.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    get_directory_property(unit_programs DIRECTORY tests DEFINITION unit_programs)
    if(CAIS_FUZZ)
        unity(${layers})
    else()
        unity(${layers} sim ${unit_programs})
    endif()
endif()
