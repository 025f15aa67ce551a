# A service behind the load balancer. It serves a page from the file system, which it writes once the database responds.

resource "aws_vpn_gateway" "unused" {
  vpc_id = aws_vpc.main.id
}

resource "aws_lb_target_group" "web" {
  name                 = "web"
  port                 = 8000
  protocol             = "HTTP"
  target_type          = "ip"
  vpc_id               = aws_vpc.main.id
  deregistration_delay = 1
}

resource "aws_lb_listener" "web" {
  load_balancer_arn = aws_lb.main.arn
  port              = 8080
  protocol          = "HTTP"
  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.web.arn
  }
}

resource "aws_ecs_task_definition" "web" {
  family                   = "web"
  requires_compatibilities = ["FARGATE"]
  network_mode             = "awsvpc"
  cpu                      = 256
  memory                   = 512
  container_definitions = jsonencode([{
    name         = "web"
    image        = var.image
    stopTimeout  = 2
    portMappings = [{ containerPort = 8000 }]
    mountPoints  = [{ sourceVolume = "shared", containerPath = "/srv" }]
    command = ["sh", "-c", <<-SCRIPT
      nc ${aws_db_instance.main.address} ${aws_db_instance.main.port} -e true &&
        echo connected >/srv/index.html && exec httpd -f -p 8000 -h /srv
    SCRIPT
    ]
  }])
  ephemeral_storage {
    size_in_gib = 21
  }
  volume {
    name = "shared"
    efs_volume_configuration {
      file_system_id     = aws_efs_mount_target.shared.file_system_id
      transit_encryption = "ENABLED"
      authorization_config {
        access_point_id = aws_efs_access_point.shared.id
      }
    }
  }
}

resource "aws_ecs_service" "web" {
  name            = "web"
  cluster         = aws_ecs_cluster.main.id
  task_definition = aws_ecs_task_definition.web.arn
  launch_type     = "FARGATE"
  desired_count   = 1
  depends_on      = [aws_lb_listener.web]
  network_configuration {
    subnets         = [aws_subnet.a.id]
    security_groups = [aws_security_group.main.id]
  }
  load_balancer {
    target_group_arn = aws_lb_target_group.web.arn
    container_name   = "web"
    container_port   = 8000
  }
}
