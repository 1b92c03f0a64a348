# SPDX-License-Identifier: Apache-2.0
sluice_module(bench COMMANDS bench
  UNOPTIMISED module bench cluster_bench daemon_start local_cluster log_bench log_report report scale_bench
  DEPS sluice::runtime_app PRIVATE_DEPS sluice::sdk_http CLI11::CLI11 Boost::json)
