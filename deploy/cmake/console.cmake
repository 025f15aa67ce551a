# The console's files: bundled by esbuild, compressed, and linked into the manager (docs/dev/console.md).
find_program(ESBUILD esbuild REQUIRED)
find_program(GZIP gzip REQUIRED)
find_file(DYGRAPHS dygraph.min.js PATHS /usr/share/javascript/dygraphs REQUIRED) # From libjs-dygraphs.

set(console_source ${PROJECT_SOURCE_DIR}/server/console)
set(console_built ${PROJECT_BINARY_DIR}/generated/console)
file(GLOB_RECURSE console_sources CONFIGURE_DEPENDS ${console_source}/*)
add_custom_command(
    OUTPUT ${console_built}/files.c
    COMMAND ${ESBUILD} console=${console_source}/main.js console=${console_source}/style/console.css
            --bundle --minify --format=esm --target=es2022 --external:./dygraph.js --log-level=warning
            --outdir=${console_built}
    COMMAND ${CMAKE_COMMAND} -E copy ${DYGRAPHS} ${console_built}/dygraph.js
    COMMAND ${CMAKE_COMMAND} -E copy ${console_source}/index.html ${console_source}/icon.svg
            ${console_source}/licenses.txt ${console_built}
    COMMAND ${CMAKE_COMMAND} -DGZIP=${GZIP} -DFOLDER=${console_built}
            "-DNAMES=index.html;console.js;console.css;icon.svg;dygraph.js;licenses.txt"
            -P ${PROJECT_SOURCE_DIR}/deploy/cmake/embed.cmake
    DEPENDS ${console_sources} ${DYGRAPHS} ${PROJECT_SOURCE_DIR}/deploy/cmake/embed.cmake
    COMMENT "Bundling the console"
    VERBATIM)
target_sources(manager PRIVATE ${console_built}/files.c)
