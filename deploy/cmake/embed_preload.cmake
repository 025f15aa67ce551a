# cmake -DINPUT=LIBRARY -DOUTPUT=FILE.c -P embed_preload.cmake
# Writes the library's bytes as server/lab/disks_clocks/defect_files.h declares them.
file(READ ${INPUT} hex HEX)
string(REGEX REPLACE "(..)" "0x\\1," bytes ${hex})
file(WRITE ${OUTPUT} "#include \"server/lab/disks_clocks/defect_files.h\"\n\nstatic const uint8_t library[] = {${bytes}};\n"
                     "const struct bytes defect_library = {library, sizeof library};\n")
