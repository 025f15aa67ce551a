"""A follower changes some requests after validating them. The leader, which validates them again, must accept that."""
import pytest

LAB = ("--workers", "3", "--runtime", "process")


@pytest.fixture(scope="module")
def follower(lab):
    ecs = lab.client(lab.managers()[lab.followers()[0]]["api"])
    ecs.register_task_definition(family="f", containerDefinitions=[
        {"name": "main", "image": "none", "memory": 16}])
    ecs.create_service(serviceName="s", taskDefinition="f", desiredCount=0, placementConstraints=[{"type": "distinctInstance"}],
                       placementStrategy=[{"type": "random"}])
    return ecs


@pytest.mark.parametrize("member", ["placementConstraints", "placementStrategy", "loadBalancers", "capacityProviderStrategy"])
def test_an_empty_list_clears_a_service_s_setting(follower, member):
    assert not follower.update_service(service="s", forceNewDeployment=True, **{member: []})["service"].get(member)
