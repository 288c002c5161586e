# A cluster of three nodes. Create the Secrets stave-tls and stave-join first: see docs/server/DEPLOYMENT.md.
apiVersion: v1
kind: Service
metadata:
  name: stave
spec:
  selector: {app: stave}
  ports:
    - {name: http, port: 7379}
    - {name: redis, port: 6379}
    # A new node can join through any ready node.
    - {name: cluster, port: 7380}
---
# Gives each node a stable DNS name, even before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: stave-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: stave}
  ports:
    - {name: cluster, port: 7380}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stave
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: stave}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stave
spec:
  serviceName: stave-nodes
  replicas: 3
  # After a full outage, no node becomes ready without a peer.
  podManagementPolicy: Parallel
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
      # Losing a machine with two of the three nodes would lose the majority. Remove this to try it on one machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: stave}
      containers:
        - name: stave
          image: stave:0.10.0
          command:
            - bash
            - -ec
            - |
              # An empty disk means a new node. If the Secret is 'found', the first node creates the cluster. If it is the
              # output of 'stave cluster add', the node joins, as does one that has lost its disk.
              export STAVE_CLUSTER_ADDRESS=$HOSTNAME.stave-nodes:7380
              trap exit TERM
              until [[ -e $STAVE_DATA/cluster ]]; do
                  join=$(</etc/stave/join/join)
                  if [[ $join == */* ]]; then
                      export STAVE_JOIN=stave:7380/${join##*/}
                      break
                  elif [[ $join == found && $HOSTNAME == *-0 ]]; then
                      # Nodes that listen on a network need a token. This one is discarded: create your own.
                      [[ -e $STAVE_DATA/tokens ]] || stave token create first >/dev/null
                      stave cluster create --cluster-address "$STAVE_CLUSTER_ADDRESS" >/dev/null
                  else
                      echo "waiting for the Secret stave-join to have what 'stave cluster add' prints"
                      sleep 5
                  fi
              done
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
            - {name: cluster, containerPort: 7380}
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
            - {name: join, mountPath: /etc/stave/join, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tls
          secret: {secretName: stave-tls}
        - name: join
          secret: {secretName: stave-join}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
