/* Test Prometheus remote write against a local server: the requests sent, and how each response is
 * classified. */
#include <arpa/inet.h>
#include <check.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/manager/features/prometheus/receiver.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define BODY "the body"

static int listener;
static char *url, *secret, received[4096];
static struct receiver *receiver;

static void set_up(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;

    scratch_make();
    listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(listener, (struct sockaddr *)&at, len), 0);
    ck_assert_int_eq(listen(listener, 1), 0);
    ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&at, &len), 0);
    url = mem_format("http://127.0.0.1:%u/write", ntohs(at.sin_port));
    secret = mem_format("%s/secret", scratch);
}

static void tear_down(void)
{
    receiver_free(steal(receiver));
    close(listener);
    free(url);
    free(secret);
    scratch_remove();
}

static void write_secret(const char *text)
{
    FILE *file = fopen(secret, "we");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    fclose(file);
}

/* Serve one request; its body is so short that snappy leaves it uncompressed. If `status` is NULL,
 * stop the receiver instead of responding, and wait until it disconnects. */
static void *serve(void *status)
{
    int fd = accept(listener, NULL, NULL);
    size_t len = 0;
    ssize_t got;

    while (!memmem(received, len, BODY, strlen(BODY)) &&
           (got = read(fd, received + len, sizeof received - 1 - len)) > 0)
        len += (size_t)got;
    received[len] = '\0';
    if (status) {
        dprintf(fd, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: 5\r\n\r\n\"no\"\n",
                (char *)status);
    } else {
        receiver_stop(receiver);
        (void)!read(fd, &(char){0}, 1);
    }
    close(fd);
    return NULL;
}

static enum receiver_outcome write_answered_by(const char *status)
{
    enum receiver_outcome outcome;
    pthread_t server;

    ck_assert_int_eq(pthread_create(&server, NULL, serve, (char *)status), 0);
    outcome = receiver_write(receiver, (struct bytes){BODY, strlen(BODY)});
    pthread_join(server, NULL);
    return outcome;
}

static const struct {
    const char *status;
    enum receiver_outcome outcome;
} responses[] = {
    {"200 OK", RECEIVER_ACCEPTED},   {"400 Bad", RECEIVER_REFUSED},
    {"401 Who", RECEIVER_REFUSED},   {"429 Slow", RECEIVER_FAILED},
    {"500 Broken", RECEIVER_FAILED}, {"307 Moved\r\nLocation: /other", RECEIVER_FAILED},
};

TEST(the_response_status_decides_whether_to_retry, .rows = ROWS(responses))
{
    scope(text_free) char *why = mem_format("the response is %.3s  no  ", responses[_i].status);

    ck_assert_pstr_eq(receiver_open(&(struct receiver_config){.url = url}, &receiver), NULL);
    ck_assert_int_eq(write_answered_by(responses[_i].status), responses[_i].outcome);
    ck_assert_str_eq(receiver_error(receiver), why);
    ck_assert_ptr_nonnull(strstr(received, "Content-Encoding: snappy\r\n"));
    ck_assert_ptr_nonnull(strstr(received, "Content-Type: application/x-protobuf\r\n"));
    ck_assert_ptr_nonnull(strstr(received, "X-Prometheus-Remote-Write-Version: 0.1.0\r\n"));
    ck_assert_ptr_nonnull(strstr(received, "User-Agent: cais/"));
    ck_assert_ptr_null(strstr(received, "Authorization"));
}

TEST(a_login_may_be_replaced_or_be_gone_for_a_while)
{
    const struct receiver_config config = {.url = url, .login = secret};

    write_secret("user:first\n");
    ck_assert_pstr_eq(receiver_open(&config, &receiver), NULL);
    ck_assert_int_eq(unlink(secret), 0);
    ck_assert_int_eq(receiver_write(receiver, (struct bytes){0}), RECEIVER_FAILED);
    write_secret("user:second\r\nX-More: no\n");
    ck_assert_int_eq(receiver_write(receiver, (struct bytes){0}), RECEIVER_FAILED);
    ck_assert_ptr_nonnull(strstr(receiver_error(receiver), ":2: the file must have only one line"));
    write_secret("user:second\r\n");
    ck_assert_int_eq(write_answered_by("200 OK"), RECEIVER_ACCEPTED);
    ck_assert_ptr_nonnull(strstr(received, "Authorization: Basic dXNlcjpzZWNvbmQ=\r\n"));
}

TEST(a_server_that_stalls_holds_up_no_end)
{
    ck_assert_pstr_eq(receiver_open(&(struct receiver_config){.url = url}, &receiver), NULL);
    ck_assert_int_eq(write_answered_by(NULL), RECEIVER_FAILED);
    ck_assert(!receiver_sleep(receiver, 3600000));
}

static void check_refused(struct receiver_config config, const char *expected)
{
    scope(text_free) char *why = receiver_open(&config, &receiver);

    ck_assert_msg(why && strstr(why, expected), "%s", why);
}

TEST(an_unusable_configuration_is_refused_on_opening)
{
    write_secret("two words");
    check_refused((struct receiver_config){.url = "127.0.0.1:1"}, "it must be a URL");
    check_refused((struct receiver_config){.url = "http://a:b@127.0.0.1/"}, "--prometheus-login");
    check_refused((struct receiver_config){.url = url, .token = secret}, "without spaces");
    check_refused((struct receiver_config){.url = url, .login = secret}, "USER:PASSWORD");
    ck_assert_int_eq(unlink(secret), 0);
    check_refused((struct receiver_config){.url = url, .authority = secret}, "No such file");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
