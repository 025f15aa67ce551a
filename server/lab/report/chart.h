/*
 * Draws a scenario's timeline as SVG: faults, leaders, the tasks in each zone, the services'
 * responses, load and operations, and failed statements.
 *
 * Horizontal positions are percentages and there is no viewBox, so the chart fits any width while
 * its text keeps its size. Colours come from the page's CSS classes (html.c).
 */
#pragma once

#include <jansson.h>

#include "server/base/bytes.h"

/* Append the chart of a result (result.h), whose duration must be above 0. */
void chart_draw(const json_t *result, struct buffer *out);
