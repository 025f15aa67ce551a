# cmake -DSCRIPTS=A.sh;B.sh -DOUTPUT=FILE.c -P embed_scripts.cmake
# Writes each script as a string that server/services/rds/manager/scripts.h declares.
# Every task definition of a DB instance stores a script, so empty lines and lines of comment are omitted.
set(strings "")
foreach(script ${SCRIPTS})
    file(READ ${script} text)
    string(REGEX REPLACE "\n *#[^\n]*" "" text "\n${text}")
    string(REGEX REPLACE "\n+" "\n" text "${text}")
    string(SUBSTRING "${text}" 1 -1 text)
    string(HEX "${text}" hex)
    string(REGEX REPLACE "(..)" "0x\\1," bytes ${hex})
    get_filename_component(name ${script} NAME_WE)
    string(APPEND strings "const char db_${name}_sh[] = {${bytes}0};\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"server/services/rds/manager/scripts.h\"\n\n${strings}")
