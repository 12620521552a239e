# Hand-written manifests for MariaDB, Memcached and Keystone, as a reference for the objects that the operator generates.
# Every Pod meets the "restricted" Pod Security Standard and has an explicit command, Kolla's UID and a read-only root file
# system. Secret files are mounted individually. keystone.sh replaces the @NAME@ placeholders and applies each step.
apiVersion: v1
kind: Namespace
metadata:
  name: keystone-example
  labels: {step: prepare, pod-security.kubernetes.io/enforce: restricted, pod-security.kubernetes.io/enforce-version: latest}
---
apiVersion: v1
kind: Secret
metadata: {name: mariadb, namespace: keystone-example, labels: {step: prepare}}
stringData:
  password: "@ROOT_PASSWORD@"
  my.cnf: |
    [mariadbd]
    datadir = /var/lib/mysql/data
    socket = /run/mysqld/mysqld.sock
    pid-file = /run/mysqld/mysqld.pid
    tmpdir = /tmp
    bind-address = 0.0.0.0
    skip-name-resolve
    max_connections = 1000
    innodb_buffer_pool_size = 128M
    loose-innodb_snapshot_isolation = OFF
    log_bin_trust_function_creators = 1
    character-set-server = utf8mb4
    [client]
    socket = /run/mysqld/mysqld.sock
  start.sh: |
    # Create the data directory atomically, so that an interrupted initialization is retried.
    set -eu
    if [ ! -d /var/lib/mysql/data ]; then
      rm -rf /var/lib/mysql/data.new
      mariadb-install-db --defaults-file=/etc/mysql/my.cnf --datadir=/var/lib/mysql/data.new --skip-test-db --auth-root-authentication-method=normal >/dev/null
      mv /var/lib/mysql/data.new /var/lib/mysql/data
    fi
    password=$(cat /run/secrets/mariadb/password)
    # The init file must have one statement per line. Otherwise, the server starts without running the statements.
    cat >/run/mysqld/init.sql <<SQL
    CREATE USER IF NOT EXISTS 'root'@'%' IDENTIFIED BY '$password';
    ALTER USER 'root'@'%' IDENTIFIED BY '$password';
    GRANT ALL ON *.* TO 'root'@'%' WITH GRANT OPTION;
    ALTER USER 'root'@'localhost' IDENTIFIED BY '$password';
    DELETE FROM mysql.global_priv WHERE User = '' OR (User = 'root' AND Host NOT IN ('localhost', '%'));
    FLUSH PRIVILEGES;
    SQL
    exec mariadbd --defaults-file=/etc/mysql/my.cnf --init-file=/run/mysqld/init.sql
  ready.sh: |
    MYSQL_PWD=$(cat /run/secrets/mariadb/password) exec mariadb --defaults-file=/etc/mysql/my.cnf -uroot -e 'SELECT 1'
  live.sh: |
    MYSQL_PWD=$(cat /run/secrets/mariadb/password) exec mariadb-admin --defaults-file=/etc/mysql/my.cnf -uroot ping
---
apiVersion: v1
kind: Service
metadata: {name: mariadb, namespace: keystone-example, labels: {step: mariadb}}
spec: {clusterIP: None, selector: {app: mariadb}, ports: [{name: mysql, port: 3306}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mariadb, namespace: keystone-example, labels: {step: mariadb}}
spec:
  replicas: 1
  serviceName: mariadb
  selector: {matchLabels: {app: mariadb}}
  template:
    metadata: {labels: {app: mariadb}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 42434, runAsGroup: 42434, fsGroup: 42434, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      containers:
      - name: mariadb
        image: quay.io/openstack.kolla/mariadb-server:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command: [bash, /etc/mysql/start.sh]
        ports: [{name: mysql, containerPort: 3306}]
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        startupProbe: {exec: {command: [bash, /etc/mysql/ready.sh]}, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 300}
        readinessProbe: {exec: {command: [bash, /etc/mysql/ready.sh]}, periodSeconds: 5, timeoutSeconds: 5}
        livenessProbe: {exec: {command: [bash, /etc/mysql/live.sh]}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
        volumeMounts:
        - {name: data, mountPath: /var/lib/mysql}
        - {name: run, mountPath: /run/mysqld}
        - {name: tmp, mountPath: /tmp}
        - {name: secret, mountPath: /run/secrets/mariadb/password, subPath: password}
        - {name: secret, mountPath: /etc/mysql/my.cnf, subPath: my.cnf}
        - {name: secret, mountPath: /etc/mysql/start.sh, subPath: start.sh}
        - {name: secret, mountPath: /etc/mysql/ready.sh, subPath: ready.sh}
        - {name: secret, mountPath: /etc/mysql/live.sh, subPath: live.sh}
      volumes:
      - {name: run, emptyDir: {medium: Memory}}
      - {name: tmp, emptyDir: {}}
      - {name: secret, secret: {secretName: mariadb, defaultMode: 0440}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: memcached, namespace: keystone-example, labels: {step: mariadb}}
spec: {selector: {app: memcached}, ports: [{name: memcached, port: 11211}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: memcached, namespace: keystone-example, labels: {step: mariadb}}
spec:
  replicas: 1
  selector: {matchLabels: {app: memcached}}
  template:
    metadata: {labels: {app: memcached}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 42457, runAsGroup: 42457, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: memcached
        image: quay.io/openstack.kolla/memcached:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command: [/usr/bin/memcached, -v, -l, 0.0.0.0, -p, "11211", -c, "5000", -U, "0", -m, "256"]
        ports: [{name: memcached, containerPort: 11211}]
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        readinessProbe: {tcpSocket: {port: memcached}, periodSeconds: 5}
        livenessProbe: {tcpSocket: {port: memcached}, periodSeconds: 10, failureThreshold: 6}
---
apiVersion: v1
kind: Secret
metadata: {name: keystone, namespace: keystone-example, labels: {step: prepare}}
stringData:
  admin-password: "@ADMIN_PASSWORD@"
  database.sql: |
    CREATE DATABASE IF NOT EXISTS keystone CHARACTER SET utf8mb3;
    CREATE USER IF NOT EXISTS 'keystone'@'%' IDENTIFIED BY '@DB_PASSWORD@';
    ALTER USER 'keystone'@'%' IDENTIFIED BY '@DB_PASSWORD@';
    GRANT ALL PRIVILEGES ON keystone.* TO 'keystone'@'%';
  keystone.conf: |
    [DEFAULT]
    use_stderr = true
    [database]
    connection = mysql+pymysql://keystone:@DB_PASSWORD@@mariadb.keystone-example.svc:3306/keystone
    connection_recycle_time = 600
    max_pool_size = 5
    max_retries = -1
    [token]
    provider = fernet
    [fernet_tokens]
    key_repository = /etc/keystone/fernet-keys
    [credential]
    key_repository = /etc/keystone/credential-keys
    [cache]
    enabled = true
    backend = oslo_cache.memcache_pool
    memcache_servers = memcached.keystone-example.svc:11211
    [oslo_middleware]
    enable_proxy_headers_parsing = true
    [oslo_messaging_notifications]
    driver = noop
  uwsgi.ini: |
    [uwsgi]
    http-socket = 0.0.0.0:5000
    virtualenv = /var/lib/kolla/venv
    module = keystone.wsgi.api:application
    need-app = true
    master = true
    processes = 2
    enable-threads = true
    threads = 1
    lazy-apps = true
    thunder-lock = true
    die-on-term = true
    hook-master-start = unix_signal:15 gracefully_kill_them_all
    worker-reload-mercy = 80
    buffer-size = 65535
    add-header = Connection: close
    log-x-forwarded-for = true
    route-user-agent = ^kube-probe.* donotlog:
---
apiVersion: v1
kind: Secret
metadata: {name: keystone-fernet-keys, namespace: keystone-example, labels: {step: prepare}}
stringData: {"0": "@FERNET_0@", "1": "@FERNET_1@"}
---
apiVersion: v1
kind: Secret
metadata: {name: keystone-credential-keys, namespace: keystone-example, labels: {step: prepare}}
stringData: {"0": "@CREDENTIAL_0@", "1": "@CREDENTIAL_1@"}
---
apiVersion: batch/v1
kind: Job
metadata: {name: keystone-db-create, namespace: keystone-example, labels: {step: db-create}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, runAsUser: 42434, runAsGroup: 42434, fsGroup: 42434, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: db-create
        image: quay.io/openstack.kolla/mariadb-server:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command: [bash, -c, "MYSQL_PWD=$(cat /run/secrets/mariadb/password) exec mariadb --no-defaults -h mariadb.keystone-example.svc -uroot </run/secrets/database.sql"]
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: root, mountPath: /run/secrets/mariadb/password, subPath: password}
        - {name: sql, mountPath: /run/secrets/database.sql, subPath: database.sql}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: root, secret: {secretName: mariadb, defaultMode: 0440}}
      - {name: sql, secret: {secretName: keystone, defaultMode: 0440}}
      - {name: tmp, emptyDir: {}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: keystone-db-sync, namespace: keystone-example, labels: {step: db-sync}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, runAsUser: 42425, runAsGroup: 42425, fsGroup: 42425, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: db-sync
        image: quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command: [/var/lib/kolla/venv/bin/keystone-manage, db_sync]
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: config, mountPath: /etc/keystone/keystone.conf, subPath: keystone.conf}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: config, secret: {secretName: keystone, defaultMode: 0440}}
      - {name: tmp, emptyDir: {}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: keystone-bootstrap, namespace: keystone-example, labels: {step: bootstrap}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, runAsUser: 42425, runAsGroup: 42425, fsGroup: 42425, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: bootstrap
        image: quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command:
        - /var/lib/kolla/venv/bin/keystone-manage
        - bootstrap
        - --bootstrap-username=admin
        - --bootstrap-project-name=admin
        - --bootstrap-role-name=admin
        - --bootstrap-service-name=keystone
        - --bootstrap-region-id=RegionOne
        - --bootstrap-internal-url=http://keystone-api.keystone-example.svc:5000/v3
        - --bootstrap-public-url=http://keystone-api.keystone-example.svc:5000/v3
        env:
        - {name: OS_BOOTSTRAP_PASSWORD, valueFrom: {secretKeyRef: {name: keystone, key: admin-password}}}
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: config, mountPath: /etc/keystone/keystone.conf, subPath: keystone.conf}
        - {name: fernet, mountPath: /etc/keystone/fernet-keys}
        - {name: credential, mountPath: /etc/keystone/credential-keys}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: config, secret: {secretName: keystone, defaultMode: 0440}}
      - {name: fernet, secret: {secretName: keystone-fernet-keys, defaultMode: 0440}}
      - {name: credential, secret: {secretName: keystone-credential-keys, defaultMode: 0440}}
      - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata: {name: keystone-api, namespace: keystone-example, labels: {step: api}}
spec: {selector: {app: keystone}, ports: [{name: http, port: 5000}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: keystone, namespace: keystone-example, labels: {step: api}}
spec:
  replicas: 1
  selector: {matchLabels: {app: keystone}}
  template:
    metadata: {labels: {app: keystone}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 42425, runAsGroup: 42425, fsGroup: 42425, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: keystone
        image: quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command: [/var/lib/kolla/venv/bin/uwsgi, --ini, /etc/keystone/uwsgi.ini]
        ports: [{name: http, containerPort: 5000}]
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        startupProbe: {httpGet: {path: /v3, port: http}, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 300}
        readinessProbe: {httpGet: {path: /v3, port: http}, periodSeconds: 5, timeoutSeconds: 5}
        livenessProbe: {httpGet: {path: /healthcheck, port: http}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
        volumeMounts:
        - {name: config, mountPath: /etc/keystone/keystone.conf, subPath: keystone.conf}
        - {name: config, mountPath: /etc/keystone/uwsgi.ini, subPath: uwsgi.ini}
        - {name: fernet, mountPath: /etc/keystone/fernet-keys}
        - {name: credential, mountPath: /etc/keystone/credential-keys}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: config, secret: {secretName: keystone, defaultMode: 0440}}
      - {name: fernet, secret: {secretName: keystone-fernet-keys, defaultMode: 0440}}
      - {name: credential, secret: {secretName: keystone-credential-keys, defaultMode: 0440}}
      - {name: tmp, emptyDir: {}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: token, namespace: keystone-example, labels: {step: token}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, runAsUser: 42425, runAsGroup: 42425, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: openstack
        image: quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble
        imagePullPolicy: IfNotPresent
        command: [bash, -ec, "openstack token issue -f value -c expires -c project_id; openstack endpoint list -f value -c Interface -c URL; curl -s -o /dev/null -w '/v3 %{http_code}\\n' $OS_AUTH_URL; curl -s -o /dev/null -w '/healthcheck %{http_code}\\n' ${OS_AUTH_URL%/v3}/healthcheck"]
        env:
        - {name: OS_AUTH_URL, value: "http://keystone-api.keystone-example.svc:5000/v3"}
        - {name: OS_USERNAME, value: admin}
        - {name: OS_PROJECT_NAME, value: admin}
        - {name: OS_USER_DOMAIN_NAME, value: Default}
        - {name: OS_PROJECT_DOMAIN_NAME, value: Default}
        - {name: OS_REGION_NAME, value: RegionOne}
        - {name: OS_INTERFACE, value: internal}
        - {name: OS_IDENTITY_API_VERSION, value: "3"}
        - {name: OS_PASSWORD, valueFrom: {secretKeyRef: {name: keystone, key: admin-password}}}
        - {name: HOME, value: /tmp}
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
