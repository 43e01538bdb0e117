services:
  shop_db:
    image: ${TEST_IMAGES}/postgres
    volumes: ["data:/data"]
    networks: [back]
    healthcheck: {test: pg_isready -h localhost, interval: 2s, retries: 30}
  seed:
    image: ${TEST_IMAGES}/postgres
    entrypoint: psql postgresql://postgres@shop_db --file /seed/products.sql
    volumes:
      - {type: bind, source: ./products.sql, target: /seed/products.sql, read_only: true}
    networks: [back]
    depends_on:
      shop_db: {condition: service_healthy}
networks:
  back: {internal: true}
volumes:
  data:
