"""What test_alarms.py creates with each client: an alarm on a service's CPU that notifies a webhook, and scales it.

As a program, it uses the boto3 of whatever Python runs it: watched.py ENDPOINT SERVICE HOOK.
"""
import sys

import boto3

TERRAFORM = """
variable "endpoint" {}

provider "aws" {
  region                  = "us-east-1"
  access_key              = "lab"
  secret_key              = "lab"
  skip_metadata_api_check = true
  endpoints {
    sts            = var.endpoint
    appautoscaling = var.endpoint
    cloudwatch     = var.endpoint
    sns            = var.endpoint
  }
}

locals {
  service = "%s"
  hook    = "%s"
}

resource "aws_sns_topic" "ops" {
  name = local.service
}

resource "aws_sns_topic_subscription" "hook" {
  topic_arn              = aws_sns_topic.ops.arn
  protocol               = "http"
  endpoint               = local.hook
  endpoint_auto_confirms = true
}

resource "aws_appautoscaling_target" "web" {
  service_namespace  = "ecs"
  scalable_dimension = "ecs:service:DesiredCount"
  resource_id        = "service/default/${local.service}"
  min_capacity       = 0
  max_capacity       = 5
}

resource "aws_appautoscaling_policy" "to" {
  for_each           = { more = 2, fewer = 1 }
  name               = each.key
  policy_type        = "StepScaling"
  service_namespace  = aws_appautoscaling_target.web.service_namespace
  scalable_dimension = aws_appautoscaling_target.web.scalable_dimension
  resource_id        = aws_appautoscaling_target.web.resource_id
  step_scaling_policy_configuration {
    adjustment_type = "ExactCapacity"
    cooldown        = 1
    step_adjustment {
      metric_interval_lower_bound = each.key == "more" ? 0 : null
      metric_interval_upper_bound = each.key == "more" ? null : 0
      scaling_adjustment          = each.value
    }
  }
}

resource "aws_cloudwatch_metric_alarm" "cpu" {
  alarm_name          = local.service
  namespace           = "AWS/ECS"
  metric_name         = "CPUUtilization"
  dimensions          = { ClusterName = "default", ServiceName = local.service }
  statistic           = "Average"
  period              = 10
  evaluation_periods  = 1
  comparison_operator = "GreaterThanThreshold"
  threshold           = 80
  alarm_actions       = [aws_sns_topic.ops.arn, aws_appautoscaling_policy.to["more"].arn]
  ok_actions          = [aws_sns_topic.ops.arn, aws_appautoscaling_policy.to["fewer"].arn]
}
"""


def scale(call, service, more, fewer):
    """Two policies that set a service to a given number of tasks, above an alarm's threshold and below it."""
    target = {"ServiceNamespace": "ecs", "ResourceId": f"service/default/{service}", "ScalableDimension": "ecs:service:DesiredCount"}
    call("application-autoscaling", "register_scalable_target", **target, MinCapacity=0, MaxCapacity=5)
    return [call("application-autoscaling", "put_scaling_policy", **target, PolicyName=name, PolicyType="StepScaling",
                 StepScalingPolicyConfiguration={"AdjustmentType": "ExactCapacity", "Cooldown": 0,
                                                 "StepAdjustments": [{bound: 0.0, "ScalingAdjustment": count}]})["PolicyARN"]
            for name, bound, count in (("more", "MetricIntervalLowerBound", more), ("fewer", "MetricIntervalUpperBound", fewer))]


def watch(call, service, hook):
    """The same as TERRAFORM. call(api, operation, **members) returns the response."""
    topic = call("sns", "create_topic", Name=service)["TopicArn"]
    call("sns", "subscribe", TopicArn=topic, Protocol="http", Endpoint=hook)
    more, fewer = scale(call, service, 2, 1)
    call("cloudwatch", "put_metric_alarm", AlarmName=service, Namespace="AWS/ECS", MetricName="CPUUtilization", Statistic="Average",
         Dimensions=[{"Name": "ClusterName", "Value": "default"}, {"Name": "ServiceName", "Value": service}], Period=10,
         EvaluationPeriods=1, ComparisonOperator="GreaterThanThreshold", Threshold=80, AlarmActions=[topic, more], OKActions=[topic, fewer])


def by_boto3(endpoint):
    session = boto3.session.Session("lab", "lab", region_name="us-east-1")
    return lambda api, operation, **members: getattr(session.client(api, endpoint_url=endpoint), operation)(**members)


if __name__ == "__main__":
    watch(by_boto3(sys.argv[1]), *sys.argv[2:])
