# SPDX-License-Identifier: Apache-2.0
# One node in place of a Kafka broker, a Connect worker and a schema registry. Other services use sluice:9092, http://connect:8083 and
# http://schema-registry:8081. Programs on the host use the same ports of localhost.
# Clients need no TLS and no login, so every container on this network and every user of the host may read, change and delete all topics,
# connectors and schemas.
name: sluice
services:
  sluice:
    image: sluice
    build:
      context: ../..
      dockerfile: deploy/container/Dockerfile
    init: true
    stop_grace_period: 90s
    environment:
      SLUICE__KAFKA_API__ADDRESS: 0.0.0.0:9092
      SLUICE__KAFKA_API__ADVERTISED_ADDRESS: sluice:9092
      SLUICE__KAFKA_API__ANONYMOUS_ROLE: admin
      SLUICE__KAFKA_API__LISTENERS__HOST__ADDRESS: 0.0.0.0:29092
      SLUICE__KAFKA_API__LISTENERS__HOST__ADVERTISED_ADDRESS: 127.0.0.1:9092
      SLUICE__KAFKA_API__LISTENERS__HOST__ANONYMOUS_ROLE: admin
      SLUICE__KAFKA_API__DEFAULT_RETENTION: 7d
      SLUICE__CONNECT_API__ADDRESS: 0.0.0.0:8083
      SLUICE__CONNECT_API__ANONYMOUS_ROLE: admin
      SLUICE__REGISTRY_API__ADDRESS: 0.0.0.0:8081
      SLUICE__REGISTRY_API__ANONYMOUS_ROLE: admin
      # For Java plugins, add a Connect worker whose bootstrap.servers is sluice:9092, and name it here. Only requests with an admin key
      # are forwarded, so also set http.api_keys and http.tls, and post over HTTPS. Without a key, post Java connectors to the worker itself.
      # SLUICE__CONNECT_API__WORKER: http://worker:8083
    networks:
      default:
        aliases: [connect, schema-registry]
    ports:
      # Without 127.0.0.1, Docker would open the ports to every machine on the network.
      - 127.0.0.1:9092:29092
      - 127.0.0.1:8083:8083
      - 127.0.0.1:8081:8081
    volumes:
      - data:/var/lib/sluice
    # For `depends_on` with `condition: service_healthy`.
    healthcheck:
      test: [CMD, sluice, topic, list]
      interval: 5s
      start_period: 60s

volumes:
  data:
