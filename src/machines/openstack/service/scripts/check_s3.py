"""Checks repeatedly that the key of a service can list the bucket, and write, read and delete an object in it.

`listCauses` in s3-check.ts describes each code.
"""

import os
import re
import socket
import sys
from contextlib import suppress
from typing import Optional

from botocore import exceptions, parsers

from pods.check_loop import run_checks
from pods.result import CheckError
from pods.store_owner import claim_store
from s3_client import connect_to_s3

# Source: https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html
CAUSES_BY_ERROR_CODE = {
    "InvalidAccessKeyId": "keyRejected",
    "SignatureDoesNotMatch": "keyRejected",
    "NoSuchBucket": "noBucket",
    "AuthorizationHeaderMalformed": "wrongRegion",
    "PermanentRedirect": "wrongRegion",
    "AccessDenied": "noPermission",
}

client = connect_to_s3()
bucket = os.environ["S3_BUCKET"]
# The old and the new Pod of a rollout run concurrently.
target = {"Bucket": bucket, "Key": f"openstack-operator-check-{socket.gethostname()}"}


def claim_bucket() -> None:
    marker, owner = {"Bucket": bucket, "Key": os.environ["OWNER_MARKER"]}, None
    with suppress(client.exceptions.NoSuchKey):
        owner = client.get_object(**marker)["Body"].read().decode()
    claim_store(f"S3 bucket {bucket}", owner, lambda own: client.put_object(**marker, Body=own))


def check_bucket() -> None:
    # Up to 2026.1, Glance writes the key into the URL of each image without escaping it. An upload then succeeds, but
    # the image cannot be read.
    if not re.fullmatch(r"[\w+/=.-]+", os.environ["AWS_ACCESS_KEY_ID"] + os.environ["AWS_SECRET_ACCESS_KEY"], re.ASCII):
        raise CheckError("keyUnusable", "The key contains an unsupported character")
    # Glance's HEAD request for the bucket needs the same permission, but its response has no error code.
    if "Name" not in client.list_objects(Bucket=bucket, MaxKeys=1):
        raise CheckError("unreachable", "The server does not implement the S3 API")
    claim_bucket()
    content = os.urandom(64)
    client.put_object(**target, Body=content)
    try:
        if client.get_object(**target)["Body"].read() != content:
            raise CheckError("failing", "The server returns other data than it has received")
    finally:
        client.delete_object(**target)


def find_problem() -> Optional[CheckError]:
    try:
        check_bucket()
    except CheckError as error:
        return error
    except exceptions.ClientError as error:
        code = error.response.get("Error", {}).get("Code") or ""
        # botocore substitutes the HTTP status if the response is not an S3 error, as from a proxy without a backend.
        return CheckError(CAUSES_BY_ERROR_CODE.get(code, "failing" if code.isalpha() else "unreachable"), error)
    except exceptions.SSLError as error:
        return CheckError("untrusted", error)
    except (exceptions.BotoCoreError, parsers.ResponseParserError) as error:
        return CheckError("unreachable", error)
    return None


sys.exit(run_checks(find_problem))
