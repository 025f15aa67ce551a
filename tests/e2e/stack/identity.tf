# A role for CI jobs, a repository and a secret with policies, AWS's own keys, and a dashboard.

resource "aws_iam_openid_connect_provider" "ci" {
  url             = "https://ci.example.test"
  client_id_list  = ["sts.amazonaws.com"]
  thumbprint_list = ["ffffffffffffffffffffffffffffffffffffffff"]
  tags            = { team = "shop" }
}

data "aws_iam_openid_connect_provider" "ci" {
  url        = "https://ci.example.test"
  depends_on = [aws_iam_openid_connect_provider.ci]
}

resource "aws_iam_role" "ci" {
  name = "ci"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRoleWithWebIdentity"
      Principal = { Federated = data.aws_iam_openid_connect_provider.ci.arn }
      Condition = { StringLike = { "ci.example.test:sub" = "repo:shop/web:*" } }
    }]
  })
}

data "aws_iam_policy" "ci" {
  for_each = toset(["AmazonS3FullAccess", "AWSXRayDaemonWriteAccess"])
  name     = each.key
}

resource "aws_iam_role_policy_attachment" "ci" {
  for_each   = data.aws_iam_policy.ci
  role       = aws_iam_role.ci.name
  policy_arn = each.value.arn
}

resource "aws_ecr_repository" "ci" {
  name = "ci"
  image_scanning_configuration {
    scan_on_push = true
  }
  encryption_configuration {
    encryption_type = "KMS"
  }
}

resource "aws_ecr_lifecycle_policy" "ci" {
  repository = aws_ecr_repository.ci.name
  policy = jsonencode({
    rules = [{
      rulePriority = 1
      description  = "Keep the last ten"
      selection    = { tagStatus = "any", countType = "imageCountMoreThan", countNumber = 10 }
      action       = { type = "expire" }
    }]
  })
}

resource "aws_ecr_repository_policy" "ci" {
  repository = aws_ecr_repository.ci.name
  policy = jsonencode({
    Version   = "2008-10-17"
    Statement = [{ Sid = "CI pushes", Effect = "Allow", Principal = { AWS = aws_iam_role.ci.arn }, Action = "ecr:*" }]
  })
}

data "aws_kms_alias" "ssm" {
  name = "alias/aws/ssm"
}

data "aws_kms_key" "secrets" {
  key_id = "alias/aws/secretsmanager"
}

resource "aws_secretsmanager_secret" "ci" {
  name                    = "ci"
  kms_key_id              = data.aws_kms_key.secrets.arn
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_policy" "ci" {
  secret_arn          = aws_secretsmanager_secret.ci.arn
  block_public_policy = true
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { AWS = aws_iam_role.ci.arn }, Action = "secretsmanager:GetSecretValue", Resource = "*" }]
  })
}

resource "aws_ssm_parameter" "ci" {
  name   = "/ci/word"
  type   = "SecureString"
  value  = "word"
  key_id = data.aws_kms_alias.ssm.target_key_arn
}

resource "aws_sns_topic" "ci" {
  name              = "ci"
  kms_master_key_id = "alias/aws/sns"
}

resource "aws_cloudwatch_dashboard" "main" {
  dashboard_name = "main"
  dashboard_body = jsonencode({
    widgets = [{
      type       = "metric"
      properties = { title = "CPU", region = "eu-west-1", metrics = [["AWS/ECS", "CPUUtilization", "ClusterName", aws_ecs_cluster.main.name]] }
    }]
  })
}
