# SPDX-License-Identifier: Apache-2.0
sluice_module(kafka_backend COMMANDS migrate
  UNOPTIMISED module migrate placement/ EXCEPT placement/migration
  DEPS sluice::runtime_kafka_store PRIVATE_DEPS sluice::runtime_app CLI11::CLI11 Boost::json)
