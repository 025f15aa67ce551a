x-debian: &debian
  image: ${DEBIAN}
  user: postgres
  env_file: database.env
  networks: [back]
services:
  web:
    image: ${NGINX}
    ports: ["${PORT}:80"]
    configs: [{source: site, target: /etc/nginx/conf.d/default.conf}]
    networks: [front]
    scale: 3
  app:
    <<: *debian
    command: python3 /code/app.py
    environment: [VERSION]
    expose: [8000]
    volumes: [./code:/code:ro]
    networks: [front, back]
    depends_on:
      migrate: {condition: service_completed_successfully}
    scale: 2
  migrate:
    <<: *debian
    command: psql -c "create table if not exists orders (id serial)"
    depends_on:
      db: {condition: service_healthy}
  db:
    <<: *debian
    container_name: store
    secrets: [password]
    volumes: [data:/data]
    command:
      - sh
      - -ec
      - |
        if [ ! -d $$PGDATA ]; then
          initdb --no-sync --pwfile /run/secrets/password
          echo host all all all password >>$$PGDATA/pg_hba.conf
        fi
        exec postgres -h '*'
    healthcheck: {test: pg_isready -h db, interval: 1s, retries: 200}
networks:
  front:
  back: {internal: true}
volumes:
  data:
secrets:
  password: {environment: PASSWORD}
configs:
  site:
    content: |
      server { listen 80; location / { proxy_pass http://app:8000; proxy_next_upstream off; } }
