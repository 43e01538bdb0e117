# A task for both harnesses: a client, nginx, and PostgreSQL on another network.
include: [database/compose.yaml]
services:
  main:
    x-default: true
    image: ${TEST_IMAGES}/app
    command: sleep infinity
    mem_limit: ${TEST_MEMORY:-256m}
    networks: [front]
    depends_on: [web]
  web:
    image: ${TEST_IMAGES}/nginx
    mem_limit: ${TEST_MEMORY:-256m}
    environment:
      DATABASE: postgresql://postgres@shop_db
    volumes: ["./sites:/etc/nginx/sites-enabled:ro"]
    networks:
      front: {aliases: [shop.example.com]}
      back:
    depends_on:
      seed: {condition: service_completed_successfully}
networks:
  front:
