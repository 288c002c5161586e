# A cluster of three nodes. It wants the Secrets stave-tls and stave-join first: docs/OPERATIONS.md has the commands.
apiVersion: v1
kind: Service
metadata:
  name: stave
spec:
  selector: {app: stave}
  ports:
    - {name: http, port: 7379}
    - {name: redis, port: 6379}
    # For a node that joins: any that is ready lets it in.
    - {name: cluster, port: 7380}
---
# Gives each node a name that stays when its address changes, also to one that is not ready yet.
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
  # After all were down, each needs another one to become ready.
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
      # Two of three nodes on one machine would lose the majority with it. Remove this to try it on one machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: stave}
      containers:
        - name: stave
          image: stave:0.4.0-SNAPSHOT
          command:
            - bash
            - -ec
            - |
              # A disk without data is that of a new node. The Secret says what to do: 'found' has the first node found the
              # cluster, and what 'stave cluster add' prints has the others join, and who comes back without a disk.
              export STAVE_CLUSTER_ADDRESS=$HOSTNAME.stave-nodes:7380
              trap exit TERM
              until [[ -e $STAVE_DATA/cluster ]]; do
                  join=$(</etc/stave/join/join)
                  if [[ $join == */* ]]; then
                      export STAVE_JOIN=stave:7380/${join##*/}
                      break
                  elif [[ $join == found && $HOSTNAME == *-0 ]]; then
                      # Nodes that others reach need a token. Nobody knows this one: make your own.
                      [[ -e $STAVE_DATA/tokens ]] || stave token create first >/dev/null
                      stave cluster create --cluster-address "$STAVE_CLUSTER_ADDRESS" >/dev/null
                  else
                      echo "waiting for the Secret stave-join to have what 'stave cluster add' prints"
                      sleep 5
                  fi
              done
              exec stave serve
          env:
            # Not the volume itself, which may have other files, such as lost+found.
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
          # To recover a large store takes long, and nothing answers before.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod with a low disk stays in the Service, so that clients can still read and delete keys.
          readinessProbe:
            httpGet: {path: "/readyz?exclude=disk", port: http, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          # Others are told that the server goes before it does.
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
