/*
 * Parses the body of a REST-XML request into a message. Elements have the members' JSON names, and
 * a list is an element around its items, whose names are ignored.
 *
 * This is the XML that AWS's clients write: UTF-8 with elements, text, CDATA, comments, and the
 * predefined and numeric references. Attributes are skipped. A document type is refused, so there
 * are no other entities.
 */
#pragma once

#include "proto/codec/json.h"

/* Like json_parse(). The root element has the type's name. A repeated member is refused. */
int xml_parse(const ProtobufCMessageDescriptor *type, struct bytes text, ProtobufCMessage **out,
              Command__Problem **out_problem);
