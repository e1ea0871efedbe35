# WordPress on both nodes of compose.yaml: two sites with one database.
#
#   deploy/up && docker compose -f deploy/compose.yaml -f deploy/compose.wordpress.yaml up --detach
#
# http://127.0.0.1:8000 uses n1, and http://127.0.0.1:8001 uses n2, which forwards writes to the primary. Both
# show the same posts. Uploads are in a shared volume.

x-site: &site
  image: wordpress:6-apache
  restart: unless-stopped
  volumes: ["site:/var/www/html"]
  depends_on:
    n1: {condition: service_healthy}
    n2: {condition: service_healthy}

x-database: &database
  # Any user and password: authentication is off.
  WORDPRESS_DB_USER: wordpress
  WORDPRESS_DB_PASSWORD: wordpress
  WORDPRESS_DB_NAME: tidegate
  # Links keep the port of the request.
  WORDPRESS_CONFIG_EXTRA: |
    define('WP_HOME', 'http://' . $$_SERVER['HTTP_HOST']);
    define('WP_SITEURL', 'http://' . $$_SERVER['HTTP_HOST']);

services:
  n1:
    environment: &mysql
      TIDEGATE_MYSQL_ADDR: 0.0.0.0:3306

  n2:
    environment: *mysql

  site1:
    <<: *site
    ports: ["127.0.0.1:8000:80"]
    environment:
      <<: *database
      WORDPRESS_DB_HOST: n1:3306

  site2:
    <<: *site
    ports: ["127.0.0.1:8001:80"]
    environment:
      <<: *database
      WORDPRESS_DB_HOST: n2:3306

volumes:
  site:
