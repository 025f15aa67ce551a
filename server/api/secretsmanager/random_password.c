/* GetRandomPassword: for those who make secrets. Nothing of it is stored. */
#include <stdlib.h>
#include <string.h>

#include "proto/secrets.pb-c.h"
#include "server/api/render.h"
#include "server/api/secretsmanager/api.h"

enum { USUAL_LENGTH = 32, TYPES = 5 };

/* The characters to choose from, in one run for each type. */
struct signs {
    char all[128];
    size_t count;
    size_t begins[TYPES + 1]; /* Of each type, and the end. */
    size_t types;
};

static void add_type(struct signs *signs, const char *type, const char *excluded)
{
    size_t before = signs->count;

    for (; *type; type++)
        if (!excluded || !strchr(excluded, *type))
            signs->all[signs->count++] = *type;
    if (signs->count > before)
        signs->begins[++signs->types] = signs->count;
}

static void choose_signs(const Secrets__GetRandomPasswordRequest *request, struct signs *out)
{
    const char *excluded = request->exclude_characters;

    *out = (struct signs){0};
    if (!request->exclude_lowercase)
        add_type(out, "abcdefghijklmnopqrstuvwxyz", excluded);
    if (!request->exclude_uppercase)
        add_type(out, "ABCDEFGHIJKLMNOPQRSTUVWXYZ", excluded);
    if (!request->exclude_numbers)
        add_type(out, "0123456789", excluded);
    if (!request->exclude_punctuation)
        add_type(out, "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~", excluded);
    if (request->include_space)
        add_type(out, " ", excluded);
}

/* A random number below `end`, each as likely as the others. */
static int draw(random_source *random_fill, size_t end, size_t *out)
{
    uint32_t number, limit = UINT32_MAX - UINT32_MAX % (uint32_t)end;

    do {
        int r = random_fill(&number, sizeof number);

        if (r < 0)
            return err_up(r);
    } while (number >= limit);
    *out = number % end;
    return 0;
}

/* First one of each type, if that is asked for, then any; at last all are shuffled. */
static int fill(random_source *random_fill, const struct signs *signs, bool each_type, char *out,
                size_t length)
{
    size_t number;
    int r = 0;

    for (size_t i = 0; i < length && r == 0; i++) {
        size_t from = each_type && i < signs->types ? signs->begins[i] : 0;
        size_t to = each_type && i < signs->types ? signs->begins[i + 1] : signs->count;

        r = draw(random_fill, to - from, &number);
        if (r == 0)
            out[i] = signs->all[from + number];
    }
    for (size_t i = length; i > 1 && r == 0; i--) {
        char last = out[i - 1];

        r = draw(random_fill, i, &number);
        if (r == 0)
            out[i - 1] = out[number], out[number] = last;
    }
    return err_up(r);
}

int render_get_random_password(struct render *render)
{
    const Secrets__GetRandomPasswordRequest *request = render->request;
    Secrets__GetRandomPasswordResponse *response = render->response;
    size_t length =
        request->has_password_length ? (size_t)request->password_length : (size_t)USUAL_LENGTH;
    bool each_type =
        !request->has_require_each_included_type || request->require_each_included_type;
    struct signs signs;

    choose_signs(request, &signs);
    if (signs.count == 0 || (each_type && length < signs.types))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "There is no password of this length with the characters that are "
                             "left.");
    response->random_password = mem_zeroed(1, length + 1);
    return err_up(fill(render->random_fill, &signs, each_type, response->random_password, length));
}
