/*
 * Redacts data that must not be recorded from a message: values of secrets and environment
 * variables, keys, tokens, commands.
 *
 * Strings and bytes are redacted unless their field is listed in redact.c or has an identifier
 * suffix ("_arn", "_id", "_name"). So a new field is redacted until someone lists it. Numbers,
 * booleans and enum values are kept.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

/* The replacement for a redacted string, as in CloudTrail. */
#define REDACTED_TEXT "HIDDEN_DUE_TO_SECURITY_REASONS"

enum { SHOWN_TEXT_MAX = 8192 }; /* Large enough for a policy. Longer strings are truncated. */

/* Redact a heap-allocated message in place. */
void redact_secrets(ProtobufCMessage *message);

/* Redact, in a heap-allocated response, only the values in which people pass secrets to their
 * programs, such as environment variables and user data. Their names stay. */
void redact_configuration(ProtobufCMessage *message);

/* Return whether the caller may read the logs of a service, which is given as CLUSTER/NAME, or as
 * NULL if it is not known. */
typedef bool logs_test(void *context, const char *service);

/* Services' events quote the last error of a failed container. Remove that from a heap-allocated
 * response, and from what is derived from events, unless `may_read` allows it. */
void redact_output(ProtobufCMessage *message, logs_test *may_read, void *context);

/* Return whether this field of this message type is shown. */
bool is_shown(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *field);

/* Return whether `text`, such as an error message, quotes a value that would be redacted from the
 * message. */
bool quotes_secret(const ProtobufCMessage *message, const char *text);
