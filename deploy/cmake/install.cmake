# The files that `cmake --install` installs, and so deploy/package packs. docs/guides/installing.md lists them.
include(GNUInstallDirs)
set(docs ${CMAKE_INSTALL_DOCDIR})
set(data ${CMAKE_INSTALL_DATADIR}/cais)

install(TARGETS cais RUNTIME)
install(PROGRAMS deploy/busybox-image deploy/container-lab deploy/gluster-pool deploy/rootless DESTINATION ${data})
install(DIRECTORY deploy/prometheus DESTINATION ${data} OPTIONAL FILES_MATCHING PATTERN "*.yml" PATTERN "*test*" EXCLUDE)
install(FILES README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE deploy/debian/copyright DESTINATION ${docs})
install(DIRECTORY docs DESTINATION ${docs} PATTERN samples EXCLUDE)
# Terraform leaves its state and providers in samples that were run.
install(DIRECTORY docs/samples/ DESTINATION ${docs}/examples PATTERN ".terraform*" EXCLUDE PATTERN "*.tfstate*" EXCLUDE
    PATTERN __pycache__ EXCLUDE PATTERN .pytest_cache EXCLUDE
    REGEX "/(make-image|gallery/.*(\\.sh|_client\\.py))$"
    PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)

install(CODE "
    set(source \"${PROJECT_SOURCE_DIR}\")
    set(program ${CMAKE_CROSSCOMPILING_EMULATOR} \"$<TARGET_FILE:cais>\")
    set(bindir \"${CMAKE_INSTALL_BINDIR}\")
    set(datadir \"${CMAKE_INSTALL_DATADIR}\")
    set(docdir \"${docs}\")")
install(SCRIPT deploy/cmake/install_made.cmake)
