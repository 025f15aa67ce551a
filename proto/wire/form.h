/*
 * Parses requests of AWS's older services, which are forms (application/x-www-form-urlencoded):
 *
 *   Action=PutRolePolicy&Version=2010-05-08&Tags.member.1.Key=a&Tags.member.1.Value=b
 *
 * Dots separate nested members. List elements are numbered from 1, in any order, after "member", or
 * without that word as in EC2's dialect. Map entries are numbered after "entry", and have a key and
 * a value each; a map of structures is a list of messages with a name and a value. Times are ISO
 * 8601 or numbers of seconds (server/base/timestamp.h).
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"

/* Return the decoded value for a name, or NULL if the form does not have it. The caller frees the
 * result. */
char *form_value(struct bytes form, const char *name);

/* Decode a percent-encoded name or value. With `plus`, '+' is a space, as in forms and queries but
 * not in paths. Returns NULL if the result is not UTF-8 or contains a NUL. The caller frees the
 * result. */
char *form_decode(struct bytes encoded, bool plus);

/* Parse a request like json_parse(), for the same messages. Ignores Action, Version and the
 * X-Amz-... parameters of a presigned URL. Returns JSON_REFUSED and sets *out_problem, which the
 * caller frees, if the form is malformed or where json_parse() would. */
int form_parse(const ProtobufCMessageDescriptor *type, struct bytes form, ProtobufCMessage **out,
               Command__Problem **out_problem);
