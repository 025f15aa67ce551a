# A report that runs each night and whenever the shop asks for one, and a log group and a webhook that
# are notified of failed tasks.

variable "endpoint" {
  default = "http://127.0.0.1:4510"
}

variable "hook" {
  default = "http://127.0.0.1:8080/failed"
}

variable "night" {
  default = "cron(0 3 * * ? *)"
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
    sts       = var.endpoint
    iam       = var.endpoint
    ecs       = var.endpoint
    logs      = var.endpoint
    events    = var.endpoint
    scheduler = var.endpoint
  }
}

data "aws_ecs_cluster" "default" {
  cluster_name = "default"
}

resource "aws_ecs_task_definition" "report" {
  family = "report"
  container_definitions = jsonencode([{
    name    = "report"
    image   = "busybox"
    memory  = 32
    command = ["/bin/sh", "-c", "echo the report for $DAY"]
  }])
}

resource "aws_iam_role" "invoker" {
  name = "invoker"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = ["events.amazonaws.com", "scheduler.amazonaws.com"] }
    }]
  })
}

resource "aws_iam_role_policy" "invoker" {
  role = aws_iam_role.invoker.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = "ecs:RunTask", Resource = aws_ecs_task_definition.report.arn },
      { Effect = "Allow", Action = "ecs:TagResource", Resource = "*", Condition = { StringEquals = { "ecs:CreateAction" = "RunTask" } } },
      { Effect = "Allow", Action = "events:InvokeApiDestination", Resource = aws_cloudwatch_event_api_destination.hook.arn },
    ]
  })
}

# ---- each night

resource "aws_scheduler_schedule_group" "reports" {
  name = "reports"
  tags = { team = "shop" }
}

resource "aws_scheduler_schedule" "nightly" {
  name                         = "nightly"
  group_name                   = aws_scheduler_schedule_group.reports.name
  schedule_expression          = var.night
  schedule_expression_timezone = "Europe/Lisbon"
  start_date                   = "2026-01-01T00:00:00Z"

  flexible_time_window {
    mode                      = "FLEXIBLE"
    maximum_window_in_minutes = 15
  }

  target {
    arn      = data.aws_ecs_cluster.default.arn
    role_arn = aws_iam_role.invoker.arn
    input = jsonencode({
      containerOverrides = [{ name = "report", environment = [{ name = "DAY", value = "yesterday" }] }]
    })

    ecs_parameters {
      task_definition_arn = aws_ecs_task_definition.report.arn
      launch_type         = "EC2"
      tags                = { started = "at night" }
    }
  }
}

# ---- when the shop asks: aws events put-events --entries 'Source=shop,DetailType=report,Detail="{\"day\":\"today\"}"'

resource "aws_cloudwatch_event_rule" "asked" {
  name          = "report-asked"
  event_pattern = jsonencode({ source = ["shop"], detail-type = ["report"] })
  tags          = { team = "shop" }
}

resource "aws_cloudwatch_event_target" "report" {
  rule     = aws_cloudwatch_event_rule.asked.name
  arn      = data.aws_ecs_cluster.default.arn
  role_arn = aws_iam_role.invoker.arn

  ecs_target {
    task_definition_arn = aws_ecs_task_definition.report.arn
    tags                = { started = "on demand" }
  }

  input_transformer {
    input_paths    = { day = "$.detail.day" }
    input_template = <<-JSON
      {"containerOverrides": [{"name": "report", "environment": [{"name": "DAY", "value": <day>}]}]}
    JSON
  }

  retry_policy {
    maximum_retry_attempts       = 5
    maximum_event_age_in_seconds = 600
  }
}

# ---- when a task has failed

resource "aws_cloudwatch_event_rule" "failed" {
  name = "task-failed"
  event_pattern = jsonencode({
    source      = ["aws.ecs"]
    detail-type = ["ECS Task State Change"]
    detail      = { lastStatus = ["STOPPED"], containers = { exitCode = [{ anything-but = 0 }] } }
  })
}

resource "aws_cloudwatch_log_group" "failed" {
  name = "/aws/events/failed"
}

resource "aws_cloudwatch_event_target" "log" {
  rule = aws_cloudwatch_event_rule.failed.name
  arn  = aws_cloudwatch_log_group.failed.arn
}

resource "aws_cloudwatch_event_connection" "hook" {
  name               = "hook"
  authorization_type = "API_KEY"

  auth_parameters {
    api_key {
      key   = "X-Token"
      value = "change-me"
    }
  }
}

resource "aws_cloudwatch_event_api_destination" "hook" {
  name                = "hook"
  connection_arn      = aws_cloudwatch_event_connection.hook.arn
  invocation_endpoint = var.hook
  http_method         = "POST"
}

resource "aws_cloudwatch_event_target" "hook" {
  rule     = aws_cloudwatch_event_rule.failed.name
  arn      = aws_cloudwatch_event_api_destination.hook.arn
  role_arn = aws_iam_role.invoker.arn
}
