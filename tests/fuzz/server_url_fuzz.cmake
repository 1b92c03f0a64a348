# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(server_url_fuzz DEPS sluice::runtime_config Boost::json)
