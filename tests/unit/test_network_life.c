/* Networks of tasks: what there is of a network, and when. */
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/syscall.h>

#include "proto/codec/message.h"
#include "server/worker/runtime/cleanup.h"
#include "server/worker/supervisor/message_file.h"
#include "tests/unit/net_world.h"

/* As host-local writes down each address that it gave away. */
static void lease_the_rest(const Supervise__Network *first)
{
    scope(text_free) char *place = mem_string(space_of(first));
    uint32_t bridge = beginning(first, PLACE_PREFIX) + 1;

    for (int up = 0; up < 3; up++) /* It is PLACE/ID/namespaces/NAME. */
        *strrchr(place, '/') = '\0';
    for (uint32_t i = 1; i <= PLACE_ADDRESSES; i++) {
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
    struct task_needs wish = {.dir = one, .address = "127.1.0.1", .task = 2, .mode = AWSVPC};
    char *problem = NULL;

    lease_the_rest(first);
    ck_assert_int_eq(up(&wish, &first, &problem), NETWORK_REFUSED);
    ck_assert_msg(strstr(problem, "no IP addresses available"), "%s", problem);
    free(problem);
    let_go(first);
    ck_assert_int_eq(down(one, 1), 0);
    assert_clean();
}

/* One to a company's 10.0.0.0/8 is in nobody's way; one to a zone's addresses is. */
TEST(routes_of_the_machine_are_respected)
{
    struct task_needs wish = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *task = must_up(&wish);
    uint32_t zone = beginning(task, 14);
    scope(text_free) char *routes = mem_format(
        "ip link add vpn type bridge && ip link set vpn up && ip route add 10.0.0.0/8 dev vpn &&"
        "ip route add %s/14 dev vpn",
        text_of(zone));

    let_go(task);
    ck_assert_int_eq(down(one, 1), 0);
    run_script(routes, NULL);
    task = must_up(&wish);
    ck_assert_uint_ne(beginning(task, 14), zone);
    ck_assert_uint_eq(beginning(task, 10), 10U << 24 | 64U << 16);
    let_go(task);
}

/* End this process if it asks for a socket, as whoever speaks to a device needs one. */
static void do_without_sockets(void)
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

/* The kernel lets who asks a device wait for all who make or remove one: an agent that did was
 * silent for seconds while a hundred tasks began. */
TEST(a_place_is_known_without_asking_a_device)
{
    Supervise__Network *task = must_up(
        &(struct task_needs){.dir = one, .address = "127.1.0.1", .task = 1, .mode = BRIDGE});
    struct place *place;
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        do_without_sockets();
        if (place_find(one, &place) != 0 || place_lock(place) != 0)
            _exit(1);
        _exit(place->subnet != beginning(task, PLACE_PREFIX));
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
    let_go(task);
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
    int doors[LIMIT_CONTAINERS];
    size_t count;

    ck_assert_str_ne(address_of(task), "");
    ck_assert_str_eq(space_of(&side), "");
    ck_assert_ptr_null(side.containers[0]->interface);
    ck_assert_int_eq(network_listen(one, task->task_id, NETWORK_METADATA, doors, &count), 0);
    ck_assert_uint_eq(count, 1);
    close(doors[0]);
    let_go(task);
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
    let_go(task);
}

static const struct {
    Ecs__NetworkMode__Value mode;
    size_t doors; /* Of a task of two containers. */
} own_modes[] = {{BRIDGE, 2}, {AWSVPC, 1}, {NONE, 2}};

/* In a child: ask for the metadata endpoint from there, and hear "you". */
static pid_t ask(const Supervise__Network *from)
{
    struct call call = {.address = "169.254.170.2", .port = 80};
    pid_t pid = fork();

    if (pid == 0) {
        dial(from, &call);
        _exit(strcmp(call.reply, "you") != 0);
    }
    return pid;
}

static void ck_assert_comes_to(const Supervise__Network *from, int door)
{
    pid_t pid = ask(from);
    int peer, status;

    ck_assert_int_eq(fcntl(door, F_SETFL, 0), 0); /* To wait in accept(). */
    peer = accept(door, NULL, NULL);
    ck_assert_int_eq(write(peer, "you", 3), 3);
    close(peer);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
}

TEST(who_asks_the_metadata_endpoint_is_known_by_its_socket, .rows = 3)
{
    Supervise__Network *task = must_up(&(struct task_needs){
        .dir = one, .address = "127.1.0.1", .task = 1, .mode = own_modes[_i].mode, .two = true});
    Supervise__Network side = as_second(task);
    int doors[LIMIT_CONTAINERS];
    size_t count;

    for (int agent = 0; agent < 2; agent++) {
        ck_assert_int_eq(network_listen(one, task->task_id, NETWORK_METADATA, doors, &count), 0);
        ck_assert_uint_eq(count, own_modes[_i].doors);
        serve(task, "0.0.0.0", 80); /* Its own port 80 is still the task's. */
        ck_assert_comes_to(task, doors[0]);
        ck_assert_comes_to(&side, doors[count - 1]);
        end_servers(); /* They have inherited the sockets. */
        for (size_t i = 0; i < count; i++)
            close(doors[i]);
    }
    ck_assert_int_eq(down(one, 1), 0);
    ck_assert_int_eq(network_listen(one, task->task_id, NETWORK_METADATA, doors, &count),
                     NETWORK_ABSENT);
    let_go(task);
    assert_clean();
}

TEST(a_bridge_that_an_earlier_program_made_keeps_its_subnet)
{
    struct task_needs wish = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *task;

    let_go(must_up(&wish));
    run_script("cd /proc/sys/net/ipv4/conf && ip addr flush dev cais* &&"
               "ip addr add 10.127.195.1/24 dev cais*",
               NULL);
    wish.task = 2;
    task = must_up(&wish);
    ck_assert_uint_eq(beginning(task, 24), 10U << 24 | 127U << 16 | 195U << 8);
    let_go(task);
    ck_assert_int_eq(down(one, 1), 0);
    ck_assert_int_eq(down(one, 2), 0);
    assert_clean();
}

/* Each is there a little later than the one before. */
static const char *const traces[] = {
    "ls /run/cais/*/worker",
    "ls /run/cais/*/00000000000000000000000000000001/network",
    "ls /run/cais/*/*/namespaces/web",
    "stat -f /run/cais/*/*/namespaces/web | grep nsfs",
    "ls /run/cais/*/leases/10.*",
    "ls /proc/sys/net/ipv4/conf | grep cais",
    "stat -f /run/cais/*/*/namespaces/side | grep nsfs",
    "/usr/sbin/nft list tables | grep cais",
};

TEST(whatever_a_killed_up_had_made_is_removed, .rows = ROWS(traces))
{
    scope(text_free) char *await = mem_format("until %s >/dev/null 2>&1; do :; done", traces[_i]);
    struct task_needs wish = {.dir = one,
                              .address = "127.1.0.1",
                              .task = 1,
                              .mode = BRIDGE,
                              .container_port = 80,
                              .two = true};
    pid_t pid = fork();

    if (pid == 0) {
        must_up(&wish);
        _exit(0);
    }
    run_script(await, NULL);
    kill(pid, SIGKILL);
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
    if (_i % 2) /* It may as well be begun again. */
        let_go(must_up(&wish));
    ck_assert_int_eq(down(one, 1), 0);
    network_sweep(one); /* If it was killed before it said whose the place is for. */
    assert_clean();
    ck_assert_int_eq(down(one, 1), 0);
}

TEST(networks_of_tasks_and_workers_that_are_gone_are_swept)
{
    struct task_needs wish = {.dir = one, .address = "127.1.0.1", .task = 1, .mode = AWSVPC};
    Supervise__Network *kept;

    let_go(must_up(&wish));
    wish.task = 2;
    kept = must_up(&wish);
    wish = (struct task_needs){.dir = other, .address = "127.1.0.2", .task = 3, .mode = AWSVPC};
    let_go(must_up(&wish));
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
    run_script("/usr/sbin/nft list tables | grep -q cais", NULL);
    serve(kept, "0.0.0.0", 80);
    ck_assert_hears(kept, address_of(kept), 80, address_of(kept));
    run_script("rm -r /run/one/tasks/*2", NULL);
    ck_assert_int_eq(network_sweep(one), 0);
    assert_clean();
    let_go(kept);
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = networks_missing);
