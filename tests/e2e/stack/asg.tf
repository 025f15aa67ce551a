# The EC2 launch type. The group "machines" has a capacity provider and runs the service "on-machines".
# The group "old" is written as in older stacks, and nothing else creates its cluster.

data "aws_ami" "ecs" {
  most_recent = true
  owners      = ["amazon"]
  filter {
    name   = "name"
    values = ["amzn2-ami-ecs-hvm-*-x86_64-ebs"]
  }
}

resource "aws_key_pair" "machines" {
  key_name   = "machines"
  public_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA ann@example.com"
}

resource "aws_iam_role" "machines" {
  name = "machines"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

resource "aws_iam_instance_profile" "machines" {
  name = "machines"
  role = aws_iam_role.machines.name
  tags = { team = "web" }
}

resource "aws_launch_template" "machines" {
  name_prefix   = "machines-"
  image_id      = data.aws_ami.ecs.id
  instance_type = "t3.large"
  key_name      = aws_key_pair.machines.key_name
  user_data     = base64gzip("#!/bin/bash\necho ECS_CLUSTER=${aws_ecs_cluster.machines.name} >> /etc/ecs/ecs.config\n")
  tags          = { team = "web" }
  iam_instance_profile {
    arn = aws_iam_instance_profile.machines.arn
  }
  network_interfaces {
    associate_public_ip_address = true
    security_groups             = [aws_security_group.main.id]
  }
  block_device_mappings {
    device_name = "/dev/xvda"
    ebs {
      volume_size = 30
    }
  }
  metadata_options {
    http_endpoint = "enabled"
    http_tokens   = "required"
  }
  tag_specifications {
    resource_type = "instance"
    tags          = { Name = "machine" }
  }
}

resource "aws_autoscaling_group" "machines" {
  name                  = "machines"
  min_size              = 1
  max_size              = 2
  vpc_zone_identifier   = [aws_subnet.b.id]
  protect_from_scale_in = true
  launch_template {
    id      = aws_launch_template.machines.id
    version = "$Latest"
  }
  tag {
    key                 = "AmazonECSManaged"
    value               = ""
    propagate_at_launch = true
  }
}

resource "aws_ecs_cluster" "machines" {
  name = "machines"
}

resource "aws_ecs_capacity_provider" "machines" {
  name = "machines"
  auto_scaling_group_provider {
    auto_scaling_group_arn         = aws_autoscaling_group.machines.arn
    managed_termination_protection = "ENABLED"
    managed_scaling {
      status = "ENABLED"
    }
  }
}

resource "aws_ecs_cluster_capacity_providers" "machines" {
  cluster_name       = aws_ecs_cluster.machines.name
  capacity_providers = [aws_ecs_capacity_provider.machines.name]
}

resource "aws_ecs_task_definition" "on_machines" {
  family                = "on-machines"
  container_definitions = jsonencode([{ name = "main", image = var.image, memory = 32, stopTimeout = 2, command = ["sleep", "3600"] }])
}

resource "aws_ecs_service" "on_machines" {
  name            = "on-machines"
  cluster         = aws_ecs_cluster_capacity_providers.machines.cluster_name
  task_definition = aws_ecs_task_definition.on_machines.arn
  desired_count   = 1
  capacity_provider_strategy {
    capacity_provider = aws_ecs_capacity_provider.machines.name
    weight            = 1
  }
}

resource "aws_launch_configuration" "old" {
  name_prefix          = "old-"
  image_id             = "ami-0123456789abcdef0"
  instance_type        = "t2.small"
  iam_instance_profile = aws_iam_instance_profile.machines.id
  security_groups      = [aws_security_group.main.id]
  user_data            = "#!/bin/bash\necho 'ECS_CLUSTER=old' > /etc/ecs/ecs.config\nstart ecs"
  root_block_device {
    volume_size = 30
  }
}

resource "aws_lb_target_group" "old" {
  name     = "old"
  port     = 8080
  protocol = "HTTP"
  vpc_id   = aws_vpc.main.id
}

resource "aws_autoscaling_group" "old" {
  name                 = "old"
  min_size             = 0
  max_size             = 1
  desired_capacity     = 1
  force_delete         = true
  launch_configuration = aws_launch_configuration.old.name
  vpc_zone_identifier  = [aws_subnet.a.id, aws_subnet.b.id]
  enabled_metrics      = ["GroupInServiceInstances"]
  suspended_processes  = ["AZRebalance"]
  lifecycle {
    ignore_changes = [target_group_arns]
  }
}

resource "aws_autoscaling_attachment" "old" {
  autoscaling_group_name = aws_autoscaling_group.old.id
  lb_target_group_arn    = aws_lb_target_group.old.arn
}
