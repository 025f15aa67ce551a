# cmake -DINPUT=FILE -DOUTPUT=FILE.c -DHEADER=FILE.h -DNAME=VARIABLE -P embed_binary.cmake
# Writes a file's bytes as the struct bytes that the header declares. A string compiles much faster than a list.
file(READ ${INPUT} hex HEX)
string(REGEX REPLACE "(..)" "\\\\x\\1" bytes ${hex})
file(WRITE ${OUTPUT} "#include \"${HEADER}\"\n\nstatic const char embedded[] = \"${bytes}\";\n"
                     "const struct bytes ${NAME} = {embedded, sizeof embedded - 1};\n")
