# A single EC2 instance, which is the only worker of its cluster.

resource "aws_ecs_cluster" "single" {
  name = "single"
}

resource "aws_instance" "single" {
  ami                         = "ami-0123456789abcdef0"
  instance_type               = "t3.micro"
  subnet_id                   = aws_subnet.a.id
  vpc_security_group_ids      = [aws_security_group.main.id]
  associate_public_ip_address = true
  user_data                   = "#!/bin/bash\necho ECS_CLUSTER=${aws_ecs_cluster.single.name} >> /etc/ecs/ecs.config"
  tags                        = { Name = "single" }
  root_block_device {
    volume_size = 30
  }
  metadata_options {
    http_endpoint = "enabled"
    http_tokens   = "required"
  }
}

resource "aws_lb_target_group" "single" {
  name     = "single"
  port     = 8080
  protocol = "HTTP"
  vpc_id   = aws_vpc.main.id
}

resource "aws_lb_target_group_attachment" "single" {
  target_group_arn = aws_lb_target_group.single.arn
  target_id        = aws_instance.single.id
}
