/* Files of images, of the machine, and of the stores of logs and metrics. Any content must be
 * refused or be usable. */
#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/stat.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/cli/connection/aws_profile.h"
#include "server/cron/time_zone.h"
#include "server/manager/quarantine.h"
#include "server/services/s3/manager/s3_store.h"
#include "server/setup/config_file.h"
#include "server/system/clock.h"
#include "server/worker/balancer/node_internal.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/images/image_progress.h"
#include "server/worker/logs/log_marks.h"
#include "server/worker/logs/log_reader.h"
#include "server/worker/network/names/name_sources.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/cgroup_mount.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/users/oci_user.h"
#include "server/worker/volumes/mounts.h"
#include "storage/env/disk_key.h"
#include "storage/files/file.h"
#include "storage/logs/chunk.h"
#include "storage/logs/words.h"
#include "storage/metrics/cell.h"
#include "storage/metrics/columns.h"
#include "storage/metrics/part.h"
#include "storage/metrics/store.h"
#include "tests/fuzz/parsers.h"

#define ZEROES "0000000000000000000000000000000000000000000000000000000000000000"

/* ---- a temporary directory */

static char *folder_new(void)
{
    char *dir = mem_string("/dev/shm/fuzz-files-XXXXXX");

    must(mkdtemp(dir) != NULL);
    return dir;
}

static void folder_remove(char *dir)
{
    must(tree_remove(dir) == 0);
    free(dir);
}
SCOPED(char *, folder_remove);

/* Write a file, and create the directories above it. */
static void folder_put(const char *dir, const char *name, struct bytes content)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    for (char *slash = path + strlen(dir); (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700);
    }
    must(file_write(path, O_CREAT | O_TRUNC, 0600, content) == 0);
}

static const char *replaced_root; /* If set, fopen() opens absolute paths below this directory. */

__typeof__(fopen) __real_fopen, __wrap_fopen;

FILE *__wrap_fopen(const char *path, const char *mode)
{
    scope(text_free) char *below = replaced_root ? mem_format("%s%s", replaced_root, path) : NULL;

    return __real_fopen(below ? below : path, mode);
}

/* ---- images and tasks */

/* The input is both the manifest and the configuration, whose digest must be ZEROES. */
static void run_manifest(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    const struct image_store store = {.dir = dir, .path = dir};
    scope(image_free) Oci__Image *image = NULL;
    struct image_download download = {0};
    char hex[IMAGE_HEX_CHARS + 1], *problem = NULL;

    folder_put(dir, "index.json",
               text_bytes("{\"manifests\":[{\"digest\":\"sha256:" ZEROES "\"}]}"));
    folder_put(dir, "blobs/sha256/" ZEROES, sample->bytes);
    if (image_download_plan(&download, &store, sample->bytes, 0, hex) == IMAGE_DOWNLOAD_INDEX)
        must(strlen(hex) == IMAGE_HEX_CHARS);
    must((image_manifest_read(&store, dir, &image, &problem) == 0) == (image != NULL));
    is_accepted(problem);
}

/* The first line is the user, and the rest is both /etc/passwd and /etc/group. */
static void run_passwd(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    struct oci_user user = {0};

    folder_put(dir, "etc/passwd", text_bytes(sample->rest));
    folder_put(dir, "etc/group", text_bytes(sample->rest));
    if (is_accepted(oci_user_find(dir, sample->first, &user)))
        must(*user.home);
    oci_user_fini(&user);
}

static void check_variable(void *context, char *text)
{
    (void)context;
    must(*text != '=' && strchr(text, '='));
    free(text);
}

static void run_environment(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();

    folder_put(dir, "b/k", sample->bytes);
    is_accepted(environment_file_read(&(struct secret_sources){0}, dir, "arn:aws:s3:::b/k",
                                      check_variable, NULL));
}

/* ---- the machine */

static void run_profile(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    scope(text_free) char *path = mem_format("%s/config", dir);
    struct aws_profile profile;

    folder_put(dir, "config", sample->bytes);
    setenv("AWS_CONFIG_FILE", path, 1);
    setenv("AWS_SHARED_CREDENTIALS_FILE", path, 1);
    aws_profile_read("lab", &profile);
    must(profile.problem || (profile.key && profile.secret));
    aws_profile_fini(&profile);
}

static void run_mountinfo(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    scope(text_free) char *path = mem_format("%s/mountinfo", dir);
    scope(mounts_free) struct mounts *mounts = NULL;
    struct locations locations = {0};

    folder_put(dir, "mountinfo", sample->bytes);
    mounts = mounts_read(path);
    mounts_locations(mounts, dir, &locations);
    locations_fini(&locations);
}

static void run_time_zone(const struct sample *sample)
{
    scope(time_zone_free) struct time_zone *zone = time_zone_read(sample->bytes);

    for (int64_t at_s = 0; zone && at_s < INT64_C(8000000000); at_s += 999999999)
        (void)time_zone_instant(zone, at_s + time_zone_offset(zone, at_s));
}

static void run_cgroup(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();

    folder_put(dir, "memory.events", sample->bytes);
    must_imply(cgroup_oom_kills(dir) > 0,
               memmem(sample->bytes.base, sample->bytes.len, "oom_kill ", 9));
}

/* The parts are /proc/self/cgroup and /proc/self/mountinfo. The process's group must be in the
 * mount. */
static void run_cgroup_mount(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    char *rest = sample->text;

    folder_put(dir, "proc/self/cgroup", text_bytes(next_part(&rest)));
    folder_put(dir, "proc/self/mountinfo", text_bytes(rest ? rest : ""));
    replaced_root = dir;
    for (int is_unified = 0; is_unified <= 1; is_unified++) {
        scope(text_free) char *point = NULL, *own = NULL;

        if (cgroup_mount_find(is_unified ? "" : "cpu", &point, &own) == 0)
            must(text_starts_with(own, point) && strchr("/", own[strlen(point)]));
    }
    replaced_root = NULL;
}

/* As the worker's DNS server reads it, for its upstream servers and a member's short name. */
static void run_resolver(const struct sample *sample)
{
    const struct dns_query query = {.name = "\4db-0\4site\4test"};
    scope(folder_remove) char *dir = folder_new();
    scope(text_free) char *path = mem_format("%s/resolv.conf", dir);
    struct name_sources *sources = name_sources_new(dir, path);
    Network__MemberName member = NETWORK__MEMBER_NAME__INIT, *members[] = {&member};
    Network__Layout layout = NETWORK__LAYOUT__INIT;
    size_t count;

    member.name = "db-0";
    layout.member_names = members;
    layout.n_member_names = 1;
    must(name_sources_save(dir, &layout) == 0);
    folder_put(dir, "resolv.conf", text_bytes(sample->text));
    count = name_sources_upstreams(sources)->count;
    must(count > 0 && count <= MAX_UPSTREAMS);
    must_imply(name_sources_find_member(sources, &query, ""),
               strcasestr(sample->text, "site.test"));
    name_sources_free(sources);
}

/* The parts are the host's resolv.conf and systemd-resolved's. In a container's copy, its own
 * search domain must be on a line of its own. */
static void run_resolv_conf(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Supervise__Network network = SUPERVISE__NETWORK__INIT;
    char *rest = sample->text, *domains[] = {"task.test"};
    scope(text_free) char *copy = NULL;

    folder_put(dir, "etc/resolv.conf", text_bytes(next_part(&rest)));
    folder_put(dir, "run/systemd/resolve/resolv.conf", text_bytes(rest ? rest : ""));
    container.dns_search_domains = domains;
    container.n_dns_search_domains = 1;
    replaced_root = dir;
    free(network_local_dns_server());
    copy = network_resolv_conf(&network, &container);
    replaced_root = NULL;
    must(text_equals(copy, "search task.test\n") || text_ends_with(copy, "\nsearch task.test\n"));
}

/* ---- a node's own files */

/* The parts are HAProxy's log and the configuration file that it refused. */
static void run_alerts(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    Balancer__Listener listener = BALANCER__LISTENER__INIT, *listeners[] = {&listener};
    Balancer__Configuration configuration = BALANCER__CONFIGURATION__INIT;
    struct node node = {.dir = dir, .configuration = &configuration};
    char *rest = sample->text, *log = next_part(&rest);

    listener.seq = 7;
    configuration.listeners = listeners;
    configuration.n_listeners = 1;
    folder_put(dir, PROXY_LOG, text_bytes(log));
    buffer_append_text(&node.file, rest ? rest : "");
    if (node_find_refusal(&node))
        must(strstr(log, "[ALERT]") && !strchr(node_refusal(&node, &listener), '\n'));
    node_refusals_fini(&node);
    buffer_fini(&node.file);
}

/* The first line is a value to set, and the rest is the file. */
static void run_settings(const struct sample *sample)
{
    scope(config_file_free) struct config_file *file = config_file_new(sample->rest), *again = NULL;
    scope(text_free) char *text = NULL;
    const char *value = sample->first;

    (void)config_file_drop_temporary(file);
    config_file_set(file, "name", &value, 1);
    text = config_file_text(file);
    again = config_file_new(text);
    must(text_equals(config_file_get(again, "name"), value) == config_file_can_hold(value));
}

/* An invalid last line keeps the store from starting its thread. */
static void run_store_keys(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    scope(text_free) char *path = mem_format("%s/keys", dir);
    scope(text_free) char *keys = mem_format("%s\nstore = invalid", sample->rest);
    const struct s3_store_config config = {.url = sample->first, .keys = path};
    struct s3_store *store = NULL;

    folder_put(dir, "keys", text_bytes(keys));
    must(!is_accepted(s3_store_open(&config, &store)));
}

__typeof__(EVP_PBE_scrypt) __wrap_EVP_PBE_scrypt;

/* The real function takes a tenth of a second. */
int __wrap_EVP_PBE_scrypt(const char *secret, size_t secret_len, const unsigned char *salt,
                          size_t salt_len, uint64_t n, uint64_t r, uint64_t p, uint64_t max_bytes,
                          unsigned char *key, size_t key_len)
{
    (void)secret, (void)secret_len, (void)salt, (void)salt_len;
    (void)n, (void)r, (void)p, (void)max_bytes;
    memset(key, 1, key_len);
    return 1;
}

static void run_disk_key(const struct sample *sample)
{
    scope(folder_remove) char *dir = folder_new();
    struct disk_key *key = NULL;

    folder_put(dir, "disk.key", sample->bytes);
    must(disk_key_open(dir, text_bytes("secret"), &key) != 0 && !key);
}

/* The times of the crashes count backwards from now. */
static void run_quarantine(const struct sample *sample)
{
    struct quarantine_table table = {0};
    const struct fingerprint fingerprint = {{1, 2, 3, 4}, "action", -1};
    bool has_source = false;

    memcpy(&table, sample->bytes.base,
           sample->bytes.len < sizeof table ? sample->bytes.len : sizeof table);
    table.socket = -1; /* The quarantine would close a socket of this process. */
    for (size_t i = 0; i < QUARANTINE_RECORDS; i++) {
        table.records[i].crashed_ms = clock_read_ms(CLOCK_BOOTTIME) - table.records[i].crashed_ms;
        has_source |= table.records[i].hashes[BY_SOURCE] == fingerprint.hashes[BY_SOURCE];
    }
    quarantine_open(&table);
    must_imply(quarantine_refuses(&fingerprint), has_source);
    quarantine_close();
}

/* ---- logs */

/* Whatever its marks are, a log must be read completely. */
static void run_marks(const struct sample *sample)
{
    static const char lines[] = "one\ntwo\nthree\nfour\n";
    scope(folder_remove) char *dir = folder_new();
    scope(text_free) char *path = mem_format("%s/c.stdout.log", dir), *name = NULL;
    scope(buffer_fini) struct buffer text = {0}, marks = {0};
    scope(file_close) int fd = -1;
    struct log_reader *reader;
    struct stat status;

    folder_put(dir, "c.stdout.log", text_bytes(lines));
    must(stat(path, &status) == 0);
    name = log_marks_path("c.stdout", status.st_ino);
    folder_put(dir, name, sample->bytes);
    reader = log_reader_new(dir, "c", false, (struct log_cursor){0});
    while (log_reader_fill(reader, 3) || log_reader_len(reader) > 0) {
        struct bytes piece;

        (void)log_reader_skip_gap(reader);
        piece = log_reader_text(reader);
        buffer_append(&text, piece.base, piece.len);
        log_reader_consume(reader, piece.len);
    }
    log_reader_free(reader);
    must(text_equals(buffer_text(&text), lines));

    free(path);
    path = mem_format("%s/%s", dir, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    log_marks_read(fd, 1, strlen(lines), &marks);
    must(marks.len <= sample->bytes.len && marks.len % sizeof(struct log_mark) == 0);
}

static void use_lines(const struct log_batch *lines)
{
    scope(log_batch_fini) struct log_batch copy = {0};

    log_batch_merge(&copy, lines);
    must(copy.count == lines->count);
}

/* A chunk. Its checksums are computed to match, so that the fuzzer reaches the contents. */
static void run_chunk(const struct sample *sample)
{
    enum { SUM_AT = CHUNK_HEAD_BYTES - 4 };
    scope(chunk_lines_fini) struct chunk_lines lines = {0};
    scope(buffer_fini) struct buffer filter = {0};
    uint8_t bytes[CHUNK_HEAD_BYTES];
    struct chunk_head head;
    struct bytes body;

    if (sample->bytes.len < sizeof bytes)
        return;
    memcpy(bytes, sample->bytes.base, sizeof bytes);
    be32_put(bytes + SUM_AT, crc32c(0, bytes, SUM_AT));
    if (chunk_read_head(bytes, &head) < 0)
        return;
    body = (struct bytes){(const char *)sample->bytes.base + sizeof bytes,
                          sample->bytes.len - sizeof bytes};
    head.crc = crc32c(0, body.base, body.len);
    if (chunk_read_filter(&head, body, NULL, &filter) == 0)
        (void)word_filter_admits_part(buffer_bytes(&filter), text_bytes("error"));
    if (chunk_read_lines(&head, body, NULL, &lines) == 0)
        use_lines(&lines.lines);
}

/* The two parts of a chunk, uncompressed. The first byte is the length of the streams. */
static void run_lines(const struct sample *sample)
{
    const uint8_t *data = sample->bytes.base;
    scope(chunk_lines_fini) struct chunk_lines lines = {0};

    if (sample->bytes.len == 0 || data[0] >= sample->bytes.len)
        return;
    buffer_append(&lines.plain, data + 1 + data[0], sample->bytes.len - 1 - data[0]);
    if (log_batch_unpack_streams((struct bytes){data + 1, data[0]}, &lines.lines) == 0 &&
        log_batch_view(&lines.plain, true, &lines.lines) == 0)
        use_lines(&lines.lines);
}

/* ---- metrics */

static void run_columns(const struct sample *sample)
{
    scope(metric_sets_fini) struct metric_sets sets = {0};

    if (!columns_read(sample->bytes, &sets))
        must(sets.count == 0);
}

/* Each cell of the input is a byte with its length, and its payload. */
static void pack_cells(struct bytes bytes, const char *file, struct buffer *out)
{
    const uint8_t *data = bytes.base;
    size_t last = 0;

    for (size_t at = 0; at < bytes.len && data[at] < bytes.len - at; at += 1u + data[at]) {
        last = out->len;
        cell_append(NULL, file, (struct bytes){data + at + 1, data[at]}, out);
    }
    last = out->len - last;
    be32_put(buffer_extend(out, 4), (uint32_t)last);
}

static void run_part(const struct sample *sample)
{
    const struct metric_part_name name = {.step_s = 60, .first = 1, .last = 1};
    scope(folder_remove) char *dir = folder_new();
    scope(text_free) char *path = metric_part_path(dir, &name);
    scope(metric_sets_fini) struct metric_sets sets = {0};
    scope(buffer_fini) struct buffer file = {0};
    struct metric_part *part = NULL;
    struct part_cursor cursor;

    pack_cells(sample->bytes, basename(path), &file);
    folder_put(dir, basename(path), buffer_bytes(&file));
    if (metric_part_open(dir, &name, NULL, &part) < 0)
        return;
    (void)metric_part_read(part, NULL, 1, &sets);
    for (int r = part_cursor_begin(&cursor, part, NULL); r == 0 && cursor.id != UINT32_MAX;)
        r = part_cursor_next(&cursor, &sets);
    part_cursor_fini(&cursor);
    metric_part_free(part);
}

static void put_cell(const char *dir, const char *name, struct bytes payload)
{
    scope(buffer_fini) struct buffer cell = {0};

    cell_append(NULL, name, payload, &cell);
    folder_put(dir, name, buffer_bytes(&cell));
}

/* The list of series and a journal, which are replayed and flushed. The first byte is the length of
 * the list. */
static void run_metric_store(const struct sample *sample)
{
    enum { NOW_S = 4000 };
    const uint8_t *data = sample->bytes.base;
    scope(folder_remove) char *dir = folder_new();
    const struct metric_store_config config = {.dir = dir, .max_bytes = 1 << 20, .max_series = 9};
    scope(metric_sets_fini) struct metric_sets sets = {0};
    struct metric_store *store = NULL;

    if (sample->bytes.len == 0 || data[0] >= sample->bytes.len)
        return;
    put_cell(dir, "series", (struct bytes){data + 1, data[0]});
    put_cell(dir, "00000001.journal",
             (struct bytes){data + 1 + data[0], sample->bytes.len - 1 - data[0]});
    if (metric_store_open(&config, &store) < 0)
        return;
    for (uint32_t now_s = 1; now_s <= NOW_S; now_s += NOW_S - 1) {
        metric_store_read(store, text_bytes("a"), &(struct metric_range){0, NOW_S, 60, now_s},
                          &sets);
        must(metric_store_maintain(store, now_s) == 0);
    }
    metric_store_close(store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct parser parsers[] = {
        {"manifest", run_manifest},
        {"passwd", run_passwd},
        {"environment", run_environment},
        {"profile", run_profile},
        {"mountinfo", run_mountinfo},
        {"time_zone", run_time_zone},
        {"chunk", run_chunk},
        {"lines", run_lines},
        {"columns", run_columns},
        {"part", run_part},
        {"metric_store", run_metric_store},
        {"cgroup", run_cgroup},
        {"settings", run_settings},
        {"store_keys", run_store_keys},
        {"disk_key", run_disk_key},
        {"quarantine", run_quarantine},
        {"marks", run_marks},
        {"cgroup_mount", run_cgroup_mount},
        {"resolver", run_resolver},
        {"resolv_conf", run_resolv_conf},
        {"alerts", run_alerts},
        {0},
    };

    return parsers_run(parsers, data, size);
}
