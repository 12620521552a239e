#!/bin/sh
# Usage: report_result OUTCOME CODE PARAMS [MESSAGE]
# Writes the result of a program as its termination message. PARAMS is a JSON object. See src/pods/result.py.
report_result() {
  printf '{"outcome":"%s",%s"params":%s,"message":"%s"}\n' "$1" "${2:+\"code\":\"$2\",}" "$3" \
    "$(printf %s "${4:-}" | tr '\001-\037' ' ' | head -c 800 | sed 's/["\\]/\\&/g')" \
    >"${TERMINATION_LOG:-/dev/termination-log}"
}
