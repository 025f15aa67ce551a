# A web service behind a load balancer, as for AWS: terraform init && terraform apply
#
# Any key will do in a laboratory; elsewhere `cais keys create` creates one, and endpoint is https://.
# The provider waits for a minute after creating an aws_lb.

variable "endpoint" {
  default = "http://127.0.0.1:4510"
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
    sts   = var.endpoint
    ec2   = var.endpoint
    ecs   = var.endpoint
    elbv2 = var.endpoint
  }
}

data "aws_vpc" "default" {
  default = true
}

data "aws_subnets" "all" {
  filter {
    name   = "vpc-id"
    values = [data.aws_vpc.default.id]
  }
}

resource "aws_lb" "web" {
  name    = "web"
  subnets = data.aws_subnets.all.ids
}

resource "aws_lb_target_group" "web" {
  name                 = "web"
  port                 = 8000
  protocol             = "HTTP"
  target_type          = "ip"
  vpc_id               = data.aws_vpc.default.id
  deregistration_delay = 10
}

resource "aws_lb_listener" "web" {
  load_balancer_arn = aws_lb.web.arn
  port              = 8080
  protocol          = "HTTP"

  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.web.arn
  }
}

resource "aws_ecs_task_definition" "web" {
  family       = "web"
  network_mode = "awsvpc" # Each task has an address of its own.
  container_definitions = jsonencode([{
    name         = "web"
    image        = "busybox" # Where workers run containers.
    memory       = 32
    command      = ["sh", "-c", "mkdir -p www && echo $GREETING >www/index.html && exec busybox httpd -f -p $HOST:$PORT -h www"]
    environment  = [{ name = "GREETING", value = var.greeting }]
    portMappings = [{ containerPort = 8000 }]
  }])
}

resource "aws_ecs_service" "web" {
  name                  = "web"
  task_definition       = aws_ecs_task_definition.web.arn
  desired_count         = 3
  wait_for_steady_state = true
  depends_on            = [aws_lb_listener.web] # Until then the target group has no load balancer.

  network_configuration {
    subnets = data.aws_subnets.all.ids
  }

  load_balancer {
    target_group_arn = aws_lb_target_group.web.arn
    container_name   = "web"
    container_port   = 8000
  }
}

# Your DNS servers must forward this name to a manager's port 4513.
output "address" {
  value = "http://${aws_lb.web.dns_name}:8080"
}
