resource "aws_route53_zone" "public" {
  name = "example.test"
  tags = { Team = "web" }
}

resource "aws_route53_zone" "private" {
  name = "corp."
  vpc {
    vpc_id = aws_vpc.main.id
  }
}

data "aws_route53_zone" "public" {
  name       = "example.test."
  depends_on = [aws_route53_zone.public]
}

resource "aws_route53_record" "primary" {
  zone_id        = data.aws_route53_zone.public.zone_id
  name           = "www"
  type           = "A"
  set_identifier = "primary"
  failover_routing_policy {
    type = "PRIMARY"
  }
  alias {
    name                   = aws_lb.main.dns_name
    zone_id                = aws_lb.main.zone_id
    evaluate_target_health = true
  }
}

resource "aws_route53_health_check" "standby" {
  type              = "HTTP"
  ip_address        = "127.0.0.1"
  port              = 8081
  resource_path     = "/health"
  request_interval  = 30
  failure_threshold = 2
  tags              = { Name = "standby" }
}

resource "aws_route53_record" "standby" {
  zone_id         = aws_route53_zone.public.zone_id
  name            = "www"
  type            = "A"
  ttl             = 10
  records         = ["127.0.0.1"]
  set_identifier  = "standby"
  health_check_id = aws_route53_health_check.standby.id
  failover_routing_policy {
    type = "SECONDARY"
  }
}

resource "aws_route53_record" "wildcard" {
  zone_id        = aws_route53_zone.private.zone_id
  name           = "*.apps"
  type           = "TXT"
  ttl            = 300
  records        = ["v=spf1 -all", "a <b> & c"]
  set_identifier = "blue"
  weighted_routing_policy {
    weight = 0
  }
}

resource "aws_acm_certificate" "site" {
  domain_name               = "example.test"
  subject_alternative_names = ["*.example.test"]
  validation_method         = "DNS"
  options {
    certificate_transparency_logging_preference = "ENABLED"
  }
}

resource "aws_route53_record" "validation" {
  for_each        = { for option in aws_acm_certificate.site.domain_validation_options : option.domain_name => option }
  allow_overwrite = true
  zone_id         = aws_route53_zone.public.zone_id
  name            = each.value.resource_record_name
  type            = each.value.resource_record_type
  records         = [each.value.resource_record_value]
  ttl             = 60
}

resource "aws_acm_certificate_validation" "site" {
  certificate_arn         = aws_acm_certificate.site.arn
  validation_record_fqdns = [for record in aws_route53_record.validation : record.fqdn]
}

resource "aws_lb_listener" "https" {
  load_balancer_arn = aws_lb.main.arn
  protocol          = "HTTPS"
  port              = 8443
  certificate_arn   = aws_acm_certificate_validation.site.certificate_arn
  default_action {
    type = "fixed-response"
    fixed_response {
      content_type = "text/plain"
      message_body = "secure"
      status_code  = "200"
    }
  }
}
