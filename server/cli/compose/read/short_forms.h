/*
 * Expands the short forms of a compose file, such as "8080:80", to their long forms.
 */
#pragma once

#include "server/cli/compose/read/scalars.h"

scalar_parser parse_ports; /* Returns a list, because of ranges. */
scalar_parser parse_mount, parse_device, parse_host, parse_context, parse_count, parse_gpus;
scalar_parser parse_command, parse_health_command;
