/*
 * A container with this docker label, of any value, starts only when a client attaches to it
 * (Control in ask.proto), so that none of its output is lost. It has the client's streams in place
 * of its logs.
 */
#pragma once

#define ATTACH_LABEL  "cais.attach"
#define ATTACH_REASON "Waiting for a client to attach" /* The container's `reason` meanwhile. */
