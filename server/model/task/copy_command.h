/*
 * The command of an exec session that copies files (`cais compose cp`). The worker runs it itself,
 * as the container's root, so the image needs no program for it.
 *
 *   COPY_COMMAND in PATH [archive] [directory]   extract standard input (server/system/tar.h)
 *   COPY_COMMAND out PATH [follow]               write a tar archive to standard output
 */
#pragma once

#define COPY_COMMAND "cais:copy"
