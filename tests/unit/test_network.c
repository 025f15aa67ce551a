/* Tests task networks: published ports and the traffic that reaches them. */
#include "tests/unit/net_world.h"

TEST(a_fixed_port_leads_to_the_task_at_the_workers_address_only)
{
    Supervise__Network *web = must_up(&(struct task_needs){.dir = one,
                                                           .address = "127.1.0.1",
                                                           .task = 1,
                                                           .mode = BRIDGE,
                                                           .container_port = 80,
                                                           .host_port = 8080});

    serve(web, "0.0.0.0", 80);
    ck_assert_reply(NULL, "127.1.0.2", 8080, "");
    ck_assert_reply(NULL, "127.1.0.1", 80, "");
    {
        struct call call = {.address = "127.1.0.1", .port = 8080};

        dial(NULL, &call);
        ck_assert_str_ne(call.reply, "");
    }
    ck_assert_uint_eq(web->containers[0]->bindings[0]->host_port, 8080);
    free_task_network(web);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
}

TEST(a_dynamic_port_and_a_range_lead_there_too)
{
    Supervise__Network *web = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE, .container_port = 80});
    Supervise__Network *many = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 2, .mode = BRIDGE, .range = "7000-7009"});
    const State__Binding *binding = web->containers[0]->bindings[0];
    const State__Binding *range = many->containers[0]->bindings[0];
    struct call call = {.address = "127.1.0.1", .port = (uint16_t)binding->host_port};

    ck_assert_uint_ge(binding->host_port, 61000);
    ck_assert_uint_eq(range->count, 10);
    serve(web, "0.0.0.0", 80);
    serve(many, "0.0.0.0", 7009);
    dial(NULL, &call);
    ck_assert_str_ne(call.reply, "");
    call.port = (uint16_t)(range->host_port + 9);
    dial(NULL, &call);
    ck_assert_str_ne(call.reply, "");
    free_task_network(web);
    free_task_network(many);
}

TEST(each_container_of_a_bridge_task_has_ports_and_an_address_of_its_own)
{
    Supervise__Network *task = must_up(&(struct task_needs){.dir = one,
                                                            .address = "127.1.0.1",
                                                            .task = 1,
                                                            .mode = BRIDGE,
                                                            .container_port = 80,
                                                            .two = true});
    Supervise__Network side = as_second(task);
    struct call web_call = {.address = "127.1.0.1", .port = host_port_of(task)};
    struct call side_call = {.address = "127.1.0.1", .port = host_port_of(&side)};

    ck_assert_str_ne(address_of(task), address_of(&side));
    serve(&side, "0.0.0.0", 80);
    dial(NULL, &web_call);
    ck_assert_str_eq(web_call.reply, "");
    dial(NULL, &side_call);
    ck_assert_str_ne(side_call.reply, "");
    serve(task, "0.0.0.0", 80);
    dial(NULL, &web_call);
    ck_assert_str_ne(web_call.reply, "");
    ck_assert_reply(task, address_of(&side), 80, address_of(task));
    free_task_network(task);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
}

/* keepalived never forgets an interface's name, so new names would make it grow without bound. */
TEST(a_task_reuses_the_interface_name_of_one_that_is_gone)
{
    scope(buffer_fini) struct buffer first = {0};

    for (unsigned task = 1; task <= 2; task++) {
        scope(buffer_fini) struct buffer name = {0};

        free_task_network(must_up(&(struct task_needs){
            .dir = one, .address = "127.1.0.1", .task = task, .mode = BRIDGE}));
        run_script("ls /proc/sys/net/ipv4/conf | grep veth", task == 1 ? &first : &name);
        if (task == 2)
            ck_assert_str_eq(buffer_text(&name), buffer_text(&first));
        ck_assert_int_eq(down(one, task), 0);
        assert_clean();
    }
}

TEST(a_port_that_is_taken_is_refused_by_name)
{
    struct task_needs needs = {.dir = one,
                               .address = "127.1.0.1",
                               .task = 1,
                               .mode = BRIDGE,
                               .container_port = 80,
                               .host_port = 8080};
    Supervise__Network *network = must_up(&needs);
    char *problem = NULL;

    free_task_network(network);
    needs.task = 2;
    ck_assert_int_eq(up(&needs, &network, &problem), NETWORK_REFUSED);
    ck_assert_str_eq(problem, "host port 8080 is taken by task 00000000000000000000000000000001");
    free(problem);
    needs.udp = true;
    free_task_network(must_up(&needs));
    needs = (struct task_needs){.dir = other,
                                .address = "127.1.0.2",
                                .task = 3,
                                .mode = BRIDGE,
                                .container_port = 80,
                                .host_port = 8080};
    serve(NULL, "127.1.0.2", 8080);
    ck_assert_int_eq(up(&needs, &network, &problem), NETWORK_REFUSED);
    ck_assert_str_eq(problem, "host port 8080 is in use at 127.1.0.2");
    free(problem);
    ck_assert_int_eq(down(one, 1), 0);
    ck_assert_int_eq(down(one, 2), 0);
    assert_clean(); /* The refused tasks left nothing behind. */
}

/* Send a datagram, always from the same port, and check the reply. "" expects no reply within a
 * short timeout. */
static void ck_assert_echo(int sender, const char *expected)
{
    struct timeval timeout = {.tv_sec = *expected ? HANG_S : 0, .tv_usec = *expected ? 0 : 200000};
    char text[REPLY_MAX] = "";

    setsockopt(sender, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    send(sender, "x", 1, 0); /* May fail because the previous datagram was refused. */
    if (recv(sender, text, sizeof text - 1, 0) < 0)
        text[0] = '\0';
    ck_assert_str_eq(text, expected);
}

static const char *const udp_ranges[] = {NULL, "9000-9003"};

TEST(datagrams_of_one_sender_follow_the_port_from_task_to_task, .rows = 2)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .mode = BRIDGE, .udp = true};
    struct sockaddr_in to = {.sin_family = AF_INET};
    int sender = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    Supervise__Network *network;

    needs.container_port = _i ? 0 : 9000;
    needs.host_port = _i ? 0 : 9000;
    needs.range = udp_ranges[_i];
    for (unsigned task = 1; task < 4; task++) {
        char name[8];

        needs.task = 1; /* The same id gets the same dynamic port. */
        snprintf(name, sizeof name, "%u", task);
        network = must_up(&needs);
        to.sin_port = htons(host_port_of(network));
        inet_pton(AF_INET, "127.1.0.1", &to.sin_addr);
        ck_assert_int_eq(connect(sender, (struct sockaddr *)&to, sizeof to), 0);
        serve_as(network, "0.0.0.0", 9000, name);
        ck_assert_echo(sender, name);
        free_task_network(network);
        end_servers();
        ck_assert_int_eq(down(one, 1), 0);
        ck_assert_echo(sender, "");
    }
    close(sender);
    assert_clean();
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = networks_missing);
