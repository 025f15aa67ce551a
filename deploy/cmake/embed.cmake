# cmake -DGZIP=PROGRAM -DFOLDER=DIR -DNAMES=A;B -P embed.cmake
# Writes DIR/files.c, with these files of DIR compressed, in the form of server/manager/features/console/files.h.
set(arrays "")
set(rows "")
foreach(name ${NAMES})
    execute_process(COMMAND ${GZIP} -9 --no-name INPUT_FILE ${FOLDER}/${name} OUTPUT_FILE ${FOLDER}/${name}.gz
                    COMMAND_ERROR_IS_FATAL ANY)
    file(READ ${FOLDER}/${name}.gz hex HEX)
    file(SHA256 ${FOLDER}/${name} digest)
    file(SIZE ${FOLDER}/${name} size)
    string(SUBSTRING ${digest} 0 20 digest)
    string(REGEX REPLACE "(..)" "0x\\1," bytes ${hex})
    string(MAKE_C_IDENTIFIER ${name} array)
    string(APPEND arrays "static const unsigned char ${array}[] = {${bytes}};\n")
    string(APPEND rows "    {\"${name}\", \"${digest}\", {${array}, sizeof ${array}}, ${size}},\n")
endforeach()
file(WRITE ${FOLDER}/files.c "#include \"server/manager/features/console/files.h\"\n\n${arrays}\n"
                             "const struct console_file console_files[] = {\n${rows}    {0},\n};\n")
