# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(registry_request_fuzz DEPS sluice::runtime_registry Boost::json)
