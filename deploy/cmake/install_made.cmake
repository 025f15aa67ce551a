# Run by `cmake --install`: installs the files that are generated from the built program, or that contain the prefix,
# which --prefix may still change. They are generated outside the build directory, which often belongs to another user.
execute_process(COMMAND mktemp -d OUTPUT_VARIABLE made OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
foreach(folder bindir datadir docdir)
    cmake_path(ABSOLUTE_PATH ${folder} BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}")
endforeach()

execute_process(COMMAND python3 -B "${source}/deploy/manual" ${program} "${made}/share" COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND ${program} --version OUTPUT_VARIABLE version COMMAND_ERROR_IS_FATAL ANY)
find_program(python python3 HINTS /usr/bin REQUIRED) # The system's version names the directory.
execute_process(COMMAND ${python} -B "${source}/deploy/cmake/python_package.py" "${version}" "${CMAKE_INSTALL_PREFIX}"
    "${made}/share/cais" "${made}" COMMAND_ERROR_IS_FATAL ANY)
file(INSTALL "${made}/lib/" DESTINATION "${CMAKE_INSTALL_PREFIX}/lib" MESSAGE_NEVER)
file(INSTALL "${made}/share/" DESTINATION "${datadir}" MESSAGE_NEVER)

file(GLOB units RELATIVE "${source}/deploy" "${source}/deploy/*.service")
foreach(unit ${units})
    file(READ "${source}/deploy/${unit}" text)
    string(REPLACE "=/usr/bin/cais " "=${bindir}/cais " text "${text}")
    file(WRITE "${made}/${unit}" "${text}")
    file(INSTALL "${made}/${unit}" DESTINATION "${CMAKE_INSTALL_PREFIX}/lib/systemd/system")
endforeach()

file(CREATE_LINK ../examples "${made}/samples" SYMBOLIC) # The manual's links point there.
file(INSTALL "${made}/samples" DESTINATION "${docdir}/docs")
file(REMOVE_RECURSE "${made}")
