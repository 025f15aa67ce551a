# The shell scripts that run in DB instances' containers, linked into the program as strings.
file(GLOB db_scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/server/services/rds/manager/*.sh)
set(db_script_strings ${PROJECT_BINARY_DIR}/generated/db_scripts.c)
add_custom_command(
    OUTPUT ${db_script_strings}
    COMMAND ${CMAKE_COMMAND} "-DSCRIPTS=${db_scripts}" -DOUTPUT=${db_script_strings}
            -P ${PROJECT_SOURCE_DIR}/deploy/cmake/embed_scripts.cmake
    DEPENDS ${db_scripts} ${PROJECT_SOURCE_DIR}/deploy/cmake/embed_scripts.cmake
    VERBATIM)
target_sources(manager PRIVATE ${db_script_strings})

# The same for a file of the lab, as the string `name` that `header` declares.
function(embed_in_lab name path header)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${path})
    file(READ ${PROJECT_SOURCE_DIR}/${path} bytes HEX)
    string(REGEX REPLACE "(..)" "0x\\1," bytes ${bytes})
    file(CONFIGURE OUTPUT generated/${name}.c CONTENT "#include \"${header}\"\n\nconst char ${name}[] = {${bytes}0};\n")
    target_sources(lab PRIVATE ${PROJECT_BINARY_DIR}/generated/${name}.c)
endfunction()
embed_in_lab(moto_adapter_py server/lab/moto/adapter.py server/lab/moto/moto.h)
embed_in_lab(moto_cloudfront_py server/lab/moto/cloudfront.py server/lab/moto/moto.h)
embed_in_lab(terraform_sh server/lab/rehearsal/play/terraform.sh server/lab/rehearsal/play/play.h)
embed_in_lab(backend_check_sh server/lab/clients/backend_check.sh server/lab/clients/client_files.h)
