# The service's logs, an alarm for when it is busy, and more tasks while the alarm lasts.

variable "operator" {
  default = "operator@example.com"
}

resource "aws_cloudwatch_log_group" "reports" {
  name              = "/ecs/reports"
  retention_in_days = 14
  tags              = { Team = "reports" }
}

resource "aws_cloudwatch_log_metric_filter" "errors" {
  name           = "errors"
  log_group_name = aws_cloudwatch_log_group.reports.name
  pattern        = "ERROR"

  metric_transformation {
    namespace     = "Reports"
    name          = "Errors"
    value         = "1"
    default_value = "0"
  }
}

resource "aws_cloudwatch_log_metric_filter" "latency" {
  name           = "latency"
  log_group_name = aws_cloudwatch_log_group.reports.name
  pattern        = "{ $.ms = * }"

  metric_transformation {
    namespace  = "Reports"
    name       = "Latency"
    value      = "$.ms"
    unit       = "Milliseconds"
    dimensions = { Report = "$.report" }
  }
}

resource "aws_sns_topic" "operators" {
  name = "reports-operators"
}

resource "aws_sns_topic_subscription" "operator" {
  topic_arn = aws_sns_topic.operators.arn
  protocol  = "email"
  endpoint  = var.operator
}

resource "aws_cloudwatch_metric_alarm" "busy" {
  alarm_name          = "reports-busy"
  alarm_description   = "The tasks use more than 80 % of their CPU"
  namespace           = "AWS/ECS"
  metric_name         = "CPUUtilization"
  statistic           = "Average"
  period              = 60
  evaluation_periods  = 3
  comparison_operator = "GreaterThanThreshold"
  threshold           = 80
  alarm_actions       = [aws_sns_topic.operators.arn, aws_appautoscaling_policy.more.arn]
  ok_actions          = [aws_sns_topic.operators.arn]
  tags                = { Team = "reports" }

  dimensions = {
    ClusterName = aws_ecs_cluster.reports.name
    ServiceName = aws_ecs_service.reports.name
  }
}

resource "aws_cloudwatch_composite_alarm" "reports" {
  alarm_name    = "reports"
  alarm_rule    = "ALARM(${aws_cloudwatch_metric_alarm.busy.alarm_name})"
  alarm_actions = [aws_sns_topic.operators.arn]
}

resource "aws_appautoscaling_policy" "more" {
  name               = "more"
  policy_type        = "StepScaling"
  service_namespace  = aws_appautoscaling_target.reports.service_namespace
  scalable_dimension = aws_appautoscaling_target.reports.scalable_dimension
  resource_id        = aws_appautoscaling_target.reports.resource_id

  step_scaling_policy_configuration {
    adjustment_type         = "ChangeInCapacity"
    cooldown                = 60
    metric_aggregation_type = "Average"

    step_adjustment {
      metric_interval_lower_bound = 0
      metric_interval_upper_bound = 15
      scaling_adjustment          = 1
    }

    step_adjustment {
      metric_interval_lower_bound = 15
      scaling_adjustment          = 3
    }
  }
}
