"""Docker's names in compose projects: bare, at 127.0.0.11, across projects, and for the machine and DB instances."""
import json
import socket

import pytest

import advice
import compose
import container_images
import databases
import harness
from harness import wait_until

LAB = ("--managers", "1", "--workers", "2", "--runtime", "runc")
pytestmark = pytest.mark.skipif(bool(harness.no_containers()), reason=str(harness.no_containers()))


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return container_images.make_image(tmp_path_factory.mktemp("image"), {"Cmd": ["sleep", "600"]})


@pytest.fixture
def projects(lab, image, tmp_path):
    made = []

    def create(name):
        made.append(compose.Project(lab, tmp_path / name, IMAGE=image))
        return made[-1]

    yield create
    for project in reversed(made):
        project.run("down")
    assert compose.inventory(lab) == []


def box(**keys):
    return {"image": "$IMAGE", "stop_grace_period": "1s", "healthcheck": {"test": "true", "interval": "1s"}, **keys}


def page(text, at="", **keys):
    """`at` is a name, at whose address it listens."""
    address = f"$$(ping -c 1 {at} | grep -oE -m 1 '[0-9]+([.][0-9]+){{3}}'):" if at else ""
    return box(command=["sh", "-c", f"echo {text} >/srv/index.html; exec httpd -f -p {address}80 -h /srv"], **keys)


def addresses(project, service, name, server=""):
    """Query the DNS server directly, without a search domain."""
    return project.shell(service, f"nslookup -type=a {name}. {server} | sed -n '/^Name:/,$s/^Address: //p'").split()


def fetch(project, service, name):
    return project.shell(service, f"timeout 2 wget -qO- http://{name}/")


@pytest.mark.parametrize("last_user", ["service", "standalone task"])
def test_a_volume_of_the_same_name_stays_with_its_project(lab, projects, last_user):
    first, second, third = projects("app_x"), projects("app"), projects("other")
    first.write({"db": box(volumes=["data:/data"])}, volumes={"data": {}})
    second.write({"web": box(volumes=["x_data:/data"])}, volumes={"x_data": {}})
    third.write({"web": box(volumes=["data:/data"])}, volumes={"data": {"name": "app_x_data"}})
    first.up()
    if last_user != "service":
        first.run("run", "db", "true")
    first.run("down")
    for project in (second, third):
        warnings = json.loads(project.run("down", "--volumes", "--json"))["importantNotes"]
        assert "app_x_data" in compose.volumes(lab) and "may have the data of the project app_x" in warnings[0]
    assert "the volume app_x_data has the data of the project app_x" in second.fails()
    first.up("--dry-run")
    if last_user == "service":
        first.run("down", "--volumes")
    else:
        terminal = advice.Terminal(lab.directory)
        terminal.show(second.start("down", "--volumes", "--dir", lab.directory).communicate(timeout=harness.HANG_S)[1])
        terminal.follow("of %s; `cais volumes remove %s`")
    assert "app_x_data" not in compose.volumes(lab)


def test_volumes_that_only_run_has_used_stay_with_their_project(lab, projects):
    def revisions():
        return [arn for arn in lab.client().list_task_definitions(status="INACTIVE")["taskDefinitionArns"] if "/job_x-" in arn]

    first, second = projects("job_x"), projects("job")
    first.write({"tool": box()}, volumes={"a": {}, "b": {}})
    second.write({"web": box()})
    for words in (("-v", "a:/data"), ("-v", "b:/data"), ("-v", "a:/data", "--name", "again"), ()):
        first.run("run", *words, "tool", "true")
    assert len(revisions()) == 2
    first.run("down")
    for key in ("x_a", "x_b"):
        second.write({"web": box(volumes=[f"{key}:/data"])}, volumes={key: {}})
        assert f"the volume job_{key} has the data of the project job_x" in second.fails()
        second.run("down", "--volumes")
    assert {"job_x_a", "job_x_b"} <= set(compose.volumes(lab))
    first.write({"tool": box(volumes=["a:/a", "b:/b"])}, volumes={"a": {}, "b": {}})
    first.run("down", "--volumes")
    assert not revisions() and not {"job_x_a", "job_x_b"} & set(compose.volumes(lab))


def test_a_project_deletes_its_volume_after_another_has_mounted_it(lab, projects):
    owner, guest = projects("shop"), projects("backup")
    owner.write({"db": box(volumes=["data:/data"])}, volumes={"data": {}})
    guest.write({"copy": box(volumes=["data:/data"])}, volumes={"data": {"name": "shop_data"}})
    for project in (owner, guest):
        project.up()
        project.run("down")
    guest.run("down", "--volumes")
    assert "shop_data" in compose.volumes(lab)
    owner.up("--dry-run")
    owner.run("down", "--volumes")
    assert "shop_data" not in compose.volumes(lab)


def test_names_resolve_as_in_docker(projects):
    proxy, blog = projects("proxy"), projects("blog")
    with socket.create_server(("0.0.0.0", 0)) as program:
        port = program.getsockname()[1]
        proxy.write({"front": box(networks=["default", "edge"], extra_hosts=["machine:host-gateway"]),
                     "broker": page("broker", at="broker", networks={"default": {"aliases": ["queue"]}})},
                    networks={"edge": {"name": "edge"}})
        blog.write({"web": page("blog", at="www.example", container_name="blog", networks={"edge": {"aliases": ["www.example", "queue"]}}),
                    "db": box(environment={"URL": "http://host.docker.internal"})},
                   networks={"edge": {"name": "edge", "external": True}})
        proxy.up()
        blog.up()

        virtual = addresses(proxy, "front", "broker.proxy.local")
        assert len(virtual) == 1
        for name, server in [("broker", ""), ("broker", "127.0.0.11"), ("QUEUE", "127.0.0.11")]:
            assert addresses(proxy, "front", name, server) == virtual, name
        assert addresses(proxy, "front", "tasks.broker") == [proxy.shell("broker", "hostname -i")]
        assert fetch(proxy, "front", "broker") == "broker"

        for name in ("blog", "web", "www.example"):
            assert fetch(proxy, "front", name) == "blog", name
        assert addresses(blog, "web", "proxy-front-1", "127.0.0.11") == addresses(proxy, "front", "front") != []
        assert addresses(proxy, "front", "db") == addresses(proxy, "broker", "blog") == [], "they share no network"

        program.settimeout(harness.HANG_S)
        for project, service, name in [(proxy, "front", "machine"), (blog, "db", "host.docker.internal")]:
            project.shell(service, f"echo {service} | timeout 0.3 nc {name} {port}")
            with program.accept()[0] as connection:
                assert connection.recv(100) == f"{service}\n".encode()
        assert "refused" in proxy.shell("broker", f"nc -w 2 $(sed -n 's/^nameserver //p' /etc/resolv.conf) {port} </dev/null 2>&1")


@pytest.mark.slow
def test_names_follow_an_update_and_end_with_their_project(lab, projects):
    proxy, blog = projects("proxy"), projects("blog")
    proxy.write({"front": box()})
    shared = {"default": {"name": "proxy_default", "external": True}}
    blog.write({"web": page("old", container_name="old")}, networks=shared)
    proxy.up()
    blog.up()
    assert fetch(proxy, "front", "old") == "old"
    blog.write({"web": page("new", container_name="new")}, networks=shared)
    blog.up()
    assert fetch(proxy, "front", "new") == "new"
    assert addresses(proxy, "front", "old") == []
    assert blog.up()["changes"] == []
    blog.run("down")
    wait_until("the name to go", lambda: addresses(proxy, "front", "new") == [])


@pytest.mark.slow
@pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))
def test_one_line_links_a_service_to_a_db_instance(lab, image, tmp_path):
    rds, ec2 = lab.client(service="rds"), lab.client(service="ec2")
    engine = f"oci:{databases.IMAGE}:latest"
    assert lab.run_cais("settings", "set", "--dir", lab.directory, f"rds-image-postgres={engine}").returncode == 0
    rds.create_db_instance(DBInstanceIdentifier="shop", Engine="postgres", DBInstanceClass="db.t3.micro", AllocatedStorage=20,
                           MasterUsername="app", MasterUserPassword="long password", BackupRetentionPeriod=0)
    project = compose.Project(lab, tmp_path / "orders", IMAGE=image)

    def query(host, port=5432):
        return project.shell("app", f"PGCONNECT_TIMEOUT=2 PGPASSWORD='long password' psql -h {host} -p {port} -U app -Atc 'SELECT 7' postgres")

    def admitted():
        return {(group["GroupName"], rule["FromPort"]) for group in ec2.describe_security_groups()["SecurityGroups"]
                for rule in group["IpPermissions"] if rule["IpProtocol"] == "tcp"}

    project.write({"app": box(image=engine, command="sleep 600", external_links=["shop.rds.internal:db"]), "other": box()},
                  networks={"default": {"internal": True}})
    project.up()
    assert query("db") == query("shop.rds.internal") == "7"
    assert project.shell("other", "nc -w 1 shop.rds.internal 5432 </dev/null || echo closed") == "closed"
    assert project.up()["changes"] == []

    group = ec2.create_security_group(GroupName="shop", Description="shop")["GroupId"]
    rds.modify_db_instance(DBInstanceIdentifier="shop", DBPortNumber=5433, VpcSecurityGroupIds=[group], ApplyImmediately=True)
    before = project.ids("app")
    project.up()
    assert admitted() == {("shop", 5433)} and project.ids("app") == before
    wait_until("the new port", lambda: query("db", 5433) == "7", bound=120)

    project.run("down")
    assert admitted() == set()
    assert {each["GroupName"] for each in ec2.describe_security_groups()["SecurityGroups"]} == {"default", "shop"}


@pytest.mark.slow
def test_a_fixed_address_follows_its_service_and_belongs_to_its_project(projects):
    def write(project, text):
        project.write({"web": page(text, expose=[80], networks={"default": {"ipv4_address": "172.20.0.2"}}), "client": box()})
        project.up()

    def fetched(project):
        return project.shell("client", "timeout 5 wget -qO- 172.20.0.2 2>&1")
    one, other = projects("one"), projects("other")
    write(one, "one")
    write(other, "other")
    assert (fetched(one), fetched(other)) == ("one", "other")
    write(one, "updated")
    wait_until("the new task responds", lambda: fetched(one) == "updated")
    assert one.run("run", "client", "wget", "-qO-", "172.20.0.2") == "updated\n"
