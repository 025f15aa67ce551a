#include "server/worker/runtime/plain_task.h"

#include <string.h>

#include "server/model/task/task_requires.h"

/* Official images. Their names may also be programs on the host, which would otherwise be run
 * there. */
static const char *const official[] = {
    "alpine",         "amazonlinux", "archlinux", "bash",
    "buildpack-deps", "caddy",       "cassandra", "centos",
    "clojure",        "composer",    "consul",    "couchdb",
    "debian",         "docker",      "drupal",    "eclipse-temurin",
    "elasticsearch",  "elixir",      "erlang",    "fedora",
    "fluentd",        "gcc",         "ghost",     "golang",
    "gradle",         "groovy",      "haproxy",   "haskell",
    "hello-world",    "httpd",       "influxdb",  "java",
    "jetty",          "joomla",      "jruby",     "julia",
    "kibana",         "kong",        "logstash",  "mariadb",
    "maven",          "memcached",   "mongo",     "mongo-express",
    "mysql",          "nats",        "neo4j",     "nextcloud",
    "nginx",          "node",        "openjdk",   "oraclelinux",
    "percona",        "perl",        "photon",    "php",
    "postgres",       "pypy",        "python",    "r-base",
    "rabbitmq",       "redis",       "redmine",   "registry",
    "rockylinux",     "ruby",        "rust",      "solr",
    "sonarqube",      "swift",       "telegraf",  "tomcat",
    "traefik",        "ubuntu",      "varnish",   "vault",
    "wordpress",      "zookeeper",
};

static bool is_official(const char *image)
{
    for (size_t i = 0; i < sizeof official / sizeof *official; i++)
        if (strcmp(official[i], image) == 0)
            return true;
    return false;
}

bool task_names_image(const char *image)
{
    return image[strcspn(image, "/:@")] || is_official(image);
}

static bool needs_containers(const Ecs__RegisterTaskDefinitionRequest *definition,
                             bool has_addresses)
{
    const struct task_requirement *needs[TASK_REQUIREMENTS_MAX];
    size_t count = task_definition_requires(definition, needs);

    for (size_t i = 0; i < count; i++)
        if (needs[i]->containers_only &&
            !(has_addresses && strcmp(needs[i]->name, "ecs.capability.task-eni") == 0))
            return true;
    return false;
}

bool task_is_plain(const Ecs__RegisterTaskDefinitionRequest *definition, bool has_addresses)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        if (container->n_command + container->n_entry_point == 0 ||
            task_names_image(container->image ? container->image : ""))
            return false;
    }
    return !needs_containers(definition, has_addresses);
}
