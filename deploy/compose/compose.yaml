# SPDX-License-Identifier: Apache-2.0
# One node in place of a Kafka broker. Other services use sluice:9092, and programs on the host use localhost:9092.
# Clients need no TLS and no login, so every container on this network and every user of the host may read, write and delete all topics.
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
    ports:
      # Without 127.0.0.1, Docker would open the port to every machine on the network.
      - 127.0.0.1:9092:29092
    volumes:
      - data:/var/lib/sluice
    # For `depends_on` with `condition: service_healthy`.
    healthcheck:
      test: [CMD, sluice, topic, list]
      interval: 5s
      start_period: 60s

volumes:
  data:
