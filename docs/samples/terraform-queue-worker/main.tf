# A service that consumes a queue, and has no task while that is empty:
#
#     terraform init && terraform apply
#     aws sqs send-message --queue-url $(terraform output -raw queue) --message-body 20
#
# A message says for how many seconds it keeps a task busy. One that is not a number fails, and goes to
# the dead letter queue after three tries. Applying takes a minute: the provider waits for queues.

variable "endpoint" {
  default = "http://127.0.0.1:4510"
}

variable "image" {
  description = "Any image with Python and boto3, where workers run containers."
  default     = "public.ecr.aws/lambda/python:3.13"
}

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

provider "aws" {
  region                  = "us-east-1"
  access_key              = "any" # Outside of a laboratory `cais keys create` creates one.
  secret_key              = "any"
  skip_metadata_api_check = true # This is not an EC2 instance.

  endpoints {
    sts            = var.endpoint
    iam            = var.endpoint
    sqs            = var.endpoint
    ecs            = var.endpoint
    appautoscaling = var.endpoint
  }
}

output "queue" {
  value = aws_sqs_queue.jobs.url
}

# ---- Queues

resource "aws_sqs_queue" "jobs" {
  name                       = "jobs"
  visibility_timeout_seconds = 120 # Longer than any job takes.
  redrive_policy             = jsonencode({ deadLetterTargetArn = aws_sqs_queue.failed.arn, maxReceiveCount = 3 })
}

resource "aws_sqs_queue" "failed" {
  name                      = "jobs-failed"
  message_retention_seconds = 1209600
}

# ---- What a task may do

resource "aws_iam_role" "worker" {
  name = "queue-worker"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { Service = "ecs-tasks.amazonaws.com" }, Action = "sts:AssumeRole" }]
  })
}

resource "aws_iam_role_policy" "worker" {
  name = "take-jobs"
  role = aws_iam_role.worker.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = ["sqs:ReceiveMessage", "sqs:DeleteMessage"], Resource = aws_sqs_queue.jobs.arn },
      { Effect = "Allow", Action = "ecs:UpdateTaskProtection", Resource = "*" },
    ]
  })
}

# ---- The service

locals {
  program = <<-PYTHON
    import json, os, signal, threading, time, urllib.request
    import boto3

    sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
    queue = os.environ["QUEUE_URL"]
    stopped = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())  # It finishes its message first.

    def protect(**state):
        url = os.environ["ECS_AGENT_URI"] + "/task-protection/v1/state"
        try:
            urllib.request.urlopen(urllib.request.Request(url, json.dumps(state).encode(), method="PUT"), timeout=10).close()
        except OSError as error:
            print("protection is not changed:", error)

    while not stopped.is_set():
        for message in sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=5).get("Messages", []):
            protect(ProtectionEnabled=True, ExpiresInMinutes=2)
            try:
                time.sleep(float(message["Body"]))  # The work.
                sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
                print("done:", message["MessageId"])
            except Exception as error:
                print("failed:", message["MessageId"], error)
            protect(ProtectionEnabled=False)
  PYTHON
}

# Workers are in the cluster "default" unless started with --cluster.
data "aws_ecs_cluster" "default" {
  cluster_name = "default"
}

resource "aws_ecs_task_definition" "worker" {
  family        = "queue-worker"
  task_role_arn = aws_iam_role.worker.arn
  container_definitions = jsonencode([{
    name        = "worker"
    image       = var.image
    memory      = 128
    entryPoint  = ["python3", "-u", "-c"]
    command     = [local.program]
    environment = [{ name = "QUEUE_URL", value = aws_sqs_queue.jobs.url }]
    stopTimeout = 120
  }])
}

resource "aws_ecs_service" "worker" {
  name            = "queue-worker"
  cluster         = data.aws_ecs_cluster.default.arn
  task_definition = aws_ecs_task_definition.worker.arn
  desired_count   = 0
  depends_on      = [aws_iam_role_policy.worker]

  lifecycle {
    ignore_changes = [desired_count] # Auto scaling sets it.
  }
}

# ---- A task for every five messages, up to ten tasks

resource "aws_appautoscaling_target" "worker" {
  service_namespace  = "ecs"
  scalable_dimension = "ecs:service:DesiredCount"
  resource_id        = "service/default/${aws_ecs_service.worker.name}"
  min_capacity       = 0
  max_capacity       = 10
}

resource "aws_appautoscaling_policy" "backlog" {
  name               = "backlog"
  policy_type        = "TargetTrackingScaling"
  service_namespace  = aws_appautoscaling_target.worker.service_namespace
  scalable_dimension = aws_appautoscaling_target.worker.scalable_dimension
  resource_id        = aws_appautoscaling_target.worker.resource_id

  target_tracking_scaling_policy_configuration {
    target_value       = 5
    scale_in_cooldown  = 30
    scale_out_cooldown = 30

    customized_metric_specification {
      metrics {
        id          = "messages"
        return_data = false
        metric_stat {
          stat = "Sum"
          metric {
            namespace   = "AWS/SQS"
            metric_name = "ApproximateNumberOfMessagesVisible"
            dimensions {
              name  = "QueueName"
              value = aws_sqs_queue.jobs.name
            }
          }
        }
      }

      metrics {
        id          = "tasks"
        return_data = false
        metric_stat {
          stat = "Average"
          metric {
            namespace   = "ECS/ContainerInsights"
            metric_name = "RunningTaskCount"
            dimensions {
              name  = "ClusterName"
              value = data.aws_ecs_cluster.default.cluster_name
            }
            dimensions {
              name  = "ServiceName"
              value = aws_ecs_service.worker.name
            }
          }
        }
      }

      metrics {
        id          = "backlog"
        expression  = "messages / tasks"
        return_data = true
      }
    }
  }
}
