# An experiment that stops the tasks of the service web in one zone. An alarm ends it, and a log group
# keeps its report.

variable "endpoint" {
  default = "http://127.0.0.1:4510"
}

variable "zone" {
  default = "us-east-1a"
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
    sts        = var.endpoint
    iam        = var.endpoint
    logs       = var.endpoint
    cloudwatch = var.endpoint
    fis        = var.endpoint
  }
}

resource "aws_iam_role" "experiments" {
  name = "experiments"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "fis.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "experiments" {
  role = aws_iam_role.experiments.name
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = ["ecs:StopTask", "logs:CreateLogDelivery"], Resource = "*" }]
  })
}

resource "aws_cloudwatch_log_group" "reports" {
  name = "/fis/reports"
}

resource "aws_cloudwatch_metric_alarm" "errors" {
  alarm_name          = "web-errors"
  namespace           = "shop"
  metric_name         = "errors"
  statistic           = "Sum"
  period              = 60
  evaluation_periods  = 1
  threshold           = 10
  comparison_operator = "GreaterThanThreshold"
  treat_missing_data  = "notBreaching"
}

resource "aws_fis_experiment_template" "zone" {
  description = "Stop the tasks of web in ${var.zone}"
  role_arn    = aws_iam_role.experiments.arn
  tags        = { zone = var.zone }

  stop_condition {
    source = "aws:cloudwatch:alarm"
    value  = aws_cloudwatch_metric_alarm.errors.arn
  }

  target {
    name           = "web"
    resource_type  = "aws:ecs:task"
    selection_mode = "ALL"
    parameters     = { cluster = "default", service = "web" }
    filter {
      path   = "AvailabilityZone"
      values = [var.zone]
    }
  }

  action {
    name      = "stop"
    action_id = "aws:ecs:stop-task"
    target {
      key   = "Tasks"
      value = "web"
    }
  }

  action {
    name        = "watch"
    action_id   = "aws:fis:wait"
    start_after = ["stop"]
    parameter {
      key   = "duration"
      value = "PT5M"
    }
  }

  log_configuration {
    log_schema_version = 2
    cloudwatch_logs_configuration {
      log_group_arn = "${aws_cloudwatch_log_group.reports.arn}:*"
    }
  }
}

output "template" {
  value = aws_fis_experiment_template.zone.id
}
