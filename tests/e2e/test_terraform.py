"""Unmodified Terraform with its AWS provider creates the sample, sees no drift, changes it and destroys it."""
import harness
from terraform import needed, terraform  # noqa: F401

pytestmark = needed


def greetings(lab):
    return [harness.fetch(task.address).strip() for task in lab.tasks()]


CLUSTER = """
resource "aws_ecs_cluster" "blue" {
  name = "blue"
  setting {
    name  = "containerInsights"
    value = "%s"
  }
  configuration {
    execute_command_configuration {
      logging = "%s"
    }
  }
  service_connect_defaults {
    namespace = "arn:aws:servicediscovery:us-east-1:000000000000:namespace/ns-%s"
  }
}
"""

REPOSITORY = """
resource "aws_ecr_repository" "web" {
  name                 = "team/web"
  image_tag_mutability = "%s"
  tags                 = { team = "a" }
  image_scanning_configuration {
    scan_on_push = false
  }
  encryption_configuration {
    encryption_type = "AES256"
  }
}

resource "aws_cloudwatch_log_group" "web" {
  name              = "/ecs/web"
  retention_in_days = 14
  tags              = { team = "a" }
}

output "repository" {
  value = aws_ecr_repository.web.repository_url
}
"""


# Its second form has neither filter nor name.
TOPIC = """
resource "aws_sns_topic" "alerts" {
  name            = "alerts"
  display_name    = "%s"
  tags            = { team = "a" }
  delivery_policy = jsonencode({ http = { defaultHealthyRetryPolicy = { numRetries = 5 } } })
}

resource "aws_sns_topic_subscription" "chat" {
  topic_arn            = aws_sns_topic.alerts.arn
  protocol             = "http"
  endpoint             = "http://127.0.0.1:1/hook#text"
  raw_message_delivery = true
  %s
}
"""


# Looked up as in configurations written for AWS.
NETWORK = """
data "aws_vpc" "default" {
  default = true
}

data "aws_subnets" "all" {
  filter {
    name   = "vpc-id"
    values = [data.aws_vpc.default.id]
  }
}

data "aws_subnet" "each" {
  for_each = toset(data.aws_subnets.all.ids)
  id       = each.value
}

data "aws_security_group" "default" {
  name   = "default"
  vpc_id = data.aws_vpc.default.id
}

data "aws_availability_zones" "all" {
  state = "available"
}

output "zones" {
  value = join(" ", sort([for subnet in data.aws_subnet.each : subnet.availability_zone]))
}

output "names" {
  value = join(" ", data.aws_availability_zones.all.names)
}

resource "aws_ecs_task_definition" "inner" {
  family       = "inner"
  network_mode = "awsvpc"
  container_definitions = jsonencode([{ name = "main", image = "busybox", memory = 8, command = ["sleep", "1000"] }])
}

resource "aws_ecs_service" "inner" {
  name                  = "inner"
  task_definition       = aws_ecs_task_definition.inner.arn
  desired_count         = 3
  wait_for_steady_state = true
  network_configuration {
    subnets         = data.aws_subnets.all.ids
    security_groups = [data.aws_security_group.default.id]
  }
}
"""


def test_the_sample_with_a_cluster_and_a_network_beside_it(lab, terraform, tmp_path):
    cluster = tmp_path / "sample" / "cluster.tf"
    lab.client().create_cluster()
    cluster.write_text(CLUSTER % ("enabled", "NONE", "a"))
    repository = tmp_path / "sample" / "repository.tf"
    repository.write_text(REPOSITORY % "IMMUTABLE")
    topic = tmp_path / "sample" / "topic.tf"
    topic.write_text(TOPIC % ("Alerts", 'filter_policy = jsonencode({ size = ["large"] })'))
    (tmp_path / "sample" / "network.tf").write_text(NETWORK)
    said = terraform("apply", "-auto-approve")
    assert f'repository = "127.0.0.1:{lab.port}/team/web"' in said
    zones = "us-east-1a us-east-1b us-east-1c"
    assert f'zones = "{zones}"' in said and f'names = "{zones}"' in said
    assert greetings(lab) == ["hello"] * 3
    cluster.write_text(CLUSTER % ("enhanced", "DEFAULT", "b"))
    repository.write_text(REPOSITORY % "MUTABLE")
    topic.write_text(TOPIC % ("", ""))
    said = terraform("apply", "-auto-approve", "-var=copies=4", "-var=greeting=again")
    harness.wait_until("a fourth copy", lambda: lab.service()["runningCount"] == 4)
    assert greetings(lab) == ["again"] * 4
    # The secret's version and the task definition are replaced. The service, its scaling bounds, the cluster, the repository, the topic
    # and the subscription are changed. Nothing else has drifted.
    assert "Resources: 2 added, 6 changed, 2 destroyed." in said, said[-6000:]
    terraform("destroy", "-auto-approve")
    assert lab.client().list_services()["serviceArns"] == []
