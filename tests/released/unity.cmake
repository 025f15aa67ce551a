# Adds today's unity build to the CMakeLists.txt of a released version.
include(${CMAKE_CURRENT_LIST_DIR}/../../deploy/cmake/unity.cmake)

function(unity_of_layers)
    set(layers "")
    foreach(layer proto scheduler env storage policy api base disk net manager worker cli lab setup)
        if(TARGET ${layer})
            list(APPEND layers ${layer})
        endif()
    endforeach()
    set_source_files_properties(proto/level/version.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON) # A generated file replaces it.
    file(GLOB generated ${CMAKE_BINARY_DIR}/generated/*.c) # They are outside the source tree, so no group can name them.
    set_source_files_properties(${generated} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    unity(${layers})
endfunction()
cmake_language(DEFER CALL unity_of_layers)
