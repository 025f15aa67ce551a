#include "server/lab/object_store.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/clients/client_files.h"
#include "server/lab/offline.h"
#include "server/lab/on_demand.h"
#include "server/system/log.h"
#include "server/system/program_path.h"
#include "server/system/random_bytes.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { SECRET_BYTES = 20 };

/* SeaweedFS's servers. Each has a port for HTTP and one for gRPC. */
static const char *const servers[] = {"s3", "master", "volume", "filer"};
enum { SERVERS = sizeof servers / sizeof *servers, PORTS = 2 * SERVERS };

static const char fixed_options[] = "dir=.\n"
                                    "disableHttp=true\n"
                                    "ip=127.0.0.1\n"
                                    "ip.bind=127.0.0.1\n"
                                    "master.peers=none\n"
                                    "master.telemetry=false\n"
                                    "master.volumeSizeLimitMB=1024\n"
                                    "volume.max=10000\n"
                                    "volume.minFreeSpace=100MiB\n"
                                    "filer=true\n"
                                    "filer.localSocket=filer.sock\n"
                                    "filer.allowedOrigins=none\n"
                                    "s3=true\n"
                                    "s3.config=identities.json\n"
                                    "s3.localSocket=" ON_DEMAND_SOCKET "\n"
                                    "s3.port.iceberg=0\n";

struct object_store {
    const char *dir;
    char *program;
    struct on_demand *server;
    uint16_t ports[PORTS];
    int reservations[SERVERS]; /* Sockets, or -1. */
};

/* ---- files */

static int write_file(const char *dir, const char *name, struct bytes content)
{
    scope(text_free) char *path = mem_format("%s/s3/%s", dir, name);

    return err_up(file_replace(path, content, 0600, FILE_NO_SYNC));
}

/* Without a network of its own, every user can connect to the store's ports. So its servers
 * accept only each other's certificate, and objects only with a token. */
static int write_security(const char *dir, const char *secret)
{
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_format(&text,
                         "jwt.signing.key = '%s'\njwt.signing.read.key = '%s'\n"
                         "grpc.ca = '.." CLIENT_AUTHORITY "'\n",
                         secret, secret);
    for (size_t i = 0; i <= SERVERS; i++)
        buffer_append_format(&text,
                             "[grpc.%s]\ncert = '.." CLIENT_AUTHORITY "'\n"
                             "key = '.." CLIENT_AUTHORITY_KEY "'\n",
                             i < SERVERS ? servers[i] : "client");
    return err_up(write_file(dir, "security.toml", text_bytes(buffer_text(&text))));
}

static int write_keys(const char *dir)
{
    scope(text_free) char *own_dir = mem_format("%s/s3", dir), *keys = NULL, *identities = NULL;
    uint8_t bytes[SECRET_BYTES];
    char secret[2 * SECRET_BYTES + 1];
    int r = random_bytes(bytes, sizeof bytes);

    if (r == 0)
        r = directory_make(own_dir);
    if (r < 0)
        return err_up(r);
    hex_put(bytes, sizeof bytes, secret);
    keys = mem_format("aws_access_key_id = CAISLAB\naws_secret_access_key = %s\n"
                      "lifecycle = cais\ntags = cais\n",
                      secret);
    identities =
        mem_format("{\"identities\": [{\"name\": \"cais\", \"actions\": [\"Admin\"], "
                   "\"credentials\": [{\"accessKey\": \"CAISLAB\", \"secretKey\": \"%s\"}]}]}\n",
                   secret);
    r = write_file(dir, "keys", text_bytes(keys));
    if (r == 0)
        r = write_security(dir, secret);
    return err_up(r < 0 ? r : write_file(dir, "identities.json", text_bytes(identities)));
}

static int write_options(const struct object_store *store)
{
    scope(buffer_fini) struct buffer options = {0};
    int r = write_file(store->dir, "ports", (struct bytes){store->ports, sizeof store->ports});

    buffer_append_text(&options, fixed_options);
    for (size_t i = 0; i < SERVERS; i++)
        buffer_append_format(&options, "%s.port=%u\n%s.port.grpc=%u\n", servers[i], store->ports[i],
                             servers[i], store->ports[SERVERS + i]);
    return err_up(r < 0 ? r : write_file(store->dir, "options", text_bytes(buffer_text(&options))));
}

/* SeaweedFS has no option for their location. */
static void remove_sockets(const uint16_t ports[PORTS])
{
    for (size_t i = 0; i < SERVERS; i++) {
        scope(text_free) char *path =
            mem_format("/tmp/seaweedfs-%s-grpc-%u.sock", servers[i], ports[SERVERS + i]);

        unlink(path);
    }
}

void object_store_clear(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/s3/ports", dir);
    uint16_t ports[PORTS];

    if (file_read_into(path, ports, sizeof ports) == sizeof ports)
        remove_sockets(ports);
    unlink(path);
}

/* ---- the process */

/* The umask protects its sockets in /tmp. Its status pages need no key, so it gets a network of its
 * own if the kernel allows that. */
static int spawn_store(const struct object_store *store, pid_t *out_pid)
{
    static const char script[] =
        "umask 077; set -- \"$1\" " OFFLINE_COMMAND "; \"$@\" true || set --\n"
        "exec \"$@\" \"$0\" -logtostderr=true server -options=options";
    scope(text_free) char *home = mem_format("HOME=%s/s3", store->dir);
    scope(text_free) char *self = mem_format("/proc/%d/exe", (int)getpid());
    const char *const argv[] = {"/bin/sh", "-c", script, store->program, self, NULL};
    const char *const variables[] = {home, "TMPDIR=.", "WEED_MASTER_VOLUME_GROWTH_COPY_1=1", NULL};

    return err_up(on_demand_spawn(store->server, argv, variables, out_pid));
}

/* Its sockets in /tmp are named after its gRPC ports, so no other lab may find those free. The
 * store can still listen on them. */
static void reserve_ports(struct object_store *store)
{
    for (size_t i = 0; i < SERVERS; i++) {
        const struct sockaddr_in at = {.sin_family = AF_INET,
                                       .sin_port = htons(store->ports[SERVERS + i]),
                                       .sin_addr = {htonl(INADDR_LOOPBACK)}};
        const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        file_close(store->reservations[i]);
        store->reservations[i] = fd;
        if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0)
            (void)bind(fd, (const struct sockaddr *)&at, sizeof at);
    }
}

static int start(void *owner, pid_t *out_pid)
{
    struct object_store *store = owner;
    int r = on_demand_find_ports(store->ports, PORTS);

    object_store_clear(store->dir);
    if (r < 0)
        return err_up(r);
    reserve_ports(store);
    r = write_options(store);
    if (r == 0)
        r = spawn_store(store, out_pid);
    if (r < 0)
        return err_up(r);
    log_info("lab.store_started pid=%d", (int)*out_pid);
    return 0;
}

static void on_failed(void *owner, int r)
{
    (void)owner;
    log_error("lab.store_failed error=\"%s\"",
              r < 0 ? strerror(-r) : "it has exited or does not listen: see s3.log");
}

/* ---- lifecycle */

/* Return the path of SeaweedFS's program, or NULL. The caller frees it. */
static char *find_program(void)
{
    const char *named = getenv("CAIS_LAB_WEED");

    if (getenv("CAIS_S3") || text_equals(named, "off"))
        return NULL;
    return named && *named ? mem_string(named) : program_path("weed");
}

int object_store_open(uv_loop_t *loop, const char *dir, struct object_store **out)
{
    scope(text_free) char *program = find_program(), *keys = mem_format("%s/s3/keys", dir);
    struct object_store *store;
    int r;

    if (!program)
        return 0;
    if (*program != '/' || access(program, X_OK) < 0)
        return err_new(-ENOENT);
    store = mem_new(struct object_store);
    store->dir = dir;
    for (size_t i = 0; i < SERVERS; i++)
        store->reservations[i] = -1;
    r = setenv("CAIS_S3_KEYS", keys, 1) < 0 ? err_new(-errno) : write_keys(dir);
    if (r == 0)
        r = on_demand_open(
            loop, &(struct on_demand_options){dir, "s3", "CAIS_S3", start, on_failed, store},
            &store->server);
    if (r < 0) {
        free(store);
        return err_up(r);
    }
    store->program = steal(program);
    *out = store;
    return 0;
}

void object_store_close(struct object_store *store)
{
    if (!store)
        return;
    on_demand_close(store->server);
    if (store->ports[0]) /* The lab's directory may be gone. */
        remove_sockets(store->ports);
    for (size_t i = 0; i < SERVERS; i++)
        file_close(store->reservations[i]);
    free(store->program);
    free(store);
}
