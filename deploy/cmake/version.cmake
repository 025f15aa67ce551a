# Run by each build: writes the output of deploy/version into the source file OUTPUT. The file is untouched if the
# version is unchanged, so that nothing is compiled or linked again.
execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../version
    OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "proto/level/version.h"

const char version_text[] = "@version@";
]] @ONLY)
