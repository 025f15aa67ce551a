/* Test STS sessions: self-contained tokens and the credentials derived from them. */
#include "server/api/sts/session.h"
#include "server/base/mem.h"
#include "server/system/random_bytes.h"
#include "tests/unit/cases.h"

static State__Settings cluster(const char *key)
{
    State__Settings settings = STATE__SETTINGS__INIT;

    settings.ca_key = (ProtobufCBinaryData){strlen(key), (uint8_t *)(uintptr_t)key};
    return settings;
}

static void issue(const State__Settings *settings, struct session_credentials *out)
{
    Sts__Session session = STS__SESSION__INIT;

    session.role = "worker";
    session.id = "AROAEXAMPLEEXAMPLE234";
    session.name = "0123456789abcdef0123456789abcdef";
    ck_assert_int_eq(session_issue(settings, &session, random_bytes, out), 0);
}

TEST(a_session_token_round_trips_its_contents)
{
    const State__Settings settings = cluster("the authority's key");
    struct session_credentials credentials;
    scope(session_free) Sts__Session *session = NULL;
    char secret[ACCESS_KEY_SECRET_CHARS + 1];

    issue(&settings, &credentials);
    ck_assert_uint_eq(strlen(credentials.key), ACCESS_KEY_ID_CHARS);
    ck_assert_uint_eq(strlen(credentials.secret), ACCESS_KEY_SECRET_CHARS);
    ck_assert_int_eq(session_open(&settings, credentials.key, credentials.token, &session, secret),
                     0);
    ck_assert_str_eq(session->role, "worker");
    ck_assert_str_eq(secret, credentials.secret);
    session_credentials_fini(&credentials);
}

TEST(no_two_sessions_share_a_key)
{
    const State__Settings settings = cluster("the authority's key");
    struct session_credentials one, other;
    Sts__Session *session;
    char secret[ACCESS_KEY_SECRET_CHARS + 1];

    issue(&settings, &one);
    issue(&settings, &other);
    ck_assert_str_ne(one.key, other.key);
    ck_assert_str_ne(one.secret, other.secret);
    ck_assert_int_eq(session_open(&settings, one.key, other.token, &session, secret),
                     SESSION_INVALID);
    session_credentials_fini(&one);
    session_credentials_fini(&other);
}

TEST(another_authority_opens_nothing)
{
    const State__Settings settings = cluster("the authority's key");
    const State__Settings other = cluster("its successor's");
    struct session_credentials credentials;
    Sts__Session *session;
    char secret[ACCESS_KEY_SECRET_CHARS + 1];

    issue(&settings, &credentials);
    ck_assert_int_eq(session_open(&other, credentials.key, credentials.token, &session, secret),
                     SESSION_INVALID);
    session_credentials_fini(&credentials);
}

TEST(a_token_that_was_changed_anywhere_is_refused)
{
    const State__Settings settings = cluster("the authority's key");
    struct session_credentials credentials;
    Sts__Session *session;
    char secret[ACCESS_KEY_SECRET_CHARS + 1];

    issue(&settings, &credentials);
    for (char *at = credentials.token; *at; at++) {
        char kept = *at;

        *at = kept == 'A' ? 'B' : 'A';
        ck_assert_int_eq(
            session_open(&settings, credentials.key, credentials.token, &session, secret),
            SESSION_INVALID);
        *at = '\0'; /* Truncate the token here. */
        ck_assert_int_eq(
            session_open(&settings, credentials.key, credentials.token, &session, secret),
            SESSION_INVALID);
        *at = kept;
    }
    session_credentials_fini(&credentials);
}
