# A web service on Cais, by Terraform: terraform init && terraform apply
#
# Any key will do in a laboratory; elsewhere `cais keys create` creates one, and endpoint is https://.

variable "endpoint" {
  default = "http://127.0.0.1:4510"
}

variable "copies" {
  default = 3
}

variable "greeting" {
  default = "hello"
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
    ec2            = var.endpoint
    ecs            = var.endpoint
    elbv2          = var.endpoint
    appautoscaling = var.endpoint
    cloudwatch     = var.endpoint
    secretsmanager = var.endpoint
    ssm            = var.endpoint
    acm            = var.endpoint
    ecr            = var.endpoint
    logs           = var.endpoint
    sns            = var.endpoint
  }
}

data "aws_caller_identity" "me" {}

output "me" {
  value = data.aws_caller_identity.me.arn
}

# Workers are in the cluster "default" unless started with --cluster.
data "aws_ecs_cluster" "default" {
  cluster_name = "default"
}

resource "aws_secretsmanager_secret" "greeting" {
  name                    = "web/greeting"
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_version" "greeting" {
  secret_id     = aws_secretsmanager_secret.greeting.id
  secret_string = var.greeting
}

resource "aws_ecs_task_definition" "web" {
  family = "web"
  container_definitions = jsonencode([{
    name         = "web"
    image        = "busybox" # Where workers run containers.
    memory       = 32
    command      = ["sh", "-c", "mkdir -p www && echo $GREETING >www/index.html && exec busybox httpd -f -p $HOST:$PORT -h www"]
    secrets      = [{ name = "GREETING", valueFrom = aws_secretsmanager_secret_version.greeting.arn }]
    portMappings = [{ containerPort = 80, hostPort = 0 }]
  }])
}

resource "aws_ecs_service" "web" {
  name                  = "web"
  cluster               = data.aws_ecs_cluster.default.arn
  task_definition       = aws_ecs_task_definition.web.arn
  desired_count         = var.copies
  wait_for_steady_state = true

  ordered_placement_strategy {
    type  = "spread"
    field = "attribute:ecs.availability-zone"
  }

  deployment_circuit_breaker {
    enable   = true
    rollback = true
  }

  lifecycle {
    ignore_changes = [desired_count] # Auto scaling sets it.
  }
}

# At least this many tasks, and twice as many when they are busy.
resource "aws_appautoscaling_target" "web" {
  service_namespace  = "ecs"
  scalable_dimension = "ecs:service:DesiredCount"
  resource_id        = "service/default/${aws_ecs_service.web.name}"
  min_capacity       = var.copies
  max_capacity       = 2 * var.copies
}

resource "aws_appautoscaling_policy" "busy" {
  name               = "busy"
  policy_type        = "TargetTrackingScaling"
  service_namespace  = aws_appautoscaling_target.web.service_namespace
  scalable_dimension = aws_appautoscaling_target.web.scalable_dimension
  resource_id        = aws_appautoscaling_target.web.resource_id

  target_tracking_scaling_policy_configuration {
    target_value = 60
    predefined_metric_specification {
      predefined_metric_type = "ECSServiceAverageMemoryUtilization"
    }
  }
}

# Add two tasks each minute while over a hundred orders wait, according to a metric that the shop publishes.
resource "aws_appautoscaling_policy" "more" {
  name               = "more"
  policy_type        = "StepScaling"
  service_namespace  = aws_appautoscaling_target.web.service_namespace
  scalable_dimension = aws_appautoscaling_target.web.scalable_dimension
  resource_id        = aws_appautoscaling_target.web.resource_id

  step_scaling_policy_configuration {
    adjustment_type = "ChangeInCapacity"
    cooldown        = 60
    step_adjustment {
      metric_interval_lower_bound = 0
      scaling_adjustment          = 2
    }
  }
}

resource "aws_cloudwatch_metric_alarm" "waiting" {
  alarm_name          = "orders-waiting"
  namespace           = "Shop"
  metric_name         = "Waiting"
  statistic           = "Maximum"
  period              = 60
  evaluation_periods  = 1
  comparison_operator = "GreaterThanThreshold"
  threshold           = 100
  treat_missing_data  = "notBreaching"
  alarm_actions       = [aws_appautoscaling_policy.more.arn]
}
