# SPDX-License-Identifier: Apache-2.0
# One node, without replication. Apply this file or sluice.yaml, not both. docs/guides/deploy.md has the steps.
apiVersion: v1
kind: ConfigMap
metadata:
  name: sluice
data:
  sluice.toml: |
    data_dir = "/var/lib/sluice"
    connectors_dir = "/etc/sluice-connectors"

    [http]
    address = "0.0.0.0:8090"
    metrics_address = "0.0.0.0:9464"
    tls = { cert_file = "/etc/sluice-tls/tls.crt", key_file = "/etc/sluice-tls/tls.key" }
    # To add an API key, put it into the Secret sluice-api-keys, and list it here.
    api_keys = [{ name = "admin", role = "admin", key = "${file:/etc/sluice-api-keys/admin}" }]

    # Kafka clients use the same certificate and keys. For plaintext clients without a login, add tls = false and
    # anonymous_role = "admin", and limit port 9092 with a NetworkPolicy.
    [kafka_api]
    address = "0.0.0.0:9092"
    advertised_address = "sluice-kafka.${env:NAMESPACE}.svc:9092"
    # A topic that a client creates has no size limit.
    auto_create_topics = false

    # To encrypt stored secrets, put the key into the entry `key` of a Secret sluice-key-file before the first start, and enable
    # these two lines.
    # [secrets]
    # key_file = "/etc/sluice-key-file/key"

    [log]
    format = "json"
---
apiVersion: v1
kind: Service
metadata:
  name: sluice
  labels: {app.kubernetes.io/name: sluice}
spec:
  clusterIP: None
  # Keeps the metrics reachable during recovery.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: sluice}
  ports:
    - {name: metrics, port: 9464}
---
# The API and the console, over HTTPS.
apiVersion: v1
kind: Service
metadata:
  name: sluice-api
  labels: {app.kubernetes.io/name: sluice}
spec:
  selector: {app.kubernetes.io/name: sluice}
  ports:
    - {name: api, port: 8090}
---
# The bootstrap server of Kafka clients.
apiVersion: v1
kind: Service
metadata:
  name: sluice-kafka
  labels: {app.kubernetes.io/name: sluice}
spec:
  selector: {app.kubernetes.io/name: sluice}
  ports:
    - {name: kafka, port: 9092}
---
# For a webhook_source with address = "0.0.0.0" and port = 8088.
apiVersion: v1
kind: Service
metadata:
  name: sluice-webhooks
  labels: {app.kubernetes.io/name: sluice}
spec:
  selector: {app.kubernetes.io/name: sluice}
  ports:
    - {name: webhooks, port: 8088}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sluice
spec:
  serviceName: sluice
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: sluice}
  template:
    metadata:
      labels: {app.kubernetes.io/name: sluice}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Gives the pod an init process that reaps orphans.
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: sluice
          image: registry.example.com/sluice:VERSION
          workingDir: /etc/sluice
          command: [sluice, run]
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
          ports:
            - {name: api, containerPort: 8090}
            - {name: kafka, containerPort: 9092}
            - {name: webhooks, containerPort: 8088}
            - {name: metrics, containerPort: 9464}
          # /health also answers during log recovery, so no startup probe is needed.
          livenessProbe:
            httpGet: {path: /health, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: metrics}
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/sluice}
            - {name: config, mountPath: /etc/sluice}
            - {name: connectors, mountPath: /etc/sluice-connectors}
            - {name: tls, mountPath: /etc/sluice-tls, readOnly: true}
            - {name: api-keys, mountPath: /etc/sluice-api-keys, readOnly: true}
            - {name: secrets, mountPath: /etc/sluice-secrets, readOnly: true}
            - {name: key-file, mountPath: /etc/sluice-key-file, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: sluice}
        - name: connectors
          configMap: {name: sluice-connectors, optional: true}
        - name: tls
          secret: {secretName: sluice-tls, defaultMode: 0440}
        - name: api-keys
          secret: {secretName: sluice-api-keys, defaultMode: 0440}
        # Put the connectors' passwords into this Secret. Job files refer to them as ${file:/etc/sluice-secrets/NAME}.
        - name: secrets
          secret: {secretName: sluice-secrets, defaultMode: 0440, optional: true}
        - name: key-file
          secret: {secretName: sluice-key-file, defaultMode: 0440, optional: true}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          # It holds the backlog during an outage. When it is nearly full, the job that holds the most is paused.
          requests: {storage: 100Gi}
