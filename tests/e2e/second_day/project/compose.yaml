# Each service stores its data in another of the ways that published files use.
x-common: &common
  SETTING: ${SETTING}
services:
  postgres:
    image: ${IMAGES}:postgres
    restart: always
    environment: {<<: *common, POSTGRES_PASSWORD: secret, PGPASSWORD: secret}
    volumes: [postgres:/var/lib/postgresql/data, ./initdb:/docker-entrypoint-initdb.d]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 2m}
  migrate:
    image: ${IMAGES}:postgres
    environment: {PGPASSWORD: secret}
    command: sh -c 'psql -h postgres -U postgres -c "insert into migrations values ($$(cat /version)) on conflict do nothing"'
    depends_on: {postgres: {condition: service_healthy}}
  mariadb:
    image: ${IMAGES}:mariadb
    restart: unless-stopped
    environment: {<<: *common, MARIADB_ROOT_PASSWORD: secret, MARIADB_DATABASE: blog, MARIADB_USER: blog, MARIADB_PASSWORD: secret}
    volumes: [./data/mariadb:/var/lib/mysql] # Missing at first.
    healthcheck: {test: mariadb-admin -h 127.0.0.1 ping, interval: 2s, start_period: 2m}
  rabbitmq: # Without `hostname`.
    image: ${IMAGES}:rabbitmq
    restart: always
    environment: *common
    volumes: [rabbitmq:/var/lib/rabbitmq]
  redis: # Without `restart`, and with only its image's VOLUME.
    image: ${IMAGES}:redis
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    environment: *common
  wordpress:
    image: ${IMAGES}:wordpress
    restart: always
    environment:
      <<: *common
      WORDPRESS_DB_HOST: mariadb
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: secret
      WORDPRESS_CONFIG_EXTRA: |
        define('WP_SITEURL', 'http://blog.example');
        define('WP_HTTP_BLOCK_EXTERNAL', true);
        define('DISABLE_WP_CRON', true);
    volumes: [wordpress:/var/www/html]
    depends_on: {mariadb: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
  nginx:
    image: ${IMAGES}:nginx
    restart: always
    environment: {<<: *common, UPSTREAM: wordpress}
    ports: ["${PORT}:80"]
    volumes: [./templates:/etc/nginx/templates:ro, ./html:/usr/share/nginx/html] # It writes beside the project's files.
    depends_on: [wordpress]
volumes:
  postgres:
  rabbitmq:
  wordpress:
