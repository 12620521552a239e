# Logs the metadata of every request. Tests use the audit log to count the API requests of a user.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{level: Metadata}]
