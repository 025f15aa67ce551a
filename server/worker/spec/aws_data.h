/*
 * A directory for AWS_DATA_PATH, which sends the aws CLI and boto3 to a lab where they ignore
 * AWS_ENDPOINT_URL. Its files take the place of botocore's own. An endpoint that a program names
 * itself stays in force, unless it is AWS's.
 */
#pragma once

/* Without this variable, old versions of boto3 have AWS's address for STS built in. */
#define AWS_DATA_STS_NAME  "AWS_STS_REGIONAL_ENDPOINTS"
#define AWS_DATA_STS_VALUE "regional"

#define AWS_DATA_MOUNT "/.aws-data" /* Where a container sees the directory. */

/* Write the rules for the services whose addresses are built into version 1 of the CLI. `url` is
 * "http://HOST:PORT". Creates `dir`, and makes its contents readable by all. Several processes may
 * do so at once. */
int aws_data_write_rules(const char *dir, const char *url);

/* Write those rules, and a table of endpoints for versions from before July 2023, which ignore the
 * variable for all services. Clients then know of no other region than `region`. */
int aws_data_write_all(const char *dir, const char *url, const char *region);
