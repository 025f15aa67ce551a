/*
 * Limits on floating addresses.
 */
#pragma once

#define LIMIT_FLOATING_ADDRESSES    8u   /* Each costs a node two processes. */
#define LIMIT_ROUTER_ID             255u /* RFC 5798. */
#define LIMIT_ADDRESS_PROBLEM_BYTES 512u /* Why a node cannot hold an address. */
