# A standalone server. Create the Secret stave-tls first: see docs/server/DEPLOYMENT.md.
apiVersion: v1
kind: Service
metadata:
  name: stave
spec:
  selector: {app: stave}
  ports:
    - {name: http, port: 7379}
    - {name: redis, port: 6379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stave
spec:
  serviceName: stave
  replicas: 1
  selector:
    matchLabels: {app: stave}
  template:
    metadata:
      labels: {app: stave}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
        - name: stave
          image: stave:0.10.0
          command:
            - bash
            - -ec
            - |
              # A server that listens on a network needs a token. This one is discarded: create your own.
              [[ -e $STAVE_DATA/tokens ]] || stave token create first >/dev/null
              exec stave serve
          env:
            # Not the volume itself, which may contain other files, such as lost+found.
            - {name: STAVE_DATA, value: /var/lib/stave/data}
            - {name: STAVE_HOST, value: 0.0.0.0}
            - {name: STAVE_TLS_CERT, value: /etc/stave/tls/tls.crt}
            - {name: STAVE_TLS_KEY, value: /etc/stave/tls/tls.key}
          envFrom:
            # STAVE_BACKUP, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Without it there are no backups.
            - secretRef: {name: stave-backup, optional: true}
          ports:
            - {name: http, containerPort: 7379}
            - {name: redis, containerPort: 6379}
          # Recovering a large store can take a while, and no probe responds until then.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod low on disk space stays in the Service, so that clients can still read and delete keys.
          readinessProbe:
            httpGet: {path: "/readyz?exclude=disk", port: http, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          # Let the pod leave its Service before the server stops.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/stave}
            - {name: tls, mountPath: /etc/stave/tls, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tls
          secret: {secretName: stave-tls}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
