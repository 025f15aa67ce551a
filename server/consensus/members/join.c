#include "server/consensus/members/join.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "proto/level/level.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/members/peers.h"
#include "server/net/address.h"
#include "server/net/grpc/frame.h"
#include "server/net/stream.h"
#include "server/net/tls/join_token.h"
#include "server/system/disk_secret.h"
#include "server/system/key_file.h"
#include "server/system/log.h"

enum {
    CONNECT_MS = 2000,
    ANSWER_MS = 8000,
    RETRY_FIRST_MS = 50,
    RETRY_MAX_MS = 3000,
    RETRY_FILE_MS = 100, /* Poll interval for a token file that has not been written yet. */
    REASON_BYTES = 512,
};

struct join {
    uv_loop_t *loop;
    const struct manager_options *options;
    const struct join_applicant *applicant;
    const struct sockaddr_storage *source;
    struct token token; /* As last read. */
    struct credentials *credentials;
    struct manager_identity *out;
    uv_timer_t timer;
    struct stream *stream;
    struct frame_reader reader;
    char *first;  /* The address that --join names. */
    char *leader; /* The leader's address, as reported by the first manager; or NULL. */
    unsigned retry_ms;
    char reason[REASON_BYTES]; /* As last logged. */
    int result;
    bool done;
};

/* ---- outcomes */

static void finish(struct join *join, int result)
{
    join->result = result;
    join->done = true;
    uv_stop(join->loop);
}

static const char *help_for(const char *reason_text)
{
    if (strcmp(reason_text, TLS_OTHER_PORT) == 0)
        return "--join needs the managers' peer port (--peer-port there), which is 4512 by default";
    if (strstr(reason_text, "token"))
        return "run `cais token create manager` on a manager of the cluster to get a new token";
    return "";
}

static void refuse(struct join *join, const char *reason_text)
{
    const char *help = help_for(reason_text);

    log_error("join.refused by=%s reason=\"%.400s\"%s%s%s",
              join->leader ? join->leader : join->first, reason_text, *help ? " help=\"" : "", help,
              *help ? "\"" : "");
    finish(join, JOIN_REFUSED);
}

static void disconnect(struct join *join)
{
    if (join->stream)
        stream_close(join->stream, NULL, NULL);
    join->stream = NULL;
    frame_reader_fini(&join->reader);
    join->reader = (struct frame_reader){0};
}

static void retry_due(uv_timer_t *timer);

static void retry(struct join *join, const char *reason_text, unsigned max_ms)
{
    unsigned wait_ms = join->retry_ms < max_ms ? join->retry_ms : max_ms;

    if (strncmp(reason_text, join->reason, sizeof join->reason - 1) != 0)
        log_warning("join.waits at=%s reason=\"%.400s\"", join->leader ? join->leader : join->first,
                    reason_text);
    snprintf(join->reason, sizeof join->reason, "%s", reason_text);
    disconnect(join);
    free(steal(join->leader)); /* The leader may have changed, so start over. */
    join->retry_ms = wait_ms * 2;
    uv_timer_start(&join->timer, retry_due, wait_ms, 0);
}

/* ---- responses */

/* Return whether the certificates are for this manager, and from the authority that the token
 * names. */
static bool are_certificates_valid(struct join *join, const Peer__Joined *joined)
{
    scope(tls_identity_free) struct tls_identity *identity = NULL;
    const struct tls_files files = {
        {joined->ca.data, joined->ca.len},
        {joined->certificate.data, joined->certificate.len},
        {join->credentials->key.base, join->credentials->key.len},
    };
    uint8_t digest[IDENTITY_DIGEST_BYTES];
    const struct identity *self;

    if (identity_pem_digest(files.authority, digest) != 0 ||
        memcmp(digest, join->token.authority, sizeof digest) != 0 ||
        tls_identity_new(&files, &identity) != 0)
        return false;
    self = tls_identity_self(identity);
    return self->id == joined->id && self->role == IDENTITY_MANAGER &&
           strcmp(self->cluster, joined->cluster) == 0;
}

static void handle_success(struct join *join, const Peer__Joined *joined)
{
    struct manager_identity self = {.member = *join->applicant->member};

    self.member.id = joined->id;
    if (!member_id_is_valid(joined->id) || !*joined->cluster ||
        strlen(joined->cluster) >= MANAGER_CLUSTER_CHARS || !are_certificates_valid(join, joined)) {
        retry(join, "its response is invalid", RETRY_MAX_MS);
        return;
    }
    snprintf(self.cluster, sizeof self.cluster, "%s", joined->cluster);
    buffer_append(&join->credentials->authority, joined->ca.data, joined->ca.len);
    buffer_append(&join->credentials->certificate, joined->certificate.data,
                  joined->certificate.len);
    *join->out = self;
    finish(join, 0);
}

static void attempt(struct join *join);

static void handle_response(struct join *join, const Peer__Joined *joined)
{
    if (*joined->problem && joined->is_final) {
        refuse(join, joined->problem);
    } else if (*joined->problem) {
        retry(join, joined->problem, RETRY_MAX_MS);
    } else if (joined->id != 0) {
        handle_success(join, joined);
    } else if (*joined->leader && !join->leader) {
        disconnect(join);
        join->leader = mem_string(joined->leader);
        attempt(join);
    } else {
        retry(join, "it does not know the leader", RETRY_MAX_MS);
    }
}

static void on_received(void *context, struct bytes bytes)
{
    struct join *join = context;
    Peer__PeerFrame *frame = NULL;
    struct bytes message;
    int r;

    frame_feed(&join->reader, bytes);
    r = frame_next(&join->reader, &message);
    if (r == FRAME_PARTIAL)
        return;
    if (r == 0)
        frame = peer__peer_frame__unpack(&unpacking, message.len, message.base);
    if (frame && frame->body_case == PEER__PEER_FRAME__BODY_JOINED)
        handle_response(join, frame->joined);
    else
        retry(join, "it does not respond like a manager", RETRY_MAX_MS);
    if (frame)
        peer__peer_frame__free_unpacked(frame, NULL);
}

static void on_ended(void *context, int reason)
{
    struct join *join = context;
    char reason_text[REASON_BYTES];

    snprintf(reason_text, sizeof reason_text, "%s", stream_error(join->stream, reason));
    /* It belongs to a different cluster than the token, which will not change. */
    if (reason == -EACCES)
        refuse(join, reason_text);
    else
        retry(join, reason_text, RETRY_MAX_MS);
}

static void on_timeout(uv_timer_t *timer)
{
    retry(timer->data, "it does not answer", RETRY_MAX_MS);
}

/* ---- requests */

/* Return the token, which the caller frees. If there is none yet, schedule a retry and return
 * NULL. */
static char *read_token(struct join *join)
{
    const char *path = join->options->token_file;
    scope(disk_secret_fini) struct buffer token = {0};
    scope(text_free) char *error = path ? key_file_read_token(path, &token) : NULL;
    char reason_text[REASON_BYTES];

    if (!error)
        return mem_string(path ? buffer_text(&token) : join->options->token);
    snprintf(reason_text, sizeof reason_text, "--token-file %s", error);
    retry(join, reason_text, RETRY_FILE_MS);
    return NULL;
}

static void send_join(struct join *join, const char *token)
{
    scope(buffer_fini) struct buffer bytes = {0};
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Join body = PEER__JOIN__INIT;
    char record[MEMBER_TEXT];

    body.version = PEERS_VERSION;
    body.oldest_version = PEERS_OLDEST;
    body.lowest_level = levels_known.previous;
    body.highest_level = join->options->max_level;
    body.token = (char *)token;
    body.record = (char *)member_format(join->applicant->member, record);
    body.request.data = (uint8_t *)join->applicant->request.base;
    body.request.len = join->applicant->request.len;
    frame.body_case = PEER__PEER_FRAME__BODY_JOIN;
    frame.join = &body;
    peer__peer_frame__pack(&frame, frame_open(&bytes, peer__peer_frame__get_packed_size(&frame)));
    /* The first write on a stream always fits its buffer. */
    (void)stream_write_buffer(join->stream, &bytes);
}

static void dial(struct join *join, const struct sockaddr_storage *to, const char *token)
{
    const struct tls_dial tls = {.protocol = TLS_JOIN, .authority = join->token.authority};
    struct stream_connect_config config = {
        .to = to,
        .source = join->source,
        .timeout_ms = CONNECT_MS,
        .tls = &tls,
        .owner = {.received = on_received, .ended = on_ended, .context = join},
    };
    int r = stream_connect(join->loop, &config, &join->stream);

    if (r < 0) {
        join->stream = NULL;
        retry(join, strerror(-r), RETRY_MAX_MS);
        return;
    }
    send_join(join, token);
    uv_timer_start(&join->timer, on_timeout, ANSWER_MS, 0);
}

static void attempt(struct join *join)
{
    char problem[ADDRESS_PROBLEM];
    struct sockaddr_storage to;
    char *text = read_token(join);

    if (!text)
        return;
    if (token_parse(text, &join->token) != 0 || join->token.role != TOKEN_MANAGER)
        refuse(join, "this is not a manager's token: CAIS1-manager-... is needed");
    else if (address_parse(join->leader ? join->leader : join->first, &to, problem) < 0)
        retry(join, problem, RETRY_MAX_MS);
    else
        dial(join, &to, text);
    free(text);
}

static void retry_due(uv_timer_t *timer)
{
    attempt(timer->data);
}

char *join_address(const char *text)
{
    const char *colon = strrchr(text, ':');
    const char *bracket = strrchr(text, ']');

    if (colon && (!bracket || colon > bracket))
        return mem_string(text);
    return mem_format("%s:%d", text, MANAGER_PEER_PORT);
}

int join_run(uv_loop_t *loop, const struct manager_options *options,
             const struct join_applicant *applicant, const struct sockaddr_storage *source,
             struct credentials *credentials, struct manager_identity *out)
{
    struct join join = {
        .loop = loop,
        .options = options,
        .applicant = applicant,
        .source = source,
        .credentials = credentials,
        .out = out,
        .first = join_address(options->join),
        .retry_ms = RETRY_FIRST_MS,
    };

    must(member_is_valid(applicant->member));
    must_succeed(uv_timer_init(loop, &join.timer));
    join.timer.data = &join;
    uv_timer_start(&join.timer, retry_due, 0, 0);
    uv_run(loop, UV_RUN_DEFAULT);
    disconnect(&join);
    uv_close((uv_handle_t *)&join.timer, NULL);
    uv_run(loop, UV_RUN_NOWAIT); /* The timer is on this function's stack. */
    must(!uv_is_active((uv_handle_t *)&join.timer));
    free(join.first);
    free(join.leader);
    return join.done ? join.result : JOIN_STOPPED;
}
