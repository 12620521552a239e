# Container registry for tests. The caller overrides the listen address and the storage directory.
version: 0.1
log: { level: warn }
storage:
  filesystem: { rootdirectory: /var/lib/registry }
http: { addr: 127.0.0.1:5005 }
