/* GetRandomPassword. The password is not stored. */
#include <stdlib.h>
#include <string.h>

#include "proto/secrets.pb-c.h"
#include "server/api/render.h"
#include "server/api/secretsmanager/api.h"

enum { DEFAULT_LENGTH = 32, TYPES = 5 };

/* The characters to choose from, grouped by type. */
struct alphabet {
    char all[128];
    size_t count;
    size_t starts[TYPES + 1]; /* The start of each type, followed by the end. */
    size_t types;
};

static void add_type(struct alphabet *alphabet, const char *type, const char *excluded)
{
    size_t before = alphabet->count;

    for (; *type; type++)
        if (!excluded || !strchr(excluded, *type))
            alphabet->all[alphabet->count++] = *type;
    if (alphabet->count > before)
        alphabet->starts[++alphabet->types] = alphabet->count;
}

static void build_alphabet(const Secrets__GetRandomPasswordRequest *request, struct alphabet *out)
{
    const char *excluded = request->exclude_characters;

    *out = (struct alphabet){0};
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

/* Generate a uniformly distributed random number below `end`. */
static int uniform_below(random_source *random_fill, size_t end, size_t *out)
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

/* Pick one character of each type if required, fill the rest with any characters, then shuffle. */
static int fill(random_source *random_fill, const struct alphabet *alphabet, bool each_type,
                char *out, size_t length)
{
    size_t number;
    int r = 0;

    for (size_t i = 0; i < length && r == 0; i++) {
        size_t from = each_type && i < alphabet->types ? alphabet->starts[i] : 0;
        size_t to = each_type && i < alphabet->types ? alphabet->starts[i + 1] : alphabet->count;

        r = uniform_below(random_fill, to - from, &number);
        if (r == 0)
            out[i] = alphabet->all[from + number];
    }
    for (size_t i = length; i > 1 && r == 0; i--) {
        char last = out[i - 1];

        r = uniform_below(random_fill, i, &number);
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
        request->has_password_length ? (size_t)request->password_length : (size_t)DEFAULT_LENGTH;
    bool each_type =
        !request->has_require_each_included_type || request->require_each_included_type;
    struct alphabet alphabet;

    build_alphabet(request, &alphabet);
    if (alphabet.count == 0 || (each_type && length < alphabet.types))
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "No password of this length can be generated from the allowed characters.");
    response->random_password = mem_zeroed(1, length + 1);
    return err_up(
        fill(render->random_fill, &alphabet, each_type, response->random_password, length));
}
