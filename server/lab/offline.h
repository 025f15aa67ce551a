/*
 * `cais offline PROGRAM ARGUMENT...`, an internal command: runs a program in a new network
 * namespace that has only a loopback interface, so that other users cannot connect to its ports.
 */
#pragma once

#define OFFLINE_COMMAND "offline"

int offline_main(int argc, char **argv);
