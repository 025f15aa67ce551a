/* Any bytes as a DNS query must get either no answer or a parsable one within the size limit. */
#include <ldns/ldns.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/api/cloudmap/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/base/must.h"
#include "server/manager/features/dns/dns_answer.h"
#include "tests/unit/cluster_settings.h"

static struct dns_answerer *oracle;

static void fill(struct env *env)
{
    State__Settings settings = current_settings();
    State__Namespace within = STATE__NAMESPACE__INIT;
    State__Registry registry = STATE__REGISTRY__INIT;
    Discovery__DnsConfig dns = DISCOVERY__DNS_CONFIG__INIT;
    Discovery__DnsRecord record = DISCOVERY__DNS_RECORD__INIT, *records[] = {&record};
    Discovery__Instance instance = DISCOVERY__INSTANCE__INIT, *instances[] = {&instance};
    Ecs__MapEntry address = ECS__MAP_ENTRY__INIT, port = address, *attributes[] = {&address, &port};
    struct txn *txn;

    address.key = "AWS_INSTANCE_IPV4";
    address.value = "10.0.0.1";
    port.key = "AWS_INSTANCE_PORT";
    port.value = "80";
    instance.id = "i";
    instance.attributes = attributes;
    instance.n_attributes = 2;
    record.type = "SRV";
    dns.dns_records = records;
    dns.n_dns_records = 1;
    within.seq = 1;
    within.name = "a";
    within.dns = true;
    registry.seq = 2;
    registry.namespace_seq = 1;
    registry.name = "b";
    registry.dns = &dns;
    registry.instances = instances;
    registry.n_instances = 1;
    must(env_write(env, &txn) == 0);
    must(table_put_settings(txn, &settings) == 0);
    must(table_put_namespace(txn, &within) == 0);
    must(table_put_registry(txn, &registry) == 0);
    must(txn_commit(txn) == 0);
}

static void open_once(void)
{
    char dir[] = "/tmp/fuzz-dns-XXXXXX", path[64];
    struct env *env;

    if (oracle)
        return;
    must(mkdtemp(dir) != NULL);
    must(env_open(dir, (size_t)16 << 20, table_names, TABLE_COUNT, &env) == 0);
    fill(env);
    oracle = dns_answerer_new(env);
    snprintf(path, sizeof path, "%s/data.mdb", dir);
    unlink(path);
    snprintf(path, sizeof path, "%s/lock.mdb", dir);
    unlink(path);
    rmdir(dir);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    scope(buffer_fini) struct buffer out = {0};
    ldns_pkt *answer = NULL;

    open_once();
    must(dns_answer(oracle, 1, (struct bytes){data, len}, DNS_UDP_BYTES, &out) == 0);
    if (out.len == 0)
        return 0;
    must(out.len <= DNS_UDP_MAX);
    must(ldns_wire2pkt(&answer, out.base, out.len) == LDNS_STATUS_OK);
    must(ldns_pkt_qr(answer) && ldns_pkt_id(answer) == (data[0] << 8 | data[1]));
    ldns_pkt_free(answer);
    return 0;
}
