# Restores the newest backup to stave-0's volume while no server is running: see docs/server/DEPLOYMENT.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: stave-restore
spec:
  backoffLimit: 3
  template:
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
        - name: restore
          image: stave:0.10.0
          command:
            - bash
            - -ec
            - |
              # Existing data is moved aside. An interrupted restore resumes.
              if [[ -e $STAVE_DATA/store || -e $STAVE_DATA/cluster ]]; then
                  mv "$STAVE_DATA" "$STAVE_DATA.$(date +%s)"
              fi
              stave backup restore "$STAVE_BACKUP"
          env:
            - {name: STAVE_DATA, value: /var/lib/stave/data}
          envFrom:
            - secretRef: {name: stave-backup}
          volumeMounts:
            - {name: data, mountPath: /var/lib/stave}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-stave-0}
        - name: tmp
          emptyDir: {}
