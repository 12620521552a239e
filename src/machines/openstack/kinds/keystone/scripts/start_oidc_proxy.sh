#!/bin/sh
# Usage: start_oidc_proxy.sh CONFIG_FILE PID_FILE
# Runs Apache from a Debian, Ubuntu or Rocky Linux image.

# The startup probe waits for this file.
rm -f "$2"
if [ -x /usr/sbin/apache2 ]; then
  server=/usr/sbin/apache2 MODULE_DIRECTORY=/usr/lib/apache2/modules
else
  server=/usr/sbin/httpd MODULE_DIRECTORY=/usr/lib64/httpd/modules
fi
export MODULE_DIRECTORY
exec "$server" -d /tmp -f "$1" -D FOREGROUND
