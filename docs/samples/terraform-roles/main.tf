# A service whose tasks have only the permissions that they need, with roles, policies and a cluster
# as the module terraform-aws-modules/ecs creates them. That module also applies unchanged.

variable "endpoint" {
  default = "http://127.0.0.1:4510"
}

variable "bucket" {
  default = "reports"
}

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

provider "aws" {
  region                  = "us-east-1"
  access_key              = "any"
  secret_key              = "any"
  skip_metadata_api_check = true # This is not an EC2 instance.

  endpoints {
    sts            = var.endpoint
    iam            = var.endpoint
    ec2            = var.endpoint
    ecs            = var.endpoint
    appautoscaling = var.endpoint
    secretsmanager = var.endpoint
    cloudwatch     = var.endpoint
    logs           = var.endpoint
    sns            = var.endpoint
  }
}

data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}
data "aws_region" "current" {}
data "aws_subnets" "all" {}

resource "aws_secretsmanager_secret" "token" {
  name                    = "reports/token"
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_version" "token" {
  secret_id     = aws_secretsmanager_secret.token.id
  secret_string = "sesame"
}

# Tasks assume both roles, but only tasks of this account.
data "aws_iam_policy_document" "tasks_assume" {
  statement {
    actions = ["sts:AssumeRole"]

    principals {
      type        = "Service"
      identifiers = ["ecs-tasks.amazonaws.com"]
    }

    condition {
      test     = "StringEquals"
      variable = "aws:SourceAccount"
      values   = [data.aws_caller_identity.current.account_id]
    }
  }
}

# What Cais may fetch for a task before it starts.
resource "aws_iam_role" "execution" {
  name_prefix        = "reports-execution-"
  assume_role_policy = data.aws_iam_policy_document.tasks_assume.json
}

resource "aws_iam_role_policy_attachment" "execution" {
  role       = aws_iam_role.execution.name
  policy_arn = "arn:${data.aws_partition.current.partition}:iam::aws:policy/service-role/AmazonECSTaskExecutionRolePolicy"
}

data "aws_iam_policy_document" "secrets" {
  statement {
    sid       = "Secrets"
    actions   = ["secretsmanager:GetSecretValue"]
    resources = [aws_secretsmanager_secret.token.arn]
  }
}

resource "aws_iam_role_policy" "secrets" {
  name_prefix = "secrets-"
  role        = aws_iam_role.execution.id
  policy      = data.aws_iam_policy_document.secrets.json
}

# What the program in it may do.
resource "aws_iam_role" "tasks" {
  name_prefix          = "reports-tasks-"
  description          = "Reads the reports"
  max_session_duration = 7200
  assume_role_policy   = data.aws_iam_policy_document.tasks_assume.json
  tags                 = { Team = "reports" }
}

data "aws_iam_policy_document" "tasks" {
  statement {
    sid       = "Read"
    actions   = ["s3:GetObject"]
    resources = ["arn:${data.aws_partition.current.partition}:s3:::${var.bucket}/*"]
  }

  statement {
    actions   = ["ecs:DescribeTasks"]
    resources = ["arn:aws:ecs:${data.aws_region.current.region}:${data.aws_caller_identity.current.account_id}:task/${aws_ecs_cluster.reports.name}/*"]
  }
}

resource "aws_iam_policy" "tasks" {
  name_prefix = "reports-tasks-"
  policy      = data.aws_iam_policy_document.tasks.json
  tags        = { Team = "reports" }
}

resource "aws_iam_role_policy_attachment" "tasks" {
  role       = aws_iam_role.tasks.name
  policy_arn = aws_iam_policy.tasks.arn
}

resource "aws_ecs_cluster" "reports" {
  name = "reports"

  setting {
    name  = "containerInsights"
    value = "enabled"
  }
}

resource "aws_ecs_cluster_capacity_providers" "reports" {
  cluster_name       = aws_ecs_cluster.reports.name
  capacity_providers = ["FARGATE", "FARGATE_SPOT"]

  default_capacity_provider_strategy {
    capacity_provider = "FARGATE"
    base              = 1
    weight            = 50
  }

  default_capacity_provider_strategy {
    capacity_provider = "FARGATE_SPOT"
    weight            = 50
  }
}

resource "aws_ecs_task_definition" "reports" {
  family                   = "reports"
  requires_compatibilities = ["FARGATE"]
  network_mode             = "awsvpc"
  cpu                      = 256
  memory                   = 512
  execution_role_arn       = aws_iam_role.execution.arn
  task_role_arn            = aws_iam_role.tasks.arn

  runtime_platform {
    operating_system_family = "LINUX"
    cpu_architecture        = "X86_64"
  }

  container_definitions = jsonencode([{
    name    = "main"
    image   = "busybox"
    command = ["sh", "-c", "test \"$TOKEN\" = sesame && exec sleep 100000"]
    secrets = [{ name = "TOKEN", valueFrom = aws_secretsmanager_secret.token.arn }]

    logConfiguration = {
      logDriver = "awslogs"
      options = {
        awslogs-group         = aws_cloudwatch_log_group.reports.name
        awslogs-region        = data.aws_region.current.region
        awslogs-stream-prefix = "reports"
      }
    }
  }])

  depends_on = [aws_secretsmanager_secret_version.token]
}

resource "aws_ecs_service" "reports" {
  name                   = "reports"
  cluster                = aws_ecs_cluster.reports.arn
  task_definition        = aws_ecs_task_definition.reports.arn
  desired_count          = 2
  launch_type            = "FARGATE"
  enable_execute_command = true
  propagate_tags         = "SERVICE"
  wait_for_steady_state  = true
  tags                   = { Team = "reports" }

  network_configuration {
    subnets = data.aws_subnets.all.ids
  }

  deployment_circuit_breaker {
    enable   = true
    rollback = true
  }

  lifecycle {
    ignore_changes = [desired_count] # Auto scaling sets it.
  }

  depends_on = [aws_iam_role_policy_attachment.execution, aws_iam_role_policy.secrets, aws_iam_role_policy_attachment.tasks]
}

resource "aws_appautoscaling_target" "reports" {
  service_namespace  = "ecs"
  scalable_dimension = "ecs:service:DesiredCount"
  resource_id        = "service/${aws_ecs_cluster.reports.name}/${aws_ecs_service.reports.name}"
  min_capacity       = 2
  max_capacity       = 10
}

resource "aws_appautoscaling_scheduled_action" "morning" {
  name               = "morning"
  service_namespace  = aws_appautoscaling_target.reports.service_namespace
  scalable_dimension = aws_appautoscaling_target.reports.scalable_dimension
  resource_id        = aws_appautoscaling_target.reports.resource_id
  schedule           = "cron(0 8 ? * MON-FRI *)"
  timezone           = "Europe/Berlin"

  scalable_target_action {
    min_capacity = 3
    max_capacity = 10
  }
}

resource "aws_appautoscaling_policy" "reports" {
  for_each = { cpu = "ECSServiceAverageCPUUtilization", memory = "ECSServiceAverageMemoryUtilization" }

  name               = each.key
  policy_type        = "TargetTrackingScaling"
  service_namespace  = aws_appautoscaling_target.reports.service_namespace
  scalable_dimension = aws_appautoscaling_target.reports.scalable_dimension
  resource_id        = aws_appautoscaling_target.reports.resource_id

  target_tracking_scaling_policy_configuration {
    target_value = 75

    predefined_metric_specification {
      predefined_metric_type = each.value
    }
  }
}
