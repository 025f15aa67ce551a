services:
  web:
    image: nginx
    ports: ["8000:80"]
    volumes: [./nginx.conf:/etc/nginx/conf.d/default.conf:ro]
    deploy: {replicas: 3}
  app:
    image: python:3-slim
    command: python3 /app.py
    volumes: [./app.py:/app.py:ro]
    depends_on: [db]
    deploy: {replicas: 3}
  db:
    image: postgres:17
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    volumes:
      - data:/var/lib/postgresql/data
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    x-cais-replicated: true
volumes:
  data:
