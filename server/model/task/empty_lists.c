#include "server/model/task/empty_lists.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"

/* A step from the request to a member: a field's number, or an index in a list. */
struct path {
    const struct path *parent; /* NULL for a field of the request. */
    size_t number;
};

/* Called for each list without elements. *items is NULL unless it was given. */
typedef void list_visitor(Ecs__RegisterTaskDefinitionRequest *spec, const struct path *path,
                          void **items);

struct walk {
    Ecs__RegisterTaskDefinitionRequest *spec;
    list_visitor *visit;
    bool visits_absent; /* Also visit the lists that were not given. */
};

/* Return the stored form, such as "2.0.7". The caller frees the result. */
static char *path_text(const struct path *path)
{
    scope(text_free) char *parent = path->parent ? path_text(path->parent) : NULL;

    return parent ? mem_format("%s.%zu", parent, path->number) : mem_format("%zu", path->number);
}

static void walk_message(const struct walk *walk, ProtobufCMessage *message,
                         const struct path *path);

static void walk_field(const struct walk *walk, ProtobufCMessage *message,
                       const ProtobufCFieldDescriptor *field, const struct path *parent)
{
    const struct path path = {parent, field->id};
    void **member = &message_member(message, void *, field->offset);
    size_t count;

    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        walk_message(walk, *member, &path);
        return;
    }
    count = message_member(message, size_t, field->quantifier_offset);
    if (count == 0 && parent) /* Top-level lists have their own printing rules. */
        walk->visit(walk->spec, &path, member);
    for (size_t i = 0; field->type == PROTOBUF_C_TYPE_MESSAGE && i < count; i++)
        walk_message(walk, ((ProtobufCMessage **)*member)[i], &(struct path){&path, i});
}

static void walk_message(const struct walk *walk, ProtobufCMessage *message,
                         const struct path *path)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;

        if (!is_list && field->type != PROTOBUF_C_TYPE_MESSAGE)
            continue;
        if (message_member(message, void *, field->offset) || (is_list && walk->visits_absent))
            walk_field(walk, message, field, path);
    }
}

static void record_path(Ecs__RegisterTaskDefinitionRequest *spec, const struct path *path,
                        void **items)
{
    (void)items;
    spec->empty_lists = mem_grow(spec->empty_lists, spec->n_empty_lists, sizeof(char *));
    spec->empty_lists[spec->n_empty_lists++] = path_text(path);
}

void empty_lists_record(Ecs__RegisterTaskDefinitionRequest *spec)
{
    while (spec->n_empty_lists > 0) /* Discard any value that the client sent. */
        free(spec->empty_lists[--spec->n_empty_lists]);
    walk_message(&(struct walk){spec, record_path, .visits_absent = false}, &spec->base, NULL);
    if (spec->n_empty_lists > 0)
        qsort(spec->empty_lists, spec->n_empty_lists, sizeof(char *), text_compare_indirect);
}

static void restore(Ecs__RegisterTaskDefinitionRequest *spec, const struct path *path, void **items)
{
    scope(text_free) char *text = path_text(path);

    if (!*items && bsearch(&text, spec->empty_lists, spec->n_empty_lists, sizeof(char *),
                           text_compare_indirect))
        *items = mem_zeroed(1, 1);
}

void empty_lists_restore(Ecs__RegisterTaskDefinitionRequest *spec)
{
    if (spec->n_empty_lists > 0)
        walk_message(&(struct walk){spec, restore, .visits_absent = true}, &spec->base, NULL);
}
