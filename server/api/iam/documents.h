/*
 * Helpers for policy document strings and version ids. server/policy parses the documents.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Count the characters, excluding whitespace. */
size_t document_chars(const char *document);

/* Percent-encode a document as IAM returns it: every byte except letters, digits and -._~. The
 * caller frees the result. */
char *document_encoded(const char *document);

/* Return the number in a version id such as "v3", or 0 if the id is invalid. */
uint32_t version_number(const char *id);
