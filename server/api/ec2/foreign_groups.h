/*
 * Refuses the ids of security groups that this cluster cannot have, such as those of AWS.
 *
 * The tables treat such an id as the default group, so that templates for AWS work in a lab. In a
 * cluster that would replace the rules that the caller means with others.
 */
#pragma once

#include "proto/command.pb-c.h"

/* Return NULL if the request names no such group, or else a problem that the caller frees. */
Command__Problem *foreign_group_problem(const ProtobufCMessage *request);
