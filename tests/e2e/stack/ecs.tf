# Regions, public parameters, a strategy without weights, subnets without a zone, and VPC endpoints.

data "aws_regions" "all" {
  all_regions = true
}

data "aws_ssm_parameter" "fluent_bit" {
  name = "/aws/service/aws-for-fluent-bit/stable"
}

resource "aws_ecs_cluster" "weightless" {
  name = "weightless"
}

resource "aws_ecs_cluster_capacity_providers" "weightless" {
  cluster_name       = aws_ecs_cluster.weightless.name
  capacity_providers = ["FARGATE", "FARGATE_SPOT"]
  default_capacity_provider_strategy {
    capacity_provider = "FARGATE"
  }
  default_capacity_provider_strategy {
    capacity_provider = "FARGATE_SPOT"
  }
}

resource "aws_subnet" "anywhere" {
  count      = 2
  vpc_id     = aws_vpc.main.id
  cidr_block = "10.0.${105 + count.index}.0/24"
}

resource "aws_vpc_endpoint" "s3" {
  vpc_id          = aws_vpc.main.id
  service_name    = "com.amazonaws.${one(data.aws_regions.all.names)}.s3"
  route_table_ids = [aws_vpc.main.main_route_table_id]
  tags            = { Name = "s3" }
}

resource "aws_security_group" "to_s3" {
  name   = "to-s3"
  vpc_id = aws_vpc.main.id
  egress {
    protocol        = "tcp"
    from_port       = 443
    to_port         = 443
    prefix_list_ids = [aws_vpc_endpoint.s3.prefix_list_id]
  }
}

data "aws_vpc_endpoint_service" "logs" {
  service      = "logs"
  service_type = "Interface"
}

resource "aws_vpc_endpoint" "logs" {
  vpc_id              = aws_vpc.main.id
  service_name        = data.aws_vpc_endpoint_service.logs.service_name
  vpc_endpoint_type   = "Interface"
  subnet_ids          = aws_subnet.anywhere[*].id
  security_group_ids  = [aws_security_group.main.id]
  private_dns_enabled = true
  lifecycle {
    precondition {
      condition     = length(distinct(aws_subnet.anywhere[*].availability_zone)) == 2
      error_message = "Adjacent subnets must get different zones."
    }
  }
}
