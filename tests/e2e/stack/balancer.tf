resource "aws_lb" "main" {
  name            = "main"
  subnets         = [aws_subnet.a.id, aws_subnet.b.id]
  security_groups = [aws_security_group.main.id]
  depends_on      = [aws_internet_gateway.main]
}
