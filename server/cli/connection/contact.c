#include "server/cli/connection/contact_internal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/logs/task_files.h"
#include "server/cli/no_lab.h"
#include "server/net/local.h"
#include "server/system/settings.h"
#include "server/system/shell_word.h"

#define DEFAULT_ENDPOINT "http://127.0.0.1:4510"
#define SEPARATORS       ", \t\r\n"

enum { PROBE_MS = 3000 };

/* ---- flags */

struct flag contact_endpoint_flag(struct contact_options *options)
{
    return (struct flag){
        "endpoint", "URL",
        options->is_status
            ? "A manager's API URL or local directory; may be repeated or comma-separated "
              "[the configured endpoint, or " DEFAULT_ENDPOINT ", or a local manager]"
            : "Call a manager's API, such as https://m1:4510, with an access key; several "
              "(repeated or comma-separated) are tried in turn",
        FLAG_LIST(options->endpoints, &options->endpoint_count, CONTACT_ENDPOINTS),
        .letter = options->is_status ? 'e' : 0};
}

struct flag contact_profile_flag(struct contact_options *options)
{
    return (struct flag){
        "profile", "NAME",
        "With an endpoint, use the key of this profile in ~/.aws [same as the aws command]",
        FLAG_AT(&options->profile)};
}

struct flag contact_authority_flag(struct contact_options *options)
{
    return (struct flag){
        "authority", "FILE",
        "For HTTPS, trust this CA certificate: a manager's identity/ca.pem [$AWS_CA_BUNDLE]",
        FLAG_AT(&options->authority)};
}

/* ---- targets */

static _Noreturn void refuse(const char *program, const char *subject, const char *reason)
{
    cli_failed(program, "%s: %s", subject, reason);
    exit(EXIT_USAGE);
}

/* Takes ownership of `target`. */
static void add_target(struct contact *contact, char *target)
{
    contact->targets = mem_resize(contact->targets, contact->target_count + 1, sizeof(char *));
    contact->targets[contact->target_count++] = target;
}

static void add_endpoints(struct contact *contact, const char *list)
{
    if (*list == '/') { /* A directory, whose name may contain any character. */
        add_target(contact, mem_string(list));
        return;
    }
    while (*(list += strspn(list, SEPARATORS))) {
        int len = (int)strcspn(list, SEPARATORS);

        add_target(contact, mem_format("%.*s", len, list));
        list += len;
    }
}

static bool is_lab_member(const char *dir)
{
    scope(text_free) char *lock = mem_format("%s/../lab.lock", dir);

    return access(lock, F_OK) == 0;
}

/* Return the directory in which to look for other local managers of the same cluster. The caller
 * frees the result. */
static char *sibling_dir_of(const char *found)
{
    bool has_siblings = is_lab_member(found) || text_starts_with(found, MANAGERS_DIR "/");

    return has_siblings && strchr(found, '/')
               ? mem_format("%.*s", (int)(strrchr(found, '/') - found), found)
               : mem_string(found);
}

/* `requested` is the argument to find_manager(), and `found` is its result. */
static void use_manager(struct contact *contact, const char *requested, const char *found)
{
    const char *fallback = requested ? requested : MANAGERS_DIR;

    contact->is_local = true;
    contact->sibling_dir = found && !requested ? sibling_dir_of(found) : mem_string(fallback);
    add_target(contact, mem_string(found ? found : fallback));
}

/* No manager was found in `requested`, which may be NULL. A lab was meant if that is a lab's
 * directory, or if nothing says that this machine has a manager of its own. */
static void note_no_lab(struct contact *contact, const struct contact_options *options,
                        const char *requested)
{
    scope(text_free) char *dir = requested ? mem_string(requested) : task_files_lab_dir();
    scope(text_free) char *lock = requested ? mem_format("%s/lab.lock", requested) : NULL;
    scope(text_free) char *message = no_lab_message(dir);
    bool means_lab =
        lock ? access(lock, F_OK) == 0 : access(SETTINGS_MANAGER_FILE, F_OK) < 0 && errno == ENOENT;

    if (dir && lab_is_running_in(dir)) {
        advice_select_lab(dir);
        contact->no_lab = mem_string("no manager of the lab is running; see `cais lab status`");
    } else if (options->is_local || (means_lab && requested)) {
        contact->no_lab = steal(message);
    } else if (means_lab) {
        contact->no_lab = mem_format("%s (--endpoint or --dir selects another cluster)", message);
    }
}

/* ---- lookup order */

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);

    return value && *value;
}

static bool default_endpoint_responds(void)
{
    struct client_response response = {0};
    int r = client_get(DEFAULT_ENDPOINT, "/cais/status", PROBE_MS, &response);

    json_decref(response.body);
    return r == 0;
}

static void follow_flags(struct contact *contact, const struct contact_options *options)
{
    scope(text_free) char *found =
        options->dir ? find_manager(options->dir, OPERATOR_SOCKET) : NULL;

    if (options->dir && !found)
        note_no_lab(contact, options, options->dir);
    if (options->dir) {
        use_manager(contact, options->dir, found);
        shell_append_flag(&contact->flags_text, "dir", options->dir);
    }
    for (size_t i = 0; i < options->endpoint_count; i++)
        add_endpoints(contact, options->endpoints[i]);
    for (size_t i = 0; i < contact->target_count && !options->dir; i++)
        shell_append_flag(&contact->flags_text, "endpoint", contact->targets[i]);
}

/* Return whether the `endpoint` setting takes precedence over local managers. */
static bool setting_comes_first(const struct contact_options *options, bool is_in_file)
{
    if (options->is_status && is_set("CAIS_ENDPOINT"))
        return true;
    return is_in_file && !is_set("CAIS_DIR") && !is_set("CAIS_LAB_DIR");
}

/* `source` is from find_setting(). `cais status` also accepts directories. */
static void check_configured(const struct contact *contact, const struct contact_options *options,
                             const char *source)
{
    struct client_url url;

    for (size_t i = 0; i < contact->target_count && source && !options->is_status; i++)
        if (client_url_parse(contact->targets[i], &url) < 0) {
            fprintf(stderr,
                    "%s: endpoint: %s: %s. Write a list with commas only, and start a comment "
                    "with #\n",
                    source, contact->targets[i], client_reason(-EINVAL));
            exit(EXIT_USAGE);
        }
}

static void follow_settings(const char *program, struct contact *contact,
                            const struct contact_options *options)
{
    scope(text_free) char *source = NULL;
    scope(text_free) char *endpoint = options->is_local ? NULL : find_setting("endpoint", &source);
    scope(text_free) char *dir = NULL, *found = NULL;

    if (endpoint && setting_comes_first(options, source != NULL)) {
        add_endpoints(contact, endpoint);
        check_configured(contact, options, source);
        return;
    }
    dir = find_manager_setting(NULL);
    found = find_manager(dir, OPERATOR_SOCKET);
    if (!found && endpoint && !is_set("CAIS_DIR")) {
        add_endpoints(contact, endpoint);
        check_configured(contact, options, source);
        return;
    }
    if (!found)
        note_no_lab(contact, options, dir);
    if (options->is_status && (!found || default_endpoint_responds()))
        add_endpoints(contact, DEFAULT_ENDPOINT);
    else
        use_manager(contact, dir, found);
    if (found && endpoint && contact->is_local)
        fprintf(stderr, "%s: using the manager in %s; to use %s, pass --endpoint\n", program, found,
                endpoint);
}

/* ---- keys and certificates */

/* The caller frees the result. */
static char *flag_or_setting(const char *flag, const char *name)
{
    return flag ? mem_string(flag) : find_setting(name, NULL);
}

static void prepare_endpoints(const char *program, struct contact *contact,
                              const struct contact_options *options)
{
    scope(text_free) char *profile = flag_or_setting(options->profile, "profile");
    struct client_url url;

    if (contact->target_count == 0)
        refuse(program, "endpoint", client_reason(-EINVAL));
    for (size_t i = 0; i < contact->target_count && !options->is_status; i++)
        if (client_url_parse(contact->targets[i], &url) < 0)
            refuse(program, contact->targets[i], client_reason(-EINVAL));
    aws_profile_read(profile, &contact->profile);
    contact->authority = flag_or_setting(options->authority, "authority");
    if (options->profile)
        shell_append_flag(&contact->flags_text, "profile", options->profile);
    if (options->authority)
        shell_append_flag(&contact->flags_text, "authority", options->authority);
}

static void select_for_advice(struct contact *contact)
{
    if (arguments_config_file())
        shell_append_flag(&contact->flags_text, "config", arguments_config_file());
    if (contact_is_lab(contact)) {
        scope(text_free) char *lab = sibling_dir_of(contact->targets[0]);

        advice_select_lab(lab);
    }
    advice_select_cluster(contact_flags_text(contact));
}

struct contact *contact_find(const char *program, const struct contact_options *options)
{
    struct contact *contact;

    if (options->dir && options->endpoint_count > 0)
        refuse(program, "--dir and --endpoint", "only one of them may be given");
    contact = mem_new(struct contact);
    if (options->dir || options->endpoint_count > 0)
        follow_flags(contact, options);
    else
        follow_settings(program, contact, options);
    if (!contact->is_local)
        prepare_endpoints(program, contact, options);
    else if (options->profile) /* The socket would grant more rights than the user intended. */
        refuse(program, "--profile", "a key is only used with an endpoint: also pass --endpoint");
    else if (options->authority && options->dir)
        refuse(program, "--authority",
               "a certificate is only checked at an endpoint: remove --dir");
    select_for_advice(contact);
    return contact;
}

void contact_free(struct contact *contact)
{
    if (!contact)
        return;
    for (size_t i = 0; i < contact->target_count; i++)
        free(contact->targets[i]);
    free(contact->targets);
    free(contact->sibling_dir);
    free(contact->no_lab);
    free(contact->authority);
    aws_profile_fini(&contact->profile);
    buffer_fini(&contact->flags_text);
    buffer_fini(&contact->problem);
    free(contact);
}

bool contact_is_local(const struct contact *contact)
{
    return contact->is_local;
}

bool contact_is_lab(const struct contact *contact)
{
    return contact->is_local && is_lab_member(contact->targets[0]);
}

const char *contact_flags_text(struct contact *contact)
{
    return buffer_text(&contact->flags_text);
}

const char *contact_target(const struct contact *contact, size_t index)
{
    return index < contact->target_count ? contact->targets[index] : NULL;
}
