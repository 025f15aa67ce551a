/*
 * Checks responses against AWS's service models in tests/members/answers.txt: the errors that typed
 * clients know, and the members.
 */
#pragma once

#include <check.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Errors that any service may return, regardless of its model. */
static const char *const common_errors[] = {
    "SerializationException",    "ValidationException",
    "AccessDeniedException",     "ThrottlingException",
    "UnknownOperationException", "AccessDenied",
    "ValidationError",           "InvalidParameterValue",
    "MissingParameter",          "InvalidParameterCombination",
};

static char **model_lines;
static size_t model_count;

static void model_read(void)
{
    FILE *file = fopen(TESTS_DIR "/members/answers.txt", "r");
    char *line = NULL;
    size_t size = 0;

    ck_assert_ptr_nonnull(file);
    while (getline(&line, &size, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        model_lines = reallocarray(model_lines, model_count + 1, sizeof *model_lines);
        ck_assert_ptr_nonnull(model_lines);
        model_lines[model_count++] = line;
        line = NULL;
        size = 0;
    }
    free(line);
    fclose(file);
}

/* Return the words after "KIND NAME ", or NULL if there is no such line. */
static const char *model_of(const char *kind, const char *name, size_t name_len)
{
    size_t kind_len = strlen(kind);

    for (size_t i = 0; i < model_count; i++) {
        const char *line = model_lines[i];

        if (strncmp(line, kind, kind_len) == 0 && line[kind_len] == ' ' &&
            strncmp(line + kind_len + 1, name, name_len) == 0 &&
            line[kind_len + 1 + name_len] == ' ')
            return line + kind_len + 1 + name_len + 1;
    }
    return NULL;
}

/* Find `word`, which may be followed by a colon, and return the text after it. Return NULL if it is
 * absent. */
static const char *model_word(const char *words, const char *word)
{
    size_t len = strlen(word);

    for (; *words; words += strcspn(words, " "), words += *words == ' ')
        if (strncmp(words, word, len) == 0 && strchr(": ", words[len]))
            return words + len;
    return NULL;
}

static inline void check_error_name(const char *operation, const char *name)
{
    const char *words;

    if (!model_lines)
        model_read();
    words = model_of("answer", operation, strlen(operation));
    for (size_t i = 0; i < sizeof common_errors / sizeof *common_errors; i++)
        if (strcmp(common_errors[i], name) == 0)
            return;
    ck_assert_msg(!words || model_word(words, "*") || model_word(words, name),
                  "%s has no error %s in its model", operation, name);
}

static void check_shape(const char *operation, const char *shape, json_t *value)
{
    const char *words, *name;
    json_t *inner;
    size_t i;

    json_array_foreach(value, i, inner) check_shape(operation, shape, inner);
    if (!json_is_object(value))
        return;
    words = model_of("shape", shape, strcspn(shape, " "));
    json_object_foreach(value, name, inner)
    {
        const char *rest = words ? model_word(words, name) : NULL;

        ck_assert_msg(rest != NULL, "%s answers %s, which %.*s has not", operation, name,
                      (int)strcspn(shape, " "), shape);
        if (*rest == ':')
            check_shape(operation, rest + 1, inner);
    }
}

/* Check that the model has every member of the response. */
static inline void check_members(const char *operation, const char *text)
{
    json_t *json = json_loads(text, 0, NULL);
    const char *shape;

    if (!model_lines)
        model_read();
    shape = model_of("answer", operation, strlen(operation));
    if (shape && *shape != '-')
        check_shape(operation, shape, json);
    json_decref(json);
}
