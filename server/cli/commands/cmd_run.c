/* `cais run`: runs an image or a program as a web service behind one address. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/reply.h"
#include "server/cli/run/serve.h"

enum { ARGS_MAX = 64, VARIABLES_MAX = 64, LAB_PORT = 8080, HTTP_PORT = 80 };

/* The command line options shared by these commands. */
struct run {
    struct contact_options contact;
    const char *name, *count, *port, *path;
    const char *variables[VARIABLES_MAX];
    size_t variable_count;
    bool no_wait, json;
    bool has_definition; /* The command works on an existing service. */
    const char *args[ARGS_MAX];
    size_t arg_count;
};

static void read_arguments(int argc, char **argv, struct run *run, const struct arguments *base)
{
    bool is_lab_command = run->contact.is_local;
    const struct flag flags[] = {
        {"name", "NAME", "The service's name (default: the image's)", FLAG_AT(&run->name),
         .letter = 'n'},
        {"env", "NAME=VALUE", "Set an environment variable",
         FLAG_LIST(run->variables, &run->variable_count, VARIABLES_MAX), .letter = 'e'},
        {"count", "N", "Number of tasks (default: the current count, or 3)", FLAG_AT(&run->count),
         .letter = 'c'},
        {"port", is_lab_command ? "PORT" : "[AT:]PORT",
         is_lab_command ? "The port to serve on (default: the first free one from 8080)"
                        : "The port to serve on, and the port the image listens on (default: 80 "
                          "for both; 8080:80 in a lab)",
         FLAG_AT(&run->port), .letter = 'p'},
        {"health", "PATH", "The health check path (default: the current one, or /)",
         FLAG_AT(&run->path), .letter = 'H'},
        {"no-wait", NULL, "Do not wait until all tasks respond", FLAG_AT(&run->no_wait),
         .letter = 'w'},
        reply_json_flag(&run->json),
        CONTACT_FLAGS(&run->contact),
    };
    struct arguments arguments = *base;

    arguments.flags = flags;
    arguments.flag_count = sizeof flags / sizeof *flags;
    if (is_lab_command) { /* The lab commands have no --name, and of the contact flags only --dir.
                           */
        arguments.flags++;
        arguments.flag_count -= CONTACT_FLAG_COUNT;
    }
    if (run->has_definition) { /* That sets the variables, so there is no --env. */
        arguments.flags++;
        arguments.flag_count--;
    }
    arguments.positional = run->args;
    run->arg_count = arguments_parse(argc, argv, &arguments);
}

/* Return "nginx" for "docker.io/library/nginx:1.27@sha256:...". The caller frees the result. */
static char *name_of_image(const char *image)
{
    const char *slash = strrchr(image, '/');
    const char *name = slash ? slash + 1 : image;

    return mem_format("%.*s", (int)strcspn(name, ":@"), name);
}

static long number_of(const char *text, size_t len)
{
    enum { DIGITS_MAX = 9 };

    return len > 0 && len <= DIGITS_MAX && strspn(text, "0123456789") >= len
               ? strtol(text, NULL, 10)
               : -1;
}

static void set_ports(const struct run *run, bool in_lab, struct serve *out)
{
    const char *colon = run->port ? strchr(run->port, ':') : NULL;
    const char *last = colon ? colon + 1 : run->port;
    long requested = last ? number_of(last, strlen(last)) : 0;

    out->container_port = last ? requested : HTTP_PORT;
    out->port = colon ? number_of(run->port, (size_t)(colon - run->port)) : requested;
    if (last && out->port == 0)
        out->port = -1; /* An explicit port 0 is invalid. */
    out->default_port = in_lab ? LAB_PORT : HTTP_PORT;
}

static int execute(const char *program, const struct run *run, struct serve *serve,
                   int (*action)(const struct serve *serve))
{
    scope(contact_free) struct contact *contact = contact_find(program, &run->contact);

    serve->program = program;
    serve->contact = contact;
    serve->json = run->json;
    serve->count = run->count ? number_of(run->count, strlen(run->count)) : -1;
    if (run->count && serve->count < 0)
        return cli_failed(program, "--count must be a number");
    serve->variables = run->variables;
    serve->variable_count = run->variable_count;
    serve->path = run->path;
    serve->no_wait = run->no_wait;
    set_ports(run, contact_is_lab(contact), serve);
    return action(serve);
}

int run_image_main(int argc, char **argv)
{
    static const char *const missing_errors[] = {"missing IMAGE argument"};
    struct run run = {0};
    struct serve serve = {0};
    scope(text_free) char *name = NULL;

    read_arguments(
        argc, argv, &run,
        &(struct arguments){.usage = "IMAGE [-- COMMAND...]",
                            .doc = "Run an image as a web service behind a load balancer, and "
                                   "print its address. Repeat the command to roll out changes.",
                            .min = 1,
                            .max = ARGS_MAX,
                            .missing_errors = missing_errors});
    name = run.name ? mem_string(run.name) : name_of_image(run.args[0]);
    serve.name = name;
    serve.image = run.args[0];
    serve.command = run.args + 1;
    serve.command_count = run.arg_count - 1;
    return execute(argv[0], &run, &serve, serve_run);
}

int serve_main(int argc, char **argv)
{
    static const char *const missing_errors[] = {"missing NAME argument",
                                                 "missing PROGRAM argument"};
    scope(text_free) char *cwd = getcwd(NULL, 0);
    struct run run = {.contact.is_local = true};
    struct serve serve = {0};

    read_arguments(
        argc, argv, &run,
        &(struct arguments){
            .usage = "NAME -- PROGRAM [ARGUMENT...]",
            .doc = "Run a local program as a web service in the lab, with several tasks across all "
                   "zones, and print its address. The program must listen at the address and port "
                   "in the variables HOST and PORT. "
                   "Repeat the command to roll out a new version.",
            .min = 2,
            .max = ARGS_MAX,
            .missing_errors = missing_errors});
    serve.name = run.args[0];
    serve.cwd = cwd;
    serve.command = run.args + 1;
    serve.command_count = run.arg_count - 1;
    return execute(argv[0], &run, &serve, serve_run);
}

int open_main(int argc, char **argv)
{
    static const char *const missing_errors[] = {"missing SERVICE argument"};
    struct run run = {.contact.is_local = true, .has_definition = true};
    struct serve serve = {0};

    read_arguments(
        argc, argv, &run,
        &(struct arguments){
            .usage = "SERVICE",
            .doc = "Give a running service an address that balances over all its healthy tasks.",
            .min = 1,
            .max = 1,
            .missing_errors = missing_errors});
    if (run.port && strchr(run.port, ':'))
        return cli_misused(argv[0], "--port must be one number: the task definition sets the "
                                    "container's port");
    serve.name = run.args[0];
    return execute(argv[0], &run, &serve, serve_expose);
}
