/* Tests the life cycle of task networks. */
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/syscall.h>

#include "proto/codec/message.h"
#include "server/worker/runtime/cleanup.h"
#include "server/worker/supervisor/message_file.h"
#include "tests/unit/net_world.h"

/* Lease all remaining addresses, the way host-local records its leases. */
static void lease_the_rest(const Supervise__Network *first)
{
    scope(text_free) char *place = mem_string(namespace_of(first));
    uint32_t bridge = address_prefix(first, WORKER_NET_PREFIX) + 1;

    for (int up = 0; up < 3; up++) /* The path is PLACE/ID/namespaces/NAME. */
        *strrchr(place, '/') = '\0';
    for (uint32_t i = 1; i <= WORKER_NET_ADDRESSES; i++) {
        scope(text_free) char *path = mem_format("%s/leases/%s", place, text_of(bridge + i));
        int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

        ck_assert_int_ge(fd, 0);
        if (lseek(fd, 0, SEEK_END) == 0)
            ck_assert_int_eq(write(fd, "x\r\neth0", 7), 7);
        close(fd);
    }
}

TEST(an_address_more_than_there_are_is_refused)
{
    Supervise__Network *first = must_up(
        &(struct task_needs){.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC});
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 2, .mode = AWSVPC};
    char *problem = NULL;

    lease_the_rest(first);
    ck_assert_int_eq(up(&needs, &first, &problem), NETWORK_REFUSED);
    ck_assert_msg(strstr(problem, "no IP addresses available"), "%s", problem);
    free(problem);
    free_task_network(first);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
}

/* A route to a company's 10.0.0.0/8 is no conflict; a route to a zone's addresses is. */
TEST(routes_of_the_machine_are_respected)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *task = must_up(&needs);
    uint32_t zone = address_prefix(task, 14);
    scope(text_free) char *routes = mem_format(
        "ip link add vpn type bridge && ip link set vpn up && ip route add 10.0.0.0/8 dev vpn &&"
        "ip route add %s/14 dev vpn",
        text_of(zone));

    free_task_network(task);
    ck_assert_int_eq(down(one, 1), 0);
    run_script(routes, NULL);
    task = must_up(&needs);
    ck_assert_uint_ne(address_prefix(task, 14), zone);
    ck_assert_uint_eq(address_prefix(task, 10), 10U << 24 | 64U << 16);
    free_task_network(task);
}

/* Kill this process if it creates a socket, which any query to a network device needs. */
static void forbid_sockets(void)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof code / sizeof code[0], code};

    ck_assert_int_eq(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
    ck_assert_int_eq(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), 0);
}

/* The kernel blocks device queries while devices are being created or removed. An agent that made
 * such queries stalled for seconds while a hundred tasks started. */
TEST(a_worker_s_network_is_found_without_opening_a_socket)
{
    Supervise__Network *task = must_up(
        &(struct task_needs){.dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE});
    struct worker_net *place;
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        forbid_sockets();
        if (worker_net_find(one, &place) != 0 || worker_net_lock(place) != 0)
            _exit(1);
        _exit(place->subnet != address_prefix(task, WORKER_NET_PREFIX));
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
    free_task_network(task);
}

static const Ecs__NetworkMode__Value bridged[] = {BRIDGE, AWSVPC};

TEST(a_container_may_go_without, .rows = 2)
{
    Supervise__Network *task = must_up(&(struct task_needs){.dir = one,
                                                            .address = "127.1.0.1",
                                                            .task = 1,
                                                            .mode = bridged[_i],
                                                            .two = true,
                                                            .side_disabled = true});
    Supervise__Network side = as_second(task);
    int listen_fds[LIMIT_CONTAINERS];
    size_t count;

    ck_assert_str_ne(address_of(task), "");
    ck_assert_str_eq(namespace_of(&side), "");
    ck_assert_ptr_null(side.containers[0]->interface);
    ck_assert_int_eq(network_listen(one, task->task_id, NETWORK_METADATA, listen_fds, &count), 0);
    ck_assert_uint_eq(count, 1);
    close(listen_fds[0]);
    free_task_network(task);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
}

TEST(a_link_is_a_name_for_another_containers_address)
{
    Supervise__Network *task = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE, .two = true});
    Supervise__Network side = as_second(task);
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    char *links[] = {"side:store", "side"};
    scope(text_free) char *hosts = NULL, *store = NULL, *plain = NULL;

    container.name = "web";
    container.links = links;
    container.n_links = 2;
    hosts = network_hosts(task, &container);
    store = mem_format("\n%s store side\n", address_of(&side));
    plain = mem_format("\n%s side side\n", address_of(&side));
    ck_assert_msg(strstr(hosts, store) && strstr(hosts, plain), "%s", hosts);
    free_task_network(task);
}

static const struct {
    Ecs__NetworkMode__Value mode;
    size_t listen_fds; /* For a task with two containers. */
} own_modes[] = {{BRIDGE, 2}, {AWSVPC, 1}, {NONE, 2}};

/* In a child process, connect to the metadata endpoint from this network and expect "you". */
static pid_t fork_metadata_client(const Supervise__Network *from)
{
    struct call call = {.address = "169.254.170.2", .port = 80};
    pid_t pid = fork();

    if (pid == 0) {
        dial(from, &call);
        _exit(strcmp(call.reply, "you") != 0);
    }
    return pid;
}

static void ck_assert_connects_to(const Supervise__Network *from, int listen_fd)
{
    pid_t pid = fork_metadata_client(from);
    int peer, status;

    ck_assert_int_eq(fcntl(listen_fd, F_SETFL, 0), 0); /* To wait in accept(). */
    peer = accept(listen_fd, NULL, NULL);
    ck_assert_int_eq(write(peer, "you", 3), 3);
    close(peer);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
}

TEST(a_metadata_caller_is_identified_by_its_socket, .rows = 3)
{
    Supervise__Network *task = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = own_modes[_i].mode, .two = true});
    Supervise__Network side = as_second(task);
    int listen_fds[LIMIT_CONTAINERS];
    size_t count;

    for (int agent = 0; agent < 2; agent++) {
        ck_assert_int_eq(network_listen(one, task->task_id, NETWORK_METADATA, listen_fds, &count),
                         0);
        ck_assert_uint_eq(count, own_modes[_i].listen_fds);
        serve(task, "0.0.0.0", 80); /* The task can still use its own port 80. */
        ck_assert_connects_to(task, listen_fds[0]);
        ck_assert_connects_to(&side, listen_fds[count - 1]);
        end_servers(); /* They have inherited the sockets. */
        for (size_t i = 0; i < count; i++)
            close(listen_fds[i]);
    }
    ck_assert_int_eq(down(one, 1), 0);
    ck_assert_int_eq(network_listen(one, task->task_id, NETWORK_METADATA, listen_fds, &count),
                     NETWORK_ABSENT);
    free_task_network(task);
    assert_clean();
}

/* Each command succeeds at a slightly later stage of setup than the previous one. */
static const char *const setup_stages[] = {
    "ls /run/cais/*/worker",
    "ls /run/cais/*/00000000000000000000000000000001/network",
    "ls /run/cais/*/*/namespaces/web",
    "stat -f /run/cais/*/*/namespaces/web | grep nsfs",
    "ls /run/cais/*/leases/10.*",
    "ls /proc/sys/net/ipv4/conf | grep cais",
    "stat -f /run/cais/*/*/namespaces/side | grep nsfs",
    "/usr/sbin/nft list tables | grep 'cais[0-9]'",
};

TEST(a_killed_network_setup_is_cleaned_up_at_every_stage, .rows = ROWS(setup_stages))
{
    scope(text_free) char *await =
        mem_format("until %s >/dev/null 2>&1; do :; done", setup_stages[_i]);
    struct task_needs needs = {.dir = one,
                               .address = "127.1.0.1",
                               .task = 1,
                               .mode = BRIDGE,
                               .container_port = 80,
                               .two = true};
    pid_t pid = fork();

    if (pid == 0) {
        must_up(&needs);
        _exit(0);
    }
    run_script(await, NULL);
    kill(pid, SIGKILL);
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
    if (_i % 2) /* Setup may also be retried. */
        free_task_network(must_up(&needs));
    ck_assert_int_eq(down(one, 1), 0);
    network_sweep(one); /* In case it was killed before it recorded the owning worker. */
    assert_clean();
    ck_assert_int_eq(down(one, 1), 0);
}

TEST(networks_of_tasks_and_workers_that_are_gone_are_swept)
{
    struct task_needs needs = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *kept;

    free_task_network(must_up(&needs));
    needs.task = 2;
    kept = must_up(&needs);
    needs = (struct task_needs){.dir = other, .address = "127.1.0.2", .task = 3, .mode = AWSVPC};
    free_task_network(must_up(&needs));
    run_script("rm -r /run/one/tasks/*1 /run/other", NULL);
    ck_assert_int_eq(network_sweep(one), 0);
    {
        scope(buffer_fini) struct buffer left = {0};

        run_script("ls /run/cais | wc -l; ls -d /run/cais/*/000*", &left);
        ck_assert_msg(!strncmp(buffer_text(&left), "1\n", 2) && strstr(buffer_text(&left), "2\n"),
                      "%s", buffer_text(&left));
    }
    run_script("/usr/sbin/nft flush ruleset", NULL);
    ck_assert_int_eq(network_sweep(one), 0);
    run_script("/usr/sbin/nft list tables | grep -q 'cais[0-9]'", NULL);
    serve(kept, "0.0.0.0", 80);
    ck_assert_reply(kept, address_of(kept), 80, address_of(kept));
    run_script("rm -r /run/one/tasks/*2", NULL);
    ck_assert_int_eq(network_sweep(one), 0);
    assert_clean();
    free_task_network(kept);
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = networks_missing);
