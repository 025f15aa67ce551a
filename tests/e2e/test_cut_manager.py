"""A manager that is cut off from the others responds with an error, and rejoins by itself."""
import botocore.exceptions
import pytest

from harness import absent_clusters, on_every_manager, wait_until

pytestmark = pytest.mark.gate

LAB = ("--workers", "0")


def refused(lab, api, name):
    """Check that a write to this manager fails instead of hanging, and return the error."""
    client = lab.client(api, attempts=1)
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        client.create_cluster(clusterName=name)
    assert caught.value.response["ResponseMetadata"]["HTTPStatusCode"] >= 500
    return caught.value.response["Error"]["Code"]


def cut_off(lab, name):
    for other in lab.managers():
        if other != name:
            lab.cais("cut", name, other)


@pytest.mark.parametrize("role", ["follower", "leader"])
def test_cut_manager(lab, role):
    leader = lab.leader()
    cut = leader if role == "leader" else lab.followers()[0]
    api = lab.managers()[cut]["api"]
    lab.client(api).create_cluster(clusterName=f"before-{role}")

    cut_off(lab, cut)
    rest = [name for name in lab.managers() if name != cut]
    lab.leader(among=rest)
    for attempt in range(3):
        assert refused(lab, api, f"lost-{role}-{attempt}")
    # It still serves stale reads on request, and the other managers keep working.
    mine = lab.client(api, stale=True)
    assert absent_clusters(mine, [f"before-{role}"]) == set()
    other = lab.client(lab.managers()[rest[0]]["api"])
    during = [f"during-{role}-{n}" for n in range(20)]
    for name in during:
        other.create_cluster(clusterName=name)
    assert absent_clusters(mine, during) == set(during)

    lab.cais("heal")
    on_every_manager(lab, [f"before-{role}", *during])
    wait_until("it takes writes again", lambda: lab.client(api).create_cluster(clusterName=f"after-{role}"))
    on_every_manager(lab, [f"after-{role}"])
