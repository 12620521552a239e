# Made-up Ceph keys for the sandbox, which has no real Ceph cluster. Do not apply this file to a real cluster.
apiVersion: v1
kind: Secret
metadata: { name: ceph-glance }
stringData: { userKey: AQAAAAAAAAAAABAAZ2xhbmNlIHNhbXBsZSAgIA== }
---
apiVersion: v1
kind: Secret
metadata: { name: ceph-cinder }
stringData: { userKey: AQAAAAAAAAAAABAAY2luZGVyIHNhbXBsZSAgIA== }
---
apiVersion: v1
kind: Secret
metadata: { name: ceph-cinder-backup }
stringData: { userKey: AQAAAAAAAAAAABAAYmFja3VwIHNhbXBsZSAgIA== }
---
apiVersion: v1
kind: Secret
metadata: { name: ceph-nova }
stringData: { userKey: AQAAAAAAAAAAABAAbm92YSBzYW1wbGUgICAgIA== }
---
apiVersion: v1
kind: Secret
metadata: { name: ceph-manila }
stringData: { userKey: AQAAAAAAAAAAABAAbWFuaWxhIHNhbXBsZSAgIA== }
