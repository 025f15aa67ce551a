# The databases that the site test runs on the replicated pool.
x-cais-pool: true
services:
  redis: # As in the official image, root hands the directory over. The log is rewritten every few seconds.
    image: stores
    command: [sh, -c, "busybox chown www /data && exec busybox start-stop-daemon -S -c www -x /bin/redis-server -- --dir /data
      --protected-mode no --save '' --appendonly yes --appendfsync always --auto-aof-rewrite-min-size 2kb --auto-aof-rewrite-percentage 50"]
    ports: ["6379:6379"]
    volumes: [redis:/data]
  journal: &sqlite # Each connection gets a new sqlite3, which replaces the one before.
    image: stores
    command: nc -ll -p 5000 -e sh -c 'read -r _ && { busybox killall -q -9 sqlite3; exec sqlite3 -batch -bail /data/db 2>&1; }'
    init: true
    ports: ["5001:5000"]
    volumes: [journal:/data]
  wal:
    <<: *sqlite
    ports: ["5002:5000"]
    volumes: [wal:/data]
volumes:
  redis:
  journal:
  wal:
