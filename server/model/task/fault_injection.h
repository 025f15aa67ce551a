/*
 * Constants for experiment faults that managers and workers share (proto/impair.proto).
 */
#pragma once

/* Set on workers whose operator allows faults. */
#define FAULT_INJECTION_ATTRIBUTE "cais.fault-injection"

/* How long a manager holds an Impair call open, for a worker without orders and with orders. */
enum { IMPAIR_WAIT_MS = 20000, IMPAIR_BUSY_WAIT_MS = 1000 };
