"""Connects to the S3 bucket of a service. `defineS3Check` sets the environment variables."""

import os
from typing import Any

TIMEOUT_SECONDS = 10


def connect_to_s3() -> Any:
    import boto3
    from botocore.config import Config

    timeouts = {"connect_timeout": TIMEOUT_SECONDS, "read_timeout": TIMEOUT_SECONDS}
    config = Config(s3={"addressing_style": "path"}, retries={"total_max_attempts": 2}, **timeouts)
    return boto3.client("s3", endpoint_url=os.environ["S3_ENDPOINT"], config=config)
