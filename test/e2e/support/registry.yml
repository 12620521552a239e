# A registry for tests; where it listens and keeps things is said by whoever starts it.
version: 0.1
log: { level: warn }
storage:
  filesystem: { rootdirectory: /var/lib/registry }
http: { addr: 127.0.0.1:5005 }
