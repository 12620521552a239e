"""Masks console tokens in the log of the noVNC proxy. websockify logs the path of each request, including its query."""

import logging
import re


def mask_tokens(record: logging.LogRecord) -> bool:
    record.msg, record.args = re.sub(r"(?i)(token(=|%3D))[\w-]+", r"\1***", record.getMessage()), ()
    return True


logging.getLogger("nova.console.websocketproxy").addFilter(mask_tokens)
