# Parsing the generated schema headers is half of the time that a typical file takes to compile, so they are precompiled.
#
# target_precompile_headers() is not used because it shows the precompiled file to ccache and to clang-tidy. That file
# differs on each build, which prevents cache hits, and clang cannot read gcc's. Here only gcc finds it, through the
# include path, and -fpch-deps reports the headers that it was made from.

# precompiled(NAME [OPTION...]): an interface library that compiles its users with these options and deploy/cmake/precompiled.h.
function(precompiled name)
    add_library(${name} INTERFACE)
    target_compile_options(${name} INTERFACE ${ARGN})
    if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
        return()
    endif()
    set(folder ${PROJECT_BINARY_DIR}/${name})
    file(CONFIGURE OUTPUT ${folder}/header.c CONTENT "#include \"deploy/cmake/precompiled.h\"\n")
    file(MAKE_DIRECTORY ${folder}/deploy/cmake)

    add_library(${name}_object OBJECT ${folder}/header.c) # A target, so that it gets the same flags as its users.
    target_link_libraries(${name}_object PRIVATE schema house)
    target_compile_options(${name}_object PRIVATE ${ARGN} -fpch-deps -xc-header)
    set_target_properties(${name}_object PROPERTIES C_COMPILER_LAUNCHER "" EXPORT_COMPILE_COMMANDS OFF)
    add_custom_command(
        OUTPUT ${folder}/deploy/cmake/precompiled.h.gch
        COMMAND ${CMAKE_COMMAND} -E create_symlink $<TARGET_OBJECTS:${name}_object> ${folder}/deploy/cmake/precompiled.h.gch
        DEPENDS $<TARGET_OBJECTS:${name}_object>
        COMMENT "Linking the precompiled header"
        VERBATIM)
    add_custom_target(${name}_header DEPENDS ${folder}/deploy/cmake/precompiled.h.gch)

    add_dependencies(${name} ${name}_header)
    target_compile_options(${name} INTERFACE -iquote${folder} "SHELL:-include deploy/cmake/precompiled.h" -fpch-deps -Winvalid-pch)
endfunction()
