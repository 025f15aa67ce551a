"""The aws CLI updates clusters and lists task definition families."""
import json

import pytest

from harness import SAMPLE


def test_a_cluster_is_updated(lab):
    lab.aws("create-cluster", "--cluster-name", "blue", "--tags", "key=team,value=quay")
    updated = lab.aws("update-cluster", "--cluster", "blue", "--settings", "name=containerInsights,value=enhanced",
                      "--configuration", "executeCommandConfiguration={logging=NONE}",
                      "--service-connect-defaults", "namespace=internal")["cluster"]
    assert updated["settings"] == [{"name": "containerInsights", "value": "enhanced"}]
    updated = lab.aws("update-cluster-settings", "--cluster", updated["clusterArn"],
                      "--settings", "name=containerInsights,value=disabled")["cluster"]
    assert updated["settings"] == [{"name": "containerInsights", "value": "disabled"}]

    # Omitted members are unchanged.
    (shown,) = lab.client().describe_clusters(clusters=["blue"], include=["SETTINGS", "CONFIGURATIONS", "TAGS"])["clusters"]
    assert shown["configuration"] == {"executeCommandConfiguration": {"logging": "NONE"}}
    (namespace,) = lab.client(service="servicediscovery").list_namespaces()["Namespaces"]
    assert (namespace["Name"], namespace["Arn"]) == ("internal", shown["serviceConnectDefaults"]["namespace"])
    assert shown["tags"] == [{"key": "team", "value": "quay"}]

    lab.aws("delete-cluster", "--cluster", "blue")
    with pytest.raises(AssertionError, match=r"\(ClusterNotFoundException\)"):
        lab.aws("update-cluster", "--cluster", "blue", "--settings", "name=containerInsights,value=enabled")


def test_families_are_listed(lab):
    definition = json.loads(SAMPLE.read_text())
    for family in ("web", "web-admin", "jobs"):
        lab.aws("register-task-definition", "--cli-input-json", json.dumps({**definition, "family": family}))
    lab.aws("deregister-task-definition", "--task-definition", "web:1")

    def families(*words):  # The CLI paginates by itself.
        return lab.aws("list-task-definition-families", "--page-size", "1", *words)["families"]
    assert families() == ["jobs", "web", "web-admin"]
    assert families("--family-prefix", "web") == ["web", "web-admin"]
    assert families("--status", "ACTIVE") == ["jobs", "web-admin"]
    assert families("--status", "INACTIVE") == ["web"]
