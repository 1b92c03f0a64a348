# SPDX-License-Identifier: Apache-2.0
sluice_module(mirror COMMANDS mirror
  UNOPTIMISED module commands/ move/ watch/ EXCEPT commands/remote_table
  PRIVATE_DEPS sluice::runtime_mirror sluice::runtime_app CLI11::CLI11 Boost::json)
