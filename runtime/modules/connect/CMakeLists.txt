# SPDX-License-Identifier: Apache-2.0
sluice_module(connect NEEDS formats kafka_api COMMANDS "import connect"
  UNOPTIMISED module connect_service draft import_connect rest/ translation/
  PRIVATE_DEPS sluice::runtime_connect sluice::runtime_smt sluice::sdk_http sluice::runtime_app CLI11::CLI11 Boost::json)
