/*
 * Benchmark of TLS in memory: two endpoints in one thread do as many handshakes, and transfer as
 * many bytes, as time allows.
 *
 *     bench_tls SECONDS
 *
 * It measures CPU time, so other load on the machine matters little. A handshake includes both
 * endpoints' work, with both certificates. Bytes are encrypted by one endpoint and decrypted by the
 * other. Prints `name: value` lines.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/must.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/net/tls/tls.h"

enum { CHUNK_BYTES = 256 << 10, USAGE = 2 };

struct ends {
    struct tls *client, *server;
};

static struct bytes bytes_of(const struct buffer *buffer)
{
    return (struct bytes){buffer->base, buffer->len};
}

static struct tls_identity *identity_new(const struct authority *authority,
                                         const struct buffer *certificate, uint64_t id)
{
    const struct authority_grant grant = {
        .cluster = "bench", .role = IDENTITY_MANAGER, .id = id, .now_s = time(NULL)};
    struct buffer key = {0}, request = {0}, issued = {0};
    struct tls_identity *identity;
    struct tls_files files;

    authority_request(&key, &request);
    must_succeed(authority_issue(authority, &grant, bytes_of(&request), &issued));
    files = (struct tls_files){bytes_of(certificate), bytes_of(&issued), bytes_of(&key)};
    must_succeed(tls_identity_new(&files, &identity));
    pem_wipe(&key);
    buffer_fini(&request);
    buffer_fini(&issued);
    return identity;
}

static double cpu_s(void)
{
    struct timespec used;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return (double)used.tv_sec + (double)used.tv_nsec / 1e9;
}

/* Move one endpoint's pending output to the other. */
static void transfer(struct tls *from, struct tls *to, struct buffer *wire)
{
    buffer_clear(wire);
    tls_take_output(from, wire);
    must(tls_feed(to, bytes_of(wire)) == 0);
}

static struct ends handshake(struct tls_identity *one, struct tls_identity *other,
                             struct buffer *wire)
{
    const struct tls_dial dial = {.protocol = TLS_PEER, .identity = one};
    struct ends ends = {tls_dial(&dial), tls_accept(other, false)};

    while (!tls_is_open(ends.client) || !tls_is_open(ends.server)) {
        transfer(ends.client, ends.server, wire);
        transfer(ends.server, ends.client, wire);
    }
    return ends;
}

static void free_ends(struct ends ends)
{
    tls_free(ends.client);
    tls_free(ends.server);
}

static void measure_handshakes(struct tls_identity *one, struct tls_identity *other, double seconds)
{
    struct buffer wire = {0};
    double began = cpu_s(), used;
    unsigned count = 0;

    do {
        free_ends(handshake(one, other, &wire));
        count++;
        used = cpu_s() - began;
    } while (used < seconds);
    buffer_fini(&wire);
    printf("tls_handshakes_per_cpu_s: %.0f\ntls_handshake_cpu_us: %.0f\n", count / used,
           used / count * 1e6);
}

static void measure_bytes(struct tls_identity *one, struct tls_identity *other, double seconds)
{
    static uint8_t chunk[CHUNK_BYTES], read_buffer[CHUNK_BYTES];
    struct buffer wire = {0};
    struct ends ends = handshake(one, other, &wire);
    double began = cpu_s(), used;
    size_t got = 0;

    do {
        int r;

        must_succeed(tls_write(ends.client, (struct bytes){chunk, sizeof chunk}));
        transfer(ends.client, ends.server, &wire);
        while ((r = tls_read(ends.server, read_buffer, sizeof read_buffer)) > 0)
            got += (size_t)r;
        must(r == 0);
        used = cpu_s() - began;
    } while (used < seconds);
    free_ends(ends);
    buffer_fini(&wire);
    printf("tls_mib_per_cpu_s: %.0f\n", (double)got / used / (1 << 20));
}

int main(int argc, char **argv)
{
    struct buffer certificate = {0}, key = {0};
    double seconds = argc == 2 ? strtod(argv[1], NULL) : 0;
    struct tls_identity *one, *other;
    struct authority *authority;

    if (seconds <= 0 || seconds > 60) {
        fputs("usage: bench_tls SECONDS\n", stderr);
        return USAGE;
    }
    authority_create("bench", time(NULL), &certificate, &key);
    must_succeed(authority_open(bytes_of(&certificate), bytes_of(&key), &authority));
    one = identity_new(authority, &certificate, 1);
    other = identity_new(authority, &certificate, 2);
    measure_handshakes(one, other, seconds);
    measure_bytes(one, other, seconds);
    tls_identity_free(one);
    tls_identity_free(other);
    authority_free(authority);
    buffer_fini(&certificate);
    pem_wipe(&key);
    return EXIT_SUCCESS;
}
