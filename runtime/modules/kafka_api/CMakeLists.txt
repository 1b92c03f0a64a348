# SPDX-License-Identifier: Apache-2.0
sluice_module(kafka_api NEEDS kafka_backend COMMANDS group "import kafka"
  UNOPTIMISED module group_commands kafka_service import/ groups/admin/ "handlers/(alter_|create_|delete_|describe_|topic_)"
  DEPS sluice::runtime_kafka_broker sluice::runtime_kafka_groups
  PRIVATE_DEPS sluice::core_backup sluice::sdk_pure sluice::runtime_app CLI11::CLI11 Boost::json prometheus-cpp::core)
