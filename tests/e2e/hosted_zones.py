"""Hosted zones of Route 53, for tests."""
import uuid


def record(name, kind, *values, **more):
    return {"Name": name, "Type": kind, "TTL": 60, "ResourceRecords": [{"Value": value} for value in values], **more}


def alias(name, target, zone_id, evaluates=True, **more):
    return {"Name": name, "Type": "A", "AliasTarget": {"DNSName": target, "HostedZoneId": zone_id, "EvaluateTargetHealth": evaluates}, **more}


def vpc(vpc_id):
    return {"VPCId": vpc_id, "VPCRegion": "us-east-1"}


class Zone:
    def __init__(self, api, name, *sets, **more):
        self.api = api
        self.id = api.create_hosted_zone(Name=name, CallerReference=str(uuid.uuid4()), **more)["HostedZone"]["Id"].rsplit("/", 1)[1]
        if sets:
            self.change(*sets)

    def change(self, *sets, action="UPSERT"):
        changes = [{"Action": action, "ResourceRecordSet": one} for one in sets]
        return self.api.change_resource_record_sets(HostedZoneId=self.id, ChangeBatch={"Changes": changes})["ChangeInfo"]

    def sets(self, page_size=300):
        pages = self.api.get_paginator("list_resource_record_sets").paginate(HostedZoneId=self.id, PaginationConfig={"PageSize": page_size})
        return list(pages.search("ResourceRecordSets"))
