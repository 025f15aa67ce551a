#include "server/services/codedeploy/api/app_spec_pin.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/definition/pin.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/app_spec.h"

#define MEMBER "TaskDefinition"

enum { TRIES_MAX = 8 }; /* Each one parses the AppSpec. */

/* Return the AppSpec's task definition, or NULL if it is invalid. The caller frees the result. */
static char *definition_of(const char *content)
{
    scope(text_free) char *problem = NULL;
    Command__AppSpec *spec = app_spec_read(text_bytes(content), &problem);
    scope(message_free) ProtobufCMessage *owned = (ProtobufCMessage *)spec;

    return owned ? mem_string(spec->task_definition) : NULL;
}

/* Return the content with `pinned` in place of `name`, or NULL. The member's name may also occur in
 * a comment, so each replacement is verified. The caller frees the result. */
static char *replace_definition(const char *content, const char *name, const char *pinned)
{
    const char *at = content;

    for (int i = 0; i < TRIES_MAX && (at = strcasestr(at, MEMBER)); i++) {
        const char *value = strstr(at += strlen(MEMBER), name);
        scope(text_free) char *changed = NULL, *found = NULL;

        if (!value)
            break;
        changed =
            mem_format("%.*s%s%s", (int)(value - content), content, pinned, value + strlen(name));
        found = definition_of(changed);
        if (found && strcmp(found, pinned) == 0)
            return steal(changed);
    }
    return NULL;
}

static int pin_content(struct txn *txn, Codedeploy__AppSpecContent *text)
{
    scope(text_free) char *name = definition_of(text->content), *pinned = mem_string(name);
    char *changed;
    int r = definition_pin_text(txn, &pinned);

    if (r < 0 || !name || strcmp(name, pinned) == 0)
        return err_up(r);
    changed = replace_definition(text->content, name, pinned);
    if (changed) {
        message_set_text(&text->content, changed);
        message_set_text(&text->sha256, NULL); /* It has been verified. */
    }
    return 0;
}

int app_spec_pin(struct txn *txn, ProtobufCMessage *request)
{
    const Codedeploy__RevisionLocation *revision =
        request->descriptor == &codedeploy__create_deployment_request__descriptor
            ? ((Codedeploy__CreateDeploymentRequest *)request)->revision
            : NULL;

    return revision && revision->app_spec_content && revision->app_spec_content->content
               ? err_up(pin_content(txn, revision->app_spec_content))
               : 0;
}
