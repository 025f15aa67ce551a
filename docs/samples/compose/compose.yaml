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
    image: redis
    command: redis-server --appendonly yes --appendfsync always --protected-mode no
    volumes: [data:/data]
volumes:
  data:
